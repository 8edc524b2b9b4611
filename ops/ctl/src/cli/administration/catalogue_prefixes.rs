//! Checks how a catalogue load would change ticket prefixes. A window that is restricted to certain prefixes
//! calls no others, so visitors whose service gets a new prefix could wait forever.

use crate::cli::{Failure, Session, lookalike};
use okno_client::{
    catalogue::records,
    letters::{Letters, Of, letters, uncalled},
    v1::{
        CatalogueFile, GetOfficeRequest, GetQueueSettingsRequest, ListOfficesRequest, Service, ServiceGroup,
        Window,
    },
};
use serde_json::{Value, json};

/// A mismatch between an office's ticket prefixes and the prefixes that its windows serve.
#[derive(Debug, PartialEq)]
pub struct PrefixMismatch {
    office: String,
    /// The prefixes whose tickets no window calls.
    uncalled: Vec<String>,
    /// The prefixes that windows are restricted to but that no service uses any more.
    idle: Vec<String>,
    /// True if this load introduces the mismatch.
    pub is_new: bool,
}

/// Predicts the list of services after loading `files`. Unparsable files are skipped, because the cluster
/// reports their errors.
pub fn after(now: &[Service], files: &[CatalogueFile]) -> Vec<Service> {
    let mut then = now.to_vec();
    for (kind, record) in files.iter().flat_map(|file| records(&file.text).unwrap_or_default()) {
        if kind != "service" {
            continue;
        }
        let text = |key: &str| record.get(key).and_then(toml::Value::as_str).unwrap_or_default();
        let service = Service {
            code: text("code").to_owned(),
            ticket_group: lookalike::normalize(text("group")),
            active: record.get("active").and_then(toml::Value::as_bool).unwrap_or(true),
            ..Service::default()
        };
        then.retain(|known| known.code != service.code);
        then.push(service);
    }
    then
}

/// Returns the offices whose windows would not match the ticket prefixes of the services in `then`.
pub async fn mismatches(
    session: &Session,
    now: &[Service],
    then: &[Service],
) -> Result<Vec<PrefixMismatch>, Failure> {
    let request = ListOfficesRequest { read: session.read(), ..ListOfficesRequest::default() };
    let offices = session.list(request).await?.offices;
    let mut found = Vec::new();
    for code in offices.into_iter().map(|office| office.code) {
        let request = GetOfficeRequest { read: session.read(), code: code.clone() };
        let windows = session.call(request).await?.windows;
        if windows.iter().all(|window| window.ticket_groups.is_empty()) {
            continue;
        }
        let request = GetQueueSettingsRequest {
            read: session.read(),
            office: code.clone(),
            ..GetQueueSettingsRequest::default()
        };
        let groups = session.call(request).await?.settings.unwrap_or_default().groups;
        found.extend(mismatch(code, &groups, &windows, now, then));
    }
    Ok(found)
}

fn mismatch(
    office: String,
    groups: &[ServiceGroup],
    windows: &[Window],
    now: &[Service],
    then: &[Service],
) -> Option<PrefixMismatch> {
    let (before, after) = (letters(groups, now), letters(groups, then));
    let has_services = |letters: &Letters<'_>, letter: &str| {
        letters.get(letter).is_some_and(|of| of.iter().any(|of| !matches!(of, Of::Purpose(_))))
    };
    let mut idle: Vec<String> = windows.iter().flat_map(|window| window.ticket_groups.clone()).collect();
    idle.retain(|letter| has_services(&before, letter) && !has_services(&after, letter));
    idle.sort();
    idle.dedup();
    let (uncalled_before, uncalled) = (uncalled(&before, windows), uncalled(&after, windows));
    let is_new = !idle.is_empty() || uncalled.iter().any(|letter| !uncalled_before.contains(letter));
    let uncalled: Vec<String> = uncalled.into_iter().map(str::to_owned).collect();
    (is_new || !uncalled.is_empty()).then_some(PrefixMismatch { office, uncalled, idle, is_new })
}

/// Formats the mismatches for display, one line per office.
pub fn to_text(mismatches: &[PrefixMismatch]) -> String {
    let line = |mismatch: &PrefixMismatch| {
        let PrefixMismatch { office, uncalled, idle, .. } = mismatch;
        let uncalled =
            (!uncalled.is_empty()).then(|| format!("no window calls tickets of {}", uncalled.join(", ")));
        let idle = (!idle.is_empty())
            .then(|| format!("windows name {}, which no service has any more", idle.join(", ")));
        let problems: Vec<String> = uncalled.into_iter().chain(idle).collect();
        format!("  {office}: {}", problems.join("; "))
    };
    let mut lines: Vec<String> = mismatches.iter().map(line).collect();
    lines.push("What a window calls: oknoctl directory window put OFFICE NUMBER --groups А,Б".to_owned());
    lines.join("\n")
}

pub fn as_json(mismatches: &[PrefixMismatch]) -> Vec<Value> {
    let one = |mismatch: &PrefixMismatch| json!({"office": mismatch.office, "uncalled": mismatch.uncalled, "without_service": mismatch.idle});
    mismatches.iter().map(one).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_load_that_changes_ticket_prefixes_lists_affected_offices() {
        let service =
            |code: &str, group: &str| format!("[[service]]\ncode = \"{code}\"\ngroup = \"{group}\"\n");
        let file = |text: String| CatalogueFile { path: "services/a.toml".into(), text };
        let now = after(&[], &[file(service("mvd.passport", "П") + &service("fns.inn", "Н"))]);
        // A Latin look-alike letter is read as the Cyrillic one.
        let then = after(&now, &[file(service("mvd.passport", "M"))]);
        let window = |letters: &[&str]| Window {
            ticket_groups: letters.iter().map(|letter| (*letter).to_owned()).collect(),
            ..Window::default()
        };
        let misfit = |windows: &[Window], then: &[Service]| mismatch("c1".into(), &[], windows, &now, then);

        let own = [window(&["П", "Н"]), window(&["У", "Р", "С"])];
        let hit = misfit(&own, &then).expect("nobody would call М");
        assert_eq!((hit.uncalled.clone(), hit.idle.clone()), (vec!["М".to_owned()], vec!["П".to_owned()]));
        assert!(hit.is_new);
        let told = to_text(&[hit]);
        assert!(told.contains("c1: no window calls tickets of М; windows name П"), "{told}");
        assert_eq!(misfit(&own, &now), None);

        let unserved = misfit(&[window(&["Н"])], &now).expect("П has no window");
        assert!(!unserved.is_new, "it was so before");
        assert_eq!(misfit(&[window(&["Н"]), window(&[])], &then), None, "one window calls everybody");
    }
}
