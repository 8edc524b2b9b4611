//! Renders the upload form, the progress of a job, and its report.

use super::{
    jobs::{Job, Progress},
    mapping,
};
use crate::prelude::*;
use okno_import::{
    Mode,
    migration::{Fate, Report, Table},
};

/// The number of messages of each kind, and of rows for each, that the page shows. The download has them all.
const FINDINGS_SHOWN: usize = 50;
const PLACES_SHOWN: usize = 5;

pub fn start(signed: &SignedIn) -> Html {
    let l = signed.l;
    let title = l.t("Перенос данных", "Migration");
    let tables = Table::ALL.map(|table| (table, table.title().of(l == Language::English).to_owned()));
    let content = html! {
        h1 { (title) }
        p {
            (l.t("Сначала ", "First ")) a href="/services/import" { (l.t("загрузите услуги", "import the services")) }
            (l.t(", затем по порядку: офисы, сотрудников, дела и запись. Заявители не получат уведомлений, а повторная загрузка ничего не удвоит.", ", then offices, staff, cases and bookings, in this order. Applicants get no notices, and a repeated upload duplicates nothing."))
        }
        form.panel #import method="post" action="/migration" enctype="multipart/form-data" {
            (choice("table", l.t("Что переносим", "What to import"), "", tables.iter().map(|(table, title)| (table.name(), title.as_str()))))
            div.field {
                label for="file" { (l.t("Файл", "File")) }
                input #file name="file" type="file" required aria-describedby="file-hint";
                small #file-hint { (l.t("XLSX, XLS, ODS или CSV до 10 МБ. Сначала вы увидите отчёт о проверке", "XLSX, XLS, ODS or CSV of up to 10 MB. You first see the report of a check")) }
            }
            (mapping::upload_fields(l))
            button { (l.t("Проверить", "Check")) }
        }
        h2 { (l.t("Шаблоны и выгрузка", "Templates and export")) }
        table {
            (columns(l, &[
                Column::Text("Таблица", "Table"), Column::Text("Пустая, с подсказками", "Empty, with hints"), Column::Text("С данными Окна", "With Okno's data"),
            ]))
            tbody { @for (table, title) in &tables { tr {
                td { (title) }
                td { a href={ "/migration/templates/" (table.name()) } download { (l.t("Скачать шаблон", "Download the template")) } }
                td {
                    @if *table == Table::Cases {
                        (l.t("Администратору дела не показываются. Их выгружает команда ", "Administrators do not see cases. They are exported with ")) code { "oknoctl export cases" }
                    } @else {
                        a href={ "/migration/exports/" (table.name()) } download { (l.t("Выгрузить", "Export")) }
                    }
                }
            } } }
        }
    };
    page::full(signed, title, content)
}

pub fn progress(l: Language, now: &Progress) -> Html {
    match now {
        Progress::Running { done, all } => html! {
            p data-awaited { label { (l.t("Обработано строк: ", "Rows done: ")) (done) (l.t(" из ", " of ")) (all) " " progress value=(done) max=(all) {} } }
        },
        Progress::Finished(_) | Progress::Halted(_) => html! { p { (l.t("Готово", "Done")) } },
    }
}

pub fn job(signed: &SignedIn, path: &str, job: &Job) -> Html {
    let (l, now) = (signed.l, job.progress());
    let title = match (&now, job.dry_run) {
        (Progress::Running { .. }, true) => l.t("Идёт проверка", "Checking"),
        (Progress::Running { .. }, false) => l.t("Идёт перенос", "Importing"),
        (Progress::Finished(report), _) if report.stopped.is_some() => l.t("Работа прервана", "Interrupted"),
        (Progress::Finished(_), true) => l.t("Файл проверен", "The file is checked"),
        (Progress::Halted(_), _) => l.t("Нужны соответствия", "A mapping is needed"),
        (Progress::Finished(_), false) if job.upload.mode == Mode::Undo => {
            l.t("Отмена выполнена", "The import was taken back")
        }
        (Progress::Finished(_), false) => l.t("Перенос выполнен", "The import is done"),
    };
    let content = html! {
        h1 { (title) }
        p { (job.upload.table.title().of(l == Language::English)) ": " (job.upload.name) }
        @if let Progress::Finished(finished) = &now {
            (report(l, path, job, finished))
        } @else if let Progress::Halted(halt) = &now {
            (note(l, false, halt.message.of(l == Language::English)))
            (mapping::form(l, &format!("{path}/mapping"), &halt.reading, &job.upload.mapping))
        } @else {
            div #progress data-follow={ (path) "/progress" } data-then-page { (progress(l, &now)) }
            a.button.second href=(path) { (l.t("Обновить", "Refresh")) }
        }
    };
    page::full(signed, title, content)
}

