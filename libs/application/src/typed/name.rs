//! Reads people's names. Capitals are restored only where none were typed, and a name that looks mistyped is
//! kept and doubted.

use super::{Doubt, is_absent, is_dash, line, russian_layout};
use unicode_normalization::UnicodeNormalization;

/// Particles that precede a surname and are written in lower case.
const LEADING: [&str; 24] = [
    "де", "дер", "ден", "дель", "да", "ди", "дю", "дос", "фон", "аль", "эль", "ибн", "de", "der", "den",
    "del", "da", "di", "du", "dos", "von", "al", "el", "ibn",
];
/// Words that are particles only beside another one ("ван дер", "де ла"), and are otherwise names.
const PAIRED: [&str; 8] = ["ван", "ла", "ле", "лос", "van", "la", "le", "los"];
/// Particles that follow a father's or an ancestor's name and are written in lower case.
const TRAILING: [&str; 24] = [
    "оглы", "оглу", "огли", "угли", "ўғли", "улы", "ұлы", "уулу", "кызы", "қызы", "кизи", "қизи", "гызы",
    "заде", "зода", "ogly", "oglu", "ogli", "ugli", "uulu", "kyzy", "kizi", "qizi", "zade",
];
const APOSTROPHES: [char; 6] = ['\'', '’', '‘', 'ʼ', 'ʻ', '`'];
/// What "-ов", "-ова", "-ев", "-ева", "-ский", "-ская", "-вич" and "-вна" become in the Latin keyboard layout.
const LAYOUT_ENDINGS: [&str; 8] = ["jd", "jdf", "td", "tdf", "crbq", "crfz", "dbx", "dyf"];

/// A part of a person's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Part {
    Last,
    First,
    Middle,
}

/// Normalises a last, a first and a middle name, any of which a person may lack. A full name that was pasted
/// into the last name is taken apart if it ends with a patronymic.
pub fn person_name([last, first, middle]: [&str; 3]) -> [String; 3] {
    let name = [part(last, Part::Last), part(first, Part::First), part(middle, Part::Middle)];
    let words = if name[1].is_empty() && name[2].is_empty() { groups(&plain(last)) } else { Vec::new() };
    match &words[..] {
        [last, first, middle] if is_patronymic(middle) => {
            [part(last, Part::Last), part(first, Part::First), part(middle, Part::Middle)]
        }
        _ => name,
    }
}

/// Splits a name that is known to be in the order of last, first and middle name. Particles stay with their
/// words.
pub fn split_name(text: &str) -> [String; 3] {
    let mut words = groups(text).into_iter();
    let (last, first) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
    [last, first, words.collect::<Vec<_>>().join(" ")]
}

/// Returns what looks wrong in each part of a normalised name.
pub fn name_doubts(name: [&str; 3]) -> [Option<Doubt>; 3] {
    let mut doubts = name.map(doubt);
    if let [last, "", ""] = name
        && doubts[0].is_none()
        && groups(last).len() > 1
    {
        doubts[0] = Some(Doubt {
            ru: format!(
                "Всё имя «{last}» записано как фамилия. Если в нём есть имя и отчество, разнесите их по полям."
            ),
            en: format!(
                "All of \"{last}\" is the last name. If it includes other names, put them into their own fields."
            ),
        });
    }
    doubts
}

fn doubt(text: &str) -> Option<Doubt> {
    let is_cyrillic = |letter: char| matches!(letter, '\u{400}'..='\u{52F}');
    let is_usual = |letter: char| {
        letter.is_alphabetic()
            || matches!(letter, ' ' | '-' | '.' | '\u{300}'..='\u{36F}')
            || APOSTROPHES.contains(&letter)
    };
    let mixes =
        |word: &str| word.contains(is_cyrillic) && word.contains(|letter: char| letter.is_ascii_alphabetic());
    let (ru, en) = if is_in_wrong_layout(text) {
        let meant = capitalised(&russian_layout(text), Part::Last);
        (
            format!("похоже, набрано в латинской раскладке вместо «{meant}»"),
            format!("looks like \"{meant}\" typed in the Latin keyboard layout"),
        )
    } else if let Some(sign) = text.chars().find(|letter| !is_usual(*letter)) {
        (
            format!("знак «{sign}» в именах не встречается"),
            format!("has \"{sign}\", which is unusual in a name"),
        )
    } else if text.split([' ', '-']).any(mixes) {
        (
            "в одном слове русские и латинские буквы".to_owned(),
            "mixes Russian and Latin letters in one word".to_owned(),
        )
    } else if !text.is_empty() && is_absent(text) {
        (
            "если этой части имени нет, оставьте поле пустым".to_owned(),
            "is kept as a name: leave the field empty if there is none".to_owned(),
        )
    } else {
        return None;
    };
    Some(Doubt { ru: format!("«{text}»: {ru}."), en: format!("\"{text}\" {en}.") })
}

