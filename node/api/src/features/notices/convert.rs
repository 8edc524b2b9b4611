//! Converts a case's notices to protobuf and to texts for its history, and tests the region's notice
//! templates with example data.

use crate::{
    event_text::{EventText, event_text},
    failure::{Failure, Language},
    features::channels,
    wire::timestamp,
};
use okno_domain::{
    case::notices::{Choice, Notice, NoticeStatus, Noticed},
    entity::Refusal,
    exchange::BodyRef,
    notice::{self, Method, Occasion, Rules},
    refusal::{NOTICE_RULES_INVALID, refuse},
};
use okno_proto::v1;
use serde::Deserialize;
use std::collections::BTreeMap;

/// The maximum number of characters in an SMS: ten segments in Russian, which is the mobile operators' limit.
const SMS_MAX: usize = 670;
const EXAMPLE_CODE: &str = "052916";
/// The template variables of a fictional case: name, value, and whether the value may be empty in a real
/// case.
const EXAMPLE: [(&str, &str, bool); 13] = [
    ("number", "42000000017", true),
    ("office", "МФЦ на Тихой", false),
    ("address", "г. Примерск, ул. Тихая, д. 1", true),
    ("deadline", "16.03.2026", true),
    ("until", "15.04.2026", true),
    ("name", "Образцова Анна Вымысловна", false),
    ("service", "Выдача примерной справки", false),
    ("reason", "не хватает примерного документа", true),
    ("refusal", "да", true),
    ("code", EXAMPLE_CODE, false),
    ("day", "16.03.2026", false),
    ("time", "10:30", false),
    ("link", "https://mfc.example/public/booking/tikhaya.0123456789abcdef.0123456789abcdef01234567", true),
];

/// The subject and text that a connector reports after sending a notice. Both are empty if it does not report
/// them.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct SentText {
    subject: String,
    text: String,
}

/// Returns all message bodies that were exchanged for a notice.
pub fn bodies(notice: &Notice) -> impl Iterator<Item = &BodyRef> {
    notice.order.iter().chain(&notice.answer).chain(&notice.others)
}

pub fn contact_methods(rules: Option<&Rules>) -> Vec<String> {
    rules.into_iter().flat_map(Rules::methods).map(|way| way.name().to_owned()).collect()
}

pub fn choice(case: &okno_domain::case::Case, choice: &Choice) -> v1::NoticeChoice {
    v1::NoticeChoice {
        email: choice.to.email.clone(),
        phone: choice.to.phone.clone(),
        call: choice.to.call.clone(),
        party_id: choice.to.party,
        silenced: case.silenced(choice).into_iter().map(str::to_owned).collect(),
        chosen_at: timestamp(choice.at_ms),
        chosen_by: format!("{}/{}", choice.by.kind, choice.by.id),
    }
}

pub fn notice(case: &str, notice: &Notice, words: SentText) -> v1::CaseNotice {
    let (why, detail) = match &notice.fate {
        NoticeStatus::Failed(outcome) if !outcome.reason().is_empty() => (outcome.name(), outcome.reason()),
        NoticeStatus::Failed(outcome) => (outcome.name(), notice.trouble.as_str()),
        NoticeStatus::Dropped(why) => (why.name(), notice.trouble.as_str()),
        NoticeStatus::Waiting { .. }
        | NoticeStatus::Sending
        | NoticeStatus::Recalled(_)
        | NoticeStatus::Sent => ("", notice.trouble.as_str()),
    };
    v1::CaseNotice {
        number: notice.number,
        occasion: notice.occasion.name().to_owned(),
        way: notice.way.name().to_owned(),
        to: notice.to.clone(),
        made_at: timestamp(notice.made_ms),
        state: notice.fate.name().to_owned(),
        state_since: timestamp(notice.since_ms),
        waits_until: if let NoticeStatus::Waiting { until_ms } = notice.fate {
            timestamp(until_ms)
        } else {
            None
        },
        why: why.to_owned(),
        detail: detail.to_owned(),
        subject: words.subject,
        text: words.text,
        forgotten: notice.forgotten,
        delivery: notice.report.name().to_owned(),
        channel: notice.channel.clone(),
        message_id: notice
            .order
            .as_ref()
            .map(|_| notice::message_id(case, notice.number))
            .unwrap_or_default(),
        bodies: bodies(notice).map(channels::convert::body).collect(),
    }
}

