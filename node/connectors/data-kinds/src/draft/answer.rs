//! Drafts the template that reads an answer: a section for each element with parts, and a row for each value.

use super::{
    field,
    model::{Item, Particle},
    quoted,
};
use crate::template::TEMPLATE_BYTES_MAX;

/// The deepest level of elements that gets labelled rows. Deeper values are shown under their XML names.
const LEVELS_MAX: usize = 12;
/// The most values of an enumeration whose labels are written into the template.
const LABELS_MAX: usize = 30;
/// Parts of the names of elements by which an authority says that it has no data.
const NO_DATA: [&str; 5] = ["notfound", "nodata", "ненайден", "нетсвед", "отсутсв"];

/// Drafts the template. Without `root`, it shows every value of any answer under its XML name.
pub(super) fn draft(root: Option<&Item>, request: &Item) -> String {
    let Some(root) = root else {
        return format!(
            "{{{{ summary(\"Ответ получен\") }}}}\n{{{{ section(\"Ответ\") }}}}\n{}\n",
            rest("xml", &[])
        );
    };
    let unexpected = format!("fail({} ~ xml.name())", quoted(&format!("ожидался {}, а пришёл ", root.name)));
    let mut text = String::new();
    for levels in (0..=LEVELS_MAX).rev() {
        let mut lines = vec![format!(
            "{{% if xml.name() != {} %}}{{{{ {unexpected} }}}}{{% endif %}}",
            quoted(&root.name)
        )];
        lines.extend(outcome(root, request));
        lines.extend(rows(root, 0, levels));
        text = lines.join("\n") + "\n";
        // The integrator needs room for edits.
        if text.len() as u64 <= TEMPLATE_BYTES_MAX * 7 / 8 {
            break;
        }
    }
    text
}

fn label(item: &Item, parent: &Item) -> String {
    let known = field::meaning_of(item, parent).filter(|_| item.label.is_empty());
    known.map_or(item.title(), |meaning| meaning.ru).to_owned()
}

/// Returns the expression that shows the value at `path` below `variable` as an officer reads it.
fn shown(item: &Item, variable: &str, path: &str) -> String {
    let raw = format!("{variable}[{}]", quoted(path));
    let Some(value) = &item.value else { return raw };
    let pair = |value: &str, label: &str| format!("{}: {}", quoted(value), quoted(label));
    let labels: Vec<_> = match value.base.as_str() {
        "date" => return format!("{raw} | day"),
        "boolean" => vec![pair("true", "да"), pair("1", "да"), pair("false", "нет"), pair("0", "нет")],
        _ => {
            let is_sex = matches!(field::plain(&item.name).as_str(), "пол" | "gender" | "sex");
            let documented = value.choices.iter().filter_map(|(value, label)| match label.as_str() {
                "" => field::when("sex", value).filter(|_| is_sex).map(|(_, label)| pair(value, label)),
                label => Some(pair(value, label)),
            });
            documented.collect()
        }
    };
    if (1..=LABELS_MAX).contains(&labels.len()) {
        format!("{{{}}}[{raw}] | default({raw})", labels.join(", "))
    } else {
        raw
    }
}

