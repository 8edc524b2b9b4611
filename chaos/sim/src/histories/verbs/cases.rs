//! The work on one case.

use crate::histories::region::RESULT_KIND;
use crate::{
    clients::fixtures::SUSPENSION,
    histories::{
        checks::{Invariant, decision_of, payer_of},
        cluster::IN_MEMORY,
        region::{self, EXEMPTION, HOME, OFFICES, REGISTRY, ROUTES, Resident, principal, working},
        services::{self, BUYER, GROUND, SELLER, URGENT},
        world::World,
    },
};
use okno_domain::{
    case::ledger::claims::Standing,
    case::{
        Addressee, AnswerNotes, Case, Command, DocumentForm, DocumentHandling, FeeRecord, FormAnswers,
        Opening, Refilled, RequestBody, State, Step, StepKind,
        amend::{Action, DocumentEdit, Length},
        complex,
        correspondence::{Correspondence, Means},
        inbox::ReviewResult,
        notices::Addresses,
        prints::Sheet,
        scans,
        signatures::{Check, Signing, Subject},
        submit::{Submission, SubmittedDocument},
        work,
    },
    case::{
        automation::{self, ResultFile, Task},
        kinds::KindsRequest,
    },
    catalogue::Route,
    catalogue::SendOrder,
    directory::Role,
    entity::Principal,
    exchange::Content,
    file::Media,
    ids,
    people::Applicant,
    time::plus_days,
};
use std::sync::Arc;

super::verbs! {
    offline {
        open Progress 8, advance Progress 14, hand_out Progress 3, archive Time 2, review Inbox 4,
        correct_party Parties 2, reorder Parties 3, replace_party Parties 6,
        add_document Documents 2, submit Documents 2, change_document Documents 3, print Documents 2, sign Documents 1, put_answers Documents 2,
        record_fee Fee 4, suspend Term 8, request Requests 4, ask Requests 4, give_up Requests 1,
        choose_notices Notices 4, withdraw Cancellation 2, take_over Staff 1,
    }
    online {
        apply Inbox 8, automate Progress 8, reply Progress 6, download Progress 3, extend Term 10, annul Cancellation 1, revoke Revocation 10, correct_result Revocation 2,
        join Complex 24, stop_waiting Complex 1, assign Staff 3, comment Staff 2, change_facts Rules 8, ask_about Requests 2,
    }
}

/// Returns an application for the current case, unless that is open already.
pub fn opening(w: &mut World, service: Option<String>) -> Option<Opening> {
    w.tracked().id.is_empty().then_some(())?;
    let (route, first, count) = (w.one_of(ROUTES)?, w.pick(3), w.one_of([1, 1, 2, 2, 3])?);
    let people: Vec<_> = Resident::APPLICANTS.into_iter().cycle().skip(first).take(count).collect();
    let mut applicants: Vec<_> = people.iter().map(|one| one.applicant()).collect();
    if w.pick(3) == 2 {
        applicants[0] = people[0].represented();
    }
    let (office, world) = (if w.pick(5) == 4 { OFFICES[1] } else { HOME }, w.cluster.world());
    let ruled =
        Some(services::ruled(route)).filter(|code| w.varies() && world.catalogue.service(code).is_some());
    let service = world.catalogue.service(service.or(ruled).as_deref().unwrap_or(route.name()))?;
    let roles = if service.details.roles.is_empty() { [""; 3] } else { [SELLER, BUYER, BUYER] };
    let applicants = applicants.into_iter().zip(roles).map(|(one, role)| one.with_role(role));
    let mut opening = Opening::new(office, &service.code, applicants);
    opening.details.note = w.text();
    opening.details.batch = w.maybe(|w| format!("batch-{}", w.slot));
    Some(opening)
}

