//! Signing in, signing out and switching the language.

use crate::{
    prelude::*,
    ui::{parts::seed, site},
};

pub fn routes() -> Pages {
    Pages::new()
        .route("/sign-in", ANYONE, get_post(show, sign_in))
        .route("/sign-out", STAFF, post(sign_out))
        .route("/language", ANYONE, post(language))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct SignInQuery {
    /// The path to continue to after signing in.
    to: String,
}

async fn show(visit: Visit, Query(query): Query<SignInQuery>) -> Html {
    let l = visit.l;
    let content = html! {
        h1 { (l.t("Вход", "Sign in")) }
        @if visit.is_offline() { p.note { (l.t("Офис работает без связи. Его сотрудники входят как обычно, с паролем.", "The office works alone. Its people sign in as usual, with their passwords.")) } }
        form method="post" action="/sign-in" {
            (request()) (seed())
            input type="hidden" name="to" value=(local_path(&query.to));
            (field(Field {
                name: "name", label: l.t("Имя для входа", "Name"), autocomplete: "username", required: true, focus: true,
                ..Field::default()
            }))
            (field(Field {
                name: "password", label: l.t("Пароль", "Password"), kind: "password", autocomplete: "current-password",
                required: true, ..Field::default()
            }))
            (field(Field {
                name: "code", label: l.t("Код из приложения или СМС", "Code of the authenticator or text message"), autocomplete: "one-time-code",
                hint: l.t("Если вы его подключили. Нет телефона — введите запасной код", "If you have one. Without the telephone, use a recovery code"),
                ..Field::default()
            }))
            button { (l.t("Войти", "Sign in")) }
        }
        (super::esia::sign_in_button(&visit, &query.to))
        p { a #to-site href=(site::link(l, "/public", &[])) { (l.t("Сайт для посетителей: услуги, офисы и запись на приём", "The visitors' site: services, offices and booking")) } }
        p { (crate::manual::link(&visit, "/account")) }
        (language_switch(l, &query.to))
    };
    page::bare(l, l.t("Вход", "Sign in"), content)
}

pub fn language_switch(l: Language, to: &str) -> Html {
    html! { form.plain method="post" action="/language" {
        input type="hidden" name="to" value=(local_path(to));
        button.plain name="language" value=(l.other().tag()) lang=(l.other().tag()) { (l.t("English", "По-русски")) }
    } }
}

/// Returns `to` if it is a local path other than the sign-in and sign-out pages, and `/` otherwise. This
/// prevents open redirects through a link to the sign-in page.
pub fn local_path(to: &str) -> &str {
    let bytes = to.as_bytes();
    // Browsers strip control characters from URLs, so `/\t/host` would become `//host`.
    let plain = !bytes.iter().any(u8::is_ascii_control);
    let is_local = plain && bytes.first() == Some(&b'/') && !matches!(bytes.get(1), Some(b'/' | b'\\'));
    if is_local && !to.starts_with("/sign-") { to } else { "/" }
}

#[derive(Deserialize)]
struct SignIn {
    request: String,
    seed: String,
    name: String,
    password: String,
    #[serde(default)]
    code: String,
    #[serde(default)]
    to: String,
}

async fn sign_in(visit: Visit, Form(form): Form<SignIn>) -> PageResult {
    let l = visit.l;
    let secret = forms::secret(&form.seed, &form.password);
    // A new secret derives from the form, so that a retry at another node presents the same one.
    let browser = visit.browser.clone().unwrap_or_else(|| forms::secret(&form.seed, "browser"));
    let call = v1::SignInRequest {
        meta: forms::meta(&form.request, 0),
        kind: v1::AccountKind::Operator.into(),
        id: form.name.trim().to_lowercase(),
        password: form.password,
        code: form.code,
        secret,
        browser: browser.clone(),
    };
    let answer = visit.call(call).await.map_err(|error| explain_refusal(&visit, error))?;
    tracing::debug!(language = l.tag(), "somebody has signed in");
    let mut response = start_session(&visit, &answer.session, &form.to);
    visit.set_browser_cookie(&mut response, &browser);
    Ok(response)
}

/// Stores a new session in the browser's cookie and redirects to `to`.
pub fn start_session(visit: &Visit, session: &str, to: &str) -> Response {
    let mut response = Redirect::to(local_path(to)).into_response();
    visit.set_session_cookie(&mut response, session);
    // Renew the device cookie, so that a workstation's key lasts as long as someone works there.
    if !visit.device.is_empty() {
        visit.set_device_cookie(&mut response, &visit.device);
    }
    response
}

/// Adds advice on what to do next to a refused sign-in.
pub fn explain_refusal(visit: &Visit, mut error: PageError) -> PageError {
    let l = visit.l;
    if error.is(reason::SIGN_IN_LOCKED) {
        let seconds: u64 = error.details.get("seconds").and_then(|text| text.parse().ok()).unwrap_or(60);
        error.text = match l.tag() {
            "en" => {
                format!("Too many wrong tries. Wait {} and try again.", format_wait(seconds, ["s", "min"]))
            }
            _ => format!(
                "Слишком много неверных попыток. Подождите {} и попробуйте снова. Забыли пароль — попросите администратора.",
                format_wait(seconds, ["с", "мин"])
            ),
        };
    } else if error.is(reason::SECOND_FACTOR_NEEDED) {
        error = error.with_field(
            "code",
            l.t(
                "Введите код из приложения или из СМС",
                "Type the code from the authenticator or the text message",
            ),
        );
    } else if error.is(reason::REQUEST_ID_REUSED) {
        // The same form was resubmitted with another password, after a refusal that the cluster remembers.
        error.text = l.t("Обновите страницу и войдите снова", "Reload the page and sign in again").to_owned();
    }
    error
}

fn format_wait(seconds: u64, [short, long]: [&str; 2]) -> String {
    if seconds < 90 { format!("{seconds} {short}") } else { format!("{} {long}", seconds.div_ceil(60)) }
}

#[derive(Deserialize)]
struct SignOut {
    request: String,
}

async fn sign_out(signed: SignedIn, Form(form): Form<SignOut>) -> PageResult {
    signed.call(v1::SignOutRequest { meta: forms::meta(&form.request, 0) }).await?;
    let mut response = Redirect::to("/sign-in").into_response();
    signed.visit.set_session_cookie(&mut response, "");
    Ok(response)
}

#[derive(Deserialize)]
pub struct LanguageForm {
    language: String,
    #[serde(default)]
    to: String,
}

pub async fn language(visit: Visit, Form(choice): Form<LanguageForm>) -> Response {
    use crate::ui::Language;
    let language = if choice.language == "en" { Language::English } else { Language::Russian };
    let mut response = Redirect::to(local_path(&choice.to)).into_response();
    visit.set_language_cookie(&mut response, language);
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sign_in_redirects_only_to_local_paths() {
        for (to, then) in [
            ("/cases?state=1", "/cases?state=1"),
            ("", "/"),
            ("//evil.example", "/"),
            ("/\\evil.example", "/"),
            ("/\t/evil.example", "/"),
            ("https://evil.example", "/"),
            ("/sign-out", "/"),
        ] {
            assert_eq!(local_path(to), then);
        }
    }
}
