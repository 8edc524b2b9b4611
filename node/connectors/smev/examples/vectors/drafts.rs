//! Drafts a module from each public schema, as `okno-smev module new` does. The draft's own test must pass, and
//! `xmllint` must accept its sample request.

use crate::{Outcomes, files, name, valid};
use anyhow::{Context as _, Result};
use okno_data_kinds::{Kinds, MessageInfo, Setup, draft};
use std::path::Path;

/// The schemas, each with its official samples.
const SCHEMAS: [(&str, &[&str]); 13] = [
    ("more/inn/fns-inn-singular-4.0.1.xsd", &["more/inn/Request0.xml", "more/inn/Response0.xml"]),
    (
        "more/snils/commons/snils-by-data-1.1.2.xsd",
        &["more/snils/by-data-Request0.xml", "more/snils/by-data-Response0.xml"],
    ),
    ("more/snils/snils-by-additionalData-1.0.1.xsd", &[]),
    ("more/registration/export-living-place-registration-1.2.0.xsd", &[]),
    ("more/zags/zags-fataloiv-ru-root.xsd", &[]),
    ("more/esia/find_account-1.4.6.xsd", &[]),
    ("esia-xsd/esia_rg_register.xsd", &[]),
    ("esia-xsd/esia_rg_register_certificate.xsd", &[]),
    ("fns-xsd/egrul-4.0.6/fns-vipul-tosmv-ru.xsd", &[]),
    ("fns-xsd/egrip-4.0.5/fns-vipip-tosmv-ru.xsd", &[]),
    ("gisgmp-xsd-2.1.1/export-charges.xsd", &[]),
    ("gisgmp-xsd-2.1.1/export-payments.xsd", &[]),
    ("gisgmp-xsd-2.1.1/export-quittances.xsd", &[]),
];

pub fn outcomes(folder: &Path) -> Outcomes {
    SCHEMAS
        .iter()
        .map(|(schema, samples)| (name(Path::new(schema)), check(folder, schema, samples)))
        .collect()
}

fn check(folder: &Path, schema: &str, samples: &[&str]) -> Result<()> {
    let modules = tempfile::tempdir()?;
    let setup = Setup { modules: modules.path().to_owned(), ..Setup::default() };
    let options = draft::Options {
        code: "draft".to_owned(),
        schema: folder.join(schema),
        samples: samples.iter().map(|sample| folder.join(sample)).collect(),
        ..draft::Options::default()
    };
    let mut report = Vec::new();
    draft::create(&options, &setup, &mut report).with_context(|| report.join("; "))?;
    let kinds = Kinds::open(&setup)?;
    let kind = kinds.get("draft.request").context("the draft has no kind")?;
    let now = jiff::Timestamp::now();
    let about = MessageInfo { id: okno_smev::ids::fresh(now, false), now, test: false };
    // The draft's copy of the schema is used, because some originals name their imports wrongly.
    let declaration = format!("targetNamespace=\"{}\"", kind.namespace());
    let declares = |path: &Path| std::fs::read_to_string(path).is_ok_and(|text| text.contains(&declaration));
    let copy =
        files(kind.folder())?.into_iter().find(|path| declares(path)).context("the draft has no schema")?;
    valid(&copy, &kind.request(&kind.sample(), &about)?)
}
