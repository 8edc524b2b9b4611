//! The components that pages are built from, in Russian and English.

pub mod application;
pub mod english;
pub mod failure;
pub mod hours;
pub mod labels;
pub mod menu;
pub mod page;
pub mod parts;
pub mod site;
pub mod table;
pub mod tabs;
pub mod tag;
pub mod time;

pub use okno_text::{Language, counted};

/// Returns true if nothing was rendered. Maud shows the text only of a copy that it consumes.
pub fn is_blank(html: &maud::Html) -> bool {
    html.clone().into_string().is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nouns_agree_with_numbers() {
        let forms = ["дело", "дела", "дел"];
        let shown: Vec<String> = [0, 1, 2, 5, 11, 12, 21, 22, 111, 104].map(|n| counted(n, forms)).into();
        assert_eq!(
            shown,
            [
                "0 дел",
                "1 дело",
                "2 дела",
                "5 дел",
                "11 дел",
                "12 дел",
                "21 дело",
                "22 дела",
                "111 дел",
                "104 дела"
            ]
        );
    }
}
