//! The uploads that are more than a scan: signatures, signed results, and tables of cases to import.

use crate::{catalogue::EXTRACT, centre::Centre, oracles::markers, walk::Walk};
use okno_e2e::{
    PATIENCE, calendars, eventually,
    pages::{Form, Page, Request},
    people,
    signer::sign,
};

/// The choice of a signature of what the page asks to sign, or else of a new file with an authority's signature.
pub const SIGNED: &str = "?signed";
/// The choice of a table with one case, in the state that follows the colon.
const TABLE: &str = "?table:";

/// Returns the content of the file that a page asks to sign.
async fn to_sign(centre: &mut Centre, role: &str, page: &Page) -> Option<Vec<u8>> {
    let link = page.attribute("#to-sign", "href")?;
    Some(match link.strip_prefix("data:") {
        Some(text) => hex::decode(text.split_once(',')?.1.replace('%', "")).ok()?,
        None => centre.send(role, Request::get(&link)).await.body,
    })
}

impl Walk {
    /// Puts the files of such choices into a form of this page, and returns the other choices.
    pub async fn attach(
        &mut self,
        centre: &mut Centre,
        (role, page): (&str, &Page),
        form: &mut Form,
        choices: &[(String, String)],
    ) -> Vec<(String, String)> {
        let mut others = Vec::new();
        for (name, choice) in choices {
            let files = if let Some(state) = choice.strip_prefix(TABLE) {
                vec![self.new_table(centre, state)]
            } else if choice != SIGNED {
                others.push((name.clone(), choice.clone()));
                continue;
            } else if name == "certificate" {
                // The clerk's СНИЛС is that of the trial's `colleague`, so `officer` stands for an applicant.
                let holder =
                    if form.action.path().contains("/party-signature/") { "officer" } else { "colleague" };
                let content = to_sign(centre, role, page).await.unwrap_or_default();
                vec![(self.new_file(centre).0 + ".sig", sign(&centre.rig, holder, &content).await)]
            } else {
                let (name, content) = self.new_file(centre);
                let signature = (format!("{name}.sig"), sign(&centre.rig, "provider", &content).await);
                vec![(name, content), signature]
            };
            if let Some(field) = form.controls.iter_mut().find(|one| one.name == *name && one.kind == "file")
            {
                field.files = files;
            }
        }
        others
    }

    fn new_table(&mut self, centre: &mut Centre, state: &str) -> (String, Vec<u8>) {
        let person = self.new_person(centre);
        self.markers.searchable.insert(person);
        let (surname, snils) = (markers::surname(person), people::snils(person));
        let (office, day) = (people::QUIET_OFFICE, calendars::day(-3).strftime("%d.%m.%Y"));
        let table = format!(
            "Номер;Офис;Услуга;Фамилия;Имя;СНИЛС;Дата приёма;Состояние\n\
             П-{person};{office};{EXTRACT};{surname};Пример;{snils};{day};{state}\n"
        );
        ("cases.csv".into(), table.into())
    }
}

impl Centre {
    /// Waits until the check or the import that a response leads to has ended.
    pub async fn finish_import(&mut self, role: &str, response: &Page) {
        let next = response.headers.get("location").and_then(|next| next.to_str().ok());
        let Some(job) = next.filter(|next| next.starts_with("/migration/jobs/")) else { return };
        let session = self.browser(role).await.session.clone();
        eventually("the end of an import", PATIENCE, async || {
            let page = session.send(Request::get(job)).await;
            if page.has("#progress", "") { Err(page) } else { Ok(()) }
        })
        .await;
    }
}
