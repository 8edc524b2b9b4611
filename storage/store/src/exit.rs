//! Ends the process after a fatal error.

/// Ends the process without running exit handlers. `std::process::exit` would run RocksDB's handler, which waits for
/// a running compaction. That takes minutes on a busy host, and never ends on a disk that hangs.
#[allow(unsafe_code)]
pub fn at_once(code: i32) -> ! {
    shut_down_sockets();
    // SAFETY: the call takes an integer and does not return.
    unsafe { libc::_exit(code) }
}

/// Tells peers and clients of the end. Linux would close the sockets only after it has freed the process's memory, which takes
/// about 100 ms for each GiB. This takes no lock of the program, and closes no descriptor that another thread may use.
#[allow(unsafe_code)]
fn shut_down_sockets() {
    // Without this list, the others only learn of the end later.
    let Ok(open) = std::fs::read_dir("/proc/self/fd") else { return };
    let numbers = open.flatten().filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    let is_network =
        |fd: &i32| matches!(socket_option(*fd, libc::SO_DOMAIN), Some(libc::AF_INET | libc::AF_INET6));
    let mut sockets = Vec::from_iter(numbers.filter(is_network));
    // Listeners come first, because a peer dials again as soon as its connection ends.
    sockets.sort_by_cached_key(|fd| socket_option(*fd, libc::SO_ACCEPTCONN) != Some(1));
    for fd in sockets {
        // SAFETY: the call takes two integers.
        unsafe { libc::shutdown(fd, libc::SHUT_RDWR) };
    }
}

/// Returns `None` if the descriptor is no socket.
#[allow(unsafe_code)]
fn socket_option(fd: i32, option: i32) -> Option<i32> {
    let (mut value, mut length) = (0_i32, size_of::<i32>() as libc::socklen_t);
    // SAFETY: both pointers are valid during the call, and `length` is the size of `value`.
    let code =
        unsafe { libc::getsockopt(fd, libc::SOL_SOCKET, option, (&raw mut value).cast(), &raw mut length) };
    (code == 0).then_some(value)
}

#[cfg(test)]
mod tests {
    use std::{
        io::{ErrorKind, Read},
        net::{TcpListener, TcpStream},
    };

    #[test]
    fn connections_end_and_ports_refuse_while_the_process_still_exists() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let (mut peer, _accepted) = (TcpStream::connect(address).unwrap(), listener.accept().unwrap());
        peer.set_nonblocking(true).unwrap();
        assert_eq!(peer.read(&mut [0]).unwrap_err().kind(), ErrorKind::WouldBlock);
        super::shut_down_sockets();
        assert_eq!(peer.read(&mut [0]).unwrap(), 0);
        assert_eq!(TcpStream::connect(address).unwrap_err().kind(), ErrorKind::ConnectionRefused);
    }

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
