//! Sums of money as people read them.

/// Formats kopecks as roubles with non-breaking spaces: 130,000 becomes `1 300,00 руб.`.
pub fn roubles(kopecks: i64) -> String {
    format!("{}\u{A0}руб.", okno_text::written_sum(kopecks))
}

/// Formats kopecks for an English text: 130,000 becomes `1 300.00 RUB`.
pub fn roubles_in_english(kopecks: i64) -> String {
    format!("{}\u{A0}RUB", okno_text::written_sum(kopecks).replace(',', "."))
}

#[cfg(test)]
mod tests {
    #[test]
    fn sums_are_grouped_and_keep_their_kopecks() {
        let text = [5, -50, 30_000, 123_456_789].map(|sum| super::roubles(sum).replace('\u{A0}', " "));
        assert_eq!(text, ["0,05 руб.", "−0,50 руб.", "300,00 руб.", "1 234 567,89 руб."]);
    }
}
