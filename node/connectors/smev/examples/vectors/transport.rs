//! Checks the envelopes of SMEV 3 against its schemas and against the messages of other programs.

use crate::{Outcomes, files, name, valid};
use anyhow::{Context as _, Result, anyhow, bail, ensure};
use okno_smev::{
    canonical, dsig,
    envelope::{Attached, Queue, Request, Response, Transport, Unsigned, Writer},
    fault::{Fault, Reaction},
    ids,
    received::{self, Signed},
    xml, xop,
};
use std::{path::Path, process::Command};

const CONTENT: &str = r#"<x:Asked xmlns:x="urn://example/1.0" Id="a">1</x:Asked>"#;

pub fn groups(folder: &Path) -> Result<Vec<(&'static str, Outcomes)>> {
    Ok(vec![
        ("envelopes", envelopes(folder)?),
        ("sample requests", samples(folder)?),
        ("real messages", captures(folder)?),
    ])
}

/// Returns the operation element of a sealed envelope. The signature is a dummy, because schemas do not check
/// its value.
fn operation(unsigned: &Unsigned) -> Result<String> {
    let sealed = unsigned.sealed(&dsig::signature(&unsigned.signed_info()?, &[0; 64], &[0]));
    let document = xml::parse(sealed.as_bytes())?;
    let operation =
        xml::only(document.root_element(), "Body")?.first_element_child().context("an empty body")?;
    Ok(sealed[operation.range()].to_owned())
}

fn envelopes(folder: &Path) -> Result<Outcomes> {
    let (now, mut outcomes) = (jiff::Timestamp::now(), Outcomes::new());
    let id = ids::fresh(now, false);
    let file = |way| {
        [Attached {
            name: "Справка № 1.pdf".into(),
            media_type: "application/pdf".into(),
            signature: vec![1],
            transport: way,
        }]
    };
    let (within, by_ftp) =
        (file(Transport::Within(vec![2])), file(Transport::Ftp { uuid: id.clone(), digest: [3; 32] }));
    let personal =
        dsig::signature(&dsig::signed_info(xml::parse(CONTENT.as_bytes())?.root_element())?, &[0; 64], &[0]);
    let plain = Request { id: &id, content: CONTENT, ..Request::default() };
    let full = Request { personal_signature: &personal, end_of_life: Some(now), test: true, ..plain.clone() };
    for schema in files(&folder.join("smev3-xsd"))? {
        let file = name(&schema);
        let Some(version) =
            file.strip_prefix("smev-message-exchange-types-").and_then(|rest| rest.strip_suffix(".xsd"))
        else {
            continue;
        };
        let (writer, of_node) = (Writer { version, node_id: "" }, Writer { version, node_id: "node-1" });
        let mut all = vec![
            ("plain", writer.request(&plain)),
            ("signed by an officer, a test, of a node, with an end", of_node.request(&full)),
            ("with a file within", writer.request(&Request { attachments: &within, ..plain.clone() })),
            ("with a file by FTP", writer.request(&Request { attachments: &by_ftp, ..plain.clone() })),
            ("data", writer.response(&id, "to", &Response::Content(CONTENT.into()))),
            ("rejected", writer.response(&id, "to", &Response::Rejected("NO_DATA", "Нет".into()))),
            ("plain", writer.get(Queue::Responses, now)),
            ("of a node", of_node.get(Queue::Requests, now)),
            ("refused", writer.ack(&id, false)),
        ];
        if version >= "1.2" {
            all.push(("plain", writer.get(Queue::Statuses, now)));
        }
        for (how, unsigned) in all {
            let outcome = operation(&unsigned).and_then(|text| valid(&schema, &text));
            outcomes.push((format!("{version} {}, {how}", unsigned.operation), outcome));
        }
    }
    Ok(outcomes)
}

/// Checks that Okno produces the same signed bytes as another client's sample requests with the same values.
fn samples(folder: &Path) -> Result<Outcomes> {
    let same = |path: &Path| -> Result<()> {
        let mut text = std::fs::read_to_string(path)?;
        // We poll for all kinds at once, and write times in UTC.
        for (name, kept) in [("NamespaceURI", false), ("RootElementLocalName", false), ("Timestamp", true)] {
            let document = xml::parse(text.as_bytes())?;
            let Some(found) = document.descendants().find(|node| node.tag_name().name() == name) else {
                continue;
            };
            let instead = if kept {
                format!("<{name}>{:.3}</{name}>", xml::text(found).parse::<jiff::Timestamp>()?)
            } else {
                String::new()
            };
            let range = found.range();
            text.replace_range(range, &instead);
        }
        let document = xml::parse(text.as_bytes())?;
        let signed =
            document.descendants().find(|node| node.has_attribute("Id")).context("nothing is signed")?;
        let operation = signed.parent().context("no operation")?.tag_name();
        let writer = Writer {
            version: operation.namespace().and_then(|own| own.rsplit('/').next()).context("no version")?,
            node_id: "",
        };
        let get = |queue| anyhow::Ok(writer.get(queue, xml::text_of(signed, "Timestamp").parse()?));
        let ours = match operation.name() {
            "AckRequest" => writer.ack(&xml::text(signed), true),
            "GetRequestRequest" => get(Queue::Requests)?,
            "GetResponseRequest" => get(Queue::Responses)?,
            "SendRequestRequest" => {
                let content = xml::only(signed, "MessagePrimaryContent")?
                    .first_element_child()
                    .context("no content")?;
                let (id, content) = (xml::text_of(signed, "MessageID"), canonical::exclusive(content, ""));
                writer.request(&Request { id: &id, content: &content, ..Request::default() })
            }
            other => bail!("{other} is no operation of ours"),
        };
        ensure!(ours.signed_info()? == dsig::signed_info(signed)?, "ours has another digest");
        Ok(())
    };
    Ok(files(&folder.join("smev3-requests"))?.iter().map(|path| (name(path), same(path))).collect())
}

