//! The part of an import's page that shows how a table was read, and lets the user map its columns and values.

use crate::prelude::*;
use http::header;
use okno_import::{Certainty, IGNORED, Mapping, Mode, Reading};

/// Returns true while the user has to answer about some header.
pub fn has_questions(reading: &Reading) -> bool {
    reading.guesses().next().is_some()
}

/// Returns Okno's column and the file's value for each value that is mapped or unknown, with its target.
fn values(reading: &Reading, given: &Mapping) -> Vec<(String, String, String)> {
    let all = reading.mapping(given).values.into_iter();
    all.flat_map(|(column, pairs)| pairs.into_iter().map(move |(from, to)| (column.clone(), from, to)))
        .collect()
}

/// Adds the answers of [`form`] to a mapping.
pub fn apply(reading: &Reading, given: &Mapping, posted: &Posted) -> Mapping {
    let answer = |name: String| posted.0.iter().find(|(one, _)| *one == name).map(|(_, text)| text.trim());
    let mut mapping = given.clone();
    for (at, one) in reading.columns.iter().enumerate() {
        let is_news =
            |target: &&str| one.certainty != Certainty::Certain || *target != one.target.unwrap_or(IGNORED);
        // A column without a header is ignored only by the choice that says so.
        let target = answer(format!("column-{at}"))
            .filter(|target| !target.is_empty() && (is_news(target) || one.header.starts_with('[')));
        mapping.columns.extend(target.map(|target| (one.header.clone(), target.to_owned())));
    }
    for (at, (column, from, _)) in values(reading, given).into_iter().enumerate() {
        let pairs = mapping.values.entry(column).or_default();
        match answer(format!("value-{at}")) {
            Some("") => drop(pairs.remove(&from)),
            to => pairs.extend(to.map(|to| (from, to.to_owned()))),
        }
    }
    mapping
}

pub fn mode(posted: &Posted) -> Option<Mode> {
    posted.0.iter().find_map(|(name, value)| mode_named(value).filter(|_| name == "mode"))
}

pub fn mode_named(name: &str) -> Option<Mode> {
    [("import", Mode::Import), ("replace", Mode::Replace), ("undo", Mode::Undo)]
        .into_iter()
        .find(|one| one.0 == name)
        .map(|one| one.1)
}

/// Renders the fields of an upload that every import of a table has.
pub fn upload_fields(l: Language) -> Html {
    let modes = [
        ("import", l.t("Перенести", "Import")),
        ("replace", l.t("Заменить перенесённое раньше", "Replace what was imported before")),
        ("undo", l.t("Отменить перенос этого файла", "Take this file's import back")),
    ];
    html! {
        (crate::ui::parts::choice("mode", l.t("Что сделать", "What to do"), "import", modes))
        div.field {
            label for="mapping" { (l.t("Сохранённые соответствия, если есть", "A saved mapping, if any")) }
            input #mapping name="mapping" type="file";
        }
    }
}

pub fn question(l: Language) -> Html {
    let ru = "Некоторые столбцы поняты не наверняка. Проверьте соответствия ниже и примените их";
    crate::ui::parts::note(
        l,
        false,
        l.t(ru, "Some columns are guesses. Check the mapping below, and apply it"),
    )
}

pub fn download(reading: &Reading, given: &Mapping) -> Response {
    let headers = [
        (header::CONTENT_TYPE, "text/plain; charset=utf-8"),
        (header::CONTENT_DISPOSITION, "attachment; filename=\"mapping.toml\""),
    ];
    (headers, reading.mapping(given).to_toml()).into_response()
}

pub fn preview(l: Language, reading: &Reading) -> Html {
    html! {
        @if !reading.preview.is_empty() {
            h2 { (l.t("Так будут записаны первые строки", "The first rows as they will be stored")) }
            div.panel { table #preview { tbody {
                @for (title, values) in &reading.preview { tr { th scope="row" { (title) } @for text in values { td { (text) } } } }
            } } }
        }
    }
}

/// Renders a form that posts to `path`, where the mapping can also be downloaded.
pub fn form(l: Language, path: &str, reading: &Reading, given: &Mapping) -> Html {
    let values = values(reading, given);
    html! {
        @if !reading.columns.is_empty() {
            h2 { (l.t("Соответствия", "Mapping")) }
            form.panel #mapping-form method="post" action=(path) {
                table {
                    (columns(l, &[
                        Column::Text("Столбец файла", "The file's column"), Column::Text("Первое значение", "First value"), Column::Text("Столбец Окна", "Okno's column"),
                    ]))
                    tbody { @for (at, one) in reading.columns.iter().enumerate() { tr {
                        @let name = format!("column-{at}");
                        td {
                            label for=(name) { (one.header) }
                            @match one.certainty {
                                Certainty::Similar => strong { (l.t("Заголовок лишь похож: проверьте", "The header is only similar: check it")) },
                                Certainty::Adjacent => strong { (l.t("Столбец может быть о другом лице: проверьте", "The column may be about another party: check it")) },
                                Certainty::Preferred => strong { (l.t("Подходит и другой столбец: проверьте", "Another column fits too: check it")) },
                                Certainty::Contested => strong { (l.t("Спорный столбец: выберите", "Contested: choose")) },
                                Certainty::Certain | Certainty::Chosen => {},
                            }
                        }
                        td { (one.sample) }
                        td { select id=(name) name=(name) {
                            @let is_open = one.header.starts_with('[') && one.certainty != Certainty::Chosen;
                            @if is_open { option value="" { (l.t("нет заголовка: выберите", "no header: choose")) } }
                            option value=(IGNORED) { (l.t("не переносить", "do not import")) }
                            @for target in &reading.targets { option value=(target) selected[one.target == Some(*target)] { (target) } }
                        } }
                    } } }
                }
                @if !values.is_empty() {
                    p { (l.t("Впишите, чем считать значение. Знак «-» пропускает строки с ним.", "Enter what each value stands for. A «-» leaves its rows out.")) }
                    table { tbody { @for (at, (column, from, to)) in values.iter().enumerate() { tr {
                        @let name = format!("value-{at}");
                        td { label for=(name) { (column) " «" (from) "»" } }
                        td { input id=(name) name=(name) value=(if to == "?" { "" } else { to }) list={ "choices-" (at) };
                            datalist id={ "choices-" (at) } { @for one in okno_import::migration::choices(column) { option value=(one) {} } }
                        }
                    } } } }
                }
                button #remap { (l.t("Применить и проверить", "Apply and check")) } " "
                a.button.second href=(path) download { (l.t("Сохранить соответствия", "Save the mapping")) }
            }
        }
    }
}
