//! Internal requests (R-C11): requests to a unit, a head, an officer or the applicant, each with a due day. In
//! every other respect they are interagency requests, so the case waits for their answers.

use crate::{
    case::{Case, Event, ExchangeUpdate, InteragencyRequest, check, deadlines::TermContext, get},
    catalogue::Term,
    entity::{Context, Refusal, Row},
    exchange::Outcome,
    refusal::{FIELD_INVALID, refuse},
    rows,
    validators::expect_line,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The longest term of an internal request, in days. A longer one is treated as a typo.
const TERM_DAYS_MAX: u32 = 366;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Addressee {
    /// A unit of the centre, by its name.
    Unit(String),
    /// The head of the case's office.
    Head,
    /// An officer, by the id in the directory.
    Officer(String),
    Applicant,
}

/// What makes a request internal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InternalRequest {
    pub addressee: Addressee,
    /// The last day for the answer.
    pub due: Date,
}

/// Validates an internal request. Returns it with the addressee's name, which is recorded as the authority.
pub(crate) fn internal_request(
    case: &Case,
    addressee: &Addressee,
    term: &Term,
    place: &TermContext<'_>,
    context: &Context<'_>,
) -> Result<(InternalRequest, String), Refusal> {
    let name = match addressee {
        Addressee::Unit(name) => {
            check::required("addressee.name", name, check::LINE_MAX)?;
            expect_line("addressee.name", name, check::LINE_MAX)?;
            name.trim()
        }
        Addressee::Head => "Руководитель офиса",
        Addressee::Officer(id) => {
            let person = context
                .directory
                .person(id)
                .filter(|person| case.working_offices().any(|office| person.works_on_cases_in(office)));
            let unknown =
                || refuse(FIELD_INVALID).with("addressee.name", "the id of a person of this office");
            person.ok_or_else(unknown)?.name.as_str()
        }
        Addressee::Applicant => "Заявитель",
    };
    if !(1..=TERM_DAYS_MAX).contains(&u32::from(term.days)) {
        return Err(refuse(FIELD_INVALID).with("term.days", format!("1 to {TERM_DAYS_MAX}")));
    }
    let due = place.last_day(term, place.date(context.now_ms))?;
    Ok((InternalRequest { addressee: addressee.clone(), due }, name.to_owned()))
}

impl InteragencyRequest {
    /// Returns the addressee and the due day if this is an unanswered internal request.
    pub fn open_internal(&self) -> Option<&InternalRequest> {
        self.internal.as_deref().filter(|_| self.answered_ms.is_none())
    }

    /// Returns true if only staff may read the request's texts.
    pub fn is_for_staff(&self) -> bool {
        self.internal.as_ref().is_some_and(|internal| internal.addressee != Addressee::Applicant)
    }
}

impl Case {
    /// Returns the index row of a request part.
    pub(crate) fn request_row(&self, number: u8) -> Option<Row> {
        let internal = get(&self.requests, number.into())?.open_internal()?;
        Some(rows::internal_request(&self.root.office, internal.due, number))
    }

    /// Returns the event that withdraws the open internal requests, for a case that no longer needs them.
    pub(crate) fn withdraw_internal(&self, now_ms: i64) -> Option<Event> {
        let open = self.requests().filter(|request| request.open_internal().is_some());
        let withdrawn = open.map(|request| {
            let answer = Outcome::Withdrawn.name().to_owned();
            Arc::new(InteragencyRequest { answered_ms: Some(now_ms), answer, ..request.clone() })
        });
        let update = ExchangeUpdate { requests: withdrawn.collect(), ..ExchangeUpdate::default() };
        (!update.requests.is_empty()).then(|| Event::Exchanged(Box::new(update)))
    }
}
