//! Sums of money as people read them.

/// Formats kopecks as roubles with non-breaking spaces: 130,000 becomes `1 300,00 руб.`.
pub fn roubles(kopecks: i64) -> String {
    let whole = (kopecks / 100).unsigned_abs().to_string();
    let mut text = String::from(if kopecks < 0 { "−" } else { "" });
    for (place, digit) in whole.chars().enumerate() {
        if place > 0 && (whole.len() - place).is_multiple_of(3) {
            text.push('\u{A0}');
        }
        text.push(digit);
    }
    format!("{text},{:02}\u{A0}руб.", (kopecks % 100).unsigned_abs())
}

#[cfg(test)]
mod tests {
    #[test]
    fn sums_are_grouped_and_keep_their_kopecks() {
        let text = [5, -50, 30_000, 123_456_789].map(|sum| super::roubles(sum).replace('\u{A0}', " "));
        assert_eq!(text, ["0,05 руб.", "−0,50 руб.", "300,00 руб.", "1 234 567,89 руб."]);
    }
}
