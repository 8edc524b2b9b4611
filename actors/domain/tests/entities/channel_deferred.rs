//! Tests a channel to an external system that answers asynchronously: external ids, waiting without a slot,
//! early, late, duplicate and unsolicited answers, their files, and the polling lease.

use crate::entities::{
    laws::person,
    world::{World, origin},
};
use okno_domain::{
    case::{self, Exchange, RequestBody, Step},
    catalogue::{GroupSpec, Process, RequestSpec, SendOrder, Text, Wait},
    channel::{
        Channel, Command, InboundState, MessageState, NewInbound, Outgoing, Reply, Retry, Settings, Take,
        Token, Verdict, VerdictKind,
        notes::{AsyncAnswer, Effect, Note, NoteResult, Postponed},
    },
    exchange::Content,
    file::{File, FileId},
    level,
    time::DAY_MS,
};
use std::sync::Arc;

const SMEV: &str = "smev";

struct Run {
    world: World,
}

fn answer(outside_id: &str, answer_id: &str, effect: Effect, files: &[FileId]) -> Note {
    let body = Some(Content(format!("<{answer_id}/>").into_bytes()));
    let (outside_id, answer_id) = (outside_id.into(), answer_id.into());
    Note::Answer(AsyncAnswer {
        outside_id,
        answer_id,
        effect,
        text: "ответ".into(),
        body,
        files: files.to_vec(),
    })
}

fn token(message: &Outgoing) -> Token {
    let MessageState::Out { token, .. } = message.state else { panic!("{message:?}") };
    token
}

fn leaves(message: &Outgoing, outside_id: &str, file: Option<FileId>) -> Note {
    let body = Content(format!("<{outside_id}/>").into_bytes());
    Note::Leaves { id: message.id.clone(), token: token(message), outside_id: outside_id.into(), body, file }
}

impl Run {
    /// Sets up a channel with one slot and two attempts, whose requests expire after five days.
    fn new() -> Self {
        let mut world = World::with_office();
        (world.origin, world.level) = (origin("admin", "root", ""), level::STATE);
        let title = Text { ru: "Запрос".into(), en: "Request".into() };
        let ask = GroupSpec {
            code: "ask".into(),
            title: title.clone(),
            requests: vec![RequestSpec { channel: SMEV.into(), kind: "facts".into() }],
            wait: Wait::All,
            order: SendOrder::Parallel,
            blocking: false,
            mandatory: false,
            expires_ms: Some(5 * DAY_MS),
        };
        let process =
            Process { module: SMEV.into(), service: "paper".into(), asks: vec![ask], claimed: Vec::new() };
        world.processes(&[Arc::new(process)]).unwrap();
        let (connectors, retry) =
            (vec!["one".into(), "two".into()], Retry { attempts: 2, base_ms: 10, max_ms: 1_000 });
        let settings =
            Settings { title, connectors, parallel: 1, retry, breaker: None, ..Settings::default() };
        world.channel(SMEV, &Command::Configure { settings: Box::new(settings) }).unwrap();
        Self { world }
    }

    /// Opens a case, sends its request, and returns the dispatched message.
    fn ask(&mut self) -> Arc<Outgoing> {
        self.world.origin = origin("operator", "anna", "ws-1");
        let (id, opened) = self.world.open(&case::Opening::new("tikhaya", "paper", [person()]).into());
        opened.unwrap();
        self.world.case(&id, &case::Command::Advance { step: Step::Accept }).unwrap();
        let bodies = vec![RequestBody {
            subject: "о чём-то".into(),
            key: String::new(),
            body: Content(b"{}".to_vec()),
        }];
        self.world.case(&id, &case::Command::Ask { code: "ask".into(), bodies }).unwrap();
        self.take()
    }

    fn take(&mut self) -> Arc<Outgoing> {
        self.world.advance_to(self.world.now_ms + 1_000);
        self.world.origin = origin("connector", "one", "");
        let take = Command::Exchange { verdicts: Vec::new(), take: Take { messages: 1, bytes: 0 } };
        let Ok(Reply::Exchanged(mut exchanged)) = self.world.channel(SMEV, &take) else { panic!("refused") };
        exchanged.handed.pop().expect("a slot is free")
    }

    fn settle(&mut self, message: &Outgoing, said: VerdictKind) -> String {
        self.world.origin = origin("connector", "one", "");
        let verdicts = vec![Verdict { id: message.id.clone(), token: token(message), said }];
        let settled = self.world.channel(SMEV, &Command::Exchange { verdicts, take: Take::default() });
        settled.err().map(|refusal| refusal.reason).unwrap_or_default()
    }

