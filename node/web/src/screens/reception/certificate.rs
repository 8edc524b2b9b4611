//! Fills a party's fields from the applicant's qualified certificate (R-C20), or from a machine-readable power of attorney.

use super::{
    draft::Reception,
    parties,
    people::{NAME, REPRESENTATIVE},
};
use crate::{
    prelude::*,
    screens::{
        files::{self, UploadForm},
        signing,
    },
};
use okno_application::typed;
use sha2::{Digest, Sha256};

/// The draft's fields with the text that the applicant must sign, and the second at which it expires.
const CHALLENGE: [&str; 2] = ["challenge", "challenge_until"];
const CHALLENGE_SECONDS: i64 = 600;
/// A party's field that says which people a checked power of attorney names.
pub const POWER_FOR: &str = "power_for";

fn people_of_power(party: &Fields) -> String {
    let principal = match super::people::kind(party) {
        "legal_entity" => ["inn", "inn"],
        "sole_trader" => ["ogrnip", "last_name"],
        _ => ["snils", "last_name"],
    };
    let names =
        ["rep_snils", "rep_last_name", "rep_first_name", "rep_poa_number"].into_iter().chain(principal);
    hex::encode(Sha256::digest(String::from_iter(
        names.map(|name| okno_text::fold(&typed::digits(party.get(name)))),
    )))
}

/// Returns true if a party claims the checked power of attorney for people whom it does not name.
pub fn is_power_misplaced(party: &Fields) -> bool {
    party.get("rep_poa_certified_by").starts_with("МЧД")
        && !["", &people_of_power(party)].contains(&party.get(POWER_FOR))
}

#[derive(Deserialize, Default)]
#[serde(default)]
pub struct Party {
    party: String,
}

pub async fn show(mut reception: Reception, Query(query): Query<Party>) -> PageResult<Html> {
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
    let hidden = hidden(&reception, n);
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

/// Renders who has signed, and what was not checked.
fn verdict(l: crate::ui::Language, found: &v1::ReadSignedResponse) -> Html {
    let signer = found.signer.clone().unwrap_or_default();
    let name = signer.name.unwrap_or_default();
    html! {
        p #signer {
            (l.t("Подписал(а): ", "Signed by: ")) b { (name.last_name) " " (name.first_name) " " (name.middle_name) }
            @if !signer.organisation_inn.is_empty() {
                ", " (signer.organisation) ", "
                @if signer.post.is_empty() { (l.t("должность в сертификате не указана", "the certificate names no post")) } @else { b { (signer.post) } }
            }
        }
        @for text in &found.unchecked { (note(l, false, text)) }
    }
}

/// Renders the verdict, and asks in which capacity the holder of an organisation's certificate has come.
fn confirm(reception: &Reception, n: usize, found: &v1::ReadSignedResponse, signature: &str) -> Html {
    let l = reception.l;
    let title = l.t("Подпись верна", "The signature is valid");
    let content = html! {
        h1 { (title) }
        (verdict(l, found))
        form.panel #capacity method="post" action="/files/reception/certificate" enctype="multipart/form-data" {
            (request()) (hidden(reception, n))
            input type="hidden" name="signed" value=(signature);
            @if found.signer.as_ref().is_some_and(|one| !one.organisation_inn.is_empty()) {
                h2 { (l.t("В каком качестве обращается посетитель?", "In which capacity does the visitor apply?")) }
                button.second name="capacity" value="own" { (l.t("От своего имени", "For themselves")) } " "
                button.second name="capacity" value="representative" { (l.t("Представитель организации", "The organisation's representative")) } " "
                button.second name="capacity" value="certified" { (l.t("Руководитель организации", "The organisation's head")) }
            } @else {
                button name="capacity" value="certified" { (l.t("Заполнить", "Fill in")) }
            }
        }
    };
    page::full(&reception.signed, title, content)
}

fn hidden(reception: &Reception, n: usize) -> Html {
    html! {
        input type="hidden" name="of" value=(reception.name);
        input type="hidden" name="base" value=(reception.base());
        input type="hidden" name="party" value=(n);
    }
}

