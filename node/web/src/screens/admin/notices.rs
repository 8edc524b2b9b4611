//! The texts of notices. A form changes one occasion in the rules' file, and keeps the rest with its comments.

use super::{Done, redirect_done};
use crate::{
    prelude::*,
    screens::notices::labels::{OCCASIONS, occasion},
};
use toml_edit::{DocumentMut, Item};

const PATH: &str = "/admin/notices";

pub fn routes() -> Pages {
    Pages::new().route(PATH, ADMINS, get(list)).route(
        "/admin/notices/{occasion}",
        ADMINS,
        get_post(show, save),
    )
}

#[derive(Debug, Default, PartialEq)]
struct Texts {
    sms: String,
    subject: String,
    mail: String,
}

impl Texts {
    fn fields(&self, l: Language, occasion: &str) -> Html {
        let sms_hint = l.t("Без текста СМС не отправляется", "Without a text, none is sent");
        let mail_hint =
            l.t("Без темы и текста письмо не отправляется", "Without a subject and a text, none is sent");
        html! {
            (text_area(Field { name: "sms", label: l.t("СМС", "Text message"), value: &self.sms, hint: sms_hint, ..Field::default() }, 2))
            @if !is_booking(occasion) {
                (field(Field { name: "subject", label: l.t("Тема письма", "Subject of the mail"), value: &self.subject, ..Field::default() }))
                (text_area(Field { name: "mail", label: l.t("Письмо", "Mail"), value: &self.mail, hint: mail_hint, ..Field::default() }, 12))
            }
        }
    }

    fn read(posted: &Posted, occasion: &str) -> Self {
        let sms = posted.lines("sms");
        if is_booking(occasion) {
            return Self { sms, ..Self::default() };
        }
        Self { sms, subject: posted.lines("subject"), mail: posted.lines("mail") }
    }
}

fn is_booking(occasion: &str) -> bool {
    occasion.starts_with("book")
}

async fn rules(admin: &SignedIn) -> PageResult<DocumentMut> {
    let text = admin.call(v1::GetNoticeRulesRequest { read: None, with_text: true }).await?.text;
    text.parse().map_err(|error| PageError::new(admin.l, format!("{error}")))
}

/// Returns the occasion's texts in the rules, which must exist.
fn stored(l: Language, rules: &DocumentMut, occasion: &str) -> PageResult<Texts> {
    if rules.is_empty() || OCCASIONS.iter().all(|(code, ..)| *code != occasion) {
        return Err(PageError::not_found(l));
    }
    let find = |key: &str| rules.get("on")?.get(occasion)?.get(key)?.as_str();
    let text = |key| find(key).unwrap_or_default().trim().replace("\r\n", "\n");
    Ok(Texts { sms: text("sms"), subject: text("subject"), mail: text("mail") })
}

async fn list(admin: SignedIn, Query(done): Query<Done>) -> PageResult<Html> {
    let (l, rules) = (admin.l, rules(&admin).await?);
    let title = l.t("Тексты уведомлений", "Notice texts");
    let content = html! {
        h1 { (title) }
        (done.note(l))
        @if rules.is_empty() {
            (empty_message(l.t("Уведомления ещё не подключены. Почту и СМС подключает оператор системы.", "Notices are not set up yet. The system's operator connects mail and SMS.")))
        } @else { table #texts {
            (columns(l, &[Column::Text("Повод", "Occasion"), Column::Text("СМС", "Text message"), Column::Text("Тема письма", "Subject of the mail")]))
            tbody { @for (code, russian, english) in OCCASIONS { tr {
                @let own = stored(l, &rules, code)?;
                th scope="row" { a href={ (PATH) "/" (code) } { (l.t(russian, english)) } } td { (own.sms) } td { (own.subject) }
            } } }
        } }
    };
    Ok(admin.page(title, content))
}

