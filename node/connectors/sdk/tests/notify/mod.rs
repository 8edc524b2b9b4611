//! The connectors for notices, set up by the shipped files: mail against a real server, text messages against a gateway.

mod presets;
mod servers;

use okno_connectors::{Handler, Message, Verdict, Work, notify};
use serde_json::{Value, json};
use servers::{Exim, Gateway, PASSWORD};
use std::{net::Ipv4Addr, sync::Arc};

const MAIL: &str = include_str!("../../../../../ops/notices/mail.toml");
const SMS: &str = include_str!("../../../../../ops/notices/sms.toml");
const ID: &str = "0198c0de-0000-7000-8000-000000000001.n1";
const KEY: &str = "made-up/key+1";
/// A name that attempts injection into URLs, templates, mail headers and SMTP.
const NAME: &str = "Образцова \"Анна\" &to=1 {secret} {{ 2 }}\r\nBcc: other@example.test\r\n.\r\nQUIT";

/// A shipped file with some keys changed; those with an empty value are left out.
fn connector(file: &str, secret: &str, changes: &[(&str, &str)]) -> Result<notify::Notifier, String> {
    let changed = |line: &&str| changes.iter().any(|(key, _)| line.starts_with(&format!("{key} =")));
    let (shared, own) = file.split_at(file.rfind("\n[").expect("a last section"));
    let mut lines: Vec<_> = own.lines().filter(|line| !changed(line)).map(str::to_owned).collect();
    lines.extend(
        changes.iter().filter(|(_, value)| !value.is_empty()).map(|(key, value)| format!("{key} = {value}")),
    );
    let folder = tempfile::tempdir().expect("a folder");
    for name in ["mail.secret", "sms.secret"] {
        std::fs::write(folder.path().join(name), format!("{secret}\r\n")).expect("written");
    }
    let path = folder.path().join("connector.toml");
    std::fs::write(&path, shared.to_owned() + &lines.join("\n")).expect("written");
    notify::load(&path).map(|settings| settings.notifier).map_err(|error| format!("{error:#}"))
}

async fn send(notifier: &notify::Notifier, kind: &str, to: &str, text: &str) -> Verdict {
    deliver(notifier, kind, to, text, 1).await
}

async fn deliver(notifier: &notify::Notifier, kind: &str, to: &str, text: &str, delivery: u32) -> Verdict {
    let subject = if kind == "mail" { "Дело {{ number|grouped }}: {{ name }}" } else { "" };
    let order = json!({ "to": to, "subject": subject, "text": text, "facts": { "number": "42000000017", "name": NAME } });
    let message = Message {
        id: ID.into(),
        kind: kind.into(),
        key: String::new(),
        subject: "ready".into(),
        body: order.to_string().into(),
        case: String::new(),
        delivery,
        failed_attempts: 0,
        answers: Vec::new(),
    };
    notifier.handle(message, Work::detached()).await
}

#[track_caller]
fn is(verdict: &Verdict, kind: &str, words: &str) {
    let (found, said) = match verdict {
        Verdict::Complete { summary, .. } => ("complete", summary.as_str()),
        Verdict::Fail { reason, .. } => ("fail", reason.as_str()),
        Verdict::Reject { reason, .. } => ("reject", reason.as_str()),
        Verdict::Ask(_) | Verdict::Await | Verdict::Postpone(_) => ("later", ""),
    };
    assert!(found == kind && said.contains(words), "expected {kind} with {words:?}: {verdict:?}");
}

fn told(verdict: &Verdict) -> Value {
    let Verdict::Complete { body: Some(body), .. } = verdict else { panic!("not sent: {verdict:?}") };
    serde_json::from_slice(body).expect("JSON")
}

fn mailer(exim: &Exim, password: &str, changes: &[(&str, &str)]) -> notify::Notifier {
    let (port, ca) = (exim.starttls.to_string(), format!("{:?}", exim.certificate()));
    let usual = [("host", "'127.0.0.1'"), ("port", port.as_str()), ("ca", ca.as_str())];
    let usual = usual.into_iter().filter(|(key, _)| changes.iter().all(|(other, _)| other != key));
    connector(MAIL, password, &usual.chain(changes.iter().copied()).collect::<Vec<_>>()).expect("a good file")
}

