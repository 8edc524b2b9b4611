//! Tests the pages behind real nginx and HAProxy, which run the shipped files of `ops/proxies/` on loopback.

use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE,
    accounts::{self, PASSWORD},
    cluster::{Cluster, Pair},
    desk, eventually, people,
    pki::Leaf,
    process::Process,
    receipts::accepted,
    strangers::pages_of,
};
use rustls_pki_types::{CertificateDer, pem::PemObject};
use sha2::{Digest, Sha256};
use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
    process::Command,
    sync::Arc,
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpSocket, TcpStream},
    time::timeout,
};
use tokio_rustls::{TlsConnector, client::TlsStream};

/// The folder into which `scripts/setup.sh` unpacks the proxies on a host that does not have them.
const UNPACKED: &str = "/usr/local/lib/proxies";
const FORM: &str = "content-type: application/x-www-form-urlencoded\r\n";
const OLD_BROWSER: &str = "user-agent: Mozilla/5.0 (Windows NT 5.1; rv:52.0) Gecko/20100101 Firefox/52.0\r\n";
/// The last octets of the loopback addresses of the nodes' public listeners, the gateway and the public proxy.
const PUBLIC_LISTENERS: u8 = 2;
const GATEWAY: u8 = 3;
const PUBLIC_PROXY: u8 = 4;

/// Returns a loopback address with the port of a node's pages, which no other test uses.
fn beside(cluster: &Cluster, node: u64, host: u8) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, host], pages_of(cluster, node).port()))
}

fn authority(cluster: &Cluster) -> &Path {
    &cluster.file.authorities["clients"].certificate
}

/// Returns a shipped file with the test's names, addresses and certificates.
fn shipped(cluster: &Cluster, pair: &Pair, name: &str) -> String {
    let folder = cluster.scratch();
    let both = folder.join("with-key.pem");
    std::fs::write(&both, [&pair.certificate, &pair.key].map(|file| std::fs::read(file).unwrap()).concat())
        .unwrap();
    let path = |path: &Path| path.display().to_string();
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../ops/proxies").join(name);
    let replacements = [
        ("127.0.0.1:8080", pages_of(cluster, 1).to_string()),
        ("0.0.0.0:8443", beside(cluster, 1, GATEWAY).to_string()),
        ("0.0.0.0:443", beside(cluster, 1, PUBLIC_PROXY).to_string()),
        ("10.0.0.11:8444", beside(cluster, 1, PUBLIC_LISTENERS).to_string()),
        ("10.0.0.12:8444", beside(cluster, 2, PUBLIC_LISTENERS).to_string()),
        ("10.0.0.13:8444", beside(cluster, 3, PUBLIC_LISTENERS).to_string()),
        ("status.mfc.example", "localhost".to_owned()),
        ("/etc/okno/tls/pages.pem", path(&pair.certificate)),
        ("/etc/okno/tls/pages.key", path(&pair.key)),
        ("/etc/okno/tls/pages-with-key.pem", path(&both)),
        ("/etc/ssl/okno/status.pem", path(&pair.certificate)),
        ("/etc/ssl/okno/status.key", path(&pair.key)),
        ("/etc/ssl/okno/status-with-key.pem", path(&both)),
        ("/etc/ssl/okno/pages-ca.pem", path(authority(cluster))),
        ("/var/log/nginx", path(folder)),
    ];
    replacements
        .iter()
        .fold(std::fs::read_to_string(file).unwrap(), |text, (from, to)| text.replace(from, to))
}

/// Starts a proxy as both the gateway and the public proxy, in the foreground.
fn start(cluster: &Cluster, pair: &Pair, program: &str) -> Process {
    let installed = Path::new("/usr/sbin").join(program);
    let mut command =
        Command::new(if installed.exists() { installed } else { PathBuf::from(UNPACKED).join(program) });
    let (folder, extension) = (cluster.scratch(), if program == "nginx" { "conf" } else { "cfg" });
    let mut text = ["gateway", "public"]
        .map(|role| shipped(cluster, pair, &format!("{program}-{role}.{extension}")))
        .concat();
    let file = folder.join(format!("{program}.{extension}"));
    if program == "nginx" {
        let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            .map(|kind| format!("{kind}_temp_path nginx-{kind};"));
        let main = "daemon off; master_process off; pid nginx.pid; events {}";
        text = format!("{main}\nhttp {{ access_log off; {}\n{text}}}\n", temporary.concat());
        command.arg("-p").arg(folder).arg("-c").arg(&file);
    } else {
        text = format!(
            "global\n    maxconn 200\n    log stdout format raw local0\ndefaults\n    log global\n{text}"
        );
        command
            .args(["-db", "-f"])
            .arg(&file)
            .stdout(std::fs::File::create(folder.join("haproxy.log")).unwrap());
    }
    std::fs::write(file, text).unwrap();
    Process::start(command, program).expect("the proxy is installed: run make setup-test")
}

