//! Runs generated histories, the scripts of earlier failures, and the planted faults.

use okno_sim::histories::{Campaign, Script, generate};

fn scripts() -> impl Iterator<Item = &'static str> {
    include_str!("histories.txt").split("\n\n")
}

#[test]
fn a_minute_of_histories_holds_and_covers_every_command_and_pair() {
    let campaign = Campaign::run(1..1_201, 2);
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
        assert!(outcome.violations.is_empty(), "{text}\n{:?}", outcome.violations);
        assert_eq!(actions(&outcome.script.to_string()), actions(text), "{text}");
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
        (Fault::Overbook, Invariant::Slots),
        (Fault::PanicOnUnblock, Invariant::Sound),
    ] {
        PLANTED.set(Some(fault));
        let scripted = scripts().map(|text| text.parse::<Script>().unwrap().run());
        let caught = scripted.chain((1..500).map(generate)).find_map(|outcome| {
            let clause = outcome.violations.iter().find(|one| one.invariant == invariant)?.clause;
            Some(outcome.script.shrink(clause))
        });
        let script = caught.unwrap_or_else(|| panic!("{invariant:?} misses {fault:?}"));
        assert!(script.to_string().lines().count() <= 20, "{script}");
        PLANTED.set(None);
        assert!(script.run().violations.is_empty(), "the script fails without {fault:?}: {script}");
    }
}
