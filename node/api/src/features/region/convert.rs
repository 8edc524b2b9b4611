//! Converts a case's location to protobuf, and its changes to texts for the case's history.

use crate::{
    event_text::{EventText, event_text},
    failure::Language,
};
use okno_domain::case::location::{Located, LocationChange};

pub fn describe(event: &Located, language: Language) -> EventText {
    let (change, russian, english) = match event.change {
        LocationChange::Chosen => ("chosen", "Выбран офис выдачи", "the result will be collected in"),
        LocationChange::Addressed => {
            ("addressed", "Документы готовят к отправке в офис", "the paper will go to")
        }
        LocationChange::Arrived => ("arrived", "Документы поступили в офис", "the paper has arrived in"),
        LocationChange::Inherited => ("inherited", "Офис закрыт, дело ведёт", "the case has passed to"),
    };
    let name = &event.office_name;
    let details = [("change", change.to_owned()), ("office", event.office.clone())];
    event_text("located", language, format!("{russian}: {name}"), format!("{english} {name}"), details)
}
