//! `okno-chaos histories`, which runs generated histories of the domain.

use crate::{
    cli::HistoryArgs,
    output::{self, Ending},
};
use okno_sim::histories::{self, Campaign, KnownFault, Outcome, Script};

/// The number of histories from which a gap in the coverage is a failure.
const COVERING: u64 = 1_000;

pub fn run(args: &HistoryArgs) -> anyhow::Result<Ending> {
    let known = KnownFault::read(include_str!("../../../tests/known-faults.toml"))?;
    if let Some(path) = &args.script {
        return match std::fs::read_to_string(path)
            .map_err(|error| error.to_string())
            .and_then(|text| text.parse::<Script>())
        {
            Ok(script) => show(&script.run(), &known),
            Err(error) => {
                output::warn(&format!("okno-chaos: {}: {error}", path.display()));
                Ok(Ending::Usage)
            }
        };
    }
    if let Some(seed) = args.seed {
        return show(&histories::generate(seed), &known);
    }
    let (from, began) = (args.from.unwrap_or_else(output::fresh_seed), std::time::Instant::now());
    let campaign =
        Campaign::run(from..from + args.seeds, args.threads.map_or_else(output::cores, usize::from), &known);
    let ((commands, pairs), gaps) = (campaign.coverage(), campaign.gaps());
    output::print(&format!(
        "{} histories from seed {from}, {} actions, {:.0?}\n{commands} kinds of command succeeded, {pairs} pairs of features met, {} gaps\n",
        args.seeds,
        campaign.actions,
        began.elapsed(),
        gaps.len()
    ))?;
    let gaps = if args.seeds < COVERING { Vec::new() } else { gaps };
    gaps.iter().try_for_each(|gap| output::print(&format!("gap: {gap}\n")))?;
    for ((finding, says), seeds) in &campaign.known {
        let (count, first) = (seeds.len(), seeds.first().unwrap_or(&from));
        output::print(&format!(
            "known fault {finding} in {count} histories, first in seed {first}: {says}\n"
        ))?;
    }
    for (clause, seeds) in &campaign.failures {
        // The examples show different messages first.
        let (mut shown, mut examples) = (std::collections::BTreeSet::new(), Vec::from_iter(seeds));
        examples.sort_by_cached_key(|(_, violation)| !shown.insert(violation.detail.clone()));
        for (seed, _) in examples.into_iter().take(args.examples) {
            output::print(&format!("\n# seed {seed}, one of {} in which {clause}\n", seeds.len()))?;
            let script = histories::generate(*seed).script;
            show(&script.shrink(|one| one.clause == *clause && one.among(&known).is_none()).run(), &known)?;
        }
    }
    output::print(&format!("{} clauses of the invariants were violated\n", campaign.failures.len()))?;
    Ok(if campaign.failures.is_empty() && gaps.is_empty() { Ending::Held } else { Ending::Broken })
}

fn show(outcome: &Outcome, known: &[KnownFault]) -> anyhow::Result<Ending> {
    output::print(&outcome.script.to_string())?;
    for violation in &outcome.violations {
        let mark = violation.among(known).map(|fault| format!(" (known fault {})", fault.finding));
        output::print(&format!("# {violation}{}\n", mark.unwrap_or_default()))?;
    }
    Ok(if outcome.violations.iter().all(|one| one.among(known).is_some()) {
        Ending::Held
    } else {
        Ending::Broken
    })
}
