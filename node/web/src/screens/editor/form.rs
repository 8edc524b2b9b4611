//! The page with the tree of a service's application form, where fields are added and reordered.

use super::{
    Shown, field, frame, inputs, problems,
    sheet::{move_to, one_line},
    tree,
    work::{self, Work},
};
use crate::{prelude::*, screens::names, ui::parts};
use okno_application::{Field, FieldType};

pub fn routes() -> Pages {
    Pages::new().route("/services/{code}/form", EDITORS, get_post(show, add)).route(
        "/services/{code}/move-field",
        EDITORS,
        post(reorder),
    )
}

pub fn kind_label(l: Language, kind: FieldType) -> &'static str {
    let (ru, en) = kind.title();
    l.t(ru, en)
}

pub fn kind_choice(l: Language, kind: FieldType) -> Html {
    choice(
        "type",
        l.t("Вид поля", "Kind of field"),
        kind.name(),
        FieldType::ALL.map(|kind| (kind.name(), kind_label(l, kind))),
    )
}

/// Renders the list of the groups for which `fits` holds, with `selected` chosen.
pub fn group_choice(l: Language, work: &Work, selected: &str, fits: impl Fn(&str) -> bool) -> Html {
    let nodes = tree::flatten(work.form());
    let groups = nodes.iter().filter(|node| tree::is_container(node.field.kind) && fits(&node.path));
    let groups: Vec<_> =
        groups.map(|node| (node.path.as_str(), names::clipped(&node.title, names::TITLE_MAX))).collect();
    let top = std::iter::once(("", l.t("вне групп", "outside all groups")));
    choice(
        "group",
        l.t("В какой группе", "In which group"),
        selected,
        top.chain(groups.iter().map(|(path, title)| (*path, title.as_ref()))),
    )
}

async fn show(editor: SignedIn, Path(code): Path<String>, Query(shown): Query<Shown>) -> PageResult<Html> {
    let l = editor.l;
    let work = Work::load(&editor, &code).await?;
    let fields = &work.form().fields;
    let content = html! {
        (shown.note(l))
        (problems::list(l, &work, &problems::of_form(l, work.sheet())))
        @if fields.is_empty() {
            (empty_message(l.t(
                "Полей пока нет. Заявителей и документы сюда добавлять не нужно: приём спрашивает о них сам.",
                "There are no fields yet. Applicants and documents need none: the reception asks for them itself.",
            )))
        } @else { div #fields.panel { (branch(l, &work, fields, "", &shown)) } }
        form #move method="post" action=(work.url("/move-field")) {}
        form.panel method="post" action=(work.url("/form")) data-steps {
            h2 { (l.t("Новое поле или группа", "A new field or group")) }
            (parts::field(parts::Field { name: "label", label: l.t("Подпись", "Label"), required: true, ..Default::default() }))
            div.row { (kind_choice(l, FieldType::Text)) (group_choice(l, &work, "", |_| true)) }
            button data-next { (l.t("Добавить", "Add")) }
        }
    };
    Ok(frame(&editor, &work, "/form", l.t("Заявление", "Application form"), content))
}

fn branch(l: Language, work: &Work, fields: &[Field], group: &str, shown: &Shown) -> Html {
    html! {
        ol.tree { @for (place, one) in fields.iter().enumerate() {
            @let path = tree::join(group, &one.name);
            @let label = names::clipped(if one.label.is_empty() { &one.name } else { &one.label }, names::TITLE_MAX);
            li {
                div {
                    span {
                        a href=(work.url(&format!("/form/{path}"))) { (label) } " "
                        small {
                            (kind_label(l, one.kind))
                            @if one.required { (l.t(", обязательное", ", required")) }
                            @if one.when.is_some() { (l.t(", если ", ", if ")) (field::condition_text(l, one, fields)) }
                        }
                    }
                    (inputs::move_buttons(l, &path, &label, place, fields.len(), shown.moved(&path)))
                }
                @if !one.fields.is_empty() { (branch(l, work, &one.fields, &path, shown)) }
            }
        } }
    }
}

async fn add(editor: SignedIn, Path(code): Path<String>, posted: Posted) -> PageResult {
    let l = editor.l;
    let (label, kind) =
        (one_line(posted.get("label")), tree::kind_named(posted.get("type")).unwrap_or_default());
    if label.is_empty() {
        return Err(PageError::new(l, "").with_field("label", l.t("Впишите подпись", "Type the label")));
    }
    let path = work::change(&editor, &code, |draft| {
        field::within_depth(l, &mut draft.sheet.form, |form| {
            tree::add(form, posted.get("group"), &label, kind)
        })
    })
    .await?;
    Ok(Redirect::to(&format!("/services/{code}/form/{path}")).into_response())
}

async fn reorder(editor: SignedIn, Path(code): Path<String>, posted: Posted) -> PageResult {
    let l = editor.l;
    let (button, path, to) = inputs::read_move(&posted).ok_or_else(|| PageError::not_found(l))?;
    work::change(&editor, &code, |draft| {
        let (siblings, from) = tree::locate(&mut draft.sheet.form, path).ok_or_else(|| field::gone(l))?;
        move_to(siblings, from, to);
        Ok(())
    })
    .await?;
    Ok(Redirect::to(&url_with(&format!("/services/{code}/form"), &[(button, path)])).into_response())
}