    fn note(&mut self, connector: &str, notes: &[Note]) -> Vec<NoteResult> {
        self.world.origin = origin("connector", connector, "");
        let Ok(Reply::Noted(noted)) = self.world.channel(SMEV, &Command::Note { notes: notes.to_vec() })
        else {
            panic!("refused")
        };
        noted
    }

    fn reasons(&mut self, connector: &str, notes: &[Note]) -> Vec<String> {
        self.note(connector, notes).into_iter().map(|noted| noted.reason).collect()
    }

    fn sent(&mut self, outside_id: &str, file: Option<FileId>) -> Arc<Outgoing> {
        let message = self.ask();
        assert_eq!(self.reasons("one", &[leaves(&message, outside_id, file)]), [""]);
        assert_eq!(self.settle(&message, VerdictKind::Await), "");
        message
    }

    fn channel(&self) -> &Channel {
        &self.world.channels[SMEV].state
    }

    fn exchange(&self, message: &Outgoing) -> Exchange {
        self.world.cases[&message.case].state.exchanges().next().unwrap().clone()
    }

    fn holds(&mut self, file: FileId) -> u64 {
        self.world.held::<File>(&file.to_string()).state.head().references
    }
}

#[test]
fn a_sent_message_frees_its_slot_and_any_connector_answers_it_once() {
    let mut run = Run::new();
    let (envelope, attachment) = (FileId([1; 32]), FileId([2; 32]));
    let (first, second) = (run.sent("a", Some(envelope)), run.sent("b", None));
    let counts = run.channel().head().counts;
    assert_eq!(
        (counts.live, counts.awaiting, counts.out, counts.oldest_ms, run.holds(envelope)),
        (2, 2, 0, None, 1)
    );

    let done = answer("a", "a2", Effect::Complete, &[attachment]);
    let noted = run.note("two", &[answer("a", "a1", Effect::Progress, &[]), done.clone(), done.clone()]);
    assert_eq!(noted.iter().map(|noted| noted.duplicate).collect::<Vec<_>>(), [false, false, true]);
    assert!(run.note("one", &[done])[0].duplicate);
    let exchange = run.exchange(&first);
    let bodies = exchange.answer.iter().chain(&exchange.others).map(|body| run.world.body(body).unwrap());
    assert_eq!(bodies.collect::<Vec<_>>(), [&b"<a2/>"[..], b"<a/>", b"<a1/>"]);
    assert_eq!((exchange.state.name(), run.holds(envelope), run.holds(attachment)), ("answered", 1, 1));

    // One answer arrives too late, and another belongs to no request.
    run.world.advance_to(run.world.now_ms + 6 * DAY_MS);
    assert_eq!(run.exchange(&second).state.name(), "expired");
    let (late, stray) = (FileId([3; 32]), FileId([4; 32]));
    let notes = [answer("b", "b1", Effect::Complete, &[late]), answer("c", "c1", Effect::Complete, &[stray])];
    assert_eq!(run.reasons("one", &notes), ["", ""]);
    assert!(run.note("one", &notes).iter().all(|noted| noted.duplicate));
    let states: Vec<InboundState> = run.channel().inbound().map(|letter| letter.state.clone()).collect();
    let [InboundState::Taken { case, .. }, InboundState::Parked { reason, .. }] = &states[..] else {
        panic!("{states:?}")
    };
    assert_eq!(
        (case, reason.as_str(), run.holds(late), run.holds(stray)),
        (&second.case, "ANSWER_UNASKED", 1, 1)
    );

    // Files are released with the bodies that refer to them.
    run.world.origin = origin("operator", "anna", "ws-1");
    for message in [&first, &second] {
        let step = Step::Withdraw { reason: "передумал".into() };
        run.world.case(&message.case, &case::Command::Advance { step }).unwrap();
    }
    run.world.origin = origin("admin", "root", "");
    run.world.channel(SMEV, &Command::DropLetter { letter: 2, reason: "не наше".into() }).unwrap();
    run.world.advance_to(run.world.now_ms + 368 * DAY_MS);
    assert_eq!([envelope, attachment, late, stray].map(|file| run.holds(file)), [0; 4]);
    assert!(run.world.bodies.is_empty(), "{:?}", run.world.bodies.keys());

    // The next message that ends evicts the old records.
    run.sent("d", None);
    run.note("one", &[answer("d", "d1", Effect::Reject, &[])]);
    let find = |id: &str| Note::Find { outside_id: id.into(), answer_id: "new".into() };
    let known = run.note("one", &[find("a"), find("b"), find("d")]).into_iter().map(|noted| noted.kind);
    assert_eq!(known.collect::<Vec<_>>(), ["", "", "facts"]);
}

