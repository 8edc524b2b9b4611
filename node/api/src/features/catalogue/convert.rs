//! Converts services, authorities and production calendars to protobuf.

use crate::{
    failure::Failure,
    wire::{date_text, term, to_wire, wire_enum},
};
use jiff::civil::Date;
use okno_application::{
    Form,
    rules::{Question, Rule},
};
use okno_domain::catalogue::{
    Authority, Calendar, Catalogue, DocumentForm, DocumentNeed, Fee, Ground, ReceiverKind, Route, Service,
    ServiceProblem, Source, Text,
};
use okno_proto::v1;

wire_enum! {
    ReceiverKind = v1::ReceiverKind { Person, NonCitizen, SoleTrader, LegalEntity, ForeignLegalEntity }
}
wire_enum! { DocumentNeed = v1::DocumentNeed { Required, WhenApplies, Interagency } }
wire_enum! { DocumentForm = v1::DocumentPresentation { Original, Copy, OriginalAndCopy, Any } }
wire_enum! { Route = v1::Route { Authority, IssuedByAuthority, Centre, OnTheSpot, Automatic, ResultOnly } }

fn text(text: &Text) -> Option<v1::Text> {
    Some(v1::Text { ru: text.ru.clone(), en: text.en.clone() })
}

fn source(source: &Source) -> Option<v1::Source> {
    Some(v1::Source {
        act: source.act.clone(),
        clause: source.clause.clone(),
        checked_on: source.checked.to_string(),
        against: source.against.clone(),
        verified: source.verified,
    })
}

pub(super) fn agreement(authority: &Authority) -> Option<(String, v1::Agreement)> {
    let own = authority.agreement.clone()?;
    let transfer = own.transfer.as_ref().map(crate::wire::term);
    let agreement = v1::Agreement {
        number: own.contract.number,
        first_day: crate::wire::date_text(own.contract.from),
        last_day: crate::wire::date_text(own.contract.until),
        services: own.contract.services,
        kinds: own.kinds,
        transfer_days: transfer.map(|term| term.days),
        transfer_kind: transfer.unwrap_or_default().kind,
        formats: own.formats,
        file_megabytes: own.file_megabytes.unwrap_or(0),
        signed_files: own.signed_files,
        file_names: own.file_names,
    };
    Some((authority.code.clone(), agreement))
}

pub(super) fn authority(authority: &Authority) -> v1::Authority {
    v1::Authority {
        code: authority.code.clone(),
        name: text(&authority.name),
        short_name: text(&authority.short),
        registry_id: authority.registry_id.clone(),
        agreement: authority
            .agreement
            .as_ref()
            .map(|one| &one.contract)
            .map(|one| {
                format!(
                    "№ {} ({} – {})",
                    one.number,
                    crate::wire::date_text(one.from),
                    crate::wire::date_text(one.until)
                )
            })
            .unwrap_or_default(),
    }
}

fn receivers(service: &Service) -> Vec<i32> {
    service.receivers.iter().map(to_wire).collect()
}

fn short_name(service: &Service) -> Option<v1::Text> {
    text(&service.details.short_name).filter(|name| !name.ru.is_empty())
}

fn grounds(grounds: &[Ground]) -> Vec<v1::Ground> {
    grounds.iter().map(|ground| v1::Ground { code: ground.code.clone(), name: text(&ground.name) }).collect()
}

fn rule(
    Rule { code, name, name_en, when, require, waive, fee_kopecks, payer, requests, collect }: Rule,
) -> v1::ServiceRule {
    let name = Some(v1::Text { ru: name, en: name_en });
    v1::ServiceRule { code, name, when, require, waive, fee_kopecks, payer, requests, collect }
}

fn question(Question { label, options, multiple, .. }: Question) -> v1::RuleQuestion {
    let text = |(ru, en)| Some(v1::Text { ru, en });
    let options = options.into_iter().map(|(code, name)| v1::Ground { code, name: text(name) }).collect();
    v1::RuleQuestion { label: text(label), options, multiple }
}

fn fee(fee: &Fee) -> v1::Fee {
    let exemptions = fee.exemptions.iter().map(|one| v1::FeeExemption {
        code: one.code.clone(),
        name: text(&one.name),
        kopecks: one.kopecks,
    });
    v1::Fee {
        name: text(&fee.name),
        kopecks: fee.kopecks,
        legal_entity_kopecks: fee.legal_entity_kopecks,
        assessed_above: fee.assessed_above,
        exemptions: exemptions.collect(),
        payee: fee.payee.clone().map(|payee| v1::FeePayee {
            name: payee.name,
            inn: payee.inn,
            kpp: payee.kpp,
            account: payee.account,
            bank: payee.bank,
            bik: payee.bik,
            bank_account: payee.bank_account,
            kbk: payee.kbk,
            oktmo: payee.oktmo,
        }),
    }
}

