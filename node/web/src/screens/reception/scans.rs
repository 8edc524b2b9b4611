//! Scans of a visitor's documents, made before the case exists. They are stored in a separate draft, so that
//! a finishing upload never conflicts with typing. No case references their files yet, so the files expire
//! after two weeks.

use super::{documents, draft::Reception, service};
use crate::{
    prelude::*,
    screens::{
        files::{self, SCANS, UploadForm},
        scanner::{self, Batch, Placed, patiently},
        scans::{
            case,
            edit::Edit,
            view::{self, Editor},
        },
    },
};
use http::{HeaderMap, StatusCode};
use okno_client::v1::Scan;
use prost::Message;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

/// The maximum number of attempts to save a change that conflicts with other tabs.
const TRIES_MAX: usize = 5;

/// The contents of the scans draft.
#[derive(Clone, PartialEq, Message)]
pub struct Scans {
    /// The scans, keyed by the field prefix of their checklist row.
    #[prost(btree_map = "string, message", tag = "1")]
    of: BTreeMap<String, Scan>,
    /// The number of sheets of each row that the window's scanner has added to.
    #[prost(btree_map = "string, uint32", tag = "2")]
    sheets: BTreeMap<String, u32>,
}

/// Returns the name of the scans draft. It depends on [`Reception::base`], so the next reception with the
/// same name gets a new draft. A parked reception remembers the name that it had.
fn name(reception: &Reception) -> String {
    if reception.fields.has("scans") {
        return reception.fields.get("scans").to_owned();
    }
    let digest = Sha256::digest(format!("{}\n{}", reception.place().1, reception.base()));
    format!("scans:{}", hex::encode(&digest[..16]))
}

async fn read(reception: &Reception) -> PageResult<(Scans, u64)> {
    let request =
        v1::GetDraftRequest { office: reception.place().0, name: name(reception), ..Default::default() };
    let draft = reception.signed.call(request).await?;
    Ok((Scans::decode(draft.text).unwrap_or_default(), draft.revision))
}

fn path(reception: &Reception, page: &str, row: &str, at: &str) -> String {
    url_with(page, &[("of", &reception.name), ("base", &reception.base()), ("row", row), ("at", at)])
}

impl Scans {
    pub async fn of(reception: &Reception) -> PageResult<Self> {
        Ok(read(reception).await?.0)
    }

    /// Replaces the reception's scans, each given with the field prefix of its row.
    pub async fn replace(reception: &Reception, of: BTreeMap<String, Scan>) -> PageResult<()> {
        let (text, revision) =
            (Self { of, ..Self::default() }.encode_to_vec().into(), read(reception).await?.1);
        let office = reception.place().0;
        reception
            .signed
            .call(v1::PutDraftRequest { meta: None, office, name: name(reception), text, revision })
            .await
            .map(drop)
    }

    /// Returns true if one of these scans has a file of the `others`.
    pub fn shares_file_with(&self, others: &[Scan]) -> bool {
        let mut own = self.of.values().flat_map(|scan| &scan.files);
        own.any(|file| others.iter().flat_map(|scan| &scan.files).any(|other| other.id == file.id))
    }

    pub fn has(&self, row: &str) -> bool {
        self.of.contains_key(row)
    }

    /// Returns the field prefixes of the scans whose row is not in the checklist, because the service was changed.
    pub fn without_row<'a>(&'a self, rows: &'a [documents::Row]) -> impl Iterator<Item = &'a str> {
        self.of.keys().map(String::as_str).filter(move |field| rows.iter().all(|row| row.field != *field))
    }

    #[cfg(test)]
    pub fn with_rows(rows: &[&str]) -> Self {
        Self { of: rows.iter().map(|row| ((*row).to_owned(), Scan::default())).collect(), ..Self::default() }
    }

    /// Renders a link to a row's scanned pages, if it has any.
    pub fn summary(&self, reception: &Reception, row: &str) -> Html {
        html! {
            span id=(format!("scan-{row}")) data-uploaded {
                @if let Some(scan) = self.of.get(row) { (view::thumbnails(reception.l, scan, &path(reception, "/reception/scans", row, ""))) }
            }
        }
    }

