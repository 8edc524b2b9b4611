//! Fills a person's fields from the machine-readable lines of a passport, and the name of an issuer from its code.
//!
//! The lines go into the field of the document's number, where a keyboard-style reader types them. Names have no check digit, so
//! the officer confirms them.

use super::{
    draft::Reception,
    people::{self, REPRESENTATIVE},
    visits,
};
use crate::{prelude::*, screens::cases::find::Area};
use jiff::ToSpan;
use okno_application::{
    countries,
    mrz::{self, Kind},
    typed::{self, PASSPORT_YEARS},
};

/// Returns the name of the office with this code, or an empty text if it is unknown or the cluster is out of reach.
async fn issuer_name(signed: &SignedIn, code: &str, issued_on: String) -> String {
    let Some(code) = typed::issuer_code(code).filter(|_| !signed.visit.is_offline()) else {
        return String::new();
    };
    signed
        .call(v1::FindIssuerRequest { read: None, code, issued_on })
        .await
        .map(|found| found.name)
        .unwrap_or_default()
}

/// `POST /reception/issuer`: returns the issuer's name for the script to fill in.
pub async fn issuer(signed: SignedIn, Form(query): Form<Fields>) -> PageResult<Html> {
    let (field, code) = query.iter().next().unwrap_or_default();
    let name = issuer_name(&signed, code, String::new()).await;
    Ok(
        html! { @if !name.is_empty() { input type="hidden" value=(name) data-fill=(field.replace("issuer_code", "issued_by")); } },
    )
}

/// What a passport's lines give, without a prefix.
struct Reading {
    /// The fields that replace whatever was typed.
    read: Fields,
    /// The fields from earlier cases, which fill empty inputs.
    known: Fields,
    truncated: bool,
    /// The last day of a passport that has expired.
    expired: Option<jiff::civil::Date>,
}

/// Reads the lines. A failed check is an error of the field `name`.
async fn read(signed: &SignedIn, name: &str, lines: &str) -> PageResult<Reading> {
    let (l, today) = (signed.l, time::today(signed.office()?.utc_offset_minutes));
    let passport = mrz::read(lines).map_err(|fault| {
        let (russian, english) = fault.message();
        PageError::new(l, "").with_field(name, l.t(russian, english))
    })?;
    let is_internal = passport.kind == Kind::Internal;
    let date =
        |text: &str, latest| typed::date_until(text, latest).map(|day| day.to_string()).unwrap_or_default();
    let born =
        date(&passport.born, if is_internal { today.saturating_sub(PASSPORT_YEARS.years()) } else { today });
    let issued_on = date(&passport.issued_on, today);
    let (kind, document_kind) = match passport.kind {
        Kind::Internal => ("person", "passport"),
        Kind::RussianInternational => ("person", "international_passport"),
        Kind::Foreign => ("foreign_person", "foreign_passport"),
    };
    let mut read = Fields::from_iter([
        ("kind", kind),
        ("document_kind", document_kind),
        ("document", &passport.number),
        ("birth_date", &time::day(&born)),
        ("sex", passport.sex),
        ("issued_on", &time::day(&issued_on)),
        ("issuer_code", &passport.issuer_code),
        (
            "citizenship",
            if passport.kind == Kind::Foreign { countries::name(&passport.nationality) } else { "" },
        ),
    ]);
    // The Latin spelling of a Russian name cannot be turned back.
    if passport.kind != Kind::RussianInternational {
        people::NAME.into_iter().zip(passport.names).for_each(|(name, text)| read.set(name, text));
        read.set("names_read", "1");
    }
    if name.starts_with(REPRESENTATIVE) {
        read.retain(|name, _| !["kind", "birth_date", "sex", "citizenship"].contains(&name));
    }
    let mut known = visits::known(signed, Area::Office, "document", &passport.number)
        .await?
        .map(|known| known.fields)
        .unwrap_or_default();
    if !known.has("issued_by") {
        known.set("issued_by", issuer_name(signed, &passport.issuer_code, issued_on).await);
    }
    known.retain(|name, text| !read.has(name) && !text.is_empty());
    let expired =
        typed::date_until(&passport.expires_on, today.saturating_add(50.years())).filter(|day| *day < today);
    Ok(Reading { read, known, truncated: passport.truncated, expired })
}

fn expiry(l: Language, day: jiff::civil::Date) -> String {
    format!(
        "{} {}.",
        l.t("Срок действия паспорта истёк", "The passport expired on"),
        day.strftime("%d.%m.%Y")
    )
}

/// Returns what the script fills in for the lines in the field `name`.
pub async fn fragment(signed: &SignedIn, name: &str, lines: &str) -> PageResult {
    let (l, prefix) = (signed.l, name.trim_end_matches("document"));
    let Reading { read, known, truncated, expired } = match read(signed, name, lines).await {
        Err(error) if error.fields.contains_key(name) => {
            return Ok(note(l, false, &error.fields[name]).into_response());
        }
        reading => reading?,
    };
    let content = html! {
        @if let Some(day) = expired { (note(l, false, &expiry(l, day))) }
        @if truncated { (note(l, false, l.t("Имя не поместилось в строку паспорта: допишите его.", "The name did not fit into the passport's line: complete it."))) }
        @for (name, text) in read.under(prefix).iter() { input type="hidden" value=(text) data-fill=(name) data-over; }
        @for (name, text) in known.under(prefix).iter() { input type="hidden" value=(text) data-fill=(name); }
    };
    Ok(content.into_response())
}

/// Replaces lines that were submitted before the script had read them. Returns true if there were any.
pub async fn replace_lines(reception: &Reception, fields: &mut Fields) -> PageResult<bool> {
    let mut found = false;
    for prefix in ["", REPRESENTATIVE] {
        let name = format!("{prefix}document");
        if mrz::is_zone(fields.get(&name)) {
            let Reading { read, mut known, expired, .. } =
                read(&reception.signed, &name, fields.get(&name)).await?;
            fields.set(format!("{prefix}expired_on"), expired.map(|day| day.to_string()).unwrap_or_default());
            known.retain(|name, _| fields.get(&format!("{prefix}{name}")).is_empty());
            for (name, text) in read.iter().chain(known.iter()).chain([("names_checked", "")]) {
                fields.set(format!("{prefix}{name}"), text);
            }
            found = true;
        }
    }
    Ok(found)
}

/// Renders the box with which the officer confirms the names. It is shown once a passport has been read.
pub fn confirmation(l: Language, fields: &Fields, prefix: &str) -> Html {
    let (read, checked) = (format!("{prefix}names_read"), format!("{prefix}names_checked"));
    let expired = format!("{prefix}expired_on");
    html! {
        input type="hidden" name=(read) value=(fields.get(&read));
        input type="hidden" name=(checked) value="";
        input type="hidden" name=(expired) value="";
        @if let Ok(day) = fields.get(&expired).parse() { (note(l, false, &expiry(l, day))) }
        label.one.note data-when=(read) data-equals=r#"["1"]"# hidden[!fields.has(&read)] {
            input type="checkbox" name=(checked) value="1" checked[fields.has(&checked)] data-confirm=(prefix);
            (l.t("Паспорт прочитан. Фамилия, имя, отчество и пол сверены с его страницей", "The passport was read. The names and the sex agree with its page")) " " kbd { "Enter" }
        }
    }
}
