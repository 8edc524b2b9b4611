//! Converts the definitions of services from protobuf, and normalizes what people typed into them.

use crate::wire::WireEnum;
use jiff::civil::Date;
use okno_application::{Form, rules::Rule};
use okno_domain::{
    catalogue::{
        Authority, Catalogue, DayKind, DocumentForm, DocumentKind, DocumentNeed, Expected, Fee, FeeExemption,
        FeePayee, Ground, InSet, PartyRole, Publication, ReceiverKind, Route, Service, ServiceDetails,
        ServiceProblem, Source, Storage, SuspensionReason, Term, Text, form_problem,
    },
    typed,
};
use okno_proto::v1;
use std::sync::Arc;

/// A converted definition. The domain has not checked it yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Definition {
    /// The service. It does not refer to `form` until a load adds both.
    pub service: Service,
    pub form: Form,
    /// The authority to add, if the catalogue lacks it and the definition names it.
    pub authority: Option<Authority>,
    /// The values that could not be read. Each is replaced with a valid one, so that the rest can be checked.
    pub problems: Vec<ServiceProblem>,
}

/// Converts a definition. `today` dates the sources that have no date.
pub fn definition_from(definition: &v1::ServiceDefinition, catalogue: &Catalogue, today: Date) -> Definition {
    let empty = v1::Service::default();
    let wire = definition.service.as_ref().unwrap_or(&empty);
    let code = code(&wire.code);
    // An undated source keeps its date, so that publishing the same definition later changes nothing.
    let undated = catalogue.service(&code).map_or(today, |latest| latest.source.checked);
    let mut reader = Reader { code, today, undated, problems: Vec::new() };
    let mut service = reader.service(wire);
    let form = Form::parse(&definition.form_json).unwrap_or_else(|problems| {
        for (field, message) in problems.iter().map(form_problem) {
            reader.problem(&field, &message.ru, &message.en);
        }
        Form::default()
    });
    if let Some(latest) =
        catalogue.service(&service.code).filter(|_| wire.rules.is_empty() && !definition.rules_stated)
    {
        service.inherit_rules(&latest.details.rules, &form);
    }
    if let Some(latest) = catalogue.service(&service.code).map(|latest| &latest.details) {
        let details = &mut service.details;
        details.signed_decision =
            wire.signed_decision.unwrap_or(latest.signed_decision && latest.route == details.route);
        details.electronic_result = wire.electronic_result.unwrap_or(latest.electronic_result);
        if wire.result_kinds.is_none() && latest.route == details.route {
            details.result_kinds.clone_from(&latest.result_kinds);
        }
    }
    let is_new = catalogue.authority(&service.authority).is_none();
    let authority = wire.authority.as_ref().filter(|_| is_new).and_then(|authority| {
        let (name, short) = (text(authority.name.as_ref()), text(authority.short_name.as_ref()));
        let short = if short.ru.is_empty() { name.clone() } else { short };
        (!name.ru.is_empty()).then(|| Authority {
            code: service.authority.clone(),
            name,
            short,
            agreement: None,
            registry_id: authority.registry_id.trim().to_owned(),
        })
    });
    Definition { service, form, authority, problems: reader.problems }
}

/// Converts the definitions of a request, and returns the problems of the values that could not be read.
pub fn publication_from(
    definitions: &[v1::ServiceDefinition],
    catalogue: &Catalogue,
    today: Date,
) -> (Publication, Vec<ServiceProblem>) {
    let (mut publication, mut all) = (Publication::default(), Vec::new());
    for wire in definitions {
        let Definition { service, form, authority, problems } = definition_from(wire, catalogue, today);
        let expected =
            if wire.create { Some(Expected::Absent) } else { wire.seen_edition.map(Expected::Edition) };
        publication.expected.extend(expected.map(|expected| (service.code.clone(), expected)));
        let load = &mut publication.load;
        if let Some(authority) =
            authority.filter(|new| load.authorities.iter().all(|one| one.code != new.code))
        {
            load.authorities.push(Arc::new(authority));
        }
        load.add_service(service, &form);
        all.extend(problems);
    }
    (publication, all)
}

