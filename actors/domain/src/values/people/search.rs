//! The keys for finding an applicant at a window by name or telephone number. [`crate::typed`] normalises
//! both the indexed values and the officer's query in the same way.

use super::{Applicant, PersonName};
use crate::typed::{NAME_KEY_MAX, name_key, phone_key};

/// The maximum number of words used from a typed name. The longest real names have fewer.
const WORDS_MAX: usize = 8;
/// The length from which a typed word is also looked for inside words. A shorter one is an initial.
const INSIDE_MIN: usize = 3;

/// A name's search key: last, first and middle name. An organisation's whole name is in the first element.
pub type NameKey = [String; 3];

impl Applicant {
    /// Returns the name keys of the applicant, an organisation's head and any representative, at most four.
    pub fn name_keys(&self) -> Vec<NameKey> {
        let mut keys: Vec<NameKey> = self.names().into_iter().map(|name| name.map(name_key)).collect();
        keys.retain(|key| !key[0].is_empty());
        keys.dedup();
        keys
    }

    /// Returns the contact details of whoever applied, which is the representative if there is one.
    pub fn contact(&self) -> &super::Contact {
        match self {
            Self::Person(person) => &person.contact,
            Self::ForeignPerson(person) => &person.contact,
            Self::SoleTrader(trader) => &trader.contact,
            Self::LegalEntity(entity) => &entity.contact,
            Self::ForeignEntityRepresentative(representative) => &representative.contact,
            Self::AuthorisedRepresentative(representative) => &representative.contact,
        }
    }

    /// Returns the telephone keys of the applicant and any principal, at most two.
    pub fn phone_keys(&self) -> Vec<String> {
        let mut keys: Vec<_> = phone_key(&self.contact().phone).into_iter().collect();
        if let Some(principal) = self.represented() {
            keys.extend(principal.phone_keys());
        }
        keys.dedup();
        keys
    }

    /// Returns an authorised representative's principal. Validated input nests only once, and deeper nesting
    /// is ignored.
    fn represented(&self) -> Option<&Self> {
        match self {
            Self::AuthorisedRepresentative(representative) => Some(&*representative.principal)
                .filter(|principal| !matches!(principal, Self::AuthorisedRepresentative(_))),
            Self::Person(_)
            | Self::ForeignPerson(_)
            | Self::SoleTrader(_)
            | Self::LegalEntity(_)
            | Self::ForeignEntityRepresentative(_) => None,
        }
    }

    fn names(&self) -> Vec<[&str; 3]> {
        let mut names = match self {
            Self::Person(person) => vec![of_person(&person.name)],
            Self::ForeignPerson(person) => vec![of_person(&person.name)],
            Self::SoleTrader(trader) => vec![of_person(&trader.name)],
            Self::LegalEntity(entity) => {
                of_organisation(&entity.name).chain([of_person(&entity.head)]).collect()
            }
            Self::ForeignEntityRepresentative(one) => {
                of_organisation(&one.organisation).chain([of_person(&one.name)]).collect()
            }
            Self::AuthorisedRepresentative(representative) => vec![of_person(&representative.name)],
        };
        names.extend(self.represented().into_iter().flat_map(Self::names));
        names
    }
}

/// Returns the parts of a name. A person without a last name is indexed by the first name.
fn of_person(name: &PersonName) -> [&str; 3] {
    if name.last_name.is_empty() {
        return [&name.first_name, &name.middle_name, ""];
    }
    [&name.last_name, &name.first_name, &name.middle_name]
}

/// Returns an organisation's whole name and its quoted part, because people say «Образец» rather than «ООО».
fn of_organisation(name: &str) -> impl Iterator<Item = [&str; 3]> {
    let quoted = name.find(['«', '"', '„', '“']).filter(|at| *at > 0).map(|at| &name[at..]);
    [Some(name), quoted].into_iter().flatten().map(|name| [name, "", ""])
}

/// A name search query: a prefix of the last name, optionally followed by prefixes of the first and middle
/// names. With [`Self::in_any_part`], its words may also be parts of any words of a name, in any order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NameQuery {
    /// The normalised words, none of which is empty.
    words: Vec<String>,
    any_part: bool,
}

