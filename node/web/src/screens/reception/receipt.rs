//! The receipt for accepted documents. It is printed at acceptance and can be reprinted at any time, exactly
//! as it was signed. A case of a complex request shows the request's common receipt instead.

use super::{
    draft::{ISSUING_OFFICE, Reception},
    moving, people, receipt_guide, visits,
};
use crate::{
    prelude::*,
    screens::{complex, handover, prints},
};
use okno_client::v1::{CaseState, Route};

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct PrintQuery {
    /// If true, the page opens the browser's print dialog.
    print: bool,
}

/// `GET /cases/{id}/receipt`: shows a case's receipt.
pub async fn show(signed: SignedIn, Path(id): Path<String>, Query(query): Query<PrintQuery>) -> PageResult {
    let l = signed.l;
    let case = visits::case(&signed, &id).await?;
    if case.state() == CaseState::Draft {
        return Err(PageError::new(
            l,
            l.t(
                "Документы по этому делу ещё не приняты",
                "The documents of this case have not been accepted yet",
            ),
        ));
    }
    let refused = case.acceptance_refused.then_some(l.t("Отказано в приёме", "Not accepted"));
    if let Some(refused) = refused.or_else(|| handover::case::refused(l, &case)) {
        return Ok(refusal_notice(&signed, &id, refused, query.print).await?.into_response());
    }
    let own = format!("/cases/{id}/receipt");
    let title = l.t("Расписка", "Receipt");
    if case.number.is_empty() {
        // The queue assigns the number shortly after the case is created, so reload until it has one.
        let message = l.t("Номер дела присваивается…", "The case is getting its number…");
        let own = format!("{own}{}", if query.print { "?print=true" } else { "" });
        let content = html! { p data-back=(own) data-after="1" role="status" { (message) } };
        return Ok(page::full(&signed, title, content).into_response());
    }
    if case.route() == Route::ResultOnly {
        // Nothing was accepted, so the only receipt is that of the result.
        let page = if case.state() == CaseState::ReadyForIssue { "handing-out" } else { "cases" };
        return Ok(Redirect::to(&format!("/{page}/{id}")).into_response());
    }
    // Every case stores its own receipt, which records what was accepted and promised.
    let ((copies, notes), request_of_case) =
        tokio::try_join!(prints::receipts(&signed, &case, query.print), complex::of(&signed, &id))?;
    let own_sheet = html! { (notes) (prints::sheet(l, &copies, query.print)) };
    let sheet = match request_of_case {
        Some(_) => match complex::receipt(&signed, &id).await {
            // The case is accepted all the same, so the visitor gets its own receipt.
            Err(error) if error.is(reason::FORM_NOT_DUE) => {
                html! { div.unprinted { (note(l, false, &error.text)) } (own_sheet) }
            }
            common => prints::sheet(l, &common?, false),
        },
        None => own_sheet,
    };
    let done = match case.route() {
        Route::OnTheSpot => l.t("Услуга оказана, дело ", "Service provided, case "),
        _ => l.t("Документы приняты, дело ", "Documents accepted, case "),
    };
    let again_form = |flag: &str, label: &str| {
        html! {
            form method="post" action="/reception/again" {
                (request())
                input type="hidden" name="case" value=(id);
                button.second name=[(!flag.is_empty()).then_some(flag)] value="true" { (label) }
            }
        }
    };
    let guide = receipt_guide::panel(&signed, &case).await;
    let content = html! {
        h1.unseen { (title) }
        div.after.unprinted {
            p.note.good role="status" { (done) strong { (labels::number(&case.number)) } }
            div.onward {
                (prints::button(l.t("Напечатать расписку", "Print the receipt")))
                (prints::print_all_button(l, &id))
                (again_form("", l.t("Оформить ещё услугу", "Add another service")))
                details #more.menu {
                    summary { (l.t("Другие действия", "Other actions")) }
                    div {
                        (prints::beside_receipt(l, &id))
                        @if case.applicants.first().is_some_and(|first| people::is_represented(&people::write(first))) {
                            (again_form("another", l.t("Тот же представитель, другой заявитель", "Same representative, another applicant")))
                        }
                        (complex::add_button(&signed, &case))
                    }
                }
                a href=(format!("/cases/{id}")) { (l.t("Открыть дело", "Open the case")) }
            }
        }
        (guide)
        (sheet)
    };
    Ok(page::full(&signed, title, content).into_response())
}

