//! Plain HTTP requests to a node's metrics and health port, to an office server or to the emulator.

use http::{Request, Response};
use okno_http::{Client, Error};
use std::net::SocketAddr;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(5);
/// Metrics take tens of KiB, and the emulator's record of received messages takes several MiB.
const RESPONSE_BYTES_MAX: usize = 64 << 20;

/// Returns the body of the response to a GET, whatever its status is.
pub async fn get(address: SocketAddr, path: &str) -> Result<String, Error> {
    get_response(address, path).await.map(Response::into_body)
}

/// Returns the whole response to a GET.
pub async fn get_response(address: SocketAddr, path: &str) -> Result<Response<String>, Error> {
    send(address, Request::get(path), "", TIMEOUT).await
}

/// Returns the body of the response to a POST, whatever its status is.
pub async fn post(address: SocketAddr, path: &str, body: &str) -> Result<String, Error> {
    send(address, Request::post(path), body, TIMEOUT).await.map(Response::into_body)
}

/// Sends any request on a new connection.
pub async fn send(
    address: SocketAddr,
    request: http::request::Builder,
    body: &str,
    timeout: Duration,
) -> Result<Response<String>, Error> {
    let request = request.body(body.to_owned().into()).map_err(|error| Error::Request(error.to_string()))?;
    let response = Client::plain(address).fetch(request, timeout, RESPONSE_BYTES_MAX).await?;
    Ok(response.map(|body| String::from_utf8_lossy(&body).into_owned()))
}
