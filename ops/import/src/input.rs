//! Collects the files of an import from a table, a folder or an archive. Nothing is ever written to disk.

use crate::{Mapping, Message, schema::Files};
use std::{
    collections::BTreeSet,
    fs,
    io::{self, Cursor, Read},
    path::Path,
};

/// The maximum size of a table or an archive, in bytes.
pub const UPLOAD_BYTES_MAX: usize = okno_tables::BYTES_MAX;
/// The maximum size of everything in an archive, or of the JSON files in a folder, in bytes.
const UNPACKED_MAX: u64 = 32 << 20;
/// The maximum number of files and folders in a folder or an archive.
const ENTRIES_MAX: usize = 20_000;
/// The number of folders above the forms in which their shared definitions are looked for.
const LEVELS_UP_MAX: usize = 3;

#[derive(Debug, Clone, Default)]
pub struct File {
    pub name: String,
    pub bytes: Vec<u8>,
}

/// The JSON files of a folder or an archive.
#[derive(Debug, Default)]
pub(crate) struct Folder {
    pub files: Files,
    /// The paths of the files to import. The others only supply shared definitions. `None` selects all.
    pub selected: Option<BTreeSet<String>>,
    /// The paths of the files that are not JSON.
    pub others: Vec<String>,
    entries: usize,
    bytes: u64,
}

#[derive(Debug)]
pub(crate) enum Source {
    Table(Vec<u8>),
    Folder(Folder),
}

/// The files of one import.
#[derive(Debug)]
pub struct Input {
    pub(crate) name: String,
    pub(crate) source: Source,
    /// A table that names the forms.
    pub index: Option<File>,
    /// A table of the authorities' full and short names.
    pub authorities: Option<File>,
    pub mapping: Mapping,
}

impl File {
    pub fn read(path: &Path) -> Result<Self, Message> {
        let mut bytes = Vec::new();
        // One byte more than the limit is enough to refuse the file.
        let read = fs::File::open(path)
            .and_then(|file| file.take(UPLOAD_BYTES_MAX as u64 + 1).read_to_end(&mut bytes));
        read.map_err(|error| unreadable(error).about(&path.display().to_string()))?;
        Ok(Self { name: file_name(path), bytes })
    }
}

impl Input {
    /// Takes a table, an archive or a single form. The content decides which it is.
    pub fn of_file(File { name, bytes }: File) -> Result<Self, Message> {
        if bytes.len() > UPLOAD_BYTES_MAX {
            return Err(table_error(&okno_tables::Error::TooLarge).about(&name));
        }
        let mut folder = Folder::default();
        let read = match bytes.as_slice() {
            [b'P', b'K', 3, 4, ..] if !okno_tables::is_office_document(&bytes) => folder.unzip(&bytes),
            [0x1f, 0x8b, ..] => folder.untar(flate2::read::GzDecoder::new(bytes.as_slice())),
            _ if bytes.get(257..262) == Some(b"ustar") => folder.untar(bytes.as_slice()),
            _ if is_json(&name) => folder.add(&name, bytes.as_slice()),
            _ => return Ok(Self::new(name, Source::Table(bytes))),
        };
        read.map_err(|message| message.about(&name))?;
        Ok(Self::new(name, Source::Folder(folder)))
    }

    /// Reads a file or a folder. If the forms refer to definitions in a folder above, that is read too.
    pub fn of_path(path: &Path) -> Result<Self, Message> {
        if !path.is_dir() && !is_json(&file_name(path)) {
            return Self::of_file(File::read(path)?);
        }
        let named = |message: Message| message.about(&path.display().to_string());
        let path = path.canonicalize().map_err(unreadable).map_err(named)?;
        let mut folder = Folder::default();
        let own_name = if path.is_dir() { String::new() } else { file_name(&path) };
        folder.walk(&path, &own_name).map_err(named)?;
        if let Some(root) = definitions_above(&path, &folder.files) {
            let base = if path.is_dir() { &path } else { path.parent().unwrap_or(root) };
            let prefix = base.strip_prefix(root).unwrap_or(base);
            let within = |file: &String| prefix.join(file).to_string_lossy().replace('\\', "/");
            let mut wider =
                Folder { selected: Some(folder.files.keys().map(within).collect()), ..Folder::default() };
            wider.walk(root, "").map_err(named)?;
            folder = Folder { others: folder.others, ..wider };
        }
        Ok(Self::new(file_name(&path), Source::Folder(folder)))
    }

    fn new(name: String, source: Source) -> Self {
        Self { name, source, index: None, authorities: None, mapping: Mapping::default() }
    }
}

/// Returns the nearest folder above `path` that has a file which the forms name in a `$ref` and lack themselves.
fn definitions_above<'a>(path: &'a Path, files: &Files) -> Option<&'a Path> {
    let mut targets = BTreeSet::new();
    for text in files.values().map(|bytes| String::from_utf8_lossy(bytes)) {
        for address in text.split("\"$ref\"").skip(1).filter_map(|rest| rest.split(['"', '#']).nth(1)) {
            let target = address
                .split_once("://")
                .map_or(address, |(_, rest)| rest.split_once('/').unwrap_or_default().1);
            let target = target.trim_start_matches(['.', '/']).trim_end_matches(".json");
            if !target.is_empty() && !target.contains("..") {
                targets.insert(format!("{target}.json"));
            }
        }
    }
    targets.retain(|target| !files.keys().any(|file| file.ends_with(target)));
    let has_target = |folder: &&Path| targets.iter().any(|target| folder.join(target).is_file());
    path.ancestors().skip(1).take(LEVELS_UP_MAX).find(has_target)
}

