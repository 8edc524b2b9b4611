//! People's requests about their data, legal holds and erasure.

use crate::histories::{
    cluster::IN_MEMORY,
    region::{HOME, OFFICES, Resident, admin, node},
    world::{Request, World},
};
use okno_domain::{
    case::{self, Case},
    directory::{self, Directory},
    draft::{self, Draft},
    entity::{EntityRef, Kind},
    erasure::{Ground, Order},
    exchange::Content,
    privacy::{
        HoldChange, Period, PrivacyRequest, RecordClass, Restrictions, RetentionRule,
        request::{Command, RequestKind, Subject},
    },
};
use okno_runtime::{personal::Record, query::privacy::RetentionScan};

super::verbs! {
    offline {}
    online {
        request_access Access 3, export Access 5, extend_request Access 1, block Block 3, close_request Block 4,
        withdraw_consent Consent 3, hold Hold 3, save_draft Erasure 1, erase Erasure 2, expire Erasure 4,
    }
}

/// Searches for a party's records, and registers a request about them.
fn register(w: &mut World, kind: RequestKind) -> Option<Vec<String>> {
    let (person, id) = (w.party()?, w.cluster.request_id().to_string());
    let mut found = w.personal(|data| data.find(&person.snils())).records;
    let (is_narrow, own) = (w.pick(2) == 1, &w.cases[w.slot].id);
    found.retain(|one| !one.doubtful && (!is_narrow || one.record.entity.id == *own));
    let subjects = found
        .iter()
        .map(|one| Subject::new(one.record.entity.clone(), &one.party, w.cluster.level()))
        .collect();
    w.send::<PrivacyRequest>(
        &admin(),
        &id,
        Command::Register { kind, reference: "1".into(), subjects, on: None },
    )?;
    w.requests.push(Request { id, person, case: w.slot });
    Some(found.into_iter().map(|one| one.record.entity.id).collect())
}

fn request_access(w: &mut World) -> Option<()> {
    register(w, RequestKind::Access).map(drop)
}

fn block(w: &mut World) -> Option<()> {
    w.case().filter(|case| case.restrictions().blocks.len() < 2)?;
    register(w, RequestKind::Block).map(drop)
}

fn withdraw_consent(w: &mut World) -> Option<()> {
    let (records, person) = (register(w, RequestKind::ConsentWithdrawal)?, w.requests.last()?.person);
    for tracked in w.cases.iter_mut().filter(|tracked| records.contains(&tracked.id)) {
        tracked.listeners.remove(&person);
        tracked.objectors.insert(person);
    }
    Some(())
}

fn request(w: &mut World) -> Option<Request> {
    let own: Vec<_> = w.requests.iter().filter(|request| request.case == w.slot).cloned().collect();
    w.one_of(own)
}

fn export(w: &mut World) -> Option<()> {
    let request = request(w)?;
    w.check_export(&request);
    Some(())
}

fn extend_request(w: &mut World) -> Option<()> {
    let id = request(w)?.id;
    w.send::<PrivacyRequest>(&admin(), &id, Command::Extend { reason: "много дел".into() })
}

fn close_request(w: &mut World) -> Option<()> {
    let id = request(w)?.id;
    w.requests.retain(|request| request.id != id);
    w.send::<PrivacyRequest>(&admin(), &id, Command::Close { refused: false, answer: "2".into() })
}

pub fn toggled(restrictions: &Restrictions) -> HoldChange {
    HoldChange { reason: "определение суда".into(), release: restrictions.hold.is_some() }
}

fn hold(w: &mut World) -> Option<()> {
    let case = w.case()?;
    w.send::<Case>(&admin(), case.id(), case::Command::Hold(toggled(case.restrictions())))
}

/// Saves a reception's unfinished form.
fn save_draft(w: &mut World) -> Option<()> {
    let person = if w.pick(2) == 0 { w.party()? } else { Resident::NAMESAKE };
    w.visitors.insert(person);
    let (office, name) = (w.one_of([HOME, HOME, OFFICES[1]])?, person.name());
    let (last, first, snils, passport) = (name.last_name, name.first_name, person.snils(), person.passport());
    let text = Content(
        format!("document=0000 {passport}&first_name={first}&last_name={last}&snils={snils}").into_bytes(),
    );
    w.send::<Draft>(
        &w.head_of(office),
        &draft::draft_id(office, &person.snils()),
        draft::Command::Put { text, revision: 0 },
    )
}

/// Erases the case on request, without overriding any hold.
fn erase(w: &mut World) -> Option<()> {
    let case = w.case().filter(|case| w.lag == 0 && !case.restrictions().suspends_term())?;
    register(w, RequestKind::Erasure)?;
    w.cluster.pass(0);
    let record = Record::load(&w.cluster.snapshot(), EntityRef { kind: Kind::Case, id: case.id().into() })
        .expect(IN_MEMORY)?;
    let reach = w.personal(|data| data.erasure_of(record))?;
    reach.held.is_empty().then_some(())?;
    let order = Order { open: true, ..Order::new(Ground::Request, "act", "1") };
    let records = reach
        .records
        .iter()
        .rev()
        .filter_map(|one| Some((one.entity.clone(), order.clone().command(one.entity.kind)?)));
    let before = w.before_erasure();
    for (target, command) in reach.copies.iter().filter_map(|copy| copy.erasure(&order)).chain(records) {
        w.send_any(&admin(), &target.id, command)?;
    }
    w.tracked().is_erased = true;
    w.check_erasure(&before, Ground::Request);
    Some(())
}

/// Sets a short retention term, and erases what has outlived it.
fn expire(w: &mut World) -> Option<()> {
    let class =
        w.one_of([RecordClass::Case, RecordClass::Entry, RecordClass::Complaint]).filter(|_| w.lag == 0)?;
    let scope = if class == RecordClass::Entry { crate::histories::region::REGISTER } else { "" };
    let rule = RetentionRule { class, scope: scope.into(), period: Some(Period::Days(1)) };
    w.send::<Directory>(
        &admin(),
        directory::ENTITY_ID,
        directory::Command::PutRetention { rule, confirmed: true },
    )?;
    let (world, before) = (w.cluster.world(), w.before_erasure());
    let policy = world.directory.privacy();
    let aged = RetentionScan::new(policy, &[class])
        .step(&w.cluster.snapshot(), policy, w.cluster.now_ms)
        .expect(IN_MEMORY);
    let record = aged.into_iter().find(|record| !record.suspended)?.entity;
    w.send_any(&node(), &record.id, Order::by_term().command(record.kind)?)?;
    w.cases.iter_mut().for_each(|tracked| tracked.is_entry_edited |= class == RecordClass::Entry);
    w.check_erasure(&before, Ground::Term);
    Some(())
}
