//! Opens and validates a PDF (ISO 32000-1). An irregular or encrypted file is first rewritten by `qpdf`, which repairs
//! what viewers tolerate.

mod annotations;
mod attachments;
mod compose;
mod copier;
mod images;
mod revisions;

pub use compose::Composed;
pub use revisions::later_change;

use super::{
    Fault,
    program::{self, MemoryFile, Output},
    sniff,
};
use crate::{Content, Extras, Refusal, host::QPDF};
use lopdf::{DecompressError, Dictionary, Document, LoadOptions, Object, ObjectId, Stream};
use std::collections::{BTreeSet, HashSet};

/// Bytes that a stream may unpack to. A picture may have what its pixels need, up to [`PICTURE_BYTES_MAX`].
pub const STREAM_BYTES_MAX: usize = 64 << 20;
/// Limit on an unpacked picture: enough for A3 in colour at 600 dpi.
const PICTURE_BYTES_MAX: usize = 256 << 20;
/// Bytes that all streams but pictures may unpack to together.
const STREAMS_BYTES_MAX: usize = 512 << 20;
/// Limit on the depth of the trees of pages, fields and names.
const DEPTH_MAX: usize = 64;
/// The attributes that a page inherits from the page tree.
const INHERITED: [&str; 4] = ["MediaBox", "CropBox", "Resources", "Rotate"];
/// The exit code of `qpdf` after a repair.
const REPAIRED: i32 = 3;
pub const DAMAGED: Refusal = Refusal::Damaged { is: Content::Pdf };

/// A parsed PDF.
pub struct Source {
    pub document: Document,
    /// The pages in order, each with its inherited attributes.
    pub pages: Vec<Dictionary>,
    /// The ids of the pages and of the other nodes of their tree.
    tree: HashSet<ObjectId>,
    was_encrypted: bool,
}

fn inflates(error: &lopdf::Error) -> bool {
    matches!(
        error,
        lopdf::Error::Decompress(
            DecompressError::MemoryLimitExceeded { .. } | DecompressError::TooManyFilters { .. }
        )
    )
}

/// Returns the length of a PDF without what follows its last end marker, or `None` if it is truncated: it has no marker,
/// or more objects begin after it.
fn whole_length(bytes: &[u8]) -> Option<usize> {
    let is_marker = |at: &usize| {
        matches!(bytes[*at], b'%' | b's')
            && [b"%%EOF".as_slice(), b"startxref"].iter().any(|marker| bytes[*at..].starts_with(marker))
    };
    let at = (0..bytes.len()).rev().find(is_marker)?;
    let begins_object =
        |five: &[u8]| five[0].is_ascii_digit() && five[1].is_ascii_whitespace() && &five[2..] == b"obj";
    let is_followed = bytes[at..].windows(5).enumerate().any(|(offset, five)| {
        begins_object(five) && !bytes.get(at + offset + 5).is_some_and(u8::is_ascii_alphabetic)
    });
    (!is_followed).then(|| if bytes[at] == b'%' { at + 5 } else { bytes.len() })
}

impl Source {
    /// Refuses a dynamic XFA form, whose only page is a notice that asks for Adobe's viewer.
    pub fn expect_static(&self) -> Result<(), Refusal> {
        let is_dynamic = self.document.catalog().ok().and_then(|catalog| self.get(catalog, "NeedsRendering"));
        if is_dynamic == Some(&Object::Boolean(true)) { Err(Refusal::Xfa) } else { Ok(()) }
    }

    /// Parses a PDF of at most `most` pages. One that is encrypted only to forbid changes opens without a password and is
    /// accepted, because authorities send such files.
    pub fn open(bytes: &[u8], most: u32) -> Result<Self, Fault> {
        let bytes = &bytes[sniff::pdf_start(bytes).unwrap_or(0)..];
        let bytes = &bytes[..whole_length(bytes).unwrap_or(bytes.len())];
        let was_encrypted = match Self::parse(bytes, true, most) {
            Ok(source) if !source.was_encrypted => return Ok(source),
            Err(refusal @ (Refusal::Inflates | Refusal::TooManyPages { .. })) => return Err(refusal.into()),
            Ok(_) => true,
            Err(_) => sniff::contains(bytes, b"/Encrypt"),
        };
        let arguments =
            ["--decrypt", "--object-streams=disable", "--stream-data=preserve", "/dev/stdin", "-"];
        let rewritten = program::run(QPDF, &arguments, &MemoryFile::of(bytes)?, Output::Piped)?;
        if rewritten.mentions(&["invalid password", "unsupported encryption"]) {
            return Err(Refusal::Encrypted.into());
        }
        let repaired =
            matches!(rewritten.code, Some(0 | REPAIRED)).then(|| Self::parse(&rewritten.output, false, most));
        let source = match repaired {
            // The parser has its own repairs, which cover a few other faults.
            None | Some(Err(Refusal::Damaged { .. })) => Self::parse(bytes, false, most)?,
            Some(source) => source?,
        };
        Ok(Self { was_encrypted, ..source })
    }

