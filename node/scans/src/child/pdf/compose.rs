//! Composes a new PDF from pictures and pages of other PDFs. A copied page looks as it did, so the state of its layers
//! and the defaults of its form come with it.

use super::{
    Source, annotations, attachments,
    copier::{self, Copier},
};
use crate::{
    Page, Refusal,
    child::{Purpose, picture::Picture},
};
use lopdf::{Dictionary, Document, Object, ObjectId, Stream, dictionary, xref::XrefType};
use std::{collections::HashSet, io};

/// A PDF being composed. It has no date or random id, so the output is deterministic.
pub struct Composed {
    pub document: Document,
    /// The root of the page tree, which [`Self::finish`] writes.
    pub tree: ObjectId,
    layers: Layers,
    form: Form,
    attachments: Vec<Object>,
}

/// The optional content of all sources.
#[derive(Default)]
struct Layers {
    all: Vec<Object>,
    hidden: Vec<Object>,
    /// The rules by which viewers switch layers, for example for printing.
    automatic: Vec<Object>,
}

/// The interactive forms of all sources, as one.
#[derive(Default)]
struct Form {
    fields: Vec<ObjectId>,
    fonts: Dictionary,
    /// True if viewers must draw the fields from their values.
    needs_appearances: bool,
}

impl Composed {
    pub fn new() -> Self {
        let mut document = Document::with_version("1.7");
        document.reference_table.cross_reference_type = XrefType::CrossReferenceTable;
        let tree = document.new_object_id();
        Self { document, tree, layers: Layers::default(), form: Form::default(), attachments: Vec::new() }
    }

    /// Adds a picture, and returns a page that shows it for each of `turns`.
    pub fn picture(&mut self, picture: Picture, turns: impl Iterator<Item = u8>) -> Vec<ObjectId> {
        let (width, height) = picture.size;
        let (across, left) = if picture.is_mirrored { (-width, width) } else { (width, 0.0) };
        let content = format!("{across:.4} 0 0 {height:.4} {left:.4} 0 cm /I0 Do\n");
        let content = self.document.add_object(Stream::new(Dictionary::new(), content.into_bytes()));
        let image = self.document.add_object(picture.image);
        let page = |turn: u8| {
            self.document.add_object(dictionary! {
                "Type" => "Page",
                "Parent" => self.tree,
                "MediaBox" => vec![0.into(), 0.into(), width.into(), height.into()],
                "Rotate" => (i64::from(picture.turn) + i64::from(turn)) % 4 * 90,
                "Resources" => dictionary! { "XObject" => dictionary! { "I0" => image } },
                "Contents" => content,
            })
        };
        turns.map(page).collect()
    }

    /// Copies pages with all that they draw: text stays text, and stamps of signatures stay visible.
    pub fn copy(
        &mut self,
        source: &Source,
        pages: &[Page],
        purpose: Purpose,
    ) -> Result<Vec<ObjectId>, Refusal> {
        let mut copier = Copier::new(source, &mut self.document);
        let fonts = self.form.add_defaults(source, &mut copier);
        let mut made = Vec::new();
        for page in pages {
            let own = page.number.checked_sub(1).and_then(|index| source.pages.get(index as usize));
            let own = own.ok_or(Refusal::NoSuchPage { pages: source.pages.len() as u32 })?;
            let id = copier.target.new_object_id();
            let mut copy = dictionary! { "Type" => "Page", "Parent" => self.tree };
            for key in ["MediaBox", "CropBox", "Contents", "Group", "UserUnit"] {
                if let Ok(value) = own.get(key.as_bytes()) {
                    copy.set(key, copier.copy(value.clone()));
                }
            }
            if let Some(resources) = source.dictionary(own, "Resources") {
                let contents = own.get(b"Contents").into_iter().chain(source.array(own, "Contents"));
                let streams =
                    contents.filter_map(|part| source.document.dereference(part).ok()?.1.as_stream().ok());
                copy.set("Resources", copier.copy(copier::used(source, resources, streams.collect())));
            }
            copy.set("Annots", self.form.add_annotations(source, (own, id), fonts, &mut copier));
            let degrees = source.get(own, "Rotate").and_then(|value| value.as_i64().ok()).unwrap_or(0);
            copy.set("Rotate", (degrees.rem_euclid(360) + i64::from(page.turn) * 90) % 360);
            copier.target.objects.insert(id, copy.into());
            made.push(id);
        }
        self.layers.add(source, &mut copier);
        match purpose {
            Purpose::Document => {
                for file in attachments::of(source) {
                    let file = copier.copy(file.clone());
                    self.attachments.push(copier.target.add_object(file).into());
                }
            }
            Purpose::Blank => self.form = Form::default(),
            Purpose::Drawing(_) => {}
        }
        copier.finish();
        Ok(made)
    }

