//! The pages that change a service's properties and the entries of its lists.

use super::{
    Choices, Shown, frame, inputs,
    problems::{self, Placed},
    properties::{Kind, List, SECTIONS, Section, keyed},
    save_button,
    sheet::{find, move_to},
    work::{self, Work},
};
use crate::prelude::*;

pub fn routes() -> Pages {
    Pages::new()
        .route("/services/{code}/edit/{section}", EDITORS, get_post(show, save))
        .route("/services/{code}/edit/{section}/move", EDITORS, post(reorder))
        .route("/services/{code}/edit/{section}/{list}/{entry}", EDITORS, get_post(show_entry, save_entry))
}

fn section(l: Language, slug: &str) -> PageResult<&'static Section> {
    SECTIONS.iter().find(|section| section.slug == slug).ok_or_else(|| PageError::not_found(l))
}

fn list(l: Language, slug: &str, key: &str) -> PageResult<&'static List> {
    section(l, slug)?.lists.iter().find(|list| list.key == key).ok_or_else(|| PageError::not_found(l))
}

fn entry_gone(l: Language) -> PageError {
    PageError::new(l, l.t("Эту запись уже удалили", "This entry has been removed"))
}

/// Returns the problems of a page and of the pages below it, if the address asks for a check.
async fn problems_under(
    editor: &SignedIn,
    work: &Work,
    choices: &Choices,
    shown: &Shown,
    page: &str,
) -> PageResult<Vec<Placed>> {
    if shown.check.is_empty() {
        return Ok(Vec::new());
    }
    let mut problems = problems::check(editor, work, choices).await?;
    problems.retain(|problem| problem.page == page || problem.page.starts_with(&format!("{page}/")));
    Ok(problems)
}

async fn show(
    editor: SignedIn,
    Path((code, slug)): Path<(String, String)>,
    Query(shown): Query<Shown>,
) -> PageResult<Html> {
    let l = editor.l;
    let (section, page) = (section(l, &slug)?, format!("/edit/{slug}"));
    let (work, choices) = tokio::try_join!(Work::load(&editor, &code), Choices::load(&editor))?;
    let choices = choices.with(work.sheet());
    let problems = problems_under(&editor, &work, &choices, &shown, &page).await?;
    let own: Vec<Placed> = problems.iter().filter(|problem| problem.page == page).cloned().collect();
    let url = work.url(&page);
    let properties = inputs::groups(l, section.groups, &work.sheet().values, &choices, &own);
    // The list is the subject of a page that has only rarely needed properties.
    let lists_first = section.groups.iter().all(|group| group.folded);
    let content = html! {
        (shown.note(l))
        (problems::list(l, &work, &problems))
        form.panel method="post" action=(url) data-draft=(format!("{url}?autosave=1")) data-steps {
            @if !lists_first { (properties) }
            @for list in section.lists { (entries(l, &work, &url, list, &choices, &shown, &own)) }
            @if lists_first { (properties) }
            (save_button(l))
        }
        form #move method="post" action=(format!("{url}/move")) {}
    };
    Ok(frame(&editor, &work, &page, l.t(section.title.0, section.title.1), content))
}

fn entries(
    l: Language,
    work: &Work,
    url: &str,
    list: &List,
    choices: &Choices,
    shown: &Shown,
    problems: &[Placed],
) -> Html {
    let (entries, add) = (work.sheet().entries(list.key), format!("add.{}", list.key));
    let adding = Field {
        name: &add,
        label: l.t("Добавить: по одному названию в строке", "Add: one name per line"),
        value: work.sheet().values.get(&add),
        error: inputs::error(problems, &add),
        ..Field::default()
    };
    html! {
        fieldset {
            legend { (l.t(list.title.0, list.title.1)) }
            @if !entries.is_empty() { ol.tree { @for (place, entry) in entries.iter().enumerate() {
                @let item = format!("{}/{}", list.key, entry.get("code"));
                @let name = Some(entry.get("name.ru")).filter(|name| !name.is_empty()).unwrap_or(entry.get("code"));
                li { div {
                    span { a href=(format!("{url}/{item}")) { (name) } " " small { (summary(l, list, entry, choices)) } }
                    (inputs::move_buttons(l, &item, name, place, entries.len(), shown.moved(&item)))
                } }
            } } }
            (text_area(adding, 2))
            @if list.key == "documents" {
                p { small {
                    (l.t("Общие виды, которые приём узнаёт по названию: ", "Shared kinds, which the reception knows by name: "))
                    (okno_application::documents::KINDS.map(|kind| kind.name).join("; "))
                } }
            }
        }
    }
}

