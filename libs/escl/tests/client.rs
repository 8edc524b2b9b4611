//! Tests the client against the stand-in scanner, with the habits and faults of real devices.

use bytes::Bytes;
use okno_escl::{
    Patience, Problem, Scanner, Settings, Source,
    stand_in::{Fault, Habits, Sheet, StandIn},
};
use sha2::{Digest, Sha256};
use std::{net::SocketAddr, process::Command, sync::Arc, time::Duration};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
};

const STACK: [Sheet; 3] = [Sheet::TwoSided, Sheet::OneSided, Sheet::TwoSided];

pub fn scanner(address: &str, fingerprint: &str) -> Scanner {
    let quick =
        Patience { busy: Duration::from_millis(30), pause: Duration::from_millis(5), ..Patience::default() };
    Scanner::new(address, fingerprint, quick).expect("a valid address")
}

fn settings(source: Option<Source>) -> Settings {
    Settings { source, dpi: 75, grey: false }
}

async fn loaded(habits: Habits) -> StandIn {
    let device = StandIn::start(0, habits).await.expect("a free port");
    device.load(&STACK);
    device
}

/// Scans to the end. Returns the files, and the source that was used or the problem.
async fn scan(device: &StandIn, source: Option<Source>) -> (Vec<Bytes>, Result<Source, Problem>) {
    let mut job = match scanner(&device.address(), "").start(settings(source)).await {
        Ok(job) => job,
        Err(problem) => return (Vec::new(), Err(problem)),
    };
    let mut files = Vec::new();
    let end = loop {
        match job.next().await {
            Ok(Some(file)) => files.push(file),
            Ok(None) => break Ok(job.source()),
            Err(problem) => break Err(problem),
        }
    };
    job.finish().await;
    assert!(!device.has_job(), "the scanner is released");
    (files, end)
}

async fn count(device: &StandIn, source: Option<Source>) -> (usize, Result<Source, Problem>) {
    let (files, end) = scan(device, source).await;
    (files.len(), end)
}

/// Returns the serial number that the stand-in has drawn as squares, or 0 for an unprinted side.
fn serial(file: &Bytes) -> usize {
    let picture = image::load_from_memory(file).expect("a picture").into_luma8();
    assert_eq!(picture.dimensions(), (620, 877), "A4 at 75 dpi");
    (0..16).filter(|square| picture.get_pixel((285 + square * 100) * 75 / 254, 69).0[0] < 128).count()
}

fn devices() -> [Habits; 6] {
    let plain = Habits::default;
    [
        plain(),
        Habits { busy_before_page: 4, chunked: true, ..plain() },
        Habits { not_found_before_page: 2, ..plain() },
        Habits { blind_feeder: true, chunked: true, ..plain() },
        Habits { error_details: true, busy_before_page: 1, ..plain() },
        Habits { breaks_off: true, ..plain() },
    ]
}

#[tokio::test]
async fn every_kind_of_device_gives_all_pages_in_order() {
    for habits in devices() {
        let device = loaded(habits.clone()).await;
        let (files, end) = scan(&device, Some(Source::Duplex)).await;
        assert_eq!(end, Ok(Source::Duplex), "{habits:?}");
        assert_eq!(files.iter().map(serial).collect::<Vec<_>>(), [1, 2, 3, 0, 5, 6], "{habits:?}");
        device.load(&STACK);
        assert_eq!(count(&device, None).await, (3, Ok(Source::Feeder)), "{habits:?}");
    }
}

#[tokio::test]
async fn an_empty_feeder_is_reported_unless_the_glass_may_be_used() {
    for habits in devices() {
        let device = StandIn::start(0, habits.clone()).await.unwrap();
        assert_eq!(count(&device, Some(Source::Feeder)).await, (0, Err(Problem::FeederEmpty)), "{habits:?}");
        assert_eq!(count(&device, None).await, (1, Ok(Source::Glass)), "{habits:?}");
    }
    let device = StandIn::start(0, Habits { no_glass: true, ..Habits::default() }).await.unwrap();
    assert_eq!(count(&device, None).await, (0, Err(Problem::FeederEmpty)));
    assert_eq!(count(&device, Some(Source::Glass)).await, (0, Err(Problem::NoSource(Source::Glass))));
}

#[tokio::test]
async fn a_fault_is_named_and_the_pages_before_it_arrive() {
    for habits in devices() {
        let device = loaded(habits.clone()).await;
        for (pages, fault, problem) in [
            (2, Fault::Jam, Problem::Jam),
            (0, Fault::CoverOpen, Problem::CoverOpen),
            (0, Fault::Jam, Problem::Jam),
        ] {
            device.load(&STACK);
            device.fail_after(pages, fault);
            assert_eq!(count(&device, None).await, (pages as usize, Err(problem)), "{habits:?}");
        }
        assert_eq!(count(&device, Some(Source::Glass)).await, (1, Ok(Source::Glass)), "{habits:?}");
    }
    let device = loaded(Habits::default()).await;
    device.fail_after(1, Fault::DoubleFeed);
    assert_eq!(count(&device, None).await, (1, Err(Problem::Misfeed)));
}

