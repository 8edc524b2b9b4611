//! Other readings of what was typed: the wrong keyboard layout, Latin letters, and spelling by ear.

use crate::words::is_russian;

const LATIN_KEYS: &str = "qwertyuiop[]asdfghjkl;'zxcvbnm,.`{}:\"<>~";
const RUSSIAN_KEYS: &str = "йцукенгшщзхъфывапролджэячсмитьбюёхъжэбюё";

/// Latin spellings of Russian letters. A longer one precedes its beginning.
const TRANSLITERATION: &str = "shch=щ sch=щ zh=ж kh=х ts=ц ch=ч sh=ш yu=ю ya=я yo=е ju=ю ja=я iy=ий yy=ый oy=ой ay=ай \
    ey=ей a=а b=б c=ц d=д e=е f=ф g=г h=х i=и j=й k=к l=л m=м n=н o=о p=п q=к r=р s=с t=т u=у v=в w=в x=кс y=ы z=з '=ь";

/// Returns what else a lower-case text without spaces may mean, the likeliest reading first.
pub fn readings(typed: &str) -> Vec<String> {
    if typed.chars().any(is_russian) {
        return vec![switched(typed, RUSSIAN_KEYS, LATIN_KEYS)];
    }
    if !typed.chars().any(|letter| letter.is_ascii_alphabetic()) {
        return Vec::new();
    }
    let russian = |typed| switched(typed, LATIN_KEYS, RUSSIAN_KEYS);
    let mut readings = vec![russian(typed), russian(typed.trim_end_matches([',', '.']))];
    let alike: String = typed.chars().map(okno_text::lower_look_alike).collect();
    if !alike.chars().any(|letter| letter.is_ascii_alphabetic()) {
        readings.push(alike);
    }
    readings.push(transliterated(typed));
    readings.dedup();
    readings
}

fn switched(typed: &str, from: &str, to: &str) -> String {
    let other = |key| from.chars().zip(to.chars()).find(|pair| pair.0 == key).map_or(key, |pair| pair.1);
    typed.chars().map(other).collect()
}

fn transliterated(mut typed: &str) -> String {
    let pairs: Vec<_> = TRANSLITERATION.split_whitespace().filter_map(|pair| pair.split_once('=')).collect();
    let mut russian = String::new();
    while let Some(first) = typed.chars().next() {
        let same = &typed[..first.len_utf8()];
        let (latin, letters) =
            pairs.iter().copied().find(|pair| typed.starts_with(pair.0)).unwrap_or((same, same));
        russian.push_str(letters);
        typed = &typed[latin.len()..];
    }
    russian
}

/// Returns a word as it sounds: without doubled letters, «ь» and «ъ», and with one letter for the vowels that
/// people confuse.
pub fn sound(word: &str) -> Vec<char> {
    let heard = |letter| match letter {
        'ь' | 'ъ' => None,
        'о' => Some('а'),
        'е' | 'ы' | 'э' | 'й' => Some('и'),
        other => Some(other),
    };
    let mut sound: Vec<char> = word.chars().filter_map(heard).collect();
    sound.dedup();
    sound
}

/// Returns the number of typing errors between two sounds, if there are at most `max`. Swapping two neighbouring
/// letters is one error.
pub fn errors(typed: &[char], known: &[char], max: usize) -> Option<usize> {
    // These cheap tests spare nearly all known words the full comparison.
    let missing = |one: &[char], other: &[char]| one.iter().filter(|letter| !other.contains(letter)).count();
    if typed.len().abs_diff(known.len()) > max || missing(typed, known) > max || missing(known, typed) > max {
        return None;
    }
    Some(strsim::generic_damerau_levenshtein(typed, known)).filter(|errors| *errors <= max)
}
