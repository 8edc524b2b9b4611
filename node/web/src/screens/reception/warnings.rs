//! What the officer must see before accepting. A serious warning must be acknowledged, and none forbids the acceptance.

use super::{
    batch,
    draft::Reception,
    opening::{self, Contents},
    people, visits,
};
use crate::prelude::*;
use jiff::civil::Date;
use okno_application::typed::{self, BirthDate, DateFault};
use okno_client::v1::DocumentNeed;
use std::collections::BTreeMap;

const ACKNOWLEDGED: &str = "acknowledged";

/// The serious warnings.
pub struct Warnings(Vec<String>);

impl Warnings {
    pub async fn of(reception: &Reception, contents: &Contents) -> PageResult<Self> {
        let (l, draft, mut all) = (reception.l, &reception.fields, Vec::new());
        for party in contents.applicants.iter().map(people::write) {
            let name = if contents.applicants.len() > 1 {
                format!("{}. ", people::name(&party))
            } else {
                String::new()
            };
            let own = of_party(l, &party, reception.today(), contents.replaces_passport());
            all.extend(own.into_iter().map(|warning| format!("{name}{warning}")));
            let text = l.t(
                "Этот СНИЛС в прошлом деле записан за другим человеком:",
                "An earlier case has this SNILS under another name:",
            );
            all.extend(other_owner(reception, &party).await?.map(|owner| format!("{name}{text} {owner}.")));
        }
        let is_reused =
            contents.payment.as_ref().is_some_and(|payment| super::fee::is_reused(draft, payment));
        let is_stale = draft.has("printed") && draft.get("printed") != contents.signed();
        if let Some(payment) =
            contents.payment.as_ref().filter(|payment| payment.paid > 0 && payment.unpaid() > 0)
        {
            all.push(format!(
                "{} {}",
                l.t(
                    "Уплачено меньше, чем нужно сейчас. Не хватает",
                    "Less was paid than is due now. The payment is short by"
                ),
                labels::roubles(l, payment.unpaid())
            ));
        }
        let others = [
            (
                is_reused,
                "Этот платёж уже записан в другом деле. Проверьте, что его хватает на оба.",
                "Another case has this payment too. Check that it covers both.",
            ),
            (
                super::moving::has_scans_of_stranger(reception, &contents.applicants).await?,
                "Сканы перенесены из прежнего дела, а одного из его участников в этом деле нет. Уберите чужие сканы на шаге «Документы».",
                "The scans come from the earlier case, and one of its people is not in this one. Remove that person's scans under Documents.",
            ),
            (
                is_stale,
                "После печати данные изменились. Напечатайте заявление заново и дайте его подписать.",
                "The data has changed since the printout. Print the application again, and have it signed.",
            ),
        ];
        all.extend(
            others
                .into_iter()
                .filter(|(holds, ..)| *holds)
                .map(|(_, russian, english)| l.t(russian, english).to_owned()),
        );
        Ok(Self(all))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the value of the box, which acknowledges exactly these warnings.
    fn digest(&self) -> String {
        crate::forms::digest(self.0.concat())
    }

    pub fn is_acknowledged(&self, sent: &Fields) -> bool {
        self.is_empty() || sent.get(ACKNOWLEDGED) == self.digest()
    }

    /// Renders the warnings with their box, within the final form.
    pub fn view(&self, l: Language) -> Html {
        html! { @if !self.is_empty() {
            div #serious.note role="status" {
                @for warning in &self.0 { p { strong { (warning) } } }
                label.one { input type="checkbox" name=(ACKNOWLEDGED) value=(self.digest()) required autofocus; (l.t("Проверено, принимаю с этим", "I have checked this, and accept anyway")) }
            }
        } }
    }
}

impl Contents {
    /// Returns true if the service replaces passports: it works without one, and keeps one that is brought.
    fn replaces_passport(&self) -> bool {
        super::parties::may_lack_numbers(&self.chosen.service)
            && !self
                .chosen
                .service
                .documents
                .iter()
                .any(|kind| kind.code == okno_application::documents::PASSPORT && kind.returned)
    }
}

/// Returns the warnings about an expired passport, or a minor without a representative.
fn of_party(l: Language, fields: &Fields, today: Date, replaces_passport: bool) -> Vec<&'static str> {
    let (issued, born) = (typed::date(fields.get("issued_on")), BirthDate::parse(fields.get("birth_date")));
    let expired = DateFault::of_expiry(fields.get("document_kind"), issued, born, today)
        .filter(|_| !replaces_passport)
        .map(DateFault::message);
    let alone = (people::is_minor(fields, today) && !people::is_represented(fields)).then_some((
        "Заявителю нет 18 лет, а представителя нет. Проверьте, может ли он обратиться сам.",
        "The applicant is under 18 and has no representative. Check that they may apply alone.",
    ));
    expired.into_iter().chain(alone).map(|(russian, english)| l.t(russian, english)).collect()
}

