//! Where a case's paper is, and the choice of the office in which the applicant collects the result.

use super::{office_choices, office_names, open_office_names, works_in};
use crate::{
    prelude::*,
    screens::names::{Names, named},
};
use okno_client::v1::{CaseState, Route};

pub fn routes() -> Pages {
    Pages::new().route("/cases/{id}/issuing-office", CLERKS, post(change))
}

/// The number from which [`forms::meta`] derives the choice's request id. No other call of a reception uses it.
const CHOICE_CALL: u32 = 980;

/// Returns the location of a case that `office` owns.
pub(super) fn location(office: &str, known: Option<&v1::CaseLocation>) -> v1::CaseLocation {
    known.cloned().unwrap_or_else(|| v1::CaseLocation {
        holding_office: office.to_owned(),
        issuing_office: office.to_owned(),
        ..Default::default()
    })
}

/// Returns true if the applicant has nothing more to collect.
pub(super) const fn is_finished(state: CaseState) -> bool {
    matches!(state, CaseState::Issued | CaseState::Withdrawn | CaseState::Archived)
}

/// Names the place where the paper is.
pub(super) fn place(l: Language, is_out: bool, location: &v1::CaseLocation, names: &Names) -> String {
    let holder = named(names, &location.holding_office);
    if !location.in_transit_to.is_empty() {
        format!(
            "{} {holder} → {}",
            l.t("У курьера:", "With a courier:"),
            named(names, &location.in_transit_to)
        )
    } else if !location.transfer_id.is_empty() {
        format!("{holder}, {}", l.t("ждут курьера", "waiting for a courier"))
    } else if is_out {
        format!("{} {holder}", l.t("В ведомстве. Вернутся в офис:", "With the authority. It returns to:"))
    } else {
        holder.to_owned()
    }
}

/// Says where a case's paper is.
pub async fn whereabouts(signed: &SignedIn, case: &v1::Case) -> String {
    let names = match case.location {
        Some(_) => office_names(signed).await.unwrap_or_default(),
        None => signed.me.works_in.iter().map(|own| (own.code.clone(), own.name.clone())).collect(),
    };
    place(signed.l, case.set_at_authority, &location(&case.office, case.location.as_ref()), &names)
}

/// Returns true if the user cannot take the step with this name, because the paper is not where the step needs it.
pub fn blocks(signed: &SignedIn, case: &v1::Case, step: &str) -> bool {
    let Some(location) = &case.location else { return false };
    let is_away = !location.transfer_id.is_empty() || !works_in(signed, &location.holding_office);
    match (step, case.route()) {
        ("issue", Route::IssuedByAuthority) | ("make-ready", Route::Automatic | Route::OnTheSpot) => false,
        ("make-ready", _) => is_away || location.holding_office != location.issuing_office,
        ("issue" | "mark-unclaimed" | "send-to-authority", _) => is_away,
        _ => false,
    }
}

/// Renders the rows of a description list that name a case's offices.
pub(super) fn facts(
    l: Language,
    owner: &str,
    (state, is_out): (CaseState, bool),
    location: &v1::CaseLocation,
    names: &Names,
) -> Html {
    html! {
        dt { (l.t("Дело заведено", "Opened in")) } dd { (named(names, owner)) }
        @if is_finished(state) {
            dt { (l.t("Дело закрыто", "Closed in")) } dd { (named(names, &location.holding_office)) }
        } @else {
            dt { (l.t("Где документы", "The paper")) } dd #paper { (place(l, is_out, location, names)) }
            dt { (l.t("Офис выдачи", "Collected in")) } dd #issuer { (named(names, &location.issuing_office)) }
        }
    }
}

/// Fetches the offices' names if a choice among them is possible now. The note says if that has failed.
async fn selectable(signed: &SignedIn) -> (Option<Names>, Html) {
    if signed.visit.is_offline() || !signed.has_editions() {
        return Default::default();
    }
    let (names, unloaded) =
        optional(open_office_names(signed).await, signed.l.t("список офисов", "the offices"));
    ((names.len() > 1).then_some(names), unloaded)
}