    fn parse(bytes: &[u8], strict: bool, most: u32) -> Result<Self, Refusal> {
        let options = LoadOptions { strict, ..LoadOptions::with_max_decompressed_size(STREAM_BYTES_MAX) };
        let document = Document::load_mem_with_options(bytes, options)
            .map_err(|error| if inflates(&error) { Refusal::Inflates } else { DAMAGED })?;
        let was_encrypted = document.was_encrypted();
        if document.trailer.has(b"Encrypt") && !was_encrypted {
            return Err(Refusal::Encrypted);
        }
        // The parser leaves a stream empty if its length is missing, which would make a page blank.
        let mut streams = document.objects.values().filter_map(|object| object.as_stream().ok());
        let is_unread = |stream: &Stream| {
            let length = stream.dict.get_deref(b"Length", &document).and_then(Object::as_i64);
            stream.content.is_empty() && length.ok() != Some(0)
        };
        if streams.any(is_unread) {
            return Err(DAMAGED);
        }
        let (mut pages, mut tree) = (Vec::new(), HashSet::new());
        let root = document.catalog().and_then(|catalog| catalog.get(b"Pages")).map_err(|_| DAMAGED)?;
        let mut waiting = vec![(root, [None; INHERITED.len()], 0)];
        while let Some((node, mut inherited, depth)) = waiting.pop() {
            // A node that cannot be read would be a silently missing page.
            let (id, node) = document.dereference(node).map_err(|_| DAMAGED)?;
            let (node, is_new) = (node.as_dict().map_err(|_| DAMAGED)?, id.is_none_or(|id| tree.insert(id)));
            for (value, key) in inherited.iter_mut().zip(INHERITED) {
                let is_set = node.get_deref(key.as_bytes(), &document).is_ok_and(|value| !value.is_null());
                *value = node.get(key.as_bytes()).ok().filter(|_| is_set).or(*value);
            }
            match node.get_deref(b"Kids", &document).and_then(Object::as_array) {
                Ok(kids) if is_new && depth < DEPTH_MAX => {
                    waiting.extend(kids.iter().rev().map(|kid| (kid, inherited, depth + 1)));
                }
                Err(_) if pages.len() >= most as usize => return Err(Refusal::TooManyPages { most }),
                Err(_) if !node.has_type(b"Pages") && has_its_contents(&document, node) => {
                    let mut page = node.clone();
                    for (key, value) in INHERITED.into_iter().zip(inherited) {
                        page.set(key, value.cloned().unwrap_or(Object::Null));
                    }
                    page.as_hashmap_mut().retain(|_, value| !value.is_null());
                    pages.push(page);
                }
                _ => return Err(DAMAGED),
            }
        }
        if pages.is_empty() { Err(DAMAGED) } else { Ok(Self { document, pages, tree, was_encrypted }) }
    }

    /// Returns the value of `key`, following a reference.
    fn get<'a>(&'a self, owner: &'a Dictionary, key: &str) -> Option<&'a Object> {
        owner.get_deref(key.as_bytes(), &self.document).ok().filter(|value| !value.is_null())
    }

    fn dictionary<'a>(&'a self, owner: &'a Dictionary, key: &str) -> Option<&'a Dictionary> {
        self.get(owner, key)?.as_dict().ok()
    }

    /// Returns the items of an array, or none if `key` is no array.
    fn array<'a>(&'a self, owner: &'a Dictionary, key: &str) -> &'a [Object] {
        self.get(owner, key).and_then(|value| value.as_array().ok()).map_or(&[], Vec::as_slice)
    }

