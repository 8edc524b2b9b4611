//! What an import's files say about services and authorities, before it is compared with the catalogue.

use crate::{
    Halt, Input, Message, Reading, authorities::Listed, fee::Fee, forms, input::Source, list,
    mapping::PREVIEW_ROWS, report::Notes, variants,
};
use okno_application::Form;
use okno_proto::v1;

/// The maximum number of services in one import.
const SERVICES_MAX: usize = 5_000;

/// A service as the source describes it. An empty field means that the source does not say.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Draft {
    pub place: Message,
    /// The service without its authority and its sources.
    pub service: v1::Service,
    /// True if the import made the name up, so that it must not replace the name in the catalogue.
    pub name_is_made_up: bool,
    /// The authority's name or code.
    pub authority: String,
    /// The authority's id in the federal registry, or empty.
    pub authority_id: String,
    /// True if a new service must be completed before it takes applications.
    pub starts_closed: bool,
    /// The legal act that sets the term.
    pub act: String,
    pub fee: Option<Fee>,
    pub form: Option<Form>,
}

impl Draft {
    pub fn named(place: Message, code: String, name: &str) -> Self {
        Self {
            place,
            service: v1::Service { code, name: russian(name), ..Default::default() },
            ..Self::default()
        }
    }

    pub fn name(&self) -> &str {
        self.service.name.as_ref().map_or("", |name| &name.ru)
    }
}

pub(crate) fn russian(text: &str) -> Option<v1::Text> {
    (!text.is_empty()).then(|| v1::Text { ru: text.to_owned(), en: String::new() })
}

/// The services and authorities of an import.
#[derive(Debug, Clone)]
pub struct Plan {
    /// The services, with each parent before its variants.
    pub(crate) drafts: Vec<Draft>,
    pub(crate) authorities: Vec<Listed>,
    pub(crate) notes: Notes,
    /// True if the source has a column of authorities, so that a row without one is incomplete.
    pub(crate) names_authorities: bool,
    pub reading: Reading,
}

/// The numbers of services for which the source gives no term, no authority and no ticket letter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lacks {
    pub term: usize,
    pub authority: usize,
    pub group: usize,
}

impl Plan {
    /// Reads the files. It fails only if a whole file is unusable. It may take seconds of processor time.
    pub fn new(input: Input) -> Result<Self, Halt> {
        let mut notes = Notes::default();
        let Input { name, source, index, authorities, mapping } = input;
        let mut listed = Vec::new();
        if let Some(file) = authorities {
            listed = list::read_authorities(&file.name, &file.bytes, &mapping, &mut notes)?;
        }
        let (entries, names_authorities, mut reading) = match (source, index) {
            (Source::Table(_), Some(index)) => {
                let ru = "указатель нужен только для папки или архива с формами";
                return Err(Message::new(ru, "an index applies only to a folder or an archive of forms")
                    .about(&index.name)
                    .into());
            }
            (Source::Table(bytes), None) if let Some(xml) = crate::registry::text_of(&bytes) => (
                crate::registry::read(&name, &xml, &mut notes).map_err(|message| message.about(&name))?,
                false,
                list::no_reading(),
            ),
            (Source::Table(bytes), None) => {
                let list = list::read(&name, &bytes, &mapping, &mut notes)?;
                listed.extend(list.authorities);
                for entry in list.entries.iter().filter(|entry| !entry.form_file.is_empty()) {
                    notes.remark(
                        &entry.draft.place,
                        "форма не загружена: импортируйте папку или архив с формами, а этот список укажите как указатель",
                        "the form was not loaded: import the folder or archive of forms, with this list as the index",
                    );
                }
                (list.entries, list.names_authorities, list.reading)
            }
            (Source::Folder(folder), index) => {
                let index = index
                    .map(|file| list::read_index(&file.name, &file.bytes, &mapping, &mut notes))
                    .transpose()?;
                let (index, reading) = index.map(|list| (list.entries, list.reading)).unzip();
                let entries =
                    forms::read(&folder, index, &mut notes).map_err(|message| message.about(&name))?;
                (entries, false, reading.unwrap_or_else(list::no_reading))
            }
        };
        if entries.len() > SERVICES_MAX {
            let ru = format!("здесь больше {SERVICES_MAX} услуг: импортируйте их по частям");
            return Err(Message::new(
                ru,
                format!("it has more than {SERVICES_MAX} services: import them in parts"),
            )
            .about(&name)
            .into());
        }
        let drafts = variants::arrange(entries, &mut notes);
        reading.show(&Vec::from_iter(drafts.iter().take(PREVIEW_ROWS).map(list::written)));
        Ok(Self { drafts, authorities: listed, notes, names_authorities, reading })
    }

    pub fn lacks(&self) -> Lacks {
        let count = |lacks: fn(&Draft) -> bool| self.drafts.iter().filter(|draft| lacks(draft)).count();
        Lacks {
            term: count(|draft| draft.service.execution.is_none()),
            authority: count(|draft| draft.authority.is_empty()),
            group: count(|draft| draft.service.ticket_group.is_empty()),
        }
    }
}
