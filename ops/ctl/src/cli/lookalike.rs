//! Matches window numbers as people type them. Like the cluster, it treats look-alike spellings as equal.

use okno_client::v1::Window;

/// Finds the window with exactly this number. Failing that, finds the only window whose number differs just
/// in letter case, whitespace or Latin look-alike letters.
pub fn window<'a>(windows: &'a [Window], typed: &str) -> Option<&'a Window> {
    let mut alike = windows.iter().filter(|window| normalize(&window.number) == normalize(typed));
    let only = || alike.next().filter(|_| alike.next().is_none());
    windows.iter().find(|window| window.number == typed).or_else(only)
}

/// Normalizes text for comparison: removes whitespace and invisible characters, converts to uppercase, and
/// maps Latin look-alikes to Cyrillic.
pub fn normalize(text: &str) -> String {
    let is_unseen = |letter: char| letter.is_whitespace() || okno_text::is_invisible(letter);
    okno_text::folded(&text.replace(is_unseen, "").to_uppercase())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn window_lookup_tolerates_spelling_unless_ambiguous() {
        let window_of = |numbers: &[&str], typed: &str| {
            let numbers = numbers.iter().map(|number| (*number).to_owned());
            let windows: Vec<_> = numbers.map(|number| Window { number, ..Window::default() }).collect();
            window(&windows, typed).map(|window| window.number.clone())
        };
        for typed in ["12А", "12A", "12a", " 12а\u{a0}"] {
            assert_eq!(window_of(&["11", "12А"], typed).as_deref(), Some("12А"), "{typed:?}");
        }
        let both = ["12А", "12A"];
        assert_eq!(both.map(|typed| window_of(&both, typed)), both.map(|number| Some(number.to_owned())));
        assert_eq!(window_of(&both, "12a"), None, "either may be meant");
        assert_eq!(window_of(&both, "12Б"), None);
    }
}
