//! Runs generated histories, the scripts of earlier failures, and the planted faults.

use okno_sim::histories::{Campaign, KnownFault, Outcome, Script, Violation, generate};
use std::sync::LazyLock;

static KNOWN: LazyLock<Vec<KnownFault>> = LazyLock::new(|| {
    KnownFault::read(include_str!("../../../tests/known-faults.toml")).expect("the list is valid")
});

fn unknown(outcome: &Outcome) -> Vec<&Violation> {
    outcome.violations.iter().filter(|one| one.among(&KNOWN).is_none()).collect()
}

fn scripts() -> impl Iterator<Item = &'static str> {
    include_str!("histories.txt").split("\n\n")
}

#[test]
fn a_minute_of_histories_holds_and_covers_every_command_pair_and_field() {
    let campaign = Campaign::run(1..1_201, 2, &KNOWN);
    assert!(campaign.failures.is_empty(), "{:#?}", campaign.failures);
    assert_eq!(campaign.gaps(), [""; 0]);
}

#[test]
fn a_history_is_replayed_from_its_text() {
    let text = generate(7).script.to_string();
    assert_eq!(text.parse::<Script>().unwrap().run().script.to_string(), text);
}

/// Every action must take effect unless it is marked as refused, so that no script passes by doing nothing.
#[test]
fn the_scripts_of_earlier_failures_hold() {
    let actions = |text: &str| {
        let lines = text.lines().filter(|line| !line.starts_with('#') && !line.ends_with("# refused"));
        Vec::from_iter(lines.map(|line| line.split('#').next().unwrap().trim().to_owned()))
    };
    for text in scripts() {
        let outcome = text.parse::<Script>().unwrap().run();
        assert!(unknown(&outcome).is_empty(), "{text}\n{:?}", outcome.violations);
        assert_eq!(actions(&outcome.script.to_string()), actions(text), "{text}");
    }
}

#[test]
fn the_script_of_each_known_fault_fails_as_listed() {
    for KnownFault { finding, says, script } in &*KNOWN {
        let outcome = script.parse::<Script>().unwrap().run();
        assert!(unknown(&outcome).is_empty(), "{finding} fails differently: {:?}", outcome.violations);
        let fails = outcome.violations.iter().any(|one| one.to_string().contains(says));
        assert!(fails, "{finding} no longer says `{says}`: move its script to histories.txt");
    }
}

#[cfg(feature = "mutants")]
#[test]
fn each_invariant_catches_its_planted_fault_and_the_failure_shrinks() {
    use okno_domain::mutants::{Fault, PLANTED};
    use okno_sim::histories::Invariant;

    for (fault, invariant) in [
        (Fault::MatchByPosition, Invariant::Identity),
        (Fault::ForgetFormerParties, Invariant::Found),
        (Fault::OmitStepTexts, Invariant::Exported),
        (Fault::IgnoreHolds, Invariant::Erased),
        (Fault::DiscloseBlocked, Invariant::Blocked),
        (Fault::KeepStaleEntries, Invariant::Effects),
        (Fault::KeepRevokedRequest, Invariant::Revoked),
        (Fault::DeliverTwice, Invariant::Twin),
        (Fault::TrustStaleActs, Invariant::Offline),
        (Fault::IgnoreSuspension, Invariant::NoDeadEnd),
        (Fault::KeepUnconfirmed, Invariant::Ends),
        (Fault::Overbook, Invariant::Slots),
        (Fault::PanicOnUnblock, Invariant::Sound),
        (Fault::RefundTwice, Invariant::Money),
        (Fault::CountDisputed, Invariant::Money),
        (Fault::ForgetPapers, Invariant::Custody),
        (Fault::ReleaseSuperseded, Invariant::Custody),
        (Fault::RefuseOfferedReturn, Invariant::Offered),
        (Fault::RemindFormerOffice, Invariant::Timers),
        (Fault::CountAnnulled, Invariant::Facts),
        (Fault::TakeBeforeGiving, Invariant::Plans),
        (Fault::PassUnchecked, Invariant::Unchecked),
    ] {
        PLANTED.set(Some(fault));
        let scripted = scripts().map(|text| text.parse::<Script>().unwrap().run());
        let caught = scripted.chain((1..500).map(generate)).find_map(|outcome| {
            let clause = unknown(&outcome).iter().find(|one| one.invariant == invariant)?.clause;
            Some(outcome.script.shrink(|one| one.clause == clause && one.among(&KNOWN).is_none()))
        });
        let script = caught.unwrap_or_else(|| panic!("{invariant:?} misses {fault:?}"));
        assert!(script.to_string().lines().count() <= 20, "{script}");
        PLANTED.set(None);
        assert!(unknown(&script.run()).is_empty(), "the script fails without {fault:?}: {script}");
    }
}