/// Returns the name under which the latest other case has a party's СНИЛС, if the given name differs.
async fn other_owner(reception: &Reception, party: &Fields) -> PageResult<Option<String>> {
    if party.get("snils").is_empty() {
        return Ok(None);
    }
    let cases = visits::cases_of(&reception.signed, party.get("snils")).await?;
    let Some(last) = cases.iter().rfind(|one| {
        !one.annulled && !one.number.is_empty() && !opening::is_own(&reception.fields, &one.case_id)
    }) else {
        return Ok(None);
    };
    let case = visits::case(&reception.signed, &last.case_id).await?;
    let mut named =
        case.applicants.iter().map(people::write).flat_map(|all| [all.within(people::REPRESENTATIVE), all]);
    let agrees = |one: &Fields, name| visits::is_same(one.get(name), party.get(name));
    Ok(named
        .find(|one| !case.blocked && agrees(one, "snils") && !agrees(one, "first_name"))
        .map(|one| people::name(&one)))
}

/// Returns the applicant's open cases for the same service and object.
async fn other_cases(
    reception: &Reception,
    contents: &Contents,
    party: &Fields,
) -> PageResult<BTreeMap<String, v1::CaseSummary>> {
    let objects = Vec::from_iter(
        contents.answers.iter().map(|answers| batch::object_of(&contents.chosen.form, answers)),
    );
    let mut found = BTreeMap::new();
    for number in visits::NUMBERS.map(|name| party.get(name)).into_iter().filter(|number| !number.is_empty())
    {
        let cases = visits::cases_of(&reception.signed, number).await?.into_iter().filter(|case| {
            case.service == contents.chosen.service.code
                && visits::is_open(case.state())
                && !opening::is_own(&reception.fields, &case.case_id)
                && (case.object.is_empty() || objects.contains(&case.object.as_str()))
        });
        for case in Vec::from_iter(cases.filter(|case| !found.contains_key(&case.case_id))) {
            // The search also finds the cases in which the person only represents somebody.
            let parties = visits::case(&reception.signed, &case.case_id).await?.applicants;
            if parties
                .iter()
                .map(people::write)
                .any(|one| visits::NUMBERS.iter().any(|name| visits::is_same(one.get(name), number)))
            {
                found.insert(case.case_id.clone(), case);
            }
        }
    }
    Ok(found)
}

/// Renders the warnings that need no acknowledgement. `is_immediate` is true if nobody waits for a result.
pub async fn notes(reception: &Reception, contents: &Contents, is_immediate: bool) -> PageResult<Html> {
    let (l, parties) = (reception.l, Vec::from_iter(contents.applicants.iter().map(people::write)));
    let others = other_cases(reception, contents, &parties[0]).await?;
    let is_missing = |kind: &&v1::DocumentKind| {
        kind.need() == DocumentNeed::Required && contents.documents.iter().all(|one| one.kind != kind.code)
    };
    let missing = Vec::from_iter(
        contents
            .chosen
            .service
            .documents
            .iter()
            .filter(is_missing)
            .map(|kind| labels::text(l, kind.name.as_ref())),
    );
    Ok(html! {
        @for (id, case) in &others {
            p.note role="status" {
                (l.t("У заявителя уже есть дело по этой услуге: ", "The applicant has a case for this service already: "))
                a href={ "/cases/" (id) } { @if case.number.is_empty() { (l.t("открыть", "open")) } @else { (labels::number(&case.number)) } }
                " (" (labels::case(l, case.state())) ") " (case.object)
            }
        }
        @for (n, party) in parties.iter().enumerate() { @for doubt in people::doubts(l, party) {
            p.note.doubt role="status" {
                (doubt) " " (l.t("Сверьте с документом: если всё верно, принимайте.", "Compare it with the document, and go on if it is right."))
                " " a href=(reception.party_path(n)) { (l.t("Исправить", "Correct")) }
            }
        } }
        @if !missing.is_empty() { p.note role="status" { (l.t("Не принесли: ", "Missing: ")) (missing.join(", ")) } }
        @if let Some(payment) = contents.payment.as_ref().filter(|payment| payment.unpaid() > 0 && payment.reference.is_empty() && !payment.awaits_move) {
            p.note role="status" { (l.t("Не оплачено: ", "Not paid: ")) (labels::roubles(l, payment.unpaid())) }
        }
        (super::shares::left_behind(reception).await?)
        @if !is_immediate && !parties.iter().any(|party| party.has("phone") || party.has("rep_phone")) {
            p.note role="status" { (l.t("Нет телефона: сообщить о готовности будет некуда.", "No telephone: nobody can be told when the result is ready.")) }
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::civil::date;

    #[test]
    fn a_minor_alone_gets_a_warning() {
        let count = |fields: &[(&str, &str)], day| {
            of_party(
                Language::English,
                &Fields::from_iter(fields.iter().copied()),
                date(2026, 12, day),
                false,
            )
            .len()
        };
        assert_eq!(count(&[("birth_date", "22.12.2008")], 21), 1);
        assert_eq!(count(&[("birth_date", "22.12.2008")], 22), 0, "she is 18 today");
        assert_eq!(count(&[("birth_date", "01.02.2020"), ("rep_phone", "+7 900 000-00-00")], 22), 0);
    }
}
