//! The moves of a case's paper, and the work of the authority.

use crate::histories::{
    checks::Invariant,
    region::{AUTHORITY, OFFICES, Resident, principal, staff},
    world::World,
};
use okno_domain::{
    case::{
        self, Case,
        authority::AuthorityAction,
        handover::{Dispatch, SET_KIND},
        set::Medium,
    },
    catalogue::Route,
    directory::Role,
    file::Media,
    transfer::{self, AuthorityResponse, Command, LineStatus, Purpose, Transfer},
};

super::verbs! {
    offline { send_set Authority 5, }
    online {
        carry Progress 24, list_for_authority Transfer 30, change_register Transfer 2, list_for_office Offices 6,
        choose_issuer Offices 3, decide Authority 10, pause Authority 3,
    }
}

fn send(w: &mut World, register: &Transfer, command: Command) -> Option<()> {
    w.send::<Transfer>(&w.head_of(register.acting_office(&command)), register.id(), command)
}

/// Puts the case on an open register, or on a new one.
fn list(w: &mut World, to: &str, purpose: Purpose) -> Option<()> {
    let case = w.case().filter(|case| case.expect_free_for(purpose).is_ok())?;
    let office = case.holding_office();
    let suits = |one: &Transfer| {
        (one.office(), &*one.head().authority, one.head().purpose, one.state())
            == (office, to, purpose, transfer::State::Open)
    };
    let register = match w.registers().into_iter().find(suits) {
        Some(open) => open,
        None => {
            let id = transfer::transfer_id(office, u32::try_from(w.transfers.len()).ok()? + 1);
            w.send::<Transfer>(&w.head_of(office), &id, Command::Open { authority: to.into(), purpose })?;
            w.transfers.push(id.clone());
            w.cluster.read(&id)?
        }
    };
    let reason = w.text();
    send(w, &register, Command::Add { case: case.id().into(), reason })?;
    // A courier takes several cases at once.
    let others: Vec<_> =
        w.cases.iter().filter(|one| one.twin.is_none()).filter_map(|one| one.seen.clone()).collect();
    for other in
        others.iter().filter(|other| other.id() != case.id() && other.expect_free_for(purpose).is_ok())
    {
        if w.pick(2) == 1 {
            send(w, &register, Command::Add { case: other.id().into(), reason: "заодно".into() });
        }
    }
    Some(())
}

fn list_for_authority(w: &mut World) -> Option<()> {
    list(w, AUTHORITY, if w.case()?.has_result() { Purpose::Unclaimed } else { Purpose::Sets })
}

fn list_for_office(w: &mut World) -> Option<()> {
    let case = w.case()?;
    let offices = OFFICES.into_iter().chain([case.issuing_office(); 4]);
    let to = w.one_of(offices.filter(|office| *office != case.holding_office()))?;
    list(w, to, Purpose::Office)
}

/// Takes the next step with the register that holds the case.
fn carry(w: &mut World) -> Option<()> {
    let case = w.case()?;
    let register: Transfer = w.cluster.read(&case.placement().filter(|own| own.stands.holds())?.transfer)?;
    if register.state() != transfer::State::Open {
        let refusal = (register.destination().is_none() && w.pick(4) == 3).then(|| w.text());
        let back = AuthorityResponse { refusal, reference: w.text(), ready: w.pick(2) == 0 };
        let world = w.cluster.world();
        let serving = |office| world.directory.serving(office).map(|office| &office.code);
        let is_collected_here = register.destination().and_then(serving) == serving(case.issuing_office());
        let needs_signature = case.service(world.at(w.cluster.now_ms))?.details.signed_decision;
        let gets_ready = back.ready
            && !needs_signature
            && is_collected_here
            && case.state() == case::State::ResultReceived
            && case.route() != Route::IssuedByAuthority
            && !case.is_blocked();
        send(w, &register, Command::CheckOff { case: case.id().into(), back })?;
        if gets_ready && w.lag == 0 {
            w.cluster.pass(0);
            let state = w.cluster.read::<Case>(case.id())?.state();
            let clause = "a result that arrives is not made ready";
            w.expect(state == case::State::ReadyForIssue, Invariant::Effects, clause, &state);
        }
        return Some(());
    }
    send(
        w,
        &register,
        Command::KeepPrint {
            revision: register.head().revision,
            file: w.file(Media::Html),
            rows: (w.cluster.level() >= okno_domain::level::DELIVERIES).then_some([1; 8]),
        },
    )?;
    send(w, &register, Command::HandOver { given_by: "Служащий".into(), taken_by: "Курьер".into() })?;
    // A line may go astray only if its case changes at the same moment.
    if w.lag == 0 {
        w.cluster.pass(0);
        let after: Transfer = w.cluster.read(register.id())?;
        let astray = after.lines().into_iter().find(|line| line.stands == LineStatus::Astray);
        w.expect(
            astray.is_none(),
            Invariant::Effects,
            "paper goes astray",
            &astray.map(|line| &line.declined),
        );
    }
    Some(())
}