/// Trims a text, and joins the lines of one that was pasted from a document.
fn line(text: &str) -> String {
    if text.contains(['\n', '\r', '\t']) {
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    } else {
        text.trim().to_owned()
    }
}

fn code(text: &str) -> String {
    typed::code(text.trim())
}

/// Converts each item of a list, and drops the empty and the repeated ones.
fn distinct(items: &[String], convert: fn(&str) -> String) -> Vec<String> {
    let mut seen = std::collections::BTreeSet::new();
    items
        .iter()
        .map(|item| convert(item))
        .filter(|item| !item.is_empty() && seen.insert(item.clone()))
        .collect()
}

fn text(text: Option<&v1::Text>) -> Text {
    text.map_or_else(Text::default, |text| Text { ru: line(&text.ru), en: line(&text.en) })
}

fn grounds(grounds: &[v1::Ground]) -> Vec<Ground> {
    grounds
        .iter()
        .map(|ground| Ground { code: code(&ground.code), name: text(ground.name.as_ref()) })
        .collect()
}

fn rule(rule: &v1::ServiceRule) -> Rule {
    let Text { ru: name, en: name_en } = text(rule.name.as_ref());
    Rule {
        code: code(&rule.code),
        name,
        name_en,
        when: distinct(&rule.when, line),
        require: distinct(&rule.require, code),
        waive: distinct(&rule.waive, code),
        fee_kopecks: rule.fee_kopecks,
        payer: code(&rule.payer),
        requests: distinct(&rule.requests, code),
        collect: line(&rule.collect),
    }
}

fn fee(fee: &v1::Fee) -> Fee {
    let exemption = |one: &v1::FeeExemption| FeeExemption {
        code: code(&one.code),
        name: text(one.name.as_ref()),
        kopecks: one.kopecks,
    };
    let number = |text: &str| typed::digits(text.trim());
    let payee = fee.payee.as_ref().map(|payee| FeePayee {
        name: line(&payee.name),
        inn: number(&payee.inn),
        kpp: number(&payee.kpp),
        account: number(&payee.account),
        bank: line(&payee.bank),
        bik: number(&payee.bik),
        bank_account: number(&payee.bank_account),
        kbk: number(&payee.kbk),
        oktmo: number(&payee.oktmo),
    });
    Fee {
        name: text(fee.name.as_ref()),
        kopecks: fee.kopecks,
        legal_entity_kopecks: fee.legal_entity_kopecks,
        assessed_above: fee.assessed_above,
        exemptions: fee.exemptions.iter().map(exemption).collect(),
        payee: payee.filter(|payee| *payee != FeePayee::default()),
    }
}

/// Converts one service and collects its problems.
struct Reader {
    code: String,
    today: Date,
    /// The date of an unverified source that states none.
    undated: Date,
    problems: Vec<ServiceProblem>,
}

impl Reader {
    fn problem(&mut self, field: &str, ru: &str, en: &str) {
        let message = Text { ru: ru.to_owned(), en: en.to_owned() };
        self.problems.push(ServiceProblem { service: self.code.clone(), field: field.to_owned(), message });
    }

    fn not_chosen(&mut self, field: &str) {
        self.problem(field, "Выберите одно из значений", "Choose one of the values");
    }

    fn choice<T: WireEnum>(&mut self, field: &str, fallback: T, number: i32) -> T {
        T::from_number(number).unwrap_or_else(|| {
            self.not_chosen(field);
            fallback
        })
    }

    fn date(&mut self, field: &str, text: &str) -> Option<Date> {
        let text = text.trim();
        let date = text.parse().ok().or_else(|| typed::date(text));
        if date.is_none() && !text.is_empty() {
            self.problem(field, "Укажите дату в виде 01.03.2027", "Give a date such as 2027-03-01");
        }
        date
    }

