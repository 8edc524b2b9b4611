//! The answer to a person's request for information: what their records hold about them, and about nobody else.
//!
//! Every value is chosen by name, and free text passes the [`Screen`]. Staff are never named (152-ФЗ, article 14).
//! Scans and the bodies of authorities' answers are only counted, because nothing says whom they show.

use super::{
    Match, Personal,
    record::{Content, scope_name},
    subjects::{Trace, requests_about},
};
use crate::world::World;
use jiff::civil::Date;
use okno_application::{Answers, Form};
use okno_domain::{
    case::{Case, State, copies::Audience},
    complaint::Complaint,
    entry::Entry,
    people::{field_label, field_value},
    privacy::{self, Party, Period, RecordClass, Screen, request::RequestKind},
};
use okno_storage::error::StorageError;

/// What one record holds about the person.
#[derive(Debug, Default)]
pub struct ExportedRecord {
    pub kind: &'static str,
    pub title: String,
    pub sections: Vec<Section>,
    /// The number of texts that were left out, because they may be about somebody else.
    pub withheld: usize,
}

#[derive(Debug)]
pub struct Section {
    pub key: &'static str,
    pub title: &'static str,
    pub facts: Vec<Fact>,
}

#[derive(Debug)]
pub struct Fact {
    pub key: String,
    pub label: String,
    pub value: String,
}

fn written(day: Date) -> String {
    day.strftime("%d.%m.%Y").to_string()
}

/// Collects the facts of one record.
struct Writer<'a> {
    world: &'a World,
    dated: okno_domain::catalogue::Dated<'a>,
    screen: Screen<'a>,
    record: ExportedRecord,
}

