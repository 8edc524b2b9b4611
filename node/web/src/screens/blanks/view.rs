//! Renders the editor of an official blank.

use super::{encode, path, place};
use crate::{prelude::*, screens::files};
use axum::body::Bytes;
use base64::{Engine, engine::general_purpose::STANDARD};

/// Everything that the editor's page shows.
#[derive(Debug, Default)]
pub struct View {
    /// The service's code and name.
    pub code: String,
    pub name: String,
    pub versions: Vec<v1::FormVersion>,
    /// The UTC offset of the versions' times, in minutes.
    pub offset: i32,
    pub sources: Vec<v1::BlankSource>,
    /// The blank with its unsaved changes.
    pub blank: Option<v1::Blank>,
    /// The latest version at the time when editing began.
    pub seen: u32,
    /// The number of the displayed page.
    pub page: u32,
    /// The index of the open place, or `None` for a new one.
    pub current: Option<usize>,
    pub note: String,
    /// The pages of a preview, as JPEG images.
    pub pictures: Vec<Bytes>,
    pub changed: bool,
    pub saved: bool,
}

impl View {
    pub fn render(&self, signed: &SignedIn) -> Html {
        let l = signed.l;
        let title = l.t("Бланк ведомства", "Official blank");
        let content = html! {
            h1 { (title) }
            p.subject { a href=(path(&self.code).trim_end_matches("/blank")) { (self.name) } }
            @if self.saved {
                (note(l, true, l.t("Бланк сохранён. На нём печатаются дела, принятые с этой минуты.", "The blank is saved. Cases accepted from now on print on it.")))
            }
            @if !self.pictures.is_empty() { (self.preview(l)) }
            @match &self.blank {
                Some(blank) => (self.editor(l, blank)),
                None => (empty_message(l.t(
                    "Бланка нет: заявление печатается в общей форме, со всеми ответами.",
                    "There is no blank: the application prints in the plain form, with all answers.",
                ))),
            }
            (self.upload(l))
            @if !self.versions.is_empty() { (self.history(l)) }
        };
        page::full(signed, title, content)
    }

    fn in_force(&self) -> bool {
        self.versions.last().is_some_and(|last| !last.reset)
    }

