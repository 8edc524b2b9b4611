//! The button that scans with the window's scanner (docs/administrator/scanners.md). The server of the pages drives
//! the scanner, so an office server does it without its link too. Only the directory can name a scanner's address.
//!
//! A scan is one request. It runs to its end even if the browser goes away, and the script reads its progress from the
//! response as it arrives. Nothing is remembered between requests, so any node can serve the next one.
//!
//! Code map:
//! - `batch`: runs the scanner and uploads its pages.
//! - `case`: scanning on a case's pages. `reception::scans` does it before the case exists.
//! - `words`: what the clerk is told.

mod batch;
pub mod case;
pub mod words;

pub use batch::{Batch, Scanners, patiently};

use crate::{prelude::*, server::is_from_script};
use axum::body::Body;
use http::{HeaderMap, HeaderName, header};
use okno_escl::{Settings, Source};
use serde_json::{Value, json};
use std::{collections::BTreeMap, convert::Infallible, time::Duration};
use tokio::{sync::watch, task::JoinHandle};

/// The id of the form with the options, which every scan button submits.
const FORM: &str = "scanner";
/// The longest silence of a response. Proxies close connections that are silent for longer.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);
const PROXY_BUFFERING: HeaderName = HeaderName::from_static("x-accel-buffering");
/// The sources: the value in the form, the Russian and English labels, and the scanner's setting.
const SOURCES: [(&str, &str, &str, Option<Source>); 4] = [
    ("any", "Из лотка, а если он пуст — со стекла", "The feeder, or the glass if it is empty", None),
    ("duplex", "Из лотка, с двух сторон", "The feeder, both sides", Some(Source::Duplex)),
    ("feeder", "Из лотка, с одной стороны", "The feeder, one side", Some(Source::Feeder)),
    ("glass", "Со стекла", "The glass", Some(Source::Glass)),
];

/// Returns the scanner of the window at which this person works.
pub fn of(signed: &SignedIn) -> Option<&v1::WindowScanner> {
    let (station, office) = (signed.workstation.as_ref()?, signed.office().ok()?);
    station.scanner.as_ref().filter(|_| station.offices.contains(&office.code))
}

/// Returns the label of the button that uploads a scan from a file.
pub fn file_label(signed: &SignedIn) -> &'static str {
    if of(signed).is_some() {
        signed.l.t("Из файла", "From a file")
    } else {
        signed.l.t("Скан", "Scan")
    }
}

/// Renders the options for a page's scan buttons, if the window has a scanner. `subject` identifies the reception or
/// the case.
pub fn options(signed: &SignedIn, subject: &str) -> Html {
    let l = signed.l;
    let sources = SOURCES.iter().map(|(value, russian, english, _)| (*value, l.t(russian, english)));
    html! {
        @if of(signed).is_some() {
            form.unprinted id=(FORM) method="post" data-of=(subject) {
                (choice("source", l.t("Откуда сканировать", "Scan from"), SOURCES[0].0, sources))
                label { input type="checkbox" name="drop_blank" value="1"; (l.t("Убирать пустые страницы", "Drop blank pages")) }
            }
        }
    }
}

/// Renders a scan button, if the window has a scanner. `about` names the document for screen readers.
pub fn button(signed: &SignedIn, action: &str, about: &str) -> Html {
    html! {
        @if of(signed).is_some() {
            button.small.unprinted form=(FORM) formaction=(action) {
                (signed.l.t("Сканировать", "Scan now")) @if !about.is_empty() { span.unseen { ": " (about) } }
            }
            " "
        }
    }
}

/// The submitted options.
#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct Options {
    source: String,
    drop_blank: String,
    /// The pages and sheets that the form for a new document has already.
    scanned: String,
    sheets: String,
}

/// What became of a batch's pages.
#[derive(Debug, Default)]
pub struct Placed {
    /// The values that the script puts into the page's fields, by name.
    pub fill: BTreeMap<String, String>,
    /// A sentence for the clerk.
    pub remark: String,
    /// True if the pages are attached to nothing until the clerk submits the filled form.
    pub pending: bool,
}

