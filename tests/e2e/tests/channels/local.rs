//! Tests a connector that a node starts and supervises: `okno-https`, calling a TLS service run by the test
//! (R-I4).

use super::support::{CHANNEL, Policy, World, answer_to};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use okno_client::v1;
use okno_e2e::{
    PATIENCE, channel,
    cluster::{Cluster, sibling},
    desk, eventually,
    people::QUIET_OFFICE,
    pki::{Authority, Leaf},
    process::{child_of, signal_child},
    queue,
};
use okno_signing::Signer;
use rustls::{RootCertStore, ServerConfig, server::WebPkiClientVerifier};
use rustls_pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject};
use std::{
    net::Ipv4Addr,
    path::Path,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicUsize, Ordering},
    },
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::watch,
};
use tokio_rustls::TlsAcceptor;

/// The head and the body of the latest form that the service has received.
type Form = (String, Vec<u8>);

/// Starts a TLS service that takes forms, and answers any other request with its reversed body. It requires
/// client certificates from this authority.
async fn service(authority: &Path, certificate: &Path, key: &Path, forms: watch::Sender<Form>) -> u16 {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(authority).expect("PEM")).expect("an authority");
    let provider = okno_pki::provider();
    let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider.clone()).build();
    let chain: Result<Vec<_>, _> = CertificateDer::pem_file_iter(certificate).expect("PEM").collect();
    let config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .expect("versions")
        .with_client_cert_verifier(verifier.expect("a verifier"))
        .with_single_cert(chain.expect("certificates"), PrivateKeyDer::from_pem_file(key).expect("a key"))
        .expect("a server");
    let acceptor = TlsAcceptor::from(Arc::new(config));
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.expect("a port");
    let port = listener.local_addr().expect("bound").port();
    tokio::spawn(async move {
        while let Ok((tcp, _)) = listener.accept().await {
            tokio::spawn(answer(acceptor.clone(), tcp, forms.clone()));
        }
    });
    port
}

async fn answer(acceptor: TlsAcceptor, tcp: TcpStream, forms: watch::Sender<Form>) -> Option<()> {
    let mut stream = acceptor.accept(tcp).await.ok()?;
    let mut seen = Vec::new();
    let end = loop {
        if let Some(end) = seen.windows(4).position(|four| four == b"\r\n\r\n") {
            break end + 4;
        }
        stream.read_buf(&mut seen).await.ok().filter(|read| *read > 0)?;
    };
    let head = String::from_utf8_lossy(&seen[..end]).to_ascii_lowercase();
    let length: usize =
        head.lines().find_map(|line| line.strip_prefix("content-length: "))?.trim().parse().ok()?;
    while seen.len() < end + length {
        stream.read_buf(&mut seen).await.ok().filter(|read| *read > 0)?;
    }
    let body = if head.contains("multipart/form-data") {
        forms.send_replace((head, seen[end..].to_vec()));
        b"taken".to_vec()
    } else {
        answer_to(&seen[end..])
    };
    let signature =
        countersign(&String::from_utf8_lossy(&seen[..end]), &seen[end..], &body).await.unwrap_or_default();
    let head =
        format!("HTTP/1.1 200 OK\r\n{signature}Content-Length: {}\r\nConnection: close\r\n\r\n", body.len());
    stream.write_all(head.as_bytes()).await.ok()?;
    stream.write_all(&body).await.ok()?;
    stream.shutdown().await.ok()
}

/// The service's signer, and the number of validly signed requests.
static SIGNER: OnceLock<(Signer, AtomicUsize)> = OnceLock::new();

