//! The parsed files of an import: which of them are forms, and where a `$ref` leads.

use super::{
    Files,
    json::Json,
    labels::clip,
    notes::{Words, words},
};
use std::collections::{BTreeMap, BTreeSet};

/// The size of one schema file.
const FILE_BYTES_MAX: usize = 1 << 20;
/// The endings of a form's file and of the file with its grounds for refusal, as Kazan names them.
const FORM_ENDING: &str = "_usluga_schema.json";
const GROUNDS_ENDING: &str = "_request_reject.json";
/// The keywords and folders that hold shared definitions.
const DEFINITIONS: [&str; 3] = ["definitions", "$defs", "defs"];

#[derive(Debug)]
pub(super) struct Library {
    files: BTreeMap<String, Result<Json, Words>>,
    /// The paths of the files by their names without the extension.
    by_name: BTreeMap<String, Vec<String>>,
    /// The paths of the files by their `$id`.
    by_id: BTreeMap<String, Vec<String>>,
}

/// What a reference leads to.
pub(super) struct Target<'a> {
    pub file: &'a str,
    pub json: &'a Json,
    /// True if the address is wrong, and the definition was found by its name.
    pub guessed: bool,
}

impl Library {
    pub fn new(files: &Files) -> Self {
        let mut library = Self { files: BTreeMap::new(), by_name: BTreeMap::new(), by_id: BTreeMap::new() };
        for (path, bytes) in files {
            let json = parse(bytes);
            if let Some(id) = json.as_ref().ok().and_then(id_of) {
                library.by_id.entry(id.to_owned()).or_default().push(path.clone());
            }
            library.by_name.entry(stem(path).to_owned()).or_default().push(path.clone());
            library.files.insert(path.clone(), json);
        }
        library
    }

    pub fn root(&self, path: &str) -> Result<Target<'_>, Words> {
        match self.files.get_key_value(path) {
            Some((file, Ok(json))) => Ok(Target { file, json, guessed: false }),
            Some((_, Err(words))) => Err(words.clone()),
            None => {
                Err(words!("Файла {path} нет среди загруженных.", "The file {path} is not in the import."))
            }
        }
    }

    /// Returns the path of the file with a form's grounds for refusal, if there is one.
    pub fn grounds_of(&self, form: &str) -> Option<String> {
        let path = format!("{}{GROUNDS_ENDING}", form.strip_suffix("_schema.json")?);
        self.files.contains_key(&path).then_some(path)
    }

    /// Returns the files that describe an object and that no other form uses as a definition. An unreadable file
    /// counts as a form, so that its error is reported.
    pub fn forms(&self) -> Vec<String> {
        // Beside folders of forms that are named as such, other folders hold only definitions.
        let named = self.files.keys().filter(|path| path.ends_with(FORM_ENDING));
        let folders: BTreeSet<&str> = named.map(|path| folder(path)).collect();
        let is_candidate = |path: &str, json: &Result<Json, Words>| {
            let has_fields = |json: &Json| {
                ["properties", "allOf", "oneOf", "anyOf", "$ref"].iter().any(|key| json.get(key).is_some())
            };
            path.ends_with(FORM_ENDING)
                || (!path.ends_with(GROUNDS_ENDING)
                    && (folders.is_empty() || folders.contains(folder(path)))
                    && !folder(path).split('/').any(|name| DEFINITIONS.contains(&name))
                    && json.as_ref().ok().is_none_or(has_fields))
        };
        let candidates = self.files.iter().filter(|(path, json)| is_candidate(path, json));
        let candidates: Vec<&str> = candidates.map(|(path, _)| path.as_str()).collect();
        let uses: BTreeMap<&str, Vec<&str>> =
            self.files.keys().map(|path| (path.as_str(), self.used_by(path))).collect();
        let used: BTreeSet<&str> = uses.values().flatten().copied().collect();
        // Files that only refer to each other are not reached from any form, so they are listed and their cycle
        // is reported.
        let mut open: Vec<&str> = uses.keys().copied().filter(|path| !used.contains(path)).collect();
        let mut reached = BTreeSet::new();
        while let Some(path) = open.pop() {
            open.extend(uses[path].iter().filter(|next| reached.insert(**next)));
        }
        let forms =
            candidates.into_iter().filter(|path| path.ends_with(FORM_ENDING) || !reached.contains(path));
        forms.map(str::to_owned).collect()
    }

    /// Returns the other files to which a file refers as a whole.
    fn used_by(&self, path: &str) -> Vec<&str> {
        let mut open: Vec<&Json> = self.root(path).map(|root| root.json).into_iter().collect();
        let mut addresses = BTreeSet::new();
        while let Some(json) = open.pop() {
            addresses
                .extend(json.get("$ref").and_then(Json::text).map(|address| address.trim_end_matches('#')));
            open.extend(json.items().iter().chain(json.entries().into_iter().map(|(_, value)| value)));
        }
        let files = addresses.into_iter().filter(|address| !address.contains('#'));
        files
            .filter_map(|address| Some(self.file(path, address).ok()?.0))
            .filter(|file| *file != path)
            .collect()
    }

    /// Finds the target of a reference in the file `from`.
    pub fn resolve(&self, from: &str, reference: &str) -> Result<Target<'_>, Words> {
        let reference = unescape(reference.trim());
        let (address, fragment) = reference.split_once('#').unwrap_or((&reference, ""));
        let shown = clip(&reference, 200);
        let by_own_id = || {
            let root = self.root(from).ok()?;
            let json = definitions(root.json).find(|json| id_of(json) == Some(&reference))?;
            Some(Target { json, ..root })
        };
        let (file, guessed) = match self.file(from, address) {
            Ok(found) => found,
            Err(words) => return by_own_id().ok_or(words),
        };
        let root = self.root(file).map_err(|Words { ru, en }| {
            words!("Ссылка {shown} ведёт в файл {file}. {ru}", "The reference {shown} leads to {file}. {en}")
        })?;
        if let Some(json) = root.json.pointer(fragment) {
            return Ok(Target { file, json, guessed });
        }
        let anchor = |json: &&Json| json.get("$anchor").and_then(Json::text) == Some(fragment);
        if let Some(json) = definitions(root.json).find(anchor) {
            return Ok(Target { file, json, guessed });
        }
        let name = fragment.rsplit('/').next().unwrap_or_default();
        let named = DEFINITIONS.iter().find_map(|key| root.json.get(key)?.get(name));
        by_own_id().or(named.map(|json| Target { file, json, guessed: true })).ok_or_else(|| {
            words!(
                "Ссылка {shown} ведёт к определению, которого нет в файле {file}.",
                "The reference {shown} leads to a definition that {file} lacks."
            )
        })
    }

    /// Finds a file by its relative path, by its `$id`, or by the longest end of its path. The flag is true if
    /// the address was wrong.
    fn file(&self, from: &str, address: &str) -> Result<(&str, bool), Words> {
        let address = address.replace('\\', "/");
        let relative = if address.is_empty() { from.to_owned() } else { join(folder(from), &address) };
        let exact = [format!("{relative}.json"), relative]
            .into_iter()
            .rev()
            .find_map(|path| self.files.get_key_value(&path));
        if let Some((path, _)) = exact {
            return Ok((path, false));
        }
        if let Some([path]) = self.by_id.get(&address).map(Vec::as_slice) {
            return Ok((path, false));
        }
        let local = address
            .split_once("://")
            .map_or(&*address, |(_, rest)| rest.split_once('/').map_or("", |(_, path)| path));
        let wanted: Vec<&str> = folder(local).rsplit('/').filter(|name| !name.is_empty()).collect();
        let score = |path: &str| {
            folder(path).rsplit('/').zip(&wanted).take_while(|(own, wanted)| own == *wanted).count()
        };
        let namesakes = self.by_name.get(stem(local)).into_iter().flatten().filter(|path| *path != from);
        let best = namesakes.clone().map(|path| score(path)).max();
        let found: Vec<&String> = namesakes.filter(|path| Some(score(path)) == best).take(2).collect();
        let shown = clip(&address, 200);
        match found[..] {
            [path] => Ok((path, wanted.is_empty() || best != Some(wanted.len()))),
            [first, second] => Err(words!(
                "Ссылке {shown} соответствует несколько файлов: {first} и {second}.",
                "The reference {shown} matches several files: {first} and {second}."
            )),
            _ if address.contains("://") => Err(words!(
                "Ссылка {shown} ведёт на внешний адрес. Okno ничего не скачивает: положите этот файл рядом с формой.",
                "The reference {shown} is remote. Okno fetches nothing, so put that file beside the form."
            )),
            _ => Err(words!(
                "Ссылка {shown} ведёт к файлу, которого нет среди загруженных.",
                "The reference {shown} leads to a file that is not in the import."
            )),
        }
    }
}

