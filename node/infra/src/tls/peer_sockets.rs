//! TCP between nodes. Its defaults would keep a link down for seconds after a fault has ended, because each lost packet
//! doubles the pause before the next.

use futures::{StreamExt, stream::FuturesUnordered};
use socket2::SockRef;
use std::{collections::VecDeque, io, os::fd::AsFd, time::Duration};
use tokio::net::{TcpStream, lookup_host};

/// The interval at which an unanswered dial gets another beside it. The kernel would repeat it after 1, 3 and 7 s.
const DIAL_EVERY: Duration = Duration::from_millis(250);

/// Makes a connection repeat lost packets at a steady pace. The connections of a listener inherit this from it.
pub fn retransmit_steadily(socket: &impl AsFd) -> io::Result<()> {
    SockRef::from(socket).set_tcp_thin_linear_timeouts(true)
}

/// Makes a connection end once its data has been unacknowledged for `limit`.
pub(super) fn give_up_after(socket: &impl AsFd, limit: Duration) -> io::Result<()> {
    SockRef::from(socket).set_tcp_user_timeout(Some(limit))
}

/// Connects to `address` (host:port), trying its IP addresses in turn. It fails once each has failed, and the caller limits
/// the time.
pub(super) async fn dial(address: &str) -> io::Result<TcpStream> {
    let (mut addresses, mut dials) =
        (VecDeque::from_iter(lookup_host(address).await?), FuturesUnordered::new());
    let mut last_error = io::Error::other("the name has no address");
    while let Some(next) = addresses.pop_front() {
        addresses.push_back(next);
        dials.push(async move { (next, TcpStream::connect(next).await) });
        match tokio::time::timeout(DIAL_EVERY, dials.select_next_some()).await {
            Ok((_, Ok(connected))) => return Ok(connected),
            Ok((failed, Err(error))) => {
                addresses.retain(|other| *other != failed);
                last_error = error;
            }
            Err(_) => {}
        }
    }
    Err(last_error)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::net::{TcpListener, TcpSocket};

    #[tokio::test]
    async fn an_accepted_connection_inherits_the_steady_pace() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        retransmit_steadily(&listener).unwrap();
        let _dialled = dial(&listener.local_addr().unwrap().to_string()).await.unwrap();
        let (accepted, _) = listener.accept().await.unwrap();
        let accepted = SockRef::from(&accepted);
        assert!(accepted.tcp_thin_linear_timeouts().unwrap());
    }

    #[tokio::test]
    async fn a_closed_port_fails_as_refused() {
        let bound = TcpSocket::new_v4().unwrap();
        bound.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let error = dial(&bound.local_addr().unwrap().to_string()).await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::ConnectionRefused);
    }
}
