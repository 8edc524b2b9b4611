//! PDF (ISO 32000-1): validates an uploaded file, and composes a new one from pictures and pages of other
//! PDFs.

use super::{picture::Picture, sniff};
use crate::{Content, Page, Refusal};
use lopdf::{DecompressError, Dictionary, Document, LoadOptions, Object, ObjectId, Stream, dictionary};
use std::{
    collections::{HashMap, HashSet},
    fmt::Write,
    io,
};

/// Bytes that a stream may unpack to. A picture may have what its pixels need, up to [`PICTURE_BYTES_MAX`].
pub const STREAM_BYTES_MAX: usize = 64 << 20;
/// Limit on an unpacked picture: enough for A3 in colour at 600 dpi.
const PICTURE_BYTES_MAX: usize = 256 << 20;
/// Bytes that all streams but pictures may unpack to together.
const STREAMS_BYTES_MAX: usize = 512 << 20;
/// Limit on the depth of the page tree.
const DEPTH_MAX: usize = 64;
/// The longer side of A4, in points.
const A4_LONG: f32 = 842.0;
/// The lowest resolution that is trusted. Cameras and screenshots claim an arbitrary 72 or 96 dpi; a fax has 98.
const RESOLUTION_MIN: f32 = 97.0;
pub const DAMAGED: Refusal = Refusal::Damaged { is: Content::Pdf };

fn inflates(error: &lopdf::Error) -> bool {
    matches!(
        error,
        lopdf::Error::Decompress(
            DecompressError::MemoryLimitExceeded { .. } | DecompressError::TooManyFilters { .. }
        )
    )
}

/// Parses a PDF. One that is encrypted only to forbid changes opens without a password and is accepted,
/// because authorities send such files.
pub fn open(bytes: &[u8]) -> Result<Document, Refusal> {
    match Document::load_mem_with_options(bytes, LoadOptions::with_max_decompressed_size(STREAM_BYTES_MAX)) {
        Ok(document) if document.trailer.has(b"Encrypt") && !document.was_encrypted() => {
            Err(Refusal::Encrypted)
        }
        Ok(document) => Ok(document),
        Err(error) if inflates(&error) => Err(Refusal::Inflates),
        Err(_) if sniff::contains(bytes, b"/Encrypt") => Err(Refusal::Encrypted),
        Err(_) => Err(DAMAGED),
    }
}

/// Validates a PDF by unpacking every stream once, and returns its number of pages.
pub fn check(bytes: &[u8], most: u32) -> Result<u32, Refusal> {
    let document = open(bytes)?;
    let pages = document.page_iter().take(most as usize + 1).count() as u32;
    if pages > most {
        return Err(Refusal::TooManyPages { most });
    }
    let mut left = STREAMS_BYTES_MAX;
    for stream in document.objects.values().filter_map(|object| object.as_stream().ok()) {
        let is_picture =
            stream.dict.get(b"Subtype").and_then(Object::as_name).is_ok_and(|name| name == b"Image");
        let side = |key: &[u8]| stream.dict.get_deref(key, &document).and_then(Object::as_i64).unwrap_or(0);
        let pixels = usize::try_from(side(b"Width").saturating_mul(side(b"Height"))).unwrap_or(0);
        let limit = if is_picture {
            // Allow 9 bytes per pixel: four 16-bit channels, plus at worst one predictor byte per row.
            pixels.saturating_mul(9).clamp(1 << 20, PICTURE_BYTES_MAX)
        } else {
            STREAM_BYTES_MAX.min(left)
        };
        if !stream.dict.has(b"Filter") {
            continue;
        }
        match stream.decompressed_content_with_limit(limit) {
            Ok(content) if !is_picture => left = left.saturating_sub(content.len()),
            Err(error) if inflates(&error) => return Err(Refusal::Inflates),
            // Ignore other errors: formats such as JPEG and CCITT are decoded only when the page is rendered.
            _ => {}
        }
    }
    // The parser repairs what it can and would accept a truncated file, so require the end marker.
    let last =
        bytes.iter().rposition(|byte| *byte != 0 && !byte.is_ascii_whitespace()).map_or(0, |at| at + 1);
    let ends = sniff::contains(&bytes[last.saturating_sub(4_096)..last], b"%%EOF");
    if pages == 0 || !ends { Err(DAMAGED) } else { Ok(pages) }
}

/// A PDF being composed. It has no date or random id, so the output is deterministic.
pub struct Composed {
    pub document: Document,
    /// The root of the page tree, which [`Self::finish`] writes.
    pub tree: ObjectId,
}

