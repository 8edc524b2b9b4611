//! The edits that a form can make to a scan, shared by cases and receptions.

use crate::{
    prelude::*,
    screens::files::{SIGNATURE, UploadForm},
};
use okno_application::limits::SIGNATURES_MAX;
use okno_client::v1::{FileRef, Scan, ScanPage};

pub use okno_application::limits::FILES_MAX;

#[derive(Debug, Clone)]
pub enum Edit {
    /// Adds files. A signature among them is attached to the file that it is named after.
    Add(Vec<FileRef>),
    /// Adds chosen pages of new files: a file and a page number each.
    Scanned(Vec<(FileRef, u32)>),
    /// Rotates a page to an absolute angle, in degrees.
    Turn(String, u32),
    /// Moves one page in front of another. Both are identified by their [`key`], the moved page first.
    Before(String, String),
    After(String, String),
    Remove(String),
    Rescan(String, Vec<FileRef>),
    /// Removes a file and its pages.
    Drop(String),
    Sign(String, Vec<FileRef>),
}

/// Returns the key that identifies a page in forms.
pub fn key(page: &ScanPage) -> String {
    format!("{}-{}", page.file, page.page)
}

fn pages_of(file: &FileRef) -> impl Iterator<Item = ScanPage> {
    (1..=file.pages).map(|page| ScanPage { file: file.id.clone(), page, turn: 0 })
}

impl Edit {
    pub fn of(form: &UploadForm) -> PageResult<Self> {
        let (l, page, file) = (form.signed.l, form.text("page").to_owned(), form.text("file").to_owned());
        let (verb, rest) = form.text("do").split_once(':').unwrap_or((form.text("do"), ""));
        Ok(match (verb, form.files("add"), form.files("again"), form.files("signature")) {
            ("turn", ..) => {
                Self::Turn(page, rest.trim_end_matches(LEFT).parse::<u32>().unwrap_or(0) / 90 % 4 * 90)
            }
            ("before", ..) => Self::Before(page, rest.to_owned()),
            ("after", ..) => Self::After(page, rest.to_owned()),
            ("remove", ..) => Self::Remove(page),
            ("drop", ..) => Self::Drop(file),
            (_, files, _, _) if !files.is_empty() => Self::Add(files),
            (_, _, files, _) if !files.is_empty() => Self::Rescan(page, files),
            (_, _, _, files) if !files.is_empty() => Self::Sign(file, files),
            _ => return Err(PageError::new(l, l.t("Выберите файл", "Choose a file"))),
        })
    }

    /// Returns the id of the pressed button, which should regain the focus, or an empty string.
    pub fn button(&self, form: &UploadForm) -> String {
        match self {
            Self::Turn(page, _) | Self::Before(page, _) | Self::After(page, _) => {
                let verb = form.text("do");
                let name =
                    if verb.ends_with(LEFT) { "left" } else { verb.split(':').next().unwrap_or_default() };
                format!("{name}-{page}")
            }
            _ => String::new(),
        }
    }

