//! The key by which names and numbers are compared and indexed.

use okno_text::look_alike;

/// The number of characters of a name part that its search key uses. This keeps keys short and is enough to
/// tell people apart.
pub const NAME_KEY_MAX: usize = 48;

/// Returns the search key of a name part: only letters and digits, in upper case, with look-alikes mapped to
/// Russian. Ё and Й become Е and И, because some people omit the diacritics and some systems encode them
/// separately.
///
/// This function is frozen: the index rows of all cases are written and searched with it. Changing it
/// requires a new table.
pub fn name_key(text: &str) -> String {
    let letters = text.chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_uppercase);
    let plain = |letter: char| match look_alike(letter).unwrap_or(letter) {
        'Ё' => 'Е',
        'Й' => 'И',
        other => other,
    };
    letters.map(plain).take(NAME_KEY_MAX).collect()
}