fn issuer_field(l: Language, current: &str, names: &Names) -> Html {
    let label = l.t("Где заявитель получит результат", "Where the applicant collects the result");
    choice("issuing_office", label, current, office_choices(names))
}

/// Renders the panel of a case's page.
pub async fn panel(signed: &SignedIn, case: &v1::Case) -> Html {
    let is_collected = !is_finished(case.state()) && case.route() != Route::IssuedByAuthority;
    let (names, unloaded) =
        if is_collected || case.location.is_some() { selectable(signed).await } else { Default::default() };
    let Some(names) = names else { return unloaded };
    let (l, location) = (signed.l, location(&case.office, case.location.as_ref()));
    let is_holder = works_in(signed, &location.holding_office);

    html! {
        section #offices.panel.handover {
            h2 { (l.t("Офисы", "Offices")) }
            dl { (facts(l, &case.office, (case.state(), case.set_at_authority), &location, &names)) }
            @if !location.transfer_id.is_empty() && (is_holder || works_in(signed, &location.in_transit_to)) {
                p { a href=(format!("/transfers/{}", location.transfer_id)) { (l.t("Открыть реестр", "Open the register")) } }
            } @else if is_collected && is_holder && location.holding_office != location.issuing_office {
                p { a href="/transfers#between-offices" { (l.t("Отправить документы в другой офис", "Send the paper to another office")) } }
            }
            @if is_collected && (is_holder || works_in(signed, &case.office)) {
                form.unprinted method="post" action=(format!("/cases/{}/issuing-office", case.case_id)) {
                    (request())
                    (issuer_field(l, &location.issuing_office, &names))
                    button.second { (l.t("Изменить офис выдачи", "Change the issuing office")) }
                }
            }
        }
    }
}

/// Renders the choice of the issuing office for the last page of a reception. `saved` is the earlier choice, if any.
pub async fn offer(signed: &SignedIn, route: Route, saved: &str) -> Html {
    let (names, unloaded) =
        if route == Route::IssuedByAuthority { Default::default() } else { selectable(signed).await };
    let (Some(names), Ok(own)) = (names, signed.office()) else { return unloaded };
    let current = if names.contains_key(saved) { saved } else { own.code.as_str() };
    html! {
        details #collect-elsewhere.handover open[current != own.code] {
            summary { (signed.l.t("Выдать результат в другом офисе", "Issue the result in another office")) }
            (issuer_field(signed.l, current, &names))
        }
    }
}

/// Records what was chosen in [`offer`], unless the case has that issuing office already.
pub async fn chosen(signed: &SignedIn, request: &str, case: &v1::Case, office: &str) -> PageResult<()> {
    let current = location(&signed.office()?.code, case.location.as_ref()).issuing_office;
    if office.is_empty() || office == current {
        return Ok(());
    }
    choose(
        signed,
        &case.case_id,
        ChoiceForm { request: request.to_owned(), issuing_office: office.to_owned() },
    )
    .await
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub(super) struct ChoiceForm {
    request: String,
    issuing_office: String,
}

pub(super) async fn choose(signed: &SignedIn, id: &str, form: ChoiceForm) -> PageResult<()> {
    let (meta, case_id) = (forms::meta(&form.request, CHOICE_CALL), id.to_owned());
    signed.call(v1::ChooseIssuingOfficeRequest { meta, case_id, office: form.issuing_office }).await.map(drop)
}

async fn change(
    signed: SignedIn,
    Path(id): Path<String>,
    Form(form): Form<ChoiceForm>,
) -> PageResult<Redirect> {
    choose(&signed, &id, form).await?;
    Ok(page::saved(&format!("/cases/{id}#offices")))
}
