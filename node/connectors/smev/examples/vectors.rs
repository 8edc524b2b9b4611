//! `make vectors DIR=…` checks Okno's messages against the public government schemas and samples, which may
//! not be redistributed. `xmllint` validates the XML, so the check is independent of our own library. Run it
//! from the repository root.

use anyhow::{Context as _, Result, bail, ensure};
use okno_data_kinds::{Kinds, MessageInfo};
use okno_smev::{
    canonical, dsig,
    envelope::{Attached, Queue, Request, Response, Transport, Unsigned, Writer},
    ids, xml,
};
use okno_templates::payment::{self, Account};
use std::{
    io::Write,
    path::{Path, PathBuf},
    process::{Command, ExitCode, Stdio},
};

const CONTENT: &str = r#"<x:Asked xmlns:x="urn://example/1.0" Id="a">1</x:Asked>"#;

type Outcomes = Vec<(String, Result<()>)>;

fn main() -> Result<ExitCode> {
    let folder = PathBuf::from(std::env::args_os().nth(1).context("usage: vectors FOLDER")?);
    let groups = [
        ("envelopes", envelopes(&folder)?),
        ("requests of modules", modules(&folder)?),
        ("sample requests", samples(&folder)?),
        ("payment codes", codes(&folder)?),
    ];
    let (mut out, mut good, mut all) = (std::io::stdout(), 0, 0);
    for (group, outcomes) in &groups {
        ensure!(!outcomes.is_empty(), "{}: there is nothing for {group}", folder.display());
        for (name, outcome) in outcomes {
            match outcome {
                Ok(()) => writeln!(out, "ok      {group}: {name}")?,
                Err(error) => writeln!(out, "FAILED  {group}: {name}: {error:#}")?,
            }
            (good, all) = (good + usize::from(outcome.is_ok()), all + 1);
        }
    }
    writeln!(out, "{good} of {all} vectors pass")?;
    Ok(if good == all { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// All files below a folder, by name.
fn files(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).with_context(|| folder.display().to_string())? {
        let path = entry?.path();
        if path.is_dir() { found.extend(files(&path)?) } else { found.push(path) }
    }
    found.sort();
    Ok(found)
}

fn name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

fn valid(schema: &Path, text: &str) -> Result<()> {
    let mut command = Command::new("xmllint");
    command.args(["--noout", "--nonet", "--schema"]).arg(schema).arg("-");
    let mut child = command
        .stdin(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .context("xmllint (package libxml2-utils)")?;
    child.stdin.take().context("xmllint")?.write_all(text.as_bytes())?;
    let output = child.wait_with_output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(())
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

/// Installs the schema of each shipped kind that has one in the folder, as a region would, and validates the
/// kind's sample request.
fn modules(folder: &Path) -> Result<Outcomes> {
    let modules = PathBuf::from("ops/modules");
    let installed = tempfile::tempdir()?;
    let setup =
        okno_data_kinds::Setup { modules, schemas: Some(installed.path().to_owned()), ..Default::default() };
    let kinds = Kinds::open(&setup)?;
    let travelling = || kinds.iter().filter(|kind| kind.can_request() && !kind.bundles_schema());
    okno_data_kinds::schemas::install(
        folder,
        installed.path(),
        &travelling().map(|kind| kind.namespace().to_owned()).collect(),
    )?;
    let now = jiff::Timestamp::now();
    let (about, all, mut outcomes) =
        (MessageInfo { id: ids::fresh(now, false), now, test: false }, files(folder)?, Outcomes::new());
    for kind in travelling() {
        let marks =
            [format!("targetNamespace=\"{}\"", kind.namespace()), format!("name=\"{}\"", kind.root())];
        let declares = |path: &&PathBuf| {
            std::fs::read_to_string(path).is_ok_and(|text| marks.iter().all(|mark| text.contains(mark)))
        };
        let Some(schema) = all.iter().find(declares) else {
            writeln!(std::io::stdout(), "no schema for {}: not counted", kind.code())?;
            continue;
        };
        let request = kind.request(&kind.sample(), &about).map_err(Into::into);
        outcomes.push((kind.code().to_owned(), request.and_then(|text| valid(schema, &text))));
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

/// Checks that Okno produces the same payment QR strings as another program for the same values.
fn codes(folder: &Path) -> Result<Outcomes> {
    let same = |expected: &str| -> Result<()> {
        let mut pairs = expected.get("ST00012".len()..).context("no line")?.chars();
        let separator = pairs.next().context("no separator")?;
        let pairs: Vec<(&str, &str)> =
            pairs.as_str().split(separator).filter_map(|pair| pair.split_once('=')).collect();
        let [(_, name), (_, number), (_, bank), (_, bik), (_, correspondent), ref further @ ..] = pairs[..]
        else {
            bail!("no account")
        };
        let ours = payment::line(Account { name, number, bank, bik, correspondent }, further);
        ensure!(ours == expected, "ours is {ours}");
        Ok(())
    };
    let samples: Vec<serde_json::Value> =
        serde_json::from_slice(&std::fs::read(folder.join("qr/payment-qr.json"))?)?;
    let text = |sample: &serde_json::Value, key: &str| sample[key].as_str().unwrap_or_default().to_owned();
    Ok(samples.iter().map(|sample| (text(sample, "name"), same(&text(sample, "expected")))).collect())
}
