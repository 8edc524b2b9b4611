//! The components that pages are built from, in Russian and English.

pub mod application;
pub mod failure;
pub mod hours;
pub mod labels;
mod menu;
pub mod page;
pub mod parts;
pub mod site;
pub mod tabs;
pub mod time;

/// The language of a page. Texts are written inline in both languages: `l.t("Вызвать", "Call")`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Language {
    #[default]
    Russian,
    English,
}

impl Language {
    pub const fn t(self, russian: &'static str, english: &'static str) -> &'static str {
        match self {
            Self::Russian => russian,
            Self::English => english,
        }
    }

    pub const fn tag(self) -> &'static str {
        self.t("ru", "en")
    }

    pub const fn other(self) -> Self {
        match self {
            Self::Russian => Self::English,
            Self::English => Self::Russian,
        }
    }
}

/// Formats a number with the matching plural form of a Russian noun: `counted(3, ["дело", "дела", "дел"])` is
/// "3 дела".
pub fn counted(count: u64, forms: [&str; 3]) -> String {
    let form = match (count % 10, count % 100) {
        (_, 11..=14) => 2,
        (1, _) => 0,
        (2..=4, _) => 1,
        _ => 2,
    };
    format!("{count} {}", forms[form])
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
