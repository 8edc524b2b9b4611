//! Displays a number in an Excel number format (ECMA-376, 18.8.31), with Russian separators. It covers the formats
//! that make a number into an identifier, a percentage or a sum, and declines the others.

use crate::grid::{EXACT_MAX, number_text};

/// Excel's limit on the length of a format, in characters.
const CODE_MAX: usize = 255;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Token {
    /// A place for a digit. It is `true` if a missing digit is displayed as zero.
    Digit(bool),
    Point,
    Comma,
    Percent,
    Literal(char),
}

#[derive(Default)]
struct Section {
    /// Whether the number meets the section's condition, if it has one.
    applies: Option<bool>,
    tokens: Vec<Token>,
}

/// Returns `None` if the format is not covered, or if the number has lost its last digits.
pub(crate) fn display(number: f64, code: &str) -> Option<String> {
    if number.abs() >= EXACT_MAX || code.chars().count() > CODE_MAX {
        return None;
    }
    if matches!(code.to_lowercase().as_str(), "" | "general" | "@") {
        return Some(number_text(number).replace('.', ","));
    }
    let sections = parse(code, number)?;
    let at = match () {
        () if sections[0].applies.is_some() => sections.iter().position(|one| one.applies != Some(false))?,
        () if number < 0.0 && sections.len() > 1 => return fill(&sections[1].tokens, -number),
        () if number == 0.0 && sections.len() > 2 => 2,
        () => 0,
    };
    let sign = if number < 0.0 { "-" } else { "" };
    Some(format!("{sign}{}", fill(&sections[at].tokens, number.abs())?))
}

fn parse(code: &str, number: f64) -> Option<Vec<Section>> {
    let (mut sections, mut section, mut letters) = (Vec::new(), Section::default(), code.chars());
    while let Some(letter) = letters.next() {
        let tokens = &mut section.tokens;
        match letter {
            ';' => sections.push(std::mem::take(&mut section)),
            '"' => tokens.extend(letters.by_ref().take_while(|one| *one != '"').map(Token::Literal)),
            '\\' => tokens.push(Token::Literal(letters.next()?)),
            // These pad the cell with the width of the next character.
            '_' | '*' => tokens.extend(letters.next().map(|_| Token::Literal(' '))),
            '[' => {
                let inside: String = letters.by_ref().take_while(|one| *one != ']').collect();
                if let Some(currency) = inside.strip_prefix('$') {
                    tokens.extend(currency.chars().take_while(|one| *one != '-').map(Token::Literal));
                } else if inside.starts_with(['<', '>', '=']) {
                    let limit: f64 = inside.trim_start_matches(['<', '>', '=']).parse().ok()?;
                    let relation = ['<', '=', '>'][(number.partial_cmp(&limit)? as i8 + 1) as usize];
                    section.applies = Some(inside.contains(relation));
                }
            }
            '0' => tokens.push(Token::Digit(true)),
            '#' | '?' => tokens.push(Token::Digit(false)),
            '.' => tokens.push(Token::Point),
            ',' => tokens.push(Token::Comma),
            '%' => tokens.push(Token::Percent),
            // A fraction, an exponent or a keyword.
            '/' | 'a'..='z' | 'A'..='Z' => return None,
            other => tokens.push(Token::Literal(other)),
        }
    }
    sections.push(section);
    Some(sections)
}

fn is_digit(token: &Token) -> bool {
    matches!(token, Token::Digit(_))
}

/// Puts the digits of a number that is not negative into their places.
fn fill(tokens: &[Token], number: f64) -> Option<String> {
    let (whole, fraction) = tokens.split_at(tokens.iter().take_while(|one| **one != Token::Point).count());
    let count = |part: &[Token], token: Token| part.iter().filter(|one| **one == token).count();
    // A comma after the last digit divides by a thousand.
    let is_scaled = tokens.iter().rev().take_while(|one| !is_digit(one)).any(|one| *one == Token::Comma);
    if is_scaled || count(fraction, Token::Point) > 1 {
        return None;
    }
    let decimals = fraction.iter().filter(|one| is_digit(one)).count();
    let scaled = number * 10_f64.powi((decimals + 2 * count(tokens, Token::Percent)) as i32);
    let rounded = number_text(scaled).parse::<f64>().ok().filter(|one| *one < EXACT_MAX)?.round() as u64;
    let width = decimals + count(whole, Token::Digit(true));
    let digits = format!("{:0>width$}", rounded.to_string().trim_start_matches('0'));
    let (before, after) = digits.split_at(digits.len() - decimals);

    let (mut text, first) = (Vec::new(), whole.iter().position(is_digit));
    let mut left = before.chars().rev().enumerate();
    for (at, token) in whole.iter().enumerate().rev() {
        if !is_digit(token) {
            text.extend(literal(*token));
            continue;
        }
        // The first place takes all the digits that have none.
        for (n, digit) in left.by_ref().take(if Some(at) == first { usize::MAX } else { 1 }) {
            text.extend((n > 0 && n % 3 == 0 && whole.contains(&Token::Comma)).then_some(' '));
            text.push(digit);
        }
    }
    text.reverse();
    let mut left = after.trim_end_matches('0').chars();
    text.extend(fraction.iter().filter_map(|token| match token {
        Token::Digit(padded) => left.next().or(padded.then_some('0')),
        other => literal(*other),
    }));
    (first.is_some() || before.is_empty() || !tokens.iter().any(is_digit)).then(|| text.into_iter().collect())
}

const fn literal(token: Token) -> Option<char> {
    match token {
        Token::Point => Some(','),
        Token::Percent => Some('%'),
        Token::Literal(letter) => Some(letter),
        Token::Digit(_) | Token::Comma => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_look_as_in_a_spreadsheet() {
        let phone = r"[<=9999999]###\-####;\(###\)\ ###\-####";
        for (number, code, text) in [
            (123.0, "000000", "000123"),
            (1_234_567.0, "0000", "1234567"),
            (1_234_567_890.0, "000-000-000 00", "012-345-678 90"),
            (7.0, "\"№ \"00\"/А\"", "№ 07/А"),
            (0.5, "0%", "50%"),
            (0.075, "0.00%", "7,50%"),
            (1.005, "0.00", "1,01"),
            (0.0, "0", "0"),
            (-2.5, "0.0#", "-2,5"),
            (-1_200.0, "#,##0;[Red](#,##0)", "(1 200)"),
            (1_234_567.5, r"#,##0.00\ [$₽-419]", "1 234 567,50 ₽"),
            (1_234_567.0, phone, "123-4567"),
            (9_001_234_567.0, phone, "(900) 123-4567"),
            (54.2, "General", "54,2"),
        ] {
            assert_eq!(display(number, code).as_deref(), Some(text), "{code}");
        }
        for (number, code) in [(0.5, "# ?/?"), (5.0, "0.00E+00"), (5_000.0, "0,"), (1e19, "0")] {
            assert_eq!(display(number, code), None, "{code}");
        }
    }
}
