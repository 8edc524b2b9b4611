//! Tests the emulated SMEV: the life cycle of a message, refusals and control commands.

use crate::support::{State, TYPES, lint, part, sample, text, with_engine};
use okno_emulator::smev::message::{FORGED, new_id};
use okno_emulator::smev::{fault, mtom};
use okno_emulator::{dsig, gost, xml};
use serde_json::json;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;

fn content() -> String {
    sample("gisgmp/1-charges-by-uin.xml")
}

/// The name of the fault in a reply.
fn fault_of(reply: &str) -> String {
    let document = roxmltree::Document::parse(reply).unwrap();
    let detail =
        xml::all(document.root_element(), "detail").next().expect(reply).first_element_child().unwrap();
    lint("smev3-xsd/1.3/smev-message-exchange-faults-1.3.xsd", &xml::transform(detail).unwrap());
    match xml::text(detail, "SignatureVerificationFault") {
        "" => detail.tag_name().name().into(),
        name => name.into(),
    }
}

/// Verifies a reply's `SMEVSignature`. Returns the signer's certificate, or the name of the error.
fn signer_of(reply: &str) -> Result<Vec<u8>, &'static str> {
    let document = roxmltree::Document::parse(reply).map_err(|_| "no XML without a DTD")?;
    let message = xml::all(document.root_element(), "ResponseMessage").next().unwrap();
    let verified =
        dsig::verify(xml::child(message, "SMEVSignature"), xml::child(message, "Response").unwrap(), None);
    verified.map(|certificate| certificate.unwrap().der).map_err(|flaw| flaw.name)
}

#[test]
fn a_message_is_taken_once_and_its_answer_comes_until_it_is_acknowledged() {
    with_engine(|| {
        let state = State::start();
        let id = new_id();
        state.order(json!({"do": "hold"}));
        state.order(json!({"do": "lose", "what": "request"}));
        state.order(json!({"do": "lose", "what": "reply"}));
        assert_eq!(
            (state.send(&id, &content()), &state.get_control("")["requests"]),
            (String::new(), &json!(0))
        );
        assert_eq!(
            (state.send(&id, &content()), &state.get_control("")["requests"]),
            (String::new(), &json!(1))
        );
        assert_eq!(fault_of(&state.send(&id, &content())), "MessageIsAlreadySent");
        assert_eq!(part(&state.get("GetResponse"), "Response"), None);
        state.order(json!({"do": "release"}));
        let first = state.get("GetResponse");
        assert_eq!(signer_of(&first), Ok(state.key("smev").certificate.der));
        assert_eq!(part(&state.get("GetResponse"), "Response"), None);
        state.order(json!({"do": "redeliver", "ms": 0}));
        let answer = text(&first, "MessageId");
        assert_eq!(text(&state.get("GetResponse"), "MessageId"), answer);
        lint(TYPES, &part(&state.ack(&answer), "AckResponse").unwrap());
        assert_eq!(fault_of(&state.ack(&answer)), "TargetMessageIsNotFound");
        assert_eq!(part(&state.get("GetResponse"), "Response"), None);
        assert_eq!(state.get_control("/delivered")[1]["accepted"], true);

        state.order(json!({"do": "repeat"}));
        let repeated = text(&state.round_trip(&content()), "MessageId");
        assert_eq!(text(&state.get("GetResponse"), "MessageId"), repeated);
        state.ack(&repeated);
        for (manner, element) in
            [("no-data", "RequestRejected"), ("status", "RequestStatus"), ("rejected-by-smev", "SmevFault")]
        {
            state.order(json!({"do": "answer", "with": manner}));
            assert!(part(&state.round_trip(&content()), element).is_some(), "{manner}");
        }
        state.order(json!({"do": "answer", "with": "rejected-in-status-queue"}));
        state.send(&new_id(), &content());
        let status =
            state.post("GetStatus", &state.envelope("GetStatus", "b:Timestamp", &xml::now(), ""), None);
        lint(TYPES, &part(&status, "GetStatusResponse").unwrap());
        assert_eq!(text(&status, "StatusCategory"), "requestIsRejectedBySmev");

        // In the other direction, the portal sends a request and Okno responds.
        let asked = state.order(json!({"do": "ask-progress", "number": "1<2"}))["id"].clone();
        let request = state.get("GetRequest");
        lint(TYPES, &part(&request, "GetRequestResponse").unwrap());
        assert_eq!(text(&request, "orderNumber"), "1<2");
        let inner = format!(
            "<MessageID>{}</MessageID><To>{}</To><RequestStatus><StatusCode>1</StatusCode>\
             <StatusDescription>ждите</StatusDescription></RequestStatus>",
            new_id(),
            text(&request, "ReplyTo")
        );
        let taken = state.post(
            "SendResponse",
            &state.envelope("SendResponse", "SenderProvidedResponseData", &inner, ""),
            None,
        );
        lint(TYPES, &part(&taken, "SendResponseResponse").unwrap());
        assert_eq!(state.get_control("/received").as_array().unwrap().last().unwrap()["answers"], asked);
    });
}