    /// Attaches the scans to a case's documents, whose `numbers` correspond to `rows`. Returns the number of the
    /// first document whose scan was refused.
    pub async fn attach(
        &self,
        reception: &Reception,
        id: &str,
        numbers: &[u32],
        rows: &[String],
    ) -> PageResult<Option<u32>> {
        let mut refused = None;
        for (document, row) in numbers.iter().copied().zip(rows) {
            let Some(scan) = self.of.get(row) else { continue };
            match case::store(&reception.signed, id, &Scan { document, ..Default::default() }, scan).await {
                Err(error) if error.status == StatusCode::UNPROCESSABLE_ENTITY => {
                    refused = refused.or(Some(document));
                }
                stored => stored?,
            }
        }
        Ok(refused)
    }
}

/// Renders the scan buttons of a checklist row. They submit [`scanner_options`] and [`form`], which are placed
/// outside the checklist's own form.
pub fn button(reception: &Reception, row: &str, label: &str) -> Html {
    let form = format!("form-{row}");
    html! {
        (scanner_button(reception, row, label))
        (files::button("add", &format!("add-{row}"), scanner::file_label(&reception.signed), label, SCANS, Some(&form)))
    }
}

fn scanner_button(reception: &Reception, row: &str, label: &str) -> Html {
    scanner::button(&reception.signed, &path(reception, "/files/reception/scanner", row, ""), label)
}

pub fn scanner_options(reception: &Reception) -> Html {
    scanner::options(&reception.signed, &name(reception))
}

pub fn form(reception: &Reception, row: &str) -> Html {
    html! {
        form id=(format!("form-{row}")) method="post" action=(path(reception, "/files/reception", row, ""))
            enctype="multipart/form-data" data-at-once data-of=(name(reception)) {}
    }
}

/// Returns the key that groups this reception's uploads in the page's script. The script holds the acceptance
/// form back until they have finished.
pub fn uploads(reception: &Reception) -> String {
    name(reception)
}

