//! Checks the optional elements of envelopes, and the documents of packages, against the state's schemas.

use crate::{Outcomes, files, valid};
use anyhow::{Context as _, Result};
use okno_data_kinds::{Envelope, Kinds, MessageInfo, Setup};
use okno_smev::{
    dsig,
    envelope::{Attached, Package, Request, Response, Transport, Unsigned, Writer},
    ids, xml,
};
use std::path::{Path, PathBuf};

const CONTENT: &str = r#"<x:Sample xmlns:x="urn://okno/sample/1.0.0"/>"#;
const EXTRACT: &str = include_str!("../../../../../tests/emulator/src/providers/extract.xml");

pub fn groups(folder: &Path) -> Result<Vec<(&'static str, Outcomes)>> {
    Ok(vec![
        ("optional elements of envelopes", envelopes(folder)?),
        ("documents in archives", documents(folder)?),
    ])
}

fn sealed(unsigned: &Unsigned) -> Result<String> {
    Ok(unsigned.sealed(&dsig::signature(&unsigned.signed_info()?, &[0; 64], &[0])))
}

/// Validates the operation inside a SOAP envelope.
fn check(schema: &Path, unsigned: &Unsigned) -> Result<()> {
    let text = sealed(unsigned)?;
    let document = xml::parse(text.as_bytes())?;
    let operation = document.root_element().first_element_child().and_then(|body| body.first_element_child());
    valid(schema, &text[operation.context("no operation")?.range()])
}

fn envelopes(folder: &Path) -> Result<Outcomes> {
    let id = ids::fresh(jiff::Timestamp::now(), false);
    let options = Envelope {
        reference: id.clone(),
        transaction_code: "code".into(),
        process: CONTENT.into(),
        recipients: vec!["MFC01".into(), "MFC02".into()],
        identifiers: vec!["99".into()],
        files_namespace: "urn://okno/sample/1.0.0".into(),
        lists_archive: true,
        status: None,
    };
    let file = |transport| Attached {
        name: "a.zip".into(),
        media_type: "application/zip".into(),
        signature: vec![1],
        transport,
    };
    let entries = vec![("a.xml".to_owned(), options.files_namespace.clone())];
    let package = Package { file: file(Transport::Within(vec![2])), entries };
    let by_ftp = [file(Transport::Ftp { uuid: id.clone(), digest: [3; 32] })];
    let mut outcomes = Outcomes::new();
    for version in ["1.1", "1.3"] {
        let schema = folder.join(format!("smev3-xsd/{version}/smev-message-exchange-types-{version}.xsd"));
        let writer = Writer { version, node_id: "node-1" };
        let routing = writer.routing(&id, &options).filter(|_| writer.is_extended());
        let routing = routing.as_ref().map(sealed).transpose()?.unwrap_or_default();
        let request = Request {
            id: &id,
            content: CONTENT,
            attachments: &by_ftp,
            package: Some(&package),
            options: Some(&options),
            routing: &routing,
            test: true,
            ..Request::default()
        };
        let content = Response::Content(CONTENT.into());
        for (what, unsigned) in [
            ("a request", writer.request(&request)),
            (
                "a response with a package",
                writer.response_with(&id, "to", &content, Some(&package), &options),
            ),
            ("a status", writer.response(&id, "to", &Response::Status(7, "В работе".into()))),
        ] {
            outcomes.push((format!("{what}, {version}"), check(&schema, &unsigned)));
        }
    }
    Ok(outcomes)
}

/// Validates the package of every shipped kind that has one, and the extract that the tests read.
fn documents(folder: &Path) -> Result<Outcomes> {
    let setup = Setup { modules: PathBuf::from("ops/modules"), without_schemas: true, ..Setup::default() };
    let (kinds, now, all) = (Kinds::open(&setup)?, jiff::Timestamp::now(), files(folder)?);
    let about = MessageInfo { id: ids::fresh(now, false), now, test: false };
    let mut outcomes = Outcomes::new();
    for kind in kinds.iter() {
        for document in kind.package(&kind.sample(), &about)? {
            let mark = format!("targetNamespace=\"{}\"", document.namespace);
            let declares =
                |path: &&PathBuf| std::fs::read_to_string(path).is_ok_and(|text| text.contains(&mark));
            let schema = all.iter().find(declares).context("there is no schema");
            outcomes.push((
                format!("{}, {}", kind.code(), document.name),
                schema.and_then(|schema| valid(schema, &document.xml)),
            ));
        }
    }
    let schema = folder.join("more/egrn/extract_v02/extract_base_params_room_v02.xsd");
    let extract = EXTRACT.replace("CADASTRAL-NUMBER", "50:00:0000000:1");
    outcomes.push(("the emulator's extract".to_owned(), valid(&schema, &extract)));
    let kind = kinds.iter().find(|kind| kind.code() == "egrn.extract").context("no kind reads extracts")?;
    for schema in &all {
        let root =
            schema.file_name().and_then(|name| name.to_str()?.strip_suffix("_v02.xsd")).unwrap_or_default();
        let requested = ["extract_base_params", "extract_about_property", "extract_transfer_rights"];
        if requested.iter().any(|start| root.starts_with(start)) {
            // One root is not named like its file.
            let root = &root.replace("params_property_complex", "params_property_complex_record");
            outcomes
                .push((format!("generated {root}"), super::generated::check_attached(kind, schema, root)));
        }
    }
    Ok(outcomes)
}
