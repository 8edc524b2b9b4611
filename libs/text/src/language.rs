//! The two languages, and the plurals of Russian nouns.

/// The language of a page or message. Texts are written inline in both languages: `l.t("Вызвать", "Call")`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Language {
    #[default]
    Russian,
    English,
}

impl Language {
    /// Parses an `accept-language` header. Returns English if it is listed before Russian, and Russian
    /// otherwise.
    pub fn from_header(value: Option<&[u8]>) -> Self {
        let Some(value) = value else { return Self::Russian };
        for language in value.split(|byte| *byte == b',') {
            let language = language.trim_ascii_start();
            if language.len() >= 2 {
                match language[..2].to_ascii_lowercase().as_slice() {
                    b"en" => return Self::English,
                    b"ru" => return Self::Russian,
                    _ => {}
                }
            }
        }
        Self::Russian
    }

    pub const fn t<'a>(self, russian: &'a str, english: &'a str) -> &'a str {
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

/// Returns the form that a count takes, of those for 1, 2 and 5.
pub const fn plural(count: u64, [one, few, many]: [&str; 3]) -> &str {
    match (count % 10, count % 100) {
        (_, 11..=14) => many,
        (1, _) => one,
        (2..=4, _) => few,
        _ => many,
    }
}

/// Writes a count with its noun: `counted(3, ["дело", "дела", "дел"])` is "3 дела".
pub fn counted(count: u64, forms: [&str; 3]) -> String {
    format!("{count} {}", plural(count, forms))
}