#[tokio::test]
async fn a_real_server_delivers_what_the_case_records_as_sent() {
    let exim = Exim::start().await;
    let starttls = mailer(&exim, PASSWORD, &[]);
    let sent =
        told(&send(&starttls, "mail", "anna@example.test", "Здравствуйте, {{ name }}!\nГотово.").await);
    let letter = exim.emails(1).await.remove(0);
    let subject =
        "Дело 420 0000 0017: Образцова \"Анна\" &to=1 {secret} {{ 2 }} Bcc: other@example.test . QUIT";
    assert_eq!((letter.read("Subject").as_str(), sent["subject"].as_str()), (subject, Some(subject)));
    let text = format!("Здравствуйте, {}!\nГотово.", NAME.replace('\r', ""));
    assert_eq!((letter.read(""), sent["text"].as_str()), (text.clone(), Some(text.as_str())));
    assert_eq!(letter.read("From"), "МФЦ «Мои документы» <mfc@example.ru>");
    for (header, value) in
        [("Envelope-to", "anna@example.test"), ("Bcc", ""), ("Auto-Submitted", "auto-generated")]
    {
        assert_eq!(letter.read(header), value, "{header}");
    }
    assert!(
        letter.0.is_ascii() && letter.read("Received").contains("esmtpsa"),
        "over TLS, signed in: {letter:?}"
    );

    // The same message again, by TLS from the first byte on; and to domains and mailboxes in Russian.
    let tls = mailer(&exim, PASSWORD, &[("security", "'tls'"), ("port", &exim.tls.to_string())]);
    is(&send(&tls, "mail", "anna@пример.test", "Готово").await, "complete", "250");
    is(&send(&tls, "mail", "анна@example.test", "Готово").await, "complete", "250");
    let letters = exim.emails(3).await;
    assert!(letters.iter().any(|letter| letter.read("To") == "anna@xn--e1afmkfd.test"), "{letters:?}");
    assert!(letters.iter().any(|letter| letter.0.contains("\nTo: анна@example.test\n")), "{letters:?}");
    for letter in &letters {
        assert_eq!(letter.read("Message-ID"), format!("<{ID}@example.ru>"));
    }
    is(&starttls.trial("anna@example.test").await, "complete", "250");
}

#[tokio::test]
async fn only_permanent_failures_are_rejected() {
    let exim = Exim::start().await;
    let good = mailer(&exim, PASSWORD, &[]);
    let to = async |notifier: &notify::Notifier, to: &str| send(notifier, "mail", to, "Готово").await;
    is(&to(&good, "gone@example.test").await, "reject", "no such mailbox");
    is(&to(&good, "moved@example.test").await, "reject", "5.1.1");
    is(&to(&good, "yandex@example.test").await, "reject", "Такого почтового ящика нет");
    is(&to(&good, "spam@example.test").await, "fail", "считает письма МФЦ спамом");
    is(&to(&good, "busy@example.test").await, "fail", "try later");
    is(&to(&good, "anna@example.test>\r\nRCPT TO:<other@example.test").await, "reject", "such an address");
    is(&send(&good, "mail", "anna@example.test", "{{ passport }}").await, "reject", "template");
    is(&send(&good, "sms", "+79000000000", "Готово").await, "reject", "sends mail");

    // Errors that an administrator can fix are retried, so no notice is lost.
    let anna = "anna@example.test";
    is(&to(&mailer(&exim, "another", &[]), anna).await, "fail", "535");
    let unsigned = mailer(&exim, "-", &[("user", ""), ("password_file", ""), ("security", "'none'")]);
    is(&to(&unsigned, anna).await, "fail", "relay not permitted");
    let folder = tempfile::tempdir().expect("a folder");
    let other = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate");
    std::fs::write(folder.path().join("ca.pem"), other.cert.pem()).expect("written");
    let mistrustful = mailer(&exim, PASSWORD, &[("ca", &format!("{:?}", folder.path().join("ca.pem")))]);
    is(&to(&mistrustful, anna).await, "fail", "certificate");
    let silent = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port");
    let port = silent.local_addr().expect("bound").port().to_string();
    is(&to(&mailer(&exim, PASSWORD, &[("port", &port), ("within_ms", "200")]), anna).await, "fail", "within");
    assert!(!exim.log().contains(" <= "), "nothing was taken: {}", exim.log());
}

fn texter(gateway: &Gateway, path: &str, changes: &[(&str, &str)]) -> Result<notify::Notifier, String> {
    let url = format!("'http://127.0.0.1:{}{path}'", gateway.port);
    connector(SMS, KEY, &[&[("url", url.as_str()), ("plain_http", "true")], changes].concat())
}

fn pairs(text: &str) -> Vec<(String, String)> {
    url::form_urlencoded::parse(text.as_bytes()).into_owned().collect()
}

