//! Golden-script tests of the power policy. The transcripts under `scripts/power/` are reviewed by hand; set
//! `UPDATE_GOLDENFILES=1` to regenerate them.

use goldenscript::{Command, Runner};
use okno_ops::power::{Action, PollError, PollOutcome, PowerPolicy, PowerSection, Reading, UpsSection};
use std::{collections::BTreeMap, error::Error, fmt::Write as _};

/// The start time of each script. It is far from zero, as in production.
const BEGAN_MS: u64 = 1_000_000;

struct Script {
    policy: PowerPolicy,
    now_ms: u64,
}

/// Creates a policy for UPSs named a, b, …, where `supplies` gives the power units that each one feeds.
fn policy(supplies: &[u32], needs: u32) -> PowerPolicy {
    let ups = supplies.iter().zip('a'..);
    let ups =
        ups.map(|(&supplies, name)| UpsSection { name: name.into(), supplies, ..UpsSection::default() });
    PowerPolicy::new(2, PowerSection { ups: ups.collect(), needs, ..PowerSection::default() }, BEGAN_MS)
}

impl Default for Script {
    fn default() -> Self {
        Self { policy: policy(&[1], 1), now_ms: BEGAN_MS }
    }
}

impl Script {
    fn show(&self, actions: Vec<Action>) -> String {
        let at = (self.now_ms - BEGAN_MS) / 1_000;
        let mut text = String::new();
        for action in actions {
            let _ = match action {
                Action::Raise(c) => writeln!(text, "{at} s: + {}: {}", c.kind.name(), c.text.english),
                Action::Clear(c) => writeln!(text, "{at} s: - {}: {}", c.kind.name(), c.text.english),
                Action::Leave(words) => writeln!(text, "{at} s: LEAVE: {}", words.english),
            };
        }
        text
    }
}

impl Runner for Script {
    type Command = Command;

    fn run(&mut self, command: &Command, _: &goldenscript::Context) -> Result<String, Box<dyn Error>> {
        let mut args = command.consume_args();
        let mut out = String::new();
        match command.name.as_str() {
            // `supplies N… [needs=M]`: restarts the policy with UPSs that feed N power units each.
            "supplies" => {
                let needs = args.take_key("needs").map(str::parse).transpose()?.unwrap_or(1);
                let units: Vec<u32> =
                    std::iter::from_fn(|| args.next_pos()).map(str::parse).collect::<Result<_, _>>()?;
                *self = Self { policy: policy(&units, needs), now_ms: BEGAN_MS };
            }
            // These commands report one poll result per second, for one second unless `for` is given:
            //
            // - `says WORD… [ups=a] [charge=N] [runtime=N] [for=SECONDS]`
            // - `silent stale|gone|unreachable [ups=a] [for=SECONDS]`
            "says" | "silent" => {
                let ups: char = args.take_key("ups").map(str::parse).transpose()?.unwrap_or('a');
                let index = usize::try_from(u32::from(ups) - u32::from('a'))?;
                let seconds: u64 = args.take_key("for").map(str::parse).transpose()?.unwrap_or(1);
                let mut variables = BTreeMap::new();
                for (argument, name) in [("charge", "battery.charge"), ("runtime", "battery.runtime")] {
                    if let Some(value) = args.take_key(argument).map(str::to_owned) {
                        variables.insert(name.to_owned(), value);
                    }
                }
                let words: Vec<String> = std::iter::from_fn(|| args.next_pos()).map(str::to_owned).collect();
                let outcome = if command.name == "says" {
                    variables.insert("ups.status".to_owned(), words.join(" "));
                    PollOutcome::Reading(Reading::of(&variables))
                } else {
                    PollOutcome::PollError(match words.first().map(String::as_str) {
                        Some("stale") => PollError::Stale,
                        Some("gone") => PollError::DriverGone,
                        _ => PollError::Unreachable("connection refused".into()),
                    })
                };
                for _ in 0..seconds {
                    let actions = self.policy.on_poll(index, outcome.clone(), self.now_ms);
                    out.push_str(&self.show(actions));
                    self.now_ms += 1_000;
                }
            }
            // `start [left]`: prints whether the node may start now.
            "start" => {
                let left = args.next_pos().is_some();
                let blocked = self.policy.start_blocked(left, self.now_ms);
                out = blocked.map_or("may start\n".into(), |words| format!("{}\n", words.english));
            }
            "figures" => {
                let _ = writeln!(out, "{:?}", self.policy.metrics(self.now_ms));
            }
            other => return Err(format!("unknown command {other}").into()),
        }
        args.reject_next()?;
        Ok(out)
    }
}

macro_rules! scripts {
    ($($name:ident),* $(,)?) => {$(
        #[test]
        fn $name() {
            let file = format!("{}/tests/scripts/power/{}", env!("CARGO_MANIFEST_DIR"), stringify!($name));
            goldenscript::run(&mut Script::default(), file).expect("transcript");
        }
    )*};
}

scripts!(one_supply, two_supplies, flapping, lost, lies, start, words);
