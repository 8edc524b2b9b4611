//! Tells the name of an imported service from a placeholder.

/// The source of the documents of a service that an import has activated under a placeholder.
pub const IMPORTED_UNNAMED: &str = "Импортирована без названия";

/// Returns true if the name has no Russian word, apart from one that numbers a version.
pub fn lacks_russian(name: &str) -> bool {
    let name = name.to_lowercase();
    let mut words = name.split(|letter| !matches!(letter, 'а'..='я' | 'ё'));
    !words.any(|word| word.chars().count() > 1 && !["версия", "вариант", "форма", "редакция"].contains(&word))
}

/// Returns true if the name starts as the name of a file does.
pub fn is_file_name(name: &str) -> bool {
    name.chars().find(|letter| letter.is_alphabetic()).is_none_or(|letter| letter.is_ascii())
}
