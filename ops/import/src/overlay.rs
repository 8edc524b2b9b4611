//! Lays what the source says over a service of the catalogue, and supplies what a new service lacks.

use crate::{
    Message,
    authorities::Authorities,
    codes, documents,
    fee::Fee,
    plan::{Draft, russian},
    term::describe,
};
use jiff::civil::Date;
use okno_application::{Field, Form, naming};
use okno_proto::v1::{self, DayKind, ReceiverKind, ServiceDefinition, Term};

/// The term of a service for which neither the source nor an option gives one.
pub const DEFAULT_TERM: Term = Term { days: 30, kind: DayKind::Calendar as i32 };
/// The ticket letter of a new service whose authority has no services yet.
pub const DEFAULT_GROUP: &str = "И";
const NO_AUTHORITY: &str = "Ведомство не указано";
/// The sources of the documents of a service that an import created, and of one whose creation was taken back.
const IMPORTED: &str = "Перечень импортирован";
const TAKEN_BACK: &str = "Импорт отменён";

fn has_mark(definition: &ServiceDefinition, mark: &str) -> bool {
    definition
        .service
        .iter()
        .flat_map(|service| &service.documents_source)
        .any(|source| source.against == mark)
}

pub(crate) fn is_imported(definition: &ServiceDefinition) -> bool {
    has_mark(definition, IMPORTED) || has_mark(definition, naming::IMPORTED_UNNAMED)
}

pub(crate) fn is_taken_back(definition: &ServiceDefinition) -> bool {
    has_mark(definition, TAKEN_BACK) && definition.service.as_ref().is_some_and(|service| !service.active)
}

/// Closes a service that an import created, because the catalogue removes none. The next import starts it afresh.
pub(crate) fn taken_back(mut definition: ServiceDefinition) -> ServiceDefinition {
    let service = definition.service.get_or_insert_default();
    service.active = false;
    TAKEN_BACK.clone_into(&mut service.documents_source.get_or_insert_default().against);
    definition
}

/// The values for what the source lacks.
#[derive(Debug, Clone, Default)]
pub struct Options {
    pub term: Option<Term>,
    /// The authority's name or code.
    pub authority: Option<String>,
    pub group: Option<String>,
    pub mode: crate::Mode,
    /// True if staff and programs may use a new service before it has a name.
    pub activate_unnamed: bool,
}

pub(crate) struct Overlay<'a> {
    pub options: &'a Options,
    pub authorities: Authorities,
    /// The services that the catalogue had before the import.
    pub present: &'a [v1::ServiceSummary],
    pub today: Date,
}

