//! Reads an answer of the federal registry of services (ФРГУ), alone or inside its SOAP envelope (R-I10).
//!
//! Each target of a service becomes one service. Its code is made from the target's id, so that a later answer changes it.

use crate::{
    Message, codes, documents,
    list::{self, Entry},
    plan::Draft,
    report::{Notes, quoted},
    term::term_under,
};
use okno_tables::values::clean;
use roxmltree::Node;

const ROOT: &str = "getPsPassportsPackageResponse";
const FAMILY: &str = "urn://x-artifacts-rgu/ps-passport-package-light/";

/// Returns the text of a file that names the registry's answer, and is no spreadsheet.
pub(crate) fn text_of(bytes: &[u8]) -> Option<String> {
    let text = okno_settings::decode_text(bytes).ok().filter(|text| text.contains(FAMILY))?;
    let first = text.trim_start().lines().next()?;
    if !first.starts_with("--") {
        return first.starts_with('<').then_some(text);
    }
    // СМЭВ answers with a MIME message, whose parts begin with headers.
    let part = text.split(first).find(|part| part.contains(FAMILY))?;
    Some(part[part.find("\n<")?..].to_owned())
}

/// Returns the elements at a path of local names.
fn all<'a, 'i>(node: Node<'a, 'i>, path: &str) -> Vec<Node<'a, 'i>> {
    path.split('/').fold(vec![node], |found, name| {
        found.iter().flat_map(Node::children).filter(|child| child.tag_name().name() == name).collect()
    })
}

fn texts(node: Node<'_, '_>, path: &str) -> Vec<String> {
    // A comment splits an element's text into several nodes.
    let whole = |node: &Node<'_, '_>| {
        clean(&String::from_iter(node.children().filter(Node::is_text).filter_map(|part| part.text())))
    };
    all(node, path).iter().map(whole).filter(|text| !text.is_empty()).collect()
}

fn text(node: Node<'_, '_>, path: &str) -> String {
    texts(node, path).into_iter().next().unwrap_or_default()
}

pub(crate) fn read(file: &str, xml: &str, notes: &mut Notes) -> Result<Vec<Entry>, Message> {
    okno_text::xml::check_limits(xml).map_err(|excess| {
        let (ru, en) = excess.texts();
        Message::new(ru, en)
    })?;
    let document = roxmltree::Document::parse(xml.trim_start()).map_err(|error| {
        Message::new(
            format!("ответ реестра повреждён или оборван ({error})"),
            format!("the registry's answer is damaged or ends halfway ({error})"),
        )
    })?;
    let is_root = |node: &Node<'_, '_>| {
        node.tag_name().name() == ROOT
            && node.tag_name().namespace().is_some_and(|own| own.starts_with(FAMILY))
    };
    let root = document.descendants().find(is_root);
    if root.is_none() {
        return Err(Message::new(
            "это не ответ реестра, а другое сообщение, например запрос",
            "this is not the registry's answer, but another message, such as the request",
        ));
    }
    let passports = root.map(|root| all(root, "psPassportsPackage/psPassport")).unwrap_or_default();
    let (Some(root), [_, ..]) = (root, &passports[..]) else {
        return Err(Message::new(
            "в ответе реестра нет ни одной услуги",
            "the registry's answer has no service",
        ));
    };
    if let [counter] = &texts(root, "currentSsn")[..] {
        let (ru, en) = (
            format!("следующие изменения запрашивайте с номера {counter}"),
            format!("ask for later changes from the number {counter}"),
        );
        notes.remark(&Message::plain(file), ru, en);
    }
    Ok(passports.into_iter().flat_map(|passport| of_passport(passport, notes)).collect())
}

