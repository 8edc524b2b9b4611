//! Tests module files (R-I4): the documented example is valid, errors are reported with their location, and
//! processes are validated against the catalogue and each other.

use crate::catalogue::{
    entity::{as_principal, meta},
    support::shipped,
};
use okno_domain::{
    catalogue::{
        Catalogue, Command, GroupSpec, Process, Reply, RequestSpec, SendOrder, SourceFile, Text, Wait, check,
    },
    channel::Order,
    entity::{Entity, Refusal},
    module_file,
};
use std::{fs, path::Path, sync::Arc};

fn documented() -> String {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/client-developer/channels.md");
    let page = fs::read_to_string(page).expect("the page is there");
    let (_, rest) = page.split_once("```toml\n").expect("a file stands on it");
    rest.split_once("```").expect("to its end").0.to_owned()
}

#[test]
fn the_documented_file_is_good() {
    let module = module_file::read(&SourceFile::new("egrn.toml", documented())).expect("as documented");
    assert_eq!((module.code.as_str(), module.settings.order), ("egrn", Order::Key));
    assert_eq!(module.settings.rate.map(|rate| (rate.messages, rate.burst)), Some((10, 20)));
    assert_eq!(module.settings.breaker.map(|breaker| breaker.failures), Some(5));
    let ask = &module.processes[0].asks[0];
    assert_eq!(
        (ask.wait, ask.order, ask.blocking, ask.mandatory),
        (Wait::All, SendOrder::Parallel, true, false)
    );
    assert!(module.settings.problems().is_empty());
}

#[test]
fn omitted_settings_use_defaults_and_the_breaker_is_optional() {
    let least =
        "format = 1\n[channel]\ncode = \"a\"\ntitle = { ru = \"А\", en = \"A\" }\nconnectors = [\"one\"]\n";
    let module = module_file::read(&SourceFile::new("a.toml", least)).expect("enough");
    assert_eq!(
        (module.settings.parallel, module.settings.ack_ms, module.settings.work_ms),
        (64, 5_000, 300_000)
    );
    assert!(
        module.settings.rate.is_none() && module.settings.breaker.is_some() && module.processes.is_empty()
    );
    let without = format!("{least}[channel.breaker]\nfailures = 0\n");
    assert!(module_file::read(&SourceFile::new("a.toml", without)).expect("good").settings.breaker.is_none());
}

#[test]
fn errors_are_reported_with_their_location() {
    let wrong = |from: &str, to: &str| {
        let text = documented().replacen(from, to, 1);
        assert_ne!(text, documented(), "{from} stands there");
        let problems = module_file::read(&SourceFile::new("egrn.toml", text)).expect_err("it is wrong");
        problems.into_iter().map(|problem| problem.to_string()).collect::<Vec<_>>().join("\n")
    };
    assert_eq!(
        wrong("parallel = 64 ", "parallel = 2000 "),
        "egrn.toml:8 channel.parallel: expected 1 to 1024, found 2000"
    );
    assert_eq!(
        wrong("ack_ms = 5000 ", "ack_ms = 10 "),
        "egrn.toml:13 channel.lease.ack_ms: expected 1000 to 60000, found 10"
    );
    assert!(wrong("code = \"egrn\"", "code = \"ЕГРН\"").contains("channel.code"));
    assert!(wrong("format = 1", "format = 2").contains("egrn.toml:1 format: expected 1, found 2"));
    assert!(wrong("parallel = 64 ", "paralel = 64 ").contains("egrn.toml:8"));
    assert!(
        wrong("\"egrn-2\"]", "\"egrn-1\"]").contains("channel.connectors[1]: expected a code named once")
    );
    let huge = SourceFile::new("huge.toml", "#".repeat(module_file::BYTES_MAX + 1));
    assert!(module_file::read(&huge).is_err());
}

fn process(module: &str, service: &str, code: &str, kind: &str) -> Arc<Process> {
    let ask = GroupSpec {
        code: code.into(),
        title: Text { ru: "Сведения".into(), en: "Facts".into() },
        requests: vec![RequestSpec { channel: "egrn".into(), kind: kind.into() }],
        wait: Wait::All,
        order: SendOrder::Parallel,
        blocking: true,
        mandatory: true,
        expires_ms: None,
    };
    Arc::new(Process { module: module.into(), service: service.into(), asks: vec![ask], claimed: Vec::new() })
}

/// Decides and folds a command. Returns the number of records changed.
fn run(catalogue: &mut Catalogue, command: &Command) -> Result<u32, Refusal> {
    let decision = as_principal("admin", |context| catalogue.decide(command, context))?;
    decision.events.iter().for_each(|event| catalogue.evolve(event, &meta(7)));
    match decision.reply {
        Reply::Loaded { changed, .. } => Ok(changed),
        Reply::Nothing => panic!("commands are answered"),
    }
}

