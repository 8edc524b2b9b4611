//! Translates the commits of [`crate::clients::deliveries`] for the model of paper between offices.

use super::{Request, events};
use crate::clients::deliveries::OFFICES;
use okno_checks::custody::{CaseFact, Custody, RegisterFact};
use okno_domain::{
    case::{Event, State, handover::HandoverEvent, location::LocationChange},
    entity::Kind,
    registry::AnyCommand,
    transfer::{Command, LineStatus},
};
use okno_runtime::codec::CodecError;
use okno_storage::commit::Commit;

/// Reports a committed call, if it is one to a register.
pub(super) fn register(model: &mut Custody, request: &Request) {
    let fact = match &request.command {
        AnyCommand::Transfer(Command::Open { authority, .. }) => {
            RegisterFact::Opened { to: authority.clone() }
        }
        AnyCommand::Transfer(Command::HandOver { .. }) => RegisterFact::Signed,
        AnyCommand::Transfer(Command::CheckOff { case, .. }) => {
            RegisterFact::CheckedOff { case: case.clone() }
        }
        _ => return,
    };
    model.register(&request.target.id, &request.principal.id, fact);
}

pub(super) fn case(model: &mut Custody, id: &str, commit: &Commit) -> Result<(), CodecError> {
    for event in events::<Event>(Kind::Case, commit)? {
        match event {
            Event::Opened(opened) if OFFICES.contains(&opened.opening.office.as_str()) => {
                model.opened(id, &opened.opening.office);
            }
            Event::Stepped(stepped) if stepped.record.to == State::Issued => {
                model.case(id, &CaseFact::Issued { by: stepped.record.stamp.by.id.clone() });
            }
            Event::Handover(event) => movement(*event).iter().for_each(|fact| model.case(id, fact)),
            _ => {}
        }
    }
    Ok(())
}

fn movement(event: HandoverEvent) -> Option<CaseFact> {
    match event {
        HandoverEvent::Placed(placement) => match placement.stands {
            LineStatus::Listed => Some(CaseFact::Listed { register: placement.transfer }),
            LineStatus::Out => Some(CaseFact::Left),
            LineStatus::Off | LineStatus::PapersBack => Some(CaseFact::Stayed),
            _ => None,
        },
        HandoverEvent::Located(located) if located.change == LocationChange::Arrived => {
            Some(CaseFact::Arrived { office: located.office })
        }
        _ => None,
    }
}
