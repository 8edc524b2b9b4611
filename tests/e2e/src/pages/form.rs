//! A page's forms, and their submission as the HTML standard describes it (section 4.10.21).

use super::{
    Request,
    page::{ancestry, is_shown, selector, text_of},
};
use scraper::{ElementRef, Html};
use std::collections::BTreeMap;

pub(super) const CONTROLS: &str = "input, select, textarea, button";
const BOUNDARY: &str = "okno-test-boundary";

#[derive(Debug, Clone, Default)]
pub struct Control {
    /// The control's position among all controls of its page.
    pub place: usize,
    /// An input's or button's `type`, or else the element's name.
    pub kind: String,
    pub name: String,
    pub value: String,
    pub checked: bool,
    /// A button's text, or a field's label.
    pub label: String,
    pub options: Vec<String>,
    /// The chosen files with their names.
    pub files: Vec<(String, Vec<u8>)>,
    pub attributes: BTreeMap<String, String>,
    /// Whether a person can see and change the control, apart from `conditions`.
    pub usable: bool,
    /// The field and the values of each `data-when` around the control.
    pub(super) conditions: Vec<(String, Vec<String>)>,
}

#[derive(Debug, Clone)]
pub struct Form {
    pub action: url::Url,
    pub attributes: BTreeMap<String, String>,
    pub controls: Vec<Control>,
}

fn attributes(element: ElementRef<'_>) -> BTreeMap<String, String> {
    element.value().attrs().map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

impl Control {
    fn of(place: usize, element: ElementRef<'_>, labels: &BTreeMap<&str, ElementRef<'_>>) -> Self {
        let tag = element.value().name();
        let kind = element.attr("type").unwrap_or(if tag == "button" { "submit" } else { tag });
        let options = element.descendent_elements().filter(|one| one.value().name() == "option");
        let options = Vec::from_iter(options.filter(|one| one.attr("disabled").is_none()));
        let value_of =
            |option: &ElementRef<'_>| option.attr("value").map_or_else(|| text_of(*option), str::to_owned);
        let value = match kind {
            "select" => {
                options.iter().find(|one| one.attr("selected").is_some()).or(options.first()).map(value_of)
            }
            "textarea" => Some(element.text().collect()),
            "checkbox" | "radio" => Some(element.attr("value").unwrap_or("on").to_owned()),
            _ => element.attr("value").map(str::to_owned),
        };
        let around = ancestry(element).find(|one| ["label", "button"].contains(&one.value().name()));
        let label = around.or_else(|| labels.get(element.attr("id")?).copied()).map(text_of);
        let condition = |one: ElementRef<'_>| {
            Some((one.attr("data-when")?.to_owned(), serde_json::from_str(one.attr("data-equals")?).ok()?))
        };
        Self {
            place,
            kind: kind.to_owned(),
            name: element.attr("name").unwrap_or_default().to_owned(),
            value: value.unwrap_or_default(),
            checked: element.attr("checked").is_some(),
            label: label.or_else(|| element.attr("aria-label").map(str::to_owned)).unwrap_or_default(),
            options: options.iter().map(value_of).collect(),
            files: Vec::new(),
            attributes: attributes(element),
            usable: kind != "hidden" && is_shown(&element) && element.attr("readonly").is_none(),
            conditions: ancestry(element).filter_map(condition).collect(),
        }
    }

    pub fn has(&self, attribute: &str) -> bool {
        self.attributes.contains_key(attribute)
    }

    pub fn is_button(&self) -> bool {
        ["submit", "button", "reset"].contains(&self.kind.as_str())
    }

    pub fn is_tick(&self) -> bool {
        ["checkbox", "radio"].contains(&self.kind.as_str())
    }
}

impl Form {
    pub(super) fn all_of(page: &Html, url: &url::Url) -> Vec<Self> {
        let elements = Vec::from_iter(page.select(&selector("form")));
        let mut forms = Vec::from_iter(elements.iter().map(|form| Self {
            action: url.join(form.attr("action").unwrap_or_default()).expect("a form's action is a URL"),
            attributes: attributes(*form),
            controls: Vec::new(),
        }));
        let labels =
            page.select(&selector("label")).filter_map(|label| Some((label.attr("for")?, label))).collect();
        for (place, control) in page.select(&selector(CONTROLS)).enumerate() {
            let owner = match control.attr("form") {
                Some(id) => elements.iter().position(|form| form.attr("id") == Some(id)),
                None => ancestry(control).find_map(|around| elements.iter().position(|form| *form == around)),
            };
            let is_inert = ancestry(control)
                .any(|one| one.attr("disabled").is_some() || one.value().name() == "template");
            if let Some(owner) = owner.filter(|_| !is_inert) {
                forms[owner].controls.push(Control::of(place, control, &labels));
            }
        }
        forms
    }

