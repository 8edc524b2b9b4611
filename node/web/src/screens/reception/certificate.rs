//! Fills a party's fields from the applicant's qualified certificate (R-C20), or from a machine-readable power of attorney.

use super::{
    draft::{Fields, Reception},
    parties,
    people::{NAME, REPRESENTATIVE},
};
use crate::{
    error::{PageError, PageResult},
    forms,
    screens::{
        files::{self, UploadForm},
        signing,
    },
    ui::{
        page,
        parts::{note, request},
        time,
    },
};
use axum::{extract::Query, response::IntoResponse};
use maud::{Markup, html};
use okno_client::v1;
use serde::Deserialize;
use sha2::{Digest, Sha256};

/// The draft's fields with the text that the applicant must sign, and the second at which it expires.
const CHALLENGE: [&str; 2] = ["challenge", "challenge_until"];
const CHALLENGE_SECONDS: i64 = 600;

#[derive(Deserialize, Default)]
#[serde(default)]
pub struct Party {
    party: String,
}

pub async fn show(mut reception: Reception, Query(query): Query<Party>) -> PageResult<Markup> {
    let (l, n, now) =
        (reception.l, parties::position(&reception.fields, &query.party), jiff::Timestamp::now());
    let text = format!(
        "Подтверждаю своё обращение в МФЦ. Офис: {}. Окно: {}. Время: {now:.0}. Одноразовый код: {}",
        reception.office.name,
        reception.signed.window(),
        hex::encode(forms::random::<16>())
    );
    reception
        .record([
            (CHALLENGE[0], text.clone()),
            (CHALLENGE[1], (now.as_second() + CHALLENGE_SECONDS).to_string()),
        ])
        .await?;
    let hidden = html! { input type="hidden" name="of" value=(reception.name); input type="hidden" name="base" value=(reception.base()); input type="hidden" name="party" value=(n); };
    let title = l.t("Электронная подпись заявителя", "The applicant's electronic signature");
    let content = html! {
        h1 { (title) }
        section.panel {
            h2 { (l.t("Посетитель подписывает этот текст своим ключом", "The visitor signs this text with their own key")) }
            pre #statement lang="ru" { (text) }
            p { (l.t("Файл для подписи: ", "The file to sign: ")) a #to-sign href=(signing::embedded(&text)) download="обращение.txt" { "обращение.txt" } }
            (signing::form(l, "sign", "/files/reception/certificate", &hex::encode(Sha256::digest(&text)), l.t("Проверить и заполнить", "Verify and fill in"), hidden.clone()))
        }
        form.panel #attorney method="post" action="/files/reception/certificate" enctype="multipart/form-data" {
            h2 { (l.t("Машиночитаемая доверенность", "A machine-readable power of attorney")) }
            (request()) (hidden)
            (files::field("power", l.t("Доверенность (.xml)", "The power of attorney (.xml)"), ".xml", false))
            (files::field("power_signature", l.t("Подпись доверителя", "The principal's signature"), files::SIGNATURES, false))
            button.second { (l.t("Проверить доверенность", "Verify the power of attorney")) }
        }
        p { a href=(reception.party_path(n)) { (l.t("Вернуться без изменений", "Go back without a change")) } }
    };
    Ok(page::full(&reception.signed, title, content))
}

fn named(person: &v1::SignedPerson) -> Fields {
    let v1::PersonName { last_name, first_name, middle_name } = person.name.clone().unwrap_or_default();
    Fields::from_iter(
        NAME.into_iter().zip([last_name, first_name, middle_name]).chain([("snils", person.snils.clone())]),
    )
}

/// Returns the fields of the party that a person is or heads.
fn party(person: &v1::SignedPerson) -> Fields {
    let mut fields = named(person);
    fields.merge(match person {
        one if !one.organisation_inn.is_empty() => Fields::from_iter([
            ("kind", "legal_entity"),
            ("organisation", &one.organisation),
            ("inn", &one.organisation_inn),
            ("ogrn", &one.ogrn),
            ("kpp", &one.kpp),
        ]),
        one if !one.ogrnip.is_empty() => {
            Fields::from_iter([("kind", "sole_trader"), ("inn", &one.inn), ("ogrnip", &one.ogrnip)])
        }
        one => Fields::from_iter([("kind", "person"), ("inn", &one.inn)]),
    });
    fields
}