    fn term(&mut self, field: &str, term: &v1::Term) -> Term {
        // The domain refuses a term that is too long.
        let days = u16::try_from(term.days).unwrap_or(u16::MAX);
        Term { days, kind: self.choice(&format!("{field}.kind"), DayKind::Working, term.kind) }
    }

    fn required_term(&mut self, field: &str, term: Option<&v1::Term>) -> Term {
        let Some(term) = term else {
            self.problem(field, "Укажите срок", "Give the term");
            return Term::working(1);
        };
        self.term(field, term)
    }

    fn source(&mut self, field: &str, source: Option<&v1::Source>) -> Source {
        let source = source.cloned().unwrap_or_default();
        let checked = self.date(&format!("{field}.checked_on"), &source.checked_on);
        Source {
            act: line(&source.act),
            clause: line(&source.clause),
            checked: checked.unwrap_or(if source.verified { self.today } else { self.undated }),
            against: line(&source.against),
            verified: source.verified,
        }
    }

    fn document(&mut self, field: &str, document: &v1::DocumentKind) -> DocumentKind {
        let sets = [InSet::AsNeeded, InSet::Required, InSet::WithScan, InSet::Never];
        let set = sets.into_iter().find(|set| set.name() == document.set);
        if set.is_none() {
            self.not_chosen(&format!("{field}.set"));
        }
        DocumentKind {
            code: code(&document.code),
            name: text(document.name.as_ref()),
            need: self.choice(&format!("{field}.need"), DocumentNeed::Required, document.need),
            form: self.choice(
                &format!("{field}.presentation"),
                DocumentForm::Original,
                document.presentation,
            ),
            set: set.unwrap_or_default(),
        }
    }

    fn suspension(&mut self, field: &str, reason: &v1::SuspensionReason) -> SuspensionReason {
        SuspensionReason {
            code: code(&reason.code),
            name: text(reason.name.as_ref()),
            longest: reason.longest.as_ref().map(|term| self.term(&format!("{field}.longest"), term)),
            source: self.source(&format!("{field}.source"), reason.source.as_ref()),
        }
    }

    fn details(&mut self, service: &v1::Service) -> ServiceDetails {
        let role = |role: &v1::PartyRole| PartyRole {
            code: code(&role.code),
            name: text(role.name.as_ref()),
            min: role.min,
            max: role.max,
        };
        let returned = service.documents.iter().filter(|document| document.returned);
        let unspecified = service.route == i32::from(v1::Route::Unspecified);
        ServiceDetails {
            edition: 0,
            in_force_from: self.date("in_force_from", &service.in_force_from),
            short_name: text(service.short_name.as_ref()),
            parent: code(&service.parent),
            synonyms: distinct(&service.synonyms, line),
            situations: distinct(&service.situations, code),
            registry_ids: distinct(&service.registry_ids, line),
            offices: distinct(&service.offices, code),
            department: line(&service.department),
            route: if unspecified {
                Route::Authority
            } else {
                self.choice("route", Route::Authority, service.route)
            },
            roles: service.roles.iter().map(role).collect(),
            fee: service.fee.as_ref().map(fee),
            acceptance_grounds: grounds(&service.acceptance_grounds),
            refusal_grounds: grounds(&service.refusal_grounds),
            transfer: service.transfer.as_ref().map(|term| self.term("transfer", term)),
            returned_documents: returned.map(|document| code(&document.code)).collect(),
            form: None,
            rules: service.rules.iter().map(rule).collect(),
            questions: Vec::new(),
            signed_decision: service.signed_decision(),
            electronic_result: service.electronic_result(),
            result_kinds: service.result_kinds().trim().to_owned(),
        }
    }

