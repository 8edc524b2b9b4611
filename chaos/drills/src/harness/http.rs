//! A plain HTTP/1.1 request to a node's own port of figures and health, or to the emulator of the state.

use std::net::SocketAddr;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const ANSWERS_WITHIN: Duration = Duration::from_secs(5);
/// Figures take some tens of KiB, the emulator's record of what it received some MiB.
const ANSWER_MAX: u64 = 64 << 20;

/// Head and body of the answer to a GET.
pub async fn get(address: SocketAddr, path: &str) -> std::io::Result<String> {
    call(address, "GET", path, "").await
}

/// Head and body of the answer to a POST.
pub async fn post(address: SocketAddr, path: &str, body: &str) -> std::io::Result<String> {
    call(address, "POST", path, body).await
}

async fn call(address: SocketAddr, method: &str, path: &str, body: &str) -> std::io::Result<String> {
    let call = async {
        let mut stream = TcpStream::connect(address).await?;
        let request = format!(
            "{method} {path} HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        stream.write_all(request.as_bytes()).await?;
        let mut answer = Vec::new();
        stream.take(ANSWER_MAX).read_to_end(&mut answer).await?;
        Ok(String::from_utf8_lossy(&answer).into_owned())
    };
    tokio::time::timeout(ANSWERS_WITHIN, call).await?
}