/// Gives the command that opens the current case.
pub fn start(w: &mut World, by: &Principal, command: Command) -> Option<()> {
    let applicants = &command.opening()?.applicants;
    let has_attorney = applicants.iter().any(|one| matches!(**one, Applicant::AuthorisedRepresentative(_)));
    let people = applicants
        .iter()
        .map(|one| Resident::of(one))
        .chain(has_attorney.then_some(Resident::ATTORNEY))
        .collect();
    let (id, is_old) = (ids::case_id(by, w.cluster.request_id()), !w.has_rules());
    w.send::<Case>(by, &id, command)?;
    let is_agreed = w.offline || w.agreed_until.is_none_or(|last| w.today() <= last);
    w.expect(is_agreed, Invariant::Effects, "a case is opened after its agreement has ended", &());
    let tracked = w.tracked();
    (tracked.id, tracked.is_old, tracked.people) = (id, is_old, people);
    Some(())
}

fn open_as(w: &mut World, by: Option<Principal>, service: Option<String>) -> Option<()> {
    let opening = opening(w, service)?;
    start(w, &by.unwrap_or_else(|| w.head_of(&opening.office)), opening.into())
}

fn open(w: &mut World) -> Option<()> {
    open_as(w, None, None)
}

fn apply(w: &mut World) -> Option<()> {
    open_as(w, Some(principal("portal", "site")), None)
}

/// Brings a case whose result is an answer one step further, as a portal, an officer or the leader.
fn automate(w: &mut World) -> Option<()> {
    let Some(case) = w.case() else {
        let route = w.one_of(["automatic", "automatic", "authority"]).filter(|_| w.has_rules())?;
        return open_as(w, Some(principal("portal", "site")), Some(format!("{route}-{RESULT_KIND}")));
    };
    let request =
        KindsRequest { kinds: vec![RESULT_KIND.into()], bodies: vec![body(w)?], order: SendOrder::Parallel };
    let command = match (case.task(w.cluster.world().at(w.cluster.now_ms)).map(Task::group), w.pick(6)) {
        (None, _) if case.state() == State::Accepted => return w.give(Command::AskKinds(Box::new(request))),
        (None, _) => return reply(w),
        (Some(group), 0) => automation::Command::Stop { group, reason: w.text() },
        (Some(0), _) if w.as_judged(&case).has_claim(Standing::Disputed) => {
            automation::Command::Stop { group: 0, reason: w.text() }
        }
        (Some(0), _) => automation::Command::Accept(request),
        (Some(group), _) => automation::Command::Finish { group, files: vec![signed_file(w)] },
    };
    w.send::<Case>(&principal("node", "1"), case.id(), Command::Automate(Box::new(command)))
}

pub fn signed_file(w: &World) -> ResultFile {
    ResultFile {
        file: w.file(Media::Pdf),
        signature: Some((w.file(Media::Signature), Check::Valid(Box::default()))),
    }
}

pub fn document(kind: &str, reference: &str) -> SubmittedDocument {
    SubmittedDocument {
        kind: kind.to_owned(),
        form: DocumentForm::Original,
        handling: Default::default(),
        sheets: 1,
        reference: reference.to_owned(),
        note: String::new(),
        files: Vec::new(),
    }
}

/// Returns the way in which a clerk takes a document.
fn taken_as(w: &mut World) -> (DocumentForm, DocumentHandling) {
    (
        if w.varies() { DocumentForm::Copy } else { DocumentForm::Original },
        w.maybe(|_| DocumentHandling::Shown),
    )
}

/// Submits a draft again with its own parties, some of its documents and a new one.
fn submit(w: &mut World) -> Option<()> {
    let case = w.case().filter(|case| w.has_rules() && case.state() == State::Draft)?;
    let opening =
        Arc::new(Opening::new(&case.head().office, &case.head().service, case.applicants().cloned()));
    let mut documents =
        Vec::from_iter(case.documents().skip(w.pick(2)).map(|one| document(&one.kind, &one.reference)));
    let (form, handling) = taken_as(w);
    documents.push(SubmittedDocument { form, handling, ..document("passport", &w.text()) });
    w.give(Command::Submit(Box::new(Submission {
        opening,
        documents,
        fee: None,
        is_final: false,
        key: String::new(),
        case_bytes_max: u64::MAX,
    })))
}

