//! A person's own account: password and second factor (R-S2).

use crate::{prelude::*, screens::sign_in::explain_refusal};
use qrcode::{QrCode, render::svg};

/// The number of recovery codes issued with a second factor, followed by the length of each code.
const RECOVERY_CODES: usize = 10;
const CODE_CHARACTERS: usize = 10;

pub fn routes() -> Pages {
    Pages::new().route("/account", STAFF, get(show)).route("/account/password", STAFF, post(password)).route(
        "/account/second-factor",
        STAFF,
        get_post(second_factor, set_second_factor),
    )
}

async fn show(signed: SignedIn) -> Html {
    let l = signed.l;
    let expires = signed.me.password_expires_at.as_ref();
    let offset = signed.me.works_in.first().map_or(0, |office| office.utc_offset_minutes);
    let content = html! {
        h1 { (signed.me.name) }
        @if signed.me.password_due && expires.is_some_and(|at| at.seconds <= crate::ui::time::now_ms() / 1_000) {
            p.note { (l.t("Срок действия пароля истёк: придумайте новый, и можно работать.", "Your password has expired: choose a new one, then you can work.")) }
        } @else if signed.me.password_due {
            p.note { (l.t("Пароль задал администратор: придумайте свой, и можно работать.", "An administrator gave you this password: choose your own, then you can work.")) }
        } @else if signed.me.second_factor_due {
            p.note { (l.t("Для вашей роли при входе нужен ещё и код: подключите приложение, которое его показывает.", "Your role needs a second factor: set up an authenticator.")) }
        }
        section {
            h2 { (l.t("Пароль", "Password")) }
            @if expires.is_some() && !signed.me.password_due { p { (l.t("Действует до ", "Valid until ")) (time::moment(expires, offset)) } }
            form method="post" action="/account/password" {
                (request())
                input type="text" name="name" value=(signed.me.id) autocomplete="username" hidden;
                (field(Field { name: "old", label: l.t("Нынешний пароль", "Current password"), kind: "password", autocomplete: "current-password", required: true, ..Field::default() }))
                (field(Field { name: "new", label: l.t("Новый пароль", "New password"), kind: "password", autocomplete: "new-password", required: true, hint: l.t("Не короче 10 знаков. Лучше всего — несколько несвязанных слов", "At least 10 characters. Several unrelated words are best"), ..Field::default() }))
                (field(Field { name: "again", label: l.t("Новый пароль ещё раз", "New password again"), kind: "password", autocomplete: "new-password", required: true, ..Field::default() }))
                button { (l.t("Сменить пароль", "Change the password")) }
            }
        }
        @if !signed.me.password_due {
            section {
                h2 { (l.t("Код при входе", "Second factor")) }
                p {
                    @if signed.me.second_factor { (l.t("Подключён: при входе нужен код.", "Set up: signing in needs a code.")) }
                    @else { (l.t("Не подключён.", "Not set up.")) }
                }
                a.button href="/account/second-factor" { @if signed.me.second_factor { (l.t("Подключить другой телефон", "Use another telephone")) } @else { (l.t("Подключить", "Set up")) } }
            }
            (super::esia::section(&signed))
        }
        (super::sign_in::language_switch(l, "/account"))
    };
    page::full(&signed, l.t("Учётная запись", "Account"), content)
}

#[derive(Deserialize)]
struct Password {
    request: String,
    old: String,
    new: String,
    again: String,
}

async fn password(signed: SignedIn, Form(form): Form<Password>) -> PageResult {
    let l = signed.l;
    if form.new != form.again {
        let message = l.t("Новый пароль введён по-разному", "The new passwords differ");
        return Err(PageError::new(l, message).with_field("again", message));
    }
    if form.new.chars().count() < 10 {
        let message = l.t("Пароль короче 10 знаков", "The password is shorter than 10 characters");
        return Err(PageError::new(l, message).with_field("new", message));
    }
    let call = v1::SetPasswordRequest {
        meta: forms::meta(&form.request, 0),
        old_password: form.old,
        new_password: form.new,
    };
    signed
        .call(call)
        .await
        .map_err(|error| wrong_password(&signed, at_field(error, "new_password", "new"), "old"))?;
    Ok(Redirect::to(if signed.me.second_factor_due { "/account/second-factor" } else { "/" }).into_response())
}

/// Shows the refusal of the request's field `path` at the form's field `name`.
fn at_field(mut error: PageError, path: &str, name: &str) -> PageError {
    let Some(message) = error.text.strip_prefix(&format!("{path}: ")) else { return error };
    let message = okno_text::capitalised(message);
    error.text.clone_from(&message);
    error.with_field(name, message)
}

pub fn wrong_password(signed: &SignedIn, mut error: PageError, field: &str) -> PageError {
    if error.is(reason::SIGN_IN_WRONG) {
        let message = signed.l.t("Нынешний пароль не подходит", "The current password is wrong");
        error.text = message.to_owned();
        return error.with_field(field, message);
    }
    explain_refusal(&signed.visit, error)
}