impl Folder {
    fn count(&mut self) -> Result<(), Message> {
        self.entries += 1;
        if self.entries > ENTRIES_MAX {
            return Err(Message::new(
                format!("здесь больше {ENTRIES_MAX} файлов: оставьте только формы"),
                format!("it has more than {ENTRIES_MAX} files: keep only the forms"),
            ));
        }
        Ok(())
    }

    fn add(&mut self, path: &str, content: impl Read) -> Result<(), Message> {
        let path = path.replace('\\', "/");
        let path = path.trim_start_matches("./");
        if path.split('/').any(is_hidden) {
            return Ok(());
        }
        if !is_json(path) {
            self.others.push(path.to_owned());
            return Ok(());
        }
        let mut bytes = Vec::new();
        self.bytes +=
            content.take(UNPACKED_MAX - self.bytes + 1).read_to_end(&mut bytes).map_err(unreadable)? as u64;
        if self.bytes > UNPACKED_MAX {
            return Err(too_large());
        }
        self.files.insert(path.to_owned(), bytes);
        Ok(())
    }

    /// Adds a file, or a folder with all below it. A link to a folder is not followed, so there are no loops.
    fn walk(&mut self, path: &Path, name: &str) -> Result<(), Message> {
        self.count()?;
        let failed = |error: io::Error| unreadable(error).about(name);
        if path.is_file() && is_json(name) {
            return self.add(name, fs::File::open(path).map_err(failed)?);
        }
        if !path.is_dir() || path.is_symlink() {
            self.others.push(name.to_owned());
            return Ok(());
        }
        for entry in fs::read_dir(path).map_err(failed)? {
            let path = entry.map_err(failed)?.path();
            if !is_hidden(&file_name(&path)) {
                self.walk(&path, format!("{name}/{}", file_name(&path)).trim_start_matches('/'))?;
            }
        }
        Ok(())
    }

    fn unzip(&mut self, bytes: &[u8]) -> Result<(), Message> {
        let mut zip = zip::ZipArchive::new(Cursor::new(bytes)).map_err(damaged)?;
        for index in 0..zip.len() {
            self.count()?;
            if zip.by_index_raw(index).map_err(damaged)?.encrypted() {
                let en = "the archive is protected by a password: pack it without one";
                return Err(Message::new("архив защищён паролем: упакуйте его без пароля", en));
            }
            let file = zip.by_index(index).map_err(damaged)?;
            // Russian Windows writes names in CP866.
            let decoded = okno_settings::text::decode(file.name_raw());
            let name = decoded.or_else(|_| file.name().map(String::from)).map_err(damaged)?;
            if !file.is_dir() {
                self.add(&name, file)?;
            }
        }
        Ok(())
    }

    fn untar(&mut self, content: impl Read) -> Result<(), Message> {
        let mut archive = tar::Archive::new(content.take(UNPACKED_MAX));
        let read = archive.entries().map_err(damaged).and_then(|mut entries| {
            entries.try_for_each(|entry| {
                self.count()?;
                let entry = entry.map_err(damaged)?;
                let name = String::from_utf8_lossy(&entry.path_bytes()).into_owned();
                if entry.header().entry_type().is_file() { self.add(&name, entry) } else { Ok(()) }
            })
        });
        // Reading to the end verifies the checksum.
        let mut rest = archive.into_inner();
        let read = read.and_then(|()| io::copy(&mut rest, &mut io::sink()).map(drop).map_err(damaged));
        if rest.limit() == 0 { Err(too_large()) } else { read }
    }
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or(path.as_os_str()).to_string_lossy().into_owned()
}

fn is_json(name: &str) -> bool {
    name.to_lowercase().ends_with(".json")
}

/// Returns true for the names of files that editors and operating systems create.
fn is_hidden(name: &str) -> bool {
    name.starts_with('.') || name == "__MACOSX"
}

pub(crate) fn table_error(error: &okno_tables::Error) -> Message {
    Message::new(error.russian(), error.to_string())
}

fn unreadable(error: io::Error) -> Message {
    Message::new(format!("не удалось прочитать ({error})"), format!("cannot be read ({error})"))
}

fn damaged(error: impl std::fmt::Display) -> Message {
    let cause = crate::report::quoted(&error.to_string());
    Message::new(
        format!("архив повреждён или скопирован не целиком: {cause}"),
        format!("the archive is damaged or incomplete: {cause}"),
    )
}

fn too_large() -> Message {
    let limit = UNPACKED_MAX >> 20;
    Message::new(
        format!("файлы занимают больше {limit} МБ: импортируйте их по частям"),
        format!("the files take more than {limit} MB: import them in parts"),
    )
}
