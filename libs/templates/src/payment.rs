//! Builds the payment string for a payment document's QR code, as specified by ГОСТ Р 56042-2014.
//!
//! The string is `ST0001`, an encoding digit and a separator, followed by `Key=Value` pairs that each end
//! with the separator. The five pairs that identify the payee's account come first and may take at most 300
//! bytes.

/// The maximum size of the header and the five account pairs, in bytes.
const ACCOUNT_BYTES_MAX: usize = 300;
/// The maximum lengths of the payee's and the bank's names, in characters. Longer names are truncated, since
/// banks rely on the numbers.
const NAME_MAX: usize = 160;
const BANK_MAX: usize = 45;
/// The maximum length of any other value, in characters. It is the limit of the longest field, the payment
/// purpose.
const VALUE_MAX: usize = 210;
/// The candidate separators. The first that occurs in no value is used.
const SEPARATORS: [char; 6] = ['|', '#', ';', '^', '~', '@'];
const IN_UTF8: &str = "ST00012";
const IN_1251: &str = "ST00011";

/// The payee's bank account.
#[derive(Debug, Clone, Copy)]
pub struct Account<'a> {
    pub name: &'a str,
    pub number: &'a str,
    pub bank: &'a str,
    pub bik: &'a str,
    /// The bank's correspondent account, or empty if it has none.
    pub correspondent: &'a str,
}

/// Builds the payment string for an account and further pairs, omitting those with empty values. It declares
/// UTF-8, or Windows-1251 if the names would not fit otherwise; [`bytes`] encodes it accordingly.
pub fn line(account: Account<'_>, further: &[(&str, &str)]) -> String {
    let plain = |text: &str, max: usize| -> String {
        let words =
            text.split(|ch: char| ch.is_whitespace() || ch.is_control()).filter(|word| !word.is_empty());
        words.collect::<Vec<_>>().join(" ").chars().take(max).collect()
    };
    let correspondent = if account.correspondent.is_empty() { "0" } else { account.correspondent };
    // GIS GMP may omit the bank's name, but the QR code requires one.
    let bank = if account.bank.trim().is_empty() {
        format!("БИК {}", account.bik)
    } else {
        account.bank.to_owned()
    };
    let mut pairs = vec![
        ("Name", plain(account.name, NAME_MAX)),
        ("PersonalAcc", plain(account.number, 20)),
        ("BankName", plain(&bank, BANK_MAX)),
        ("BIC", plain(account.bik, 9)),
        ("CorrespAcc", plain(correspondent, 20)),
    ];
    let size = |of: fn(&str) -> usize| {
        IN_UTF8.len() + 1 + pairs.iter().map(|(key, value)| key.len() + of(value) + 2).sum::<usize>()
    };
    let head = if size(str::len) <= ACCOUNT_BYTES_MAX { IN_UTF8 } else { IN_1251 };
    let over = size(|value| value.chars().count()).saturating_sub(ACCOUNT_BYTES_MAX);
    pairs[0].1 = plain(&pairs[0].1, pairs[0].1.chars().count().saturating_sub(over));
    let further = further.iter().map(|(key, value)| (*key, plain(value, VALUE_MAX)));
    pairs.extend(further.filter(|(_, value)| !value.is_empty()));
    let free = |ch: &char| pairs.iter().all(|(_, value)| !value.contains(*ch));
    let separator = SEPARATORS.into_iter().find(free).unwrap_or(SEPARATORS[0]);
    let pairs =
        pairs.iter().map(|(key, value)| format!("{key}={}{separator}", value.replace(separator, " ")));
    format!("{head}{separator}{}", pairs.collect::<String>())
}

/// Encodes a payment string in the encoding that its header declares.
pub fn bytes(line: &str) -> Vec<u8> {
    if !line.starts_with(IN_1251) {
        return line.as_bytes().to_vec();
    }
    let byte = |ch: char| match ch {
        'А'..='я' => u8::try_from(u32::from(ch) - u32::from('А') + 0xC0).unwrap_or(b'?'),
        'Ё' => 0xA8,
        'ё' => 0xB8,
        '№' => 0xB9,
        '«' => 0xAB,
        '»' => 0xBB,
        '“' => 0x93,
        '”' => 0x94,
        '–' => 0x96,
        '—' => 0x97,
        _ => u8::try_from(ch).ok().filter(u8::is_ascii).unwrap_or(b'?'),
    };
    line.chars().map(byte).collect()
}
