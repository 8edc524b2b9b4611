//! Normalises typed addresses, allowing any case and word order, `е` for `ё`, stray Latin letters, and
//! abbreviated or omitted place types.

/// Place types with their usual spellings. A type ranks places of the same name but never excludes one.
const KINDS: [&[&str]; 17] = [
    &["ул", "улица"],
    &["пр-кт", "пр-т", "пр", "просп", "проспект"],
    &["пер", "переулок"],
    &["б-р", "бул", "бульвар"],
    &["пл", "площадь"],
    &["ш", "шоссе"],
    &["наб", "набережная"],
    &["пр-д", "проезд"],
    &["туп", "тупик"],
    &["мкр", "мкрн", "мкр-н", "микрорайон"],
    &["г", "гор", "город"],
    &["с", "село"],
    &["п", "пос", "поселок", "пгт", "рп"],
    &["дер", "деревня"],
    &["р-н", "район"],
    &["обл", "область", "край", "респ", "республика"],
    &["тер", "территория", "снт"],
];
/// Stop words, which add nothing to the names and numbers around them.
const STOP_WORDS: [&str; 20] = [
    "россия",
    "рф",
    "российская",
    "федерация",
    "им",
    "имени",
    "д",
    "дом",
    "к",
    "корп",
    "корпус",
    "стр",
    "строение",
    "влд",
    "двлд",
    "зд",
    "соор",
    "лит",
    "литер",
    "литера",
];
/// Words that name a part of a house. They are dropped with the following number, because flats are not
/// imported.
const UNIT_WORDS: [&str; 8] = ["кв", "квартира", "оф", "офис", "пом", "помещение", "ком", "комната"];
/// Ordinal suffixes dropped after a number, as in `1-я` (but not `40-летия`).
const ENDINGS: [&str; 9] = ["я", "й", "ая", "ья", "ый", "ой", "ий", "го", "ти"];

/// An address text normalised for comparison.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Words {
    pub words: Vec<String>,
    /// The place types in the text, as indexes into `KINDS`.
    pub kinds: Vec<usize>,
}

pub(super) fn kind(word: &str) -> Option<usize> {
    KINDS.iter().position(|spellings| spellings.contains(&word))
}

pub(super) fn is_number(word: &str) -> bool {
    word.starts_with(|c: char| c.is_ascii_digit())
}

fn letter(c: char) -> char {
    match c {
        'ё' => 'е',
        '\\' => '/',
        other => okno_text::lower_look_alike(other),
    }
}

/// Splits `д5к2` into `д`, `5`, `к`, `2`, and keeps `5а` and `5/1`.
fn tokens(text: &str) -> Vec<String> {
    let plain: String = text.to_lowercase().chars().map(letter).collect();
    let mut tokens: Vec<String> = Vec::new();
    for word in plain.split(|c: char| !c.is_alphanumeric() && !matches!(c, '-' | '/')) {
        if kind(word).is_some() {
            tokens.push(word.to_owned());
            continue;
        }
        let mut runs: Vec<String> = Vec::new();
        for part in word.split('-') {
            let chars: Vec<char> = part.chars().collect();
            runs.extend(
                chars
                    .chunk_by(|a, b| a.is_alphabetic() == b.is_alphabetic())
                    .map(|run| run.iter().collect::<String>()),
            );
        }
        if let [.., number, last] = runs.as_slice()
            && is_number(number)
        {
            if ENDINGS.contains(&last.as_str()) {
                runs.pop();
            } else if last.chars().count() == 1 && !is_number(last) {
                let joined = format!("{number}{last}");
                runs.truncate(runs.len() - 2);
                runs.push(joined);
            }
        }
        tokens.extend(runs.into_iter().filter(|run| run != "/"));
    }
    tokens
}

pub(super) fn of(text: &str) -> Words {
    let mut found = Words::default();
    let mut pieces = tokens(text).into_iter().peekable();
    while let Some(piece) = pieces.next() {
        let ends = pieces.peek().is_none_or(|next| UNIT_WORDS.contains(&next.as_str()));
        let is_letter = piece.chars().count() == 1 && !is_number(&piece);
        let may_be_kind = kind(&piece).is_some() || STOP_WORDS.contains(&piece.as_str());
        let number = found.words.last_mut().filter(|last| last.ends_with(|c: char| c.is_ascii_digit()));
        if let Some(number) = number.filter(|_| is_letter && (ends || !may_be_kind)) {
            number.push_str(&piece);
        } else if UNIT_WORDS.contains(&piece.as_str()) {
            pieces.next_if(|next| is_number(next));
        } else if let Some(kind) = kind(&piece) {
            found.kinds.push(kind);
        } else if !(may_be_kind || (piece.len() == 6 && piece.bytes().all(|byte| byte.is_ascii_digit()))) {
            found.words.push(piece);
        }
    }
    found
}

/// Returns the normalised words of a place's name, without place types and stop words. If none would remain,
/// as for a street called `Набережная` (embankment), all words are retained.
pub(super) fn of_name(name: &str) -> Vec<String> {
    let words = of(name).words;
    if words.is_empty() { tokens(name) } else { words }
}

/// Returns the place types in a text that could also be names.
pub(super) fn kinds_as_names(text: &str) -> Vec<String> {
    tokens(text).into_iter().filter(|piece| kind(piece).is_some() && piece.chars().count() > 5).collect()
}

/// Scores a typed word against a word of a name: 4 for equal, 2 for a prefix, 1 for one typo, 0 for no match.
pub(super) fn fit(typed: &str, word: &str) -> i32 {
    if typed == word {
        4
    } else if is_number(typed) {
        0
    } else if word.starts_with(typed) {
        2
    } else {
        i32::from(typed.chars().count() >= 5 && one_typo(typed, word))
    }
}

/// Returns true if the words differ by one wrong, missing or extra letter, or by two swapped letters.
fn one_typo(typed: &str, word: &str) -> bool {
    let same: usize =
        typed.chars().zip(word.chars()).take_while(|(a, b)| a == b).map(|(a, _)| a.len_utf8()).sum();
    let (typed, word) = (&typed[same..], &word[same..]);
    let after = |text: &'_ str, skipped| text.chars().take(skipped).map(char::len_utf8).sum::<usize>();
    let (typed_rest, word_rest) = (&typed[after(typed, 1)..], &word[after(word, 1)..]);
    let swapped = typed.chars().next() == word_rest.chars().next()
        && word.chars().next() == typed_rest.chars().next()
        && typed[after(typed, 2)..] == word[after(word, 2)..];
    typed_rest == word_rest || typed_rest == word || typed == word_rest || swapped
}