pub(super) fn edition(service: &Service) -> v1::ServiceEdition {
    v1::ServiceEdition {
        edition: service.details.edition,
        in_force_from: date_text(service.details.in_force_from),
    }
}

pub(super) fn problem(problem: ServiceProblem) -> v1::ServiceProblem {
    v1::ServiceProblem { message: text(&problem.message), service: problem.service, field: problem.field }
}

/// Summarizes the edition that is in force `today`. A service that has not begun yet, or whose agreement has ended, is shown as inactive.
pub(super) fn summary(latest: &Service, catalogue: &Catalogue, today: Date) -> v1::ServiceSummary {
    let in_force = catalogue.service_on(&latest.code, today);
    let service = in_force.unwrap_or(latest);
    v1::ServiceSummary {
        unnamed: service.is_unnamed(),
        code: service.code.clone(),
        name: text(&service.name),
        short_name: short_name(service),
        parent: service.details.parent.clone(),
        authority: service.authority.clone(),
        authority_name: catalogue.authority(&service.authority).and_then(|authority| text(&authority.short)),
        ticket_group: service.group.clone(),
        active: in_force.is_some_and(|service| catalogue.takes_cases(service, today)),
        synonyms: service.details.synonyms.clone(),
        situations: service.details.situations.clone(),
        offices: service.details.offices.clone(),
        receivers: receivers(service),
        route: to_wire(&service.details.route),
    }
}

pub fn service(service: &Service, catalogue: &Catalogue) -> v1::Service {
    let details = &service.details;
    let roles = details.roles.iter().map(|role| v1::PartyRole {
        code: role.code.clone(),
        name: text(&role.name),
        min: role.min,
        max: role.max,
    });
    v1::Service {
        code: service.code.clone(),
        name: text(&service.name),
        authority: catalogue.authority(&service.authority).map(authority),
        ticket_group: service.group.clone(),
        active: service.active,
        execution: Some(term(&service.execution)),
        source: source(&service.source),
        delivery: Some(term(&service.delivery)),
        delivery_source: source(&service.delivery_source),
        term_verified: service.term_verified(),
        receivers: receivers(service),
        representative: service.representative,
        documents: service
            .documents
            .iter()
            .map(|document| v1::DocumentKind {
                code: document.code.clone(),
                name: text(&document.name),
                set: document.set.name().to_owned(),
                need: to_wire(&document.need),
                presentation: to_wire(&document.form),
                returned: details.returned_documents.contains(&document.code),
            })
            .collect(),
        documents_source: source(&service.documents_source),
        suspension_reasons: service
            .suspensions
            .iter()
            .map(|reason| v1::SuspensionReason {
                code: reason.code.clone(),
                name: text(&reason.name),
                longest: reason.longest.as_ref().map(term),
                source: source(&reason.source),
            })
            .collect(),
        storage: service
            .storage
            .as_ref()
            .map(|storage| v1::Storage { term: Some(term(&storage.term)), source: source(&storage.source) }),
        short_name: short_name(service),
        parent: details.parent.clone(),
        synonyms: details.synonyms.clone(),
        situations: details.situations.clone(),
        registry_ids: details.registry_ids.clone(),
        offices: details.offices.clone(),
        department: details.department.clone(),
        fee: details.fee.as_ref().map(fee),
        acceptance_grounds: grounds(&details.acceptance_grounds),
        refusal_grounds: grounds(&details.refusal_grounds),
        transfer: details.transfer.as_ref().map(term),
        route: to_wire(&details.route),
        roles: roles.collect(),
        edition: details.edition,
        in_force_from: date_text(details.in_force_from),
        has_form: details.form.is_some(),
        rules: details.rules.iter().cloned().map(rule).collect(),
        questions: details.questions.iter().cloned().map(question).collect(),
        signed_decision: Some(details.signed_decision),
        electronic_result: Some(details.electronic_result),
        result_kinds: Some(details.result_kinds.clone()),
    }
}

pub fn calendar(calendar: &Calendar, working_days: u32) -> v1::Calendar {
    v1::Calendar {
        year: i32::from(calendar.year),
        region: calendar.region.clone(),
        holidays: calendar
            .holidays
            .iter()
            .map(|holiday| v1::Holiday { date: holiday.date.to_string(), name: holiday.name.clone() })
            .collect(),
        moved: calendar
            .moved
            .iter()
            .map(|moved| v1::MovedDay { from: moved.from.to_string(), to: moved.to.to_string() })
            .collect(),
        short_days: calendar.short.iter().map(|date| date.to_string()).collect(),
        working_days,
        source: source(&calendar.source),
        provisional: calendar.provisional.clone().unwrap_or_default(),
    }
}

