//! A client of clamd, the ClamAV daemon, whose protocol other virus scanners speak too.
//!
//! One connection carries one `INSTREAM` command: chunks with a four-byte length, then an empty chunk. The
//! reply is one line that ends with a NUL.

use std::io::{self, Read};
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    net::{TcpStream, UnixStream},
};

const CHUNK_BYTES: u32 = 256 * 1024;
const REPLY_BYTES_MAX: usize = 1_024;
/// The maximum number of characters of a reply that are shown and recorded.
const TEXT_MAX: usize = 120;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    Clean,
    /// The file matches the named signature.
    Infected(String),
    /// The file exceeds one of the scanner's limits, so it was not scanned completely.
    OverLimit,
    /// The file is a locked archive or document, so its content was not scanned.
    Locked,
}

/// Returns true if `address` is the absolute path of a Unix socket, or a host and a port.
pub fn is_address(address: &str) -> bool {
    let has_port = |(host, port): (&str, &str)| {
        !host.is_empty() && !host.contains(['/', ' ']) && port.parse::<u16>().is_ok_and(|port| port > 0)
    };
    address.starts_with('/') || address.rsplit_once(':').is_some_and(has_port)
}

/// Scans `content`, which is read on threads that may block. The caller must limit the time.
pub async fn scan(address: &str, content: impl Read + Send + 'static) -> io::Result<Verdict> {
    if address.starts_with('/') {
        exchange(UnixStream::connect(address).await?, content).await
    } else {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        exchange(stream, content).await
    }
}

async fn exchange(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    mut content: impl Read + Send + 'static,
) -> io::Result<Verdict> {
    let mut sent = stream.write_all(b"zINSTREAM\0").await;
    let mut ended = false;
    while sent.is_ok() && !ended {
        let read = move || next_chunk(&mut content).map(|chunk| (chunk, content));
        let (chunk, rest) = tokio::task::spawn_blocking(read).await.map_err(io::Error::other)??;
        content = rest;
        ended = chunk.len() == size_of::<u32>();
        sent = stream.write_all(&chunk).await;
    }
    // At its size limit the scanner replies and disconnects, so a reply may follow a failed write.
    match (reply(&mut stream).await.and_then(|reply| verdict(&reply)), sent) {
        (Ok(Verdict::Clean) | Err(_), Err(error)) => Err(error),
        (verdict, _) => verdict,
    }
}

/// Reads the next chunk, with its length in front. After the content's end, the chunk is empty.
fn next_chunk(content: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut chunk = vec![0; size_of::<u32>()];
    let length = Read::take(content, CHUNK_BYTES.into()).read_to_end(&mut chunk)?;
    chunk[..size_of::<u32>()].copy_from_slice(&(length as u32).to_be_bytes());
    Ok(chunk)
}

async fn reply(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<String> {
    let mut line = Vec::new();
    while line.len() < REPLY_BYTES_MAX {
        match stream.read_u8().await? {
            0 | b'\n' => return Ok(String::from_utf8_lossy(&line).into_owned()),
            byte => line.push(byte),
        }
    }
    Err(io::Error::other("the reply is too long"))
}

/// Interprets a reply. Only the exact reply for a clean file lets a file pass.
fn verdict(reply: &str) -> io::Result<Verdict> {
    let plain = |text: &str| text.chars().filter(|ch| !ch.is_control()).take(TEXT_MAX).collect::<String>();
    let found = reply.strip_prefix("stream: ").and_then(|rest| rest.strip_suffix(" FOUND"));
    match found {
        Some(name) if name.starts_with("Heuristics.Limits.Exceeded") => Ok(Verdict::OverLimit),
        Some(name) if name.starts_with("Heuristics.Encrypted") => Ok(Verdict::Locked),
        Some(name) => Ok(Verdict::Infected(plain(name))),
        None if reply == "stream: OK" => Ok(Verdict::Clean),
        None if reply.starts_with("INSTREAM size limit exceeded") => Ok(Verdict::OverLimit),
        None => Err(io::Error::other(format!("the reply is {:?}", plain(reply)))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Scans three bytes against a peer that has sent `reply`. Also returns the bytes that the peer received.
    async fn answered(reply: &[u8]) -> (Option<Verdict>, Vec<u8>) {
        let (ours, mut theirs) = tokio::io::duplex(4_096);
        theirs.write_all(reply).await.unwrap();
        theirs.shutdown().await.unwrap();
        let verdict = exchange(ours, b"abc".as_slice()).await.ok();
        let mut received = Vec::new();
        theirs.read_to_end(&mut received).await.unwrap();
        (verdict, received)
    }

    #[tokio::test]
    async fn only_a_complete_clean_reply_lets_a_file_pass() {
        let sent = b"zINSTREAM\0\0\0\0\x03abc\0\0\0\0".to_vec();
        assert_eq!(answered(b"stream: OK\0").await, (Some(Verdict::Clean), sent));
        for (reply, expected) in [
            ("stream: Made.Up FOUND\0", Some(Verdict::Infected("Made.Up".into()))),
            ("stream: Heuristics.Encrypted.Zip FOUND\0", Some(Verdict::Locked)),
            ("stream: Heuristics.Limits.Exceeded.MaxFileSize FOUND\0", Some(Verdict::OverLimit)),
            ("INSTREAM size limit exceeded. ERROR\0", Some(Verdict::OverLimit)),
            ("stream: Can't allocate memory ERROR\0", None),
            ("HTTP/1.1 200 OK\n", None),
            ("stream: OK", None),
            ("", None),
        ] {
            assert_eq!(answered(reply.as_bytes()).await.0, expected, "{reply}");
        }
    }

    #[test]
    fn an_address_is_a_socket_path_or_a_host_with_a_port() {
        for good in ["/run/clamav/clamd.ctl", "127.0.0.1:3310", "[::1]:3310", "av.mfc.example:3310"] {
            assert!(is_address(good), "{good}");
        }
        for bad in ["", "clamd.ctl", "av.mfc.example", ":3310", "tcp://av.mfc.example:3310", "av:70000"] {
            assert!(!is_address(bad), "{bad}");
        }
    }
}
