//! The administrator's pages: people, offices, queue settings, the catalogue, devices and the cluster.

mod agreements;
mod calendar;
mod catalogue;
mod cluster;
mod devices;
mod difference;
pub mod fields;
pub(super) mod grants;
mod import;
mod notices;
mod office_servers;
mod offices;
mod people;
mod queue;
mod queue_days;
mod queue_form;
mod records;
mod scanner;
mod secret;
mod signatory;
mod templates;
mod windows;

use crate::prelude::*;
use okno_client::Call;
use prost::Message;
use sha2::{Digest, Sha256};

pub fn routes() -> Pages {
    Pages::new()
        .route("/admin", ADMINS, get(|| async { Redirect::to("/admin/people") }))
        .merge(people::routes())
        .merge(offices::routes())
        .merge(windows::routes())
        .merge(scanner::routes())
        .merge(queue::routes())
        .merge(catalogue::routes())
        .merge(calendar::routes())
        .merge(agreements::routes())
        .merge(notices::routes())
        .merge(import::routes())
        .merge(templates::routes())
        .merge(devices::routes())
        .merge(grants::routes())
        .merge(office_servers::routes())
        .merge(cluster::routes())
}

impl SignedIn {
    /// Makes a call that changes data, and attaches validation errors to their form fields. Form fields must
    /// therefore have the same names as in the API.
    async fn put<C: Call>(&self, request: C) -> PageResult<C::Response> {
        self.call(request).await.map_err(|mut error| {
            if error.is(reason::FIELD_INVALID) || error.is(reason::FIELD_TOO_LONG) {
                error.fields = error
                    .details
                    .iter()
                    .map(|(field, text)| (field.clone(), fields::expected(self.l, text)))
                    .collect();
            }
            if error.is(reason::WORKSTATION_TAKEN) {
                let at = |name: &str| error.details.get(name).cloned().unwrap_or_default();
                let message = self.l.t("Стоит у окна", "Assigned to window");
                let message = format!("{message} {}, {}", at("window"), at("office"));
                error = error.with_field("window.workstation", message);
            }
            error
        })
    }

    fn page(&self, title: &str, content: Html) -> Html {
        page::full(self, title, content)
    }

    /// Renders a page of an office's section, with the tabs that lead to its other pages.
    fn office_page(&self, office: &v1::Office, content: Html) -> Html {
        let l = self.l;
        let tabs = [
            (
                "/admin/offices/one",
                "code",
                l.t("Окна, устройства и реквизиты", "Windows, devices and details"),
            ),
            ("/admin/queue", "office", l.t("Часы работы и очередь", "Opening hours and the queue")),
            ("/admin/machines/one", "office", l.t("Офисный сервер", "Office server")),
        ];
        self.page(&office.name, html! {
            h1 { (office.name) }
            nav.tabs aria-label=(l.t("Страницы офиса", "The office's pages")) { @for (path, key, title) in tabs {
                a href=(url_with(path, &[(key, &office.code)])) aria-current=[self.visit.path.starts_with(path).then_some("page")] { (title) }
            } }
            (content)
        })
    }

    /// Renders a confirmation page for a change that would affect visitors. Nothing has been changed yet:
    /// confirming resubmits the same form with `sure` set. `urls` holds the form's action URL and the cancel
    /// URL.
    fn confirm_page(&self, urls: [&str; 2], fields: &Posted, message: &str, button: &str) -> Response {
        let l = self.l;
        let content = html! {
            h1 { (l.t("Там ждут люди", "This affects visitors")) }
            (note(l, false, message))
            form method="post" action=(urls[0]) {
                @for (name, value) in &fields.0 { input type="hidden" name=(name) value=(value); }
                input type="hidden" name="sure" value="1";
                button.danger { (button) } " "
                a.button.second href=(urls[1]) { (l.t("Оставить как есть", "Leave it as it is")) }
            }
        };
        self.page(l.t("Предупреждение", "Warning"), content).into_response()
    }
}

/// The query parameters that tell the target page of a redirect which action has succeeded.
#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Done {
    done: String,
    what: String,
}

impl Done {
    fn note(&self, l: Language) -> Html {
        let message = match self.done.as_str() {
            "saved" => l.t("Сохранено", "Saved"),
            "removed" => l.t("Удалено", "Removed"),
            "revoked" => l.t("Права отозваны", "Rights revoked"),
            "closed" => l.t("Вход закрыт", "Access blocked"),
            "loaded" => l.t("Каталог загружен", "The catalogue was loaded"),
            _ => return html! {},
        };
        note(l, true, &format!("{message}: {}", self.what))
    }
}

/// Converts a "directory entry unknown" refusal into `Ok(Err(version))`, with the directory version at which
/// the entry was missing. A caller that then adds the entry passes this version as its precondition.
fn missing_at<T>(read: PageResult<T>) -> PageResult<Result<T, u64>> {
    match read {
        Ok(found) => Ok(Ok(found)),
        Err(error) if error.is(reason::DIRECTORY_ENTRY_UNKNOWN) => {
            let version = error.details.get("version").and_then(|version| version.parse().ok());
            Ok(Err(version.unwrap_or_default()))
        }
        Err(error) => Err(error),
    }
}

/// Redirects to `path` after a change, with the query parameters for a success message.
fn redirect_done(path: &str, params: &[(&str, &str)], done: &str, what: &str) -> Response {
    let params: Vec<_> = params.iter().copied().chain([("done", done), ("what", what)]).collect();
    Redirect::to(&url_with(path, &params)).into_response()
}

/// Returns a digest of a record. A form carries it to detect changes made since the form was displayed.
fn record_digest(record: &impl Message) -> String {
    hex::encode(&Sha256::digest(record.encode_to_vec())[..8])
}

/// Fails if someone else has changed the record since the form was displayed, because the cluster replaces
/// whole records and that change would be lost. A resubmitted form finds its own change and passes.
fn check_unchanged<M: Message + PartialEq>(
    l: Language,
    fields: &Posted,
    now: &M,
    wanted: &M,
) -> PageResult<()> {
    if fields.get("seen") == record_digest(now) || now == wanted {
        return Ok(());
    }
    Err(PageError::new(
        l,
        l.t(
            "Пока форма была открыта, это изменил кто-то другой. Ничего не записано: откройте страницу заново и внесите правку ещё раз.",
            "Somebody else has changed this while the form was open. Nothing was written: open the page again and repeat your change.",
        ),
    ))
}

/// Renders a search box that hides the rows of `list` that lack the typed words.
fn filter_box(l: Language, list: &str) -> Html {
    html! {
        div.field.narrow.unprinted {
            label for="narrow" { (l.t("Найти", "Find")) }
            input #narrow type="search" data-narrow=(list) autocomplete="off" spellcheck="false";
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_client::v1::Office;

    #[test]
    fn nobody_writes_over_a_change_of_somebody_else() {
        let office = |name: &str| Office { name: name.into(), ..Default::default() };
        let fields = Posted(vec![("seen".into(), record_digest(&office("было")))]);
        let check = |now: &str| check_unchanged(Language::Russian, &fields, &office(now), &office("стало"));
        assert!(check("было").is_ok());
        assert!(check("стало").is_ok(), "the form was sent again");
        assert!(check("другое").is_err());
    }
}