/// Verifies a signed request, and returns the answer's header. Only the fourth answer is signed correctly.
async fn countersign(head: &str, request: &[u8], answer: &[u8]) -> Option<String> {
    let header = |name| head.lines().find_map(|line| line.strip_prefix(name));
    let (signature, id) =
        (BASE64_STANDARD.decode(header("okno-signature: ")?).ok()?, header("idempotency-key: ")?);
    let (signer, count) = SIGNER.get()?;
    signer.verify_cms(&[id.as_bytes(), b"\n", request].concat(), &signature).await.ok()?;
    let (key, id) = [None, Some(("provider", id)), Some(("system", "another")), Some(("system", id))]
        [count.fetch_add(1, Ordering::SeqCst)]?;
    let signature = signer.sign_cms(key, &[id.as_bytes(), b"\n", answer].concat()).await.ok()?;
    Some(format!("Okno-Signature: {}\r\n", BASE64_STANDARD.encode(signature)))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_is_signed_and_only_its_authoritys_signed_answer_counts() {
    let mut rig = None;
    let world = World::start_with(&Policy::default(), async |cluster| {
        let socket = rig.insert(okno_e2e::rig::Rig::prepare(cluster, &[]).await).socket();
        let base = format!(
            "[connector]\nchannel = '{CHANNEL}'\n[signing]\nsocket = '{}'\nkey = 'system'\nanswers_from = '1000000000000'\n",
            socket.display()
        );
        SIGNER.set((Signer::new(socket), AtomicUsize::new(0))).unwrap();
        prepare_from(cluster, 1, "egrn-1", &base).await;
    })
    .await;
    let (case, _) = world.case_with_request("extract").await;
    world.ended(&case, "answered").await;
    assert_eq!(SIGNER.get().unwrap().1.load(Ordering::SeqCst), 4);
    let file = world.cluster.scratch().join("https.toml");
    for (key, passes) in [("system", true), ("expired", false), ("nobody", false)] {
        let copy = file.with_file_name("check.toml");
        std::fs::write(
            &copy,
            std::fs::read_to_string(&file).unwrap().replace("\"system\"", &format!("'{key}'")),
        )
        .unwrap();
        let output = std::process::Command::new(sibling("okno-https"))
            .arg("--check")
            .arg("--config")
            .arg(copy)
            .output()
            .unwrap();
        assert_eq!(output.status.success(), passes, "{output:?}");
    }
}

/// Writes the connector's file and names it in a node's settings.
async fn prepare(cluster: &Cluster, node: u64) {
    let base = format!("[connector]\nchannel = \"{CHANNEL}\"\nworkers = 4\n[service]\nanswer_ms = 5000\n");
    prepare_from(cluster, node, "egrn-1", &base).await;
}

/// Like [`prepare`], but only sets the addresses and certificates in the file `base`.
async fn prepare_from(cluster: &Cluster, node: u64, id: &str, base: &str) -> watch::Receiver<Form> {
    let folder = cluster.scratch();
    let uri = format!("okno://{}/connector/{id}", cluster.file.cluster);
    let own = cluster.authority("clients").issue(folder, "local", &Leaf::client(&uri, 71));
    // The service is external, so it uses another authority, which also issues our client certificate.
    let realm = &cluster.file.authorities["peers"];
    let outside = Authority::open(realm);
    let server = outside.issue(folder, "service", &Leaf::server("https://egrn.test/", 72));
    let ours = outside.issue(folder, "for-service", &Leaf::client("https://mfc.test/", 73));
    let (forms, received) = watch::channel(Form::default());
    let port = service(&realm.certificate, &server.certificate, &server.key, forms).await;
    let quoted = |path: &Path| toml::Value::from(path.display().to_string()).to_string();
    let endpoints: Vec<String> = cluster.file.nodes.iter().map(|node| node.clients.to_string()).collect();
    let text = format!(
        "[okno]\nendpoints = {}\ncluster = \"{}\"\nca = {}\ncert = {}\nkey = {}\n\
         [service]\nurl = \"https://127.0.0.1:{port}/egrn\"\nca = {}\ncert = {}\nkey = {}\n",
        toml::Value::from(endpoints),
        cluster.file.cluster,
        quoted(&cluster.file.authorities["clients"].certificate),
        quoted(&own.certificate),
        quoted(&own.key),
        quoted(&realm.certificate),
        quoted(&ours.certificate),
        quoted(&ours.key),
    );
    let mut sections: std::collections::BTreeMap<String, toml::Table> = toml::from_str(base).expect("TOML");
    for (name, keys) in text.parse::<toml::Table>().expect("TOML") {
        sections.entry(name).or_default().extend(keys.as_table().expect("a section").clone());
    }
    let file = folder.join("https.toml");
    std::fs::write(&file, toml::to_string(&sections).expect("TOML")).expect("written");
    let program = sibling("okno-https").display().to_string();
    let command = vec![program, "--config".to_owned(), file.display().to_string()];
    cluster.add_connector(node, "egrn", command);
    received
}

/// The connector that a process started.
fn connector_of(parent: u32) -> Option<u32> {
    child_of(parent, "okno-https")
}

fn is_alive(process: u32) -> bool {
    std::fs::read_to_string(format!("/proc/{process}/stat"))
        .is_ok_and(|stat| stat.rsplit_once(')').is_some_and(|(_, rest)| !rest.starts_with(" Z")))
}

#[tokio::test]
async fn a_local_connector_is_kept_running_and_ends_with_its_node() {
    let node = 1;
    let mut world = World::start_with(&Policy::default(), async |cluster| prepare(cluster, node).await).await;
    let (case, sent) = world.case_with_request("extract").await;
    let exchange = world.ended(&case, "answered").await;
    let read = okno_client::v1::GetMessageBodyRequest { case_id: case, body: exchange.received, read: None };
    assert_eq!(
        world.officer.call(read).await.unwrap().body,
        answer_to(&sent),
        "through the service and back"
    );

    // The node restarts a killed connector.
    let parent = world.cluster.pid(node).expect("it runs");
    let first = connector_of(parent).expect("a connector");
    signal_child(first, libc::SIGKILL);
    let (case, _) = world.case_with_request("extract").await;
    world.ended(&case, "answered").await;
    let second = connector_of(parent).expect("another one");
    assert_ne!(first, second);

    // A paused connector's stream is closed as silent; work continues when it resumes.
    signal_child(second, libc::SIGSTOP);
    let (case, _) = world.case_with_request("extract").await;
    eventually("the silent stream is ended", PATIENCE, async || {
        let attached = world.show().await.connectors;
        if attached.is_empty() { Ok(()) } else { Err(attached) }
    })
    .await;
    signal_child(second, libc::SIGCONT);
    world.ended(&case, "answered").await;
    assert_eq!(world.stats().await.ended_total, 3);

    // The connector exits with its node, whether the node is killed or terminated.
    let last = connector_of(parent).expect("it runs");
    world.cluster.kill(node);
    let gone =
        async |process: u32| {
            eventually("the connector is gone", PATIENCE, async || {
                if is_alive(process) { Err(process) } else { Ok(()) }
            })
            .await;
        };
    gone(last).await;
    world.cluster.start_node(node);
    world.cluster.wait_ready().await;
    let parent = world.cluster.pid(node).expect("it runs");
    let fresh =
        eventually("it is started with the node", PATIENCE, async || connector_of(parent).ok_or("none"))
            .await;
    assert!(world.cluster.terminate(node).await.success());
    gone(fresh).await;
}

#[tokio::test]
async fn a_set_reaches_the_authority_with_its_files_by_the_shipped_settings() {
    let mut cluster = Cluster::prepare(1);
    let shipped = include_str!("../../../../ops/packaging/sets.toml");
    let received = prepare_from(&cluster, 1, "rosreestr-1", shipped).await;
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    queue::wait_level(&cluster).await;
    let module = include_str!("../../../../ops/packaging/sets-channel.toml");
    cluster.admin().call(channel::install(module)).await.unwrap();

    let officer = cluster.officer();
    let (case_id, mut document) = (officer.open(1).await.unwrap(), 0);
    for kind in ["application", "passport", "title"] {
        let add = v1::AddDocumentRequest { kind: kind.into(), ..desk::document(&case_id, "") };
        document = officer.call(add).await.unwrap().document_number;
    }
    let mut files = Vec::new();
    for name in ["page.jpg", "page.sig"] {
        let bytes = std::fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("samples").join(name)).unwrap();
        let id = officer.client.upload_file(QUIET_OFFICE, name, &bytes).await.unwrap().id;
        files.push((v1::NamedFile { id, name: name.into() }, bytes));
    }
    let (scan, signature) = (files[0].0.clone(), Some(files[1].0.clone()));
    let signs = scan.id.clone();
    let add = v1::AddScanRequest { meta: None, case_id: case_id.clone(), document, files: vec![scan] };
    officer.call(add).await.unwrap();
    let sign = v1::AttachSignatureRequest {
        by_party: false,
        meta: None,
        case_id: case_id.clone(),
        document,
        signs,
        signature,
    };
    officer.call(sign).await.unwrap();
    officer.step(&case_id, v1::advance_case_request::Step::Accept(v1::AcceptStep {})).await.unwrap();
    eventually("the case's number", PATIENCE, async || {
        if officer.case(&case_id).await.unwrap().number.is_empty() { Err("none yet") } else { Ok(()) }
    })
    .await;
    let reason = "остальное передано на бумаге".into();
    let send = v1::SendDocumentSetRequest { case_id: case_id.clone(), reason, ..Default::default() };
    officer.call(send).await.unwrap();
    let case = eventually("the case at the authority", PATIENCE, async || {
        let case = officer.case(&case_id).await.unwrap();
        if case.state() == v1::CaseState::AtAuthority { Ok(case) } else { Err(case.state()) }
    })
    .await;

    let (head, body) = received.borrow().clone();
    let boundary = head.split_once("boundary=").unwrap().1.lines().next().unwrap();
    let has = |part: &[u8]| body.windows(part.len()).any(|window| window == part);
    assert!(has(case.number.as_bytes()) && !has(case_id.as_bytes()) && !head.contains(&case_id), "{head}");
    for (file, bytes) in &files {
        assert!(has(format!("name=\"{}\"; filename=\"{}\"", file.id, file.name).as_bytes()), "{}", file.name);
        let part = [b"\r\n\r\n".as_slice(), bytes.as_slice(), b"\r\n--".as_slice(), boundary.as_bytes()];
        assert!(has(&part.concat()), "{}", file.name);
    }
}