    /// Tells whether a person with scripts would see this control now.
    pub fn shows(&self, control: &Control) -> bool {
        let holds = |(name, values): &(String, Vec<String>)| {
            let is_source = |one: &&Control| {
                one.name == *name || (one.checked && one.name.starts_with(&format!("{name}.")))
            };
            let mut sources =
                self.controls.iter().filter(is_source).filter(|one| one.checked || !one.is_tick());
            sources.any(|one| values.contains(&one.value) && (one.kind == "hidden" || self.shows(one)))
        };
        control.usable && control.conditions.iter().all(holds)
    }

    /// Clicks the box or radio button with this index.
    pub fn tick(&mut self, index: usize) {
        let Control { name, kind, checked, .. } = self.controls[index].clone();
        for other in self.controls.iter_mut().filter(|other| other.kind == "radio" && other.name == name) {
            other.checked = false;
        }
        self.controls[index].checked = kind == "radio" || !checked;
    }

    /// Tells whether the control has no text, file or tick. A radio button counts with its group.
    pub fn is_empty(&self, control: &Control) -> bool {
        match control.kind.as_str() {
            "radio" => !self.controls.iter().any(|other| other.name == control.name && other.checked),
            "checkbox" => !control.checked,
            _ => control.value.is_empty() && control.files.is_empty(),
        }
    }

    /// Returns the required field for which a browser would not submit the form.
    pub fn missing(&self, button: &Control) -> Option<&Control> {
        let validates = !button.has("formnovalidate") && !self.attributes.contains_key("novalidate");
        self.controls
            .iter()
            .find(|one| validates && one.has("required") && self.shows(one) && self.is_empty(one))
    }

    /// Returns the request that this button sends.
    pub fn request(&self, button: &Control) -> Request {
        let own = |name: &str| button.attributes.get(&format!("form{name}")).or(self.attributes.get(name));
        let mut url = button
            .attributes
            .get("formaction")
            .and_then(|to| self.action.join(to).ok())
            .unwrap_or(self.action.clone());
        let is_sent = |one: &&Control| match one.is_button() {
            true => one.place == button.place,
            false => one.checked || !one.is_tick(),
        };
        let sent = self.controls.iter().filter(|one| !one.name.is_empty()).filter(is_sent);
        let sent =
            Vec::from_iter(sent.map(|one| (one, one.value.replace("\r\n", "\n").replace('\n', "\r\n"))));
        let fields = Vec::from_iter(sent.iter().map(|(one, value)| (one.name.as_str(), value.as_str())));
        if own("method").is_none_or(|method| method != "post") {
            url.query_pairs_mut().clear().extend_pairs(fields);
            return Request::get(&url[url::Position::BeforePath..]);
        }
        let target = &url[url::Position::BeforePath..];
        if own("enctype").is_none_or(|kind| kind != "multipart/form-data") {
            return Request::post(target, &fields);
        }
        let (mut body, no_file) = (Vec::new(), [(String::new(), Vec::new())]);
        for (control, value) in &sent {
            let mut part = |more: &str, content: &[u8]| {
                let head = format!(
                    "--{BOUNDARY}\r\nContent-Disposition: form-data; name=\"{}\"{more}\r\n\r\n",
                    control.name
                );
                body.extend([head.as_bytes(), content, b"\r\n"].concat());
            };
            if control.kind != "file" {
                part("", value.as_bytes());
                continue;
            }
            for (name, content) in if control.files.is_empty() { &no_file[..] } else { &control.files } {
                part(&format!("; filename=\"{name}\"\r\nContent-Type: application/octet-stream"), content);
            }
        }
        body.extend(format!("--{BOUNDARY}--\r\n").bytes());
        Request {
            body: Some((format!("multipart/form-data; boundary={BOUNDARY}"), body)),
            ..Request::get(target)
        }
    }
}