#[tokio::test]
async fn a_job_that_ends_early_is_not_taken_for_complete() {
    let device = loaded(Habits::default()).await;
    let mut job = scanner(&device.address(), "").start(settings(None)).await.unwrap();
    assert!(job.next().await.unwrap().is_some());
    device.press_stop();
    assert_eq!(job.next().await, Err(Problem::Stopped));

    let device = loaded(Habits { not_found_before_page: 100, ..Habits::default() }).await;
    assert_eq!(count(&device, None).await, (0, Err(Problem::Stopped)));

    let device = loaded(Habits::default()).await;
    let mut job = scanner(&device.address(), "").start(settings(None)).await.unwrap();
    assert!(job.next().await.unwrap().is_some());
    drop(device);
    tokio::task::yield_now().await;
    assert!(matches!(job.next().await, Err(Problem::Unreachable(_))));
}

#[tokio::test]
async fn a_busy_scanner_is_reported_and_an_abandoned_job_is_deleted() {
    let device = loaded(Habits::default()).await;
    let job = scanner(&device.address(), "").start(settings(None)).await.unwrap();
    assert_eq!(count(&device, None).await, (0, Err(Problem::Busy)));
    job.finish().await;
    assert_eq!(count(&device, None).await, (3, Ok(Source::Feeder)));
}

#[tokio::test]
async fn a_scanner_that_offers_only_pdf_gives_one_file_for_the_stack() {
    let (files, end) =
        scan(&loaded(Habits { only_pdf: true, ..Habits::default() }).await, Some(Source::Duplex)).await;
    assert_eq!((files.len(), end), (1, Ok(Source::Duplex)));
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, &files[0]).unwrap();
    let listed =
        Command::new("pdfimages").arg("-list").arg(file.path()).output().expect("poppler-utils is installed");
    assert_eq!(String::from_utf8_lossy(&listed.stderr), "");
    assert_eq!(String::from_utf8_lossy(&listed.stdout).matches("jpeg").count(), 6);
}

/// Starts a server that answers every request with the same bytes.
async fn answering(response: String) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("bound");
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            if stream.read(&mut [0; 4_096]).await.is_ok_and(|length| length > 0) {
                // The client closes the connection early if the response is too large.
                let _ = stream.write_all(response.as_bytes()).await;
            }
        }
    });
    address
}

#[tokio::test]
async fn no_other_address_is_contacted_and_other_servers_are_not_scanners() {
    let other = loaded(Habits::default()).await;
    let device =
        loaded(Habits { location_host: format!("http://{}", other.socket()), ..Habits::default() }).await;
    assert_eq!(count(&device, None).await, (3, Ok(Source::Feeder)));

    let page = |body: &str| format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{body}", body.len());
    let redirect = format!(
        "HTTP/1.1 302 Found\r\nlocation: {}/ScannerCapabilities\r\ncontent-length: 0\r\n\r\n",
        other.address()
    );
    for response in [redirect, page("<html></html>"), page(&"x".repeat(1 << 20))] {
        let found = scanner(&format!("http://{}/eSCL", answering(response).await), "").capabilities().await;
        assert!(matches!(found, Err(Problem::NotAScanner(_))), "{found:?}");
    }
    assert_eq!(other.requests(), 0);
}

#[tokio::test]
async fn https_trusts_only_the_listed_certificate() {
    let device = loaded(Habits::default()).await;
    let own = rcgen::generate_simple_self_signed(["scanner.invalid".to_owned()]).unwrap();
    let fingerprint = hex::encode(Sha256::digest(own.cert.der()));
    let key = rustls::pki_types::PrivateKeyDer::Pkcs8(own.signing_key.serialize_der().into());
    let config = rustls::ServerConfig::builder_with_provider(okno_pki::provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![own.cert.der().clone()], key)
        .unwrap();
    let (listener, plain) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), device.socket());
    let address = format!("https://{}/eSCL", listener.local_addr().unwrap());
    let acceptor = tokio_rustls::TlsAcceptor::from(Arc::new(config));
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let Ok(mut secure) = acceptor.accept(stream).await else { continue };
            let mut inner = TcpStream::connect(plain).await.unwrap();
            tokio::spawn(async move { tokio::io::copy_bidirectional(&mut secure, &mut inner).await });
        }
    });
    for wrong in ["", &"0".repeat(64)] {
        let refused = scanner(&address, wrong).capabilities().await.unwrap_err();
        assert_eq!(refused, Problem::Certificate(fingerprint.clone()));
    }
    assert_eq!(device.requests(), 0);
    let mut job = scanner(&address, &fingerprint).start(settings(None)).await.unwrap();
    assert_eq!(serial(&job.next().await.unwrap().unwrap()), 1);
}