impl Overlay<'_> {
    /// Returns the definition to publish, and a message for each value that the source did not supply.
    pub fn apply(
        &mut self,
        draft: &Draft,
        existing: Option<&ServiceDefinition>,
    ) -> (ServiceDefinition, Vec<Message>) {
        let mut definition =
            existing.cloned().unwrap_or_else(|| ServiceDefinition { create: true, ..Default::default() });
        let service = definition.service.get_or_insert_with(|| self.blank(draft));
        let is_unnamed = |service: &v1::Service| {
            lacks_russian_name(service) || (draft.form.is_some() && is_file_name(service))
        };
        let awaits_name = is_unnamed(service);
        copy(service, draft);
        if awaits_name && existing.is_some() && !is_unnamed(service) {
            service.active = true;
        }
        let mut assumed: Vec<Message> =
            [self.term(service, draft), self.authority(service, draft), self.group(service)]
                .into_iter()
                .flatten()
                .collect();
        let has_file_name = draft.name_is_made_up && draft.form.is_some() && is_file_name(service);
        // A repeated import also activates what an earlier one has left inactive.
        if self.options.activate_unnamed
            && (has_file_name || lacks_russian_name(service))
            && existing.is_none_or(is_imported)
        {
            let source = &mut service.documents_source.get_or_insert_default().against;
            if source != naming::IMPORTED_UNNAMED {
                (*source, service.active) = (naming::IMPORTED_UNNAMED.to_owned(), true);
            }
            assumed.push(Message::new(
                "НЕТ РУССКОГО НАЗВАНИЯ: временное попадёт в заявление и расписку. В киоске и на сайте услуги нет, пока вы не назовёте её в разделе «Услуги»",
                "NO RUSSIAN NAME: the placeholder is printed on the application and the receipt. The service is off the kiosk and the site until you name it at /services",
            ));
        } else if has_file_name {
            service.active &= existing.is_some();
            assumed.push(Message::new(
                "ВМЕСТО НАЗВАНИЯ ИМЯ ФАЙЛА: оно попадёт в заявление и расписку, которые подписывает заявитель, \
                 поэтому приём по новой услуге закрыт. \
                 Впишите названия в указатель форм (столбцы «Услуга» и «Файл») и повторите импорт \
                 или переименуйте услуги и откройте приём в разделе «Услуги»",
                "NAMED AFTER THE FILE: the applicant signs this name on the application and the receipt, \
                 so a new service is inactive. \
                 Add the names to the index (--index, columns service and file) and import again, \
                 or rename and activate the services at /services", ));
        } else if lacks_russian_name(service) && existing.is_none() {
            service.active = false;
            assumed.push(Message::new(
"НЕТ РУССКОГО НАЗВАНИЯ: приём по новой услуге закрыт, и её нет в киоске и на сайте. Назовите её и откройте приём в разделе «Услуги»",
"NO RUSSIAN NAME: a new service is inactive, and is off the kiosk and the site. Name and activate it at /services",
));
        }
        if draft.starts_closed && existing.is_none() {
            service.active = false;
            assumed.push(Message::new(
                "ЧЕРНОВИК: в реестре нет пошлин, реквизитов и форм, поэтому приём по новой услуге закрыт. Дополните её и откройте приём в разделе «Услуги»",
                "A DRAFT: the registry has no fees, bank details or forms, so a new service is inactive. Complete and activate it at /services",
            ));
        }
        let is_unlisted = service.documents.is_empty();
        // Staff may have removed the identity document from an existing service.
        if (is_unlisted || existing.is_none())
            && service.documents.iter().all(|one| one.code != documents::IDENTITY)
        {
            service.documents.insert(0, documents::identity());
        }
        if is_unlisted {
            assumed.push(Message::new(
                "документы не перечислены: требуется только удостоверение личности",
                "no documents are listed: only a proof of identity is required",
            ));
        }
        if let Some(form) = &draft.form {
            let mut merged = Form::parse(&definition.form_json).unwrap_or_default();
            merge_fields(&mut merged.fields, &form.fields);
            definition.form_json = if merged.fields.is_empty() { String::new() } else { merged.to_json() };
        }
        (definition, assumed)
    }

    fn unverified(&self, against: &str) -> v1::Source {
        v1::Source { checked_on: self.today.to_string(), against: against.to_owned(), ..Default::default() }
    }

    fn blank(&self, draft: &Draft) -> v1::Service {
        use ReceiverKind::{ForeignLegalEntity, LegalEntity, NonCitizen, Person, SoleTrader};
        v1::Service {
            code: draft.service.code.clone(),
            name: draft.service.name.clone(),
            active: true,
            representative: true,
            receivers: [Person, NonCitizen, SoleTrader, LegalEntity, ForeignLegalEntity]
                .map(i32::from)
                .to_vec(),
            delivery: Some(Term { days: 0, kind: DayKind::Working.into() }),
            delivery_source: Some(self.unverified("Срок доставки при импорте не указан")),
            documents_source: Some(self.unverified(IMPORTED)),
            route: v1::Route::Authority.into(),
            ..Default::default()
        }
    }

    fn term(&self, service: &mut v1::Service, draft: &Draft) -> Option<Message> {
        // The source repeats an assumed term, so a later import can tell whether somebody has changed it.
        let mark = |term: Term| format!("Срок задан при импорте: {}", describe(term).ru);
        let is_assumed = match (service.execution, &service.source) {
            (Some(term), Some(source)) => !source.verified && source.against == mark(term),
            _ => true,
        };
        let given = draft.service.execution;
        let term =
            given.or(self.options.term.filter(|_| is_assumed)).or(service.execution).unwrap_or(DEFAULT_TERM);
        let changes = service.execution != Some(term) || (given.is_some() && is_assumed);
        if changes {
            let against = if given.is_some() {
                "Срок взят из импортированного списка".to_owned()
            } else {
                mark(term)
            };
            let v1::Source { act, clause, .. } = service.source.take().unwrap_or_default();
            (service.execution, service.source) =
                (Some(term), Some(v1::Source { act, clause, ..self.unverified(&against) }));
        }
        if let Some(source) =
            service.source.as_mut().filter(|source| !draft.act.is_empty() && source.act != draft.act)
        {
            (source.act, source.verified) = (draft.act.clone(), false);
        }
        let Message { ru, en } = describe(term);
        (changes && given.is_none()).then(|| match self.options.term {
            Some(_) => Message::new(format!("срок {ru} задан вручную и помечен как непроверенный"), format!("the term of {en} comes from the option and is marked unverified")),
            None => Message::new(format!("СРОК НЕ УКАЗАН: принят срок по умолчанию, {ru}, он помечен как непроверенный"), format!("NO TERM WAS GIVEN: the default of {en} is used and marked unverified; --term sets another")),
        })
    }

    fn authority(&mut self, service: &mut v1::Service, draft: &Draft) -> Option<Message> {
        if !draft.authority.is_empty() {
            service.authority =
                Some(self.authorities.resolve_registered(&draft.authority, &draft.authority_id));
            return None;
        }
        let is_unnamed = |one: &v1::Authority| one.code == codes::of_name(NO_AUTHORITY, &[]);
        if service.authority.as_ref().is_some_and(|one| !is_unnamed(one) || self.options.authority.is_none())
        {
            return None;
        }
        let authority = self.authorities.resolve(self.options.authority.as_deref().unwrap_or(NO_AUTHORITY));
        let name = authority.short_name.clone().unwrap_or_default().ru;
        service.authority = Some(authority);
        Some(match self.options.authority {
            Some(_) => Message::new(
                format!("ведомство «{name}» задано вручную"),
                format!("the authority «{name}» comes from the option"),
            ),
            None => Message::new(
                format!("ВЕДОМСТВО НЕ УКАЗАНО: вместо него записано «{name}»"),
                format!("NO AUTHORITY WAS GIVEN: «{name}» stands in for it; --authority sets one"),
            ),
        })
    }

    fn group(&self, service: &mut v1::Service) -> Option<Message> {
        if !service.ticket_group.is_empty() {
            return None;
        }
        let authority = service.authority.as_ref().map_or("", |authority| &authority.code);
        let usual =
            self.present.iter().find(|one| one.authority == authority).map(|one| one.ticket_group.as_str());
        let letter = self
            .options
            .group
            .as_deref()
            .or(usual.filter(|one| crate::parse_group(one).is_ok()))
            .unwrap_or(DEFAULT_GROUP);
        letter.clone_into(&mut service.ticket_group);
        Some(Message::new(
            format!("талоны получат букву {letter}: проверьте, что её вызывает какое-нибудь окно"),
            format!("tickets get the letter {letter}: check that some window calls it"),
        ))
    }
}