/// A browser at the loopback address that ends in `host`, on the HTTPS site `name` of a proxy.
struct Client {
    connector: TlsConnector,
    proxy: SocketAddr,
    name: &'static str,
    host: u8,
}

impl Client {
    async fn new(cluster: &Cluster, proxy: u8, name: &'static str, host: u8) -> Self {
        let proxy = beside(cluster, 1, proxy);
        eventually("the proxy's port", PATIENCE, async || TcpStream::connect(proxy).await.map(drop)).await;
        let mut roots = rustls::RootCertStore::empty();
        roots.add(CertificateDer::from_pem_file(authority(cluster)).unwrap()).unwrap();
        let config = rustls::ClientConfig::builder_with_provider(okno_pki::provider())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_root_certificates(roots)
            .with_no_client_auth();
        Self { connector: Arc::new(config).into(), proxy, name, host }
    }

    /// Sends a request whose `X-Forwarded-For` is forged. `headers` holds complete header lines.
    async fn open(&self, line: &str, headers: &str, body: &[u8]) -> TlsStream<TcpStream> {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, self.host], 0).into()).unwrap();
        let stream = socket.connect(self.proxy).await.unwrap();
        let mut stream = self.connector.connect("localhost".try_into().unwrap(), stream).await.unwrap();
        let (name, port, length) = (self.name, self.proxy.port(), body.len());
        let head = format!(
            "{line}\r\nhost: {name}:{port}\r\nx-forwarded-for: 192.0.2.1\r\ncontent-length: {length}\r\n{headers}\r\n"
        );
        stream.write_all(&[head.as_bytes(), body].concat()).await.unwrap();
        stream.flush().await.unwrap();
        stream
    }

    /// Returns the whole response in lower case, without the protocol's name.
    async fn send(&self, request: &str, headers: &str, body: &[u8]) -> String {
        let (mut stream, mut response) =
            (self.open(&format!("{request} HTTP/1.0"), headers, body).await, Vec::new());
        // A proxy may close the connection without ending TLS.
        drop(timeout(PATIENCE, stream.read_to_end(&mut response)).await.unwrap());
        String::from_utf8_lossy(&response).split_once(' ').unwrap_or_default().1.to_lowercase()
    }

    fn origin(&self) -> String {
        format!("origin: https://{}:{}\r\n", self.name, self.proxy.port())
    }

    async fn post(&self, path: &str, origin: &str, fields: &[(&str, &str)]) -> String {
        let body = url::form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
        self.send(&format!("POST {path}"), &format!("{FORM}{origin}"), body.as_bytes()).await
    }

    /// Waits until some node's security log has a record of `method` from this client's address.
    async fn is_recorded(&self, cluster: &Cluster, method: &str) {
        let remote = format!("\"127.0.0.{}:", self.host);
        eventually("the browser's address in the security log", PATIENCE, async || {
            let read = |node| std::fs::read_to_string(cluster.entry(node).data.join("security.log")).unwrap();
            let logs: String = cluster.ids().into_iter().map(read).collect();
            logs.lines()
                .any(|line| line.contains(method) && line.contains(&remote))
                .then_some(())
                .ok_or("none")
        })
        .await;
    }
}

fn cookie<'a>(response: &'a str, name: &str) -> &'a str {
    let found = response
        .lines()
        .filter_map(|line| line.strip_prefix("set-cookie: "))
        .find(|line| line.starts_with(name));
    found.unwrap_or_else(|| panic!("no cookie {name}: {response}"))
}

async fn a_clerk_works_through_the_gateway(cluster: &Cluster, host: u8) {
    let clerk = Client::new(cluster, GATEWAY, "gateway.okno.localhost", host).await;
    let page = clerk.send("GET /sign-in", "", b"").await;
    assert!(
        page.starts_with("200") && page.contains("strict-transport-security") && !page.contains("устарел"),
        "{page}"
    );
    let page = clerk.send("GET /sign-in", OLD_BROWSER, b"").await;
    assert!(page.contains("браузер устарел") && page.ends_with("</html>"), "{page}");

    let (request, seed) = (desk::request_id().to_string(), accounts::secret());
    let fields =
        [("request", &*request), ("seed", &*seed), ("name", people::OFFICER), ("password", PASSWORD)];
    assert!(clerk.post("/sign-in", "origin: https://other.localhost\r\n", &fields).await.starts_with("403"));
    let signed = clerk.post("/sign-in", &clerk.origin(), &fields).await;
    let session = cookie(&signed, "okno-session=");
    assert!(session.contains("; secure") && session.contains("; domain=okno.localhost"), "{session}");
    let own = format!("{}cookie: {}\r\n", clerk.origin(), session.split(';').next().unwrap());
    clerk.is_recorded(cluster, "/SignIn").await;

    let upgrade = "connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-version: 13\r\n\
        sec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n";
    let (mut socket, mut frames) =
        (clerk.open("GET /live HTTP/1.1", &format!("{own}{upgrade}"), b"").await, Vec::new());
    while !String::from_utf8_lossy(&frames).contains("\"parts\"") {
        let read = timeout(PATIENCE, socket.read_buf(&mut frames)).await.unwrap().unwrap();
        assert!(read > 0, "{}", String::from_utf8_lossy(&frames));
    }

    // Without the script, a scan is one request. This one is twice as large as nginx allows by default.
    let jpeg = include_bytes!("../../samples/page.jpg");
    let comment = [&[0xff, 0xfe, 0x03, 0xfe], &[host; 1_020][..]].concat();
    let scan = [&jpeg[..2], &comment.repeat(2_048), &jpeg[2..]].concat();
    let part = b"--part\r\ncontent-disposition: form-data; name=\"add\"; filename=\"scan.jpg\"\r\n\r\n";
    let body = [&part[..], &scan, b"\r\n--part--\r\n"].concat();
    let headers = format!("{own}content-type: multipart/form-data; boundary=part\r\n");
    let response = clerk.send("POST /files/reception", &headers, &body).await;
    let stored = cluster.officer().client.download_file(&hex::encode(Sha256::digest(&scan))).await;
    assert!(stored.is_ok_and(|(_, bytes)| bytes == scan), "{response}");

    // A browser would drop a cookie for the nodes' domain under any other name.
    let outside = Client::new(cluster, GATEWAY, "localhost", host).await;
    let chosen = outside.post("/language", &outside.origin(), &[("language", "en"), ("to", "/status")]).await;
    assert!(!cookie(&chosen, "okno-language=en").contains("domain"), "{chosen}");
}

