//! Enrols a browser as a kiosk, board or workstation, using the name and one-time code issued by an
//! administrator.

use crate::{prelude::*, screens::sign_in::explain_refusal, ui::parts::seed};
use okno_client::v1::AccountKind;

pub fn routes() -> Pages {
    Pages::new().route("/device", ANYONE, get_post(show, enrol))
}

/// Query parameters that prefill the enrolment form, so that a device can be enrolled from a link.
#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Prefill {
    kind: String,
    name: String,
    code: String,
}

async fn show(visit: Visit, Query(prefill): Query<Prefill>) -> Html {
    let l = visit.l;
    let kinds = [
        ("workstation", l.t("Рабочее место у окна", "Workstation at a window")),
        ("kiosk", l.t("Терминал выдачи талонов", "Ticket kiosk")),
        ("board", l.t("Табло в зале", "Hall board")),
    ];
    let content = html! {
        h1 { (l.t("Это устройство", "This device")) }
        p { (l.t("Имя и код показывает администратор в разделе «Устройства». Код действует один раз.", "The administrator sees name and code under “Devices”. A code works once.")) }
        form method="post" action="/device" {
            (request()) (seed())
            (choice("kind", l.t("Что это", "What it is"), &prefill.kind, kinds))
            (field(Field { name: "name", value: &prefill.name, label: l.t("Имя устройства", "Its name"), required: true, focus: true, ..Field::default() }))
            (field(Field { name: "code", value: &prefill.code, label: l.t("Код", "Code"), required: true, ..Field::default() }))
            button { (l.t("Подключить", "Connect")) }
        }
    };
    page::bare(l, l.t("Это устройство", "This device"), content)
}

#[derive(Deserialize)]
struct Enrol {
    request: String,
    seed: String,
    kind: String,
    name: String,
    code: String,
}

async fn enrol(visit: Visit, Form(form): Form<Enrol>) -> PageResult {
    let (kind, then) = match form.kind.as_str() {
        "kiosk" => (AccountKind::Kiosk, "/kiosk"),
        "board" => (AccountKind::Board, "/board"),
        _ => (AccountKind::Workstation, "/desk"),
    };
    let password: String =
        form.code.chars().filter(char::is_ascii_alphanumeric).collect::<String>().to_uppercase();
    let secret = forms::secret(&form.seed, &password);
    let call = v1::SignInRequest {
        meta: forms::meta(&form.request, 0),
        kind: kind.into(),
        id: form.name.trim().to_owned(),
        password,
        code: String::new(),
        secret,
        browser: String::new(),
    };
    let answer = visit.call(call).await.map_err(|error| explain_refusal(&visit, error))?;
    let mut response = Redirect::to(then).into_response();
    visit.set_device_cookie(&mut response, &answer.session);
    Ok(response)
}
