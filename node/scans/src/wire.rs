//! The pipe protocol between a node and its worker process. The node sends an [`JobRequest`] as a line of JSON,
//! then each file in chunks. After reading everything, the worker sends an [`Answer`] as a line of JSON, then
//! the result's bytes.

use crate::{Limits, Others, Page, Recognised, Refusal, Size, blank::Overlay};
use serde::{Deserialize, Serialize};
use std::io::{self, Read};

/// Maximum size of a chunk, which is all that the node holds of a file at once.
pub const PIECE_BYTES: usize = 64 * 1024;

#[derive(Debug, Serialize, Deserialize)]
pub struct JobRequest {
    pub limits: Limits,
    /// The recorded page count of each file, if known.
    pub counted: Vec<u32>,
    pub job: Job,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Job {
    Recognise {
        name: String,
        others: Others,
    },
    Draw {
        number: u32,
        turn: u8,
        size: Size,
    },
    /// The result is one byte, which is 1 if the page is empty.
    IsEmpty {
        number: u32,
    },
    Compose {
        files: usize,
        pages: Vec<Page>,
    },
    /// The result is a PDF's [`Extras`](crate::Extras) in JSON.
    Extras,
    /// The result is the `ByteRange` of each signature of a PDF, in JSON.
    SignedRanges,
    /// The result is a [`LaterChange`](crate::LaterChange) for each of these lengths of a PDF, in JSON.
    LaterChanges(Vec<usize>),
    CheckDecoders,
    /// The result is an [`Inspected`](crate::blank::Inspected) in JSON.
    InspectBlank,
    /// The result is the page sizes as a line of JSON, followed by the PDF.
    FillBlank(Overlay),
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Answer {
    Recognised(Recognised),
    /// The result follows, with this many bytes.
    Made(u64),
    Refused(Refusal),
    /// The job failed because of the host, not the file.
    Failed(String),
}

/// Reads one file, sent as length-prefixed chunks ending with an empty one. A file whose source failed is
/// thus never mistaken for a complete one.
pub fn read_file(input: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut file = Vec::new();
    loop {
        let mut length = [0; 4];
        input.read_exact(&mut length)?;
        let (start, length) = (file.len(), u32::from_le_bytes(length) as usize);
        if length == 0 {
            file.shrink_to_fit();
            return Ok(file);
        }
        file.resize(start + length, 0);
        input.read_exact(&mut file[start..])?;
    }
}
