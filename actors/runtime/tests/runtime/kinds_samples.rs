//! A sample of each catalogue record about data kinds, for the golden files.

use crate::channel_samples::{Sample, Samples};
use okno_domain::{
    catalogue::{Event, Part, ReceiverKind, Text},
    kinds::{Choice, DataKind, Field, FieldType, KindsModule, Proposal, Scope},
};
use std::sync::Arc;

pub fn add(to: &mut impl Samples) {
    let text = || Text { ru: "Образец".into(), en: "Sample".into() };
    let scope = || Scope { services: vec!["paper".into()], receivers: vec![ReceiverKind::SoleTrader] };
    let holds = [
        FieldType::Text { max: 200 },
        FieldType::Day { not_before: "from".into() },
        FieldType::Uin,
        FieldType::Inn { length: 10 },
        FieldType::Ogrn { length: 15 },
        FieldType::Snils,
        FieldType::Digits { length: 6 },
        FieldType::Phone,
        FieldType::Email,
        FieldType::Choice(vec![Choice { value: "RF".into(), label: text(), when: "passport".into() }]),
        FieldType::Payers,
        FieldType::Document,
    ];
    let fields = holds.into_iter().map(|holds| Field {
        name: holds.name().into(),
        label: text(),
        hint: Text::default(),
        holds,
        required: true,
        fill: "today".into(),
        default: "1".into(),
        fixed: false,
    });
    let kind = DataKind {
        code: "sample.kind".into(),
        title: text(),
        scope: scope(),
        desk: true,
        blocking: false,
        paged: true,
        expires_ms: Some(60_000),
        fields: fields.collect(),
        one_of: vec!["inn".into()],
        proposals: vec![Proposal {
            scope: scope(),
            documents: vec!["fee".into()],
            reason: text(),
            roles: Vec::new(),
        }],
    };
    let module =
        KindsModule { code: "sample".into(), title: text(), channel: "smev".into(), kinds: vec![kind] };
    let part = Part::Kinds(Arc::new(module));
    to.add(Sample::CataloguePart, &part);
    to.add(Sample::CatalogueEvent, &Event::Put(part));
}
