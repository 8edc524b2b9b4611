//! Explains errors in TOML files that people edit by hand. The parser says what it expected; this module names
//! the usual cause, in English and in Russian.

use serde::de::DeserializeOwned;
use std::fmt;

/// The maximum length of a quoted line, in characters.
const EXCERPT_MAX: usize = 80;

/// An explained error. `Display` gives the line number, the cause in English and the line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TomlError {
    /// The number of the wrong line, from 1.
    pub line: usize,
    /// The beginning of that line.
    pub excerpt: String,
    pub english: String,
    pub russian: String,
}

impl fmt::Display for TomlError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.english)?;
        if self.excerpt.is_empty() { Ok(()) } else { write!(f, " (at `{}`)", self.excerpt) }
    }
}

impl std::error::Error for TomlError {}

/// Parses TOML, and explains an error.
pub fn from_toml<T: DeserializeOwned>(text: &str) -> Result<T, TomlError> {
    toml::from_str(text).map_err(|error| TomlError::new(text, &error))
}

impl TomlError {
    pub fn new(text: &str, error: &toml::de::Error) -> Self {
        let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
        let index = before.matches('\n').count();
        let source = text.lines().nth(index).unwrap_or_default();
        let message = error.message().trim().replace('\n', ", ");
        let (english, russian) = if toml::de::DeTable::parse(text).is_ok() {
            wrong_content(&message)
        } else if let Some((english, russian)) = syntax_cause(source, &message) {
            (english.to_owned(), russian.to_owned())
        } else {
            (message.clone(), format!("строка не читается как TOML ({message})"))
        };
        let excerpt = source.trim().chars().filter(|letter| !letter.is_control()).take(EXCERPT_MAX).collect();
        Self { line: index + 1, excerpt, english, russian }
    }
}

/// Returns the likely cause of a syntax error in a line, in English and in Russian.
fn syntax_cause(line: &str, message: &str) -> Option<(&'static str, &'static str)> {
    let line = line.trim_matches([' ', '\t', '\u{feff}']);
    let pair = line.split_once('=');
    let key = pair.map_or(line, |(key, _)| key).trim_matches([' ', '\t']);
    let value = pair.map_or("", |(_, value)| value.trim_matches([' ', '\t']));
    let bare = value.split('#').next().unwrap_or_default().trim_end();
    let is_odd_space = |letter: char| !letter.is_ascii() && (letter.is_whitespace() || letter == '\u{200b}');
    let is_quoted = value.starts_with(['"', '\'']);
    let is_plain = !is_quoted && !value.starts_with(['[', '{']);
    let is_digits_with = |marks: &[char]| {
        bare.contains(marks) && bare.chars().all(|letter| letter.is_ascii_digit() || marks.contains(&letter))
    };
    let quotes = value.replace("\\\"", "").matches('"').count();
    Some(match () {
        () if message.contains("duplicate") => (
            "duplicate key or table: remove one of the two",
            "такой ключ или раздел уже был: уберите один из двух",
        ),
        () if key.contains(is_odd_space) || value.starts_with(is_odd_space) => (
            "a no-break or invisible space, as word processors insert: type the spaces again",
            "неразрывный или невидимый пробел из текстового редактора: наберите пробелы заново",
        ),
        () if value.trim_start_matches(['[', ' ']).starts_with(['«', '“', '”', '„', '‘', '’']) => {
            (
                "typographic quotation marks: put the text in straight ones, \"like this\"",
                "фигурные кавычки: возьмите текст в прямые, \"вот так\"",
            )
        }
        () if line.starts_with(['{', '<']) => {
            ("this is JSON or XML, but TOML is expected", "это JSON или XML, а нужен файл TOML")
        }
        () if line.starts_with("//") || line.starts_with(';') => {
            ("a comment begins with #", "комментарий начинается с #")
        }
        () if line.starts_with('[') && pair.is_none() => (
            "a table's name has Latin letters in matching brackets: [name] or [[name]]",
            "имя раздела пишется латиницей в парных скобках: [name] или [[name]]",
        ),
        () if line.starts_with(['"', '\'', ']']) || line.is_empty() => return None,
        () if pair.is_none() && line.contains([';', '\t']) => (
            "this looks like a table (CSV), but TOML is expected",
            "это похоже на таблицу (CSV), а нужен файл TOML",
        ),
        () if pair.is_none() => ("expected a line such as key = value", "нужна строка вида ключ = значение"),
        () if !key.is_ascii() || key.contains(' ') => (
            "a key has only Latin letters, digits, - and _, or is put in quotation marks",
            "ключ пишется латинскими буквами, цифрами, - и _ или берётся в кавычки",
        ),
        () if bare.is_empty() => ("the value is missing", "не указано значение"),
        () if is_quoted && (message.contains("escape") || message.contains("unicode")) => (
            "a backslash in double quotation marks: double it, or use 'single' ones",
            "обратная косая черта в двойных кавычках: удвойте её или возьмите текст в 'одинарные'",
        ),
        () if value.starts_with('"') && !value.starts_with("\"\"\"") && quotes == 1 => {
            ("the closing quotation mark is missing", "не закрыта кавычка")
        }
        () if value.starts_with('"') && !value.starts_with("\"\"\"") && quotes > 2 => (
            "quotation marks inside a text: write «these» instead, and put a list in [brackets]",
            "кавычки внутри текста: замените их на «ёлочки», а список возьмите в [скобки]",
        ),
        () if !is_plain => return None,
        () if is_digits_with(&[',', ' ', '\u{a0}']) => (
            "a number has a decimal point and no spaces: 1200.5",
            "число пишется с точкой и без пробелов: 1200.5",
        ),
        () if is_digits_with(&['.', '/']) => {
            ("a date is written as \"2026-03-01\"", "дата пишется так: \"2026-03-01\"")
        }
        () if ["true", "false", "yes", "no", "да", "нет"].contains(&bare.to_lowercase().as_str()) => {
            ("write true or false, in lower case", "пишите true или false, строчными буквами")
        }
        () => ("a text is put in quotation marks, \"like this\"", "текст берётся в кавычки, \"вот так\""),
    })
}