fn is_in_wrong_layout(text: &str) -> bool {
    let lower = text.to_lowercase();
    let meant = russian_layout(text);
    let is_unlike_latin = lower.trim_end_matches(',').contains([',', ';', '[', ']'])
        || !lower.contains(['a', 'e', 'i', 'o', 'u'])
        || LAYOUT_ENDINGS.iter().any(|ending| lower.ends_with(ending));
    text.is_ascii() && text.len() > 3 && meant.chars().all(super::is_russian) && is_unlike_latin
}

/// Normalises the characters and spaces of a name. Each half of a double name keeps its own alphabet.
fn plain(text: &str) -> String {
    let text: String = text.nfc().filter(|letter| !letter.is_control() || letter.is_whitespace()).collect();
    text.split(is_dash).map(line).collect::<Vec<_>>().join("-")
}

fn part(text: &str, part: Part) -> String {
    let text = plain(text);
    // «Нет» with a capital may be somebody's name, but it is nobody's patronymic.
    let may_be_name = part != Part::Middle && matches!(text.as_str(), "Нет" | "НЕТ");
    if is_absent(&text) && !may_be_name {
        return String::new();
    }
    let has_caps_lock = |word: &str| {
        let mut letters = word.chars();
        letters.next().is_some_and(char::is_lowercase) && !letters.as_str().contains(char::is_lowercase)
    };
    let is_uncased = !text.contains(char::is_uppercase) || text.split([' ', '-']).all(has_caps_lock);
    if is_uncased { capitalised(&text.to_lowercase(), part) } else { text }
}

/// Gives a lower-case part of a name its capitals.
fn capitalised(text: &str, part: Part) -> String {
    let words: Vec<&str> = text.split_inclusive([' ', '-']).collect();
    let bare = |at: usize| words.get(at).map_or("", |word| word.trim_end_matches([' ', '-']));
    let is_particle = |at: usize| {
        let beside_particle = LEADING.contains(&bare(at + 1)) || (at > 0 && LEADING.contains(&bare(at - 1)));
        let leads = LEADING.contains(&bare(at)) || (PAIRED.contains(&bare(at)) && beside_particle);
        (leads && part != Part::First && at + 1 < words.len())
            || (is_trailing(bare(at)) && (at > 0 || part == Part::Middle))
    };
    let written = |(at, word): (usize, &&str)| match word.split_once(APOSTROPHES) {
        _ if is_particle(at) => (*word).to_owned(),
        // О'Нил and Д'Арк have two capitals. In Мар'яна and the Uzbek O'rinov the apostrophe is part of a letter.
        Some((prefix @ ("о" | "д" | "o" | "d"), rest))
            if part == Part::Last && !is_russian_style(bare(at)) =>
        {
            format!("{}{}{}", capital(prefix), &word[prefix.len()..word.len() - rest.len()], capital(rest))
        }
        _ => capital(word),
    };
    words.iter().enumerate().map(written).collect()
}

fn is_russian_style(surname: &str) -> bool {
    ["ov", "ova", "ev", "eva"].iter().any(|ending| surname.ends_with(ending))
}

