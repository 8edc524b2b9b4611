//! Keeps a program's memory, which holds keys and personal data, out of core dumps.

/// Forbids dumps of this process. Only root can then trace it, or list its open files.
///
/// # Panics
///
/// If the kernel refuses, because the program must not read its keys then.
#[allow(unsafe_code)]
pub fn forbid() {
    let none = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: setrlimit gets a pointer to a struct that outlives the call, and prctl gets no pointer. Both are needed: dumps
    // that are piped to a program ignore the limit, and only the limit passes to the programs that this one starts.
    let failed = unsafe {
        libc::setrlimit(libc::RLIMIT_CORE, &none) != 0
            || libc::prctl(libc::PR_SET_DUMPABLE, 0 as libc::c_ulong) != 0
    };
    assert!(!failed, "core dumps cannot be switched off: {}", std::io::Error::last_os_error());
}

#[cfg(test)]
mod tests {
    #[test]
    #[allow(unsafe_code)]
    fn a_program_that_has_started_cannot_be_dumped() {
        crate::start!();
        // SAFETY: this prctl takes no pointer.
        assert_eq!(unsafe { libc::prctl(libc::PR_GET_DUMPABLE) }, 0);
    }
}