/// Reads every message that the real SMEV sent. A file without an expectation here fails.
fn captures(folder: &Path) -> Result<Outcomes> {
    let mut all = files(&folder.join("more/smev3-real"))?;
    all.retain(|path| name(path) != "SOURCES");
    Ok(all.iter().map(|path| (name(path), capture(path))).collect())
}

fn capture(path: &Path) -> Result<()> {
    /// The id of the request that the two signed captures are about.
    const ASKED: &str = "ac9fbf27-8b8c-11eb-9086-e2bf794ac2e9";
    let bytes = std::fs::read(path)?;
    // The captures have no HTTP headers, so the boundary comes from the first line.
    let content_type =
        match String::from_utf8_lossy(&bytes).lines().next().and_then(|line| line.strip_prefix("--")) {
            Some(boundary) => {
                format!("multipart/related; boundary=\"{boundary}\"; start=\"<root.message@cxf.apache.org>\"")
            }
            None => "text/xml".to_owned(),
        };
    let parts = xop::unpack(&content_type, &bytes::Bytes::from(bytes))?;
    let document = xml::parse(&parts.envelope)?;
    let answer =
        |operation: &str| received::body(&document, operation)?.map_err(|fault| anyhow!(fault.describe()));
    let fault =
        |operation: &str| received::body(&document, operation)?.err().context("it is not read as a fault");
    match name(path).as_str() {
        "empty-queue.multipart" => {
            ensure!(
                Signed::of_queue(answer("GetResponse")?, Queue::Responses)?.is_none(),
                "a message is found"
            );
        }
        "2021-receipt.xml" => {
            let signed = Signed::of_receipt(answer("SendRequest")?)?;
            verify(&signed.claim_by_anyone()?)?;
            let read = (xml::text_of(signed.element, "MessageId"), xml::text_of(signed.element, "Status"));
            ensure!(read.0 == ASKED && read.1 == "requestIsQueued", "it is read as {read:?}");
        }
        "2021-invalid-content.xml" => {
            let signed = Signed::of_queue(answer("GetResponse")?, Queue::Responses)?.context("no message")?;
            verify(&signed.claim_by_anyone()?)?;
            let holder = xml::only(signed.element, "SenderInformationSystemSignature")?;
            verify(&dsig::claim(holder, signed.provided().context("no data of the sender")?)?)?;
            let (id, original) = (signed.id(), signed.original());
            ensure!(
                id == "ad1d4183-8b8c-11eb-9ae4-fa163e6269f4" && original == ASKED,
                "ids {id}, {original}"
            );
            expect(
                &Fault::of_status(signed.status().context("no status")?),
                "InvalidContent",
                Reaction::Reject,
            )?;
        }
        "fault-certificate-expired.xml" => {
            expect(&fault("SendRequest")?, "CertificateIsExpired", Reaction::Anew)?
        }
        "fault-target-not-found.xml" => expect(&fault("Ack")?, "TargetMessageIsNotFound", Reaction::Ignore)?,
        _ => bail!("transport.rs has no expectation for this file"),
    }
    Ok(())
}

fn expect(fault: &Fault, name: &str, reaction: Reaction) -> Result<()> {
    ensure!(fault.name == name && fault.reaction() == Some(reaction), "it is read as {fault:?}");
    Ok(())
}

/// Verifies the value of a signature, whose digest already matches, with the `openssl` program. The certificates
/// have expired, so the signer would refuse them.
fn verify(claim: &dsig::Claim) -> Result<()> {
    const ENGINE: &str = "openssl_conf = a\n[a]\nengines = b\n[b]\ngost = c\n[c]\ndefault_algorithms = ALL\n";
    let folder = tempfile::tempdir()?;
    for (file, bytes) in [
        ("openssl.cnf", ENGINE.as_bytes()),
        ("certificate", claim.certificate.as_slice()),
        ("value", claim.value.as_slice()),
        ("signed", claim.signed_info.as_bytes()),
    ] {
        std::fs::write(folder.path().join(file), bytes)?;
    }
    for line in [
        "x509 -inform DER -in certificate -pubkey -noout -out key",
        "dgst -md_gost12_256 -verify key -signature value signed",
    ] {
        let mut openssl = Command::new("openssl");
        openssl.args(line.split(' ')).current_dir(folder.path()).env("OPENSSL_CONF", "openssl.cnf");
        let output = openssl.output().context("openssl (with the package libengine-gost-openssl)")?;
        ensure!(output.status.success(), "openssl {line}: {}", String::from_utf8_lossy(&output.stderr));
    }
    Ok(())
}
