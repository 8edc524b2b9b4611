//! Tests the connector's parsing and signing formats against recorded samples and against input that must be
//! rejected.

#![allow(
    clippy::unwrap_used,
    reason = "helpers of tests: a panic is the failure of the test that calls them"
)]

use bytes::Bytes;
use okno_mtom::Parts;
use okno_smev::{
    canonical, dsig,
    envelope::{Queue, Request, Response, Writer},
    fault::{Fault, Reaction},
    ids,
    received::{self, IdScanner, Signed},
    xml,
};
use std::path::Path;

const ASKED: &str = "5d2c1f00-ce9a-11f0-8000-0242ac110002";
const ANSWER: &str = "5d2c1f01-ce9a-11f0-8000-0242ac110002";
const WRITER: Writer<'static> = Writer { version: "1.3", node_id: "" };

fn sample(name: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples").join(name)).unwrap()
}

fn smev() -> Vec<Vec<u8>> {
    vec![okno_pki::files::certificates(sample("cert256.pem").as_bytes()).unwrap()[0].to_vec()]
}

fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    let from = text.find(start).unwrap();
    &text[from..from + text[from..].find(end).unwrap() + end.len()]
}

/// Extracts the signature to verify from a `GetResponse` envelope.
fn claim(envelope: &str) -> Result<dsig::Claim, xml::Invalid> {
    let document = xml::parse(envelope.as_bytes())?;
    Signed::of_queue(received::body(&document, "GetResponse")?.unwrap(), Queue::Responses)?
        .unwrap()
        .claim(&smev())
}

#[test]
fn the_transform_gives_the_bytes_of_the_reference() {
    let cases: Vec<serde_json::Value> = serde_json::from_str(&sample("transform-cases.json")).unwrap();
    assert_eq!(cases.len(), 26);
    for case in cases {
        let document = xml::parse(case["input"].as_str().unwrap().as_bytes()).unwrap();
        assert_eq!(
            canonical::transform(document.root_element()).unwrap(),
            case["expected"],
            "{}",
            case["name"]
        );
    }
    let transform = |text: &str| canonical::transform(xml::parse(text.as_bytes()).unwrap().root_element());
    let long = transform(&format!("<a xmlns='u'>{}&gt;&gt;x&gt;</a>", "x".repeat(512))).unwrap();
    assert!(long.ends_with("x&gt;&gt;x></ns1:a>"), "a piece of 512 units begins like a text");
    assert!(transform("<a/>").is_err() && transform("<a xmlns='u' xml:lang='ru'/>").is_err());
}

#[test]
fn recorded_messages_were_digested_and_signed_as_we_do_it() {
    for name in [
        "send-request",
        "ack",
        "get-response",
        "send-response-rejected",
        "answer-send-request",
        "answer-get-response",
    ] {
        let text = sample(&format!("signed/{name}.xml"));
        let document = xml::parse(text.as_bytes()).unwrap();
        let element = document.descendants().find(|node| node.has_attribute("Id")).unwrap();
        assert_eq!(
            canonical::transform(element).unwrap(),
            sample(&format!("signed/{name}.signed-bytes")),
            "{name}"
        );
        let claim = dsig::claim(element.parent().unwrap().last_element_child().unwrap(), element).unwrap();
        assert_eq!(claim.signed_info, dsig::signed_info(element).unwrap(), "{name}");
        assert_eq!((claim.value.len(), vec![claim.certificate]), (64, smev()));
    }
}

#[test]
fn our_envelopes_have_the_digests_of_the_recorded_ones() {
    let recorded = sample("signed/send-request.xml");
    let content = between(&recorded, "<x:ExportChargesRequest", "</x:ExportChargesRequest>");
    let ours = [
        ("send-request", WRITER.request(&Request { id: ASKED, content, test: true, ..Request::default() })),
        ("ack", WRITER.ack(ANSWER, true)),
        (
            "send-response-rejected",
            WRITER.response(ANSWER, "b3BhcXVl", &Response::Rejected("NO_DATA", "Сведения не найдены".into())),
        ),
    ];
    for (name, unsigned) in ours {
        let (info, recorded) = (unsigned.signed_info().unwrap(), sample(&format!("signed/{name}.xml")));
        assert!(info.contains(between(&recorded, "<ds:Reference", "</ds:Reference>")), "{name}");
        let sealed = unsigned.sealed(&dsig::signature(&info, &[7; 64], b"certificate"));
        let document = xml::parse(sealed.as_bytes()).unwrap();
        let element = document.descendants().find(|node| node.has_attribute("Id")).unwrap();
        assert_eq!(dsig::claim(element.next_sibling_element().unwrap(), element).unwrap().signed_info, info);
    }
}

