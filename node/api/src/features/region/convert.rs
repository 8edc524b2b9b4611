//! Converts a case's location to protobuf, and its changes to texts for the case's history.

use crate::{
    failure::Language,
    features::cases::history::{EventText, event_text},
};
use okno_domain::case::{
    Case,
    location::{Located, LocationChange},
};
use okno_proto::v1;

pub fn location(case: &Case) -> Option<v1::CaseLocation> {
    case.location().map(|location| v1::CaseLocation {
        holding_office: location.holder.clone(),
        issuing_office: location.issuer.clone(),
        in_transit_to: case.in_transit_to().unwrap_or_default().to_owned(),
        transfer_id: case.office_placement().map(|placement| placement.transfer.clone()).unwrap_or_default(),
    })
}

pub fn describe(event: &Located, language: Language) -> EventText {
    let (change, russian, english) = match event.change {
        LocationChange::Chosen => ("chosen", "Выбран офис выдачи", "the result will be collected in"),
        LocationChange::Addressed => {
            ("addressed", "Документы готовят к отправке в офис", "the paper will go to")
        }
        LocationChange::Arrived => ("arrived", "Документы поступили в офис", "the paper has arrived in"),
    };
    let name = &event.office_name;
    let details = [("change", change.to_owned()), ("office", event.office.clone())];
    event_text("located", language, format!("{russian}: {name}"), format!("{english} {name}"), details)
}
