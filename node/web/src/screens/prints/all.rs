//! Prints everything that the parties sign at a reception in one print job.

use super::{PrintQuery, case::stored, local_path, printed};
use crate::{
    prelude::*,
    screens::{complex, reception::batch},
};

pub fn routes() -> Pages {
    Pages::new().route("/cases/{id}/print/all", CLERKS, get(print_all))
}

/// Renders the button, with the key F7, that prints an accepted case's receipt, application and consents.
pub fn print_all_button(l: Language, case: &str) -> Html {
    html! {
        form.act method="get" action=(format!("/cases/{case}/print/all")) {
            input type="hidden" name="print" value="1";
            button #print-all.second data-key="F7" {
                (l.t("Напечатать всё", "Print all")) " " kbd { "F7" }
            }
        }
    }
}

/// Joins sheets into one print job, and their warnings into one list.
fn joined(all: Vec<(String, Html)>) -> (String, Html) {
    let (mut sheets, mut notes) = (String::from("<!DOCTYPE html>\n<html lang=\"ru\">"), Vec::new());
    // Firefox prints an empty page for a break before the first form, or after an official blank's own break.
    let mut before = "auto";
    for (sheet, note) in all {
        // Browsers ignore a sheet's own preamble here. The frame's policy still applies to all of them.
        sheets.push_str(&format!("<section style=\"break-before: {before}\">{sheet}</section>\n"));
        before = if sheet.contains("<img class=\"official ") { "auto" } else { "page" };
        notes.push(note);
    }
    (sheets, html! { @for note in notes { (note) } })
}

async fn sheets_of(signed: &SignedIn, cases: &[String], forms: &[&str]) -> PageResult<Vec<(String, Html)>> {
    let mut sheets = Vec::new();
    for case in cases {
        for form in forms {
            sheets.push(stored(signed, case, form).await?);
        }
    }
    Ok(sheets)
}

/// Returns the forms of a reception's cases as one print job, with their warnings. A batch needs one consent.
pub async fn together(signed: &SignedIn, cases: &[String], forms: &[&str]) -> PageResult<(String, Html)> {
    let mut sheets = Vec::new();
    for form in forms {
        sheets
            .extend(sheets_of(signed, if *form == "consent" { &cases[..1] } else { cases }, &[form]).await?);
    }
    Ok(joined(sheets))
}

/// Returns a case's receipt. With `for_all`, it is repeated so that each party and the centre get one.
pub async fn receipts(signed: &SignedIn, case: &v1::Case, for_all: bool) -> PageResult<(String, Html)> {
    let (sheet, notes) = stored(signed, &case.case_id, "receipt").await?;
    Ok((if for_all { joined(vec![(sheet, html! {}); case.applicants.len() + 1]).0 } else { sheet }, notes))
}

async fn print_all(
    signed: SignedIn,
    Path(id): Path<String>,
    Query(mut query): Query<PrintQuery>,
) -> PageResult<Html> {
    // A complex request has one receipt, and the other forms for each case.
    let (receipt, cases) = match complex::of(&signed, &id).await? {
        Some(request) => (
            (complex::receipt(&signed, &id).await?, html! {}),
            request.cases.into_iter().map(|case| case.case_id).collect(),
        ),
        None => (stored(&signed, &id, "receipt").await?, vec![id.clone()]),
    };
    let case = signed
        .call(v1::GetCaseRequest { case_id: id.clone(), ..Default::default() })
        .await?
        .case
        .unwrap_or_default();
    // Each party and the centre keep a receipt.
    let mut all = vec![(receipt.0.clone(), html! {}); case.applicants.len()];
    all.push(receipt);
    all.extend(sheets_of(&signed, &cases, &["application", "consent"]).await?);
    let batch = batch::others(&case).iter().filter(|one| !one.number.is_empty());
    all.extend(
        sheets_of(&signed, &Vec::from_iter(batch.map(|one| one.case_id.clone())), &["application"]).await?,
    );
    let (sheets, notes) = joined(all);
    if local_path(&query.back).is_none() {
        query.back = format!("/cases/{id}/receipt");
    }
    let title = signed.l.t("Расписка, заявление и согласие", "Receipt, application and consent");
    Ok(printed(&signed, title, &sheets, notes, &query))
}