#[test]
fn the_routing_has_its_own_signature_and_follows_the_callers() {
    let options = okno_data_kinds::Envelope {
        transaction_code: "t".into(),
        recipients: vec!["MFC<01".into()],
        ..Default::default()
    };
    assert_eq!(WRITER.routing(ASKED, &Default::default()), None);
    let routing = WRITER.routing(ASKED, &options).unwrap();
    let info = routing.signed_info().unwrap();
    let routing = routing.sealed(&dsig::signature(&info, &[7; 64], b"certificate"));
    let request = Request {
        id: ASKED,
        content: "<a xmlns='u'/>",
        options: Some(&options),
        routing: &routing,
        ..Request::default()
    };
    let sealed = WRITER.request(&request).sealed("");
    let document = xml::parse(sealed.as_bytes()).unwrap();
    let named = |name: &str| document.descendants().find(|node| node.tag_name().name() == name).unwrap();
    let signed = named("RoutingInformation");
    assert_eq!(dsig::claim(named("RoutingSignature"), signed).unwrap().signed_info, info);
    assert_eq!(named("CallerInformationSystemSignature").next_sibling_element(), signed.parent());
    assert_eq!((named("DynamicValue").text(), named("TransactionCode").text()), (Some("MFC<01"), Some("t")));
}

#[test]
fn only_a_signature_of_smev_over_the_message_itself_counts() {
    let good = sample("signed/answer-get-response.xml");
    let expected = claim(&good).unwrap();
    assert_eq!(
        claim(&sample("signed/answer-get-response.OK-prefixes-and-indent-changed.xml")).unwrap(),
        expected
    );
    let response = between(&good, "<Response Id", "</Response>");
    let forged = response.replace("hasMore=\"false\"", "hasMore=\"true\"");
    let hidden = |text: String| {
        text.replace("</ResponseMessage>", &format!("<Hidden>{response}</Hidden></ResponseMessage>"))
    };
    let refused = [
        (sample("signed/answer-get-response.BAD-body-changed.xml"), "изменено"),
        (hidden(good.replace(response, &forged)), "подписан не элемент"),
        (hidden(good.replace(response, &forged.replace("SIGNED_BY_SMEV", "OTHER"))), "подписан не элемент"),
        (good.replace(response, &format!("{response}{forged}")), "ровно один элемент Response"),
        (good.replace("#SIGNED_BY_SMEV", "#SIGNED_BY_PROVIDER"), "подписан не элемент"),
        (
            good.replace(
                "urn://smev-gov-ru/xmldsig/transform",
                "http://www.w3.org/TR/1999/REC-xslt-19991116",
            ),
            "алгоритмы",
        ),
        (good.replace(between(&good, "<SMEVSignature>", "</SMEVSignature>"), ""), "нет подписи"),
        (good.replace("<ds:X509Certificate>", "<ds:X509Certificate>AAAA"), "не сертификатом СМЭВ"),
    ];
    for (envelope, why) in refused {
        let wrong = claim(&envelope).unwrap_err().0;
        assert!(wrong.contains(why), "{why}: {wrong}");
    }

    // A comment changes no digest, and so must change nothing that is read.
    let commented = good.replace("<OriginalMessageId>5d2c", "<OriginalMessageId>5d<!-- -->2c");
    assert_eq!(claim(&commented).unwrap(), expected);
    let document = xml::parse(commented.as_bytes()).unwrap();
    let signed =
        Signed::of_queue(received::body(&document, "GetResponse").unwrap().unwrap(), Queue::Responses);
    let signed = signed.unwrap().unwrap();
    assert_eq!((signed.id().as_str(), signed.original().as_str()), (ANSWER, ASKED));

    let empty = sample("signed/answer-get-response-empty.xml");
    let empty = xml::parse(empty.as_bytes()).unwrap();
    assert!(
        Signed::of_queue(received::body(&empty, "GetResponse").unwrap().unwrap(), Queue::Responses)
            .unwrap()
            .is_none()
    );
    assert!(received::body(&empty, "GetRequest").is_err());
}

#[test]
fn signed_info_is_canonical_however_it_was_written() {
    let text = "<r xmlns='u:d' xmlns:a='u:z' xmlns:b='u:y' xmlns:idle='u:i'><b:s z='1&#10;' a:y='\"' b:x='2'>\n <t/><!--c-->\
                <b:u xmlns=''>&gt;&#13;<v/></b:u><?p q?></b:s></r>";
    let document = xml::parse(text.as_bytes()).unwrap();
    let element = document.root_element().first_element_child().unwrap();
    assert_eq!(
        canonical::exclusive(element, ""),
        "<b:s xmlns:a=\"u:z\" xmlns:b=\"u:y\" z=\"1&#xA;\" b:x=\"2\" a:y=\"&quot;\">\n <t xmlns=\"u:d\"></t>\
         <b:u>&gt;&#xD;<v></v></b:u><?p q?></b:s>"
    );
    let inclusive = canonical::exclusive(element, "idle #default none");
    assert!(
        inclusive.starts_with("<b:s xmlns=\"u:d\" xmlns:a=\"u:z\" xmlns:b=\"u:y\" xmlns:idle=\"u:i\" z="),
        "{inclusive}"
    );
    assert!(inclusive.contains("<t></t><b:u xmlns=\"\">"), "{inclusive}");
}