impl NameQuery {
    /// Parses a query. Returns `None` if it has no letter or digit.
    pub fn parse(text: &str) -> Option<Self> {
        let words = text.split_whitespace().map(name_key).filter(|word| !word.is_empty());
        let words: Vec<_> = words.take(WORDS_MAX).collect();
        (!words.is_empty()).then_some(Self { words, any_part: false })
    }

    /// Parses a text as it is, and as if it had been typed in the other layout or in Latin letters.
    pub fn readings(text: &str) -> Vec<Self> {
        let others = okno_search::readings(&text.to_lowercase());
        [text].into_iter().chain(others.iter().map(String::as_str)).filter_map(Self::parse).collect()
    }

    /// Widens the query to every part of a name.
    #[must_use]
    pub fn in_any_part(self) -> Self {
        Self { any_part: true, ..self }
    }

    /// Narrows the query to the beginning of the last name, which the index finds without a scan.
    #[must_use]
    pub fn by_beginning(self) -> Self {
        Self { any_part: false, ..self }
    }

    pub const fn is_for_any_part(&self) -> bool {
        self.any_part
    }

    /// Returns the words that are also looked for inside words.
    pub fn long_words(&self) -> impl Iterator<Item = &str> {
        self.words.iter().map(String::as_str).filter(|word| word.chars().count() >= INSIDE_MIN)
    }

    /// Returns the first word, which is a prefix of every matching last name.
    pub fn first(&self) -> &str {
        &self.words[0]
    }

    /// Returns the normalised query text, which identifies the query that a result list belongs to.
    pub fn text(&self) -> String {
        self.words.join(" ")
    }

    /// Returns true if the query matches a name. Consecutive words may match one part, so "салтыков щедрин м"
    /// finds Салтыков-Щедрин Михаил.
    pub fn finds(&self, name: [&str; 3]) -> bool {
        fits(&self.words, &name)
    }

    /// Returns false if a name with this key cannot satisfy [`Self::finds_in_any_part`]. A key has no spaces
    /// and may be cut short, so only the name itself can confirm a match.
    pub fn may_find_in_any_part(&self, key: [&str; 3]) -> bool {
        self.words.iter().all(|word| key.iter().any(|part| part.contains(word.as_str())))
            || key.iter().any(|part| part.len() >= NAME_KEY_MAX && part.chars().count() == NAME_KEY_MAX)
    }

    /// Returns true if each word of the query begins, or is inside, another word of one of the applicant's names.
    pub fn finds_in_any_part(&self, applicant: &Applicant) -> bool {
        self.found_name(applicant).is_some()
    }

    /// Returns the first of the applicant's names that [`Self::finds_in_any_part`] accepts.
    pub fn found_name<'a>(&self, applicant: &'a Applicant) -> Option<[&'a str; 3]> {
        applicant.names().into_iter().find(|name| {
            // Each place has the key of its own word, and that of the text from the word on.
            let own = |text: &str| {
                name_key(text.split(|letter: char| !letter.is_alphanumeric()).next().unwrap_or(text))
            };
            let places: Vec<_> =
                name.iter().copied().flat_map(word_starts).map(|text| (own(text), name_key(text))).collect();
            let matches = |word: usize, place: usize| {
                let (word, (own, onward)) = (self.words[word].as_str(), &places[place]);
                onward.starts_with(word) || (word.chars().count() >= INSIDE_MIN && own.contains(word))
            };
            let mut holders = vec![None; places.len()];
            (0..self.words.len())
                .all(|word| assign(word, &matches, &mut holders, &mut vec![false; places.len()]))
        })
    }
}

/// Gives a word a place that it matches, moving earlier words to other places if necessary (Kuhn's algorithm).
fn assign(
    word: usize,
    matches: &dyn Fn(usize, usize) -> bool,
    holders: &mut [Option<usize>],
    tried: &mut [bool],
) -> bool {
    (0..holders.len()).any(|place| {
        if !matches(word, place) || std::mem::replace(&mut tried[place], true) {
            return false;
        }
        let holder = holders[place];
        let is_free = holder.is_none_or(|other| assign(other, matches, holders, tried));
        if is_free {
            holders[place] = Some(word);
        }
        is_free
    })
}

/// Returns the text from the start of each of its words on.
fn word_starts(text: &str) -> impl Iterator<Item = &str> {
    let starts = text.char_indices().filter(move |(at, letter)| {
        letter.is_alphanumeric() && !text[..*at].ends_with(char::is_alphanumeric)
    });
    starts.map(move |(at, _)| &text[at..])
}

