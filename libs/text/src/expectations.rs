//! Russian for the English texts with which a refusal says what a field must hold.

/// Each line has an English pattern and its Russian text. `{}` stands for a part that is copied, and the first match wins.
const PATTERNS: &str = include_str!("expectations.txt");

/// Translates a text such as "at most 20 characters". Returns `None` if it is unknown.
pub fn expectation_in_russian(english: &str) -> Option<String> {
    let english = english.strip_prefix("expected ").unwrap_or(english);
    PATTERNS.lines().filter_map(|line| line.split_once(" | ")).find_map(|(pattern, russian)| {
        let mut literals = pattern.split("{}");
        let mut rest = english.strip_prefix(literals.next()?)?;
        // A pattern that starts with a part starts with a number.
        if pattern.starts_with("{}") && !rest.starts_with(|ch: char| ch.is_ascii_digit() || ch == '-') {
            return None;
        }
        let mut pieces = russian.split("{}");
        let mut text = pieces.next()?.to_owned();
        for literal in literals {
            let (part, after) = if literal.is_empty() { (rest, "") } else { rest.split_once(literal)? };
            text.extend(pieces.next().into_iter().flat_map(|piece| [part, piece]));
            rest = after;
        }
        rest.is_empty().then_some(text)
    })
}
