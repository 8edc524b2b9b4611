//! Parses numbers and sums as people write them. The results are decimal texts, so nothing is rounded.

use super::normalise;

/// The number of digits on each side of the decimal point.
const DIGITS: usize = 15;
/// The words for roubles, the longest first.
const ROUBLES: [&str; 8] = ["рублей", "рубля", "рубль", "руб", "rub", "₽", "р", "p"];

/// Parses a number such as `54,3`, `1 200.5` or `1.200,50`, and returns it with a decimal point and without
/// needless zeros. A single comma or point is always the decimal one.
pub fn decimal(text: &str) -> Option<String> {
    // Two pasted cells are two numbers.
    if text.trim().contains(['\t', '\n', '\r']) {
        return None;
    }
    let text = normalise(text);
    let (sign, text) = match text.strip_prefix('-') {
        Some(rest) => ("-", rest),
        None => ("", text.strip_prefix('+').unwrap_or(&text)),
    };
    let point = text.rfind(['.', ',']).filter(|at| !text[..*at].contains(&text[*at..=*at]));
    let (whole, fraction) = point.map_or((text, ""), |at| (&text[..at], &text[at + 1..]));
    let groups: Vec<&str> = whole.trim().split([' ', '.', ',', '\'']).collect();
    let (first, rest) = groups.split_first()?;
    if !rest.is_empty() && (!(1..=3).contains(&first.len()) || rest.iter().any(|group| group.len() != 3)) {
        return None;
    }
    let (whole, fraction) = (groups.concat(), fraction.trim());
    let mut digits = whole.bytes().chain(fraction.bytes()).peekable();
    if digits.peek().is_none() || !digits.all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let (whole, fraction) = (whole.trim_start_matches('0'), fraction.trim_end_matches('0'));
    match (whole, fraction) {
        _ if whole.len() > DIGITS || fraction.len() > DIGITS => None,
        ("", "") => Some("0".to_owned()),
        (_, "") => Some(format!("{sign}{whole}")),
        _ => Some(format!("{sign}{whole:0>1}.{fraction}")),
    }
}

/// Parses a sum such as `1 200,5 руб.`, `1200 руб. 50 коп.` or `1200-50`, and returns it as `1200.50`. It
/// refuses a negative sum, and `1.200`, which may mean one rouble or more than a thousand.
pub fn money(text: &str) -> Option<String> {
    let text = normalise(text).to_lowercase();
    let (roubles, kopecks) = match ROUBLES.iter().find_map(|word| text.split_once(word)) {
        Some(parts) => parts,
        None => text.split_once('-').filter(|(_, kopecks)| kopecks.len() == 2).unwrap_or((&text, "")),
    };
    let roubles = roubles.trim();
    let has_one_point = roubles.matches(['.', ',']).count() == 1;
    if has_one_point && roubles.rsplit(['.', ',']).next().is_some_and(|fraction| fraction.len() == 3) {
        return None;
    }
    let sum = decimal(roubles).filter(|sum| !sum.starts_with('-'))?;
    let (whole, fraction) = sum.split_once('.').unwrap_or((&sum, ""));
    let kopecks = kopecks.trim_matches(['.', ' ']);
    if kopecks.is_empty() {
        return (fraction.len() <= 2).then(|| format!("{whole}.{fraction:0<2}"));
    }
    let (kopecks, word) = kopecks.split_at(kopecks.bytes().take_while(u8::is_ascii_digit).count());
    let is_word = matches!(word.trim(), "" | "к" | "коп" | "копеек" | "копейка" | "копейки");
    (is_word && fraction.is_empty() && (1..=2).contains(&kopecks.len()))
        .then(|| format!("{whole}.{kopecks:0>2}"))
}

/// Parses a sum like [`money`], and returns it in kopecks.
pub fn kopecks(text: &str) -> Option<u64> {
    money(text)?.replace('.', "").parse().ok()
}

/// Writes kopecks as roubles with no-break spaces: 130,000 becomes `1 300,00`.
pub fn written_sum(kopecks: i64) -> String {
    let whole = (kopecks / 100).unsigned_abs().to_string();
    let mut text = String::from(if kopecks < 0 { "−" } else { "" });
    for (place, digit) in whole.chars().enumerate() {
        if place > 0 && (whole.len() - place).is_multiple_of(3) {
            text.push('\u{A0}');
        }
        text.push(digit);
    }
    format!("{text},{:02}", (kopecks % 100).unsigned_abs())
}
