//! Closing a task, discarding a signed sheet, and the scans of folders that no register awaits or that have stayed behind.

use crate::histories::world::World;
use okno_domain::{
    case::{
        self, Case, DocumentForm, State, Step,
        ledger::Command,
        todo::{Closable, Task},
    },
    level,
    transfer::AuthorityResponse,
};
use std::sync::Arc;

super::verbs! {
    offline { }
    online { close_task Papers 8, scan_unlisted Papers 6, leave_behind Transfer 10, discard_signed Papers 6, }
}

fn current(w: &World) -> Option<Arc<Case>> {
    w.case().filter(|_| w.cluster.level() >= level::TASKS)
}

fn closable(w: &World) -> Option<Closable> {
    let (case, world) = (current(w)?, w.cluster.world());
    case.todo(world.at(w.cluster.now_ms)).iter().find_map(Task::closable)
}

/// Lets the authority return the case, or corrects a party who has signed the application.
fn cause_task(w: &mut World) -> Option<()> {
    match current(w)?.state() {
        State::AtAuthority => {
            let step = Step::ReturnForCorrection { reason: w.text() };
            w.give_both(case::Command::Advance { step })
        }
        State::Accepted => {
            let (reference, note, handling) = Default::default();
            let (kind, form) = ("application".to_owned(), DocumentForm::Original);
            w.give(case::Command::AddDocument { kind, form, sheets: 1, reference, note, handling })?;
            super::cases::correct_party(w)
        }
        _ => None,
    }
}

fn close_task(w: &mut World) -> Option<()> {
    if closable(w).is_none() {
        cause_task(w)?;
    }
    let (task, note) = (closable(w)?, w.text());
    let seen = w.maybe(|w| Some(current(w)?.closing(task).occasion));
    w.give(Command::CloseTask { task, note, seen }.into())
}

fn scan_unlisted(w: &mut World) -> Option<()> {
    current(w).filter(|case| case.sending_step().is_some())?;
    let back =
        AuthorityResponse { refusal: w.maybe(|w| Some(w.text())), reference: w.text(), ready: w.varies() };
    w.give(Command::Arrive(back).into())
}

fn leave_behind(w: &mut World) -> Option<()> {
    let transfer = current(w)?.placement()?.transfer.clone();
    w.give(Command::LeaveBehind { transfer }.into())
}

fn discard_signed(w: &mut World) -> Option<()> {
    let scanned = |w: &World| current(w)?.prints().find(|one| !one.signed.is_empty()).map(|one| one.number);
    for _ in 0..2 {
        if scanned(w).is_none() {
            super::cases::print(w)?;
        }
    }
    let (print, reason) = (scanned(w)?, w.text());
    w.give(Command::DiscardSigned { print, reason }.into())
}