    fn service(&mut self, service: &v1::Service) -> Service {
        let (documents, reasons) = (service.documents.iter(), service.suspension_reasons.iter());
        Service {
            code: self.code.clone(),
            name: text(service.name.as_ref()),
            authority: service.authority.as_ref().map(|authority| code(&authority.code)).unwrap_or_default(),
            group: typed::ticket(&service.ticket_group),
            active: service.active,
            execution: self.required_term("execution", service.execution.as_ref()),
            delivery: service.delivery.as_ref().map_or(Term::working(0), |term| self.term("delivery", term)),
            source: self.source("source", service.source.as_ref()),
            delivery_source: self.source("delivery_source", service.delivery_source.as_ref()),
            receivers: service
                .receivers
                .iter()
                .map(|kind| self.choice("receivers", ReceiverKind::Person, *kind))
                .collect(),
            representative: service.representative,
            documents: documents
                .enumerate()
                .map(|(n, one)| self.document(&format!("documents.{n}"), one))
                .collect(),
            documents_source: self.source("documents_source", service.documents_source.as_ref()),
            suspensions: reasons
                .enumerate()
                .map(|(n, one)| self.suspension(&format!("suspension_reasons.{n}"), one))
                .collect(),
            storage: service.storage.as_ref().map(|storage| Storage {
                term: self.required_term("storage.term", storage.term.as_ref()),
                source: self.source("storage.source", storage.source.as_ref()),
            }),
            details: self.details(service),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::features::catalogue::convert::{self, tests::shipped};
    use jiff::civil::date;
    use okno_domain::directory::Directory;

    /// Noon on 1 March 2027 in Moscow.
    const NOW_MS: i64 = 1_803_891_600_000;
    const TODAY: Date = date(2027, 3, 1);

    #[test]
    fn a_service_that_is_read_and_published_again_is_unchanged() {
        let (load, catalogue) = shipped();
        let definition = |service: &Service| v1::ServiceDefinition {
            service: Some(convert::service(service, &catalogue)),
            form_json: convert::tests::form_json(&load, service),
            ..Default::default()
        };
        let definitions: Vec<_> = catalogue.services().map(definition).collect();
        let (publication, problems) = publication_from(&definitions, &catalogue, TODAY);
        assert_eq!((problems, publication.load.services.len()), (Vec::new(), load.services.len()));
        assert_eq!(catalogue.review(&publication, &Directory::default(), NOW_MS), Default::default());
    }

    #[test]
    fn typed_values_are_normalized_and_unreadable_ones_are_named() {
        let name = |ru: &str| Some(v1::Text { ru: ru.to_owned(), en: String::new() });
        let service = v1::Service {
            code: " city.tree ".into(),
            name: name("Разрешение\r\nна  вырубку "),
            authority: Some(v1::Authority {
                code: "city".into(),
                name: name("Исполком"),
                ..Default::default()
            }),
            synonyms: vec!["спил".into(), " ".into(), "спил ".into()],
            in_force_from: "31.02.2027".into(),
            documents: vec![v1::DocumentKind {
                need: v1::DocumentNeed::Required.into(),
                ..Default::default()
            }],
            ..Default::default()
        };
        let wire =
            v1::ServiceDefinition { service: Some(service), form_json: "{".into(), ..Default::default() };
        let read = definition_from(&wire, &Catalogue::default(), TODAY);
        assert_eq!(
            (read.service.code.as_str(), read.service.name.ru.as_str()),
            ("city.tree", "Разрешение на вырубку")
        );
        assert_eq!(read.service.details.synonyms, ["спил"]);
        assert_eq!((read.service.source.checked, read.service.source.verified), (TODAY, false));
        assert_eq!(read.authority.map(|authority| authority.short.ru).as_deref(), Some("Исполком"));
        let fields: Vec<_> = read.problems.iter().map(|problem| problem.field.as_str()).collect();
        assert_eq!(fields, ["execution", "documents.0.presentation", "in_force_from", "form"]);
    }
}
