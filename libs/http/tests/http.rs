//! The client against scripted servers and proxies on loopback.

#![allow(clippy::unwrap_used, reason = "a panic in a helper fails the test that calls it")]

use bytes::Bytes;
use http::Request;
use okno_http::{Client, ConnectError, Error, Options, Pool, Proxy};
use std::{io::ErrorKind, net::SocketAddr, time::Duration};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpSocket, TcpStream},
};

const LONG: Duration = Duration::from_secs(30);
const SHORT: Duration = Duration::from_millis(200);
const OK: &str = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";

async fn listen() -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    (listener, address)
}

/// Reads the head of one request, writes `response`, and returns the head.
async fn respond(stream: &mut TcpStream, response: &str) -> String {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(stream.read_u8().await.unwrap());
    }
    stream.write_all(response.as_bytes()).await.unwrap();
    String::from_utf8(head).unwrap()
}

async fn accept(listener: &TcpListener) -> TcpStream {
    listener.accept().await.unwrap().0
}

async fn get(client: &Client, within: Duration) -> Result<Bytes, Error> {
    let request = Request::get("/a?b=1").body(Default::default()).unwrap();
    Ok(client.fetch(request, within, 4).await?.into_body())
}

/// Returns a client whose server has a name that only the proxy could resolve.
fn through(proxy: SocketAddr, credentials: Option<&str>, connect_timeout: Duration) -> Client {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, credentials.unwrap_or_default()).unwrap();
    let proxy = Proxy::from_settings(Some(&format!("http://{proxy}")), credentials.map(|_| file.path()));
    let options = Options { proxy: proxy.unwrap(), connect_timeout, ..Options::default() };
    Client::new(&"http://server.invalid".parse().unwrap(), options).unwrap()
}

#[tokio::test]
async fn a_response_is_limited_in_time_and_size_and_its_connection_is_closed() {
    let (listener, address) = listen().await;
    let client = Client::plain(address);
    for (response, within, expected) in [
        (OK, LONG, Ok(Bytes::from("ok"))),
        ("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n12345", LONG, Err(Error::TooLarge(4))),
        ("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\no", SHORT, Err(Error::Timeout(SHORT))),
        ("", SHORT, Err(Error::Timeout(SHORT))),
    ] {
        let server = async {
            let mut stream = accept(&listener).await;
            let head = respond(&mut stream, response).await;
            assert_eq!(head, format!("GET /a?b=1 HTTP/1.1\r\nhost: {address}\r\n\r\n"));
            assert!(stream.read_u8().await.is_err());
        };
        assert_eq!(tokio::join!(get(&client, within), server).0, expected);
    }
}

#[tokio::test]
async fn a_pooled_connection_is_reused_and_a_lost_request_is_not_repeated() {
    let (listener, address) = listen().await;
    let options = Options { pool: Some(Pool { idle_max: 1, idle_timeout: LONG }), ..Options::default() };
    let client = Client::new(&format!("http://{address}").parse().unwrap(), options).unwrap();
    let server = async {
        let mut stream = accept(&listener).await;
        respond(&mut stream, OK).await;
        respond(&mut stream, "").await;
    };
    let requests = async {
        let first = get(&client, LONG).await;
        // A background task returns the connection to the pool.
        tokio::time::sleep(SHORT).await;
        (first, get(&client, LONG).await)
    };
    // A repeated request would wait at the listener and end in a time-out.
    let ((first, second), ()) = tokio::join!(requests, server);
    assert_eq!(first.unwrap(), "ok");
    assert!(matches!(second, Err(Error::Broken(_))), "{second:?}");
}

#[tokio::test]
async fn only_the_proxy_gets_the_credentials_and_connecting_has_its_own_time() {
    let (listener, address) = listen().await;
    let client = through(address, Some("mfc:pa:ss\r\n"), LONG);
    let within = Duration::from_secs(1);
    let proxy = async {
        let mut stream = accept(&listener).await;
        tokio::time::sleep(within + SHORT).await;
        let connect = respond(&mut stream, "HTTP/1.0 200 Connection established\r\n\r\n").await;
        (connect, respond(&mut stream, OK).await)
    };
    let (body, (connect, request)) = tokio::join!(get(&client, within), proxy);
    assert_eq!(body.unwrap(), "ok");
    assert!(connect.starts_with("CONNECT server.invalid:80 HTTP/1.1\r\n"), "{connect}");
    assert!(connect.contains("Proxy-Authorization: Basic bWZjOnBhOnNz\r\n"), "{connect}");
    assert_eq!(request, "GET /a?b=1 HTTP/1.1\r\nhost: server.invalid\r\n\r\n");
}

#[tokio::test]
async fn a_failure_to_connect_means_that_nothing_was_sent() {
    let (listener, address) = listen().await;
    for (response, timeout, expected) in [
        ("HTTP/1.1 407 Proxy Authentication Required\r\n\r\n", LONG, ConnectError::ProxyCredentials),
        ("HTTP/1.1 403 Forbidden\r\n\r\n", LONG, ConnectError::ProxyRefused),
        ("", SHORT, ConnectError::Timeout(SHORT)),
    ] {
        let proxy = async {
            let mut stream = accept(&listener).await;
            respond(&mut stream, response).await;
            assert!(stream.read_u8().await.is_err(), "no request follows");
        };
        let client = through(address, None, timeout);
        assert_eq!(tokio::join!(get(&client, LONG), proxy).0, Err(expected.into()));
    }
    // A socket that is bound but does not listen refuses connections.
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let (closed, refused) = (socket.local_addr().unwrap(), ErrorKind::ConnectionRefused);
    assert_eq!(get(&Client::plain(closed), LONG).await, Err(ConnectError::Tcp(refused).into()));
    let unreachable = ConnectError::ProxyUnreachable(refused);
    assert_eq!(get(&through(closed, None, LONG), LONG).await, Err(unreachable.into()));
}

#[test]
fn invalid_proxy_settings_are_named_and_no_password_is_shown() {
    let error = |url, file| Proxy::from_settings(url, file).unwrap_err();
    for url in ["", "proxy:3128", "http://proxy", "http://:1", "https://proxy:3128", "http://proxy:3128/a"] {
        assert_eq!(error(Some(url), None), "proxy: expected http://host:port", "{url}");
    }
    let inline = error(Some("http://mfc:secret@proxy:3128"), None);
    assert!(inline.contains("proxy_credentials_file") && !inline.contains("secret"), "{inline}");

    let file = tempfile::NamedTempFile::new().unwrap();
    let (url, path) = (Some("http://[::1]:3128"), Some(file.path()));
    assert_eq!(error(None, path), "proxy_credentials_file: needs proxy");
    for text in ["secret", "mfc:secret\nmore"] {
        std::fs::write(&file, text).unwrap();
        assert!(error(url, path).ends_with("expected one line user:password"));
    }
    std::fs::write(&file, "mfc:secret").unwrap();
    assert!(!format!("{:?}", Proxy::from_settings(url, path).unwrap()).contains("Basic"));
}