pub async fn read(form: UploadForm) -> PageResult {
    let (l, signature) = (form.signed.l, signing::uploaded_signature(&form));
    let [power, power_signature] =
        ["power", "power_signature"].map(|name| form.files(name).first().map(|file| file.id.clone()));
    let [of, base, position, turn] =
        ["of", "base", "party", "request"].map(|name| form.text(name).to_owned());
    let mut reception = Reception::open(form.signed, of).await?;
    reception.check_base(&base)?;
    let n = parties::position(&reception.fields, &position);
    let present = parties::all(&reception.fields).get(n).cloned().unwrap_or_default();
    let request = match (power, power_signature) {
        (Some(power_of_attorney), Some(signature)) => {
            v1::ReadSignedRequest { signature, power_of_attorney, ..Default::default() }
        }
        (None, None) => {
            let [text, until] = CHALLENGE.map(|name| reception.fields.get(name).to_owned());
            if until.parse().is_ok_and(|until: i64| jiff::Timestamp::now().as_second() <= until) {
                v1::ReadSignedRequest { signature: signature?.id, text, ..Default::default() }
            } else {
                return Err(PageError::new(
                    l,
                    l.t(
                        "Этот текст уже использован или устарел. Обновите страницу",
                        "This text was used or has expired. Reload the page",
                    ),
                ));
            }
        }
        _ => {
            return Err(PageError::new(
                l,
                l.t(
                    "Выберите оба файла: доверенность и её подпись",
                    "Choose both files: the power of attorney and its signature",
                ),
            ));
        }
    };
    let found = reception.signed.call(request).await?;
    let (signer, digits) = (found.signer.clone().unwrap_or_default(), |text: &str| {
        text.replace(|letter: char| !letter.is_ascii_digit(), "")
    });
    let own = digits(present.get(&format!("{REPRESENTATIVE}snils")));
    let mut fields = party(&signer);
    if let Some(power) = &found.power_of_attorney {
        let fitting =
            Vec::from_iter(found.representatives.iter().filter(|one| own.is_empty() || one.snils == own));
        let [visitor] = fitting[..] else {
            let russian = "Посетитель не назван в доверенности, или представителей в ней несколько. Впишите СНИЛС представителя и повторите";
            return Err(PageError::new(l, l.t(russian, "It does not name the visitor, or it names several people. Enter the representative's СНИЛС and try again")));
        };
        let mut his = named(visitor);
        his.merge(Fields::from_iter([
            ("poa_number", power.number.clone()),
            ("poa_issued_on", time::day(&power.issued_on)),
            ("poa_valid_until", time::day(&power.valid_until)),
            ("poa_certified_by", power.certified_by.clone()),
        ]));
        fields.merge(his.under(REPRESENTATIVE));
    } else if own == signer.snils {
        fields = named(&signer).under(REPRESENTATIVE);
    }
    if !super::service::is_eligible(&super::service::chosen(&reception).await?, super::people::kind(&fields))
        && fields.has("kind")
    {
        let russian =
            "Этой услугой такой заявитель пользоваться не может. Для организации нужен сертификат с её ИНН";
        return Err(PageError::new(
            l,
            l.t(
                russian,
                "This service is not for such an applicant. A company needs a certificate with its ИНН",
            ),
        ));
    }
    // A name replaces the whole name, so that no other person's patronymic stays.
    fields.retain(|name, text| !text.is_empty() || name.ends_with("middle_name"));
    // A passport that was typed for one person must not stay beside another's name.
    if ["snils", "inn"]
        .iter()
        .any(|name| present.has(name) && fields.has(name) && digits(present.get(name)) != fields.get(name))
    {
        return Err(PageError::new(
            l,
            l.t(
                "Это подпись другого человека: СНИЛС или ИНН не совпадает с уже вписанным",
                "This is somebody else's signature: the СНИЛС or ИНН differs from the one entered",
            ),
        ));
    }
    for prefix in ["", REPRESENTATIVE] {
        let (typed, signed) = (present.within(prefix), fields.within(prefix));
        let agrees = |name: &str| {
            typed.get(name).to_lowercase().replace('ё', "е")
                == signed.get(name).to_lowercase().replace('ё', "е")
        };
        let is_named = typed.has("snils") && signed.has("snils") || NAME[..2].iter().all(|name| agrees(name));
        // A principal is absent, so a document without a name is not theirs.
        let is_taken = NAME[..2].iter().any(|name| typed.has(name) && !agrees(name))
            || prefix.is_empty()
                && found.power_of_attorney.is_some()
                && (typed.has("document") || typed.has("birth_date"));
        if signed.has("last_name") && is_taken && !is_named {
            return Err(PageError::new(l, l.t("В форме уже есть сведения, которые могут относиться к другому человеку. Сотрите их и повторите. Паспорт посетителя с доверенностью вписывают в поля представителя", "The form has details that may be somebody else's. Clear them and try again. An attorney's passport belongs in the representative's fields")));
        }
    }
    let mut changes = fields.under(&parties::prefix(n));
    changes.merge(Fields::from_iter(CHALLENGE.map(|name| (name, ""))));
    reception.save(&base, &turn, changes).await?;
    let Some(power) = &found.power_of_attorney else { return Ok(reception.redirect_to_party(n)) };
    let title = l.t(
        "Доверенность прочитана, подпись верна",
        "The power of attorney is read, and its signature is valid",
    );
    let content = html! {
        h1 { (title) }
        p #power { "№ " (power.number) ", " (time::day(&power.issued_on)) " – " (time::day(&power.valid_until)) }
        (note(l, false, l.t("Отзыв не проверен. Проверьте его по этому номеру в реестре доверенностей ФНС.", "Its revocation is not checked. Check this number in the tax service's registry.")))
        h2 { (l.t("Полномочия", "Powers")) }
        ul #powers lang="ru" { @for power in &found.powers { li { (power) } } }
        p { a.button href=(reception.party_path(n)) { (l.t("Дальше", "Next")) } }
    };
    Ok(page::full(&reception.signed, title, content).into_response())
}