/// Returns true if the service's name has no Russian word that says what it is.
fn lacks_russian_name(service: &v1::Service) -> bool {
    service.name.as_ref().is_none_or(|name| naming::lacks_russian(&name.ru))
}

/// Returns true if the service's name does not begin with a Russian letter.
fn is_file_name(service: &v1::Service) -> bool {
    service.name.as_ref().is_none_or(|name| naming::is_file_name(&name.ru))
}

/// Copies the fields that the source has. Lists are merged, so entries that staff have added stay.
fn copy(service: &mut v1::Service, draft: &Draft) {
    let source = &draft.service;
    if !draft.name_is_made_up {
        copy_text(&mut service.name, &source.name);
    }
    copy_text(&mut service.short_name, &source.short_name);
    copy_string(&mut service.parent, &source.parent);
    copy_string(&mut service.department, &source.department);
    copy_string(&mut service.ticket_group, &source.ticket_group);
    if !source.receivers.is_empty() {
        service.receivers.clone_from(&source.receivers);
    }
    merge(&mut service.synonyms, &source.synonyms, |one| one, |_, _| {});
    merge(&mut service.situations, &source.situations, |one| one, |_, _| {});
    merge(&mut service.registry_ids, &source.registry_ids, |one| one, |_, _| {});
    merge(
        &mut service.documents,
        &source.documents,
        |one| &one.code,
        |own, new| copy_text(&mut own.name, &new.name),
    );
    merge(&mut service.acceptance_grounds, &source.acceptance_grounds, |one| &one.code, |_, _| {});
    merge(&mut service.roles, &source.roles, |one| &one.code, |own, new| copy_text(&mut own.name, &new.name));
    match draft.fee {
        None => {}
        Some(Fee { kopecks: 0, legal_entity: None }) => {
            service.fee = service.fee.take().filter(|fee| fee.kopecks == 0)
        }
        Some(Fee { kopecks: 0, legal_entity: Some(0) }) => service.fee = None,
        Some(Fee { kopecks, legal_entity }) => {
            let blank = || v1::Fee {
                name: russian("Плата за предоставление услуги"), ..Default::default()
            };
            let fee = service.fee.get_or_insert_with(blank);
            (fee.kopecks, fee.legal_entity_kopecks) = (kopecks, legal_entity.or(fee.legal_entity_kopecks));
        }
    }
}