    pub fn finish(self, pages: &[ObjectId]) -> io::Result<Vec<u8>> {
        let Self { mut document, tree, layers, form, attachments } = self;
        let kids: Vec<Object> = pages.iter().copied().map(Object::Reference).collect();
        let branch = dictionary! { "Type" => "Pages", "Count" => kids.len() as i64, "Kids" => kids };
        document.objects.insert(tree, branch.into());
        let mut catalog = dictionary! { "Type" => "Catalog", "Pages" => tree };
        if !layers.all.is_empty() {
            let state = dictionary! { "OFF" => layers.hidden, "AS" => layers.automatic };
            catalog.set("OCProperties", dictionary! { "OCGs" => layers.all, "D" => state });
        }
        if !form.fields.is_empty() {
            catalog.set("AcroForm", form.finish(&mut document));
        }
        if !attachments.is_empty() {
            // The keys must be unique and sorted. Viewers show the names that the files themselves have.
            let keys = (0..).map(|number| Object::string_literal(format!("{number:08}")));
            let names: Vec<Object> = keys.zip(attachments).flat_map(<[Object; 2]>::from).collect();
            catalog.set("Names", dictionary! { "EmbeddedFiles" => dictionary! { "Names" => names } });
        }
        let root = document.add_object(catalog);
        document.trailer.set("Root", root);
        let mut bytes = Vec::new();
        document.save_to(&mut bytes).map_err(io::Error::other)?;
        Ok(bytes)
    }
}

impl Layers {
    fn add(&mut self, source: &Source, copier: &mut Copier<'_>) {
        let Some(properties) = source.section("OCProperties") else { return };
        let Some(state) = source.dictionary(properties, "D") else { return };
        let listed = |key| -> HashSet<ObjectId> {
            source.array(state, key).iter().filter_map(|layer| layer.as_reference().ok()).collect()
        };
        let (on, off) = (listed("ON"), listed("OFF"));
        let starts_off = source.get(state, "BaseState").and_then(|base| base.as_name().ok()) == Some(b"OFF");
        let layers = source.array(properties, "OCGs").iter().filter(|layer| source.resolve(layer).is_some());
        for id in layers.filter_map(|layer| layer.as_reference().ok()) {
            self.all.push(copier.copy(id));
            if off.contains(&id) || (starts_off && !on.contains(&id)) {
                self.hidden.push(copier.copy(id));
            }
        }
        self.automatic.extend(source.array(state, "AS").iter().map(|rule| copier.copy(rule.clone())));
    }
}

impl Form {
    /// Takes over the defaults of a source's form. Returns resources with its fonts, for its own fields.
    fn add_defaults(&mut self, source: &Source, copier: &mut Copier<'_>) -> Option<ObjectId> {
        let form = source.section("AcroForm")?;
        self.needs_appearances |= source.get(form, "NeedAppearances") == Some(&Object::Boolean(true));
        let fonts = copier.copy(source.dictionary(source.dictionary(form, "DR")?, "Font")?.clone());
        for (name, font) in fonts.as_dict().ok()? {
            self.fonts.as_hashmap_mut().entry(name.clone()).or_insert_with(|| font.clone());
        }
        Some(copier.target.add_object(dictionary! { "Font" => fonts }))
    }

    /// Copies the annotations of a page for its copy, and returns references to the copies.
    fn add_annotations(
        &mut self,
        source: &Source,
        (page, new_page): (&Dictionary, ObjectId),
        fonts: Option<ObjectId>,
        copier: &mut Copier<'_>,
    ) -> Vec<Object> {
        // Annotations refer to each other, so all get their ids first.
        let mut copies = Vec::new();
        for listed in source.array(page, "Annots") {
            if let Some(copy) = source.resolve(listed).and_then(|own| annotations::detached(source, own)) {
                let id = copier.target.new_object_id();
                copier.ids.extend(listed.as_reference().ok().map(|old| (old, id)));
                copies.push((id, copy));
            }
        }
        let add = |(id, copy): (ObjectId, Dictionary)| {
            let is_field = annotations::is_widget(&copy) && copy.has(b"FT");
            let mut copy = copier.copy(copy);
            if let Object::Dictionary(annotation) = &mut copy {
                annotation.set("P", new_page);
                self.fields.extend(is_field.then_some(id));
                if let Some(fonts) = fonts.filter(|_| is_field && !annotation.has(b"DR")) {
                    annotation.set("DR", fonts);
                }
            }
            copier.target.objects.insert(id, copy);
            Object::Reference(id)
        };
        copies.into_iter().map(add).collect()
    }

    fn finish(self, document: &mut Document) -> Dictionary {
        // Viewers give fields of the same name one value, and two sources may be copies of the same form.
        for (number, id) in (1..).zip(&self.fields) {
            if let Ok(field) = document.get_dictionary_mut(*id) {
                field.set("T", Object::string_literal(format!("field {number}")));
            }
        }
        dictionary! {
            "Fields" => self.fields.into_iter().map(Object::Reference).collect::<Vec<_>>(),
            "DR" => dictionary! { "Font" => self.fonts },
            "NeedAppearances" => self.needs_appearances,
        }
    }
}
