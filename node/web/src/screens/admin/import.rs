//! The import of services in the browser: upload a list or an archive of forms, read the report, and confirm.
//!
//! An upload is too large to travel in the report's page, so the node keeps it in memory until it is confirmed.

use crate::{prelude::*, screens::migration::mapping};
use axum::{
    Extension,
    extract::{DefaultBodyLimit, Multipart},
};
use http::header;
use okno_import::{
    File, Halt, Input, Mapping, Message, Mode, Options, Plan, Reading, Remote, Report, Severity,
    UPLOAD_BYTES_MAX,
};
use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::sync::Semaphore;

const PATH: &str = "/services/import";
/// The number of uploads that a node keeps, and for how long.
const UPLOADS_MAX: usize = 4;
const UPLOAD_LIFETIME: Duration = Duration::from_secs(60 * 60);
/// The number of messages of each kind, and of places for each, that the page shows. The download has them all.
const FINDINGS_SHOWN: usize = 20;
const PLACES_SHOWN: usize = 3;

pub fn routes() -> Pages {
    // The other fields and the multipart framing need a little room.
    let large = DefaultBodyLimit::max(UPLOAD_BYTES_MAX + (64 << 10));
    Pages::new()
        .route(PATH, EDITORS, get_post(show, check).layer(large))
        .route("/services/import/confirm", EDITORS, post(confirm))
        .route("/services/import/mapping", EDITORS, get_post(saved_mapping, remap))
        .route("/services/import/report", EDITORS, get(download))
        .sharing(Arc::new(Uploads { kept: Mutex::default(), parser: Arc::new(Semaphore::new(1)) }))
}

/// The files and options of one import.
#[derive(Clone, Default)]
struct Upload {
    mapping: Mapping,
    source: Option<File>,
    index: Option<File>,
    authorities: Option<File>,
    options: Options,
}

#[derive(Clone)]
struct Kept {
    token: String,
    person: String,
    upload: Arc<Upload>,
    /// The latest report as text.
    report: Arc<str>,
    reading: Arc<Reading>,
}

struct Uploads {
    kept: Mutex<VecDeque<Kept>>,
    /// Lets one upload be parsed at a time, which bounds the memory and processor time of imports.
    parser: Arc<Semaphore>,
}

impl Uploads {
    fn kept(&self) -> MutexGuard<'_, VecDeque<Kept>> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Stores an upload in place of the person's previous one.
    fn keep(self: &Arc<Self>, new: Kept) {
        let (uploads, token) = (Arc::downgrade(self), new.token.clone());
        let mut kept = self.kept();
        kept.retain(|one| one.person != new.person);
        kept.push_front(new);
        kept.truncate(UPLOADS_MAX);
        tokio::spawn(async move {
            tokio::time::sleep(UPLOAD_LIFETIME).await;
            if let Some(uploads) = uploads.upgrade() {
                uploads.kept().retain(|one| one.token != token);
            }
        });
    }

    fn find(&self, signed: &SignedIn, token: &str) -> PageResult<Kept> {
        let found = self.kept().iter().find(|one| one.token == token && one.person == signed.me.id).cloned();
        let gone = signed.l.t(
            "Сервер больше не хранит этот файл. Загрузите его ещё раз: уже принятое не повторится",
            "The server no longer has this file. Upload it again: nothing is imported twice",
        );
        found.ok_or_else(|| PageError::new(signed.l, gone))
    }