fn change_register(w: &mut World) -> Option<()> {
    let case = w.case()?;
    let register = w.cluster.read(&case.placement()?.transfer)?;
    let command = w.one_of([
        Command::Remove { case: case.id().into() },
        Command::Cancel,
        Command::AttachScan { file: w.file(Media::Pdf) },
    ])?;
    send(w, &register, command)
}

fn choose_issuer(w: &mut World) -> Option<()> {
    let office = w.one_of(OFFICES)?.to_owned();
    w.give(case::Command::ChooseIssuer { office })
}

fn send_set(w: &mut World) -> Option<()> {
    let mut case = w.case()?;
    if case.state() == case::State::Accepted && !w.offline && case.documents().len() == 0 {
        super::cases::add_document(w)?;
        case = w.cluster.read::<Case>(case.id())?.into();
    }
    let documents =
        case.set(case.service(w.cluster.world().at(w.cluster.now_ms))?, Medium::Channel).documents;
    let (bodies, reason) = (vec![super::cases::body(w)?], w.text());
    w.give(case::Command::SendSet(Box::new(Dispatch { code: SET_KIND.into(), reason, documents, bodies })))
}

/// Acts as the authority's own staff.
fn decide(w: &mut World) -> Option<()> {
    let case = w.case()?;
    if case.route() == Route::IssuedByAuthority && case.has_result() {
        as_authority(w, AuthorityAction::Issue { received_by: String::new() })?;
        w.tracked().collectors.extend(case.applicants().map(Resident::of));
        return Some(());
    }
    let action = match w.pick(4) {
        1 | 3 if w.case()?.state() == case::State::Suspended => AuthorityAction::Resume,
        0 => AuthorityAction::Receive,
        1 => AuthorityAction::Return { reason: w.text() },
        2 => AuthorityAction::Refusal { reason: w.text(), reference: w.text() },
        _ if w.has_rules() && w.pick(2) == 0 => AuthorityAction::WithFile {
            reason: w.maybe(|w| Some(w.text())),
            reference: w.text(),
            file: super::cases::signed_file(w),
        },
        _ => AuthorityAction::Result { reference: w.text() },
    };
    as_authority(w, action)
}

/// Suspends a case that is at the authority, whose staff then resume it.
fn pause(w: &mut World) -> Option<()> {
    w.case().filter(|case| case.state() == case::State::AtAuthority)?;
    if w.varies() && w.has_ledgers() {
        let needed = w.text();
        as_authority(
            w,
            AuthorityAction::Suspend { ground: crate::clients::fixtures::SUSPENSION.into(), needed },
        )?;
    } else {
        super::cases::suspend(w)?;
    }
    as_authority(w, AuthorityAction::Resume)
}

fn as_authority(w: &mut World, action: AuthorityAction) -> Option<()> {
    let official = principal("operator", &staff(Role::Authority, AUTHORITY).id);
    w.send::<Case>(&official, w.case()?.id(), case::Command::Authority(Box::new(action)))
}