#[test]
fn a_postponed_message_keeps_its_external_id_and_is_never_dead_lettered() {
    let mut run = Run::new();
    let later = |anew| {
        VerdictKind::Postpone(Postponed {
            reason: "сбой".into(),
            retry_after_ms: 0,
            body: None,
            anew,
            dead: false,
        })
    };
    let other = run.sent("taken", None);
    let mut message = run.ask();
    assert_eq!(run.settle(&message, VerdictKind::Await), "FIELD_INVALID");
    assert_eq!(run.reasons("two", &[leaves(&message, "a", None)]), ["LEASE_FOREIGN"]);
    assert_eq!(
        run.reasons("one", &[leaves(&message, "taken", None), leaves(&message, "a", None)]),
        ["OUTSIDE_ID_TAKEN", ""]
    );
    for _ in 0..5 {
        assert_eq!(run.settle(&message, later(false)), "");
        let before = std::mem::replace(&mut message, run.take());
        assert_eq!(run.reasons("one", &[leaves(&before, "b", None)]), ["DELIVERY_LOST"]);
        assert_eq!((message.outside.current(), message.attempts), (Some("a"), 0));
    }
    assert_eq!(run.exchange(&message).progress, "сбой");
    run.settle(&message, later(true));
    message = run.take();
    assert_eq!(message.outside.current(), None);

    // A rejection for a retired id does not end the message, but an answer does, even before the connector
    // has settled.
    run.note("one", &[leaves(&message, "b", None), answer("a", "a1", Effect::Reject, &[])]);
    assert_eq!(run.exchange(&message).state.name(), "sent");
    run.note("two", &[answer("a", "a2", Effect::Complete, &[])]);
    assert_eq!(
        (run.exchange(&message).state.name(), run.settle(&message, VerdictKind::Await).as_str()),
        ("answered", "MESSAGE_UNKNOWN")
    );

    // A message that the external system returns counts as a failed attempt.
    run.note("one", &[answer("taken", "t1", Effect::Again, &[])]);
    let again = run.take();
    assert_eq!((&again.id, again.outside.current()), (&other.id, None));
    run.note("one", &[leaves(&again, "c", None), answer("c", "c1", Effect::Again, &[])]);
    assert_eq!(run.channel().dead().count(), 1);
}

#[test]
fn the_polling_lease_is_exclusive_until_expired_or_released() {
    let mut run = Run::new();
    let poll = |holder: &str, for_ms| Note::Poll { queue: "q".into(), holder: holder.into(), for_ms };
    assert_eq!(
        run.reasons("one", &[poll("a", 5_000), poll("b", 5_000), poll("b", 0), poll("a", 9_000)]),
        ["", "POLLER_OTHER", "POLLER_OTHER", ""]
    );
    run.world.advance_to(run.world.now_ms + 8_999);
    assert_eq!(run.reasons("two", &[poll("a", 5_000)]), ["POLLER_OTHER"]);
    run.world.advance_to(run.world.now_ms + 1);
    assert_eq!(run.reasons("two", &[poll("b", 5_000), poll("b", 0), poll("c", 5_000)]), ["", "", ""]);
    run.world.level = level::DOCUMENTS;
    assert!(run.world.channel(SMEV, &Command::Note { notes: vec![poll("c", 5_000)] }).is_err());
}

#[test]
fn only_pending_inbound_messages_count_against_the_depth() {
    let mut run = Run::new();
    let mut settings = run.channel().settings().unwrap().clone();
    settings.inbound.depth = 2;
    run.world.channel(SMEV, &Command::Configure { settings: Box::new(settings) }).unwrap();
    let letter = |id: &str, settled| {
        let (about, kind, subject) = (String::new(), "question".into(), "вопрос".into());
        let letter = NewInbound { outside_id: id.into(), about, kind, subject, body: Content(id.into()) };
        Note::Letter { letter, files: Vec::new(), parked: String::new(), settled }
    };
    let notes = [
        letter("a", true),
        letter("b", true),
        letter("a", true),
        letter("c", false),
        letter("d", false),
        letter("e", false),
        letter("f", true),
    ];
    assert_eq!(run.reasons("one", &notes), ["", "", "", "", "", "CHANNEL_FULL", ""]);
}

fn ask_again(run: &mut Run) -> (u32, u32) {
    run.world.origin = origin("node", "1", "");
    let Ok(Reply::Moved { count, left }) = run.world.channel(SMEV, &Command::AskAgain) else {
        panic!("refused")
    };
    (count, left)
}