#[test]
fn xml_is_read_within_bounds() {
    let nested =
        |depth: usize| "<a x='>'>".repeat(depth) + "<!-- <a> --><![CDATA[<a>]]><b/>" + &"</a>".repeat(depth);
    assert!(xml::parse(nested(xml::DEPTH_MAX).as_bytes()).is_ok());
    let attributes: String = (0..=xml::ATTRIBUTES_MAX).map(|n| format!(" a{n}=''")).collect();
    let refused = [
        nested(xml::DEPTH_MAX + 1),
        format!("<a{attributes}/>"),
        "<!DOCTYPE a [<!ENTITY b 'c'><!ENTITY d '&b;&b;'>]><a>&d;</a>".to_owned(),
        "<!DOCTYPE a [<!ENTITY b SYSTEM 'no-such-file'>]><a>&b;</a>".to_owned(),
        "<a>&b;</a>".to_owned(),
        "<a x='".to_owned(),
    ];
    for text in refused {
        assert!(xml::parse(text.as_bytes()).is_err(), "{text}");
    }
    assert!(xml::parse(b"<a>\xcf\xf0</a>").is_err());
}

#[test]
fn ids_are_found_in_unparsed_xml_truncated_anywhere() {
    let text = sample("signed/answer-get-response.xml");
    for size in [1, 7, 40, 5_000] {
        let mut glimpse = IdScanner::default();
        text.as_bytes().chunks(size).for_each(|piece| glimpse.feed(piece));
        assert_eq!((glimpse.id.as_str(), glimpse.original.as_str()), (ANSWER, ASKED), "{size}");
    }
}

#[test]
fn ids_are_of_version_one_and_a_response_has_one() {
    let now: jiff::Timestamp = "2026-12-01T10:00:00Z".parse().unwrap();
    let later = |hours: i64| now + jiff::SignedDuration::from_hours(hours);
    let second = |id: &str| {
        let parsed = uuid::Uuid::parse_str(id).unwrap();
        assert_eq!((parsed.get_version_num(), parsed.to_string().as_str()), (1, id));
        i64::try_from(parsed.get_timestamp().unwrap().to_unix().0).unwrap()
    };
    let (real, test) = (ids::fresh(now, false), ids::fresh(now, true));
    assert_eq!((second(&real), ids::is_test(&real), ids::is_test(&test)), (now.as_second(), false, true));
    let response = ids::of_response(&real, now);
    assert_eq!(ids::of_response(&real, later(23)), response);
    assert!(response != real && response != ids::of_response(&test, now));
    assert!(second(&ids::of_response(&real, later(100))) > later(76).as_second(), "never stale");
}

#[test]
fn faults_are_known_by_name_or_by_code() {
    let fault = |text: &str, detail: &str| {
        let text = format!("<Fault><faultstring>{text}</faultstring><detail>{detail}</detail></Fault>");
        Fault::of_soap(xml::parse(text.as_bytes()).unwrap().root_element())
    };
    let invalid = fault(
        "SMEV-403",
        "<InvalidContent><ValidationError errorPosition='1'>нет\nполя</ValidationError></InvalidContent>",
    );
    assert_eq!(invalid.reaction(), Some(Reaction::Reject));
    assert_eq!(
        invalid.describe(),
        "СМЭВ не принял содержимое запроса (InvalidContent). SMEV-403 ValidationError: нет поля"
    );
    let inner = "<SignatureVerificationFault>CertificateIsExpired</SignatureVerificationFault>";
    let expired =
        fault("SMEV-100", &format!("<SignatureVerificationFault>{inner}</SignatureVerificationFault>"));
    assert_eq!((expired.name.as_str(), expired.reaction()), ("CertificateIsExpired", Some(Reaction::Anew)));
    assert_eq!(fault("SMEV-301: отправлено ранее", "").reaction(), Some(Reaction::Taken));
    assert_eq!(fault("что-то новое", "<Novel/>").reaction(), None);
}

#[test]
fn parts_of_mtom_are_found_by_their_ids() {
    let body = b"--b\r\nContent-ID: <f 1@x>\r\n\r\n\x00\r\n\xff\r\n--b\r\ncontent-id: <root>\r\n\r\n<e/>\r\n--b--\r\n";
    let kind = "Multipart/Related; type=\"application/xop+xml\"; start=\"<root>\"; boundary=\"b\"";
    let parts = Parts::of(kind, &Bytes::from_static(body)).unwrap();
    assert_eq!(
        (&parts.envelope[..], &parts.part("cid:f%201%40x").unwrap()[..]),
        (&b"<e/>"[..], &b"\x00\r\n\xff"[..])
    );
    assert!(
        parts.part("cid:root").is_none() && parts.part("cid:f%2").is_none() && parts.part("f 1@x").is_none()
    );
    for length in 0..body.len() - 2 {
        assert!(Parts::of(kind, &Bytes::from_static(&body[..length])).is_err(), "{length}");
    }
}
