//! Normalises invisible characters, dashes, and Latin letters that look like Russian ones.

/// Converts text typed in the Latin keyboard layout to the Russian one in lower case, e.g. "gfcgjhn" → "паспорт".
pub fn russian_layout(text: &str) -> String {
    const LATIN: &str = "qwertyuiop[]asdfghjkl;'zxcvbnm,.`{}:\"<>~";
    const RUSSIAN: &str = "йцукенгшщзхъфывапролджэячсмитьбюёхъжэбюё";
    let other = |letter: char| LATIN.chars().zip(RUSSIAN.chars()).find(|(latin, _)| *latin == letter);
    text.to_lowercase().chars().map(|letter| other(letter).map_or(letter, |(_, russian)| russian)).collect()
}

/// Returns true for invisible characters: joiners, byte order marks, direction marks and soft hyphens.
pub const fn is_invisible(letter: char) -> bool {
    matches!(
        letter,
        '\u{AD}'
            | '\u{61C}'
            | '\u{180E}'
            | '\u{200B}'..='\u{200F}'
            | '\u{202A}'..='\u{202E}'
            | '\u{2060}'..='\u{206F}'
            | '\u{FE00}'..='\u{FE0F}'
            | '\u{FEFF}'
    )
}

pub const fn is_dash(letter: char) -> bool {
    matches!(
        letter,
        '-' | '\u{2010}'..='\u{2015}' | '\u{2043}' | '\u{2212}' | '\u{FE58}' | '\u{FE63}' | '\u{FF0D}'
    )
}

/// Maps a character to its ordinary keyboard form, or to `None` if it is invisible. Full-width characters
/// come from East Asian keyboards.
fn plain(letter: char) -> Option<char> {
    match letter {
        letter if is_invisible(letter) => None,
        letter if letter.is_whitespace() => Some(' '),
        letter if is_dash(letter) => Some('-'),
        '\u{FF01}'..='\u{FF5E}' => char::from_u32(u32::from(letter) - 0xFEE0),
        letter => Some(letter),
    }
}

/// Maps every character to its keyboard form and trims the text.
pub fn normalise(text: &str) -> String {
    text.chars().filter_map(plain).collect::<String>().trim().to_owned()
}

/// Joins the two code points with which macOS writes Й and Ё.
pub fn composed(mut text: String) -> String {
    for (two, one) in [("и\u{306}", "й"), ("И\u{306}", "Й"), ("е\u{308}", "ё"), ("Е\u{308}", "Ё")] {
        if text.contains(two) {
            text = text.replace(two, one);
        }
    }
    text
}

/// Normalises a line of text: removes control characters, collapses whitespace, and converts each word to a
/// single alphabet.
pub fn line(text: &str) -> String {
    let is_hidden = |letter: char| is_invisible(letter) || (letter.is_control() && !letter.is_whitespace());
    composed(text.replace(is_hidden, "")).split_whitespace().map(one_alphabet).collect::<Vec<_>>().join(" ")
}

/// Returns true for a letter of the Russian alphabet.
pub const fn is_russian(letter: char) -> bool {
    matches!(letter, 'А'..='я' | 'Ё' | 'ё')
}

/// Converts a word that mixes Latin and Russian look-alike letters to the alphabet that can spell all of it.
/// Other words are unchanged.
fn one_alphabet(word: &str) -> String {
    let russian = russian(word);
    if russian != word { russian } else { latin(word) }
}

/// Replaces Latin look-alikes with Russian letters in a word that contains Russian letters. The word is
/// unchanged if any of its Latin letters has no look-alike.
pub fn russian(word: &str) -> String {
    let known = |letter: char| !letter.is_ascii_alphabetic() || look_alike(letter).is_some();
    if word.contains(is_russian) && word.chars().all(known) { folded(word) } else { word.to_owned() }
}

/// Replaces Russian look-alikes with Latin letters in a word that contains Latin letters. The word is
/// unchanged if any of its Russian letters has no look-alike.
pub fn latin(word: &str) -> String {
    let known = |letter: char| !is_russian(letter) || latin_look_alike(letter).is_some();
    if word.contains(|letter: char| letter.is_ascii_alphabetic()) && word.chars().all(known) {
        word.chars().map(|letter| latin_look_alike(letter).unwrap_or(letter)).collect()
    } else {
        word.to_owned()
    }
}

/// Replaces every Latin look-alike with its Russian letter. Stored search keys depend on this mapping.
pub fn folded(text: &str) -> String {
    text.chars().map(|letter| look_alike(letter).unwrap_or(letter)).collect()
}

/// Returns the Russian letter that looks like this Latin one.
pub const fn look_alike(letter: char) -> Option<char> {
    Some(match letter {
        'A' => 'А',
        'B' => 'В',
        'C' => 'С',
        'E' => 'Е',
        'H' => 'Н',
        'K' => 'К',
        'M' => 'М',
        'O' => 'О',
        'P' => 'Р',
        'T' => 'Т',
        'X' => 'Х',
        'Y' => 'У',
        'a' => 'а',
        'c' => 'с',
        'e' => 'е',
        'o' => 'о',
        'p' => 'р',
        'x' => 'х',
        'y' => 'у',
        _ => return None,
    })
}

/// Returns the Latin letter that looks like this Russian one.
pub fn latin_look_alike(letter: char) -> Option<char> {
    if !is_russian(letter) {
        return None;
    }
    ('A'..='z').find(|latin| look_alike(*latin) == Some(letter))
}

/// Returns the lower-case Russian letter that a lower-case Latin one resembles in either case, or else the letter itself.
pub fn lower_look_alike(letter: char) -> char {
    let capital = look_alike(letter.to_ascii_uppercase()).filter(|_| letter.is_ascii_lowercase());
    capital.and_then(|capital| capital.to_lowercase().next()).unwrap_or(letter)
}

/// Returns the form in which words are compared: lower case, with «е» for «ё» and Russian letters for their look-alikes.
pub fn fold(text: &str) -> String {
    text.to_lowercase().replace('ё', "е").chars().map(lower_look_alike).collect()
}

/// Returns the text with its first letter in upper case.
pub fn capitalised(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}
