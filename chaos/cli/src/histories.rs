//! `okno-chaos histories`, which runs generated histories of the domain.

use crate::{
    cli::HistoryArgs,
    output::{self, Ending},
};
use okno_sim::histories::{self, Campaign, Outcome, Script};

/// The number of histories from which a gap in the coverage is a failure.
const COVERING: u64 = 1_000;

pub fn run(args: &HistoryArgs) -> anyhow::Result<Ending> {
    if let Some(path) = &args.script {
        return match std::fs::read_to_string(path)
            .map_err(|error| error.to_string())
            .and_then(|text| text.parse::<Script>())
        {
            Ok(script) => show(&script.run()),
            Err(error) => {
                output::warn(&format!("okno-chaos: {}: {error}", path.display()));
                Ok(Ending::Usage)
            }
        };
    }
    if let Some(seed) = args.seed {
        return show(&histories::generate(seed));
    }
    let (from, began) = (args.from.unwrap_or_else(output::fresh_seed), std::time::Instant::now());
    let campaign =
        Campaign::run(from..from + args.seeds, args.threads.map_or_else(output::cores, usize::from));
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
    for (clause, seeds) in &campaign.failures {
        for seed in seeds.keys().take(args.examples) {
            output::print(&format!("\n# seed {seed}, one of {} in which {clause}\n", seeds.len()))?;
            show(&histories::generate(*seed).script.shrink(clause).run())?;
        }
    }
    output::print(&format!("{} clauses of the invariants were violated\n", campaign.failures.len()))?;
    Ok(if campaign.failures.is_empty() && gaps.is_empty() { Ending::Held } else { Ending::Broken })
}

fn show(outcome: &Outcome) -> anyhow::Result<Ending> {
    output::print(&outcome.script.to_string())?;
    outcome.violations.iter().try_for_each(|violation| output::print(&format!("# {violation}\n")))?;
    Ok(if outcome.violations.is_empty() { Ending::Held } else { Ending::Broken })
}
