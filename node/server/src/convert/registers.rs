//! Registers, complaints, ways of requests and guides: between the wire and the domain.

use super::{Converted, actor, date_opt, date_text, timestamp};
use crate::failure::Failure;
use okno_domain::{
    case::ways::{Means, Way},
    catalogue::Deadline,
    complaint::{Complaint, Ground, Outcome, Standing},
    entry::{Entry, Value},
    guide::{Article, ArticleKind, Guide},
    register::{Column, Definition, Source, ValueKind},
    typed,
};
use okno_proto::v1;
use std::collections::BTreeMap;

const KINDS: [(v1::ColumnKind, ValueKind); 4] = [
    (v1::ColumnKind::Text, ValueKind::Text),
    (v1::ColumnKind::Unspecified, ValueKind::Text),
    (v1::ColumnKind::Date, ValueKind::Date),
    (v1::ColumnKind::Number, ValueKind::Number),
];

const SOURCES: [(v1::ColumnSource, Source); 11] = [
    (v1::ColumnSource::Unspecified, Source::Hand),
    (v1::ColumnSource::Service, Source::Service),
    (v1::ColumnSource::Office, Source::Office),
    (v1::ColumnSource::ResultDate, Source::ResultDate),
    (v1::ColumnSource::ResultReference, Source::ResultReference),
    (v1::ColumnSource::ResultNote, Source::ResultNote),
    (v1::ColumnSource::CaseNumber, Source::CaseNumber),
    (v1::ColumnSource::ApplicantName, Source::ApplicantName),
    (v1::ColumnSource::ApplicantInn, Source::ApplicantInn),
    (v1::ColumnSource::ApplicantSnils, Source::ApplicantSnils),
    (v1::ColumnSource::ApplicantAddress, Source::ApplicantAddress),
];

const GROUNDS: [(v1::ComplaintGround, Ground); 11] = [
    (v1::ComplaintGround::RegistrationLate, Ground::RegistrationLate),
    (v1::ComplaintGround::ServiceLate, Ground::ServiceLate),
    (v1::ComplaintGround::ExtraDocuments, Ground::ExtraDocuments),
    (v1::ComplaintGround::DocumentsRefused, Ground::DocumentsRefused),
    (v1::ComplaintGround::ServiceRefused, Ground::ServiceRefused),
    (v1::ComplaintGround::ExtraPayment, Ground::ExtraPayment),
    (v1::ComplaintGround::CorrectionRefused, Ground::CorrectionRefused),
    (v1::ComplaintGround::IssueWrong, Ground::IssueWrong),
    (v1::ComplaintGround::Suspended, Ground::Suspended),
    (v1::ComplaintGround::NewDemands, Ground::NewDemands),
    (v1::ComplaintGround::Other, Ground::Other),
];

const MEANS: [(v1::RequestMeans, Means); 5] = [
    (v1::RequestMeans::Letter, Means::Letter),
    (v1::RequestMeans::Telephone, Means::Telephone),
    (v1::RequestMeans::Courier, Means::Courier),
    (v1::RequestMeans::Email, Means::Email),
    (v1::RequestMeans::Fax, Means::Fax),
];

fn one_of(path: &str) -> Failure {
    Failure::field(path, "выберите одно из значений", "expected one of the values that the contract names")
}

fn from_wire<W: Copy + Into<i32>, D: Copy>(path: &str, pairs: &[(W, D)], number: i32) -> Converted<D> {
    pairs.iter().find(|(wire, _)| (*wire).into() == number).map(|(_, own)| *own).ok_or_else(|| one_of(path))
}

fn to_wire<W: Copy + Into<i32>, D: PartialEq>(pairs: &[(W, D)], value: &D) -> i32 {
    pairs.iter().find(|(_, own)| own == value).map_or(0, |(wire, _)| (*wire).into())
}

