//! Matches the authorities that a source names with those of the catalogue, and makes up the new ones.

use crate::{Message, codes, plan::russian};
use okno_proto::v1::{self, Authority};
use okno_tables::values::fold;

/// The number of characters of a full name that serve as a missing short name.
const SHORT_MAX: usize = 200;

/// A row of a list of authorities.
#[derive(Debug, Clone)]
pub(crate) struct Listed {
    pub place: Message,
    pub name: String,
    pub short: String,
}

/// Returns true if a text begins like the name of a public body rather than of a service.
pub(crate) fn is_name_of_body(text: &str) -> bool {
    const WORDS: [&str; 14] = [
        "министерство",
        "департамент",
        "управление",
        "администрация",
        "комитет",
        "служба",
        "инспекция",
        "агентство",
        "фонд",
        "отделение",
        "отдел",
        "учреждение",
        "ministry",
        "department",
    ];
    text.to_lowercase().split_whitespace().take(3).any(|word| WORDS.contains(&word))
}

/// Returns the form in which names are compared. «МВД» and «МВД России» are the same.
fn key(name: &str) -> String {
    let name = fold(name);
    [" россии", " рф"].iter().find_map(|end| name.strip_suffix(end)).unwrap_or(&name).to_owned()
}

fn ru(text: &Option<v1::Text>) -> &str {
    text.as_ref().map_or("", |text| &text.ru)
}

/// The authorities of the catalogue, followed by those that the import adds.
pub(crate) struct Authorities {
    /// Each authority with the [`key`]s of its code and names.
    all: Vec<(Authority, [String; 3])>,
    in_catalogue: usize,
    listed: Vec<(Listed, [String; 2])>,
}

impl Authorities {
    pub fn new(present: Vec<Authority>, listed: &[Listed]) -> Self {
        let listed = listed.iter().map(|one| (one.clone(), [key(&one.name), key(&one.short)])).collect();
        Self { in_catalogue: present.len(), all: present.into_iter().map(Self::with_keys).collect(), listed }
    }

    fn with_keys(authority: Authority) -> (Authority, [String; 3]) {
        let keys = [&authority.code, ru(&authority.name), ru(&authority.short_name)].map(key);
        (authority, keys)
    }

    /// Returns the authority with this code or name, which may be new.
    pub fn resolve(&mut self, text: &str) -> Authority {
        let own = [key(text), key(text)];
        let listed = self.listed.iter().find(|(_, keys)| keys.contains(&own[0]));
        let (name, short, wanted) =
            listed.map_or((text, text, &own), |(one, keys)| (&one.name, &one.short, keys));
        let code = codes::of_name(short, &[]);
        let is_same = |(one, keys): &&(Authority, [String; 3])| {
            one.code == code || keys.iter().any(|key| wanted.contains(key))
        };
        if let Some((known, _)) = self.all.iter().find(is_same) {
            return known.clone();
        }
        let short: String = short.chars().take(SHORT_MAX).collect();
        let new = Authority {
            code,
            name: russian(name),
            short_name: russian(short.trim_end()),
            ..Default::default()
        };
        self.all.push(Self::with_keys(new.clone()));
        new
    }

    /// Like [`Self::resolve`], but the id in the federal registry decides first, and a new authority gets it.
    pub fn resolve_registered(&mut self, name: &str, id: &str) -> Authority {
        if let Some((known, _)) = self.all.iter().find(|(one, _)| !id.is_empty() && one.registry_id == id) {
            return known.clone();
        }
        let found = self.resolve(name);
        match self.all[self.in_catalogue..]
            .iter_mut()
            .find(|(one, _)| one.code == found.code && one.registry_id.is_empty())
        {
            Some((new, _)) => {
                id.clone_into(&mut new.registry_id);
                new.clone()
            }
            None => found,
        }
    }

    pub fn is_new(&self, code: &str) -> bool {
        self.all[self.in_catalogue..].iter().any(|(one, _)| one.code == code)
    }

    /// Returns the record to store for a listed authority, or `None` if the catalogue has its full name already.
    pub fn record(&mut self, listed: &Listed) -> Option<Authority> {
        let mut authority = self.resolve(&listed.short);
        if self.is_new(&authority.code) {
            return Some(authority);
        }
        let has_one_name =
            ru(&authority.name) == ru(&authority.short_name) && key(&listed.name) != key(&listed.short);
        if !has_one_name || authority.code != codes::of_name(ru(&authority.name), &[]) {
            return None;
        }
        authority.name.get_or_insert_default().ru.clone_from(&listed.name);
        authority.short_name.get_or_insert_default().ru.clone_from(&listed.short);
        Some(authority)
    }
}

/// Writes an authority as a catalogue file.
pub(crate) fn to_file(authority: &Authority) -> v1::CatalogueFile {
    // A JSON string without control characters is also a TOML string.
    let string = |text: &str| serde_json::Value::from(text).to_string();
    let text = |text: &Option<v1::Text>| {
        let text = text.clone().unwrap_or_default();
        format!("{{ ru = {}, en = {} }}", string(&text.ru), string(&text.en))
    };
    let (code, name, short) = (string(&authority.code), text(&authority.name), text(&authority.short_name));
    v1::CatalogueFile {
        path: format!("services/{}.toml", authority.code),
        text: format!("format = 1\n\n[[authority]]\ncode = {code}\nname = {name}\nshort = {short}\n"),
    }
}
