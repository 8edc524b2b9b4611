//! The machine-readable zone of a passport (size TD3: two lines of 44), as a reader types it or a clerk pastes it.
//!
//! Sources: ICAO Doc 9303, part 3 (characters, check digits, state codes) and part 4 (the layout). The zone of the
//! Russian internal passport was defined by FMS order No. 279 of 30.06.2011, whose rules were carried into MVD
//! orders No. 851 of 13.11.2017 and No. 773 of 16.11.2020. The letter code was checked against two independent
//! programs (Telegram's passport recogniser and a public generator), not against the orders' own table.
//!
//! No check digit covers the first line, the nationality or the sex, and a hyphen and a space are the same filler.
//! A clerk must therefore compare the result with the printed page.

/// The letter code of the internal passport. Each character stands for the letter at its index in `ALPHABET`.
const CODE: &str = "ABVGDE2JZIQKLMNOPRSTUFHC34WXY9678";
const ALPHABET: &str = "абвгдеёжзийклмнопрстуфхцчшщъыьэюя";
/// The keys of the zone's characters, and what the same keys type in the Russian layout.
const LATIN_KEYS: &str = "QWERTYUIOPASDFGHJKLZXCVBNM<";
const RUSSIAN_KEYS: &str = "ЙЦУКЕНГШЩЗФЫВАПРОЛДЯЧСМИТЬБ";
/// Words for "son" and "daughter" that belong to the preceding name.
const PARTICLES: [&str; 9] = ["OGLY", "OGLU", "OGLI", "UGLI", "ULY", "UULU", "KYZY", "KIZI", "GYZY"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Internal,
    RussianInternational,
    Foreign,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Passport {
    pub kind: Kind,
    /// Last, first, middle name. Cyrillic with normal capitalisation for Internal; Latin capitals otherwise, with
    /// all given names in the second.
    pub names: [String; 3],
    /// True if the names fill the line and may be cut short.
    pub truncated: bool,
    /// "0000 000001" for Internal, "00 0000001" for RussianInternational, as printed otherwise.
    pub number: String,
    /// ISO 3166-1 alpha-3. ICAO's codes that have no equivalent, such as `XXA` (stateless), stay as they are.
    pub nationality: String,
    /// "DD.MM.YY" (the caller chooses the century and checks the calendar); empty if the zone leaves it unknown.
    pub born: String,
    /// "male", "female" or empty.
    pub sex: &'static str,
    /// "DD.MM.YY"; only for Internal, else empty.
    pub issued_on: String,
    /// "000-000"; only for Internal, else empty.
    pub issuer_code: String,
    /// "DD.MM.YY"; empty for Internal.
    pub expires_on: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    Length,
    /// A character that a passport's zone cannot have, at all or in that position.
    Character,
    NumberCheck,
    BirthCheck,
    ExpiryCheck,
    OptionalCheck,
    FinalCheck,
}

impl Fault {
    /// Russian and English message for a clerk, naming what failed and what to do.
    pub const fn message(self) -> (&'static str, &'static str) {
        macro_rules! advise {
            ($ru:literal, $en:literal) => {
                (
                    concat!($ru, ". Считайте паспорт ещё раз или введите данные вручную."),
                    concat!($en, ". Read the passport again or type the details by hand."),
                )
            };
        }
        match self {
            Self::Length => advise!("Нужны две строки по 44 знака", "Two lines of 44 characters are needed"),
            Self::Character => {
                advise!("В строках есть недопустимый знак", "The lines have an invalid character")
            }
            Self::NumberCheck => {
                advise!("Не сходится контрольная цифра номера", "The number's check digit is wrong")
            }
            Self::BirthCheck => advise!(
                "Не сходится контрольная цифра даты рождения",
                "The check digit of the date of birth is wrong"
            ),
            Self::ExpiryCheck => advise!(
                "Не сходится контрольная цифра срока действия",
                "The check digit of the expiry date is wrong"
            ),
            Self::OptionalCheck => advise!(
                "Не сходится контрольная цифра дополнительных данных",
                "The check digit of the optional data is wrong"
            ),
            Self::FinalCheck => {
                advise!("Не сходится итоговая контрольная цифра", "The final check digit is wrong")
            }
        }
    }
}

/// True if the text looks like (the beginning of) a zone rather than a document's number: at least 30
/// characters, with fillers.
pub fn is_zone(text: &str) -> bool {
    let zone = normalise(text);
    // In the Russian layout the filler is a common letter, so one of them proves nothing.
    let fillers =
        text.contains('<') || zone.contains("<<") || zone.starts_with("P<") || zone.starts_with("PNRUS");
    fillers && zone.chars().count() >= 30
}

/// Reads both lines. Whitespace, case and the keyboard layout (Latin or Russian) do not matter.
pub fn read(text: &str) -> Result<Passport, Fault> {
    let zone = normalise(text);
    require(
        zone.bytes().all(|b| b.is_ascii_uppercase() || b.is_ascii_digit() || b == b'<'),
        Fault::Character,
    )?;
    require(zone.len() == 88, Fault::Length)?;
    require(zone.starts_with('P'), Fault::Character)?;
    // The zone is ASCII of a known length, so slicing cannot panic.
    let (top, low) = zone.split_at(44);
    require(checks(&low[..10]), Fault::NumberCheck)?;
    require(checks(&low[13..20]), Fault::BirthCheck)?;
    require(checks(&low[21..28]), Fault::ExpiryCheck)?;
    require(checks(&low[28..43]), Fault::OptionalCheck)?;
    require(checks(&[&low[..10], &low[13..20], &low[21..]].concat()), Fault::FinalCheck)?;

    let nationality = match &low[10..13] {
        "D<<" => "DEU",
        "GBD" | "GBN" | "GBO" | "GBP" | "GBS" => "GBR", // Classes of British nationality.
        code => code,
    };
    let sex = match &low[20..21] {
        "M" => "male",
        "F" => "female",
        "<" | "X" => "",
        _ => return Err(Fault::Character),
    };
    let (last, given) = top[5..].split_once("<<").unwrap_or((&top[5..], ""));
    let (last, given) = (words(last), words(given));
    // A letter amid the padding is a misread filler, not one more name.
    let shaped = !last.is_empty()
        && !top[5..].trim_end_matches('<').contains("<<<")
        && !low.starts_with('<')
        && nationality.bytes().all(|b| b.is_ascii_uppercase())
        && digits(&low[13..19].replace('<', ""));
    require(shaped, Fault::Character)?;
    let mut passport = Passport {
        kind: Kind::Foreign,
        names: [last.join(" "), given.join(" "), String::new()],
        truncated: !top.ends_with('<'),
        number: words(&low[..9]).join(" "),
        nationality: nationality.to_owned(),
        born: date(&low[13..19]),
        sex,
        issued_on: String::new(),
        issuer_code: String::new(),
        expires_on: date(&low[21..27]),
    };
    if let Some(names) = top.strip_prefix("PNRUS") {
        let coded = names.chars().all(|c| c == '<' || CODE.contains(c));
        require(coded && nationality == "RUS" && &low[21..27] == "<<<<<<", Fault::Character)?;
        require(digits(&low[..9]) && digits(&low[28..41]), Fault::Character)?;
        // The last word is taken for the patronymic, or the last two if a particle ends it.
        let length = if given.last().is_some_and(|word| PARTICLES.contains(word)) { 2 } else { 1 };
        let (first, middle) =
            given.split_at(if given.len() > length { given.len() - length } else { given.len() });
        passport.kind = Kind::Internal;
        // A last name is cut to 34 characters to leave room for two initials.
        passport.truncated |= passport.names[0].len() >= 34;
        passport.names = [cyrillic(&last), cyrillic(first), cyrillic(middle)];
        // The optional data: the fourth digit of the series, the date of issue, the issuer's code.
        passport.number = format!("{}{} {}", &low[..3], &low[28..29], &low[3..9]);
        passport.issued_on = date(&low[29..35]);
        passport.issuer_code = format!("{}-{}", &low[35..38], &low[38..41]);
    } else {
        // Requiring an expiry date keeps an internal passport with a misread `PNRUS` out of this branch.
        require(digits(&low[21..27]) && !top.bytes().any(|b| b.is_ascii_digit()), Fault::Character)?;
        if &top[2..5] == "RUS" && nationality == "RUS" {
            require(digits(&low[..9]), Fault::Character)?;
            passport.kind = Kind::RussianInternational;
            passport.number = format!("{} {}", &low[..2], &low[2..9]);
        }
    }
    Ok(passport)
}

/// Removes whitespace, capitalises, and undoes the Russian layout. Text with Latin keys is not translated: there a
/// Cyrillic letter is a look-alike, and its key would silently change a name.
fn normalise(text: &str) -> String {
    let latin = text.chars().any(|c| LATIN_KEYS.contains(c.to_ascii_uppercase()));
    let key = |c: char| match latin {
        true => c.to_ascii_uppercase(),
        false => c.to_uppercase().find_map(|c| translate(c, RUSSIAN_KEYS, LATIN_KEYS)).unwrap_or(c),
    };
    text.chars().filter(|c| !c.is_whitespace()).map(key).collect()
}

fn translate(c: char, from: &str, to: &str) -> Option<char> {
    from.chars().zip(to.chars()).find_map(|(from, to)| (from == c).then_some(to))
}

fn require(holds: bool, fault: Fault) -> Result<(), Fault> {
    if holds { Ok(()) } else { Err(fault) }
}

/// Weights 7, 3, 1 modulo 10, where letters count from 10 to 35 and the filler is 0.
fn check_digit(field: &str) -> u32 {
    field
        .chars()
        .zip([7, 3, 1].iter().cycle())
        .map(|(c, weight)| c.to_digit(36).unwrap_or(0) * weight)
        .sum::<u32>()
        % 10
}

/// True if the field ends with its check digit. An unused field may have a filler instead.
fn checks(field: &str) -> bool {
    let (data, digit) = field.split_at(field.len() - 1);
    digit.parse() == Ok(check_digit(data)) || field.bytes().all(|b| b == b'<')
}

fn digits(field: &str) -> bool {
    field.bytes().all(|b| b.is_ascii_digit())
}

fn words(field: &str) -> Vec<&str> {
    field.split('<').filter(|word| !word.is_empty()).collect()
}

/// Turns `YYMMDD` into `DD.MM.YY`. Fillers, or zeros for the day or month, mean that the date is unknown.
fn date(field: &str) -> String {
    let (year, month, day) = (&field[..2], &field[2..4], &field[4..]);
    if digits(field) && month != "00" && day != "00" {
        format!("{day}.{month}.{year}")
    } else {
        String::new()
    }
}

/// Decodes one name of an internal passport. A filler is read as a hyphen, or as a space before a particle.
fn cyrillic(words: &[&str]) -> String {
    let mut name = String::new();
    for word in words {
        let mut letters = word.chars().filter_map(|c| translate(c, CODE, ALPHABET));
        let particle = !name.is_empty() && PARTICLES.contains(word);
        if !name.is_empty() {
            name.push(if particle { ' ' } else { '-' });
        }
        if !particle {
            name.extend(letters.next().into_iter().flat_map(char::to_uppercase));
        }
        name.extend(letters);
    }
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The specimen of ICAO Doc 9303, part 4.
    const SPECIMEN: &str =
        "P<UTOERIKSSON<<ANNA<MARIA<<<<<<<<<<<<<<<<<<<L898902C36UTO7408122F1204159ZE184226B<<<<<10";
    const INTERNAL: &str =
        "PNRUSOBRAZCOVA<<ANNA<PETROVNA<<<<<<<<<<<<<<<0000000457RUS8102036F<<<<<<<0010310420001<20";

    fn named(names: &str) -> String {
        format!("PNRUS{names:<<39}{}", &INTERNAL[44..])
    }

    fn international(top: &str, number: &str, nationality: &str, born: &str) -> String {
        let [number, born, expiry] =
            [number, born, "310203"].map(|field| format!("{field}{}", check_digit(field)));
        let last = check_digit(&format!("{number}{born}{expiry}"));
        format!("{top:<<44}{number}{nationality}{born}M{expiry:<<22}{last}")
    }

    #[test]
    fn reads_the_icao_specimen() {
        let expected = Passport {
            kind: Kind::Foreign,
            names: ["ERIKSSON", "ANNA MARIA", ""].map(String::from),
            truncated: false,
            number: "L898902C3".into(),
            nationality: "UTO".into(),
            born: "12.08.74".into(),
            sex: "female",
            issued_on: String::new(),
            issuer_code: String::new(),
            expires_on: "15.04.12".into(),
        };
        assert_eq!(read(SPECIMEN), Ok(expected));
    }

    #[test]
    fn reads_an_internal_passport() {
        let expected = Passport {
            kind: Kind::Internal,
            names: ["Образцова", "Анна", "Петровна"].map(String::from),
            truncated: false,
            number: "0000 000045".into(),
            nationality: "RUS".into(),
            born: "03.02.81".into(),
            sex: "female",
            issued_on: "10.03.01".into(),
            issuer_code: "420-001".into(),
            expires_on: String::new(),
        };
        assert_eq!(read(INTERNAL), Ok(expected));
    }

    #[test]
    fn decodes_every_letter_and_compound_names() {
        let mut seen = String::new();
        for (coded, names, truncated) in [
            ("PODXEZDOV<<F2DOR<IL9I3", ["Подъездов", "Фёдор", "Ильич"], false),
            ("WUKINA<OBRAZCOVA<<6L8<7R9EVNA", ["Щукина-Образцова", "Эля", "Юрьевна"], false),
            ("4IHOVA<<JANNA<MAQ8<L9VOVNA", ["Шихова", "Жанна-Майя", "Львовна"], false),
            ("PRIMEROV<<ALI<GASAN<OGLY", ["Примеров", "Али", "Гасан оглы"], false),
            ("PRIMER<UULU<<ALI", ["Пример уулу", "Али", ""], false),
            (
                "PRIMEROV<OBRAZCOV<<KONSTANTIN<ALEKSANDR",
                ["Примеров-Образцов", "Константин", "Александр"],
                true,
            ),
            ("PRIMEROV<OBRAZCOV<PROBNIKOV<TESTOV<<I", ["Примеров-Образцов-Пробников-Тестов", "И", ""], true),
        ] {
            let passport = read(&named(coded)).unwrap();
            assert_eq!(passport.names, names);
            assert_eq!(passport.truncated, truncated, "{coded}");
            seen += &names.concat().to_lowercase();
        }
        assert!(('а'..='я').chain(['ё']).all(|letter| seen.contains(letter)));
    }

    #[test]
    fn reads_international_passports() {
        let russian = read(&international("P<RUSPRIMEROV<<IVAN", "000000001", "RUS", "810203")).unwrap();
        assert_eq!(
            (russian.kind, &*russian.number, russian.sex),
            (Kind::RussianInternational, "00 0000001", "male")
        );
        for born in ["<<<<<<", "81<<<<", "810000"] {
            let german = read(&international("P<D<<MUSTER", "C00001<<<", "D<<", born)).unwrap();
            assert_eq!(
                (german.kind, &*german.number, &*german.nationality),
                (Kind::Foreign, "C00001", "DEU")
            );
            assert_eq!(german.born, "");
        }
    }

    #[test]
    fn ignores_whitespace_case_and_layout() {
        let typed = format!(
            "{:Б<44}{}",
            "ЗТКГЫЩИКФЯСЩМФББФТТФБЗУЕКЩМТФ", "0000000457КГЫ8102036АБББББББ0010310420001Б20"
        );
        assert_eq!(read(&typed), read(INTERNAL));
        for zone in [SPECIMEN, INTERNAL, &named(CODE)] {
            let expected = read(zone).unwrap();
            let russian = zone.chars().map(|c| translate(c, LATIN_KEYS, RUSSIAN_KEYS).unwrap_or(c));
            for gap in ["", " ", "\r\n", "\t", "\u{a0}"] {
                for mut keys in [zone.chars().collect::<Vec<_>>(), russian.clone().collect()] {
                    keys.splice(44..44, gap.chars());
                    let text = String::from_iter(keys);
                    for text in [text.to_lowercase(), text] {
                        assert!(is_zone(&text));
                        assert_eq!(read(&text).as_ref(), Ok(&expected), "{text}");
                    }
                }
            }
        }
    }

    #[test]
    fn refuses_every_single_change_outside_the_blind_spot() {
        // The weights are coprime with 10, so only characters with equal values modulo 10 can pass for each other.
        let residue = |c: char| c.to_digit(36).unwrap_or(0) % 10;
        for zone in [SPECIMEN, INTERNAL] {
            for at in (44..54).chain(57..64).chain(65..88) {
                let old = char::from(zone.as_bytes()[at]);
                let fault = match at - 44 {
                    0..=9 => Fault::NumberCheck,
                    13..=19 => Fault::BirthCheck,
                    21..=27 => Fault::ExpiryCheck,
                    28..=42 => Fault::OptionalCheck,
                    _ => Fault::FinalCheck,
                };
                for new in LATIN_KEYS.chars().chain('0'..='9') {
                    let result = read(&format!("{}{new}{}", &zone[..at], &zone[at + 1..]));
                    assert!(result == Err(fault) || residue(new) == residue(old), "{new} at {at}");
                }
            }
        }
    }

    #[test]
    fn refuses_garbage() {
        for text in ["", "0000 000045", &INTERNAL[..44], &INTERNAL[..87], &INTERNAL.repeat(2)] {
            assert_eq!(read(text), Err(Fault::Length), "{text}");
        }
        for text in [
            "<".repeat(88),
            "😀".repeat(22),
            format!("{:<<88}", "P"),
            format!("{}{}", &INTERNAL[44..], &INTERNAL[..44]),
            named("0BRAZCOVA<<ANNA"),
            named("OBRAZCOVA<<ANNA<PETROVNA<<<K"),
            INTERNAL.replace("PN", "PM"),
            named("OBRAZCOVА<<ANNA"), // With a Cyrillic А.
            SPECIMEN.replace("ERIK", "ER1K"),
            SPECIMEN.replace("SS", "ß"),
            SPECIMEN.replace("P<", "V<"),
        ] {
            assert_eq!(read(&text), Err(Fault::Character), "{text}");
        }
    }

    #[test]
    fn tells_a_zone_from_a_number() {
        assert!(is_zone(&INTERNAL[..30]));
        for text in
            ["", "0000 000045", &INTERNAL[..29], &"0".repeat(40), "Заграничный паспорт Республики Беларусь"]
        {
            assert!(!is_zone(text), "{text}");
        }
    }
}