impl Composed {
    pub fn new() -> Self {
        let mut document = Document::with_version("1.7");
        let tree = document.new_object_id();
        Self { document, tree }
    }

    /// Adds a page of the picture's physical size, or with A4's long side if its resolution is unknown.
    pub fn picture(&mut self, picture: Picture, turn: u8) -> ObjectId {
        let (across, down) = (picture.pixels.0 as f32, picture.pixels.1 as f32);
        // The size of a pixel in points.
        let (x, y) = match picture.resolution {
            Some((x, y)) if x.min(y) >= RESOLUTION_MIN => (72.0 / x, 72.0 / y),
            _ => (A4_LONG / across.max(down), A4_LONG / across.max(down)),
        };
        let (width, height) = (across * x, down * y);
        let (mirrored, quarters) = match picture.orientation {
            2 => (true, 0),
            3 => (false, 2),
            4 => (true, 2),
            5 => (true, 3),
            6 => (false, 1),
            7 => (true, 1),
            8 => (false, 3),
            _ => (false, 0),
        };
        let mut content = if mirrored { format!("-1 0 0 1 {width} 0 cm\n") } else { String::new() };
        let mut images = Dictionary::new();
        for (index, part) in picture.parts.into_iter().enumerate() {
            let (wide, high) = (part.pixels.0 as f32 * x, part.pixels.1 as f32 * y);
            let (left, bottom) = (part.at.0 as f32 * x, height - part.at.1 as f32 * y - high);
            // Writing to a string cannot fail.
            let _ = writeln!(content, "q {wide:.4} 0 0 {high:.4} {left:.4} {bottom:.4} cm /I{index} Do Q");
            images.set(format!("I{index}"), self.document.add_object(part.image));
        }
        let content = self.document.add_object(Stream::new(Dictionary::new(), content.into_bytes()));
        self.document.add_object(dictionary! {
            "Type" => "Page",
            "Parent" => self.tree,
            "MediaBox" => vec![0.into(), 0.into(), width.into(), height.into()],
            "Rotate" => (quarters + i64::from(turn)) % 4 * 90,
            "Resources" => dictionary! { "XObject" => images },
            "Contents" => content,
        })
    }

    /// Copies pages with all that they draw: text stays text, and stamps of signatures stay visible.
    pub fn copy(&mut self, source: &Document, pages: &[Page]) -> Result<Vec<ObjectId>, Refusal> {
        let all = source.get_pages();
        let mut copier = ObjectCopier { source, ids: HashMap::new(), waiting: Vec::new() };
        let mut made = Vec::new();
        for page in pages {
            let id = all.get(&page.number).ok_or(Refusal::NoSuchPage { pages: all.len() as u32 })?;
            let own = source.get_dictionary(*id).map_err(|_| DAMAGED)?;
            let mut copy = dictionary! { "Type" => "Page", "Parent" => self.tree };
            for key in ["MediaBox", "CropBox", "Resources", "Contents", "Annots", "Group", "UserUnit"] {
                if let Some(mut value) = inherited(source, own, key).cloned() {
                    if key == "Resources" {
                        let contents = source.get_page_contents(*id);
                        let streams =
                            contents.iter().filter_map(|id| source.get_object(*id).ok()?.as_stream().ok());
                        value = used(source, &value, streams.collect())?;
                    }
                    copier.remap_ids(&mut value, &mut self.document);
                    copy.set(key, value);
                }
            }
            let degrees = inherited(source, own, "Rotate")
                .and_then(|value| source.dereference(value).ok()?.1.as_i64().ok())
                .unwrap_or(0);
            copy.set("Rotate", (degrees.rem_euclid(360) + i64::from(page.turn) * 90) % 360);
            made.push(self.document.add_object(copy));
        }
        while let Some((mut object, id)) = copier.waiting.pop() {
            if let Object::Stream(drawing) = &mut object
                && let Ok(resources) = drawing.dict.get(b"Resources")
            {
                let resources = used(source, resources, vec![drawing])?;
                drawing.dict.set("Resources", resources);
            }
            copier.remap_ids(&mut object, &mut self.document);
            self.document.objects.insert(id, object);
        }
        Ok(made)
    }

    pub fn finish(mut self, pages: &[ObjectId]) -> io::Result<Vec<u8>> {
        let kids: Vec<Object> = pages.iter().copied().map(Object::Reference).collect();
        let tree = dictionary! { "Type" => "Pages", "Count" => kids.len() as i64, "Kids" => kids };
        self.document.objects.insert(self.tree, tree.into());
        let root = self.document.add_object(dictionary! { "Type" => "Catalog", "Pages" => self.tree });
        self.document.trailer.set("Root", root);
        let mut bytes = Vec::new();
        self.document.save_to(&mut bytes).map_err(io::Error::other)?;
        Ok(bytes)
    }
}

