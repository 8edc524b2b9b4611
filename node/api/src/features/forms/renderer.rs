//! Filling printed forms: which template is in force, rendering away from the network's threads, and keeping the bytes.
//!
//! A region's template has passed its example, and may still fail on a real case. Nobody is sent away for that: the next one is
//! taken (the service's own, the region's, the shipped one), and the log says so.

use super::convert::template_invalid;
use crate::{backend::Backend, failure::Failure, middleware::CallContext};
use arc_swap::ArcSwap;
use okno_domain::{
    file::{FileRef, Media},
    form::{self, Version, form_ref},
    level,
};
use okno_templates::{Form, render_html};
use serde::Serialize;
use std::{sync::Arc, time::Duration};
use tokio::sync::Semaphore;

/// Sheets rendered at a time. Each may take 16 MB and a core for some tens of milliseconds.
const RENDERING_MAX: usize = 2;
/// How long a sheet waits for its turn; then the caller goes to another node.
const TURN_WITHIN: Duration = Duration::from_secs(2);

/// What a node needs to print.
pub struct Press {
    turns: Arc<Semaphore>,
    /// Where applicants ask about their cases; empty: the node knows no address of pages.
    status_address: ArcSwap<String>,
}

impl Press {
    /// `addresses`: of the pages of all nodes.
    pub fn new(addresses: &[String]) -> Self {
        Self {
            turns: Arc::new(Semaphore::new(RENDERING_MAX)),
            status_address: ArcSwap::from_pointee(
                addresses.first().map(|address| format!("{address}/status")).unwrap_or_default(),
            ),
        }
    }

    pub fn status_address(&self) -> String {
        self.status_address.load().to_string()
    }

    /// An office learns it from the cluster.
    pub fn set_status_address(&self, address: String) {
        self.status_address.store(Arc::new(address));
    }

    /// Runs a template when it is its turn.
    pub async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Failure> {
        let turn = tokio::time::timeout(TURN_WITHIN, self.turns.clone().acquire_owned()).await;
        let Ok(Ok(turn)) = turn else {
            return Err(Failure::exhausted("OVERLOADED", "too many forms are being printed"));
        };
        let done = tokio::task::spawn_blocking(move || {
            // Held by the work itself: a caller who has gone frees no core.
            let _turn = turn;
            work()
        });
        done.await.map_err(|error| Failure::Internal { detail: format!("rendering a form: {error}") })
    }
}

/// A form that was filled.
#[derive(Debug, Clone)]
pub struct Rendered {
    pub html: String,
    /// Of its template; 0: the shipped one.
    pub version: u32,
    /// The template was the service's own.
    pub of_service: bool,
}

/// A form that was filled and kept.
#[derive(Debug, Clone)]
pub struct Printed {
    pub html: String,
    /// As in [`Rendered`].
    pub version: u32,
    /// Nobody holds it yet.
    pub file: FileRef,
}

impl Backend {
    /// The versions of a template as this node knows them, the oldest first.
    pub fn form_versions(&self, form: Form, service: &str) -> Result<Vec<Version>, Failure> {
        let id = form_ref(form.code(), service).id;
        let found = self.query.snapshot().and_then(|view| view.entity::<form::Form>(&id));
        let found = found.map_err(|error| self.unreadable(error))?;
        Ok(found.map(|found| found.value.versions().to_vec()).unwrap_or_default())
    }

    /// `None`: the version went back to the shipped template.
    pub fn form_text(&self, version: &Version) -> Result<Option<String>, Failure> {
        let bytes = version.text.as_ref().map(|text| self.body_bytes(text)).transpose()?.flatten();
        Ok(bytes.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
    }

    /// The region's templates that are in force for a service (empty: none), the nearest first: version, whether it is the
    /// service's own, text.
    pub fn templates(&self, form: Form, service: &str) -> Result<Vec<(u32, bool, String)>, Failure> {
        let own = (form == Form::Application && !service.is_empty()).then_some(service);
        let mut found = Vec::new();
        for service in own.into_iter().chain([""]) {
            if let Some(last) = self.form_versions(form, service)?.last() {
                found.extend(self.form_text(last)?.map(|text| (last.number, !service.is_empty(), text)));
            }
        }
        Ok(found)
    }

    /// Fills a form by the template that this node knows to be in force, at any feature level. `data` is the form's struct of
    /// `okno_templates::data`. Nothing is kept.
    pub async fn render_form(
        &self,
        form: Form,
        service: &str,
        data: impl Serialize + Send + 'static,
    ) -> Result<Rendered, Failure> {
        let templates = self.templates(form, service)?;
        let render = move || {
            for (version, of_service, text) in templates {
                match render_html(&text, &data) {
                    Ok(html) => return Ok(Rendered { html, version, of_service }),
                    // Not its words: they may quote personal data.
                    Err(error) => tracing::warn!(
                        form = form.code(),
                        version,
                        of_service,
                        line = error.line,
                        "a template of the region fails; the next one is used"
                    ),
                }
            }
            render_html(form.shipped(), &data).map(|html| Rendered { html, version: 0, of_service: false })
        };
        self.press.run(render).await?.map_err(|error| template_invalid(&error))
    }

    /// Keeps a sheet as a file that the office's officers may read. Needs feature level 6.
    pub async fn keep_sheet(
        self: &Arc<Self>,
        context: &CallContext,
        office: &str,
        form: Form,
        html: &str,
    ) -> Result<FileRef, Failure> {
        self.needs_level(context, level::PAPERS).await?;
        let name = format!("{}.html", form.names().0);
        self.keep_file(context, office, &name, Media::Html, html.as_bytes().to_vec()).await
    }

    /// Fills a form and keeps it. Whoever names the file in a command must hold it.
    pub async fn print_form(
        self: &Arc<Self>,
        context: &CallContext,
        office: &str,
        form: Form,
        data: impl Serialize + Send + 'static,
    ) -> Result<Printed, Failure> {
        let Rendered { html, version, .. } = self.render_form(form, "", data).await?;
        let file = self.keep_sheet(context, office, form, &html).await?;
        Ok(Printed { html, version, file })
    }
}
