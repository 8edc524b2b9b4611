//! Ends the process after a fatal error.

/// Ends the process without running exit handlers. `std::process::exit` would run RocksDB's handler, which waits for
/// a running compaction. That takes minutes on a busy host, and never ends on a disk that hangs.
#[allow(unsafe_code)]
pub fn at_once(code: i32) -> ! {
    // SAFETY: the call takes an integer and does not return.
    unsafe { libc::_exit(code) }
}

#[cfg(test)]
mod tests {
    #[test]
    #[allow(unsafe_code)]
    fn no_exit_handler_runs() {
        extern "C" fn handler() {
            super::at_once(1);
        }
        let mut status = 0;
        // SAFETY: the child only registers the handler and exits. `status` outlives the call that writes it.
        unsafe {
            let child = libc::fork();
            if child == 0 {
                libc::atexit(handler);
                super::at_once(74);
            }
            assert_eq!(libc::waitpid(child, &raw mut status, 0), child);
        }
        assert_eq!(libc::WEXITSTATUS(status), 74);
    }
}