    /// Applies the edit to a scan. An edit of a page that no longer exists is ignored, because the form was
    /// submitted twice or a colleague was faster.
    pub fn apply(&self, l: Language, scan: &mut Scan) -> PageResult<()> {
        let place = |scan: &Scan, name: &str| scan.pages.iter().position(|page| key(page) == name);
        match self {
            Self::Add(files) => {
                for file in files.iter().filter(|file| file.media_type != SIGNATURE) {
                    if add_file(scan, file) {
                        scan.pages.extend(pages_of(file));
                    }
                }
                for signature in files.iter().filter(|file| file.media_type == SIGNATURE) {
                    let signs = signed_by(l, scan, signature)?;
                    sign(l, scan, &signs, signature)?;
                }
            }
            Self::Scanned(pages) => {
                for (file, page) in pages {
                    let page = ScanPage { file: file.id.clone(), page: *page, turn: 0 };
                    if place(scan, &key(&page)).is_none() {
                        add_file(scan, file);
                        scan.pages.push(page);
                    }
                }
            }
            Self::Turn(page, turn) => {
                if let Some(at) = place(scan, page) {
                    scan.pages[at].turn = *turn;
                }
            }
            Self::Before(page, other) | Self::After(page, other) => {
                if let Some((from, to)) =
                    place(scan, page).zip(place(scan, other)).filter(|(from, to)| from != to)
                {
                    let moved = scan.pages.remove(from);
                    let to = to - usize::from(from < to) + usize::from(matches!(self, Self::After(..)));
                    scan.pages.insert(to, moved);
                }
            }
            Self::Remove(page) => {
                if let Some(at) = place(scan, page) {
                    scan.pages.remove(at);
                }
            }
            Self::Rescan(page, files) => {
                if let Some(file) = files.iter().find(|file| file.pages == 0) {
                    let message = l.t("в этом файле нет страниц", "this file has no pages");
                    return Err(PageError::new(l, format!("{}: {message}", file.name)));
                }
                let new: Vec<_> =
                    files.iter().filter(|file| add_file(scan, file)).flat_map(pages_of).collect();
                // If the page to replace is gone, append the new pages rather than lose the scan.
                let end = scan.pages.len();
                match place(scan, page) {
                    Some(_) if new.is_empty() => {
                        let message =
                            l.t("Этот файл уже есть в документе", "The document has this file already");
                        return Err(PageError::new(l, message));
                    }
                    Some(at) => drop(scan.pages.splice(at..=at, new)),
                    None => drop(scan.pages.splice(end.., new)),
                }
            }
            Self::Drop(id) => {
                scan.files.retain(|file| file.id != *id);
                scan.pages.retain(|page| page.file != *id);
            }
            Self::Sign(signs, files) => files.iter().try_for_each(|file| sign(l, scan, signs, file))?,
        }
        let Scan { files, pages, signatures, whole, .. } = scan;
        files.retain(|file| file.pages == 0 || pages.iter().any(|page| page.file == file.id));
        signatures
            .retain(|signature| files.iter().chain(whole.iter()).any(|file| file.id == signature.signs));
        if files.len() > FILES_MAX || signatures.len() > SIGNATURES_MAX {
            let russian = "В одном документе может быть не больше 100 файлов и 32 подписей";
            return Err(PageError::new(
                l,
                l.t(russian, "A document has at most 100 files and 32 signatures"),
            ));
        }
        Ok(())
    }
}

/// The suffix of the value of the button that rotates counterclockwise.
pub const LEFT: &str = ":left";

/// Adds a file to a scan unless it is already there, and returns true if it was added. Scanners and people
/// often send a file twice.
fn add_file(scan: &mut Scan, file: &FileRef) -> bool {
    let new = scan.files.iter().all(|known| known.id != file.id);
    if new {
        scan.files.push(file.clone());
    }
    new
}

/// Returns the id of the file that a signature belongs to. Signing tools name the signature of `scan.pdf`
/// either `scan.pdf.sig` or `scan.sig`.
fn signed_by(l: Language, scan: &Scan, signature: &FileRef) -> PageResult<String> {
    let stem = |name: &str| name.rsplit_once('.').map_or(name, |(stem, _)| stem).to_lowercase();
    let (name, all) = (stem(&signature.name), || scan.files.iter().chain(&scan.whole));
    let named = all()
        .find(|file| file.name.to_lowercase() == name)
        .or_else(|| all().find(|file| stem(&file.name) == name));
    match (named, scan.files.as_slice()) {
        (Some(file), _) | (None, [file]) => Ok(file.id.clone()),
        _ => {
            let russian = "неясно, к какому файлу эта подпись. Нажмите «Приложить подпись» рядом с ним.";
            let message =
                l.t(russian, "which file does it sign? Press “Attach a signature” beside that one.");
            Err(PageError::new(l, format!("{}: {message}", signature.name)))
        }
    }
}

fn sign(l: Language, scan: &mut Scan, signs: &str, file: &FileRef) -> PageResult<()> {
    if file.media_type != SIGNATURE {
        let message = l.t("это не файл подписи (.sig, .p7s)", "this is no signature (.sig, .p7s)");
        return Err(PageError::new(l, format!("{}: {message}", file.name)));
    }
    if scan.files.iter().chain(&scan.whole).all(|known| known.id != signs) {
        return Err(PageError::new(
            l,
            l.t("Подписанного файла в документе уже нет", "The signed file is gone"),
        ));
    }
    let same = |known: &v1::ScanSignature| {
        known.signs == signs && known.file.as_ref().is_some_and(|own| own.id == file.id)
    };
    if !scan.signatures.iter().any(same) {
        scan.signatures.push(v1::ScanSignature {
            file: Some(file.clone()),
            signs: signs.to_owned(),
            ..Default::default()
        });
    }
    Ok(())
}