#[tokio::test]
async fn a_refusal_of_the_proxy_is_a_failure_and_the_gateway_gets_nothing() {
    let (gateway, proxy) = (Gateway::start().await, Gateway::start().await);
    proxy.answers(400, "");
    let url = format!("'http://127.0.0.1:{}'", proxy.port);
    let invalid = texter(&gateway, "/", &[("proxy", "'proxy'")]).err().expect("an invalid file");
    assert!(invalid.contains("gateway.proxy: expected http://host:port"), "{invalid}");
    let notifier = texter(&gateway, "/", &[("proxy", &url)]).expect("a good file");
    let verdict = send(&notifier, "sms", "+79000000000", "a").await;
    assert!(matches!(verdict, Verdict::Fail { .. }), "{verdict:?}");
    let connect = proxy.requests().pop().expect("a request");
    assert!(connect.head.starts_with(&format!("CONNECT 127.0.0.1:{} ", gateway.port)), "{connect:?}");
    assert!(gateway.requests().is_empty());
}

#[tokio::test]
async fn a_text_stays_one_value_in_json_in_a_form_and_in_an_address() {
    let gateway = Gateway::start().await;
    let text = NAME.replace('\r', "");
    let through = async |path: &str, changes: &[(&str, &str)]| {
        let notifier = texter(&gateway, path, changes).expect("a good file");
        assert_eq!(told(&send(&notifier, "sms", "+79000000000", "{{ name }}").await)["text"], text);
        gateway.requests().pop().expect("a request")
    };
    let asked = through("/v1/send", &[]).await;
    assert!(asked.head.starts_with("POST /v1/send HTTP/1.1\r\n"), "{asked:?}");
    for line in [
        format!("authorization: Bearer {KEY}"),
        format!("idempotency-key: {ID}"),
        "content-type: application/json".into(),
    ] {
        assert!(asked.head.lines().any(|one| one == line), "{line}: {asked:?}");
    }
    let expected = json!({ "from": "MFC", "messages": [{ "to": "79000000000", "text": text, "id": ID }] });
    assert_eq!(serde_json::from_str::<Value>(&asked.body).expect("JSON"), expected);

    let expected =
        [("key", KEY), ("mes", &text), ("to", "+79000000000")].map(|(a, b)| (a.to_owned(), b.to_owned()));
    let form = "{ key = '{secret}', mes = '{text}', to = '{to}' }";
    let asked = through("", &[("json", ""), ("form", form), ("headers", ""), ("basic_user", "'mfc'")]).await;
    assert_eq!(pairs(&asked.body), expected);
    assert!(asked.head.contains("authorization: Basic bWZjOm1hZGUtdXAva2V5KzE="), "{asked:?}");

    let asked = through("/send?key={secret}&mes={text}&to={to}", &[("json", "")]).await;
    let query =
        asked.head.strip_prefix("GET /send?").and_then(|rest| rest.split_once(' ')).expect("a query").0;
    assert_eq!(pairs(query), expected);
}

