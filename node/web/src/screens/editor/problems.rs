//! Finds what prevents a service from being published, and names and links the field of each problem.

use super::{
    Choices, convert,
    inputs::full_label,
    properties::{Group, SECTIONS, keyed},
    sheet::Sheet,
    tree,
    work::{Work, today},
};
use crate::prelude::*;

/// A problem with the place where it is corrected.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Placed {
    /// The page below the service's address, such as `/edit/terms`.
    pub page: String,
    /// The id of the input on that page, or empty.
    pub input: String,
    pub label: String,
    pub message: String,
}

/// Returns the service as it would be published, with the problems that are found without the cluster.
pub fn definition(work: &Work, choices: &Choices) -> (v1::ServiceDefinition, Vec<v1::ServiceProblem>) {
    let (service, mut problems) =
        convert::to_service(&work.code, work.sheet(), &choices.authorities, today());
    let of_form = form_problems(work.sheet());
    let usable = of_form.is_empty() && !work.form().fields.is_empty();
    let form_json = if usable { work.form().to_json() } else { String::new() };
    problems.extend(of_form);
    (
        v1::ServiceDefinition { service: Some(service), form_json, rules_stated: true, ..Default::default() },
        problems,
    )
}

fn form_problems(sheet: &Sheet) -> Vec<v1::ServiceProblem> {
    let problems = sheet.form.check().into_iter().map(|problem| v1::ServiceProblem {
        service: String::new(),
        field: format!("form.{}", problem.path),
        message: Some(v1::Text { ru: problem.ru, en: problem.en }),
    });
    problems.collect()
}

/// Returns the problems of the application form alone.
pub fn of_form(l: Language, sheet: &Sheet) -> Vec<Placed> {
    place_all(l, sheet, &form_problems(sheet))
}

/// Returns all problems, including those that a dry run in the cluster finds.
pub async fn check(signed: &SignedIn, work: &Work, choices: &Choices) -> PageResult<Vec<Placed>> {
    let (definition, mut problems) = definition(work, choices);
    if signed.has_editions() {
        let meta = forms::meta(&forms::new_id(), 0);
        let request = v1::PublishServicesRequest { meta, services: vec![definition], dry_run: true };
        problems.extend(signed.call(request).await?.problems);
    }
    Ok(place_all(signed.l, work.sheet(), &problems))
}

/// Places the problems. An input keeps only its first problem, because the others usually follow from it.
pub fn place_all(l: Language, sheet: &Sheet, problems: &[v1::ServiceProblem]) -> Vec<Placed> {
    let mut all: Vec<Placed> = Vec::new();
    for problem in problems {
        let message = labels::text(l, problem.message.as_ref()).to_owned();
        let placed = Placed { message, ..place(l, sheet, &problem.field) };
        let repeats = |other: &Placed| {
            !other.input.is_empty() && other.page == placed.page && other.input == placed.input
        };
        if !all.iter().any(repeats) {
            all.push(placed);
        }
    }
    all
}

/// Returns the rest of `path` if it is `key` or lies below it.
fn below<'a>(path: &'a str, key: &str) -> Option<&'a str> {
    let rest = path.strip_prefix(key)?;
    if rest.is_empty() { Some(rest) } else { rest.strip_prefix('.') }
}

/// Returns the key and the label of the property that a path names, or else of the nearest one.
fn property(l: Language, groups: &'static [Group], path: &str) -> Option<(String, String)> {
    let exact = keyed(groups).find(|(.., key)| key == path);
    let inner = || keyed(groups).find(|(.., key)| below(key, path).is_some());
    let outer = || keyed(groups).find(|(.., key)| below(path, key).is_some());
    exact.or_else(inner).or_else(outer).map(|(group, property, key)| (key, full_label(l, group, property)))
}

fn place(l: Language, sheet: &Sheet, path: &str) -> Placed {
    let placed =
        |page: String, input: String, label: String| Placed { page, input, label, message: String::new() };
    if let Some(path) = below(path, "form") {
        let form = l.t("Заявление", "Application form");
        return match tree::get(&sheet.form, path) {
            Some(field) => {
                placed(format!("/form/{path}"), String::new(), format!("{form} › {}", field.label))
            }
            None => placed("/form".to_owned(), String::new(), form.to_owned()),
        };
    }
    for section in SECTIONS {
        let page = format!("/edit/{}", section.slug);
        for list in section.lists {
            let Some(rest) = below(path, list.key) else { continue };
            let (number, rest) = rest.split_once('.').unwrap_or((rest, ""));
            let title = l.t(list.title.0, list.title.1);
            let Some(entry) = number.parse::<usize>().ok().and_then(|n| sheet.entries(list.key).get(n))
            else {
                return placed(page, format!("add.{}", list.key), title.to_owned());
            };
            let (input, label) = property(l, list.groups, rest).unwrap_or_default();
            let label = [title, entry.get("name.ru"), &label].join(" › ");
            return placed(format!("{page}/{}/{}", list.key, entry.get("code")), input, label);
        }
        if let Some((input, label)) = property(l, section.groups, path) {
            return placed(page, input, label);
        }
    }
    placed(String::new(), String::new(), l.t("Услуга", "Service").to_owned())
}

/// Renders problems as links to their fields.
pub fn list(l: Language, work: &Work, problems: &[Placed]) -> Html {
    html! {
        @if !problems.is_empty() {
            div #problems.note role="alert" {
                p { strong { (l.t("Нужно исправить", "To be corrected")) } }
                ul { @for problem in problems {
                    @let anchor = if problem.input.is_empty() { String::new() } else { format!("#{}", problem.input) };
                    li { a href=(work.url(&format!("{}?check=1{anchor}", problem.page))) { (problem.label) } ": " (problem.message) }
                } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_problem_leads_to_its_input() {
        let mut sheet = Sheet::default();
        let lists = SECTIONS.iter().flat_map(|section| section.lists);
        lists.for_each(|list| sheet.add_entry(list, "Паспорт"));
        let at = |path: &str| {
            let placed = place(Language::Russian, &sheet, path);
            format!("{}#{} {}", placed.page, placed.input, placed.label)
        };
        assert_eq!(at("execution"), "/edit/terms#execution.days Срок оказания услуги › Дней");
        assert_eq!(at("synonyms.3"), "/edit/names#synonyms Как услугу называют посетители");
        assert_eq!(at("documents"), "/edit/documents#add.documents Документы заявителя");
        assert_eq!(
            at("fee.exemptions.0.name"),
            "/edit/fee/fee.exemptions/pasport#name.ru Льготы › Паспорт › Название"
        );
        assert!(at("documents_source.act").starts_with("/edit/documents#documents_source.act "));
        assert_eq!(at("form.gone"), "/form# Заявление");
        assert_eq!(at(""), "# Услуга");
    }
}
