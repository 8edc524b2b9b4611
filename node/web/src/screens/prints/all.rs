//! Prints everything that the parties sign at a reception in one print job.

use super::{CASE_ROLES, PrintQuery, case::stored, local_path, printed};
use crate::{error::PageResult, routing::get, screens::complex, server::App, ui::Language, visit::SignedIn};
use axum::{
    Router,
    extract::{Path, Query},
};
use maud::{Markup, html};
use std::sync::Arc;

pub fn routes() -> Router<Arc<App>> {
    Router::new().route("/cases/{id}/print/all", get(print_all))
}

/// Renders the button, with the key F7, that prints an accepted case's receipt, application and consents.
pub fn print_all_button(l: Language, case: &str) -> Markup {
    html! {
        form.act method="get" action=(format!("/cases/{case}/print/all")) {
            input type="hidden" name="print" value="1";
            button #print-all data-key="F7" {
                (l.t("Напечатать всё", "Print all")) " " kbd { "F7" }
            }
        }
    }
}

/// Returns the sheets with their warnings. A complex request has one receipt, and the other forms for each case.
async fn all_sheets(signed: &SignedIn, id: &str) -> PageResult<Vec<(String, Markup)>> {
    let (receipt, cases) = match complex::of(signed, id).await? {
        Some(request) => {
            let cases = request.cases.into_iter().map(|case| case.case_id).collect();
            ((complex::receipt(signed, id).await?, html! {}), cases)
        }
        None => (stored(signed, id, "receipt").await?, vec![id.to_owned()]),
    };
    let mut sheets = vec![receipt];
    for case in &cases {
        for form in ["application", "consent"] {
            sheets.push(stored(signed, case, form).await?);
        }
    }
    Ok(sheets)
}

async fn print_all(
    signed: SignedIn,
    Path(id): Path<String>,
    Query(mut query): Query<PrintQuery>,
) -> PageResult<Markup> {
    signed.require_role(CASE_ROLES)?;
    let (mut sheets, mut notes) = (String::from("<!DOCTYPE html>\n<html lang=\"ru\">"), Vec::new());
    // Firefox prints an empty page for a break before the first form, or after an official blank's own break.
    let mut before = "auto";
    for (sheet, note) in all_sheets(&signed, &id).await? {
        // Browsers ignore a sheet's own preamble here. The frame's policy still applies to all of them.
        sheets.push_str(&format!("<section style=\"break-before: {before}\">{sheet}</section>\n"));
        before = if sheet.contains("<img class=\"official ") { "auto" } else { "page" };
        notes.push(note);
    }
    if local_path(&query.back).is_none() {
        query.back = format!("/cases/{id}/receipt");
    }
    let title = signed.l.t("Расписка, заявление и согласие", "Receipt, application and consent");
    Ok(printed(&signed, title, &sheets, html! { @for note in notes { (note) } }, &query))
}
