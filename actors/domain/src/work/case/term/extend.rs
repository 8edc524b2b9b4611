//! Extends a case's term for the decision. From then on the deadline is counted from the extension: it ends on the
//! day that the extension names, and only later suspensions move it.

use crate::{
    case::{
        Case, State, Step,
        amend::{Length, explained},
    },
    catalogue::ServiceDeadlines,
    entity::{Context, Decision, Refusal},
    refusal::CORRECTION_IMPOSSIBLE,
    time::plus_days,
    validators::invalid_field,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};

/// The most days that one extension adds. More are treated as a typo.
const DAYS_MAX: u16 = 366;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Extension {
    /// The new last day for the decision.
    pub until: Date,
    pub ground: String,
    /// The deadlines that a revocation restores.
    pub before: ServiceDeadlines,
}

impl Case {
    pub(crate) fn extend_term(
        &self,
        length: Length,
        ground: &str,
        was_in_time: bool,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let state = self.state();
        let is_undecided = matches!(state, State::Accepted | State::Interagency | State::AtAuthority);
        let Some(due) = self.root.due.as_ref().filter(|_| is_undecided && !self.is_waiting()) else {
            return Err(explained(
                CORRECTION_IMPOSSIBLE,
                format!(
                    "Срок продлевают, пока он идёт и решения ещё нет. Состояние дела: {}",
                    state.text_ru()
                ),
                format!(
                    "A term is extended only while it runs and the case is undecided; the state is {}",
                    state.name()
                ),
            ));
        };
        let place = self.term_context(context.dated())?;
        let (today, current) = (place.date(context.now_ms), due.deadlines.execution.date);
        // The extension takes the delay out of the reports.
        if today > due.deadlines.ready.date && !was_in_time {
            self.expect_head_for(
                ("Срок уже нарушен. Продлить его", "extend the term of an overdue case"),
                context,
            )?;
        }
        let (field, until) = match length {
            Length::By(term) if (1..=DAYS_MAX).contains(&term.days) => {
                ("term.days", place.last_day(&term, current)?)
            }
            Length::By(_) => {
                let russian = format!("Срок продлевают на 1–{DAYS_MAX} дней");
                return Err(invalid_field("term.days", &russian, &format!("1 to {DAYS_MAX}")));
            }
            Length::Until(until) => ("until", until),
        };
        let (first, last) =
            (plus_days(current, 1).max(today), plus_days(current.max(today), DAYS_MAX.into()));
        if !(first..=last).contains(&until) {
            let [from, to] = [first, last].map(|day| day.strftime("%d.%m.%Y"));
            return Err(invalid_field(
                field,
                &format!("Новый срок должен кончаться не раньше {from} и не позже {to}"),
                &format!("a term that ends from {first} to {last}"),
            ));
        }
        let until = place.catalogue.next_working_day(until, &place.office.region)?.date;
        let extension = Extension { until, ground: ground.to_owned(), before: due.deadlines.clone() };
        self.corrective_step(self.clone(), Step::Extend(Box::new(extension)), None, context)
    }
}