/// Drafts the summary: the first part of the answer that is not in the request. An answer without any has no data.
fn outcome(root: &Item, request: &Item) -> Vec<String> {
    let elements = root.children().into_iter().map(|child| (child, child.name.clone()));
    let attributes = root.attributes.iter().map(|attribute| (attribute, format!("@{}", attribute.name)));
    let (mut absences, mut findings) = (Vec::new(), Vec::<(String, String)>::new());
    for (item, path) in elements.chain(attributes).filter(|(item, _)| !request.has_part(&item.name)) {
        let (name, label) = (field::plain(&item.name), label(item, root));
        let base = item.value.as_ref().map_or("", |value| value.base.as_str());
        // A required attribute beside other parts is in every answer, so it does not show that there is data.
        let is_constant = path.starts_with('@') && !item.optional && !findings.is_empty();
        let is_technical =
            is_constant || matches!(base, "ID" | "dateTime" | "boolean") || label.contains("запроса");
        let exists = format!("xml.one({})", quoted(&path));
        if NO_DATA.iter().any(|part| name.contains(part)) && !path.starts_with('@') && base != "boolean" {
            absences.push((exists, "no_data(\"Сведения не найдены\")".to_owned()));
        } else if !item.is_leaf() {
            let text =
                if item.label.is_empty() { "Сведения получены" } else { item.label.as_str() };
            findings.push((exists, format!("summary({})", quoted(text))));
        } else if !is_technical {
            let call = format!("summary({} ~ {})", quoted(&format!("{label}: ")), shown(item, "xml", &path));
            findings.push((format!("xml[{}]", quoted(&path)), call));
        }
    }
    let otherwise = if findings.is_empty() {
        "summary(\"Ответ получен\")"
    } else {
        "no_data(\"Сведения не найдены\")"
    };
    let mut lines =
        vec!["{# CHECK THIS against the kind's guide: call summary(), no_data() or refused(). #}".to_owned()];
    let cases: Vec<_> = absences.into_iter().chain(findings).collect();
    for (number, (condition, call)) in cases.iter().enumerate() {
        lines.push(format!("{{% {} {condition} %}}", if number == 0 { "if" } else { "elif" }));
        lines.push(format!("  {{{{ {call} }}}}"));
    }
    if cases.is_empty() {
        lines.push(format!("{{{{ {otherwise} }}}}"));
    } else {
        lines.push(format!("{{% else %}}\n  {{{{ {otherwise} }}}}\n{{% endif %}}"));
    }
    lines
}

/// Returns a loop that shows everything below `variable` except the named children and attributes.
fn rest(variable: &str, known: &[String]) -> String {
    let known = known.iter().map(|name| quoted(name)).collect::<Vec<_>>().join(", ");
    format!("{{% for name, value in {variable}.rest({known}) %}}{{{{ row(name, value) }}}}{{% endfor %}}")
}

/// Drafts the section of an element, and then those of its children, because a row belongs to the last section.
fn rows(item: &Item, level: usize, levels: usize) -> Vec<String> {
    let variable = if level == 0 { "xml".to_owned() } else { format!("e{level}") };
    let inner = format!("e{}", level + 1);
    let mut lines =
        vec![format!("{{{{ section({}) }}}}", quoted(if level == 0 { "Ответ" } else { item.title() }))];
    let row = |label: &str, value: String| format!("{{{{ row({}, {value}) }}}}", quoted(label));
    let each = |child: &Item| format!("{{% for {inner} in {variable}.all({}) %}}", quoted(&child.name));
    let mut known = Vec::new();
    if item.value.is_some() {
        lines.push(row(item.title(), shown(item, &variable, ".")));
    }
    for attribute in &item.attributes {
        let path = format!("@{}", attribute.name);
        lines.push(row(&label(attribute, item), shown(attribute, &variable, &path)));
        known.push(path);
    }
    let (leaves, mut branches): (Vec<&Item>, Vec<&Item>) =
        item.children().into_iter().partition(|child| child.is_leaf());
    let repeats = item.content.iter().any(has_repeated_group);
    for child in leaves {
        lines.push(if child.repeated || repeats {
            format!("{}{}{{% endfor %}}", each(child), row(&label(child, item), shown(child, &inner, ".")))
        } else {
            row(&label(child, item), shown(child, &variable, &child.name))
        });
        known.push(child.name.clone());
    }
    let is_cut = level == levels && !branches.is_empty();
    if is_cut {
        branches.clear();
    }
    known.extend(branches.iter().map(|child| child.name.clone()));
    if is_cut || item.content.iter().any(Particle::is_open) {
        lines.push(rest(&variable, &known));
    }
    for child in branches {
        lines.push(each(child));
        lines.extend(rows(child, level + 1, levels).into_iter().map(|line| format!("  {line}")));
        lines.push("{% endfor %}".to_owned());
    }
    lines
}

fn has_repeated_group(particle: &Particle) -> bool {
    matches!(particle, Particle::Group(group) if group.repeated || group.parts.iter().any(has_repeated_group))
}