fn report(l: Language, path: &str, job: &Job, report: &Report) -> Html {
    let english = l == Language::English;
    let changes = report.count(Fate::Created) + report.count(Fate::Changed) + report.count(Fate::TakenBack);
    let (asks, undoes) =
        (mapping::has_questions(&report.reading) && report.dry_run, report.mode == Mode::Undo);
    html! {
        p #summary { strong { (report.summary(english)) } @if let Some(advice) = report.advice() { " " (advice.of(english)) } }
        @if let Some(error) = &report.stopped { (note(l, false, &error.problem().message)) }
        @if asks { (mapping::question(l)) }
        @for (id, rejected, title) in [("errors", true, if undoes { l.t("Оставлены", "Kept") } else { l.t("Ошибки: исправьте эти строки и загрузите файл снова или задайте соответствия", "Errors: correct these rows and upload the file again, or map their values") }), ("remarks", false, l.t("Замечания", "Remarks"))] {
            @let findings = report.findings(rejected, english, PLACES_SHOWN);
            @if !findings.is_empty() {
                h2 { (title) }
                ul id=(id) {
                    @for (places, message) in findings.iter().take(FINDINGS_SHOWN) { li { strong { (places) ": " } (message) } }
                    @if findings.len() > FINDINGS_SHOWN { li { (l.t("Остальное — в отчёте по строкам", "The report by row has the rest")) } }
                }
            }
        }
        @if report.dry_run { (mapping::form(l, &format!("{path}/mapping"), &report.reading, &job.upload.mapping)) (mapping::preview(l, &report.reading)) }
        @if !report.notes.is_empty() {
            h2 { (l.t("Как прочитан файл", "How the file was read")) }
            ul #notes { @for one in report.notes.iter().take(FINDINGS_SHOWN) { li { (one.of(english)) } } }
        }
        @let totals = report.totals(english);
        @if !totals.is_empty() { h2 { (l.t("Итоги для сверки", "Totals to compare")) } }
        @for rows in &totals {
            div.panel { table {
                thead { tr { @for cell in &rows[0] { th { (cell) } } } }
                tbody { @for row in &rows[1..] { tr { @for cell in row { td { (cell) } } } } }
            } }
        }
        form method="post" action=(path) {
            @if report.stopped.is_some() {
                button #confirm { (l.t("Продолжить", "Continue")) } " "
            } @else if report.dry_run && changes > 0 && !asks {
                button #confirm { (if undoes { l.t("Отменить перенос строк: ", "Take back the rows: ") } else { l.t("Перенести строки без ошибок: ", "Import the valid rows: ") }) (changes) } " "
            } @else if !report.dry_run && (undoes || changes > 0) {
                button.second #reverse formaction={ (path) "/mapping" } name="mode" value=(if undoes { "import" } else { "undo" }) {
                    (if undoes { l.t("Проверить и перенести заново", "Check and import again") } else { l.t("Отменить этот перенос…", "Take this import back…") })
                } " "
            }
            a.button.second href={ (path) "/report" } download { (l.t("Скачать отчёт по строкам", "Download the report by row")) } " "
            a.button.second href="/migration" { (l.t("Выбрать другой файл", "Choose another file")) }
        }
    }
}
