//! Builds the Russian loudspeaker announcements (R-Q3), e.g. "талон А пятнадцать, окно три".
//!
//! Numbers are read as labels, in the nominative masculine, and without leading zeros.

const UNITS: [&str; 20] = [
    "ноль",
    "один",
    "два",
    "три",
    "четыре",
    "пять",
    "шесть",
    "семь",
    "восемь",
    "девять",
    "десять",
    "одиннадцать",
    "двенадцать",
    "тринадцать",
    "четырнадцать",
    "пятнадцать",
    "шестнадцать",
    "семнадцать",
    "восемнадцать",
    "девятнадцать",
];
const TENS: [&str; 10] = [
    "",
    "",
    "двадцать",
    "тридцать",
    "сорок",
    "пятьдесят",
    "шестьдесят",
    "семьдесят",
    "восемьдесят",
    "девяносто",
];
const HUNDREDS: [&str; 10] =
    ["", "сто", "двести", "триста", "четыреста", "пятьсот", "шестьсот", "семьсот", "восемьсот", "девятьсот"];

/// Spells out a number below a thousand in Russian. Larger numbers, which no ticket or window has, are read
/// digit by digit.
pub fn numeral(number: u32) -> String {
    let Ok(number) = usize::try_from(number) else { return String::new() };
    if number >= 1_000 {
        let digits = number.to_string();
        let words: Vec<_> = digits.bytes().map(|digit| UNITS[usize::from(digit - b'0')]).collect();
        return words.join(" ");
    }
    if number == 0 {
        return UNITS[0].to_owned();
    }
    let mut words = Vec::new();
    let (hundreds, rest) = (number / 100, number % 100);
    words.push(HUNDREDS[hundreds]);
    if rest < 20 {
        words.push(if rest == 0 { "" } else { UNITS[rest] });
    } else {
        words.push(TENS[rest / 10]);
        words.push(if rest % 10 == 0 { "" } else { UNITS[rest % 10] });
    }
    words.retain(|word| !word.is_empty());
    words.join(" ")
}

/// Spells out a ticket's or window's name. Adjacent digits form one number, and each letter is read
/// separately.
pub fn label(text: &str) -> String {
    let mut words = Vec::new();
    let mut digits = String::new();
    let number = |digits: &mut String, words: &mut Vec<String>| {
        if !digits.is_empty() {
            // Up to nine digits fit in a u32, and a window's name has at most eight characters.
            words.push(digits.parse().map_or_else(|_| digits.clone(), numeral));
            digits.clear();
        }
    };
    for letter in text.chars() {
        if letter.is_ascii_digit() {
            digits.push(letter);
        } else {
            number(&mut digits, &mut words);
            words.extend(
                letter.to_uppercase().next().filter(|letter| letter.is_alphabetic()).map(String::from),
            );
        }
    }
    number(&mut digits, &mut words);
    words.join(" ")
}

/// Returns the announcement that calls a ticket to a window.
pub fn call(ticket_number: &str, window: &str) -> String {
    format!("талон {}, окно {}", label(ticket_number), label(window))
}
