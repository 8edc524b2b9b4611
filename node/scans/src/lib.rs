//! Scans: what a file is, its pages as pictures, and pages of several files as one PDF (docs/administrator/scans.md).
//!
//! Files come from anybody, and decoders are where programs break. So a node never looks into a file: a [`Worker`] starts a
//! process for each job, with bounded memory, time and output, and streams plain bytes to it through a pipe. Nothing is written to a disk.
//!
//! Code map
//! - `worker` the node's side: places, the process, its clock · `wire` what goes through the pipes · `refusal` why a file is not taken
//! - `inside` what runs in the process: `bounds` first, then a reader per format
//!
//! Every page becomes a page of a PDF, with its compressed bytes as they are wherever PDF knows the compression (JPEG, CCITT). Composing
//! puts such pages together, and drawing gives one to poppler's `pdftoppm`: what the officer sees is what the document will hold.

mod inside;
mod refusal;
mod wire;
mod worker;

pub use inside::serve;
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
    /// A detached CMS signature in DER, PEM or base64. Only its form was looked at.
    Signature,
    Xml,
    /// Anything else, office documents and archives among it.
    Other,
}

/// What becomes of a file of [`Kind::Other`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Others {
    Taken,
    Refused,
}

/// A file that may be kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recognised {
    pub kind: Kind,
    /// Pages that can be drawn; 0 for signatures, XML and other files.
    pub pages: u32,
}

/// How large a picture is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Size {
    /// 240 pixels along the longer side: about 10 KB.
    Small,
    /// 1,754 pixels along the longer side: A4 at 150 dpi.
    Full,
}

/// A page of one of the files of a job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page {
    /// Which file, from 0.
    pub file: usize,
    /// Which of its pages, from 1.
    pub number: u32,
    /// Quarter turns clockwise, beyond what the file itself says; counted modulo 4.
    pub turn: u8,
}
