//! A Landlock sandbox that cuts the worker process off from the node's keys and data, so that a file
//! exploiting a decoder cannot read them. The decoders inherit the sandbox.

use landlock::{
    ABI, Access, AccessFs, AccessNet, Ruleset, RulesetAttr, RulesetCreatedAttr, RulesetError, RulesetStatus,
    Scope, path_beneath_rules,
};

/// The paths that stay readable: programs, libraries and fonts. Paths missing on the host are skipped.
const READABLE: [&str; 8] = [
    "/usr",
    "/bin",
    "/lib",
    "/lib64",
    "/etc/ld.so.cache",
    "/etc/fonts",
    "/var/cache/fontconfig",
    "/dev/urandom",
];

/// Sandboxes the calling thread and its children as far as the kernel supports: files from Linux 5.13, TCP
/// from 6.7, signals from 6.12. Returns false if the kernel has no Landlock.
pub fn enter() -> Result<bool, RulesetError> {
    let abi = ABI::V6;
    let status = Ruleset::default()
        .handle_access(AccessFs::from_all(abi))?
        .handle_access(AccessNet::from_all(abi))?
        .scope(Scope::from_all(abi))?
        .create()?
        .add_rules(path_beneath_rules(READABLE, AccessFs::from_read(abi)))?
        .add_rules(path_beneath_rules(["/dev/null"], AccessFs::from_all(abi)))?
        .restrict_self()?;
    Ok(status.ruleset != RulesetStatus::NotEnforced)
}

#[cfg(test)]
mod tests {
    use std::{fs, process::Command, thread};

    #[test]
    fn programs_start_and_keys_are_out_of_reach() {
        let folder = tempfile::tempdir().unwrap();
        let key = folder.path().join("files.key");
        fs::write(&key, "00").unwrap();
        let fenced = || {
            let enforced = super::enter().unwrap();
            assert_eq!(
                crate::missing_on_host().iter().all(|missing| !missing.contains("Landlock")),
                enforced
            );
            assert_eq!(fs::read(&key).is_err(), enforced);
            let child = Command::new("cat").arg(&key).output().unwrap();
            assert_eq!(child.stdout.is_empty(), enforced);
        };
        thread::scope(|scope| scope.spawn(fenced).join().unwrap());
    }
}
