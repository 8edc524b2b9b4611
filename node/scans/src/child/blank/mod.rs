//! Inspects and fills official blanks.
//!
//! Each page of the blank becomes a form XObject on a new, upright page. The values are therefore unaffected
//! by the page's rotation, its crop box and the graphics state that its content leaves behind. The result has
//! no form fields, because browsers and printers often leave those empty.

mod font;
mod geometry;
mod layout;
mod widgets;

use self::{font::Font, geometry::Geometry, layout::Canvas};
use super::{
    Fault, Purpose,
    pdf::{Composed, DAMAGED, STREAM_BYTES_MAX, Source},
    sniff,
};
use crate::{
    Content, Page, Refusal,
    blank::{Area, Inspected, Overlay, PAGES_MAX, PageSize},
};
use lopdf::{Dictionary, Document, Object, ObjectId, Stream, dictionary};

/// The number of points in a millimetre.
const MM: f64 = 72.0 / 25.4;

/// Parses a blank, and copies its pages without scripts, attachments and other parts of the document.
fn open(bytes: &[u8]) -> Result<(Composed, Vec<ObjectId>), Fault> {
    let is = sniff::content(bytes);
    if is != Content::Pdf {
        return Err(Refusal::NotPdf { is }.into());
    }
    let source = Source::open(bytes, PAGES_MAX)?;
    source.expect_static()?;
    let numbers = 1..=source.pages.len() as u32;
    let pages: Vec<Page> = numbers.map(|number| Page { file: 0, number, turn: 0 }).collect();
    let mut composed = Composed::new();
    let pages = composed.copy(&source, &pages, Purpose::Blank)?;
    Ok((composed, pages))
}

pub fn inspect(bytes: &[u8]) -> Result<Inspected, Fault> {
    let (Composed { document, .. }, pages) = open(bytes)?;
    let mut inspected = Inspected { pages: Vec::new(), fields: Vec::new() };
    for (number, id) in (1..).zip(pages) {
        let page = document.get_dictionary(id).map_err(|_| DAMAGED)?;
        let geometry = Geometry::of(&document, page)?;
        inspected.pages.push(geometry.size());
        inspected.fields.extend(widgets::fields(&document, page, number, &geometry));
    }
    Ok(inspected)
}

/// Returns the page sizes and the bytes of the filled blank.
pub fn fill(bytes: &[u8], mut overlay: Overlay) -> Result<(Vec<PageSize>, Vec<u8>), Fault> {
    let (mut composed, originals) = open(bytes)?;
    let (document, tree) = (&mut composed.document, composed.tree);
    let (mut canvases, mut drawings) = (Vec::new(), Vec::new());
    for (number, id) in (1..).zip(originals) {
        let areas = overlay.entries.iter().flat_map(|entry| &entry.areas);
        let areas: Vec<&Area> = areas.filter(|area| area.page == number).collect();
        let page = document.get_dictionary(id).map_err(|_| DAMAGED)?;
        let own = widgets::undrawn_values(document, page, number, &Geometry::of(document, page)?, &areas);
        let (canvas, objects) = background(document, id, &areas)?;
        overlay.entries.extend(own);
        canvases.push(canvas);
        drawings.push(objects);
    }
    let font_file = font::read()?;
    let mut font = Font::parse(&font_file)?;
    layout::print(&overlay, &mut canvases, &mut font)?;
    let font = font.embed(document)?;

    let (mut drawings, mut pages, mut sizes) = (drawings.into_iter(), Vec::new(), Vec::new());
    for Canvas { size, content } in canvases {
        let content = document.add_object(compressed(Dictionary::new(), content.into_bytes()));
        pages.push(document.add_object(dictionary! {
            "Type" => "Page",
            "Parent" => tree,
            "MediaBox" => numbers([0.0, 0.0, size.width * MM, size.height * MM]),
            "Resources" => dictionary! {
                "XObject" => drawings.next().unwrap_or_default(),
                "Font" => dictionary! { font::NAME => font },
            },
            "Contents" => content,
        }));
        sizes.push(size);
    }
    Ok((sizes, composed.finish(&pages)?))
}

/// Replaces a page by XObjects. Returns a canvas that draws them upright, and the XObjects by name.
fn background(
    document: &mut Document,
    id: ObjectId,
    areas: &[&Area],
) -> Result<(Canvas, Dictionary), Refusal> {
    let mut content = Vec::new();
    for part in document.get_page_contents(id) {
        if let Ok(stream) = document.get_object(part).and_then(Object::as_stream) {
            content.extend(stream.get_plain_content_with_limit(STREAM_BYTES_MAX).map_err(|_| DAMAGED)?);
            content.push(b'\n');
        }
    }
    let Some(Object::Dictionary(page)) = document.objects.remove(&id) else { return Err(DAMAGED) };
    let geometry = Geometry::of(document, &page)?;
    let mut form =
        dictionary! { "Type" => "XObject", "Subtype" => "Form", "BBox" => numbers(geometry.visible) };
    for key in ["Resources", "Group"] {
        if let Ok(value) = page.get(key.as_bytes()) {
            form.set(key, value.clone());
        }
    }
    let mut objects = dictionary! { "Page" => document.add_object(compressed(form, content)) };
    let mut content = format!("q {} cm q /Page Do Q\n", geometry.upright().operands());
    for (index, (drawing, matrix, layer)) in
        widgets::appearances(document, &page, &geometry, areas).into_iter().enumerate()
    {
        // An appearance may omit the type that an XObject needs.
        if let Ok(stream) = document.get_object_mut(drawing).and_then(Object::as_stream_mut) {
            stream.dict.set("Subtype", "Form");
            if let Some(layer) = layer {
                stream.dict.set("OC", layer);
            }
        }
        objects.set(format!("A{index}"), drawing);
        content.push_str(&format!("q {} cm /A{index} Do Q\n", matrix.operands()));
    }
    content.push_str(&widgets::frames(document, &page));
    content.push_str("Q\n");
    Ok((Canvas { size: geometry.size(), content }, objects))
}

fn numbers<const N: usize>(values: [f64; N]) -> Vec<Object> {
    values.into_iter().map(Object::Real).collect()
}

fn compressed(dictionary: Dictionary, content: Vec<u8>) -> Stream {
    let mut stream = Stream::new(dictionary, content);
    // If compression fails, the stream stays valid as it is.
    let _ = stream.compress();
    stream
}