fn capital(word: &str) -> String {
    let mut letters = word.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

fn is_trailing(word: &str) -> bool {
    TRAILING.contains(&word.to_lowercase().replace(APOSTROPHES, "").as_str())
}

pub fn is_patronymic(text: &str) -> bool {
    let lower = text.to_lowercase();
    ["ич", "вна", "чна", "vich", "vna"].iter().chain(&TRAILING).any(|ending| lower.ends_with(ending))
        || lower.rsplit(' ').next().is_some_and(is_trailing)
}

/// Splits a text into words, and joins each particle to the word that it belongs to.
fn groups(text: &str) -> Vec<String> {
    let words: Vec<&str> = text.split_whitespace().collect();
    let is_leading = |word: &str| LEADING.contains(&word.to_lowercase().as_str());
    let mut groups: Vec<String> = Vec::new();
    let mut is_open = false;
    for (at, word) in words.iter().enumerate() {
        match groups.last_mut() {
            Some(group) if is_open || is_trailing(word) => group.extend([" ", word]),
            _ => groups.push((*word).to_owned()),
        }
        let next = words.get(at + 1).copied().unwrap_or_default();
        // «ван Бастен» is one surname, and «Ван Ли» is a surname and a name.
        let is_marked = word.starts_with(char::is_lowercase) && next.starts_with(char::is_uppercase);
        let is_paired =
            PAIRED.contains(&word.to_lowercase().as_str()) && (is_open || is_marked || is_leading(next));
        // In «Ден Олег Ильич», the particle is the whole surname.
        let is_surname = matches!(words[..], [_, _, middle] if is_patronymic(middle));
        is_open = groups.len() == 1
            && !is_surname
            && (is_leading(word) || is_paired || *word == "Мак" && words.len() > 3);
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_surname_gets_only_the_capitals_that_were_not_typed() {
        for (typed, written) in [
            ("образцова", "Образцова"),
            ("вымыслова – образцова", "Вымыслова-Образцова"),
            ("оБРАЗЦОВА-пРИМЕРОВА", "Образцова-Примерова"),
            ("Образцова\u{ad}\u{7}", "Образцова"),
            ("Cеме\u{308}нов", "Семёнов"),
            ("ван", "Ван"),
            ("де", "Де"),
            ("ван дер пример", "ван дер Пример"),
            ("де ла примера", "де ла Примера"),
            ("фон образцов", "фон Образцов"),
            ("аль-примери", "аль-Примери"),
            ("пример-заде", "Пример-заде"),
            ("пример уулу", "Пример уулу"),
            ("о'пример", "О'Пример"),
            ("д’пример", "Д’Пример"),
            ("лук'янов", "Лук'янов"),
            ("o'rnakov", "O'rnakov"),
            ("макпример", "Макпример"),
            ("мак-пример", "Мак-Пример"),
            ("—", ""),
            ("нет", ""),
            ("без фамилии", ""),
        ] {
            assert_eq!(person_name([typed, "Ли", ""])[0], written, "{typed:?}");
        }
        for kept in
            ["ОБРАЗЦОВА", "де Примеро", "МакПример", "O'Sample", "Пример-Cox", "Нет", "Müller", "Әбілов"]
        {
            assert_eq!(person_name([kept, "Ли", ""])[0], kept);
        }
    }

    #[test]
    fn a_patronymic_has_small_particles_and_may_be_absent() {
        for (typed, written) in [
            ("пример угли", "Пример угли"),
            ("пример кызы", "Пример кызы"),
            ("пример-оглы", "Пример-оглы"),
            ("namuna o'g'li", "Namuna o'g'li"),
            ("Пример Оглы", "Пример Оглы"),
        ] {
            assert_eq!(person_name(["Пробов", "Али", typed])[2], written);
        }
        for none in
            ["нет", "Нет", "НЕТ", "-", "отсутствует", "без отчества", "б/о", "не имеется", "N/A", "(нет)"]
        {
            assert_eq!(person_name(["ван", "ли", none]), ["Ван", "Ли", ""], "{none}");
        }
        assert_eq!(person_name(["", "Примеркумар", ""]), ["", "Примеркумар", ""]);
    }

    #[test]
    fn a_pasted_name_is_taken_apart_or_doubted() {
        for (typed, parts) in [
            ("Пробов Али Пример оглы", ["Пробов", "Али", "Пример оглы"]),
            ("образцова анна вымысловна", ["Образцова", "Анна", "Вымысловна"]),
            ("фон Пробов Иван Ильич", ["фон Пробов", "Иван", "Ильич"]),
            ("Мак Пробов Иван Ильич", ["Мак Пробов", "Иван", "Ильич"]),
            ("Пробова Айгуль Примерқызы", ["Пробова", "Айгуль", "Примерқызы"]),
            ("де ла Примера", ["де ла Примера", "", ""]),
        ] {
            assert_eq!(person_name([typed, "", ""]), parts);
            assert_eq!(name_doubts(parts), [None, None, None], "{typed}");
        }
        for unclear in ["Пробов Али", "Нгуен Ван Пример", "Анна Вымысловна Образцова"]
        {
            assert_eq!(person_name([unclear, "", ""]), [unclear, "", ""]);
            assert!(name_doubts([unclear, "", ""])[0].is_some(), "{unclear}");
        }
        assert_eq!(split_name("Ван Ли"), ["Ван", "Ли", ""]);
        assert_eq!(split_name("Пример уулу Бакыт"), ["Пример уулу", "Бакыт", ""]);
        assert_eq!(split_name("ван Пример Ян"), ["ван Пример", "Ян", ""]);
    }

    #[test]
    fn slips_are_doubted_and_foreign_names_are_not() {
        for (slip, words) in [
            ("Ghj,jd", "«Пробов»"),
            ("Ghbvthjdf", "«Примерова»"),
            ("Пр0бов", "«0»"),
            ("Пробов?", "«?»"),
            ("Iванов", "латинские буквы"),
            ("Нет", "пустым"),
        ] {
            let [doubt, ..] = name_doubts([slip, "Али", ""]);
            assert!(doubt.as_ref().is_some_and(|doubt| doubt.ru.contains(words)), "{slip}: {doubt:?}");
        }
        for name in
            ["Smith", "Ng", "O’Sample", "Nguyễn", "Пример-Cox", "Гарсиа Пример", "Мл.", "Олексій", "李"]
        {
            assert_eq!(name_doubts([name, name, ""]), [None, None, None], "{name}");
        }
    }
}
