//! Checks the adapter's messages against its schema, and reads its real messages and the real address register.

use crate::{Outcomes, valid};
use anyhow::{Context as _, Result, ensure};
use okno_data_kinds::{MessageInfo, Setup, cli};
use okno_smev::{adapter, settings::Adapter, xml};
use std::path::Path;

pub fn outcomes(folder: &Path) -> Outcomes {
    let (own, now) = (Adapter { system: "MFC00".to_owned() }, jiff::Timestamp::now());
    let about = MessageInfo { id: okno_smev::ids::fresh(now, true), now, test: true };
    let fits = |envelope: String| {
        let document = xml::parse(envelope.as_bytes())?;
        let call = document
            .root_element()
            .first_element_child()
            .and_then(|body| body.first_element_child())
            .context("no call")?;
        valid(&folder.join("adapter/smev-service-adapter-types.xsd"), &envelope[call.range()])
    };
    let reads = |file: &str, expected: [&str; 2]| {
        let bytes = std::fs::read(folder.join("adapter").join(file))?;
        let (id, original) = adapter::ids(xml::parse(&bytes)?.root());
        ensure!(id.starts_with(expected[0]) && original == expected[1], "the ids are {id} and {original}");
        Ok(())
    };
    let signature = okno_client::state::to_sign::signature("", "", "");
    [
        ("Send", fits(adapter::request(&own, &about, "<a xmlns=\"urn:a\"/>", &signature))),
        ("Get", fits(adapter::query(&own, None).1)),
        ("Find", fits(adapter::query(&own, Some(&about.id)).1)),
        ("a request of 2023", reads("incoming-request-2023.xml", ["b47023ba", ""])),
        (
            "a response of 2023",
            reads("outgoing-response-2023.xml", ["85b45369", "b47023ba-0f99-46b6-9fa8-d482b8e12fd2"]),
        ),
        ("the addresses of Baikonur", addresses(&folder.join("gar/gar_xml.zip"))),
    ]
    .map(|(name, outcome)| (name.to_owned(), outcome))
    .into()
}

fn addresses(archive: &Path) -> Result<()> {
    let (folder, mut printed) = (tempfile::tempdir()?, Vec::new());
    let setup = Setup { addresses: Some(folder.path().to_owned()), ..Setup::default() };
    let find = cli::Addresses::Find { text: vec!["байконур гагарина 5".to_owned()] };
    for command in [cli::Addresses::Import { archive: archive.to_owned(), region: 99 }, find] {
        cli::Command::Addresses(command).run(&setup, &mut printed)?;
    }
    let text = String::from_utf8(printed)?;
    ensure!(
        ["48 places", "550 houses", "4abf7720-fa42", "468325"].iter().all(|words| text.contains(words)),
        "{text}"
    );
    Ok(())
}