/// A request to scan.
pub struct Order {
    pub signed: SignedIn,
    pub headers: HeaderMap,
    pub options: Options,
    /// The ids of the files that the document has already.
    pub files: Vec<String>,
    /// The page to which a browser without the script returns.
    pub back: String,
}

/// The end of a scan. It is `complete` if every sheet is in the document.
struct Ending {
    text: String,
    complete: bool,
    placed: Placed,
}

impl Order {
    /// Scans, and passes the pages to `place` unless there are none.
    pub async fn run<F>(self, place: impl FnOnce(Batch) -> F + Send + 'static) -> PageResult
    where
        F: Future<Output = PageResult<Placed>> + Send,
    {
        let Self { signed, headers, options, files, back } = self;
        let l = signed.l;
        let russian = "У этого окна нет сканера. Его указывает администратор.";
        let scanner = of(&signed).cloned().ok_or_else(|| {
            PageError::new(l, l.t(russian, "This window has no scanner. An administrator lists it."))
        })?;
        let source =
            SOURCES.iter().find(|(value, ..)| *value == options.source).and_then(|(.., source)| *source);
        let settings = Settings { source, dpi: scanner.dpi, grey: scanner.grey };
        let run =
            batch::Run::begin(signed.clone(), scanner, settings, !options.drop_blank.is_empty(), files)?;
        let progress = run.progress();
        let work = tokio::spawn(async move {
            let batch = run.scan().await;
            let (text, complete) =
                (words::summary(l, &batch), batch.stop.is_none() && !batch.pages.is_empty());
            let placed = if batch.pages.is_empty() { Ok(Placed::default()) } else { place(batch).await };
            match placed {
                Ok(placed) => Ending { text: format!("{text} {}", placed.remark), complete, placed },
                Err(error) => Ending::failed(words::not_placed(l, &error)),
            }
        });
        if is_from_script(&headers) {
            return Ok(events(l, work, progress));
        }
        let ending = work.await.unwrap_or_else(|_| Ending::failed(words::interrupted(l).to_owned()));
        let title = l.t("Сканирование", "Scanning");
        let content = html! {
            h1 { (title) }
            (note(l, ending.complete, &ending.text))
            p { a.button href=(back) autofocus { (l.t("Вернуться", "Go back")) } }
        };
        Ok(page::full(&signed, title, content).into_response())
    }
}

impl Ending {
    fn failed(text: String) -> Self {
        Self { text, complete: false, placed: Placed::default() }
    }

    fn json(&self) -> Value {
        json!({ "text": self.text.trim(), "complete": self.complete, "fill": self.placed.fill, "pending": self.placed.pending })
    }
}

/// Streams the progress and then the ending, each as an event with JSON. Only the ending has `complete`.
fn events(l: Language, work: JoinHandle<Ending>, progress: watch::Receiver<words::Progress>) -> Response {
    let lines = futures::stream::unfold(Some((work, progress)), move |state| async move {
        let (mut work, mut progress) = state?;
        let ended = tokio::select! {
            ended = &mut work => Some(ended),
            Ok(()) = progress.changed() => None,
            () = tokio::time::sleep(PROGRESS_INTERVAL) => None,
        };
        let (event, state) = match ended {
            Some(ended) => {
                (ended.unwrap_or_else(|_| Ending::failed(words::interrupted(l).to_owned())).json(), None)
            }
            None => {
                let text = progress.borrow_and_update().text(l);
                (json!({ "text": text }), Some((work, progress)))
            }
        };
        Some((Ok::<_, Infallible>(format!("data: {event}\n\n")), state))
    });
    ([(header::CONTENT_TYPE, "text/event-stream"), (PROXY_BUFFERING, "no")], Body::from_stream(lines))
        .into_response()
}