#[tokio::test]
async fn the_settings_file_defines_how_responses_are_classified() {
    let gateway = Gateway::start().await;
    let notifier = texter(&gateway, "/", &[]).expect("a good file");
    for (status, body, kind, words) in [
        (200, r#"{"status":"ok"}"#, "complete", "HTTP 200"),
        (200, r#"{"status":"error","error":"no_money"}"#, "fail", "no_money"),
        (200, r#"{"status":"error","error":"bad_number"}"#, "reject", "bad_number"),
        (200, "<h1>Добро пожаловать</h1>", "fail", "Добро пожаловать"),
        (500, r#"{"status":"ok"}"#, "fail", "HTTP 500"),
        (422, "", "reject", "HTTP 422"),
        (401, "wrong key made-up/key+1 (made-up%2Fkey%2B1)", "fail", "wrong key *** (***)"),
    ] {
        gateway.answers(status, body);
        let verdict = send(&notifier, "sms", "+79000000000", "Готово").await;
        is(&verdict, kind, words);
        assert!(!format!("{verdict:?}").contains("made-up"), "{verdict:?}");
    }
    let trusting = texter(&gateway, "/", &[("success", "")]).expect("good");
    gateway.answers(200, r#"{"error":"bad_number"}"#);
    is(&trusting.trial("+79000000000").await, "reject", "bad_number");
    // Without `success`, as in some files of earlier releases, the usual forms of an error are still errors.
    for (body, kind) in [
        (r#"{"error":"no money","error_code":3}"#, "fail"),
        (r#"{"status":"OK","sms":{"79000000000":{"status":"ERROR"}}}"#, "fail"),
        (r#"{"success":false}"#, "fail"),
        ("ERROR = 2 (authorise error)", "fail"),
        (r#"{"id":1,"error":null,"errors":[],"errorCode":"0"}"#, "complete"),
        (r#"{"error":{"code":0,"message":"OK"}}"#, "complete"),
        ("", "complete"),
    ] {
        gateway.answers(200, body);
        is(&trusting.trial("+79000000000").await, kind, "HTTP 200");
    }
    let by_words =
        texter(&gateway, "/", &[("success", "{ status = [202], contains = '0: Accepted' }")]).expect("good");
    gateway.answers(202, "0: Accepted for delivery");
    is(&by_words.trial("+79000000000").await, "complete", "202");
    is(&by_words.trial("+79000000000,+79000000001").await, "reject", "one number");
}

#[tokio::test]
async fn a_gateway_is_authenticated_by_its_certificate() {
    let gateway = Gateway::start().await;
    let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate");
    let key = rustls_pki_types::PrivateKeyDer::Pkcs8(made.signing_key.serialize_der().into());
    let provider = okno_pki::provider();
    let config = rustls::ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let config =
        config.expect("versions").with_no_client_auth().with_single_cert(vec![made.cert.der().clone()], key);
    let acceptor = tokio_rustls::TlsAcceptor::from(Arc::new(config.expect("a server")));
    let listener = tokio::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.expect("a port");
    let (url, behind) =
        (format!("'https://{}/v1/send'", listener.local_addr().expect("bound")), gateway.port);
    tokio::spawn(async move {
        while let Ok((tcp, _)) = listener.accept().await {
            let Ok(mut outer) = acceptor.accept(tcp).await else { continue };
            let mut inner =
                tokio::net::TcpStream::connect((Ipv4Addr::LOCALHOST, behind)).await.expect("the gateway");
            let _over = tokio::io::copy_bidirectional(&mut outer, &mut inner).await;
        }
    });
    // The system CAs do not trust this gateway, so it receives neither the key nor the number.
    let stranger = connector(SMS, KEY, &[("url", &url)]).expect("the system has authorities");
    is(&stranger.trial("+79000000000").await, "fail", "certificate");
    assert!(gateway.requests().is_empty());
    let folder = tempfile::tempdir().expect("a folder");
    let ca = folder.path().join("ca.pem");
    std::fs::write(&ca, made.cert.pem()).expect("written");
    let known = connector(SMS, KEY, &[("url", &url), ("ca", &format!("{ca:?}"))]).expect("a good file");
    is(&known.trial("+79000000000").await, "complete", "HTTP 200");
}

#[tokio::test]
async fn settings_errors_are_reported_before_anything_is_sent() {
    let gateway = Gateway::start().await;
    for (key, value, expected) in [
        ("json", "{ to = '{to}', text = '{txt}' }", "{txt}"),
        ("json", "{ text = '{text}' }", "{to} or {digits}"),
        ("form", "{ to = '{to}' }", "not both"),
        ("method", "'GET'", "gateway.method"),
        ("secret_file", "", "needs secret_file"),
        ("secret_file", "'none'", "gateway.secret_file"),
        ("success", "{ field = 'status' }", "gateway.success.field"),
        ("rejected", "[{}]", "gateway.rejected"),
        ("retried", "[{ reason = 'Сбой' }]", "gateway.retried"),
        ("json", "{ to = '{to}', text = '{text}', id = '{reference}' }", "only in [gateway.report]"),
        (
            "report",
            "{ reference = '/id', path = '/s', delivered = { field = '/a' }, undelivered = [] }",
            "{reference}",
        ),
        (
            "report",
            "{ reference = '/id', path = '/{reference}', delivered = {}, undelivered = [] }",
            "report.delivered",
        ),
        ("sucess", "{}", "sucess"),
    ] {
        let error = texter(&gateway, "/", &[(key, value)]).err().expect(key);
        assert!(error.contains(expected), "{key}: {error}");
    }
    let plain = connector(SMS, KEY, &[("url", &format!("'http://127.0.0.1:{}/'", gateway.port))]);
    assert!(plain.err().expect("not without leave").contains("plain_http"));
    let clear = connector(MAIL, PASSWORD, &[("host", "'127.0.0.1'"), ("security", "'none'")]);
    assert!(clear.err().expect("no password in clear").contains("smtp.security"));
    assert!(gateway.requests().is_empty());
}
