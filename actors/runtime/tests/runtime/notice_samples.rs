//! A sample of each record stored for notices to applicants, for the golden files.

use crate::{
    channel_samples::{Sample, Samples},
    node::START_MS,
};
use okno_domain::{
    case::{
        Event, Part,
        notices::{Addresses, Choice, DeliveryReport, DropReason, Notice, NoticeStatus, Noticed},
    },
    catalogue,
    entity::{EntityRef, Kind, Principal},
    exchange::{BodyRef, Content, Outcome},
    level,
    notice::{Method, Occasion, Rules},
};
use okno_runtime::codec::{self, RecordKind};
use okno_storage::commit::Record;
use std::sync::Arc;

const RULES: &str = "format = 1\n[mail]\nchannel = 'mail'\n[sms]\nchannel = 'sms'\nquiet = '21:00-09:00'\n\
    [on.ready]\nsubject = 'Готово'\nmail = '{{ name }}'\nsms = '{{ number }}'";

pub fn add(to: &mut impl Samples) {
    let rules = catalogue::Part::Notices(Arc::new(Rules::read(RULES).expect("good rules")));
    to.add(Sample::CataloguePart, &rules);
    to.add(Sample::CatalogueEvent, &catalogue::Event::Put(rules));

    let choice = Arc::new(Choice {
        number: 2,
        to: Addresses {
            email: "anna@example.test".into(),
            phone: "+79000000001".into(),
            call: String::new(),
            party: 0,
        },
        at_ms: START_MS,
        by: Principal { kind: "portal".into(), id: "region".into() },
        owners: Vec::new(),
    });
    to.add(Sample::CasePart, &Part::Choice(choice.clone()));
    to.add(Sample::CaseEvent, &Event::NoticesChosen(choice));

    let fates = [
        NoticeStatus::Waiting { until_ms: START_MS + 1 },
        NoticeStatus::Sending,
        NoticeStatus::Recalled(DropReason::Outdated),
        NoticeStatus::Sent,
        NoticeStatus::Failed(Outcome::Expired),
        NoticeStatus::Dropped(DropReason::ChoiceChanged),
        NoticeStatus::Dropped(DropReason::RulesChanged),
    ];
    let holder = EntityRef { kind: Kind::Channel, id: "sms".into() };
    let body = |number| BodyRef::of(&holder, number, &Content(b"{}".to_vec()));
    let each = (1..)
        .zip(Occasion::ALL.into_iter().filter(|occasion| *occasion < Occasion::Extended))
        .zip(fates.into_iter().cycle())
        .zip([Method::Mail, Method::Sms].into_iter().cycle());
    let notices = each.map(|(((number, occasion), fate), way)| Notice {
        number,
        occasion,
        about: 3,
        choice: 2,
        way,
        to: "+79000000001".into(),
        made_ms: START_MS,
        fate,
        since_ms: START_MS + 2,
        trouble: "HTTP 503".into(),
        channel: "sms".into(),
        order: (number == 1).then(|| body(4)),
        answer: (number == 1).then(|| body(5)),
        others: (number == 1).then(|| body(6)).into_iter().collect(),
        forgotten: number == 2,
        report: DeliveryReport::Untracked,
    });
    let notices: Vec<_> = notices.map(Arc::new).collect();
    to.add(Sample::CasePart, &Part::Notice(notices[0].clone()));
    // The contents of `orders` are not written to the journal.
    let orders = vec![(4, Some(Content(b"{}".to_vec())))];
    to.add(Sample::CaseEvent, &Event::Noticed(Box::new(Noticed { notices, orders })));
}

/// Returns a notice with each delivery report.
pub fn report_records() -> [Record; 4] {
    use DeliveryReport::{Delivered, Pending, Undelivered, Unknown};
    [Pending { passed: 2 }, Delivered, Undelivered, Unknown].map(|report| {
        let notice = Notice {
            number: 1,
            occasion: Occasion::Ready,
            about: 3,
            choice: 2,
            way: Method::Sms,
            to: "+79000000001".into(),
            made_ms: START_MS,
            fate: NoticeStatus::Sent,
            since_ms: START_MS + 2,
            trouble: String::new(),
            channel: "sms".into(),
            order: None,
            answer: None,
            others: Vec::new(),
            forgotten: false,
            report,
        };
        let part = Part::Notice(Arc::new(notice));
        codec::encode_at(RecordKind::Part(Kind::Case), level::DELIVERY_REPORTS, &part).expect("of this level")
    })
}