    /// Parses an upload on a blocking thread and imports or checks it.
    async fn run(
        &self,
        signed: &SignedIn,
        upload: &Arc<Upload>,
        dry_run: bool,
    ) -> PageResult<Result<(Report, Reading), Halt>> {
        let l = signed.l;
        let failed = || PageError::new(l, l.t("Файл не удалось разобрать", "The file could not be parsed"));
        let (permit, files) =
            (self.parser.clone().acquire_owned().await.map_err(|_| failed())?, upload.clone());
        let parsing = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            let mut input = Input::of_file(files.source.clone().unwrap_or_default())?;
            (input.index, input.authorities) = (files.index.clone(), files.authorities.clone());
            input.mapping = files.mapping.clone();
            Plan::new(input)
        });
        let plan = match parsing.await.map_err(|_| failed())? {
            Ok(plan) => plan,
            Err(halt) if halt.reading.columns.is_empty() => {
                return Err(PageError::new(l, text(l, &halt.message)));
            }
            Err(halt) => return Ok(Err(halt)),
        };
        let remote = Remote { client: &signed.client, endpoint: None };
        let report = okno_import::run(&remote, &plan, &upload.options, dry_run).await;
        // The form is sent again after such an error, and the import continues where it stopped.
        match &report.stopped {
            Some(error) => Err(PageError::of(l, error)),
            None => Ok(Ok((report, plan.reading))),
        }
    }
}

fn text(l: Language, message: &Message) -> &str {
    message.of(l == Language::English)
}

async fn show(signed: SignedIn) -> PageResult<Html> {
    let l = signed.l;
    let title = l.t("Импорт услуг", "Import of services");
    let file = |name: &str, label: &str, hint: &str| {
        html! {
            div.field {
                label for=(name) { (label) }
                input id=(name) name=(name) type="file" required[name == "source"] aria-describedby={ (name) "-hint" };
                small id={ (name) "-hint" } { (hint) }
            }
        }
    };
    let content = html! {
        h1 { (title) }
        form.panel #import method="post" action=(PATH) enctype="multipart/form-data" {
            (file("source", l.t("Список услуг или архив с формами", "A list of services or an archive of forms"), l.t("XLSX, XLS, ODS, CSV; формы JSON Schema в архиве .zip или .tar.gz. Все файлы вместе — до 10 МБ", "XLSX, XLS, ODS, CSV; JSON Schema forms in a .zip or .tar.gz archive. All files together may have 10 MB")))
            (file("index", l.t("Указатель форм, если есть", "An index of the forms, if any"), l.t("Таблица со столбцами «Услуга», «Вариант» и «Файл»", "A table with the columns service, variant and file")))
            (file("authorities", l.t("Список ведомств, если есть", "A list of authorities, if any"), l.t("Таблица со столбцами «Наименование» и «Краткое наименование»", "A table with the columns name and short")))
            fieldset {
                legend { (l.t("Если в файле не указано", "Where the file does not say")) }
                (field(Field { name: "term", label: l.t("Срок", "Term"), hint: l.t("Например: 5 рабочих. Если не заполнить — 30 календарных дней. Срок будет помечен как непроверенный", "Such as: 5 working. If empty: 30 calendar days. The term is marked unverified"), ..Field::default() }))
                (field(Field { name: "authority", label: l.t("Ведомство", "Authority"), hint: l.t("Название или код. Новое ведомство добавится в каталог", "Its name or code. A new authority is added to the catalogue"), ..Field::default() }))
                (field(Field { name: "group", label: l.t("Буква талонов", "Ticket letter"), hint: l.t("Если не заполнить — как у других услуг ведомства, иначе И", "If empty: that of the authority's other services, or И"), ..Field::default() }))
            }
            (mapping::upload_fields(l))
            button { (l.t("Проверить", "Check")) } " "
            a.button.second href="/services" { (l.t("К списку услуг", "To the list of services")) }
            p { small { (l.t("Сначала вы увидите отчёт. Пока вы его не подтвердите, каталог не изменится", "First you see a report. The catalogue does not change until you confirm it")) } }
        }
    };
    Ok(page::full(&signed, title, content))
}

