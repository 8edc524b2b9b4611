//! Properties of the readers of typed input.

use okno_application::{
    countries,
    typed::{self, BirthDate, Phone},
};

pub fn check(input: &[u8]) {
    let text = &*String::from_utf8_lossy(input);
    for read in [typed::decimal, typed::money] {
        if let Some(value) = read(text) {
            assert_eq!(read(&value).as_ref(), Some(&value), "a normalised number is read as itself");
        }
    }
    if let Some(born) = typed::BirthDate::parse(text) {
        assert_eq!(typed::BirthDate::parse(&born.written()), Some(born), "a printed date is read as itself");
    }
    if let Some(phone) = typed::Phone::parse(text) {
        let again = typed::Phone::parse(&phone.written()).and_then(|again| again.international());
        assert_eq!(again, phone.international(), "writing a number does not change it");
    }
    let [last, first, middle] = typed::person_name([text, "", ""]);
    let words = typed::split_name(text).join(" ");
    assert!(words.split_whitespace().eq(text.split_whitespace()), "splitting a name loses no word");
    let _doubts = typed::name_doubts([&last, &first, &middle]);
    for day in [typed::date(text), typed::short_date(text), typed::month(text, None)].into_iter().flatten() {
        assert_eq!(typed::date(&day.to_string()), Some(day), "a normalised date is read as itself");
    }
    if let Some(birth) = BirthDate::parse(text) {
        assert_eq!(BirthDate::parse(&birth.written()), Some(birth), "a printed birth date is read as itself");
    }
    if let Some(code) = countries::code(text) {
        assert_eq!(countries::code(countries::name(code)), Some(code), "a country's name gives its code");
    }
    if let Some(phone) = Phone::parse(text) {
        let again = Phone::parse(&phone.written()).expect("a written number is valid");
        assert_eq!((again.international(), again.extension()), (phone.international(), phone.extension()));
        if let Some(international) = phone.international().filter(|_| text.starts_with('+')) {
            assert!(
                digits(&typed::normalise(text)).starts_with(&digits(&international)),
                "a country code is kept"
            );
        }
    }
    let name = typed::person_name([text, "", ""]);
    assert!(!name.concat().contains(char::is_control) && !typed::line(text).contains(char::is_control));
    let numbers = |text: &str| {
        let mut all = Vec::from_iter(
            text.split(|letter: char| !letter.is_ascii_digit())
                .filter(|one| !one.is_empty())
                .map(str::to_owned),
        );
        all.sort();
        all
    };
    let parts = okno_application::split_address(text);
    assert_eq!(
        numbers(&Vec::from_iter(parts.values().filter_map(|part| part.as_str())).join(" ")),
        numbers(&typed::line(text)),
        "an address keeps its numbers apart"
    );
    // These only have to return.
    let _ = okno_application::mrz::read(text);
    let _ = (typed::name_doubts([&name[0], &name[1], &name[2]]), typed::split_name(text), typed::email(text));
    let _ = (typed::digits(text), typed::cadastral_number(text), typed::coordinates(text));
}

fn digits(text: &str) -> String {
    text.chars().filter(char::is_ascii_digit).collect()
}