    fn preview(&self, l: Language) -> Html {
        html! {
            section #blank-preview.panel {
                h2 { (l.t("Пример с вымышленными данными", "An example with made-up data")) }
                @for (number, jpeg) in (1_u32..).zip(&self.pictures) {
                    img alt=(format!("{} {number}", l.t("Страница примера", "Page of the example")))
                        src=(format!("data:image/jpeg;base64,{}", STANDARD.encode(jpeg)));
                }
            }
        }
    }

    fn editor(&self, l: Language, blank: &v1::Blank) -> Html {
        let shown = self.page.min(blank.pages.len() as u32).max(1);
        let current = self.current.and_then(|index| Some((index, blank.places.get(index)?)));
        html! {
            form #blank-editor method="post" action=(path(&self.code)) {
                (request())
                input type="hidden" name="blank" value=(encode(blank));
                input type="hidden" name="seen" value=(self.seen);
                input type="hidden" name="shown" value=(shown);
                input type="hidden" name="current" value=[current.map(|(index, _)| index)];
                // The panel comes first, so that Enter presses its first button.
                div.panel.open-place {
                    h2 { @match current {
                        Some((index, own)) => { (l.t("Поле № ", "Place ")) (index + 1) " " small { (own.title) } }
                        None => (l.t("Новое поле", "A new place")),
                    } }
                    (place::fields(l, &self.sources, current.map(|(_, own)| own), shown, self.pictures.is_empty()))
                    p {
                        button name="act" value="apply" { (if current.is_some() { l.t("Применить", "Apply") } else { l.t("Добавить поле", "Add the place") }) }
                        @if current.is_some() { " " button.second name="act" value="delete" { (l.t("Удалить поле", "Delete the place")) } }
                    }
                    (field(Field { name: "note", label: l.t("Что изменено", "What was changed"), value: &self.note, ..Field::default() }))
                    p {
                        button.second name="act" value="preview" { (l.t("Показать на примере", "Show on an example")) } " "
                        button name="act" value="save" { (l.t("Сохранить бланк", "Save the blank")) }
                    }
                    @if self.changed { p role="status" { (l.t("Есть несохранённые изменения.", "There are unsaved changes.")) } }
                }
                div {
                    p { (l.t(
                        "Обведите место на странице мышью или введите числа. Щёлкните по готовому полю, чтобы изменить или передвинуть его.",
                        "Drag over a spot on the page, or type the numbers. Click an existing place to change or move it.",
                    )) }
                    @if blank.pages.len() > 1 {
                        p { @for number in 1..=blank.pages.len() as u32 {
                            button.small.second[number != shown] name="act" value=(format!("page:{number}"))
                                aria-current=[(number == shown).then_some("page")] { (l.t("Стр. ", "Page ")) (number) } " "
                        } }
                    }
                    (picture(l, blank, shown, current.map(|(index, _)| index)))
                    @if !blank.places.is_empty() { (self.places(l, blank)) }
                }
            }
        }
    }

    fn places(&self, l: Language, blank: &v1::Blank) -> Html {
        html! {
            table #places {
                (columns(l, &[
                    Column::Text("№", "№"), Column::Text("Что печатается", "What is printed"), Column::Text("Страница", "Page"),
                    Column::Actions,
                ]))
                tbody { @for (index, one) in blank.places.iter().enumerate() { tr {
                    th scope="row" { (index + 1) }
                    td { (place::title(l, &self.sources, one)) }
                    td { (one.page) }
                    td.actions { button.small.second name="act" value=(format!("edit:{index}")) {
                        (l.t("Изменить", "Change")) span.unseen { " № " (index + 1) }
                    } }
                } } }
            }
        }
    }

    fn upload(&self, l: Language) -> Html {
        let action = path(&self.code).trim_end_matches("/blank").replacen("/services/", "/files/blanks/", 1);
        html! {
            form #blank-upload.panel method="post" action=(action) enctype="multipart/form-data" {
                h2 { (l.t("Загрузить файл бланка", "Upload the blank's file")) }
                (files::field("pdf", l.t("PDF, до 8 МБ и 20 страниц", "A PDF of at most 8 MB and 20 pages"), ".pdf", false))
                @if self.in_force() {
                    p { label {
                        input type="checkbox" name="keep" value="1" checked;
                        " " (l.t("Перенести поля сохранённого бланка", "Keep the places of the saved blank"))
                    } }
                }
                button.second { (l.t("Загрузить", "Upload")) }
            }
        }
    }

    fn history(&self, l: Language) -> Html {
        let own = path(&self.code);
        html! {
            section #blank-versions.panel {
                h2 { (l.t("Версии", "Versions")) }
                table {
                    (columns(l, &[
                        Column::Text("Версия", "Version"), Column::Text("Когда и кто", "When and who"), Column::Text("Что изменено", "What was changed"),
                    ]))
                    tbody { @for one in self.versions.iter().rev() { tr {
                        th scope="row" { @if one.reset { (one.number) } @else {
                            a href=(url_with(&own, &[("version", &one.number.to_string())])) { (l.t("Версия ", "Version ")) (one.number) }
                        } }
                        td { (time::moment(one.at.as_ref(), self.offset)) @if let Some(by) = &one.by { ", " (by.id) } }
                        td { @if one.reset { (l.t("Бланк отменён", "The blank was removed")) } @else { (one.note) } }
                    } } }
                }
                @if self.in_force() {
                    (action_form(&format!("{own}/remove"), l.t("Больше не печатать на бланке", "Stop printing on the blank"), "", "small", html! {}))
                }
            }
        }
    }
}

/// Renders a page with its places. One unit of the picture is a millimetre.
fn picture(l: Language, blank: &v1::Blank, page: u32, current: Option<usize>) -> Html {
    let size = blank.pages.get(page as usize - 1).copied().unwrap_or_default();
    let file = blank.file.as_ref().map_or("", |file| &file.id);
    let open = current.map(|index| blank.places[index].clone()).unwrap_or_default();
    html! {
        svg #blank-page viewBox=(format!("0 0 {} {}", size.width, size.height)) role="img"
            aria-label=(format!("{} {page}", l.t("Страница бланка", "Page of the blank"))) {
            image href=(files::page_image_url(file, page, 0, true)) width=(size.width) height=(size.height) preserveAspectRatio="none" {}
            @for (index, one) in blank.places.iter().enumerate().filter(|(index, one)| one.page == page && Some(*index) != current) {
                rect.unused[one.source.is_empty()] data-place=(index) x=(one.left) y=(one.top) width=(one.width) height=(one.height) {}
                text x=(one.left + 0.4) y=(one.top + 2.6) { (index + 1) }
            }
            rect #open-place x=(open.left) y=(open.top) width=(open.width) height=(open.height) {}
        }
    }
}
