//! Runs the commands that cause and undo a fault.
//!
//! Each command has a session of its own and no terminal. Ctrl-C and a closed terminal therefore reach neither the command
//! nor a node that it starts, and a command that needs a password fails before it has caused the fault.

use crate::harness::process;
use std::io::{Read, Seek, SeekFrom, Write};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// The time limit of a command. systemd allows a node a minute to stop and 90 s to start.
pub(super) const COMMAND_WITHIN: Duration = Duration::from_secs(120);
/// The number of bytes at the end of a failed command's output that its error shows.
const OUTPUT_SHOWN: u64 = 600;
/// The guardian's script. A line is the id of a running command, is empty after that command, or says `done`. If its input
/// ends without `done`, it waits for the running command and then runs `$1`.
const GUARDIAN: &str = r#"running=
while read -r line; do [ "$line" = done ] && exit; running=$line; done
waited=0
while [ -n "$running" ] && [ $waited -lt 120 ] && kill -0 "$running"; do sleep 1; waited=$((waited + 1)); done
exec sh -c "$1""#;

/// A shell command with its environment.
#[derive(Debug, Clone)]
pub(super) struct Script {
    pub text: String,
    pub env: Vec<(&'static str, String)>,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum Failed {
    #[error("{0}")]
    Ended(String),
    /// The command is still running, in the process group with this id.
    #[error("it did not end within {} s", COMMAND_WITHIN.as_secs())]
    Hangs(u32),
}

impl Failed {
    /// Kills the command if it is still running.
    pub fn kill(&self) {
        if let Self::Hangs(group) = self
            && let Ok(group @ 2..) = libc::pid_t::try_from(*group)
        {
            // An error means that it has just ended.
            let _ = process::send(-group, libc::SIGKILL);
        }
    }
}

impl Script {
    fn shell(&self, text: &str) -> Command {
        let mut command = Command::new("sh");
        command.arg("-c").arg(text).envs(self.env.iter().cloned());
        new_session(&mut command);
        command
    }

    /// Runs the command. The guardian, if there is one, will not act before the command has ended.
    pub async fn run(&self, mut guardian: Option<&mut Guardian>) -> Result<(), Failed> {
        let not_run = |error: std::io::Error| Failed::Ended(format!("it could not be run: {error}"));
        // Use a file, because a pipe would break under a node that the command leaves running.
        let mut output = tempfile::tempfile().map_err(not_run)?;
        let mut command = self.shell(&self.text);
        command.stdin(Stdio::null());
        command.stdout(output.try_clone().map_err(not_run)?).stderr(output.try_clone().map_err(not_run)?);
        let mut child = tokio::process::Command::from(command).spawn().map_err(not_run)?;
        let id = child.id().unwrap_or(0);
        if let Some(guardian) = &mut guardian {
            guardian.tell(&id.to_string());
        }
        let ended = tokio::time::timeout(COMMAND_WITHIN, child.wait()).await;
        if let Some(guardian) = &mut guardian {
            guardian.tell("");
        }
        let status = ended.map_err(|_| Failed::Hangs(id))?.map_err(not_run)?;
        if status.success() {
            return Ok(());
        }
        let text = tail(&mut output);
        Err(Failed::Ended(if text.is_empty() { status.to_string() } else { format!("{status}: {text}") }))
    }
}

/// A separate process that runs a command if this program ends, for any reason, without dismissing it.
pub(super) struct Guardian(Child);

impl Guardian {
    pub fn start(script: &Script) -> std::io::Result<Self> {
        let mut command = script.shell(GUARDIAN);
        command.arg("okno-chaos-guardian").arg(&script.text);
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().map(Self)
    }

    fn tell(&mut self, line: &str) {
        if let Some(input) = &mut self.0.stdin {
            // If somebody has killed the guardian, the drill still undoes the fault itself.
            let _ = input.write_all(format!("{line}\n").as_bytes());
        }
    }

    pub fn dismiss(mut self) {
        self.tell("done");
        // Its exit status says nothing.
        let _ = self.0.wait();
    }
}

/// Returns the end of a file as one line without control characters.
pub(super) fn tail(file: &mut std::fs::File) -> String {
    let length = file.metadata().map_or(0, |metadata| metadata.len());
    let mut bytes = Vec::new();
    let read = file.seek(SeekFrom::Start(length.saturating_sub(OUTPUT_SHOWN)));
    if let Err(error) = read.and_then(|_| file.take(OUTPUT_SHOWN).read_to_end(&mut bytes)) {
        return format!("its output cannot be read: {error}");
    }
    String::from_utf8_lossy(&bytes).replace(char::is_control, " ").trim().to_owned()
}

/// Quotes a text as one word for a POSIX shell.
pub(super) fn quote(text: &str) -> String {
    let plain = |letter: char| letter.is_ascii_alphanumeric() || "-_./:@".contains(letter);
    if !text.is_empty() && text.chars().all(plain) {
        text.to_owned()
    } else {
        format!("'{}'", text.replace('\'', r"'\''"))
    }
}

#[allow(unsafe_code)]
fn new_session(command: &mut Command) {
    // SAFETY: between fork and exec only setsid is called, which is async-signal-safe, and nothing is allocated.
    unsafe {
        command.pre_exec(|| if libc::setsid() < 0 { Err(std::io::Error::last_os_error()) } else { Ok(()) });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_failed_command_reports_its_output_and_quoted_text_stays_text() {
        let text = "it's $(exit) `a` \"b\"; c";
        let script = Script {
            text: format!("echo {} $NAME >&2; exit 3", quote(text)),
            env: vec![("NAME", "7".into())],
        };
        assert_eq!(script.run(None).await.unwrap_err().to_string(), format!("exit status: 3: {text} 7"));
    }

    #[test]
    fn the_guardian_acts_only_if_it_was_not_dismissed() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("undone");
        let script =
            Script { text: "touch \"$FILE\"".into(), env: vec![("FILE", file.display().to_string())] };
        Guardian::start(&script).unwrap().dismiss();
        assert!(!file.exists());
        // Waiting closes the guardian's input, as the death of this program does.
        assert!(Guardian::start(&script).unwrap().0.wait().unwrap().success());
        assert!(file.exists());
    }
}
