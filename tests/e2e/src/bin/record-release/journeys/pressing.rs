//! Builds the request that a browser sends when a person fills in one of a page's forms, or follows one of its links.

use super::script::Line;
use okno_e2e::pages::{Control, Form, Page, Request};

/// Returns the request of the first button or link that the line names. A button's name is `ACTION «LABEL»`.
pub fn press(page: &Page, line: &Line) -> Result<Request, String> {
    let mut offers = Vec::new();
    for form in &page.forms {
        for button in form.controls.iter().filter(|one| one.kind == "submit" && form.shows(one)) {
            let target = form.request(button).target;
            let path = target.split(['?', '#']).next().unwrap_or_default();
            let name = format!("{path} «{}»", button.label.replace('\u{a0}', " "));
            let has_field = |(field, _): &(String, String)| {
                form.controls.iter().any(|one| one.name == *field && one.usable)
            };
            if name.contains(&line.argument) && line.fields.iter().all(has_field) {
                return fill(form.clone(), button, &line.fields);
            }
            offers.push(format!("{name} {}", describe(form)));
        }
    }
    for link in page.all("main a").into_iter().filter_map(|link| link.attr("href")) {
        if link.contains(&line.argument) && line.fields.is_empty() {
            return Ok(Request::get(link.split('#').next().unwrap_or_default()));
        }
        offers.push(link.into());
    }
    Err(format!("{} offers only:\n    {}", page.url.path(), offers.join("\n    ")))
}

/// Changes the named fields, and leaves all others as the page has filled them.
fn fill(mut form: Form, button: &Control, fields: &[(String, String)]) -> Result<Request, String> {
    for (name, value) in fields {
        let is_meant = |one: &Control| {
            let is_option = one.options.is_empty() || one.options.contains(value);
            let is_tick = !one.is_tick() || value == "?" || one.value.starts_with(value);
            one.name == *name && one.usable && is_option && is_tick
        };
        let Some(index) = form.controls.iter().position(is_meant) else {
            return Err(format!("nobody can enter {name}={value} into {}", describe(&form)));
        };
        let control = &mut form.controls[index];
        if control.is_tick() && value.is_empty() {
            control.checked = false;
        } else if control.is_tick() {
            control.checked = false;
            form.tick(index);
        } else if control.kind == "file" {
            let (file, content) = match value.split_once(':') {
                Some((file, content)) => (file, content.replace("\\n", "\n")),
                None => (value.as_str(), super::read(&super::data().join("journeys").join(value))),
            };
            control.files.push((file.into(), content.into()));
        } else {
            control.value = value.replace(';', "\n");
        }
    }
    match form.missing(button) {
        Some(field) => Err(format!("{} is required in {}", field.name, describe(&form))),
        None => Ok(form.request(button)),
    }
}

/// Lists the fields that a person can change, for a script's author.
fn describe(form: &Form) -> String {
    let fields = form.controls.iter().filter(|one| form.shows(one) && !one.is_button());
    let described = fields.map(|one| {
        let mark = if one.has("required") { "*" } else { "" };
        let value = if one.options.is_empty() { one.value.clone() } else { one.options.join("/") };
        format!("| {}{mark}={value}", one.name)
    });
    Vec::from_iter(described).join(" ")
}