/// Rewords an error about a key or value in a well-formed file, in English and in Russian.
fn wrong_content(message: &str) -> (String, String) {
    let whole = ["u8", "u16", "u32", "u64", "usize", "i8", "i16", "i32", "i64"];
    let english = match message.rsplit_once("expected ") {
        Some((start, "u8")) => format!("{start}expected a whole number from 0 to 255"),
        Some((start, name)) if whole.contains(&name) => format!("{start}expected a whole number"),
        Some((start, "f32" | "f64")) => format!("{start}expected a number"),
        Some((start, "a sequence")) => format!("{start}expected a list in [brackets] or a [[table]]"),
        Some((start, name)) if name.starts_with("struct ") || name == "a map" => {
            format!("{start}expected a table")
        }
        _ => message.to_owned(),
    };
    let words = [
        ("unknown field", "неизвестный ключ"),
        ("missing field", "нет обязательного ключа"),
        ("unknown variant", "неизвестное значение"),
        ("invalid type:", "не подходит"),
        ("invalid value:", "не подходит"),
        ("expected one of", "возможны:"),
        ("expected a whole number from 0 to 255", "нужно целое число от 0 до 255"),
        ("expected a whole number", "нужно целое число"),
        ("expected a number", "нужно число"),
        ("expected a string", "нужен текст в кавычках"),
        ("expected a boolean", "нужно true или false"),
        ("expected a list in [brackets] or a [[table]]", "нужен список в [скобках] или [[раздел]]"),
        ("expected a table", "нужен раздел"),
        ("expected `", "возможно: `"),
        ("` or `", "` или `"),
        (" string \"", " текст \""),
        (" integer `", " число `"),
        (" floating point `", " дробное число `"),
        (" boolean `", " значение `"),
        (" sequence,", " список,"),
        (" map,", " раздел,"),
    ];
    let russian = words.iter().fold(english.clone(), |text, (from, to)| text.replace(from, to));
    (english, russian)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, serde::Deserialize)]
    #[serde(deny_unknown_fields)]
    struct File {
        #[serde(rename = "name")]
        _name: Option<String>,
        #[serde(rename = "days")]
        _days: u32,
    }

    fn error(line: &str) -> TomlError {
        from_toml::<File>(&format!("# A service.\r\ndays = 5\r\n{line}\r\n")).unwrap_err()
    }

    #[test]
    fn the_usual_mistakes_are_named_with_their_line() {
        for (line, english, russian) in [
            ("name = «Паспорт»", "typographic", "фигурные"),
            ("name = “Паспорт”", "typographic", "фигурные"),
            ("name = Паспорт", "is put in quotation marks", "берётся в кавычки"),
            ("name = \"Паспорт", "closing quotation mark", "не закрыта"),
            ("name = \"ООО \"Образец\"\"", "inside a text", "внутри текста"),
            ("name = \"C:\\Users\\okno\"", "backslash", "косая черта"),
            ("name = \"D:\\data\"", "backslash", "косая черта"),
            ("name\u{a0}= \"x\"", "no-break", "неразрывный"),
            ("name = 1,5", "decimal point", "с точкой"),
            ("name = 1 200", "no spaces", "без пробелов"),
            ("name = 01.03.2026", "a date", "дата"),
            ("name = True", "true or false", "true или false"),
            ("name =", "value is missing", "не указано"),
            ("name: \"x\"", "key = value", "ключ = значение"),
            ("имя = \"x\"", "Latin letters", "латинскими"),
            ("код;название;срок", "CSV", "CSV"),
            ("// note", "begins with #", "с #"),
            ("[[service]", "matching brackets", "парных скобках"),
            ("days = 6", "duplicate key", "уже был"),
            (
                "nmae = \"x\"",
                "unknown field `nmae`, expected `name` or `days`",
                "неизвестный ключ `nmae`, возможно: `name` или `days`",
            ),
            ("name = 5", "expected a string", "не подходит число `5`, нужен текст в кавычках"),
        ] {
            let found = error(line);
            assert!(
                found.line == 3 && found.english.contains(english) && found.russian.contains(russian),
                "{found:?}"
            );
        }
    }

    #[test]
    fn types_have_everyday_names() {
        let error = from_toml::<File>("days = \"пять\"").unwrap_err();
        assert_eq!(
            error.to_string(),
            "line 1: invalid type: string \"пять\", expected a whole number (at `days = \"пять\"`)"
        );
        assert_eq!(error.russian, "не подходит текст \"пять\", нужно целое число");
    }
}