/// Returns a page attribute, from the page itself or its nearest ancestor in the page tree.
fn inherited<'a>(source: &'a Document, page: &'a Dictionary, key: &str) -> Option<&'a Object> {
    let above = |node: &&'a Dictionary| node.get_deref(b"Parent", source).and_then(Object::as_dict).ok();
    std::iter::successors(Some(page), above).take(DEPTH_MAX).find_map(|node| node.get(key.as_bytes()).ok())
}

/// Returns the resources without the pictures and patterns that `streams` do not use. Pages often share one
/// resource list, and content of a page that the officer removed must not remain hidden in the file.
fn used<'a>(
    source: &'a Document,
    resources: &'a Object,
    mut streams: Vec<&'a Stream>,
) -> Result<Object, Refusal> {
    let Ok(all) = source.dereference(resources).and_then(|(_, all)| all.as_dict()) else {
        return Ok(Object::Null);
    };
    let lists = ["XObject", "Pattern"]
        .map(|key| (key, all.get_deref(key.as_bytes(), source).and_then(Object::as_dict).ok()));
    let mut new_id_for = HashSet::new();
    while let Some(stream) = streams.pop() {
        let content = stream.get_plain_content_with_limit(STREAM_BYTES_MAX).map_err(|_| DAMAGED)?;
        // Treat everything after a slash as a resource name, even inside a string. Retaining an unused
        // resource is better than dropping one that is drawn.
        for name in content.split(|byte| *byte == b'/').skip(1).map(name_at) {
            let found = lists.iter().filter_map(|(_, list)| list.as_ref()?.get_deref(&name, source).ok());
            let found: Vec<&Object> = found.collect();
            if !found.is_empty() && new_id_for.insert(name) {
                // A form XObject without its own resources uses these.
                let drawings = found.into_iter().filter_map(|object| object.as_stream().ok());
                streams.extend(drawings.filter(|one| one.dict.has(b"BBox") && !one.dict.has(b"Resources")));
            }
        }
    }
    let mut kept = all.clone();
    for (key, list) in lists {
        if let Some(mut list) = list.cloned() {
            list.as_hashmap_mut().retain(|name, _| new_id_for.contains(name));
            kept.set(key, list);
        }
    }
    Ok(kept.into())
}

/// Decodes the PDF name that follows a slash; for example, `#20` is a space.
fn name_at(bytes: &[u8]) -> Vec<u8> {
    let end = bytes.iter().position(|byte| byte.is_ascii_whitespace() || b"\0()<>[]{}%".contains(byte));
    let (mut rest, mut name) = (&bytes[..end.unwrap_or(bytes.len())], Vec::new());
    while let Some((first, after)) = rest.split_first() {
        let digits = after.get(..2).filter(|_| *first == b'#').and_then(|digits| str::from_utf8(digits).ok());
        let coded = digits.and_then(|digits| u8::from_str_radix(digits, 16).ok());
        name.push(coded.unwrap_or(*first));
        rest = if coded.is_some() { &after[2..] } else { after };
    }
    name
}

/// The state of copying objects from one PDF into another, each only once.
struct ObjectCopier<'a> {
    source: &'a Document,
    ids: HashMap<ObjectId, ObjectId>,
    waiting: Vec<(Object, ObjectId)>,
}

impl ObjectCopier<'_> {
    fn remap_ids(&mut self, object: &mut Object, target: &mut Document) {
        match object {
            Object::Array(items) => items.iter_mut().for_each(|item| self.remap_ids(item, target)),
            Object::Dictionary(dict) | Object::Stream(Stream { dict, .. }) => {
                // A form field's other widgets are on other pages, so do not copy them.
                dict.remove(b"Kids");
                dict.iter_mut().for_each(|(_, value)| self.remap_ids(value, target));
            }
            Object::Reference(id) => {
                *object = self.new_id_for(*id, target).map_or(Object::Null, Object::Reference)
            }
            _ => {}
        }
    }

    fn new_id_for(&mut self, id: ObjectId, target: &mut Document) -> Option<ObjectId> {
        if let Some(known) = self.ids.get(&id) {
            return Some(*known);
        }
        let object = self.source.objects.get(&id)?;
        // A link to another page would bring in the pages that the officer has left out.
        if matches!(object.type_name(), Ok(b"Page" | b"Pages" | b"Catalog")) {
            return None;
        }
        let new = target.new_object_id();
        self.ids.insert(id, new);
        self.waiting.push((object.clone(), new));
        Some(new)
    }
}