async fn read_upload(l: Language, mut form: Multipart) -> PageResult<Upload> {
    let incomplete = |_| {
        let ru = "Файлы не дошли целиком. Вместе они могут быть не больше 10 МБ";
        PageError::new(l, l.t(ru, "The files did not arrive whole. Together they may have 10 MB"))
    };
    let mut upload = Upload::default();
    while let Some(part) = form.next_field().await.map_err(incomplete)? {
        let name = part.name().unwrap_or_default().to_owned();
        let file_name = part.file_name().filter(|name| !name.is_empty()).map(str::to_owned);
        let bytes = part.bytes().await.map_err(incomplete)?;
        let invalid = |message: Message| {
            PageError::new(l, l.t("Поправьте отмеченное", "Correct what is marked"))
                .with_field(&name, text(l, &message))
        };
        let typed = || String::from_utf8_lossy(&bytes).split_whitespace().collect::<Vec<_>>().join(" ");
        let file = file_name.map(|name| File { name, bytes: bytes.to_vec() });
        match name.as_str() {
            "source" => upload.source = file,
            "index" => upload.index = file,
            "authorities" => upload.authorities = file,
            _ if typed().is_empty() => {}
            "term" => upload.options.term = Some(okno_import::parse_term(&typed()).map_err(invalid)?),
            "mode" => upload.options.mode = mapping::mode_named(&typed()).unwrap_or_default(),
            "mapping" => upload.mapping = Mapping::parse(&bytes).map_err(invalid)?,
            "group" => upload.options.group = Some(okno_import::parse_group(&typed()).map_err(invalid)?),
            "authority" => upload.options.authority = Some(typed()),
            _ => {}
        }
    }
    if upload.source.is_none() {
        let message = l.t("Выберите файл", "Choose a file");
        return Err(PageError::new(l, message).with_field("source", message));
    }
    Ok(upload)
}

async fn check(
    signed: SignedIn,
    Extension(uploads): Extension<Arc<Uploads>>,
    form: Multipart,
) -> PageResult<Html> {
    let upload = Arc::new(read_upload(signed.l, form).await?);
    respond(&signed, &uploads, upload, forms::new_id(), true).await
}

#[derive(Deserialize)]
struct Token {
    upload: String,
}

async fn confirm(
    signed: SignedIn,
    Extension(uploads): Extension<Arc<Uploads>>,
    Form(token): Form<Token>,
) -> PageResult<Html> {
    let Kept { upload, token, .. } = uploads.find(&signed, &token.upload)?;
    respond(&signed, &uploads, upload, token, false).await
}

async fn saved_mapping(
    signed: SignedIn,
    Extension(uploads): Extension<Arc<Uploads>>,
    Query(token): Query<Token>,
) -> PageResult {
    let kept = uploads.find(&signed, &token.upload)?;
    Ok(mapping::download(&kept.reading, &kept.upload.mapping))
}

async fn remap(
    signed: SignedIn,
    Extension(uploads): Extension<Arc<Uploads>>,
    Query(token): Query<Token>,
    posted: Posted,
) -> PageResult<Html> {
    let Kept { upload, token, reading, .. } = uploads.find(&signed, &token.upload)?;
    let mut upload =
        Upload { mapping: mapping::apply(&reading, &upload.mapping, &posted), ..Upload::clone(&upload) };
    upload.options.mode = mapping::mode(&posted).unwrap_or(upload.options.mode);
    respond(&signed, &uploads, Arc::new(upload), token, true).await
}

async fn download(
    signed: SignedIn,
    Extension(uploads): Extension<Arc<Uploads>>,
    Query(token): Query<Token>,
) -> PageResult {
    let report = uploads.find(&signed, &token.upload)?.report;
    let headers = [
        (header::CONTENT_TYPE, "text/plain; charset=utf-8"),
        (header::CONTENT_DISPOSITION, "attachment; filename=\"import.txt\""),
    ];
    Ok((headers, report.to_string()).into_response())
}

