//! Checks the envelopes of SMEV 3 against its schemas and against the messages of other programs.

use crate::{Outcomes, files, name, valid};
use anyhow::{Context as _, Result, bail, ensure};
use okno_smev::{
    canonical, dsig,
    envelope::{Attached, Queue, Request, Response, Transport, Unsigned, Writer},
    ids, xml,
};
use std::path::Path;

const CONTENT: &str = r#"<x:Asked xmlns:x="urn://example/1.0" Id="a">1</x:Asked>"#;

pub fn groups(folder: &Path) -> Result<Vec<(&'static str, Outcomes)>> {
    Ok(vec![("envelopes", envelopes(folder)?), ("sample requests", samples(folder)?)])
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