impl Writer<'_> {
    fn section(&mut self, key: &'static str, title: &'static str) {
        self.record.sections.push(Section { key, title, facts: Vec::new() });
    }

    /// Adds a value that cannot be about another person.
    fn fact(&mut self, key: &str, label: &str, value: &str) {
        if let Some(section) = self.record.sections.last_mut().filter(|_| !value.is_empty()) {
            section.facts.push(Fact {
                key: key.to_owned(),
                label: label.to_owned(),
                value: value.to_owned(),
            });
        }
    }

    /// Adds a free text, unless it is not `allowed` or may be about another person.
    fn text(&mut self, key: &str, label: &str, text: &str, allowed: bool) {
        if text.is_empty() || self.screen.is_own(text) || (allowed && self.screen.shows(text)) {
            self.fact(key, label, text);
        } else {
            self.record.withheld += 1;
        }
    }

    fn day(&self, at_ms: i64) -> String {
        written(privacy::day_of(at_ms, &self.world.directory))
    }

    fn retention(&mut self, class: RecordClass, scope: &str, since: &str) {
        let term = match self.world.directory.privacy().period(class, scope) {
            None => "не установлен".to_owned(),
            Some(Period::Forever) => Period::Forever.text(true),
            Some(period) => format!("{} {since}", period.text(true)),
        };
        self.fact("retention", "Срок хранения", &term);
    }

    fn fields<'f>(&mut self, fields: impl IntoIterator<Item = &'f (String, String)>) {
        // The address is also there as one line.
        for (path, text) in fields.into_iter().filter(|(path, _)| !path.starts_with("contact.address_parts"))
        {
            let date = text.parse().ok().filter(|_| path.ends_with("_date") || path.ends_with("_on"));
            let text = date.map_or_else(|| field_value(path, text, true).to_owned(), written);
            self.fact(path, &field_label(path, true), &text);
        }
    }

    /// Adds the sums that the person has paid and applied to get back. Those of others are withheld.
    fn sums(&mut self, case: &Case, is_payer: impl Fn(Audience) -> bool) {
        let roubles = |kopecks: u64| format!("{},{:02} руб.", kopecks / 100, kopecks % 100);
        let (payments, applied) = (case.payments(), case.balance(self.dated).applied);
        let is_own = |payment| is_payer(case.audience_of(payment));
        let paid = payments.iter().map(|one| ("fee.paid", "Уплачено", one.share, is_own(one)));
        let refund = (applied > 0)
            .then(|| ("fee.refund", "Заявлено к возврату", applied, payments.iter().all(is_own)));
        for (key, label, kopecks, is_own) in paid.chain(refund) {
            if is_own {
                self.fact(key, label, &roubles(kopecks));
            } else {
                self.record.withheld += 1;
            }
        }
    }

    /// Describes a case. `withdrawn_ms` is when the person withdrew their consent.
    fn case(&mut self, case: &Case, party: &Party, trace: &Trace, withdrawn_ms: Option<i64>) {
        // The texts of a case without another applicant are about the person.
        // Below feature level 10, only the journal names the former members.
        let is_sole = |members: &[Party]| members.iter().filter(|one| !one.representative).count() <= 1;
        let alone = party.is_applicant() && is_sole(&case.members()) && is_sole(trace.members());
        let (head, world, dated) = (case.head(), self.world, self.dated);
        let authority = case.service(dated).and_then(|own| world.catalogue.authority(&own.authority));
        self.section("case", "Дело");
        self.fact("service", "Услуга", &scope_name(&world.catalogue, false, &head.service));
        self.fact(
            "office",
            "Офис",
            world.directory.office(&head.office).map_or(&head.office, |office| &office.name),
        );
        self.fact(
            "opened_on",
            "Дата обращения",
            &head.opened.as_ref().map(|one| self.day(one.at_ms)).unwrap_or_default(),
        );
        let state = |state: State| match state {
            State::Withdrawn if case.is_annulled() => "аннулировано как заведённое по ошибке",
            other => other.text_ru(),
        };
        self.fact("state", "Состояние", state(case.state()));
        if let Some(imported) = case.imported() {
            self.fact("old_number", "Номер в прежней системе", &imported.old_number);
        }
        self.fact("part", "Ваше участие", if party.representative { "представитель" } else { "заявитель" });
        self.fact(
            "authority",
            "Ведомство, которое получает данные",
            authority.map_or("", |authority| &authority.name.ru),
        );
        self.retention(RecordClass::Case, &head.service, "после завершения дела");
        let withdrawn = withdrawn_ms.map(|at_ms| self.day(at_ms));
        self.fact("consent_withdrawn_on", "Согласие отозвано", &withdrawn.unwrap_or_default());
        self.text("note", "Примечание", &head.details.note, alone);
        self.section("person", "Ваши данные");
        self.fields(&party.fields);
        self.section("former", "Прежние данные, которые были исправлены");
        self.fields(&trace.former_fields(case, party));
        self.section("documents", "Документы");
        for document in case.documents() {
            let name = case.document_name(document, dated);
            let listed = case.service(dated).is_some_and(|own| own.document(&document.kind).is_some());
            let key = format!("documents.{}", document.number);
            if listed {
                self.fact(&key, "Документ", &name)
            } else {
                self.text(&key, "Документ", &name, alone)
            }
            // A certificate of birth or marriage has another person's number.
            self.text(&format!("{key}.reference"), "Реквизиты", &document.reference, false);
        }
        let scans = Some(case.scans().count()).filter(|count| *count > 0);
        self.fact(
            "scans",
            "Документов, у которых хранится электронный образ",
            &scans.map(|count| count.to_string()).unwrap_or_default(),
        );
        self.section("requests", "Запросы в ведомства");
        for request in case.requests().filter(|request| request.internal.is_none()) {
            let key = format!("requests.{}", request.number);
            let authority =
                world.catalogue.authority(&request.authority).map_or(&request.authority, |one| &one.name.ru);
            self.fact(&key, &format!("Запрос от {}", self.day(request.sent_ms)), authority);
            self.text(&format!("{key}.subject"), "О чём", &request.subject, alone);
            self.text(&format!("{key}.answer"), "Ответ", &request.answer, alone);
        }
        self.section("steps", "Ход дела");
        for step in case.steps().filter(|step| step.from != step.to) {
            self.fact(&format!("steps.{}", step.number), &self.day(step.stamp.at_ms), state(step.to));
        }
        if let Some(own) = case.hand_out_to(party.id).filter(|own| own.from == own.to) {
            self.fact(&format!("steps.{}", own.number), &self.day(own.stamp.at_ms), "Выдан ваш экземпляр");
        }
        self.section("texts", "Записи в деле");
        let fee = case.service(dated).and_then(|service| service.details.fee.as_ref());
        let is_payer = |audience| match audience {
            Audience::Payer => party.is_applicant() && usize::from(party.position) == case.payer(dated),
            Audience::Party(id) => id == party.id,
            Audience::SoleApplicant | Audience::Staff => false,
        };
        self.sums(case, is_payer);
        for text in case.copies().texts {
            if is_payer(text.audience) {
                let exemption = fee.and_then(|fee| fee.exemptions.iter().find(|one| one.code == text.value));
                self.fact(&text.key, text.label, exemption.map_or(text.value, |one| &one.name.ru));
            } else {
                self.text(
                    &text.key,
                    text.label,
                    text.value,
                    alone && text.audience == Audience::SoleApplicant,
                );
            }
        }
        self.section("notices", "Адреса для уведомлений");
        for choice in case.stored_choices() {
            let is_own = case.owners_of(choice).iter().all(|owner| owner.id == party.id)
                && !(choice.owners.is_empty() && trace.members().iter().any(Party::is_former));
            for to in choice.to.all() {
                if is_own {
                    self.fact("address", "Адрес", to)
                } else {
                    self.text("address", "Адрес", to, false)
                }
            }
        }
    }

    fn complaint(&mut self, complaint: &Complaint) {
        let Some(recorded) = &complaint.head().recorded else { return };
        self.section("complaint", "Жалоба");
        self.fact("registered_on", "Дата регистрации", &written(recorded.on));
        self.fact("complainant", "Кто жалуется", &recorded.lodged.complainant);
        self.fact("contact", "Куда ответить", &recorded.lodged.contact);
        self.text("text", "Суть жалобы", &recorded.lodged.text, true);
        if let Some(ended) = &complaint.head().ended {
            self.fact("ended_on", "Дата решения", &written(ended.on));
            self.text("answer", "Ответ", &ended.answer, true);
        }
        if let Some(sent) = &complaint.head().sent {
            self.fact("sent_on", "Дата отправки ответа", &written(sent.on));
            self.text("sent_means", "Способ отправки", &sent.means, true);
        }
        for file in &complaint.head().attachments {
            self.text("attachment", "Приложение", &file.name, true);
        }
        for correction in complaint.corrections() {
            self.text("correction", "Причина исправления", &correction.reason, true);
            // What a correction replaced may have been another person's data.
            self.record.withheld += 1;
        }
        self.retention(RecordClass::Complaint, "", "после решения");
    }

    fn entry(&mut self, entry: &Entry) {
        let (catalogue, head) = (&self.world.catalogue, entry.head());
        self.section("entry", "Запись реестра");
        self.fact("register", "Реестр", &scope_name(catalogue, true, entry.register()));
        self.fact("made_on", "Дата внесения", &self.day(head.made_ms));
        let columns = catalogue.register(entry.register()).map_or(&[][..], |register| &register.columns);
        for one in &head.content.values {
            let label = columns
                .iter()
                .find(|column| column.code == one.column)
                .map_or(&one.column, |column| &column.name);
            self.text(&format!("values.{}", one.column), label, &one.text, true);
        }
        self.retention(RecordClass::Entry, entry.register(), "после последнего изменения");
    }
}