async fn show(admin: SignedIn, Path(code): Path<String>, Query(done): Query<Done>) -> PageResult<Html> {
    let (l, rules) = (admin.l, rules(&admin).await?);
    let (own, title) = (stored(l, &rules, &code)?, occasion(l, &code));
    // The audit trail records a dry run like a change, so samples are shown only after one.
    let sample = v1::LoadNoticeRulesRequest { meta: None, text: rules.to_string(), dry_run: true };
    let examples = if done.done.is_empty() { Vec::new() } else { admin.call(sample).await?.examples };
    let form = html! {
        form method="post" action={ (PATH) "/" (code) } data-keep {
            (request())
            input type="hidden" name="seen" value=(forms::digest(format!("{own:?}")));
            (own.fields(l, &code))
            div.onward { button { (l.t("Сохранить", "Save")) } a href=(PATH) { (l.t("Все уведомления", "All notices")) } }
        }
    };
    let content = html! {
        h1 { (title) }
        (done.note(l))
        div.columns {
            div.panel { (form) }
            section #examples.panel {
                h2 { (l.t("Что можно подставить", "What can be filled in")) }
                p { (l.t("{{ office }} — офис, {{ address }} — его адрес.", "{{ office }} and its {{ address }}.")) }
                @if code == "booking-code" {
                    p { (l.t("{{ code }} — код. Без этого текста номер телефона при записи не подтверждается.", "{{ code }}. Without this text, a booking needs no confirmed number.")) }
                } @else if is_booking(&code) {
                    p { (l.t("{{ day }} и {{ time }} — когда приём, {{ code }} — код записи, {{ link }} — её страница.", "The booking's {{ day }}, {{ time }}, {{ code }} and {{ link }}.")) }
                } @else {
                    p { (l.t("{{ number }} — номер дела, {{ deadline }} — его срок, {{ until }} — до какого дня ждём.", "The case's {{ number }} and {{ deadline }}, and {{ until }} when the centre waits.")) }
                    p { (l.t("Только в письме: {{ name }} — заявитель, {{ service }} — услуга, {{ reason }} — причина.", "Only in mail: {{ name }}, {{ service }} and {{ reason }}.")) }
                }
                @for one in examples.iter().filter(|one| one.occasion == code && one.way != "call") {
                    h2 { (if one.way == "sms" { l.t("Пример СМС", "Sample message") } else { l.t("Пример письма", "Sample mail") }) }
                    strong { (one.subject) } p.comment { (one.text) }
                }
            }
        }
    };
    Ok(admin.page(title, content))
}

async fn save(admin: SignedIn, Path(code): Path<String>, posted: Posted) -> PageResult {
    let (l, mut rules) = (admin.l, rules(&admin).await?);
    let (before, own) = (stored(l, &rules, &code)?, Texts::read(&posted, &code));
    if own != before {
        forms::expect_seen(l, posted.get(forms::SEEN), &forms::digest(format!("{before:?}")))?;
        for (key, old, new) in [
            ("sms", before.sms, own.sms),
            ("subject", before.subject, own.subject),
            ("mail", before.mail, own.mail),
        ] {
            if new != old {
                // A template would send these braces to the applicant.
                if new.replace("{{", "").replace("{%", "").replace("{#", "").contains('{') {
                    let text = l.t(
                        "Подстановку пишут в двойных скобках: {{ number }}",
                        "A name to fill in needs double braces: {{ number }}",
                    );
                    return Err(PageError::new(l, "").with_field(key, text));
                }
                rules["on"][&code][key] = if new.is_empty() { Item::None } else { toml_edit::value(new) };
            }
        }
        admin
            .call(v1::LoadNoticeRulesRequest { meta: posted.meta(), text: rules.to_string(), dry_run: false })
            .await
            .map_err(placed)?;
    }
    Ok(redirect_done(&format!("{PATH}/{code}"), &[], "saved", occasion(l, &code)))
}

/// Shows the faults of texts, such as `on.ready.sms`, beside their inputs.
fn placed(mut error: PageError) -> PageError {
    if error.is(reason::NOTICE_RULES_INVALID) {
        let l = error.l;
        let field = |(key, fault): (&String, &String)| match Vec::from_iter(key.split('.'))[..] {
            ["on", _] => (
                "subject".into(),
                l.t("У письма должны быть и тема, и текст", "A mail needs both a subject and a text").into(),
            ),
            ["on", "booking-code", input] if fault.ends_with("{{ code }}") => (
                input.into(),
                l.t(
                    "Без {{ code }} посетитель не получит код",
                    "Without {{ code }}, the visitor gets no code",
                )
                .into(),
            ),
            _ => {
                let text =
                    l.t("Проверьте длину текста и подстановки", "Check the length and the names in braces");
                (key.rsplit('.').next().unwrap_or(key).to_owned(), format!("{text} ({fault})"))
            }
        };
        error.fields = error.details.iter().map(field).collect();
        error.l.t("Ничего не сохранено", "Nothing was saved").clone_into(&mut error.text);
    }
    error
}
