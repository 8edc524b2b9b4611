//! Checks the shipped kinds of data against the state's schemas, example requests and answers.
//!
//! A kind whose schema is in the folder is found and validated without an entry here. The tables name everything
//! else. Their paths are relative to the folder, and their `settings` are overrides as in `[kinds.settings]`.

use crate::{Outcomes, files, valid};
use anyhow::{Context as _, Result, ensure};
use okno_client::state::Outcome::{self, Data, Refused};
use okno_data_kinds::{Kind, Kinds, MessageInfo, Setup};
use okno_smev::{ids, xml};
use serde_json::Value;
use std::{
    collections::BTreeSet,
    io::Write,
    path::{Path, PathBuf},
};

/// The settings that select the versions whose schemas are public, where a module's default is newer.
const OLDER_VERSIONS: &str = r#"{"gmp": {"version": "2.1.1"}, "esia": {"version": "1.4.1"}}"#;

const GMP_2_2: &str = r#"{"gmp": {"version": "2.2.0"}}"#;
const GMP_2_4: &str = r#"{"gmp": {"version": "2.4.0"}}"#;

/// Further requests to validate, for the branches that a kind's sample does not take: the kind, and the fields
/// that replace the sample's.
const VARIANTS: &[(&str, &str)] = &[
    ("esia.find", r#"{"middle_name": "Петровна", "email": "anna@example.org"}"#),
    (
        "esia.find",
        r#"{"document": "foreign_passport", "series": "", "number": "AB-123", "snils": "", "phone": ""}"#,
    ),
    (
        "esia.register",
        r#"{"middle_name": "Петровна", "issuer_code": "000001", "issued_by": "Отдел № 1", "email": "anna@example.org"}"#,
    ),
    (
        "esia.register",
        r#"{"document": "foreign_passport", "series": "", "expires_on": "2030-01-02", "citizenship": "kaz"}"#,
    ),
    ("snils.by-passport", r#"{"middle_name": "", "issued_by": "ОВД \"Южный\" (№ 2)"}"#),
    (
        "inn.by-document",
        r#"{"document": "foreign_passport", "series": "", "birth_place": "", "issued_by": ""}"#,
    ),
    ("mvd.registration", r#"{"document": "birth_certificate", "series": "iv-аб"}"#),
    ("mvd.registration", r#"{"document": "international_passport", "series": "00", "number": "0000001"}"#),
    ("fns.egrul", r#"{"ogrn": "", "inn": "9900000024"}"#),
    ("zags.birth", r#"{"middle_name": "Пробовна"}"#),
    ("zags.birth", r#"{"birth_date": "00.00.1950", "snils": "11223344595", "region": "99"}"#),
    ("zags.marriage", r#"{"birth_date": "00.03.1950", "passport": "0000000001"}"#),
    ("zags.death", r#"{"record": "17", "record_date": "2020-01-02", "record_office": "Учебный отдел"}"#),
    ("epgu.status", r#"{"first": false}"#),
    ("epgu.status", r#"{"applicant": {"ogrn": "315990000000037", "inn": "990000000362"}}"#),
    ("epgu.status", r#"{"applicant": {"ogrn": "1159900000028", "inn": "9900000024"}}"#),
    (
        "epgu.status",
        r#"{"applicant": {"inn": "990000000362", "last_name": "Образцов", "first_name": "Пример", "citizenship": "RUS"}}"#,
    ),
    (
        "epgu.status",
        r#"{"applicant": {"snils": "11223344595", "last_name": "Primerov", "first_name": "Ali", "citizenship": "UZB"}}"#,
    ),
    (
        "epgu.status",
        r#"{"applicant": {"series": "0000", "number": "000001", "last_name": "Образцов", "first_name": "Пример", "citizenship": "RUS"}}"#,
    ),
    ("incomes.by-agents", r#"{"middle_name": "Пробовна", "document": "foreign_passport", "series": ""}"#),
    ("frgu.services", r#"{"from": "", "authority": "9000000000000000002", "page": 2}"#),
    ("fns.egrip", r#"{"ogrn": "", "inn": "990000000362"}"#),
    (
        "gmp.charges-by-payer",
        r#"{"page": 2, "payers": ["1140000000011223344595", "2009900000017990001001"]}"#,
    ),
];

/// An official example of a request. The kind's sample must have the same elements in the same order, and at least
/// the same attributes.
struct Example {
    file: &'static str,
    kind: &'static str,
    settings: &'static str,
}

const EXAMPLES: &[Example] = &[
    Example { file: "registries/zags/own-birth-request.xml", kind: "zags.birth", settings: "{}" },
    Example { file: "registries/frgu/own-request.xml", kind: "frgu.services", settings: "{}" },
    Example { file: "more/snils/by-data-Request0.xml", kind: "snils.by-name", settings: "{}" },
    Example { file: "more/inn/Request0.xml", kind: "inn.by-document", settings: "{}" },
    Example {
        file: "more/gisgmp/2.2.0/ExportChargesRequest.xml",
        kind: "gmp.charges-by-uin",
        settings: GMP_2_2,
    },
    Example {
        file: "more/gisgmp/2.2.0/ExportPaymentsRequest.xml",
        kind: "gmp.payments-by-uin",
        settings: GMP_2_2,
    },
    Example {
        file: "more/gisgmp/2.2.0/ExportQuittancesRequest.xml",
        kind: "gmp.reconciliation-by-uin",
        settings: GMP_2_2,
    },
    Example {
        file: "more/gisgmp/2.4.0/ExportChargesRequest.xml",
        kind: "gmp.charges-by-uin",
        settings: GMP_2_4,
    },
    Example {
        file: "more/gisgmp/2.4.0/ExportPaymentsRequest.xml",
        kind: "gmp.payments-by-uin",
        settings: GMP_2_4,
    },
    Example {
        file: "more/gisgmp/2.4.0/ExportQuittancesRequest.xml",
        kind: "gmp.reconciliation-by-uin",
        settings: GMP_2_4,
    },
];

/// A real or official answer, and how it must be read.
struct Reading {
    file: &'static str,
    kind: &'static str,
    settings: &'static str,
    outcome: Outcome,
    /// Texts that the answer must contain when it is written as JSON.
    shows: &'static [&'static str],
}

const READINGS: &[Reading] = &[
    Reading {
        file: "registries/incomes/DOHFLNAResponse.xml",
        kind: "incomes.by-agents",
        settings: "{}",
        outcome: Data,
        shows: &["агентов — 2", "ООО ТЕСТ", "2000.12 руб.", "3000.24 руб.", "5000.11 руб."],
    },
    Reading {
        file: "registries/frgu/own-response.xml",
        kind: "frgu.services",
        settings: "{}",
        outcome: Data,
        shows: &["с номера 7", "Выдача архивных справок"],
    },
    Reading {
        file: "more/snils/by-data-Response0.xml",
        kind: "snils.by-name",
        settings: "{}",
        outcome: Data,
        shows: &[r#""applicant.snils":"112-233-445 95""#, "02.01.1990"],
    },
    Reading {
        file: "more/inn/Response0.xml",
        kind: "inn.by-document",
        settings: "{}",
        outcome: Data,
        shows: &[r#""applicant.inn":"990000000362""#],
    },
    Reading {
        file: "more/elk/bad-parameters.xml",
        kind: "epgu.status",
        settings: "{}",
        outcome: Refused,
        shows: &["код 5: неверные параметры"],
    },
    Reading {
        file: "more/gisgmp/2.2.0/ExportChargesResponse.xml",
        kind: "gmp.charges-by-uin",
        settings: GMP_2_2,
        outcome: Data,
        shows: &[
            r#""uin":"32117072411021588933""#,
            r#""amount":500000,"to_pay":0"#,
            r#""account":"03100643000000019500""#,
        ],
    },
    Reading {
        file: "more/gisgmp/2.2.0/ExportPaymentsResponse.xml",
        kind: "gmp.payments-by-uin",
        settings: GMP_2_2,
        outcome: Data,
        shows: &[
            r#""uin":"32117072411021588933""#,
            r#""amount":500000"#,
            r#""account":"40101810045250010041""#,
        ],
    },
    Reading {
        file: "more/gisgmp/2.2.0/ExportQuittancesResponse.xml",
        kind: "gmp.reconciliation-by-uin",
        settings: GMP_2_2,
        outcome: Data,
        shows: &["Квитанций: 1; сквитировано", "10471020010005233009202000000001"],
    },
    Reading {
        file: "more/gisgmp/2.4.0/ExportChargesResponse.xml",
        kind: "gmp.charges-by-uin",
        settings: GMP_2_4,
        outcome: Data,
        shows: &[
            r#""uin":"32117072411021588933""#,
            r#""amount":500000,"to_pay":0"#,
            r#""account":"03100643000000019500""#,
        ],
    },
    Reading {
        file: "more/gisgmp/2.4.0/ExportPaymentsResponse.xml",
        kind: "gmp.payments-by-uin",
        settings: GMP_2_4,
        outcome: Data,
        shows: &[
            r#""uin":"32117072411021588933""#,
            r#""amount":500000"#,
            r#""account":"40101810045250010041""#,
        ],
    },
    Reading {
        file: "more/gisgmp/2.4.0/ExportQuittancesResponse.xml",
        kind: "gmp.reconciliation-by-uin",
        settings: GMP_2_4,
        outcome: Data,
        shows: &["Квитанций: 1; сквитировано", "10471020010005233009202000000001"],
    },
    Reading {
        file: "more/elk/created.xml",
        kind: "epgu.status",
        settings: "{}",
        outcome: Data,
        shows: &["4000000001"],
    },
    Reading {
        file: "more/elk/bad-target.xml",
        kind: "epgu.status",
        settings: "{}",
        outcome: Refused,
        shows: &["код 13"],
    },
];

pub fn groups(folder: &Path) -> Result<Vec<(&'static str, Outcomes)>> {
    let examples = EXAMPLES.iter().map(|example| (example.file.to_owned(), example.check(folder)));
    let readings = READINGS.iter().map(|reading| (reading.file.to_owned(), reading.check(folder)));
    let mut readings: Outcomes = readings.collect();
    readings.extend(unlisted_answers(folder)?);
    Ok(vec![
        ("requests and answers by the state's schemas", requests(folder)?),
        ("requests shaped like the state's examples", examples.collect()),
        ("answers read", readings),
    ])
}

/// Returns a failure for each answer of a kind that is in the folder but not in [`READINGS`].
fn unlisted_answers(folder: &Path) -> Result<Outcomes> {
    let mut unlisted = Outcomes::new();
    for path in files(folder)? {
        // Okno creates no charges and no refunds, so it never gets their answers.
        let is_listed = READINGS.iter().any(|reading| path.ends_with(reading.file))
            || path.starts_with(folder.join("registries/gisgmp"));
        if is_listed || path.extension().is_none_or(|ending| ending != "xml") {
            continue;
        }
        let bytes = std::fs::read(&path)?;
        if xml::parse(&bytes)
            .is_ok_and(|document| document.root_element().tag_name().name().ends_with("Response"))
        {
            unlisted.push((path.display().to_string(), Err(anyhow::anyhow!("no kind reads it"))));
        }
    }
    Ok(unlisted)
}

fn open(settings: &str, schemas: Option<&Path>) -> Result<Kinds> {
    Ok(Kinds::open(&Setup {
        modules: PathBuf::from("ops/modules"),
        schemas: schemas.map(Path::to_owned),
        without_schemas: schemas.is_none(),
        settings: serde_json::from_str(settings)?,
        ..Setup::default()
    })?)
}

/// Renders the kind's sample request, with some fields replaced.
fn request(kind: &Kind, replaced: &str) -> Result<String> {
    let mut fields = kind.sample();
    for (name, value) in serde_json::from_str::<serde_json::Map<String, Value>>(replaced)? {
        fields[name] = value;
    }
    let now = jiff::Timestamp::now();
    Ok(kind.request(&fields, &MessageInfo { id: ids::fresh(now, false), now, test: false })?)
}

/// Installs the folder's schemas, as a region would, and validates the requests of every kind that has one. It
/// prints the kinds that stay unverified.
fn requests(folder: &Path) -> Result<Outcomes> {
    let mut schemas = Vec::new();
    for path in files(folder)? {
        if path.extension().is_some_and(|ending| ending == "xsd") {
            schemas.push((String::from_utf8_lossy(&std::fs::read(&path)?).into_owned(), path));
        }
    }
    let (mut outcomes, mut checked, mut unverified) = (Outcomes::new(), BTreeSet::new(), BTreeSet::new());
    for settings in ["{}", OLDER_VERSIONS] {
        let installed = tempfile::tempdir()?;
        let kinds = open(settings, Some(installed.path()))?;
        let namespaces =
            kinds.iter().filter(|kind| kind.can_request()).map(|kind| kind.namespace().to_owned());
        okno_data_kinds::schemas::install(folder, installed.path(), &namespaces.collect())?;
        for kind in kinds.iter().filter(|kind| !kind.is_local()) {
            let marks =
                [format!("targetNamespace=\"{}\"", kind.namespace()), format!("name=\"{}\"", kind.root())];
            let declares = |text: &str| kind.can_request() && marks.iter().all(|mark| text.contains(mark));
            let Some((_, schema)) = schemas.iter().find(|(text, _)| declares(text)) else {
                unverified.insert(kind.code().to_owned());
                continue;
            };
            if !checked.insert((kind.code().to_owned(), kind.namespace().to_owned())) {
                continue;
            }
            let read = super::generated::check(kind, schema);
            outcomes.push((
                format!("{}, {}", kind.code(), read.as_deref().unwrap_or("generated answers")),
                read.map(drop),
            ));
            let variants = VARIANTS.iter().filter(|(code, _)| *code == kind.code());
            for (number, fields) in
                std::iter::once("{}").chain(variants.map(|(_, fields)| *fields)).enumerate()
            {
                let name = format!("{}, request {}, {}", kind.code(), number + 1, kind.namespace());
                outcomes.push((name, request(kind, fields).and_then(|text| valid(schema, &text))));
            }
        }
    }
    let verified: BTreeSet<String> = checked.into_iter().map(|(code, _)| code).collect();
    for (code, _) in VARIANTS {
        ensure!(verified.contains(*code), "{}: there is no schema for {code}", folder.display());
    }
    let unverified: Vec<&str> = unverified.difference(&verified).map(String::as_str).collect();
    writeln!(
        std::io::stdout(),
        "{} kinds have a schema of the state here, and {} have none: {}",
        verified.len(),
        unverified.len(),
        unverified.join(", ")
    )?;
    Ok(outcomes)
}

impl Example {
    fn check(&self, folder: &Path) -> Result<()> {
        let kinds = open(self.settings, None)?;
        let ours = request(kinds.get(self.kind).context("there is no such kind")?, "{}")?;
        let theirs = std::fs::read(folder.join(self.file))?;
        let (ours, theirs) = (xml::parse(ours.as_bytes())?, xml::parse(&theirs)?);
        same_shape(ours.root_element(), theirs.root_element())
    }
}

fn same_shape(ours: roxmltree::Node<'_, '_>, theirs: roxmltree::Node<'_, '_>) -> Result<()> {
    let name = theirs.tag_name();
    ensure!(ours.tag_name() == name, "ours has {:?} in place of {name:?}", ours.tag_name());
    for attribute in theirs.attributes().filter(|attribute| attribute.namespace().is_none()) {
        ensure!(ours.has_attribute(attribute.name()), "our {name:?} lacks {}", attribute.name());
    }
    let ours: Vec<_> = ours.children().filter(roxmltree::Node::is_element).collect();
    let theirs: Vec<_> = theirs.children().filter(roxmltree::Node::is_element).collect();
    ensure!(ours.len() == theirs.len(), "our {name:?} has {} elements, not {}", ours.len(), theirs.len());
    ours.into_iter().zip(theirs).try_for_each(|(ours, theirs)| same_shape(ours, theirs))
}

impl Reading {
    fn check(&self, folder: &Path) -> Result<()> {
        let kinds = open(self.settings, None)?;
        let kind = kinds.get(self.kind).context("there is no such kind")?;
        let answer = kind.answer(&std::fs::read_to_string(folder.join(self.file))?)?;
        let shown = serde_json::to_string(&answer)?;
        ensure!(answer.outcome == self.outcome, "it is not read as {:?}: {shown}", self.outcome);
        for text in self.shows {
            ensure!(shown.contains(text), "{text} is not in {shown}");
        }
        Ok(())
    }
}