/// Renders the refusal notice that replaces the receipt of a refused application.
async fn refusal_notice(signed: &SignedIn, id: &str, title: &str, print: bool) -> PageResult<Html> {
    let l = signed.l;
    let content = html! {
        h1.unseen { (title) }
        div.after.unprinted {
            p.note role="status" { (l.t("В приёме отказано. Верните заявителю документы.", "Not accepted. Give the papers back.")) }
            div.onward {
                (prints::button(l.t("Напечатать уведомление", "Print the notice")))
                a href=(format!("/cases/{id}")) { (l.t("Открыть дело", "Open the case")) }
            }
        }
        (prints::stored_sheet(signed, id, "refusal", print).await?)
    };
    Ok(page::full(signed, title, content))
}

#[derive(Debug, Deserialize)]
pub struct AgainForm {
    case: String,
    /// True if the new service is to join the complex request of that case.
    #[serde(default)]
    complex: bool,
    /// True if that case was annulled, and its contents are to move.
    #[serde(default)]
    moving: bool,
    /// True if only the representative stays.
    #[serde(default)]
    another: bool,
}

/// Starts a new reception for another service, prefilled with the applicant of an existing case.
///
/// A reception that has begun goes on only if it is the one that this form would start. Any other may be another person's.
pub async fn again(mut reception: Reception, Form(form): Form<AgainForm>) -> PageResult {
    if form.moving && reception.fields.get("moved_from") == form.case {
        return Ok(Redirect::to("/reception").into_response());
    }
    let case = visits::case(&reception.signed, &form.case).await?;
    moving::expect_unblocked(&reception, &case)?;
    let fields = carried_over(&case, &form);
    if reception.fields.is_empty() || reception.has_only_service() && !case.annulled {
        reception.save(&reception.base(), "", fields).await?;
    } else if form.moving || !has_begun_with(&reception, &fields, form.another) {
        return Err(PageError::new(
            reception.l,
            reception.l.t(
                "Сначала закончите, отложите или прервите начатый приём.",
                "Finish, park or discard the reception that you have begun.",
            ),
        ));
    }
    Ok(Redirect::to("/reception").into_response())
}

/// Returns the fields that a new reception takes from an earlier case.
fn carried_over(case: &v1::Case, form: &AgainForm) -> Fields {
    let mut fields = if case.annulled {
        moving::begin(case)
    } else {
        case.applicants.first().map(people::write).unwrap_or_default()
    };
    // A parent's authority is the child's certificate, which the form takes from the child's own fields.
    let is_certificate = fields.get("rep_basis") == "parent"
        && visits::is_same(fields.get("rep_poa_number"), fields.get("document"));
    fields.retain(|name, _| !(name.starts_with("rep_poa_") && (is_certificate || form.another)));
    fields.retain(|name, _| !form.another || name.starts_with(people::REPRESENTATIVE));
    if form.complex {
        fields.set("complex", case.case_id.clone());
        if let Some(location) = &case.location {
            fields.set(ISSUING_OFFICE, location.issuing_office.clone());
        }
    }
    fields
}

/// Returns true if the reception has all these fields. For `another` applicant, it must not have one yet.
fn has_begun_with(reception: &Reception, fields: &Fields, another: bool) -> bool {
    let has_all = !fields.is_empty() && fields.iter().all(|(name, text)| reception.fields.get(name) == text);
    has_all && (!another || people::name(&reception.fields).is_empty())
}
