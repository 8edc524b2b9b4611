//! What staff do with papers outside their usual way: a move, a recall and the return of a misprinted result.

use super::{
    Entry, Topic,
    custody::{Cause, Holder, Item, Move},
    nothing,
};
use crate::{
    access::stamp,
    case::{
        Case, Event, Lifecycle, State, StepKind,
        amend::{Length, explained},
        check,
        handover::{self, HandoverEvent, Placement},
    },
    catalogue::{Route, Term},
    entity::{Context, Decision, Refusal},
    level,
    mutants::{self, Fault},
    refusal::{FIELD_INVALID, PAPER_CONFLICT},
    transfer::{LineStatus, Report},
};

pub(crate) fn conflict<T>(russian: &str, english: &str) -> Result<T, Refusal> {
    Err(explained(PAPER_CONFLICT, russian, english))
}

fn expect_said(field: &str, text: &str, russian: &str) -> Result<(), Refusal> {
    check::required(field, text, usize::MAX)
        .map_err(|refusal| Refusal { text_ru: russian.to_owned(), ..refusal })
}

impl Case {
    fn moved(
        &self,
        items: Vec<Item>,
        (to, twin): (Holder, u32),
        (cause, note): (Cause, &str),
        context: &Context<'_>,
    ) -> Event {
        let (stamp, step) = (stamp(self.acting_office(context), context), self.root.steps_last);
        Entry::Moved(Move { items, to, note: note.to_owned(), stamp, step, cause, twin }).into()
    }

    pub(crate) fn move_papers(
        &self,
        items: &[Item],
        (to, twin): (&Holder, u32),
        note: &str,
        seen: Option<u32>,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        self.expect_room("note", note)?;
        if items.is_empty() || *to == Holder::Unknown && seen.is_some() {
            return Err(explained(FIELD_INVALID, "Отметьте документы", "Name the papers and their holder")
                .with("papers", "at least one"));
        }
        let papers = Vec::from_iter(self.papers().filter(|(item, _)| items.contains(item)));
        if papers.len() != items.len() || seen.is_some_and(|seen| seen as usize != self.ledger().moves.len())
        {
            return conflict(
                "Список документов только что изменился. Обновите страницу и проверьте, где они",
                "The papers have just changed: read the case again",
            );
        }
        if papers.iter().any(|(_, holder)| holder == to) {
            return conflict(
                "Один из отмеченных документов уже там числится. Снимите его отметку",
                "One of these papers has that holder already",
            );
        }
        let is_between_cases = matches!(to, Holder::Case(_))
            || seen.is_none() && papers.iter().all(|(_, holder)| matches!(holder, Holder::Case(_)));
        if !is_between_cases
            && (*to == Holder::Centre || papers.iter().any(|(_, holder)| *holder == Holder::Centre))
            && *to != Holder::Lost
        {
            self.expect_paper(context)?;
        }
        if let Some(own) =
            self.placement().filter(|own| own.stands == LineStatus::Listed && !is_between_cases)
        {
            return conflict(
                &format!("Дело внесено в реестр № {}. Сначала уберите его оттуда", own.number),
                &format!("The case is on register {}: remove it from there first", own.number),
            );
        }
        match (papers.first(), to) {
            (Some((Item::Result, holder)), Holder::Recipient)
                if *holder != Holder::Authority || self.state() != State::Archived =>
            {
                return conflict(
                    "Результат выдают в разделе «Выдача», с проверкой получателя",
                    "A result leaves only with a hand-out",
                );
            }
            (Some((Item::Result, Holder::Recipient)), _)
                if self.last_move(Item::Result).is_none_or(|last| last.cause == Cause::Step) =>
            {
                return conflict(
                    "Результат уже выдан. Выдачу отменяет руководитель",
                    "The result was handed out: a head can revoke that",
                );
            }
            (_, Holder::Recipient) => expect_said("note", note, "Впишите, кто получил документы")?,
            (_, Holder::Lost) => expect_said("note", note, "Напишите, что случилось с документами")?,
            (_, Holder::Authority) if !is_between_cases => self.restrictions().expect_unblocked()?,
            _ => {}
        }
        let mut decision = nothing();
        // An uncollected result that comes back can be handed out again.
        if *to == Holder::Centre
            && items.contains(&Item::Result)
            && self.root.life == (Lifecycle::Archived { after: State::Unclaimed })
        {
            self.then_undo(&mut decision, "Невостребованный результат вернулся в МФЦ", context)?;
            if let Some(own) = self.placement().filter(|own| own.stands == LineStatus::Returned) {
                let stands = LineStatus::PapersBack;
                decision
                    .events
                    .push(handover::event(HandoverEvent::Placed(Placement { stands, ..own.clone() })));
                decision
                    .sends
                    .push(handover::report(&own.transfer, Report { answers: false, stands, declined: None }));
            }
        }
        // The storage term of a lost result has passed in vain, so its duplicate is made ready anew.
        if *to == Holder::Centre
            && items.contains(&Item::Result)
            && self.is_result_lost()
            && self.root.marks.storage_over_ms.is_some()
            && self.last_taken().is_some_and(|last| last.step.kind() == StepKind::MakeReady)
            && level::allows(context.level, level::TASKS)
        {
            self.then_undo(&mut decision, "Вместо утраченного результата поступил дубликат", context)?;
        }
        let cause = if is_between_cases { Cause::Implied } else { Cause::Clerk };
        decision.events.push(self.moved(items.to_vec(), (to.clone(), twin), (cause, note), context));
        Ok(decision)
    }