#[test]
fn invalid_calls_are_reported() {
    with_engine(|| {
        let mut state = State::start();
        let good = state.request(&new_id(), &content(), "", "");
        for (from, to, fault) in [
            ("pageLength=\"100\"", "pageLength=\"99\"", "SignatureIsInvalid"),
            ("URI=\"#SIGNED\"", "URI=\"#G_1\"", "IncorrectSignatureTarget"),
            ("CallerInformationSystemSignature", "Other", "NoSignatureFound"),
            ("soap:Body", "soap:Header", "PoorSOAPEnvelopeFormat"),
        ] {
            assert_eq!(fault_of(&state.post("SendRequest", &good.replace(from, to), None)), fault);
        }
        for (id, fault) in [
            (uuid::Uuid::new_v4().to_string(), "InvalidMessageIdFormat"),
            (new_id().to_uppercase(), "InvalidMessageIdFormat"),
            ("5d2c1f00-ce9a-11e0-8000-0242ac110002".into(), "StaleMessageId"),
        ] {
            assert_eq!(fault_of(&state.send(&id, &content())), fault);
        }
        let late = state.request(&new_id(), &content(), "<NodeID>1</NodeID>", "");
        assert_eq!(fault_of(&state.post("SendRequest", &late, None)), "InvalidContent");
        assert_eq!(
            fault_of(&state.send(&new_id(), "<a xmlns='urn:no/1'/>")),
            "BusinessDataTypeIsNotSupported"
        );
        if std::env::var_os("OKNO_VECTORS").is_some() {
            let invalid = state.round_trip(&content().replace("\"CHARGE\"", "\"OTHER\""));
            assert_eq!(text(&invalid, "StatusCategory"), "requestIsRejectedBySmev");
        }
        for name in fault::names() {
            state.order(json!({"do": "fault", "fault": name}));
            assert_eq!(fault_of(&state.post("SendRequest", &good, None)), name);
        }
        for bad in [
            json!({"do": "fault", "fault": "Other"}),
            json!({"do": "hold", "for": 1}),
            json!({"do": "slow", "ms": 1e9}),
        ] {
            assert!(state.order(bad)["error"].is_string());
        }
        for (key, fault) in [
            ("foreign", "CertificateIsNotFound"),
            ("revoked", "CertificateIsNotFound"),
            ("expired", "CertificateIsExpired"),
            ("officer", "SenderIsNotRegistered"),
        ] {
            state.key = state.key(key);
            assert_eq!(fault_of(&state.get("GetResponse")), fault, "{key}");
        }
    });
}

#[test]
fn each_injected_forgery_matches_the_requested_one() {
    with_engine(|| {
        let state = State::start();
        let forged = |lie: &str| {
            state.order(json!({"do": "lie", "lie": lie, "truth": "never"}));
            let id = new_id();
            state.send(&id, &content());
            (id, state.get("GetResponse"))
        };
        let by = |name| Ok(state.key(name).certificate.der);
        for (lie, expected, shows) in [
            ("changed-body", Err("SignatureIsInvalid"), FORGED),
            ("wrong-element", Err("IncorrectSignatureTarget"), FORGED),
            ("wrapped", Err("IncorrectSignatureTarget"), FORGED),
            ("unsigned", Err("NoSignatureFound"), ""),
            ("foreign-certificate", by("foreign"), ""),
            ("expired-certificate", by("expired"), ""),
            ("revoked-certificate", by("revoked"), ""),
            ("other-signer", by("provider"), ""),
            ("unknown-version", by("smev"), "export-charges/99.0.0"),
            ("xml-bomb", Err("no XML without a DTD"), "&e9;"),
            (
                "external-entity",
                Err("no XML without a DTD"),
                &format!("SYSTEM \"http://{}/entity\"", state.http),
            ),
        ] {
            let (id, reply) = forged(lie);
            assert!(
                signer_of(&reply) == expected && reply.contains(shows) && reply.contains(&id),
                "{lie}: {reply}"
            );
        }
        let (id, reply) = forged("unasked");
        assert!(signer_of(&reply).is_ok() && !reply.contains(&id));
        assert!(forged("huge").1.len() > 50_000_000);
    });
}

/// Runs one transfer in a new FTP session. Returns the last reply and the downloaded bytes.
fn ftp(state: &State, login: (&str, &str), command: &str, put: &[u8]) -> (String, Vec<u8>) {
    let mut stream = BufReader::new(TcpStream::connect(state.ftp).unwrap());
    let mut send_line = |line: String| {
        stream.get_mut().write_all(line.as_bytes()).unwrap();
        let mut reply = String::new();
        stream.read_line(&mut reply).unwrap();
        reply
    };
    send_line(String::new());
    send_line(format!("USER {}\r\n", login.0));
    send_line(format!("PASS {}\r\n", login.1));
    let port: u16 = send_line("EPSV\r\n".into()).split('|').nth(3).unwrap().parse().unwrap();
    let mut data = TcpStream::connect((state.ftp.ip(), port)).unwrap();
    let (mut reply, mut got) = (send_line(format!("{command}\r\n")), Vec::new());
    if reply.starts_with("150") {
        data.write_all(put).unwrap();
        data.shutdown(std::net::Shutdown::Write).unwrap();
        data.read_to_end(&mut got).unwrap();
        reply = send_line(String::new());
    }
    (reply[..3].into(), got)
}

