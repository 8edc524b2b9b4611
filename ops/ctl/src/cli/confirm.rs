//! Confirmation prompts for destructive or irreversible commands.

use super::{Failure, Session};
use std::io::{self, BufRead, IsTerminal as _};

/// The behaviour of a confirmation prompt when there is no terminal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum NoTerminal {
    /// Proceed. Used when the command's arguments name exactly what will be lost.
    Proceed,
    /// Refuse unless `--yes` is given. Used when the arguments do not name what would be lost.
    Refuse,
}

impl Session {
    /// Prints `what` and asks for confirmation on the terminal. Without a terminal, proceeds without asking.
    pub fn confirm(&self, what: &str) -> Result<(), Failure> {
        self.prompt(what, NoTerminal::Proceed)
    }

    /// Prints `what` and asks for confirmation on the terminal. Without a terminal, fails unless `--yes` was
    /// given.
    pub fn confirm_strictly(&self, what: &str) -> Result<(), Failure> {
        self.prompt(what, NoTerminal::Refuse)
    }

    fn prompt(&self, what: &str, no_terminal: NoTerminal) -> Result<(), Failure> {
        prompt(what, self.yes, no_terminal)
    }
}

/// Like [`Session::confirm_strictly`], for a command that contacts no node.
pub fn confirm_offline(what: &str, yes: bool) -> Result<(), Failure> {
    prompt(what, yes, NoTerminal::Refuse)
}

/// Like [`Session::confirm`], for a command that contacts no node.
pub fn ask_offline(what: &str, yes: bool) -> Result<(), Failure> {
    prompt(what, yes, NoTerminal::Proceed)
}

fn prompt(what: &str, yes: bool, no_terminal: NoTerminal) -> Result<(), Failure> {
    let terminal = io::stdin().is_terminal() && io::stderr().is_terminal();
    decide(what, yes, terminal.then(|| io::stdin().lock()), no_terminal)
}

fn decide(
    what: &str,
    yes: bool,
    input: Option<impl BufRead>,
    no_terminal: NoTerminal,
) -> Result<(), Failure> {
    if yes {
        return Ok(());
    }
    let Some(mut input) = input else {
        return match no_terminal {
            NoTerminal::Proceed => Ok(()),
            NoTerminal::Refuse => {
                Err(Failure::Declined(format!("{what}\nnothing was changed; --yes does it without asking")))
            }
        };
    };
    eprint!("{what}\nGo on? [y/N] ");
    let mut answer = String::new();
    // A read error leaves the answer empty, which counts as no.
    let _ = input.read_line(&mut answer);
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
        let done = |yes, answer: Option<&str>, no_terminal| {
            decide("It goes.", yes, answer.map(str::as_bytes), no_terminal).is_ok()
        };
        for answer in ["y\n", "YES\r\n", "да\n"] {
            assert!(done(false, Some(answer), NoTerminal::Refuse), "{answer:?}");
        }
        for answer in ["", "\n", "n\n", "нет\n", "yeah no\n"] {
            assert!(!done(false, Some(answer), NoTerminal::Proceed), "{answer:?}");
        }
        assert!(done(true, Some("n\n"), NoTerminal::Refuse), "--yes answers");
        assert!(done(false, None, NoTerminal::Proceed));
        let refused =
            decide("It goes.", false, None::<&[u8]>, NoTerminal::Refuse).expect_err("nobody agreed");
        assert_eq!(refused.exit_code(), super::super::exit::REFUSED);
        assert!(
            refused.to_string().contains("It goes.") && refused.to_string().contains("--yes"),
            "{refused}"
        );
    }
}
