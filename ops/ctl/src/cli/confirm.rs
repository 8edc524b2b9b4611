//! Confirmation prompts for destructive or irreversible commands.

use super::{Failure, Session};
use std::io::{self, BufRead, IsTerminal as _};

/// The behaviour of a confirmation prompt when there is no terminal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Alone {
    /// Proceed. Used when the command's arguments name exactly what will be lost.
    GoesOn,
    /// Refuse unless `--yes` is given. Used when the arguments do not name what would be lost.
    Refuses,
}

impl Session {
    /// Prints `what` and asks for confirmation on the terminal. Without a terminal, proceeds without asking.
    pub fn ask(&self, what: &str) -> Result<(), Failure> {
        self.go_on(what, Alone::GoesOn)
    }

    /// Prints `what` and asks for confirmation on the terminal. Without a terminal, fails unless `--yes` was
    /// given.
    pub fn consent(&self, what: &str) -> Result<(), Failure> {
        self.go_on(what, Alone::Refuses)
    }

    fn go_on(&self, what: &str, alone: Alone) -> Result<(), Failure> {
        let terminal = io::stdin().is_terminal() && io::stderr().is_terminal();
        decide(what, self.yes, terminal.then(|| io::stdin().lock()), alone)
    }
}

fn decide(what: &str, yes: bool, person: Option<impl BufRead>, alone: Alone) -> Result<(), Failure> {
    if yes {
        return Ok(());
    }
    let Some(mut person) = person else {
        return match alone {
            Alone::GoesOn => Ok(()),
            Alone::Refuses => {
                Err(Failure::Declined(format!("{what}\nnothing was changed; --yes does it without asking")))
            }
        };
    };
    eprint!("{what}\nGo on? [y/N] ");
    let mut answer = String::new();
    // A read error leaves the answer empty, which counts as no.
    let _ = person.read_line(&mut answer);
    match answer.trim().to_lowercase().as_str() {
        "y" | "yes" | "д" | "да" => Ok(()),
        _ => Err(Failure::Declined("nothing was changed".to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_person_is_asked_and_a_script_is_not() {
        let done = |yes, answer: Option<&str>, alone| {
            decide("It goes.", yes, answer.map(str::as_bytes), alone).is_ok()
        };
        for answer in ["y\n", "YES\r\n", "да\n"] {
            assert!(done(false, Some(answer), Alone::Refuses), "{answer:?}");
        }
        for answer in ["", "\n", "n\n", "нет\n", "yeah no\n"] {
            assert!(!done(false, Some(answer), Alone::GoesOn), "{answer:?}");
        }
        assert!(done(true, Some("n\n"), Alone::Refuses), "--yes answers");
        assert!(done(false, None, Alone::GoesOn));
        let refused = decide("It goes.", false, None::<&[u8]>, Alone::Refuses).expect_err("nobody agreed");
        assert_eq!(refused.exit_code(), super::super::exit::REFUSED);
        assert!(
            refused.to_string().contains("It goes.") && refused.to_string().contains("--yes"),
            "{refused}"
        );
    }
}