#[test]
fn processes_name_services_and_do_not_overlap() {
    let catalogue = shipped();
    let service = catalogue.services().next().expect("it has services").code.clone();
    let problem_keys = |processes: &[Arc<Process>]| {
        let problems = check::processes(processes, &catalogue);
        problems.into_iter().map(|problem| problem.key).collect::<Vec<_>>()
    };
    assert_eq!(problem_keys(&[process("one", &service, "facts", "extract")]), [""; 0]);
    assert_eq!(problem_keys(&[process("one", "nowhere", "facts", "extract")]), ["process[0].service"]);
    assert_eq!(problem_keys(&[process("Один", &service, "", "?")]).len(), 3);
    // In a sequential group, each refusal automatically triggers the next request, so the chain's length is
    // limited.
    let in_turn = |count: usize, wait| {
        let mut process = process("one", &service, "facts", "extract").as_ref().clone();
        let ask = &mut process.asks[0];
        (ask.order, ask.wait) = (SendOrder::Sequential, wait);
        ask.requests = vec![ask.requests[0].clone(); count];
        Arc::new(process)
    };
    assert_eq!(problem_keys(&[in_turn(7, Wait::Any)]), [""; 0]);
    assert_eq!(problem_keys(&[in_turn(8, Wait::Any)]), ["process[0].asks[0].requests"]);
    assert_eq!(problem_keys(&[in_turn(16, Wait::All)]), [""; 0]);
    let (one, two) = (process("one", &service, "facts", "a"), process("two", &service, "facts", "b"));
    assert_eq!(problem_keys(&[one.clone(), two]), ["process[0].asks[0].code", "process[1].asks[0].code"]);
    assert_eq!(problem_keys(&[one.clone(), one]), ["process[1].service"]);
}

/// The catalogue may change between the steps of an installation. Processes claimed before the first step can
/// still be loaded afterwards, whatever is installed in between. A refused claim changes nothing.
#[test]
fn a_claimed_module_loads_despite_intervening_changes() {
    let mut catalogue = shipped();
    let service = catalogue.services().next().expect("it has services").code.clone();
    let asks = |catalogue: &Catalogue| {
        catalogue
            .request_groups_of(&service)
            .map(|ask| (ask.code.clone(), ask.requests[0].kind.clone()))
            .collect::<Vec<_>>()
    };
    let fact = |kind: &str| vec![("facts".to_owned(), kind.to_owned())];
    let (one, two) = (process("one", &service, "facts", "a"), process("two", &service, "facts", "b"));
    assert_eq!(run(&mut catalogue, &Command::ClaimProcesses(vec![one.clone()])), Ok(1));
    assert_eq!(asks(&catalogue), [], "what is claimed cannot be asked yet");
    for other in [Command::ClaimProcesses(vec![two.clone()]), Command::LoadProcesses(vec![two.clone()])] {
        let refused = run(&mut catalogue, &other).expect_err("the code is taken");
        assert_eq!(refused.reason, "CATALOGUE_INVALID");
    }
    assert_eq!(run(&mut catalogue, &Command::LoadProcesses(vec![one.clone()])), Ok(1));
    assert_eq!(asks(&catalogue), fact("a"));
    // An unchanged process needs neither a claim nor a write.
    assert_eq!(run(&mut catalogue, &Command::ClaimProcesses(vec![one.clone()])), Ok(0));
    assert_eq!(run(&mut catalogue, &Command::LoadProcesses(vec![one])), Ok(0));
    // Until a new version is loaded, the old one stays in force and the codes of both are reserved.
    let newer = process("one", &service, "papers", "c");
    assert_eq!(run(&mut catalogue, &Command::ClaimProcesses(vec![newer.clone()])), Ok(1));
    assert_eq!(asks(&catalogue), fact("a"));
    let papers = process("two", &service, "papers", "b");
    for other in [&two, &papers] {
        assert!(run(&mut catalogue, &Command::ClaimProcesses(vec![other.clone()])).is_err());
    }
    assert_eq!(run(&mut catalogue, &Command::LoadProcesses(vec![newer])), Ok(1));
    assert_eq!(run(&mut catalogue, &Command::ClaimProcesses(vec![two])), Ok(1), "its old code is free again");
    assert!(run(&mut catalogue, &Command::ClaimProcesses(vec![papers])).is_err());
}

#[test]
fn settings_round_trip_through_a_file() {
    let whole = module_file::read(&SourceFile::new("egrn.toml", documented())).expect("as documented");
    let least = "format = 1\n[channel]\ncode = \"a\"\ntitle = { ru = \"«А» \\\"б\\\"\", en = \"A\" }\nconnectors = [\"one\"]\n\
                 order = \"strict\"\n[channel.breaker]\nfailures = 0\n";
    let least = module_file::read(&SourceFile::new("a.toml", least)).expect("enough");
    for module in [whole, least] {
        let text = module_file::write(&module.code, &module.settings);
        let again = module_file::read(&SourceFile::new("written.toml", text.clone()));
        let again = again.unwrap_or_else(|problems| panic!("{problems:?}\n{text}"));
        assert_eq!((again.code, again.settings), (module.code, module.settings));
    }
}