fn review(w: &mut World) -> Option<()> {
    w.case().filter(|case| case.is_in_inbox())?;
    let (what, until) = (w.text(), plus_days(w.today(), 5));
    let verdict = if w.pick(4) == 0 {
        ReviewResult::Refused { reason: what }
    } else {
        ReviewResult::PapersAsked { what, until }
    };
    w.give(Command::Review(verdict))
}

/// Takes a step towards a ready result.
pub fn advance(w: &mut World) -> Option<()> {
    let case = w.case()?;
    let step = match (case.state(), case.route(), w.pick(8)) {
        (State::Draft, Route::ResultOnly, _) => {
            Step::RegisterResult { reference: w.text(), note: w.maybe(World::text) }
        }
        (State::Draft, Route::OnTheSpot, 0..4) => {
            Step::CompleteOnTheSpot { reference: w.text(), received_by: w.maybe(World::text) }
        }
        (State::Draft, ..) => Step::Accept,
        (State::Accepted, Route::Automatic, 1..) => return ask(w),
        (State::Accepted, ..) if case.next_steps().contains(&StepKind::SendToAuthority) => {
            Step::SendToAuthority { register_number: w.maybe(|_| "7".into()) }
        }
        (State::AtAuthority, _, 5) => Step::ReturnForCorrection { reason: w.text() },
        (State::Accepted | State::AtAuthority, _, 6) => {
            Step::ReceiveRefusal { reason: w.text(), reference: w.text() }
        }
        (State::Accepted | State::AtAuthority | State::Suspended, _, 7) => Step::RefuseOnGrounds {
            grounds: grounds(&case),
            reason: w.text(),
            reference: w.maybe(World::text),
        },
        (State::Accepted | State::AtAuthority, ..) => {
            Step::ReceiveResult { reference: w.text(), note: w.text() }
        }
        (State::Suspended, ..) => Step::Resume { note: w.text() },
        (State::ResultReceived | State::Refused, Route::Centre, 0..3) if services::is_ruled(&case) => {
            return sign(w);
        }
        (State::ResultReceived | State::Refused, ..) => Step::MakeReady { note: w.text() },
        (State::Interagency, ..) => {
            let request = w.one_of(case.requests().filter(|request| request.answered_ms.is_none()))?.number;
            let step = Step::InteragencyAnswered { request, answer: w.text() };
            return w.give(Command::Advance { step });
        }
        _ => return None,
    };
    w.step(step)
}

/// Hands one party its copy.
fn hand_out(w: &mut World) -> Option<()> {
    let (case, party) = (w.case().filter(|case| case.has_result())?, w.party()?);
    let (received_by, paper_copy) = (w.text(), w.maybe(|_| true));
    let own = id_of(w, &case, party).filter(|_| case.route() != Route::IssuedByAuthority);
    let step = match own {
        Some(party) => Step::HandOut { party, received_by, paper_copy },
        None => Step::Issue { received_by, paper_copy },
    };
    w.give(Command::Advance { step })?;
    w.tracked().collectors.insert(party);
    if w.offline {
        w.tracked().offline_decision = decision_of(&case).cloned();
    } else if own.is_some() {
        let is_owed = case.applicants().any(|one| !w.tracked().collectors.contains(&Resident::of(one)));
        let is_open = w.cluster.read::<Case>(case.id())?.has_result();
        w.expect(is_open || !is_owed, Invariant::NoDeadEnd, "a party cannot collect its copy", &party);
    }
    Some(())
}

fn archive(w: &mut World) -> Option<()> {
    let step = if w.case()?.state() == State::ReadyForIssue { Step::MarkUnclaimed } else { Step::Archive };
    w.give(Command::Advance { step })
}

fn withdraw(w: &mut World) -> Option<()> {
    let reason = w.text();
    match (w.case()?.state(), w.pick(3)) {
        (State::Draft, 1) => w.step(Step::RefuseAcceptance { grounds: grounds(&*w.case()?), reason }),
        (State::Draft, 2) => w.step(Step::RefuseApplication { reason }),
        _ => w.step(Step::Withdraw { reason }),
    }
}

