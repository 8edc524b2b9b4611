//! `oknoctl privacy show`, `term` and `settings`.

use super::records;
use crate::cli::{Failure, Session, output};
use clap::Args;
use okno_client::v1;

const PAUSED: &str = "after a restore the terms erase nothing: check the holds, then set any term again";

#[derive(Debug, Args)]
pub struct TermArgs {
    /// Kind of record: case, draft (a case that was never accepted), complaint or entry
    kind: String,
    /// A number with a unit (5y, 18m, 90d), forever, or none to remove the term
    term: String,
    /// Code of the service, or of the register for entries; without it, every service that has no term of its own
    #[arg(long = "for", value_name = "CODE", default_value = "")]
    scope: String,
    /// Only show what the term would erase
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Args)]
pub struct SettingsArgs {
    /// Full name of the legal entity that is the operator of personal data
    #[arg(long)]
    name: Option<String>,
    /// Address of the legal entity
    #[arg(long)]
    address: Option<String>,
    /// ИНН of the legal entity
    #[arg(long)]
    inn: Option<String>,
    /// Name and address of whoever processes the data on its behalf
    #[arg(long)]
    processor: Option<String>,
    /// Days for answering one kind of request, such as erasure=10; may be repeated
    #[arg(long, value_name = "KIND=DAYS", value_parser = request_days)]
    request_days: Vec<(String, u32)>,
}

fn request_days(text: &str) -> Result<(String, u32), String> {
    let parsed = text
        .split_once('=')
        .and_then(|(kind, days)| Some((kind.trim().to_lowercase(), days.trim().parse().ok()?)));
    parsed.ok_or_else(|| "expected a kind and a number of days, such as erasure=10".to_owned())
}

pub async fn show(session: &Session) -> Result<(), Failure> {
    let response = session.call(v1::GetPrivacyPolicyRequest { read: session.read() }).await?;
    output::print(session.format, &response, |r| {
        let settings = r.settings.clone().unwrap_or_default();
        let days: Vec<_> =
            settings.request_days.iter().map(|(kind, days)| format!("{kind}={days}")).collect();
        let name =
            if settings.operator_name.is_empty() { "not named".to_owned() } else { settings.operator_name };
        let facts = output::key_values([
            ("operator", name),
            ("address", settings.operator_address),
            ("ИНН", settings.operator_inn),
            ("processor", settings.processor),
            ("PAUSED", if r.paused { PAUSED } else { "" }.to_owned()),
            ("days for requests", days.join(" ")),
        ]);
        if r.terms.is_empty() {
            return format!("{facts}\nno retention term is set, so every record is kept");
        }
        let row = |one: &v1::RetentionTerm| {
            let scope = if one.scope.is_empty() { "all".to_owned() } else { one.scope.clone() };
            [one.kind.clone(), scope, one.term.clone(), one.scope_name.clone()]
        };
        format!("{facts}\n\n{}", output::table(["KIND", "FOR", "TERM", "NAME"], r.terms.iter().map(row)))
    });
    Ok(())
}

fn describe(preview: &v1::PreviewRetentionTermResponse) -> String {
    let term = preview.term.clone().unwrap_or_default();
    let mut lines = vec![match term.term.as_str() {
        "" => "the term is removed".to_owned(),
        _ if preview.short => format!("THE TERM IS UNUSUALLY SHORT: {}", term.term_text),
        _ => format!("term: {}", term.term_text),
    }];
    lines.push(format!(
        "{}{} records would be erased at once and for good, and {} more within 30 days; {} are on hold or blocked",
        if preview.partial { "at least " } else { "" },
        preview.due_now,
        preview.due_soon,
        preview.held,
    ));
    lines.extend((!preview.examples.is_empty()).then(|| records(&preview.examples)));
    lines.join("\n")
}

pub async fn put(session: &Session, args: TermArgs) -> Result<(), Failure> {
    let TermArgs { kind, term, scope, dry_run } = args;
    // An unset shell variable must not remove a term.
    if term.trim().is_empty() {
        return Err(Failure::Usage("the term is empty; `none` removes a term".to_owned()));
    }
    let term = if term.trim().eq_ignore_ascii_case("none") { String::new() } else { term };
    let term = Some(v1::RetentionTerm { kind, scope, term, ..Default::default() });
    let preview =
        session.call(v1::PreviewRetentionTermRequest { read: session.read(), term: term.clone() }).await?;
    if dry_run {
        output::print(session.format, &preview, describe);
        return Ok(());
    }
    if preview.needs_confirmation {
        session.confirm_strictly(&describe(&preview))?;
    }
    let confirmed = preview.needs_confirmation || session.yes;
    let response =
        session.call(v1::PutRetentionTermRequest { meta: session.meta(), term, confirmed }).await?;
    output::print(session.format, &response, |_| {
        match preview.term.as_ref().filter(|term| !term.term.is_empty()) {
            Some(term) => format!("the term is set: {}", term.term_text),
            None => "the term is removed".to_owned(),
        }
    });
    Ok(())
}

pub async fn put_settings(session: &Session, args: SettingsArgs) -> Result<(), Failure> {
    let old = session
        .call(v1::GetPrivacyPolicyRequest { read: session.read() })
        .await?
        .settings
        .unwrap_or_default();
    let settings = v1::PrivacySettings {
        operator_name: args.name.unwrap_or(old.operator_name),
        operator_address: args.address.unwrap_or(old.operator_address),
        operator_inn: args.inn.unwrap_or(old.operator_inn),
        processor: args.processor.unwrap_or(old.processor),
        request_days: old.request_days.into_iter().chain(args.request_days).collect(),
    };
    let request = v1::PutPrivacySettingsRequest { meta: session.meta(), settings: Some(settings) };
    output::print(session.format, &session.call(request).await?, |_| "the settings are saved".to_owned());
    Ok(())
}