fn copy_string(own: &mut String, new: &str) {
    if !new.is_empty() {
        new.clone_into(own);
    }
}

fn copy_text(own: &mut Option<v1::Text>, new: &Option<v1::Text>) {
    if let Some(new) = new {
        let own = own.get_or_insert_default();
        copy_string(&mut own.ru, &new.ru);
        copy_string(&mut own.en, &new.en);
    }
}

/// Updates the entries that both lists have, and inserts each new one after its predecessor in the source.
fn merge<T: Clone>(own: &mut Vec<T>, source: &[T], key: fn(&T) -> &String, update: fn(&mut T, &T)) {
    let mut next = 0;
    for new in source {
        match own.iter().position(|one| key(one) == key(new)) {
            Some(at) => {
                update(&mut own[at], new);
                next = at + 1;
            }
            None => {
                own.insert(next, new.clone());
                next += 1;
            }
        }
    }
}

fn merge_fields(own: &mut Vec<Field>, source: &[Field]) {
    merge(
        own,
        source,
        |field| &field.name,
        |own, new| {
            if own.kind != new.kind {
                // The bounds, choices and members of one type do not fit another.
                *own = Field {
                    label_en: own.label_en.clone(),
                    hint: own.hint.clone(),
                    when: own.when.take(),
                    ..new.clone()
                };
            }
            own.required = new.required;
            for (own, new) in [
                (&mut own.label, &new.label),
                (&mut own.hint, &new.hint),
                (&mut own.fill, &new.fill),
                (&mut own.default, &new.default),
                (&mut own.pattern, &new.pattern),
                (&mut own.example, &new.example),
            ] {
                copy_string(own, new);
            }
            own.when = new.when.clone().or(own.when.take());
            own.min = new.min.clone().or(own.min.take());
            own.max = new.max.clone().or(own.max.take());
            merge(
                &mut own.choices,
                &new.choices,
                |choice| &choice.value,
                |own, new| copy_string(&mut own.label, &new.label),
            );
            merge_fields(&mut own.fields, &new.fields);
        },
    );
}