pub fn definition_from(register: v1::Register) -> Converted<Definition> {
    let column = |(place, column): (usize, v1::RegisterColumn)| {
        let source = from_wire(&format!("columns[{place}].source"), &SOURCES, column.source)?;
        let kind = from_wire(&format!("columns[{place}].kind"), &KINDS, column.kind)?;
        Ok(Column {
            code: column.code.trim().to_owned(),
            name: typed::line(&column.name),
            // Whoever names no kind means the one that the source has.
            kind: if column.kind == 0 && source == Source::ResultDate { ValueKind::Date } else { kind },
            source,
            required: column.required,
            publish_personal: column.publish_personal,
        })
    };
    let mut services: Vec<_> = register.services.iter().map(|service| typed::code(service)).collect();
    services.sort();
    services.dedup();
    Ok(Definition {
        code: register.code.trim().to_owned(),
        name: typed::line(&register.name),
        public: register.public,
        closed: register.closed,
        columns: register.columns.into_iter().enumerate().map(column).collect::<Converted<_>>()?,
        services,
        revision: register.revision,
    })
}

/// `entries`: the last number that was given.
pub fn register(definition: &Definition, entries: u64) -> v1::Register {
    let column = |column: &Column| v1::RegisterColumn {
        code: column.code.clone(),
        name: column.name.clone(),
        kind: to_wire(&KINDS, &column.kind),
        source: to_wire(&SOURCES, &column.source),
        required: column.required,
        publish_personal: column.publish_personal,
    };
    v1::Register {
        code: definition.code.clone(),
        name: definition.name.clone(),
        public: definition.public,
        closed: definition.closed,
        columns: definition.columns.iter().map(column).collect(),
        services: definition.services.clone(),
        revision: definition.revision,
        entries,
    }
}

pub fn values<'a>(values: impl IntoIterator<Item = &'a Value>) -> BTreeMap<String, String> {
    values.into_iter().map(|value| (value.column.clone(), value.text.clone())).collect()
}

/// An entry as the public sees it, with these of its values.
pub fn public_entry<'a>(entry: &Entry, shown: impl IntoIterator<Item = &'a Value>) -> v1::RegisterEntry {
    let head = entry.head();
    v1::RegisterEntry {
        number: head.number,
        values: values(shown),
        made_at: timestamp(head.made_ms),
        changed_at: timestamp(head.changed_ms),
        struck: head.struck.is_some(),
        revision: head.revision,
        ..Default::default()
    }
}

pub fn entry(entry: &Entry) -> v1::RegisterEntry {
    let head = entry.head();
    v1::RegisterEntry {
        struck_reason: head.struck.clone().unwrap_or_default(),
        office: head.content.office.clone(),
        case_id: head.content.case.clone(),
        ..public_entry(entry, &head.content.values)
    }
}

pub fn ground_from(number: i32) -> Converted<Ground> {
    from_wire("ground", &GROUNDS, number)
}

pub fn ground(ground: Ground) -> i32 {
    to_wire(&GROUNDS, &ground)
}

pub fn outcome_from(request: &v1::EndComplaintRequest) -> Converted<Outcome> {
    let to = typed::line(&request.forwarded_to);
    Ok(match request.outcome() {
        v1::ComplaintOutcome::Unspecified => return Err(one_of("outcome")),
        v1::ComplaintOutcome::Forwarded => Outcome::Forwarded { to },
        _ if !to.is_empty() => {
            let russian = "только для жалобы, направленной в другой орган";
            return Err(Failure::field("forwarded_to", russian, "only for a complaint that is forwarded"));
        }
        v1::ComplaintOutcome::Upheld => Outcome::Upheld,
        v1::ComplaintOutcome::PartlyUpheld => Outcome::PartlyUpheld,
        v1::ComplaintOutcome::Rejected => Outcome::Rejected,
        v1::ComplaintOutcome::Unanswered => Outcome::Unanswered,
    })
}

pub fn deadline(deadline: Deadline, passed: bool) -> v1::Deadline {
    let provisional = deadline.provisional.unwrap_or_default();
    v1::Deadline { date: deadline.date.to_string(), provisional, near: false, passed }
}