#[test]
fn files_travel_in_the_message_beside_it_and_by_ftp() {
    with_engine(|| {
        let state = State::start();
        let file = "Заявление".as_bytes();
        let signed = |bytes| {
            let signature = gost::encode_base64(&state.key.sign_detached(bytes).unwrap());
            format!("<b:MimeType>text/plain</b:MimeType><b:SignaturePKCS7>{signature}</b:SignaturePKCS7>")
        };
        let header = |bytes| {
            let inner = format!("<b:contentId>a</b:contentId>{}", signed(bytes));
            format!(
                "<b:AttachmentHeaderList><b:AttachmentHeader>{inner}</b:AttachmentHeader></b:AttachmentHeaderList>"
            )
        };
        let carried = |content: &str| {
            let inner = format!("<b:Id>a</b:Id><b:Content>{content}</b:Content>");
            format!(
                "<b:AttachmentContentList><b:AttachmentContent>{inner}</b:AttachmentContent></b:AttachmentContentList>"
            )
        };
        let send = |headers: &str, beside: &str, file| {
            state.post("SendRequest", &state.request(&new_id(), &content(), headers, beside), file)
        };
        let folder = new_id();
        let by_reference = format!(
            "<b:RefAttachmentHeaderList><b:RefAttachmentHeader><b:uuid>{folder}</b:uuid><b:Hash>{}</b:Hash>{}\
             </b:RefAttachmentHeader></b:RefAttachmentHeaderList>",
            gost::encode_base64(&gost::digest(file).unwrap()),
            signed(file)
        );
        assert_eq!(fault_of(&send(&header(file), "", None)), "AttachmentContentMiscoordination");
        assert_eq!(fault_of(&send(&by_reference, "", None)), "AttachmentContentMiscoordination");
        assert_eq!(
            fault_of(&send(&header(b"other"), &carried(&gost::encode_base64(file)), None)),
            "SignatureIsInvalid"
        );
        for way in ["inline", "mtom", "ftp"] {
            state.order(json!({"do": "attach", "way": way, "bytes": 12}));
        }
        send(&header(file), &carried(&gost::encode_base64(file)), None);
        let include = "<x:Include xmlns:x='http://www.w3.org/2004/08/xop/include' href='cid:file'/>";
        send(&header(file), &carried(include), Some(file));
        assert_eq!(ftp(&state, ("anonymous", "smev"), &format!("STOR {folder}/a.txt"), file).0, "226");
        send(&by_reference, "", None);
        let received = state.get_control("/received");
        for (line, way) in received.as_array().unwrap()[3..].iter().zip(["inline", "mtom", "ftp"]) {
            let got = &line["files"][0];
            assert!(got["way"] == way && got["bytes"] == file.len() && got["signed"] == true, "{line}");
        }

        let [inline, beside, stored] = [(); 3].map(|()| state.get("GetResponse"));
        assert_eq!(gost::decode_base64(&text(&inline, "Content")).unwrap(), b"012345678901");
        assert_eq!(text(&beside, "Content"), text(&inline, "Content"));
        assert!(signer_of(&beside).is_ok() && signer_of(&stored).is_ok(), "the digests cover the base64");
        let (user, password) = (text(&stored, "UserName"), text(&stored, "Password"));
        let fetch = format!("RETR {}{}", text(&stored, "uuid"), text(&stored, "FileName"));
        assert_eq!(ftp(&state, (&user, &password), &fetch, b"").1, b"012345678901");
        assert_eq!(ftp(&state, (&user, &password), &format!("RETR {folder}/a.txt"), b"").0, "550");
        for reply in [inline, beside, stored] {
            lint(TYPES, &part(&reply, "GetResponseResponse").unwrap());
        }
    });
}

#[test]
fn responses_are_multipart_by_default_and_the_certificate_can_change() {
    with_engine(|| {
        let state = State::start();
        let poll = || state.post_raw("GetResponse", &state.poll("GetResponse"), None).unwrap();
        assert!(poll().0.starts_with("multipart/related"), "an empty queue is framed too");
        state.order(json!({"do": "attach", "bytes": 12}));
        state.send(&new_id(), &content());
        let (kind, body) = poll();
        let parts = mtom::split(&kind, &body).unwrap();
        let envelope = std::str::from_utf8(parts.envelope).unwrap();
        assert!(
            envelope.contains("<b:SignaturePKCS7><xop:Include")
                && envelope.contains("@urn%3A%2F%2Fx-artefacts")
        );
        assert_eq!((parts.files.len(), parts.files[1].1), (2, &b"012345678901"[..]));

        state.order(json!({"do": "frame", "plain": true}));
        assert!(poll().0.starts_with("text/xml"));
        state.order(json!({"do": "rotate"}));
        assert_eq!(signer_of(&state.round_trip(&content())), Ok(state.key("smev-next").certificate.der));
    });
}