#[test]
fn a_restored_channel_doubts_its_backlog_once_and_still_takes_the_old_answers() {
    let mut run = Run::new();
    let sent: Vec<_> = (0..70).map(|n| run.sent(&format!("id{n}"), None)).collect();
    let out = run.ask();
    run.world.origin = origin("node", "1", "");
    assert_eq!(run.world.channel(SMEV, &Command::AskAgain).unwrap_err().reason, "FEATURE_LEVEL_LOW");
    (run.world.level, run.world.generation) = (level::RECOVERY, 10);
    assert_eq!([ask_again(&mut run), ask_again(&mut run), ask_again(&mut run)], [(64, 7), (7, 0), (0, 0)]);
    assert!(
        run.channel()
            .messages()
            .all(|message| message.outside.doubted && message.state == MessageState::Ready)
    );
    assert_eq!(run.settle(&out, VerdictKind::Await), "DELIVERY_LOST");

    // The first is asked under a new id, and its old answer was not lost after all.
    let first = run.take();
    assert_eq!(run.reasons("one", &[leaves(&first, "new", None)]), [""]);
    assert_eq!(run.settle(&first, VerdictKind::Await), "");
    assert_eq!(ask_again(&mut run), (0, 0));
    assert!(!run.channel().message(&first.id).unwrap().outside.doubted);
    run.note("one", &[answer("id0", "a0", Effect::Complete, &[])]);
    assert_eq!(run.exchange(&sent[0]).state.name(), "answered");

    // The next two must not be repeated. One gets its refusal, and an operator sends the other again.
    for _ in 0..2 {
        let dead = Postponed { reason: "?".into(), retry_after_ms: 0, body: None, anew: false, dead: true };
        let message = run.take();
        assert_eq!(run.settle(&message, VerdictKind::Postpone(dead)), "");
    }
    run.note("one", &[answer("id1", "a1", Effect::Reject, &[])]);
    assert_eq!(run.exchange(&sent[1]).state.name(), "rejected");
    run.world.origin = origin("admin", "root", "");
    run.world.channel(SMEV, &Command::Redrive { which: okno_domain::channel::Selection::Oldest(9) }).unwrap();
    let redriven = &run.channel().message(&sent[2].id).unwrap().outside;
    assert_eq!((redriven.doubted, redriven.current()), (false, None));

    run.world.generation = 20;
    assert_eq!(ask_again(&mut run), (64, 5));
}

#[test]
fn a_channel_whose_system_answers_at_once_doubts_nothing() {
    let mut run = Run::new();
    let out = run.ask();
    (run.world.level, run.world.generation) = (level::RECOVERY, 10);
    assert_eq!(ask_again(&mut run), (0, 0));
    assert_eq!(run.channel().message(&out.id), Some(out.as_ref()));
}

fn park(run: &mut Run, outside_id: &str, file: FileId) {
    let letter = NewInbound {
        outside_id: outside_id.into(),
        about: String::new(),
        kind: "refused".into(),
        subject: "не проверено".into(),
        body: Content(outside_id.as_bytes().to_vec()),
    };
    let note = Note::Letter { letter, files: vec![file], parked: "ANSWER_SIGNATURE".into(), settled: false };
    assert_eq!(run.reasons("one", &[note]), [""]);
}

#[test]
fn a_recovered_message_leaves_no_parked_copy_and_a_dropped_one_is_reported() {
    let mut run = Run::new();
    let (envelope, forged) = (FileId([1; 32]), FileId([2; 32]));
    let sent = run.sent("a", None);
    park(&mut run, "refused:a1", envelope);
    park(&mut run, "refused:x1", forged);
    assert_eq!(run.reasons("one", &[Note::Recovered { letter: 1 }]), ["FEATURE_LEVEL_LOW"]);

    (run.world.origin, run.world.level) = (origin("admin", "root", ""), level::RECHECKS);
    let asked = run.world.channel(SMEV, &Command::RecheckLetters).unwrap();
    assert_eq!((asked, run.channel().head().rechecks), (Reply::Moved { count: 0, left: 2 }, 1));

    let body = run.channel().inbound().next().unwrap().body.clone();
    let recovered = Note::Recovered { letter: 1 };
    let notes = [answer("a", "a1", Effect::Complete, &[envelope]), recovered.clone(), recovered.clone()];
    let duplicates: Vec<bool> = run.note("two", &notes).iter().map(|noted| noted.duplicate).collect();
    assert_eq!(duplicates, [false, false, true]);
    assert!(run.note("one", &[recovered])[0].duplicate);
    assert_eq!((run.exchange(&sent).state.name(), run.holds(envelope)), ("answered", 1));
    assert!(run.world.body(&body).is_none() && run.channel().head().counts.parked == 1);

    let find = [Note::Find { outside_id: String::new(), answer_id: "refused:x1".into() }];
    assert!(!run.note("one", &find)[0].ended);
    run.world.origin = origin("admin", "root", "");
    run.world.channel(SMEV, &Command::DropLetter { letter: 2, reason: "подделка".into() }).unwrap();
    assert!(run.note("one", &find)[0].ended);
    assert_eq!(run.reasons("one", &[Note::Recovered { letter: 2 }]), ["LETTER_STATE"]);
}
