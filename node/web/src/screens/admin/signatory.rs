//! The panel on a person's page that records their СНИЛС (insurance number), which determines whose signing
//! certificates count as theirs.

use super::redirect_done;
use crate::prelude::*;

/// Renders the panel. It is empty for roles that do not sign, and if the call fails, as it does on a node of
/// the previous release.
pub(super) async fn panel(admin: &SignedIn, person: &v1::OfficePerson) -> Html {
    let l = admin.l;
    if !is_among(&person.role, CLERKS) {
        return html! {};
    }
    let query = v1::GetSignatoryRequest { read: None, person_id: person.person_id.clone() };
    let known = match admin.call(query).await {
        Ok(found) => found,
        Err(error) => return error.unloaded(l.t("сведения о подписи", "the signatory")),
    };
    let hint = l.t("От имени сотрудника принимаются только подписи, в сертификате которых этот СНИЛС. Пусто — подписывать нельзя.", "Only signatures whose certificate has this SNILS count as this person's. Empty: they cannot sign.");
    html! {
        form #signatory.panel method="post" action="/admin/people/signatory" {
            h2 { (l.t("Электронная подпись", "Electronic signature")) }
            (request())
            input type="hidden" name="id" value=(person.person_id);
            (field(Field { name: "snils", label: l.t("СНИЛС", "SNILS"), value: &known.snils, hint, digits: true, ..Field::default() }))
            button.second { (l.t("Сохранить СНИЛС", "Save the SNILS")) }
        }
    }
}

pub(super) async fn save(admin: SignedIn, fields: Posted) -> PageResult {
    let (person_id, snils) = (fields.get("id").to_owned(), fields.get("snils").to_owned());
    admin.call(v1::PutSignatoryRequest { meta: fields.meta(), person_id, snils }).await?;
    Ok(redirect_done("/admin/people/one", &[("id", fields.get("id"))], "saved", admin.l.t("СНИЛС", "SNILS")))
}