fn parse(bytes: &[u8]) -> Result<Json, Words> {
    if bytes.len() > FILE_BYTES_MAX {
        return Err(words!("Файл схемы больше 1 МиБ.", "The schema file exceeds 1 MiB."));
    }
    let text = okno_settings::decode_text(bytes).map_err(|error| {
        words!(
            "Не удалось определить кодировку файла. Сохраните его в UTF-8.",
            "The file cannot be decoded: {error}."
        )
    })?;
    serde_json::from_str(text.trim_start_matches('\u{feff}')).map_err(|error| {
        let (line, column) = (error.line(), error.column());
        if error.to_string().starts_with("recursion limit") {
            words!(
                "Схема вложена слишком глубоко (строка {line}).",
                "The schema is nested too deeply (line {line})."
            )
        } else {
            words!("Ошибка в JSON: строка {line}, позиция {column}.", "The JSON is invalid: {error}.")
        }
    })
}

fn id_of(json: &Json) -> Option<&str> {
    json.get("$id").or_else(|| json.get("id"))?.text().map(|id| id.trim_end_matches('#'))
}

fn definitions(root: &Json) -> impl Iterator<Item = &Json> {
    DEFINITIONS.iter().filter_map(|key| root.get(key)).flat_map(Json::entries).map(|(_, json)| json)
}

fn folder(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

/// Returns the last part of a path or an address, without `.json` or `.schema.json`.
pub(super) fn stem(path: &str) -> &str {
    let name = path.trim_end_matches(['#', '/']).rsplit('/').next().unwrap_or_default();
    name.trim_end_matches(".json").trim_end_matches(".schema")
}

fn join(folder: &str, relative: &str) -> String {
    let mut parts: Vec<&str> = Vec::new();
    for part in folder.split('/').chain(relative.split('/')) {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()),
            name => parts.push(name),
        }
    }
    parts.join("/")
}

/// Decodes the `%XX` escapes of an address.
fn unescape(address: &str) -> String {
    let mut pieces = address.split('%');
    let mut bytes = pieces.next().unwrap_or_default().as_bytes().to_vec();
    for piece in pieces {
        match piece
            .split_at_checked(2)
            .and_then(|(code, rest)| Some((u8::from_str_radix(code, 16).ok()?, rest)))
        {
            Some((byte, rest)) => bytes.extend([byte].into_iter().chain(rest.bytes())),
            None => bytes.extend(std::iter::once(b'%').chain(piece.bytes())),
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