fn change_parties(
    w: &mut World,
    change: impl FnOnce(&mut World, &mut Vec<Applicant>) -> Option<()>,
) -> Option<()> {
    let case = w.case()?;
    let mut applicants: Vec<_> = case.applicants().cloned().collect();
    change(w, &mut applicants)?;
    let people: Vec<_> = applicants.iter().map(Resident::of).collect();
    let applicants = applicants.into_iter().map(Arc::new).collect();
    let ids = w.maybe(|_| {
        let known = Vec::from_iter(case.applicants().map(Resident::of).zip(case.parties()));
        Vec::from_iter(
            people
                .iter()
                .map(|one| known.iter().find(|(own, _)| own == one).map_or(0, |(_, party)| party.id)),
        )
    });
    // A replay drops a correction that the cluster has made too, so an offline reason is no marker.
    let reason = w.maybe(|w| if w.offline { "опечатка".into() } else { w.text() });
    let refilled = w.maybe(|w| {
        let replaces = case.answers().filter(|_| !w.offline)?.body.sha256;
        Some(Box::new(Refilled { replaces, answers: answers(w, &case.head().service, false)? }))
    });
    let clears_contacts = w.cluster.level() >= okno_domain::level::TASKS && w.varies();
    w.give(Command::CorrectApplicants { applicants, reason, refilled, ids, clears_contacts })?;
    w.tracked().listeners.retain(|one| people.contains(one));
    w.tracked().people.extend(people);
    Some(())
}

pub fn correct_party(w: &mut World) -> Option<()> {
    change_parties(w, |w, all| {
        let Applicant::Person(person) = w.one_of(all)? else { return None };
        person.name.last_name.push('а');
        Some(())
    })
}

fn reorder(w: &mut World) -> Option<()> {
    change_parties(w, |_, all| (all.len() > 1).then(|| all.rotate_left(1)))
}

/// Replaces, removes or adds a party.
fn replace_party(w: &mut World) -> Option<()> {
    change_parties(w, |w, all| {
        let absent =
            Resident::APPLICANTS.into_iter().filter(|one| all.iter().all(|own| Resident::of(own) != *one));
        let (new, at) = (w.one_of(absent)?.applicant(), w.pick(all.len()));
        match w.pick(3) {
            0 => all[at] = new,
            1 => drop(all.remove(at)),
            _ => all.insert(at, new),
        }
        Some(())
    })
}

pub fn add_document(w: &mut World) -> Option<()> {
    let (reference, note) = (w.text(), w.text());
    let (form, handling) = taken_as(w);
    let document = w.case()?.head().documents_last + 1;
    w.give(Command::AddDocument { kind: "passport".into(), form, sheets: 1, reference, note, handling })?;
    if w.varies() { scan(w, document, true) } else { Some(()) }
}

/// Adds a file to a document, with or without a valid signature.
fn scan(w: &mut World, document: u32, is_signed: bool) -> Option<()> {
    let change = |revision, act, check| {
        Command::Scan(Box::new(scans::Change { document, revision, case_bytes_max: u64::MAX, act, check }))
    };
    let (revision, file) =
        (w.maybe(|w| Some(w.case()?.scan(document).map_or(0, |scan| scan.revision))), w.file(Media::Pdf));
    let sign = scans::Action::Sign { signs: file.id, signature: w.file(Media::Signature) };
    w.give(change(revision, scans::Action::Add(vec![file]), Check::Unchecked))?;
    if is_signed { w.give(change(None, sign, Check::Valid(Box::default()))) } else { Some(()) }
}