fn fits(words: &[String], parts: &[&str]) -> bool {
    let Some((part, rest)) = parts.split_first() else { return words.is_empty() };
    if words.is_empty() || (part.is_empty() && fits(words, rest)) {
        return true;
    }
    (1..=words.len()).any(|taken| {
        let typed: String = words[..taken].concat().chars().take(NAME_KEY_MAX).collect();
        part.starts_with(&typed) && fits(&words[taken..], rest)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::people::{AuthorisedRepresentative, Contact, LegalEntity, Person, PowerOfAttorney};

    fn name(last: &str, first: &str, middle: &str) -> PersonName {
        PersonName { last_name: last.into(), first_name: first.into(), middle_name: middle.into() }
    }

    #[test]
    fn a_name_is_found_by_the_beginnings_of_its_parts() {
        let finds = |typed: &str, name: &PersonName| {
            let key = of_person(name).map(name_key);
            let typed = NameQuery::parse(typed).expect("letters");
            let found = typed.finds([&key[0], &key[1], &key[2]]);
            assert!(
                !found || key[0].starts_with(typed.first()),
                "a range by the first word has all that is found"
            );
            found
        };
        let anna = name("Образцова", "Анна", "Петровна");
        for typed in ["обр", "ОБР АН", "образцова анна петровна", "обр а п", " Oбpaзцова "]
        {
            assert!(finds(typed, &anna), "{typed}");
        }
        for typed in ["анна", "обр п", "образцова анна петровна x", "образцовая"]
        {
            assert!(!finds(typed, &anna), "{typed}");
        }
        let double = name("Салтыков-Щедрин", "Михаил", "");
        for typed in
            ["салтыков", "салтыков щедрин", "салтыков-щедрин мих", "салтыков щедрин мих", "салтыков м"]
        {
            assert!(finds(typed, &double), "{typed}");
        }
        assert!(finds("ким оглы", &name("Ким", "", "Оглы")), "without a first name");
        assert_eq!(NameQuery::parse(" -« "), None);
    }

    #[test]
    fn a_name_is_found_by_any_of_its_words() {
        let named = |name| Applicant::Person(Person { name, ..Person::default() });
        let double = named(name("Пробина-Примерова", "Алёна Мария", "Пример кызы"));
        for (typed, found) in [
            ("Примерова", true),
            ("алена примерова", true),
            ("мария ПРОБИНА-ПРИМЕРОВА", true),
            ("пример примерова кызы", true),
            ("мерова", true),
            ("пример мерова", true),
            ("ва", false),
            ("нама", false),
            ("примерова примерова", false),
            ("примерова вера", false),
        ] {
            let query = NameQuery::parse(typed).expect("letters");
            assert_eq!(query.finds_in_any_part(&double), found, "{typed}");
            let key = &double.name_keys()[0];
            assert!(!found || query.may_find_in_any_part([&key[0], &key[1], &key[2]]), "{typed}");
        }
        assert_eq!(named(name("", "Примеркумар", "")).name_keys()[0][0], "ПРИМЕРКУМАР");
    }

    #[test]
    fn search_also_finds_representatives() {
        let entity = LegalEntity {
            name: "ООО «Образец»".into(),
            head: name("Главный", "Пётр", ""),
            contact: Contact { phone: "8 (900) 000-00-01".into(), ..Contact::default() },
            ..LegalEntity::default()
        };
        let representative = Applicant::AuthorisedRepresentative(AuthorisedRepresentative {
            name: name("Заступников", "", ""),
            snils: String::new(),
            identity: None,
            authority: PowerOfAttorney::default(),
            contact: Contact { phone: "+7 900 000-00-02".into(), ..Contact::default() },
            principal: Box::new(Applicant::LegalEntity(entity)),
            basis: Default::default(),
            role: String::new(),
        });
        let firsts: Vec<_> = representative.name_keys().into_iter().map(|[first, _, _]| first).collect();
        assert_eq!(firsts, ["ЗАСТУПНИКОВ", "ООООБРАЗЕЦ", "ОБРАЗЕЦ", "ГЛАВНЫИ"]);
        assert_eq!(representative.phone_keys(), ["9000000002", "9000000001"]);
        let nobody = Applicant::Person(Person::default());
        assert_eq!((nobody.name_keys(), nobody.phone_keys()), (Vec::new(), Vec::new()));
    }
}
