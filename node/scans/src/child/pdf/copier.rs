//! Copies objects from one PDF into another, without anything that belongs only to other pages.

use super::{STREAM_BYTES_MAX, Source};
use lopdf::{Dictionary, Document, Object, ObjectId, Stream};
use std::collections::{HashMap, HashSet};

/// The kinds of resources that hold a page's own content.
const PRIVATE: [&str; 2] = ["XObject", "Pattern"];

/// The state of copying, in which each object is copied only once.
pub struct Copier<'a> {
    source: &'a Source,
    pub target: &'a mut Document,
    /// The new ids of the source's objects.
    pub ids: HashMap<ObjectId, ObjectId>,
    waiting: Vec<(Object, ObjectId)>,
}

impl<'a> Copier<'a> {
    pub fn new(source: &'a Source, target: &'a mut Document) -> Self {
        Self { source, target, ids: HashMap::new(), waiting: Vec::new() }
    }

    /// Returns the object with the target's ids. What it refers to is copied by [`Self::finish`].
    pub fn copy(&mut self, object: impl Into<Object>) -> Object {
        let mut object = object.into();
        self.remap_ids(&mut object);
        object
    }

    pub fn finish(mut self) {
        while let Some((mut object, id)) = self.waiting.pop() {
            if let Object::Stream(drawing) = &mut object
                && let Some(resources) = self.source.dictionary(&drawing.dict, "Resources")
            {
                let resources = used(self.source, resources, vec![drawing]);
                drawing.dict.set("Resources", resources);
            }
            self.remap_ids(&mut object);
            self.target.objects.insert(id, object);
        }
    }

    fn remap_ids(&mut self, object: &mut Object) {
        match object {
            Object::Array(items) => items.iter_mut().for_each(|item| self.remap_ids(item)),
            // A signature's value would be invalid in any other file.
            Object::Dictionary(dict) if dict.has(b"ByteRange") => *object = Object::Null,
            Object::Dictionary(dict) | Object::Stream(Stream { dict, .. }) => {
                // A form field's other widgets are on other pages, so do not copy them.
                dict.remove(b"Kids");
                dict.iter_mut().for_each(|(_, value)| self.remap_ids(value));
            }
            Object::Reference(id) => *object = self.new_id_for(*id).map_or(Object::Null, Object::Reference),
            _ => {}
        }
    }

    fn new_id_for(&mut self, id: ObjectId) -> Option<ObjectId> {
        if let Some(known) = self.ids.get(&id) {
            return Some(*known);
        }
        let object = self.source.document.objects.get(&id)?;
        // A link to another page would bring in the pages that the officer has left out.
        if self.source.tree.contains(&id) || matches!(object.type_name(), Ok(b"Page" | b"Pages" | b"Catalog"))
        {
            return None;
        }
        let new = self.target.new_object_id();
        self.ids.insert(id, new);
        self.waiting.push((object.clone(), new));
        Some(new)
    }
}

/// Returns the resources without the pictures and patterns that `streams` do not use. Pages often share one
/// resource list, and content of a page that the officer removed must not remain hidden in the file.
pub fn used<'a>(source: &'a Source, all: &'a Dictionary, streams: Vec<&'a Stream>) -> Dictionary {
    let lists = PRIVATE.map(|key| source.dictionary(all, key));
    if lists.iter().all(Option::is_none) {
        return all.clone();
    }
    // Each stream comes with the resources that viewers search before these.
    let mut streams: Vec<_> =
        streams.into_iter().chain(borrowers(source, all)).map(|one| (one, None)).collect();
    let mut names = HashSet::new();
    while let Some((stream, own)) = streams.pop() {
        // Retaining an unused resource is better than dropping one that is drawn.
        let Ok(content) = stream.get_plain_content_with_limit(STREAM_BYTES_MAX) else { return all.clone() };
        let own = PRIVATE.map(|key| source.dictionary(own?, key));
        // Treat everything after a slash as a resource name, even inside a string.
        for name in content.split(|byte| *byte == b'/').skip(1).map(name_at) {
            let found =
                lists.iter().flatten().filter_map(|list| list.get_deref(&name, &source.document).ok());
            let found: Vec<&Object> = found.collect();
            if !found.is_empty() && !own.iter().flatten().any(|list| list.has(&name)) && names.insert(name) {
                // Viewers look here for a name that a form XObject's own resources lack.
                let drawings = found.into_iter().filter_map(|object| object.as_stream().ok());
                let forms = drawings.filter(|drawing| drawing.dict.has(b"BBox"));
                streams.extend(forms.map(|form| (form, source.dictionary(&form.dict, "Resources"))));
            }
        }
    }
    let mut kept = all.clone();
    for (key, list) in PRIVATE.into_iter().zip(lists) {
        if let Some(mut list) = list.cloned() {
            list.as_hashmap_mut().retain(|name, _| names.contains(name));
            kept.set(key, list);
        }
    }
    kept
}

/// Returns the glyphs and soft masks that have no resources of their own and therefore use `resources`.
fn borrowers<'a>(source: &'a Source, resources: &'a Dictionary) -> impl Iterator<Item = &'a Stream> {
    let values = |owner, key| source.dictionary(owner, key).into_iter().flatten().map(|(_, value)| value);
    let members = move |key| values(resources, key).filter_map(|member| source.resolve(member));
    let glyphs = members("Font")
        .filter(|font| !font.has(b"Resources"))
        .flat_map(move |font| values(font, "CharProcs"));
    let masks = members("ExtGState").filter_map(|state| source.dictionary(state, "SMask")?.get(b"G").ok());
    let streams =
        glyphs.chain(masks).filter_map(|one| source.document.dereference(one).ok()?.1.as_stream().ok());
    streams.filter(|stream| !stream.dict.has(b"Resources"))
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