fn of_passport(passport: Node<'_, '_>, notes: &mut Notes) -> Vec<Entry> {
    let (id, title, status) = (text(passport, "id"), text(passport, "fullTitle"), text(passport, "status"));
    let place = Message::plain(&format!("{id} {}", quoted(&title)));
    let ended =
        text(passport, "endPublishDate").get(..10).and_then(|day| day.parse::<jiff::civil::Date>().ok());
    if matches!(&*text(passport, "isFunction"), "true" | "1") {
        notes.remark(
            &place,
            "это функция органа, а не услуга: она пропущена",
            "this is a function, not a service, and was skipped",
        );
        return Vec::new();
    }
    if !["", "PUBLISHED"].contains(&&*status)
        || ended.is_some_and(|day| day < jiff::ZonedDateTime::now().date())
    {
        let ru = "в реестре услуга не опубликована или снята: если она есть в каталоге, закройте приём";
        notes.not_taken(
            &place,
            ru,
            "the registry has not published it, or has withdrawn it: if the catalogue has it, close it",
        );
        return Vec::new();
    }
    let body = |name| text(passport, &format!("responsibleRGUStateStructure/{name}"));
    let draft = |own: &str, name: &str| {
        let mut draft =
            Draft::named(Message::plain(&format!("{own} {}", quoted(name))), format!("frgu-{own}"), name);
        draft.authority =
            Some(body("fullName")).filter(|name| !name.is_empty()).unwrap_or_else(|| body("shortName"));
        (draft.authority_id, draft.starts_closed) = (body("id"), true);
        draft.service.registry_ids.extend((!id.is_empty()).then(|| format!("service:{id}")));
        draft
    };
    let mut drafts = Vec::new();
    for procedure in all(passport, "services/service") {
        for target in all(procedure, "serviceTargets/serviceTarget") {
            let names = [text(target, "title"), text(procedure, "title"), title.clone()];
            let (own, name) = (text(target, "id"), names.iter().find(|name| !name.is_empty()));
            let Some(name) = name.filter(|_| codes::is_valid(&own)) else {
                notes.not_taken(&place, "у цели нет номера или названия", "a target has no id or no name");
                continue;
            };
            let mut draft = draft(&own, name);
            draft
                .service
                .registry_ids
                .extend(texts(procedure, "id").iter().map(|id| format!("procedure:{id}")));
            draft.service.registry_ids.push(format!("target:{own}"));
            read_target(target, &mut draft, notes);
            drafts.push(draft);
        }
    }
    if drafts.is_empty() {
        notes.not_taken(&place, "у услуги нет целей", "the service has no targets");
    } else if drafts.len() > 1 && codes::is_valid(&id) && !title.is_empty() {
        let mut parent = draft(&id, &title);
        parent.service.execution =
            drafts.iter().filter_map(|draft| draft.service.execution).max_by_key(|term| term.days);
        drafts.iter_mut().for_each(|draft| draft.service.parent.clone_from(&parent.service.code));
        drafts.push(parent);
    }
    drafts.into_iter().map(|draft| Entry { draft, ..Entry::default() }).collect()
}

fn read_target(target: Node<'_, '_>, draft: &mut Draft, notes: &mut Notes) {
    // A group lists alternatives, so none of its documents is always required.
    for (path, is_required) in
        [("inDocuments/item/value", true), ("inDocumentGroups/inDocumentGroup/inDocuments/item/value", false)]
    {
        for name in texts(target, path) {
            documents::add(&mut draft.service.documents, &codes::of_name(&name, &[]), &name, is_required);
        }
    }
    if let [period] = &texts(target, "executionTime/period")[..] {
        match term_under("", false, &format!("{period} {}", text(target, "executionTime/measure"))) {
            Ok((term, doubt)) => {
                draft.service.execution = Some(term);
                doubt.into_iter().for_each(|doubt| notes.add(crate::Severity::Assumed, &draft.place, doubt));
            }
            Err(message) => notes.add(crate::Severity::NotTaken, &draft.place, message),
        }
    }
    if let categories @ [_, ..] = &texts(target, "recipientCategories/item/value")[..] {
        match list::receivers(&categories.join("; ")) {
            Ok(receivers) => {
                draft.service.receivers = receivers;
                list::receivers_doubt(&categories.join("; "))
                    .into_iter()
                    .for_each(|doubt| notes.add(crate::Severity::Assumed, &draft.place, doubt));
            }
            Err(message) => notes.add(crate::Severity::NotTaken, &draft.place, message),
        }
    }
    for name in texts(target, "payments/item/value").iter().map(|name| quoted(name)) {
        let (ru, en) = (
            format!("реестр не даёт суммы платежа {name}: впишите пошлину"),
            format!("the registry gives no sum for the payment {name}: enter the fee"),
        );
        notes.add(crate::Severity::Assumed, &draft.place, Message::new(ru, en));
    }
}