fn change_document(w: &mut World) -> Option<()> {
    let document = w.one_of(w.case()?.documents())?.number;
    let command = match w.pick(4) {
        0 => Command::RemoveDocument { document },
        1 => Action::StrikeDocument { document }.because(w.text()),
        2 => Action::CorrectDocument {
            document,
            edit: DocumentEdit {
                note: Some(w.text()),
                kind: w.maybe(|_| Some("application".into())),
                form: w.maybe(|w| Some(taken_as(w))),
                sheets: w.maybe(|_| Some(2)),
                reference: w.maybe(|w| Some(w.text())),
            },
        }
        .because(w.text()),
        _ => return scan(w, document, false),
    };
    w.give(command)
}

/// Attaches a signed result, unless the case has one.
pub fn attach_result(w: &mut World) -> Option<()> {
    let (case, kind) = (w.case()?, okno_application::documents::RESULT.to_owned());
    matches!(case.state(), State::ResultReceived | State::ReadyForIssue | State::Unclaimed | State::Issued)
        .then_some(())?;
    if case.documents().all(|document| document.kind != kind) {
        let (form, reference, note) = (DocumentForm::Original, w.text(), String::new());
        w.give(Command::AddDocument {
            kind,
            form,
            sheets: 1,
            reference,
            note,
            handling: Default::default(),
        })?;
        scan(w, case.head().documents_last + 1, true)?;
    }
    Some(())
}

/// Has a party download the signed result.
fn download(w: &mut World) -> Option<()> {
    let case = w.case()?;
    attach_result(w)?;
    if case.state() == State::ResultReceived {
        w.give(Command::Advance { step: Step::MakeReady { note: String::new() } })?;
    }
    let (party, by) = (w.party()?, principal("portal", okno_domain::grant::RECEIPT_PORTAL));
    let files = case.electronic_result(w.cluster.world().at(w.cluster.now_ms)).unwrap_or_default();
    let files = files.iter().map(|file| file.id).filter(|_| w.has_ledgers()).collect();
    w.send::<Case>(&by, case.id(), Command::Collect { phone: party.phone(), files })?;
    w.tracked().collectors.insert(party);
    Some(())
}

pub(super) fn print(w: &mut World) -> Option<()> {
    if let Some(print) = w.case()?.prints().find(|print| print.signed.is_empty()) {
        return w.give(Command::AttachSigned { print: print.number, scan: Box::new(w.file(Media::Pdf)) });
    }
    let once = w.varies();
    let sheet = Sheet {
        form: "receipt".into(),
        version: w.maybe(|_| 1),
        of_service: w.varies(),
        applicants: w.maybe(|_| [1; 32]),
        file: w.file(Media::Html),
        shows: Vec::new(),
        kopecks: 0,
        is_comparable: w.cluster.level() >= okno_domain::level::TASKS && w.varies(),
    };
    w.give(Command::RecordPrint { sheet: Box::new(sheet), once })
}

fn sign(w: &mut World) -> Option<()> {
    let subject = Subject::Decision(w.case()?.steps().filter(|record| record.is_decision()).last()?.number);
    let check = if w.varies() { Check::Unchecked } else { Check::Valid(Box::default()) };
    w.give(Command::SignStatement(Box::new(Signing {
        subject,
        content: w.file(Media::Html),
        signature: w.file(Media::Signature),
        check,
    })))
}