/// Builds the request that deletes the scans draft. It must be built before the reception finishes, because
/// the draft's name then changes.
pub fn removal(reception: &Reception) -> v1::RemoveDraftRequest {
    v1::RemoveDraftRequest { meta: None, office: reception.place().0, name: name(reception) }
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct ScanQuery {
    base: String,
    row: String,
    at: String,
}

pub async fn show(reception: Reception, Query(query): Query<ScanQuery>) -> PageResult {
    let (l, code) = (reception.l, reception.fields.get("service"));
    if code.is_empty() || reception.check_base(&query.base).is_err() {
        return Ok(Redirect::to(&reception.path("documents")).into_response());
    }
    let (service, mut scans) = tokio::try_join!(service::chosen(&reception), Scans::of(&reception))?;
    let rows = documents::rows(&service, &reception.fields, &scans);
    let label = rows.iter().find(|row| row.field == query.row && !row.is_unnamed()).map(|row| row.label(l));
    let title =
        format!("{}: {}", l.t("Скан", "Scan"), label.unwrap_or(l.t("Другой документ", "Another document")));
    let scan = scans.of.remove(&query.row).unwrap_or_default();
    let action = path(&reception, "/files/reception", &query.row, "");
    let content = html! {
        h1 { (title) }
        @if scanner::of(&reception.signed).is_some() { (scanner_options(&reception)) p { (scanner_button(&reception, &query.row, "")) } }
        div data-of=(name(&reception)) { (Editor { l, scan: &scan, action: &action, open: true, signs: true, at: &query.at }.show()) }
        p { a.button href=(reception.path("documents")) { (l.t("Готово: к документам", "Done: to the documents")) } }
    };
    Ok(page::full(&reception.signed, &title, content).into_response())
}

fn expect_open(reception: &Reception, base: &str) -> PageResult<()> {
    if reception.check_base(base).is_err() {
        let (l, russian) = (reception.l, "Этот приём уже закончен. Добавьте скан на странице дела.");
        return Err(PageError::new(
            l,
            l.t(russian, "This reception is over. Add the scan on the case's page."),
        ));
    }
    Ok(())
}

/// Applies an edit to a row's scan. `sheets` is the number of sheets that its new pages come from, if a scanner has
/// counted them. Returns the row's total of counted sheets.
async fn apply(reception: &Reception, row: &str, edit: &Edit, sheets: Option<u32>) -> PageResult<u32> {
    let (l, mut tries) = (reception.l, 0);
    loop {
        let (mut scans, revision) = read(reception).await?;
        let scan = scans.of.entry(row.to_owned()).or_default();
        let before = scan.pages.len();
        edit.apply(l, scan)?;
        // A repeated edit adds no page. Pages that came from files count as one sheet each.
        if let Some(sheets) = sheets.filter(|_| scan.pages.len() > before) {
            *scans.sheets.entry(row.to_owned()).or_insert(before as u32) += sheets;
        }
        scans.of.retain(|_, scan| !scan.files.is_empty());
        scans.sheets.retain(|row, _| scans.of.contains_key(row));
        let (office, text) = (reception.place().0, scans.encode_to_vec().into());
        let put = v1::PutDraftRequest { meta: None, office, name: name(reception), text, revision };
        tries += 1;
        match reception.signed.call(put).await {
            Ok(_) => return Ok(scans.sheets.get(row).copied().unwrap_or(1)),
            Err(error) if error.is(reason::DRAFT_CHANGED) && tries < TRIES_MAX => {}
            Err(error) if error.is(reason::BODY_TOO_LARGE) => {
                let russian =
                    "Столько страниц до приёма не помещается. Добавьте этот документ на странице дела.";
                return Err(PageError::new(
                    l,
                    l.t(russian, "Too many pages for a reception. Add this scan on the case's page."),
                ));
            }
            Err(error) => return Err(error),
        }
    }
}

pub async fn change(reception: Reception, Query(query): Query<ScanQuery>, form: UploadForm) -> PageResult {
    expect_open(&reception, &query.base)?;
    let edit = Edit::of(&form)?;
    apply(&reception, &query.row, &edit, None).await?;
    Ok(Redirect::to(&path(&reception, "/reception/scans", &query.row, &edit.button(&form))).into_response())
}

/// Scans into a row with the window's scanner.
pub async fn scan(
    reception: Reception,
    Query(query): Query<ScanQuery>,
    headers: HeaderMap,
    Form(options): Form<scanner::Options>,
) -> PageResult {
    expect_open(&reception, &query.base)?;
    let scan = Scans::of(&reception).await?.of.remove(&query.row).unwrap_or_default();
    let (files, back) = (scan.files.into_iter().map(|file| file.id).collect(), reception.path("documents"));
    let order = scanner::Order { signed: reception.signed.clone(), headers, options, files, back };
    let place = move |batch: Batch| async move {
        let (edit, sheets) = (Edit::Scanned(batch.pages), batch.sheets);
        let total = patiently(|| add_scanned(&reception, &query, &edit, sheets)).await?;
        let fill = [
            (format!("{}taken", query.row), "1".to_owned()),
            (format!("{}sheets", query.row), total.to_string()),
        ];
        Ok(Placed { fill: fill.into(), ..Placed::default() })
    };
    order.run(place).await
}

/// Adds scanned pages to a row, ticks it and fills in its number of sheets, which it returns. `began` is the reception
/// as it was when the scan began.
async fn add_scanned(began: &Reception, query: &ScanQuery, edit: &Edit, sheets: u32) -> PageResult<u32> {
    let mut tries = 0;
    loop {
        let mut reception = Reception::open(began.signed.clone(), began.name.clone()).await?;
        expect_open(&reception, &query.base)?;
        let total = apply(&reception, &query.row, edit, Some(sheets)).await?;
        let service = service::chosen(&reception).await?;
        let changes = documents::with_sheets(&service, &reception.fields, &query.row, total);
        tries += 1;
        match reception.save_once(&query.base, changes).await {
            Err(error) if error.is(reason::DRAFT_CHANGED) && tries < TRIES_MAX => {}
            saved => return saved.map(|()| total),
        }
    }
}

/// Keeps a machine-readable power of attorney as a document of the reception, and returns the fields of its row.
pub async fn add_power(
    reception: &Reception,
    file: v1::FileRef,
    signature: v1::FileRef,
) -> PageResult<Fields> {
    let scans = Scans::of(reception).await?;
    let mut rows = (0..documents::ADDED_MAX).map(|n| format!("own.{n}."));
    let known = scans
        .of
        .iter()
        .find(|(_, scan)| scan.files.iter().any(|one| one.id == file.id))
        .map(|(row, _)| row.clone());
    let Some(row) =
        known.or_else(|| rows.find(|row| !scans.has(row) && !reception.fields.has(&format!("{row}name"))))
    else {
        return Ok(Default::default());
    };
    apply(reception, &row, &Edit::Add(vec![file, signature]), None).await?;
    Ok(Fields::from_iter([("name", "Машиночитаемая доверенность"), ("form", "copy")]).under(&row))
}
