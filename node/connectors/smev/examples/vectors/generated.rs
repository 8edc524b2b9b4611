//! Reads the answers that a kind's schema allows, and checks that none of their values is lost.

use super::valid;
use anyhow::{Context as _, Result, ensure};
use okno_client::state::verdict;
use okno_data_kinds::{Kind, schemas::generated};
use okno_smev::xml;
use std::{collections::BTreeSet, path::Path};

/// Returns the names that the module's templates pass to `ignore`.
fn ignored(kind: &Kind) -> Result<BTreeSet<String>> {
    let mut names = BTreeSet::new();
    for file in super::files(kind.folder())? {
        let text = std::fs::read_to_string(file)?;
        let lists = text.split("ignore(\"").skip(1).filter_map(|rest| rest.split('"').next());
        names.extend(lists.flat_map(str::split_whitespace).map(str::to_owned));
    }
    Ok(names)
}

/// A value counts as shown if another one in its place changes the answer. Returns a summary.
pub fn check(kind: &Kind, schema: &Path) -> Result<String> {
    let messages = generated(schema, kind.namespace(), &kind.root().replace("Request", "Response"))
        .context("the schema has no answer")?;
    let (ignored, mut shown, mut lost, mut raw) =
        (ignored(kind)?, BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for text in &messages {
        valid(schema, text)?;
        let (answer, document) = (kind.answer(text)?, xml::parse(text.as_bytes())?);
        let unknown = answer.sections.iter().filter(|section| section.title == "Незнакомые сведения");
        raw.extend(unknown.flat_map(|section| &section.rows).map(|row| row.label.clone()));
        for node in document.descendants().filter(|node| node.is_element()) {
            let path =
                node.ancestors().fold(String::new(), |path, one| format!("{}/{path}", one.tag_name().name()));
            let attributes =
                node.attributes().map(|one| (format!("{path}@{}/", one.name()), one.range_value()));
            for (path, range) in attributes
                .chain(node.children().filter(|one| one.is_text()).map(|one| (path.clone(), one.range())))
            {
                if shown.contains(&path) || ignored.iter().any(|name| path.contains(&format!("/{name}/"))) {
                    continue;
                }
                let changes = |other: &&str| {
                    kind.answer(&[&text[..range.start], other, &text[range.end..]].concat()).as_ref()
                        != Ok(&answer)
                };
                if ["2001-02-03", "true"].iter().any(changes) {
                    shown.insert(path)
                } else {
                    lost.insert(path)
                };
            }
        }
        let (head, tail) = text.split_at(text.rfind("</").context("no end")?);
        let answer = kind.answer(&format!("{head}<Novelty>777</Novelty>{tail}"))?;
        ensure!(
            answer.details.get(verdict::DOUBT).is_some_and(|why| why.contains("незнакомые"))
                && serde_json::to_string(&answer)?.contains("777"),
            "an unknown element is lost"
        );
    }
    ensure!(lost.is_empty() && raw.is_empty(), "these are lost: {lost:?}; these have no words: {raw:?}");
    Ok(format!("{} generated answers with {} values", messages.len(), shown.len()))
}

/// Checks attached documents, which are too large to be read once for each value. Each value becomes another date
/// instead, which the answer must show, in words or raw.
pub fn check_attached(kind: &Kind, schema: &Path, root: &str) -> Result<()> {
    let (ignored, mut lost) = (ignored(kind)?, BTreeSet::new());
    for text in generated(schema, "", root).context("the schema is unreadable")? {
        valid(schema, &text)?;
        let document = xml::parse(text.as_bytes())?;
        let days = jiff::civil::date(2001, 1, 1).series(jiff::Span::new().days(1));
        let values = Vec::from_iter(document.descendants().filter(|node| node.is_text()).zip(days));
        let mut marked = text.clone();
        values.iter().rev().for_each(|(node, day)| marked.replace_range(node.range(), &day.to_string()));
        let answer = serde_json::to_string(&kind.read_file(marked.as_bytes())?)?;
        for (node, day) in values {
            let path = Vec::from_iter(node.ancestors().map(|one| one.tag_name().name()));
            let next = node.parent().and_then(|own| own.next_sibling_element());
            if next.is_some_and(|next| ignored.contains(&format!("{}+{}", path[1], next.tag_name().name()))) {
                continue;
            }
            let forms = [day.to_string(), day.strftime("%d.%m.%Y").to_string()];
            if !path.iter().any(|name| ignored.contains(*name))
                && !forms.iter().any(|one| answer.contains(one))
            {
                lost.insert(path.join(" < "));
            }
        }
    }
    ensure!(lost.is_empty(), "these are lost: {lost:?}");
    Ok(())
}
