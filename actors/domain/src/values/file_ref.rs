//! References to files in commands, events and parts.

use crate::{exchange::hex, ids::EntityRef, kind::Kind, level};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The maximum length of a file name, in characters. Longer names are truncated.
pub const NAME_MAX: usize = 120;

/// A file's id: the SHA-256 of its bytes, written as 64 hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct FileId(pub [u8; 32]);

impl FileId {
    /// Parses 64 hexadecimal digits in either case, ignoring surrounding spaces.
    pub fn parse(text: &str) -> Option<Self> {
        let digits: Vec<u32> = text.trim().chars().take(65).map(|c| c.to_digit(16)).collect::<Option<_>>()?;
        let digits: [u32; 64] = digits.try_into().ok()?;
        Some(Self(std::array::from_fn(|at| (digits[2 * at] * 16 + digits[2 * at + 1]) as u8)))
    }

    /// Returns the entity that holds this file's metadata.
    pub fn entity(self) -> EntityRef {
        EntityRef { kind: Kind::File, id: self.to_string() }
    }
}

impl fmt::Display for FileId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex(&self.0))
    }
}

impl fmt::Debug for FileId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// A file's type, determined from its content rather than its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Media {
    Pdf,
    Jpeg,
    Png,
    Tiff,
    /// A detached CMS signature (`.sig`, `.p7s`).
    Signature,
    /// A form that a node rendered. An uploaded file never gets this type.
    Html,
    Xml,
    Other,
    /// HEIC and other HEIF pictures, except AVIF. This and the following types need [`level::INTAKE`].
    Heif,
    Avif,
    Webp,
    Bmp,
    Gif,
}

impl Media {
    /// Returns the MIME type.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Pdf => "application/pdf",
            Self::Jpeg => "image/jpeg",
            Self::Png => "image/png",
            Self::Tiff => "image/tiff",
            Self::Signature => "application/pkcs7-signature",
            Self::Html => "text/html",
            Self::Xml => "application/xml",
            Self::Other => "application/octet-stream",
            Self::Heif => "image/heif",
            Self::Avif => "image/avif",
            Self::Webp => "image/webp",
            Self::Bmp => "image/bmp",
            Self::Gif => "image/gif",
        }
    }

    /// Returns true if files of this type have pages that can be rendered.
    pub const fn has_pages(self) -> bool {
        !matches!(self, Self::Signature | Self::Html | Self::Xml | Self::Other)
    }

    /// Returns the feature level that is needed to record a file of this type.
    pub const fn level(self) -> u32 {
        match self {
            Self::Heif | Self::Avif | Self::Webp | Self::Bmp | Self::Gif => level::INTAKE,
            _ => level::DOCUMENTS,
        }
    }
}

/// A reference to a stored file, with the display name that somebody gave it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileRef {
    pub id: FileId,
    /// The size in bytes.
    pub size: u64,
    pub media: Media,
    /// The number of pages, or 0 for a type without pages.
    pub pages: u32,
    /// The display name; see [`plain_name`].
    pub name: String,
}

/// Returns the feature level that is needed to record these files.
pub(crate) fn level_of<'a>(files: impl IntoIterator<Item = &'a FileRef>) -> u32 {
    files.into_iter().map(|file| file.media.level()).fold(level::DOCUMENTS, u32::max)
}

/// Sanitises a file name from a browser or scanner. It strips directories, control characters and text
/// direction controls, and truncates to [`NAME_MAX`] characters.
pub fn plain_name(name: &str) -> String {
    let last = name.rsplit(['/', '\\']).next().unwrap_or_default();
    let is_unsafe =
        |c: &char| c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    last.trim().chars().filter(|c| !is_unsafe(c)).take(NAME_MAX).collect()
}