/// Returns the service as the text of a catalogue file.
pub fn export(edition: &Service, catalogue: &Catalogue, form: &Form) -> Result<String, Failure> {
    okno_client::catalogue::export(
        &service(edition, catalogue),
        Some(form).filter(|form| !form.fields.is_empty()),
    )
    .map_err(|error| Failure::Internal { detail: format!("the form cannot be written as TOML: {error}") })
}
#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use okno_client::catalogue::{compare, of_authority, of_calendar, of_definition, of_file, records};
    use okno_domain::catalogue::{Load, SourceFile, files};
    use okno_ops::embedded;

    pub fn shipped() -> (Load, Catalogue) {
        let shipped = embedded::catalogue_files();
        let sources: Vec<_> = shipped.iter().map(|file| SourceFile::new(&file.path, &file.text)).collect();
        let load = files::read(&sources, &Catalogue::default()).expect("the shipped files are good");
        let catalogue = Catalogue::of(&load).expect("they load");
        (load, catalogue)
    }

    pub fn form_json(load: &Load, service: &Service) -> String {
        let form = service.details.form.as_ref().map(|form| load.forms[&form.sha256].0.clone());
        String::from_utf8(form.unwrap_or_default()).expect("JSON")
    }

    /// `oknoctl catalogue load` compares API responses with files to detect a region's own records. The
    /// shipped records must show no difference.
    #[test]
    fn shipped_records_are_returned_as_in_their_files() {
        let (load, catalogue) = shipped();
        let mut seen = 0;
        for (kind, record) in
            embedded::catalogue_files().iter().flat_map(|file| records(&file.text).expect("TOML"))
        {
            let file = of_file(kind, &record);
            let code = file.get("code").map_or("", String::as_str);
            let served = match kind {
                "service" => {
                    let loaded = catalogue.service(code).expect("loaded");
                    of_definition(&service(loaded, &catalogue), &form_json(&load, loaded))
                }
                "authority" => of_authority(&authority(catalogue.authority(code).expect("loaded"))),
                _ => {
                    let year = file["year"].parse().expect("a year");
                    let loaded = catalogue.calendar(year, "").expect("loaded");
                    of_calendar(&calendar(loaded, 0))
                }
            };
            assert_eq!(compare(&served, &file), [], "{kind} {code}");
            seen += 1;
        }
        assert!(seen > 20, "{seen} records");
    }

    #[test]
    fn an_exported_service_loads_back_unchanged() {
        use okno_domain::catalogue::{FeePayee, InSet, Storage, Term};
        let (load, catalogue) = shipped();
        let mut full = Service::clone(catalogue.service("rosreestr.rights.sale").unwrap());
        full.name = okno_domain::catalogue::Text {
            ru: "«Кавычки» \"двойные\" 'и' \\ <b>".into(),
            en: String::new(),
        };
        full.documents[0].set = InSet::WithScan;
        full.suspensions[0].longest = Some(Term::calendar(90));
        full.storage = Some(Storage { term: Term::calendar(45), source: full.source.clone() });
        full.source.act.clear();
        let details = &mut full.details;
        details.in_force_from = Some(jiff::civil::date(2027, 4, 1));
        (details.registry_ids, details.offices) = (vec!["100".into(), "200".into()], vec!["north".into()]);
        details.department = "Учебный отдел".into();
        let digits = |count| "0".repeat(count);
        details.fee.as_mut().unwrap().payee = Some(FeePayee {
            name: "Учебная казна".into(),
            inn: "0000000018".into(),
            kpp: digits(9),
            account: digits(20),
            bank: "Учебный банк".into(),
            bik: digits(9),
            bank_account: digits(20),
            kbk: digits(20),
            oktmo: digits(8),
        });
        let mut two_lines = Form::parse(r#"{"fields": [{"name": "area", "label": "Площадь"}]}"#).unwrap();
        two_lines.fields[0].hint = "Первая строка\nвторая".into();

        let form_of = |service: &Service| Form::parse(&form_json(&load, service)).unwrap();
        let shipped = load.services.iter().map(|service| (Service::clone(service), form_of(service)));
        for (mut service, form) in shipped.chain([(full, two_lines)]) {
            service.details.edition = 0;
            let authority = catalogue.authority(&service.authority);
            let text = export(&service, &catalogue, &form).unwrap();
            let read = files::read(&[SourceFile::new("exported.toml", &text)], &catalogue);
            let read = read.unwrap_or_else(|problems| panic!("{problems:?}{text}"));
            let mut expected = Load::default();
            expected.add_service(service, &form);
            expected.authorities.extend(authority.cloned().map(std::sync::Arc::new));
            assert_eq!(read, expected, "{text}");
        }
    }
}