    pub(super) fn recall(&self, reason: &str, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        expect_said("reason", reason, "Напишите, что и зачем нужно вернуть")?;
        if self.papers().all(|(_, holder)| holder != Holder::Authority) {
            return conflict(
                "За ведомством не числится ни одного документа",
                "The authority holds none of the papers",
            );
        }
        let mut decision = nothing();
        self.then_note(&mut decision, (Topic::Recall, reason), context)?;
        Ok(decision)
    }

    /// Returns true if an authority's result lies in the centre, and nobody has collected a copy.
    pub fn can_return_result(&self) -> bool {
        self.has_result()
            && self.route() == Route::Authority
            && self.result_group().is_none()
            && self.copies_left() == 0
            && self.decision().is_some_and(|record| record.number > 0 && record.from == State::AtAuthority)
            && self.holder(Item::Result) == Some(Holder::Centre)
            && self.placement().is_none_or(|own| !own.stands.holds())
    }

    pub(super) fn return_result(
        &self,
        reason: &str,
        term: &Term,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        expect_said("reason", reason, "Напишите, что нужно исправить")?;
        if !self.can_return_result()
            || mutants::is_active(Fault::RefuseOfferedReturn) && self.state() == State::ReadyForIssue
        {
            return conflict(
                "На исправление возвращают результат ведомства, который лежит в МФЦ и никому не выдан",
                "Only an authority's result that lies in the centre can be returned",
            );
        }
        self.expect_paper(context)?;
        let (mut decision, why) = (nothing(), "Результат возвращён в ведомство на исправление");
        while self.after(&decision, context).decision().is_some() {
            self.then_undo(&mut decision, why, context)?;
        }
        let (case, place) = (self.after(&decision, context), self.term_context(context.dated())?);
        let until = place.last_day(term, place.date(context.now_ms))?;
        if case.root.due.as_ref().is_some_and(|due| due.deadlines.execution.date < until) {
            // The extension hides no delay if the result came in time.
            decision.events.extend(
                case.extend_term(
                    Length::Until(until),
                    why,
                    self.root.marks.deadline_passed_ms.is_none(),
                    context,
                )?
                .events,
            );
        }
        self.then_note(&mut decision, (Topic::Misprint, reason), context)?;
        decision.events.push(self.moved(
            vec![Item::Result],
            (Holder::Centre, 0),
            (Cause::Implied, ""),
            context,
        ));
        Ok(decision)
    }
}
