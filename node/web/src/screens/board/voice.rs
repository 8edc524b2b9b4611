//! The recorded words from which a hall board composes its announcements, because browsers on Linux have no
//! voice of their own.
//!
//! The default recordings are compiled in. A region replaces them with the files of a folder, each named after
//! its word. The folder is read for each request, so new files need no restart.

use crate::{prelude::*, server::App};
use axum::extract::{Path as UrlPath, State};
use base64::{Engine, engine::general_purpose::STANDARD};
use http::{StatusCode, header};
use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

/// One line for each word: the word, a space, and its recording as Ogg Opus in base64. `scripts/board-voice.sh`
/// writes the file.
const DEFAULTS: &str = include_str!("../../../assets/voice.txt");
const OGG: &str = "audio/ogg";
/// The file extensions that all supported browsers decode, with their media types.
const FORMATS: [(&str, &str); 4] = [("opus", OGG), ("ogg", OGG), ("mp3", "audio/mpeg"), ("wav", "audio/wav")];
/// The maximum size of a recording. It allows five seconds at the quality of a CD.
const RECORDING_BYTES_MAX: u64 = 1 << 20;
/// The maximum number of a folder's files that are read. The announcements have about a hundred words.
const FILES_MAX: usize = 1_000;

fn defaults() -> impl Iterator<Item = (&'static str, &'static str)> {
    DEFAULTS.lines().filter_map(|line| line.split_once(' '))
}

/// Returns the words that have a default recording, in lower case.
pub fn recorded_words() -> impl Iterator<Item = &'static str> {
    defaults().map(|(word, _)| word)
}

/// A usable file of a region's folder.
struct Recording {
    word: String,
    media_type: &'static str,
    path: PathBuf,
}

impl Recording {
    fn at(path: &Path) -> Option<Self> {
        let extension = path.extension()?.to_str()?.to_lowercase();
        let (_, media_type) = FORMATS.into_iter().find(|(known, _)| *known == extension)?;
        // macOS stores these two letters in file names as pairs of characters.
        let word =
            path.file_stem()?.to_str()?.to_lowercase().replace("и\u{306}", "й").replace("е\u{308}", "ё");
        let file = fs::metadata(path).ok()?;
        let usable = file.is_file() && (1..=RECORDING_BYTES_MAX).contains(&file.len());
        usable.then(|| Self { word, media_type, path: path.to_owned() })
    }
}

fn recordings(folder: &Path) -> io::Result<Vec<Recording>> {
    let entries = fs::read_dir(folder)?.take(FILES_MAX).filter_map(Result::ok);
    let mut found: Vec<_> = entries.filter_map(|entry| Recording::at(&entry.path())).collect();
    found.sort_by(|one, other| one.path.cmp(&other.path));
    Ok(found)
}

/// Checks a region's folder of recordings. Returns a warning if some Russian words would keep the default voice.
pub fn check_voice(folder: &Path) -> Option<String> {
    let found = match recordings(folder) {
        Ok(found) => found,
        Err(error) => return Some(format!("cannot be read, so boards use the default voice: {error}")),
    };
    let is_readable =
        |word: &str| found.iter().any(|one| one.word == word && fs::File::open(&one.path).is_ok());
    let missing: Vec<_> = recorded_words().filter(|word| !word.is_ascii() && !is_readable(word)).collect();
    (!missing.is_empty()).then(|| {
        format!(
            "has no readable .opus, .ogg, .mp3 or .wav file of at most 1 MiB for these words, which keep the \
             default voice: {}",
            missing.join(", ")
        )
    })
}

/// Returns the media type and the bytes of a word's recording. The word never becomes part of a path.
fn find(folder: Option<&Path>, word: &str) -> Option<(&'static str, Vec<u8>)> {
    let own = folder.and_then(|folder| recordings(folder).ok()).unwrap_or_default();
    let own = own
        .iter()
        .filter(|one| one.word == word)
        .find_map(|one| Some((one.media_type, fs::read(&one.path).ok()?)));
    own.or_else(|| {
        let (_, encoded) = defaults().find(|(known, _)| *known == word)?;
        Some((OGG, STANDARD.decode(encoded).ok()?))
    })
}

pub async fn serve(State(app): State<Arc<App>>, UrlPath(word): UrlPath<String>) -> Response {
    let found = tokio::task::spawn_blocking(move || find(app.settings.board_voice.as_deref(), &word)).await;
    let Ok(Some((media_type, bytes))) = found else { return StatusCode::NOT_FOUND.into_response() };
    let headers = [(header::CONTENT_TYPE, media_type), (header::CACHE_CONTROL, "public, max-age=3600")];
    (headers, bytes).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_default_recording_is_ogg_opus() {
        assert!(recorded_words().count() > 70);
        for word in recorded_words() {
            let (_, bytes) = find(None, word).expect("a recording");
            assert!(bytes.starts_with(b"OggS") && bytes[28..].starts_with(b"OpusHead"), "{word}");
        }
    }

    #[test]
    fn a_folder_replaces_the_words_that_it_has() {
        let scratch = tempfile::tempdir().expect("a temporary folder");
        let folder = scratch.path().join("voice");
        assert!(check_voice(&folder).is_some_and(|warning| warning.contains("cannot be read")));
        fs::create_dir(&folder).expect("a folder");
        let files = [
            ("Окно.WAV", "own"),
            ("И\u{306}.mp3", "short"),
            ("два.wav", ""),
            ("три.txt", "text"),
            ("../outside.wav", "x"),
        ];
        for (name, content) in files {
            fs::write(folder.join(name), content).expect("a file");
        }
        assert_eq!(find(Some(&folder), "окно"), Some(("audio/wav", b"own".to_vec())));
        assert_eq!(find(Some(&folder), "й"), Some(("audio/mpeg", b"short".to_vec())));
        for word in ["два", "три", "талон"] {
            assert_eq!(find(Some(&folder), word), find(None, word), "{word}");
        }
        assert_eq!(find(Some(&folder), "../outside"), None);
        let warning = check_voice(&folder).expect("words are missing");
        assert!(warning.contains("талон") && !warning.contains("окно"), "{warning}");
    }
}