impl Personal<'_> {
    /// Describes the records of one person.
    pub fn export(self, found: &[Match]) -> Result<Vec<ExportedRecord>, StorageError> {
        let person = found
            .iter()
            .map(|one| &one.party)
            .max_by_key(|party| party.fields.len())
            .cloned()
            .unwrap_or_default();
        let cases = found.iter().filter(|one| matches!(one.record.content, Content::Case(_)));
        let known: Vec<_> = cases
            .flat_map(|one| one.record.people().into_iter().filter(move |other| *other != one.party))
            .collect();
        let mut records =
            found.iter().map(|one| self.exported(one, &person, &known)).collect::<Result<Vec<_>, _>>()?;
        let fact = |copy: super::PersonalCopy| Fact {
            key: copy.kind().to_owned(),
            label: copy.title(true),
            value: if copy.note.is_empty() { "есть".to_owned() } else { copy.note },
        };
        let facts: Vec<_> =
            self.copies_about(&[person])?.into_iter().filter(|copy| copy.kept.is_none()).map(fact).collect();
        let sections = Vec::from_iter((!facts.is_empty()).then_some(Section {
            key: "copies",
            title: "Ваши данные",
            facts,
        }));
        records.push(ExportedRecord {
            kind: "copies",
            title: "Предварительная запись и черновики".to_owned(),
            sections,
            withheld: 0,
        });
        records.retain(|record| !record.sections.is_empty());
        Ok(records)
    }

    fn application_of(self, case: &Case) -> Result<(Form, Answers), StorageError> {
        let Some(stored) = case.answers() else { return Ok(Default::default()) };
        let service = self.world.catalogue.edition(&case.head().service, stored.edition.number);
        let form =
            service.and_then(|service| service.details.form.as_ref()).map(|form| self.snapshot.body(form));
        let form = form.transpose()?.flatten().and_then(|json| Form::parse(str::from_utf8(&json).ok()?).ok());
        let answers = self.snapshot.body(&stored.body)?.and_then(|json| serde_json::from_slice(&json).ok());
        form.zip(answers)
            .ok_or_else(|| StorageError::Corrupt { what: "application", detail: case.id().to_owned() })
    }

    /// Describes one record. `person` is what the request's cases know about the person, and `known` are the other
    /// people in them.
    fn exported(&self, one: &Match, person: &Party, known: &[Party]) -> Result<ExportedRecord, StorageError> {
        let Match { record, party, .. } = one;
        let own = if !matches!(record.content, Content::Case(_)) && !person.fields.is_empty() {
            person
        } else {
            party
        };
        let mut others = match &record.content {
            Content::Case(case) => case.people(),
            Content::Complaint(complaint) => complaint
                .head()
                .recorded
                .iter()
                .map(|recorded| Party::named(&recorded.lodged.against))
                .collect(),
            Content::Entry(_) | Content::Erased(_) => Vec::new(),
        };
        others.extend_from_slice(known);
        others.extend(record.linked_people(self.snapshot)?);
        others.retain(|other| other.name() != own.name());
        let exported =
            ExportedRecord { kind: record.entity.kind.name(), title: record.title(), ..Default::default() };
        let mut writer = Writer {
            world: self.world,
            dated: self.world.at(self.snapshot.time_ms),
            screen: Screen::new(own, &others),
            record: exported,
        };
        match &record.content {
            // The rest of the case is other people's.
            Content::Case(case) if party.is_former() => {
                writer.section("person", "Ваши данные в деле, участником которого вы сейчас не являетесь");
                writer.fields(&party.fields);
                let is_payer = |audience| audience == Audience::Party(party.id);
                let own =
                    Vec::from_iter(case.copies().texts.into_iter().filter(|text| is_payer(text.audience)));
                if !own.is_empty() {
                    own.iter().for_each(|text| writer.fact(&text.key, text.label, text.value));
                    writer.sums(case, is_payer);
                }
            }
            Content::Case(case) => {
                let (form, answers) = self.application_of(case)?;
                let (lines, withheld) = writer.screen.answers(&form, &answers);
                // A case knows of an older withdrawal only that somebody made it.
                let withdrawn_ms = match case.restrictions().consent_withdrawn_ms {
                    None => case.consent_withdrawn_ms(party),
                    Some(_) => requests_about(self.snapshot, case, RequestKind::ConsentWithdrawal, false)?
                        .into_iter()
                        .find_map(|(at_ms, by)| (by == *party).then_some(at_ms)),
                };
                writer.case(case, party, &Trace::of(self.snapshot, case)?, withdrawn_ms);
                writer.section("answers", "Заявление");
                let mut headings = Vec::new();
                for line in lines {
                    headings.truncate(line.depth);
                    headings.push(line.label);
                    writer.fact(&line.path, &headings.join(": "), &line.value.unwrap_or_default());
                }
                writer.record.withheld += withheld;
            }
            Content::Complaint(complaint) => writer.complaint(complaint),
            Content::Entry(entry) => writer.entry(entry),
            Content::Erased(tombstone) => {
                writer.section("erased", "Данные уничтожены");
                writer.fact("erased_on", "Дата уничтожения", &writer.day(tombstone.at_ms));
            }
        }
        writer.record.sections.retain(|section| !section.facts.is_empty());
        Ok(writer.record)
    }
}