async fn applicants_check_a_case_through_the_public_proxy(cluster: &Cluster, case: &proto::Case, host: u8) {
    // The first node has no public listener, so some of these addresses meet a dead node first.
    for host in host..host + 8 {
        let applicant = Client::new(cluster, PUBLIC_PROXY, "localhost", host).await;
        let (origin, receipt) =
            (applicant.origin(), [("number", &*case.number), ("code", &*case.receipt_code)]);
        let page = applicant.post("/status", &origin, &receipt).await;
        assert!(page.starts_with("200") && page.contains("strict-transport-security"), "{page}");
        applicant.is_recorded(cluster, "/GetProgress").await;
        let chosen = applicant.post("/language", &origin, &[("language", "en"), ("to", "/status")]).await;
        let language = cookie(&chosen, "okno-language=en");
        assert!(language.contains("; secure") && !language.contains("domain"), "{language}");
        assert!(applicant.send("GET /sign-in", "", b"").await.starts_with("404"));
        let choices = [("size", "1"), ("scheme", "2"), ("spacing", "0"), ("images", "0")];
        let chosen = applicant.post("/public/sight", &origin, &choices).await;
        assert!(!cookie(&chosen, "okno-sight=1.2.0.0").contains("domain"), "{chosen}");
        for request in ["GET /", "GET /assets/look.css", "GET /public/data/offices.geojson"] {
            assert!(applicant.send(request, "", b"").await.starts_with("200"), "{request}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pages_work_behind_nginx_and_haproxy() {
    let mut cluster = Cluster::prepare(3);
    let pair = cluster.authority("clients").issue(
        cluster.scratch(),
        "pages",
        &Leaf::server("okno://dev/web/pages", 36),
    );
    cluster.set("web", "proxies", vec!["127.0.0.1"]);
    cluster.set("web", "public_address", format!("https://localhost:{}", pages_of(&cluster, 1).port()));
    // The first node speaks plain HTTP to its gateway, and the others speak TLS to the public proxy.
    for node in [2, 3] {
        cluster.set_of(node, "web", "public_listen", beside(&cluster, node, PUBLIC_LISTENERS).to_string());
        cluster.set_of(node, "web", "certificate", pair.certificate.to_str().unwrap());
        cluster.set_of(node, "web", "key", pair.key.to_str().unwrap());
        cluster.set_of(node, "web", "addresses", Vec::<String>::new());
    }
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    accounts::open(&cluster, people::OFFICER).await;
    let case = accepted(&cluster.officer(), 1, "").await;

    for (program, host) in [("nginx", 10), ("haproxy", 20)] {
        let mut proxy = start(&cluster, &pair, program);
        a_clerk_works_through_the_gateway(&cluster, host).await;
        applicants_check_a_case_through_the_public_proxy(&cluster, &case, host + 1).await;
        let visitor = Client::new(&cluster, PUBLIC_PROXY, "localhost", host).await;
        visitor.send("GET /public/booking/s3cret/move", "", b"").await;
        let log = cluster.scratch().join(if program == "nginx" { "okno-public.log" } else { "haproxy.log" });
        okno_e2e::eventually("the request is logged", PATIENCE, async || {
            let text = std::fs::read_to_string(&log).unwrap_or_default();
            assert!(!text.contains("s3cret"), "{text}");
            if text.contains("GET /public/booking/- ") { Ok(()) } else { Err(text) }
        })
        .await;
        proxy.kill();
        proxy.wait();
    }
}