/// Fills in a service's form.
pub fn answers(w: &mut World, service: &str, is_urgent: bool) -> Option<FormAnswers> {
    let form = w.cluster.world().catalogue.service(service)?.details.form.as_ref()?.sha256;
    let json = Content(format!(r#"{{"purpose":"{}","urgent":{is_urgent}}}"#, w.text()).into_bytes());
    let facts = Vec::from_iter(is_urgent.then(|| URGENT.to_owned()));
    Some(FormAnswers { form, json, notes: AnswerNotes { facts, ..AnswerNotes::default() } })
}

fn put_answers(w: &mut World) -> Option<()> {
    let (answers, count) = (answers(w, &w.case()?.head().service, false)?, w.tracked().offline_texts.len());
    w.give(Command::PutAnswers(Box::new(answers)))?;
    // The journal does not hold answers, and later ones replace them.
    w.tracked().offline_texts.truncate(count);
    Some(())
}

/// Corrects the answer on which the rules depend.
fn change_facts(w: &mut World) -> Option<()> {
    let case = w.case().filter(|_| w.has_rules())?;
    let mut answers =
        answers(w, &case.head().service, case.answers().is_none_or(|own| own.notes.facts.is_empty()))?;
    (answers.notes.object, answers.notes.reason) = (w.maybe(|_| "объект".into()), w.text());
    w.give(Command::PutAnswers(Box::new(answers)))
}

/// Returns the grounds that the current case's service lists.
fn grounds(case: &Case) -> Vec<String> {
    Vec::from_iter(services::is_ruled(case).then(|| GROUND.to_owned()))
}

fn record_fee(w: &mut World) -> Option<()> {
    let payer = payer_of(&*w.case()?)?;
    let record = match w.pick(2) {
        0 => FeeRecord { exemption: EXEMPTION.into(), ..FeeRecord::default() },
        _ => {
            FeeRecord { reference: w.text(), paid_kopecks: 100, checked: !w.offline, ..FeeRecord::default() }
        }
    };
    w.give_both(Command::RecordFee(Box::new(record.clone())))?;
    // A sum that covers only the rest joins the earlier payments.
    let id = w.tracked().id.clone();
    if w.cluster
        .read::<Case>(&id)
        .and_then(|case| case.head().fee.clone())
        .is_some_and(|fee| fee.reference.contains(','))
    {
        (w.tracked().paid, w.tracked().online_payment) = (None, None);
    }
    w.tracked().exempt.extend(record.reference.is_empty().then_some(payer));
    Some(())
}

pub(super) fn suspend(w: &mut World) -> Option<()> {
    let term = w.one_of([3, 20]).map(working);
    w.step(Step::Suspend { reason: SUSPENSION.into(), term })
}

fn extend(w: &mut World) -> Option<()> {
    let command = Action::Extend(Length::By(working(w.one_of([1, 15, 40])?))).because(w.text());
    w.give_both(command)
}

fn revoke(w: &mut World) -> Option<()> {
    let command = Action::Revoke { step: w.case()?.revocable().ok()?.number }.because(w.text());
    w.give(command)
}

fn correct_result(w: &mut World) -> Option<()> {
    let command = Action::CorrectResult { reference: Some(w.text()), text: w.maybe(|w| Some(w.text())) }
        .because(w.text());
    w.give(command)
}

fn request(w: &mut World) -> Option<()> {
    let (authority, subject) = (region::AUTHORITY.to_owned(), w.text());
    let way = Box::new(Correspondence {
        means: if w.varies() { Means::Email } else { Means::Letter },
        number: "1".into(),
        person: w.maybe(|_| "Служащий".into()),
        phone: w.maybe(|_| "100".into()),
        on: w.maybe(|w| Some(w.today())),
    });
    let officer = Addressee::Officer(region::staff(Role::Officer, w.case()?.holding_office()).id);
    let addressee = if w.varies() { officer } else { Addressee::Head };
    match w.pick(3) {
        0 => w.step(Step::RequestInteragency { authority, subject }),
        1 => w.step(Step::RequestInternal { addressee, subject, term: working(2) }),
        _ => w.give(Command::Correspond { step: Step::RequestInteragency { authority, subject }, way }),
    }
}

/// Returns a request about one of the parties.
pub fn body(w: &mut World) -> Option<RequestBody> {
    Some(RequestBody {
        subject: w.text(),
        key: w.maybe(|_| "key".into()),
        body: Content(w.party()?.snils().into_bytes()),
    })
}

fn ask(w: &mut World) -> Option<()> {
    let (code, count) = w.one_of([("extract", 1), ("extract", 1), ("pair", 2)])?;
    let bodies = vec![body(w)?; count];
    w.give(Command::Ask { code: code.into(), bodies })
}

/// Asks the registry about a party or about somebody else.
fn ask_about(w: &mut World) -> Option<()> {
    let (person, order) = (if w.varies() { w.party()? } else { Resident::RELATIVE }, SendOrder::Sequential);
    w.has_early_request |= person == Resident::RELATIVE && !w.has_ledgers();
    let (subject, body) = (
        format!("{} {}", w.text(), person.snils()),
        Content(format!(r#"{{"snils":"{}"}}"#, person.snils()).into_bytes()),
    );
    let bodies = vec![RequestBody { subject, key: String::new(), body }];
    w.give(Command::AskKinds(Box::new(KindsRequest { kinds: vec![RESULT_KIND.into()], bodies, order })))
}

fn give_up(w: &mut World) -> Option<()> {
    w.give(Command::GiveUpAsk { asking: w.case()?.request_groups().last()?.number })
}

/// Answers a request as the registry.
fn reply(w: &mut World) -> Option<()> {
    let at = w.taken.iter().position(|request| request.case == w.cases[w.slot].id)?;
    let (request, answer) = (w.taken.remove(at), w.text());
    w.complete(REGISTRY, &request, answer);
    w.tracked().twin = None;
    Some(())
}

fn choose_notices(w: &mut World) -> Option<()> {
    let party = w.party()?;
    let own = id_of(w, &*w.case()?, party);
    w.give(Command::ChooseNotices(Box::new(Addresses {
        email: party.email(),
        party: own.unwrap_or(0),
        ..Addresses::default()
    })))?;
    let is_sure = !w.cluster.is_cut && w.lag == 0;
    let tracked = w.tracked();
    tracked.listeners.retain(|_| own.is_some());
    tracked.listeners.extend(is_sure.then_some(party));
    tracked.objectors.remove(&party);
    Some(())
}

fn join(w: &mut World) -> Option<()> {
    let (case, other) = (w.case()?, w.pick(w.cases.len()));
    let (with, snapshot) = (w.cases[other].seen.clone()?, w.cluster.snapshot());
    let cases = snapshot.cases_beside(&with).expect(IN_MEMORY);
    let is_first = snapshot.complex_request(case.id()).expect(IN_MEMORY).len() > 1;
    let after = Vec::from_iter((case.state() == State::Draft).then(|| with.id().to_owned()));
    let membership = case.membership_in(&cases, &after, is_first, w.today()).ok()?;
    w.give(Command::Complex(complex::Command::Join(Box::new(membership))))?;
    let is_free = case.links().membership.is_some() || !cases.iter().any(Case::is_blocked);
    w.expect(is_free, Invariant::Blocked, "new work is linked to a blocked case", &"complex request");
    Some(())
}

fn stop_waiting(w: &mut World) -> Option<()> {
    let reason = w.text();
    w.give(Command::Complex(complex::Command::StopWaiting { reason }))
}

fn take_over(w: &mut World) -> Option<()> {
    w.give(Command::TakeOver)
}

fn assign(w: &mut World) -> Option<()> {
    let officer = region::staff(Role::Officer, w.case()?.holding_office()).id;
    let (expected, even_if_absent) = (w.maybe(|w| Some(w.case()?.officer_id().to_owned())), w.varies());
    w.give(Command::Work(Box::new(work::Command::Assign { officer, expected, even_if_absent })))
}

fn comment(w: &mut World) -> Option<()> {
    let case = w.case()?;
    let command = match case.comments().last().filter(|comment| comment.read_ms.is_none()) {
        Some(unread) => work::Command::MarkRead { comment: unread.number },
        None => work::Command::Comment { text: w.text(), addressee: w.head_of(case.holding_office()).id },
    };
    w.give(Command::Work(Box::new(command)))
}

fn annul(w: &mut World) -> Option<()> {
    let command = Action::Annul.because(w.text());
    w.give_both(command)
}

/// Returns a party's id, unless the action comes from a released client.
fn id_of(w: &mut World, case: &Case, person: Resident) -> Option<u32> {
    let position = case.applicants().position(|one| Resident::of(one) == person)?;
    (w.has_rules() && w.pick(4) < 3).then(|| case.parties()[position].id)
}
