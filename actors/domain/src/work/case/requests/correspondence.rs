//! Interagency requests and answers that bypass the channels and go by post, telephone or other means
//! (R-C19). They use the same steps as any other, and also record how each was delivered.

use crate::{
    case::{Case, Event, Step, check},
    catalogue::Term,
    entity::{Context, Decision, Refusal},
    limits,
    validators::{allow_line, expect_text, invalid_field},
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The term for an authority's answer, counted from the day the request reaches it (210-ФЗ 7.2, part 3).
pub const ANSWER_TERM: Term = Term::working(5);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Means {
    Letter,
    Telephone,
    Courier,
    Email,
    Fax,
}

/// The delivery details of one request or answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Correspondence {
    pub means: Means,
    /// The outgoing number of a request or the incoming number of an answer. A telephone call may have none.
    pub number: String,
    /// The person who spoke or signed for the authority.
    pub person: String,
    pub phone: String,
    /// The date sent or received. In a command, `None` means today.
    pub on: Option<Date>,
}

/// The delivery details of a request and of its answer. Each is `None` if a channel delivered it or no
/// details were given.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Correspondences {
    pub sent: Option<Box<Correspondence>>,
    pub answered: Option<Box<Correspondence>>,
}

impl Case {
    /// Decides a request or answer step and records its delivery details.
    pub(crate) fn correspond(
        &self,
        step: &Step,
        way: &Correspondence,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if !matches!(step, Step::RequestInteragency { .. } | Step::InteragencyAnswered { .. }) {
            return Err(invalid_field(
                "step",
                "Способ указывается у запроса и у ответа",
                "a request or an answer",
            ));
        }
        let mut decision = self.decide_step(step, context)?;
        for event in &mut decision.events {
            let Event::Stepped(stepped) = event else { continue };
            let Some(request) = stepped.request.as_mut().map(Arc::make_mut) else { continue };
            let accepted = self.root.due.as_ref().map(|due| due.accepted_on);
            let earliest = request.ways.sent.as_ref().and_then(|sent| sent.on).or(accepted);
            let way = Some(Box::new(way.checked(earliest, check::today(&self.root.office, context))?));
            if request.answered_ms.is_some() {
                request.ways.answered = way;
            } else {
                request.ways.sent = way;
            }
        }
        Ok(self.with_upgrade(decision, context))
    }
}

impl Correspondence {
    fn checked(&self, earliest: Option<Date>, today: Date) -> Result<Self, Refusal> {
        allow_line("way.number", "Номер", &self.number, limits::CODE_MAX)?;
        allow_line("way.person", "Кто говорил", &self.person, check::LINE_MAX)?;
        allow_line("way.phone", "Телефон", &self.phone, limits::CODE_MAX)?;
        match self.means {
            // These details are the only evidence of a call.
            Means::Telephone => {
                expect_text("way.person", "Кто говорил", &self.person, check::LINE_MAX)?;
                expect_text("way.phone", "Телефон", &self.phone, limits::CODE_MAX)?;
            }
            Means::Letter => expect_text("way.number", "Номер", &self.number, limits::CODE_MAX)?,
            Means::Courier | Means::Email | Means::Fax => {}
        }
        // Authorities use short and internal numbers, which the validator for applicants' telephones would
        // reject.
        if !self.phone.is_empty() && !self.phone.contains(|letter: char| letter.is_ascii_digit()) {
            return Err(invalid_field("way.phone", "В номере телефона нет цифр", "a telephone number"));
        }
        let on = self.on.unwrap_or(today);
        if on > today || earliest.is_some_and(|earliest| on < earliest) {
            let russian = "Дата — не позже сегодняшней и не раньше приёма дела; ответ — не раньше запроса";
            return Err(invalid_field(
                "way.day",
                russian,
                "not after today, nor before acceptance or the request",
            ));
        }
        Ok(Self { on: Some(on), ..self.clone() })
    }
}
