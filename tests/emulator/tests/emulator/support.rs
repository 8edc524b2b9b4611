//! A running emulator, and a caller that signs.

use axum::http::{Request, Response, request};
use okno_emulator::gost::{self, Key};
use okno_emulator::server::{Bound, Options};
use okno_emulator::smev::message::new_id;
use okno_emulator::smev::{Reply, Version, mtom};
use okno_emulator::{dsig, xml};
use serde_json::Value;
use std::io::Write;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Reruns a test in a child process with the GOST engine, because OpenSSL reads its configuration only at
/// startup.
pub fn with_engine(test: impl FnOnce()) {
    if std::env::var_os("OKNO_TEST_HAS_ENGINE").is_some() {
        return test();
    }
    let conf = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&conf, gost::OPENSSL_CONF).unwrap();
    let mut again = Command::new(std::env::current_exe().unwrap());
    again.args([std::thread::current().name().unwrap(), "--exact"]);
    let output = again.env("OKNO_TEST_HAS_ENGINE", "1").env("OPENSSL_CONF", conf.path()).output().unwrap();
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && stdout.contains("1 passed"), "{stdout}");
}

pub fn sample(name: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples").join(name)).unwrap()
}

/// Validates a document against a public schema with `xmllint`. Does nothing unless `OKNO_VECTORS` is set.
pub fn lint(schema: &str, document: &str) {
    let Some(vectors) = std::env::var_os("OKNO_VECTORS").map(PathBuf::from) else { return };
    let mut xmllint = Command::new("xmllint");
    xmllint
        .args(["--noout", "--nonet", "--schema"])
        .arg(vectors.join(schema))
        .arg("-")
        .env_remove("OPENSSL_CONF");
    let mut xmllint = xmllint.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    xmllint.stdin.take().unwrap().write_all(document.as_bytes()).unwrap();
    let output = xmllint.wait_with_output().unwrap();
    assert!(output.status.success(), "{schema}: {}", String::from_utf8_lossy(&output.stderr));
}

/// The first element of this name, as a document of its own.
pub fn part(document: &str, name: &'static str) -> Option<String> {
    let document = roxmltree::Document::parse(document).unwrap();
    xml::all(document.root_element(), name).next().map(|element| xml::transform(element).unwrap())
}

/// The text of the first element of this name.
pub fn text(document: &str, name: &'static str) -> String {
    xml::deep_text(roxmltree::Document::parse(document).unwrap().root_element(), name).into()
}

pub struct State {
    folder: tempfile::TempDir,
    pub http: SocketAddr,
    pub ftp: SocketAddr,
    /// The key that signs calls.
    pub key: Key,
    runtime: tokio::runtime::Runtime,
}