/// Renders every e-mail and SMS template twice: with all variables, and with the optional ones empty. Blocks
/// for a few milliseconds per template.
pub fn examples(rules: &Rules) -> Result<Vec<v1::NoticeExample>, Failure> {
    let mut faults = BTreeMap::new();
    let mut examples = Vec::new();
    for template in rules.templates.iter().filter(|template| template.way != Method::Call) {
        let (occasion, way) = (template.occasion.name(), template.way);
        let mut filled = |key: &str, source: &str| {
            let checked = fill(source, template, true).and_then(|_| fill(source, template, false));
            checked.unwrap_or_else(|fault| {
                faults.insert(format!("on.{occasion}.{key}"), fault);
                String::new()
            })
        };
        let subject = if way == Method::Mail { filled("subject", &template.subject) } else { String::new() };
        let text = filled(way.name(), &template.text);
        examples.push(v1::NoticeExample { occasion: occasion.into(), way: way.name().into(), subject, text });
    }
    if faults.is_empty() {
        Ok(examples)
    } else {
        Err(Failure::Refused(Refusal { details: faults, ..refuse(NOTICE_RULES_INVALID) }))
    }
}

fn fill(source: &str, template: &notice::Template, sparse: bool) -> Result<String, String> {
    let (way, names) = (template.way, template.occasion.facts(template.way));
    let facts = EXAMPLE.into_iter().filter(|(name, ..)| names.contains(name));
    let facts = facts.map(|(name, text, optional)| (name, if sparse && optional { "" } else { text }));
    let text = okno_templates::render_text(source, &facts.collect::<BTreeMap<_, _>>())
        .map_err(|error| format!("{error}; its facts are {}", names.join(", ")))?;
    match text.trim() {
        "" if !sparse => Err("a template that gives some text".to_owned()),
        text if way == Method::Sms && text.chars().count() > SMS_MAX => {
            Err(format!("at most {SMS_MAX} characters once it is filled"))
        }
        // Without the code, no new visitor could book.
        text if template.occasion == Occasion::BookingCode && !text.contains(EXAMPLE_CODE) => {
            Err("a text with {{ code }}".to_owned())
        }
        text => Ok(text.to_owned()),
    }
}

/// Describes the applicant's choice of notices for the case's history. The text omits the addresses, which
/// are stored in the case.
pub(crate) fn describe_choice(choice: &Choice, language: Language) -> EventText {
    let chosen: Vec<_> = Method::ALL.into_iter().filter(|way| choice.to.of(*way).is_some()).collect();
    let words = |way: &Method| match way {
        Method::Mail => ("письма", "mail"),
        Method::Sms => ("СМС", "text message"),
        Method::Call => ("звонки", "telephone"),
    };
    let (russian, english): (Vec<_>, Vec<_>) = chosen.iter().map(words).unzip();
    let (russian, english) = if chosen.is_empty() {
        ("Заявитель отказался от уведомлений".to_owned(), "no notices are wanted".to_owned())
    } else {
        (
            format!("Заявитель выбрал уведомления: {}", russian.join(" и ")),
            format!("notices by {}", english.join(" and ")),
        )
    };
    let contact_methods = chosen.iter().map(|way| way.name()).collect::<Vec<_>>().join(" ");
    event_text("notices_chosen", language, russian, english, [("ways", contact_methods)])
}

pub(crate) fn describe(noticed: &Noticed, language: Language) -> EventText {
    let each = |show: fn(&Notice) -> String| {
        noticed.notices.iter().map(|notice| show(notice)).collect::<Vec<_>>().join("; ")
    };
    let (russian, english) = if noticed.notices.is_empty() {
        ("Уведомления заявителю проверены", "notices to the applicant were looked over")
    } else {
        ("Уведомления заявителю", "notices to the applicant")
    };
    let facts = [
        ("numbers", each(|notice| notice.number.to_string())),
        ("occasions", each(|notice| notice.occasion.name().to_owned())),
        ("ways", each(|notice| notice.way.name().to_owned())),
        ("states", each(|notice| notice.fate.name().to_owned())),
    ];
    event_text("noticed", language, russian.into(), english.into(), facts)
}
