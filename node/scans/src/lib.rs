//! Processing of scans: recognising a file's type, rendering its pages as pictures, and composing pages of
//! several files into one PDF (docs/administrator/scans.md). It also fills official blanks (see [`blank`]).
//!
//! Files are untrusted and decoders are prone to bugs, so a node never parses a file itself. A [`Worker`]
//! starts a process for each job, with bounded memory, time and output, and streams the plaintext to it
//! through a pipe. Nothing is written to disk.
//!
//! That process leaves the decoding to programs of the distribution, which inherit its limits. Every page is converted
//! to a PDF page. Composing joins such pages, and rendering passes one to poppler's `pdftoppm`, so the officer sees
//! exactly what the document will contain.

pub mod blank;
mod child;
mod host;
mod refusal;
mod wire;
mod worker;

pub use child::{serve, sniff::content as sniff};
pub use host::{has_landlock, missing_on_host, missing_programs};
pub use refusal::{Content, Refusal};
pub use worker::{Error, Limits, Worker};

use serde::{Deserialize, Serialize};

/// The hidden subcommand of the node's program that calls [`serve`].
pub const SUBCOMMAND: &str = "scan-worker";

/// What a file is, by its content.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    Pdf,
    Jpeg,
    Png,
    Tiff,
    /// HEIC and other HEIF pictures, except AVIF.
    Heif,
    Avif,
    Webp,
    Bmp,
    Gif,
    /// A detached CMS signature in DER, PEM or base64. Only its structure is checked.
    Signature,
    Xml,
    /// Anything else, office documents and archives among it.
    Other,
}

/// The policy for files of [`Kind::Other`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Others {
    Taken,
    Refused,
}

/// The type and page count of an accepted file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recognised {
    pub kind: Kind,
    /// Pages that can be drawn; 0 for signatures, XML and other files.
    pub pages: u32,
}

/// What a PDF holds besides its pages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Extras {
    /// True if it has an embedded signature, which a composed document cannot carry.
    pub is_signed: bool,
    /// The number of attached files. A composed document keeps them, but no page shows them.
    pub attachments: u32,
}

/// What the updates of a PDF have done to its pages since a signature.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LaterChange {
    None,
    /// Only the visible stamps of signatures differ. A stamp can show anything, and can cover text.
    Stamps,
    Pages,
}

/// How large a picture is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Size {
    /// 240 pixels along the longer side: about 10 KB.
    Small,
    /// 1,754 pixels along the longer side: A4 at 150 dpi.
    Full,
    /// 3,508 pixels along the longer side: A4 at 300 dpi.
    Print,
}

/// A page of one of the files of a job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page {
    /// The index of the file in the job, from 0.
    pub file: usize,
    /// The page number within the file, from 1.
    pub number: u32,
    /// Clockwise quarter turns, modulo 4, added to the file's own orientation.
    pub turn: u8,
}