/// Describes an entry's main values in one line.
fn summary(l: Language, list: &List, entry: &Fields, choices: &Choices) -> String {
    let main = keyed(list.groups).filter(|(group, _, key)| !group.folded && !key.starts_with("name."));
    let parts = main.filter(|(.., key)| !entry.get(key).is_empty()).map(|(_, property, key)| {
        let label = l.t(property.label.0, property.label.1).to_lowercase();
        match property.kind {
            Kind::Flag => label,
            kind => format!("{label}: {}", inputs::shown(l, kind, entry.get(&key), choices)),
        }
    });
    parts.collect::<Vec<_>>().join("; ")
}

async fn save(
    editor: SignedIn,
    Path((code, slug)): Path<(String, String)>,
    Query(shown): Query<Shown>,
    posted: Posted,
) -> PageResult {
    let section = section(editor.l, &slug)?;
    work::change(&editor, &code, |draft| {
        let sheet = &mut draft.sheet;
        inputs::read(section.groups, &posted, &mut sheet.values);
        for list in section.lists {
            let add = format!("add.{}", list.key);
            sheet.values.put(&add, posted.get(&add));
            // An autosave stores half-typed names without adding them.
            if shown.autosave.is_empty() {
                sheet.values.lines(&add).iter().for_each(|name| sheet.add_entry(list, name));
                sheet.values.put(&add, "");
            }
        }
        Ok(())
    })
    .await?;
    Ok(shown.saved(&format!("/services/{code}/edit/{slug}")))
}

async fn reorder(editor: SignedIn, Path((code, slug)): Path<(String, String)>, posted: Posted) -> PageResult {
    let l = editor.l;
    let (button, item, to) = inputs::read_move(&posted).ok_or_else(|| PageError::not_found(l))?;
    let (key, entry) = item.split_once('/').unwrap_or_default();
    let list = list(l, &slug, key)?;
    work::change(&editor, &code, |draft| {
        let entries = draft.sheet.entries_mut(list.key);
        let from = find(entries, entry).ok_or_else(|| entry_gone(l))?;
        move_to(entries, from, to);
        Ok(())
    })
    .await?;
    Ok(Redirect::to(&url_with(&format!("/services/{code}/edit/{slug}"), &[(button, item)])).into_response())
}

/// The code of the service, the section, the list and the code of the entry.
type EntryPath = Path<(String, String, String, String)>;

async fn show_entry(
    editor: SignedIn,
    Path((code, slug, key, entry)): EntryPath,
    Query(shown): Query<Shown>,
) -> PageResult<Html> {
    let l = editor.l;
    let (list, page) = (list(l, &slug, &key)?, format!("/edit/{slug}/{key}/{entry}"));
    let (work, choices) = tokio::try_join!(Work::load(&editor, &code), Choices::load(&editor))?;
    let choices = choices.with(work.sheet());
    let entries = work.sheet().entries(list.key);
    let values = &entries[find(entries, &entry).ok_or_else(|| entry_gone(l))?];
    let problems = problems_under(&editor, &work, &choices, &shown, &page).await?;
    let url = work.url(&page);
    let content = html! {
        (problems::list(l, &work, &problems))
        form.panel method="post" action=(url) data-draft=(format!("{url}?autosave=1")) data-steps {
            (inputs::groups(l, list.groups, values, &choices, &problems))
            p { small { (l.t("Код: ", "Code: ")) (entry) } }
            (save_button(l))
        }
        form method="post" action=(url) { button.danger name="remove" value="1" { (l.t("Удалить из списка", "Remove from the list")) } }
    };
    Ok(frame(&editor, &work, &page, l.t(list.title.0, list.title.1), content))
}

async fn save_entry(
    editor: SignedIn,
    Path((code, slug, key, entry)): EntryPath,
    Query(shown): Query<Shown>,
    posted: Posted,
) -> PageResult {
    let l = editor.l;
    let list = list(l, &slug, &key)?;
    work::change(&editor, &code, |draft| {
        let entries = draft.sheet.entries_mut(list.key);
        if posted.is_set("remove") {
            entries.retain(|one| one.get("code") != entry);
        } else {
            let place = find(entries, &entry).ok_or_else(|| entry_gone(l))?;
            inputs::read(list.groups, &posted, &mut entries[place]);
        }
        Ok(())
    })
    .await?;
    Ok(shown.saved(&format!("/services/{code}/edit/{slug}")))
}
