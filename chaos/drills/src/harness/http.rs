//! A minimal HTTP/1.1 client for a node's metrics and health port, and for the SMEV emulator.

use std::net::SocketAddr;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const ANSWERS_WITHIN: Duration = Duration::from_secs(5);
/// The response size limit. Metrics take tens of KiB, and the emulator's request log a few MiB.
const ANSWER_MAX: u64 = 64 << 20;

/// Sends a GET request and returns the response's headers and body.
pub async fn get(address: SocketAddr, path: &str) -> std::io::Result<String> {
    call(address, "GET", path, "").await
}

/// Sends a POST request and returns the response's headers and body.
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