pub fn complaint(id: &str, complaint: &Complaint, standing: Standing) -> v1::Complaint {
    let Some(recorded) = &complaint.head().recorded else { return v1::Complaint::default() };
    let lodged = &recorded.lodged;
    let case = lodged.case.as_ref();
    let mut told = v1::Complaint {
        complaint_id: id.to_owned(),
        number: complaint.number(),
        office: lodged.office.clone(),
        complainant: lodged.complainant.clone(),
        contact: lodged.contact.clone(),
        ground: ground(lodged.ground),
        against: lodged.against.clone(),
        text: lodged.text.clone(),
        case_id: case.map(|case| case.id.clone()).unwrap_or_default(),
        case_number: case.and_then(|case| case.number).map(|number| number.to_string()).unwrap_or_default(),
        registered_on: recorded.on.to_string(),
        registered_by: actor(&recorded.by, "", ""),
        deadline: standing.deadline.map(|last| deadline(last, standing.overdue)),
        overdue: standing.overdue,
        ..Default::default()
    };
    if let Some(ended) = &complaint.head().ended {
        let outcome = match &ended.outcome {
            Outcome::Upheld => v1::ComplaintOutcome::Upheld,
            Outcome::PartlyUpheld => v1::ComplaintOutcome::PartlyUpheld,
            Outcome::Rejected => v1::ComplaintOutcome::Rejected,
            Outcome::Unanswered => v1::ComplaintOutcome::Unanswered,
            Outcome::Forwarded { to } => {
                told.forwarded_to.clone_from(to);
                v1::ComplaintOutcome::Forwarded
            }
        };
        told.outcome = outcome.into();
        told.answer.clone_from(&ended.answer);
        told.reference.clone_from(&ended.reference);
        told.ended_on = ended.on.to_string();
        told.end_recorded_at = timestamp(ended.at_ms);
        told.ended_by = actor(&ended.by, "", "");
    }
    told
}

pub fn way_from(way: Option<v1::RequestWay>) -> Converted<Way> {
    let way = way.unwrap_or_default();
    Ok(Way {
        means: from_wire("way.means", &MEANS, way.means)?,
        number: way.number.trim().to_owned(),
        person: typed::line(&way.person),
        phone: typed::phone(&way.phone),
        on: date_opt("way.day", &way.day)?,
    })
}

pub fn way(way: &Way) -> v1::RequestWay {
    v1::RequestWay {
        means: to_wire(&MEANS, &way.means),
        number: way.number.clone(),
        person: way.person.clone(),
        phone: way.phone.clone(),
        day: date_text(way.on),
    }
}

pub fn request(request: &okno_domain::case::InteragencyRequest) -> v1::InteragencyRequest {
    v1::InteragencyRequest {
        number: request.number,
        authority: request.authority.clone(),
        subject: request.subject.clone(),
        sent_at: timestamp(request.sent_ms),
        answered_at: request.answered_ms.and_then(timestamp),
        answer: request.answer.clone(),
        sent_by: request.ways.sent.as_deref().map(way),
        answered_by: request.ways.answered.as_deref().map(way),
    }
}

/// A guide with these of its articles, without its text.
pub fn guide(guide: &Guide, articles: Vec<Article<'_>>) -> v1::Guide {
    let article = |article: Article<'_>| {
        let kind = match article.kind {
            ArticleKind::Scheme => v1::ArticleKind::Scheme,
            ArticleKind::Checklist => v1::ArticleKind::Checklist,
            ArticleKind::Answer => v1::ArticleKind::Answer,
        };
        let lines = article.lines.into_iter().map(str::to_owned).collect();
        v1::GuideArticle { kind: kind.into(), title: article.title.to_owned(), lines }
    };
    v1::Guide {
        service: guide.service().to_owned(),
        text: String::new(),
        articles: articles.into_iter().map(article).collect(),
        revision: guide.head().revision,
        changed_at: timestamp(guide.head().changed_ms),
    }
}