impl State {
    pub fn start() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let signer = Path::new(env!("CARGO_BIN_EXE_okno-state")).with_file_name("okno-signer");
        let made = Command::new(signer).args(["trial", "--dir"]).arg(folder.path()).output();
        assert!(made.expect("okno-signer is built (make build)").status.success());
        let keys = folder.path().to_str().unwrap();
        let mut options: Options =
            clap::Parser::parse_from(["okno-state", "--keys", keys, "--listen", "127.0.0.1:0"]);
        options.schemas = std::env::var_os("OKNO_VECTORS").map(PathBuf::from);
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let bound = runtime.block_on(Bound::new(&options)).unwrap();
        let (http, ftp, key) = (bound.http, bound.ftp, Key::read(folder.path(), "system").unwrap());
        runtime.spawn(bound.serve());
        Self { folder, http, ftp, key, runtime }
    }

    pub fn key(&self, name: &str) -> Key {
        Key::read(self.folder.path(), name).unwrap()
    }

    /// Returns `None` if the connection broke.
    pub fn http(&self, request: request::Builder, body: &[u8]) -> Option<Response<String>> {
        Some(self.fetch(request, body)?.map(|body| String::from_utf8(body).unwrap()))
    }

    fn fetch(&self, request: request::Builder, body: &[u8]) -> Option<Response<Vec<u8>>> {
        let (client, request) =
            (okno_http::Client::plain(self.http), request.body(body.to_vec().into()).unwrap());
        let response =
            self.runtime.block_on(client.fetch(request, std::time::Duration::from_secs(120), usize::MAX));
        Some(response.ok()?.map(Vec::from))
    }

    pub fn order(&self, order: Value) -> Value {
        serde_json::from_str(
            self.http(Request::post("/control"), order.to_string().as_bytes()).unwrap().body(),
        )
        .unwrap()
    }

    pub fn get_control(&self, path: &str) -> Value {
        serde_json::from_str(self.http(Request::get(format!("/control{path}")), b"").unwrap().body()).unwrap()
    }

    /// Builds an envelope in which the signed `element` contains `inner` and is followed by `beside`.
    pub fn envelope(&self, operation: &str, element: &str, inner: &str, beside: &str) -> String {
        let (spaces, name) = (Version::NEWEST.declarations(), element.split(' ').next().unwrap());
        let signed = format!("<{element} {spaces} Id=\"SIGNED\">{inner}</{name}>");
        let signature = dsig::sign(&signed, &self.key).unwrap();
        let call = format!(
            "<{operation}Request {spaces}>{signed}{beside}<CallerInformationSystemSignature>{signature}\
             </CallerInformationSystemSignature></{operation}Request>"
        );
        Reply::envelope("", &call)
    }

    /// Posts an envelope and returns the response's content type and body. `file` is attached by MTOM as `cid:file`.
    pub fn post_raw(
        &self,
        operation: &str,
        envelope: &str,
        file: Option<&[u8]>,
    ) -> Option<(String, Vec<u8>)> {
        let (kind, body) = match file {
            Some(file) => mtom::join(envelope, &[("file".to_owned(), file.to_vec())]),
            None => ("text/xml".into(), envelope.into()),
        };
        let request = Request::post("/smev/v1.3/ws").header("soapaction", format!("\"urn:{operation}\""));
        let (head, body) = self.fetch(request.header("content-type", kind), &body)?.into_parts();
        Some((head.headers["content-type"].to_str().unwrap().to_owned(), body))
    }

    /// Posts an envelope and returns the response's envelope, with each MTOM part put back as base64.
    pub fn post(&self, operation: &str, envelope: &str, file: Option<&[u8]>) -> String {
        let Some((kind, body)) = self.post_raw(operation, envelope, file) else { return String::new() };
        let parts = mtom::split(&kind, &body).unwrap();
        parts.files.iter().fold(String::from_utf8(parts.envelope.to_vec()).unwrap(), |text, (id, bytes)| {
            let href = id.replace(':', "%3A").replace('/', "%2F");
            let include = format!(
                "<xop:Include xmlns:xop=\"http://www.w3.org/2004/08/xop/include\" href=\"cid:{href}\"/>"
            );
            assert!(text.contains(&include), "nothing refers to the part {id}");
            text.replace(&include, &gost::encode_base64(bytes))
        })
    }

    pub fn request(&self, id: &str, content: &str, headers: &str, beside: &str) -> String {
        let inner = format!(
            "<MessageID>{id}</MessageID><b:MessagePrimaryContent>{content}</b:MessagePrimaryContent>{headers}"
        );
        self.envelope("SendRequest", "SenderProvidedRequestData", &inner, beside)
    }

    pub fn send(&self, id: &str, content: &str) -> String {
        self.post("SendRequest", &self.request(id, content, "", ""), None)
    }

    pub fn poll(&self, operation: &str) -> String {
        let inner = format!("<b:Timestamp>{}</b:Timestamp>", xml::now());
        self.envelope(operation, "b:MessageTypeSelector", &inner, "")
    }

    pub fn get(&self, operation: &str) -> String {
        self.post(operation, &self.poll(operation), None)
    }

    pub fn ack(&self, id: &str) -> String {
        self.post("Ack", &self.envelope("Ack", "b:AckTargetMessage accepted=\"true\"", id, ""), None)
    }

    /// Sends a request, then fetches, acknowledges and returns its answer.
    pub fn round_trip(&self, content: &str) -> String {
        let id = new_id();
        let taken = self.send(&id, content);
        assert_eq!(text(&taken, "Status"), "requestIsQueued", "{taken}");
        let answer = self.get("GetResponse");
        assert_eq!(text(&answer, "OriginalMessageId"), id);
        lint(TYPES, &part(&answer, "GetResponseResponse").unwrap());
        assert!(self.ack(&text(&answer, "MessageId")).contains("AckResponse"));
        answer
    }
}

pub const TYPES: &str = "smev3-xsd/1.3/smev-message-exchange-types-1.3.xsd";