pub async fn read(form: UploadForm) -> PageResult {
    let (l, signature) = (form.signed.l, signing::uploaded_signature(&form));
    let files = ["power", "power_signature"].map(|name| form.files(name).first().cloned());
    let [power, power_signature] =
        ["power", "power_signature"].map(|name| form.files(name).first().map(|file| file.id.clone()));
    let [of, base, position, turn, capacity, earlier] =
        ["of", "base", "party", "request", "capacity", "signed"].map(|name| form.text(name).to_owned());
    let mut reception = Reception::open(form.signed, of).await?;
    reception.check_base(&base)?;
    let n = parties::position(&reception.fields, &position);
    let mut present = parties::all(&reception.fields).get(n).cloned().unwrap_or_default();
    let request = match (power, power_signature) {
        (Some(power_of_attorney), Some(signature)) => {
            v1::ReadSignedRequest { signature, power_of_attorney, ..Default::default() }
        }
        (None, None) => {
            let [text, until] = CHALLENGE.map(|name| reception.fields.get(name).to_owned());
            if until.parse().is_ok_and(|until: i64| jiff::Timestamp::now().as_second() <= until) {
                let signature = if earlier.is_empty() { signature?.id } else { earlier };
                v1::ReadSignedRequest { signature, text, ..Default::default() }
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
    let found = reception.signed.call(request.clone()).await?;
    let (signer, digits) = (found.signer.clone().unwrap_or_default(), |text: &str| {
        text.replace(|letter: char| !letter.is_ascii_digit(), "")
    });
    let own = digits(present.get(&format!("{REPRESENTATIVE}snils")));
    let (mut fields, mut moved) = (party(&signer), Fields::default());
    if let Some(power) = &found.power_of_attorney {
        let fitting =
            Vec::from_iter(found.representatives.iter().filter(|one| own.is_empty() || one.snils == own));
        let [visitor] = fitting[..] else {
            let russian = "Посетитель не назван в доверенности, или представителей в ней несколько. Впишите СНИЛС представителя и повторите";
            return Err(PageError::new(l, l.t(russian, "It does not name the visitor, or it names several people. Enter the representative's SNILS and try again")));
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
    } else if capacity == "own" {
        fields = party(&v1::SignedPerson {
            organisation_inn: String::new(),
            ogrnip: String::new(),
            ..signer.clone()
        });
    } else if capacity == "representative" {
        // What was typed for a citizen is the visitor's, and must not become the organisation's or its head's.
        if super::people::kind(&present) != "legal_entity" {
            for field in okno_application::party::fields().filter(|field| present.has(field.input)) {
                moved.set(field.input, "");
                let theirs = format!("{REPRESENTATIVE}{}", field.input);
                if !present.has(&theirs) {
                    moved.set(theirs, present.get(field.input));
                }
            }
            present.merge(moved.clone());
        }
        fields.retain(|name, _| name != "snils" && !NAME.contains(&name));
        fields.merge(named(&signer).under(REPRESENTATIVE));
    }
    if found.power_of_attorney.is_none() && capacity.is_empty() && !found.unchecked.is_empty() {
        return Ok(confirm(&reception, n, &found, &request.signature).into_response());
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
                "This service is not for such an applicant. A company needs a certificate with its INN",
            ),
        ));
    }
    // A name replaces the whole name, so that no other person's patronymic stays.
    for prefix in ["", REPRESENTATIVE] {
        let [last, _, middle] = NAME.map(|name| format!("{prefix}{name}"));
        // The same person's patronymic stays if the signature omits it.
        if fields.has(&last)
            && !fields.has(&middle)
            && okno_text::fold(fields.get(&last)) != okno_text::fold(present.get(&last))
        {
            fields.set(middle, "");
        }
    }
    // A passport that was typed for one person must not stay beside another's name.
    if ["snils", "inn", "rep_snils"]
        .iter()
        .any(|name| present.has(name) && fields.has(name) && digits(present.get(name)) != fields.get(name))
    {
        return Err(PageError::new(
            l,
            l.t(
                "Это подпись другого человека: СНИЛС или ИНН не совпадает с уже вписанным",
                "This is somebody else's signature: the SNILS or INN differs from the one entered",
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
    if found.power_of_attorney.is_some() {
        fields.set(POWER_FOR, people_of_power(&fields));
    }
    let mut changes = Fields::default();
    if let [Some(file), Some(signature)] = files {
        changes = super::scans::add_power(&reception, file, signature).await?;
    }
    // An empty text removes a field.
    for (name, text) in moved
        .under(&parties::prefix(n))
        .iter()
        .chain(fields.under(&parties::prefix(n)).iter())
        .chain(CHALLENGE.map(|name| (name, "")))
    {
        changes.set(name, text);
    }
    reception.save(&base, &turn, changes).await?;
    let Some(power) = &found.power_of_attorney else { return Ok(reception.redirect_to_party(n)) };
    let title = l.t(
        "Доверенность прочитана, подпись верна",
        "The power of attorney is read, and its signature is valid",
    );
    let content = html! {
        h1 { (title) }
        p #power { "№ " (power.number) ", " (time::day(&power.issued_on)) " – " (time::day(&power.valid_until)) }
        (verdict(l, &found))
        h2 { (l.t("Полномочия", "Powers")) }
        ul #powers lang="ru" { @for power in &found.powers { li { (power) } } }
        p { a.button href=(reception.party_path(n)) { (l.t("Дальше", "Next")) } }
    };
    Ok(page::full(&reception.signed, title, content).into_response())
}