/// Runs the import or its check, and renders the report.
async fn respond(
    signed: &SignedIn,
    uploads: &Arc<Uploads>,
    upload: Arc<Upload>,
    token: String,
    dry_run: bool,
) -> PageResult<Html> {
    let l = signed.l;
    let (report, reading) = match uploads.run(signed, &upload, dry_run).await? {
        Ok((report, reading)) => (Ok(report), Arc::new(reading)),
        Err(halt) => (Err(halt.message), Arc::from(halt.reading)),
    };
    let (remap, undoes) = (format!("{PATH}/mapping?upload={token}"), upload.options.mode == Mode::Undo);
    let mapping = mapping::form(l, &remap, &reading, &upload.mapping);
    let whole = report
        .as_ref()
        .map(|report| report.to_text(l == Language::English, usize::MAX))
        .unwrap_or_default()
        .into();
    uploads.keep(Kept {
        token: token.clone(),
        person: signed.me.id.clone(),
        upload,
        report: whole,
        reading: reading.clone(),
    });
    let title = match (&report, dry_run, undoes) {
        (Err(_), ..) => l.t("Нужны соответствия", "A mapping is needed"),
        (_, true, false) => l.t("Что изменит импорт", "What the import would change"),
        (_, true, true) => l.t("Что изменит отмена импорта", "What taking the import back would change"),
        (_, false, false) => l.t("Импорт выполнен", "The import is done"),
        (_, false, true) => l.t("Отмена выполнена", "The import was taken back"),
    };
    let report = match report {
        Ok(report) => report,
        Err(cause) => {
            return Ok(page::full(
                signed,
                title,
                html! { h1 { (title) } (note(l, false, text(l, &cause))) (mapping) },
            ));
        }
    };
    let asks = dry_run && mapping::has_questions(&reading);
    let has_changes = report.created.len() + report.changed.len() + report.authorities > 0;
    let content = html! {
        h1 { (title) }
        p #summary { (text(l, &report.summary())) }
        @if !report.is_complete() {
            (note(l, false, l.t("Принято не всё. Исправленный файл можно загрузить ещё раз: услуги не повторятся", "Not everything is taken. A corrected file can be uploaded again: no service is duplicated")))
        }
        @if asks { (mapping::question(l)) }
        form method="post" action="/services/import/confirm" {
            input type="hidden" name="upload" value=(token);
            @if dry_run && has_changes && !asks { button #confirm { (if undoes { l.t("Отменить импорт", "Take the import back") } else { l.t("Импортировать", "Import") }) } " " }
            @if !dry_run && has_changes && !undoes { button.second #reverse formaction=(remap) name="mode" value="undo" { (l.t("Отменить этот импорт…", "Take this import back…")) } " " }
            a.button.second href=(PATH) { (l.t("Выбрать другой файл", "Choose another file")) } " "
            a.button.second href="/services" { (l.t("К списку услуг", "To the list of services")) } " "
            a.button.second href={ "/services/import/report?upload=" (token) } download { (l.t("Скачать весь отчёт", "Download the whole report")) }
        }
        @if dry_run && !undoes { (mapping::preview(l, &reading)) }
        @for severity in Severity::ALL { (findings(l, &report, severity)) }
        @if dry_run { (mapping) }
    };
    Ok(page::full(signed, title, content))
}

fn findings(l: Language, report: &Report, severity: Severity) -> Html {
    let all = report.findings(severity, l == Language::English);
    let more = |count: usize, shown: usize| html! { @if count > shown { (l.t("и ещё ", "and another ")) (count - shown) } };
    html! {
        @if !all.is_empty() {
            h2 { (text(l, &severity.title())) }
            ul id=(severity.name()) {
                @for one in all.iter().take(FINDINGS_SHOWN) {
                    li {
                        (one.message)
                        @if !one.places.is_empty() {
                            br; small { (one.places[..one.places.len().min(PLACES_SHOWN)].join("; ")) " " (more(one.places.len(), PLACES_SHOWN)) }
                        }
                    }
                }
                @if all.len() > FINDINGS_SHOWN { li { (more(all.len(), FINDINGS_SHOWN)) } }
            }
        }
    }
}