    fn resolve<'a>(&'a self, object: &'a Object) -> Option<&'a Dictionary> {
        self.document.dereference(object).ok()?.1.as_dict().ok()
    }

    /// Returns a dictionary of the document's catalogue.
    pub fn section(&self, key: &str) -> Option<&Dictionary> {
        self.dictionary(self.document.catalog().ok()?, key)
    }

    fn annotations(&self) -> impl Iterator<Item = &Dictionary> {
        let all = self.pages.iter().flat_map(|page| self.array(page, "Annots"));
        all.filter_map(|annotation| self.resolve(annotation))
    }

    /// Returns the byte ranges of the signature fields that have a value.
    pub fn signed_ranges(&self) -> BTreeSet<Vec<i64>> {
        let objects = self.document.objects.values().filter_map(|object| object.as_dict().ok());
        let values = objects.chain(self.annotations()).filter_map(|field| self.dictionary(field, "V"));
        let numbers =
            |value| self.array(value, "ByteRange").iter().filter_map(|one| one.as_i64().ok()).collect();
        values.filter(|value| value.has(b"ByteRange")).map(numbers).collect()
    }

    /// Returns what the file holds besides its pages.
    pub fn extras(&self) -> Extras {
        let pinned = self.annotations().filter_map(|annotation| self.dictionary(annotation, "FS"));
        Extras {
            is_signed: !self.signed_ranges().is_empty(),
            attachments: (attachments::of(self).len() + pinned.filter(|file| file.has(b"EF")).count()) as u32,
        }
    }

    fn has_area(&self, owner: &Dictionary, rectangle: &str) -> bool {
        let number = |item| self.document.dereference(item).ok()?.1.as_float().ok();
        match self.array(owner, rectangle).iter().filter_map(number).collect::<Vec<f32>>()[..] {
            [left, bottom, right, top] => (right - left).abs().min((top - bottom).abs()) >= 1.0,
            // Viewers assume a default size.
            _ => true,
        }
    }
}

/// Returns false if a page refers to content that the file does not have.
fn has_its_contents(document: &Document, page: &Dictionary) -> bool {
    match page.get(b"Contents").map(|contents| document.dereference(contents)) {
        Ok(Ok((_, Object::Array(parts)))) => parts.iter().all(|part| document.dereference(part).is_ok()),
        Ok(found) => found.is_ok(),
        Err(_) => true,
    }
}

/// Validates a PDF by unpacking every stream once, and returns its number of pages.
pub fn check(bytes: &[u8], most: u32) -> Result<u32, Fault> {
    // Repairs would accept a truncated file.
    whole_length(bytes).ok_or(DAMAGED)?;
    let source = Source::open(bytes, most)?;
    let (document, mut left) = (&source.document, STREAMS_BYTES_MAX);
    for stream in document.objects.values().filter_map(|object| object.as_stream().ok()) {
        let is_picture =
            stream.dict.get(b"Subtype").and_then(Object::as_name).is_ok_and(|name| name == b"Image");
        let side = |key: &[u8]| stream.dict.get_deref(key, document).and_then(Object::as_i64).unwrap_or(0);
        let pixels = usize::try_from(side(b"Width").saturating_mul(side(b"Height"))).unwrap_or(0);
        let limit = if is_picture {
            // Allow 9 bytes per pixel: four 16-bit channels, plus at worst one predictor byte per row.
            pixels.saturating_mul(9).clamp(1 << 20, PICTURE_BYTES_MAX)
        } else {
            STREAM_BYTES_MAX.min(left)
        };
        if is_picture {
            images::check(document, stream, limit)?;
        } else if stream.dict.has(b"Filter") {
            match stream.decompressed_content_with_limit(limit) {
                Ok(content) => left = left.saturating_sub(content.len()),
                Err(error) if inflates(&error) => return Err(Refusal::Inflates.into()),
                Err(_) => {}
            }
        }
    }
    source.expect_static()?;
    // The only page of a portfolio is a notice that asks for Adobe's viewer.
    if source.section("Collection").is_some() && !attachments::of(&source).is_empty() {
        Err(Refusal::Portfolio.into())
    } else if source.pages.iter().all(|page| source.has_area(page, "MediaBox")) {
        Ok(source.pages.len() as u32)
    } else {
        Err(DAMAGED.into())
    }
}