/// Encodes a secret as authenticator apps expect it: base 32 (RFC 4648) without padding.
fn base32(secret: &[u8]) -> String {
    const ALPHABET: &[u8; 32] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
    // Five bytes encode to eight characters. The secret has twenty bytes, so there is no remainder.
    let of_five = |five: &[u8; 5]| {
        let bits = five.iter().fold(0_u64, |bits, byte| bits << 8 | u64::from(*byte));
        (0..8)
            .rev()
            .map(move |place| char::from(ALPHABET[usize::try_from(bits >> (place * 5) & 31).unwrap_or(0)]))
    };
    secret.as_chunks().0.iter().flat_map(of_five).collect()
}

async fn second_factor(signed: SignedIn) -> Html {
    let l = signed.l;
    let secret = forms::random::<20>();
    let codes: Vec<String> = (0..RECOVERY_CODES).map(|_| okno_client::new_code(CODE_CHARACTERS)).collect();
    let text = base32(&secret);
    let name = signed.me.id.as_str();
    let content = html! {
        h1 { (l.t("Код при входе", "Second factor")) }
        ol {
            li { p { (l.t("Откройте на телефоне приложение с кодами и наведите его на картинку.", "Open an authenticator on your telephone and point it at the picture.")) }
                div.qr { (qr_code(l, &format!("otpauth://totp/Okno:{name}?secret={text}&issuer=Okno"))) }
                p { (l.t("Или введите ключ: ", "Or type the key: ")) code { (text) } }
            }
            li {
                p { (l.t("Сохраните запасные коды: каждый один раз заменит телефон.", "Keep the recovery codes: each replaces the telephone once.")) }
                ul.codes { @for code in &codes { li { code { (&code[..5]) "-" (&code[5..]) } } } }
            }
            li {
                form method="post" action="/account/second-factor" {
                    (request())
                    input type="hidden" name="secret" value=(hex::encode(secret));
                    input type="hidden" name="codes" value=(codes.join(" "));
                    (field(Field { name: "code", label: l.t("Код, который показывает приложение", "The code that the authenticator shows"), autocomplete: "one-time-code", digits: true, ..Field::default() }))
                    (field(Field { name: "phone", label: l.t("Или мобильный телефон для кодов по СМС", "Or a mobile number for codes by text message"), hint: l.t("Оставьте код пустым и нажмите «Подключить». Затем впишите код из СМС и нажмите ещё раз", "Leave the code empty and press Set up. Then type the code from the message and press again"), kind: "tel", ..Field::default() }))
                    @if signed.me.second_factor {
                        (field(Field { name: "old_code", label: l.t("Код с прежнего телефона", "The code of the old telephone"), hint: l.t("Или прежний запасной код. Нет ни того, ни другого — попросите у администратора новый пароль", "Or an old recovery code. Without either, ask an administrator for a new password"), required: true, ..Field::default() }))
                    }
                    (field(Field { name: "password", label: l.t("Ваш пароль", "Your password"), kind: "password", autocomplete: "current-password", required: true, ..Field::default() }))
                    button { (l.t("Подключить", "Set up")) }
                }
            }
        }
    };
    page::full(&signed, l.t("Код при входе", "Second factor"), content)
}

fn qr_code(l: Language, text: &str) -> Html {
    match QrCode::new(text) {
        // The SVG renderer emits only numbers and colours, so its output needs no escaping.
        Ok(code) => {
            Html::from_already_escaped(code.render::<svg::Color<'_>>().min_dimensions(200, 200).build())
        }
        Err(_) => {
            html! { (l.t("Картинка не получилась, введите ключ.", "There is no picture: type the key.")) }
        }
    }
}

#[derive(Deserialize)]
struct SecondFactor {
    request: String,
    secret: String,
    codes: String,
    code: String,
    password: String,
    #[serde(default)]
    old_code: String,
    #[serde(default)]
    phone: String,
}

async fn set_second_factor(signed: SignedIn, Form(form): Form<SecondFactor>) -> PageResult {
    let call = v1::SetSecondFactorRequest {
        meta: forms::meta(&form.request, 0),
        password: form.password,
        secret: hex::decode(&form.secret).unwrap_or_default().into(),
        code: form.code,
        recovery_codes: form.codes.split(' ').map(str::to_owned).collect(),
        old_code: form.old_code,
        phone: form.phone.clone(),
    };
    signed.call(call).await.map_err(|error| match error.details.contains_key("code") {
        true => {
            let message = signed.l.t(
                "Код не подходит: введите тот, что приложение показывает сейчас, или код из СМС",
                "The code is wrong: type the one that the authenticator shows now, or that of the text message",
            );
            PageError::new(signed.l, message).with_field("code", message)
        }
        false if error.is(reason::SECOND_FACTOR_NEEDED) && !form.phone.trim().is_empty() => {
            let message = error.text.clone();
            error.with_field("code", message)
        }
        false if error.is(reason::SECOND_FACTOR_NEEDED) => {
            let message = signed.l.t("Введите код с прежнего телефона", "Type the code of the old telephone");
            PageError::new(signed.l, message).with_field("old_code", message)
        }
        false => wrong_password(&signed, at_field(at_field(error, "phone", "phone"), "old_code", "old_code"), "password"),
    })?;
    Ok(page::saved("/account").into_response())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_written_as_authenticators_read_them() {
        // Test vectors (see RFC 4648, section 10) of lengths that need no padding.
        assert_eq!(base32(b"fooba"), "MZXW6YTB");
        assert_eq!(base32(b"12345678901234567890"), "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ");
    }
}
