//! Renders printed forms: selects the template in force, renders it off the network threads, and stores the
//! result.
//!
//! A region's template has been tested with example data, but may still fail on a real case. The visitor must
//! still get the form, so the failure is logged and the next template is used. The order is the service's own
//! template, the region's, and then the shipped one.

use super::convert::template_invalid;
use crate::{
    backend::Backend,
    call::Call,
    failure::{Failure, Result},
};
use arc_swap::ArcSwap;
use okno_domain::{
    file::{FileRef, Media},
    form::{self, Version, form_ref},
    level,
};
use okno_infra::shares::Turns;
use okno_templates::{Form, pages, render_html};
use serde::Serialize;
use std::{sync::Arc, time::Duration};

/// The maximum number of sheets rendered at once. Each may use 16 MB, and a core for tens of milliseconds.
const RENDERING_MAX: usize = 2;
/// The longest wait for a rendering slot. After that the call fails, and the caller tries another node.
const SLOT_TIMEOUT: Duration = Duration::from_secs(2);

/// Runs form templates with bounded concurrency, and holds the status page address that is printed on forms.
pub struct FormRenderer {
    turns: Turns,
    /// The URL at which applicants check the status of their cases. It is empty if the node knows no web
    /// address.
    status_address: ArcSwap<String>,
}

impl FormRenderer {
    /// Creates a renderer. `addresses` are the web addresses of all nodes, and the first is used for the
    /// status page.
    pub fn new(addresses: &[String]) -> Self {
        Self {
            // The door bounds the calls that wait.
            turns: Turns::new(RENDERING_MAX, usize::MAX),
            status_address: ArcSwap::from_pointee(
                addresses.first().map(|address| format!("{address}/status")).unwrap_or_default(),
            ),
        }
    }

    pub fn status_address(&self) -> String {
        self.status_address.load().to_string()
    }

    /// Sets the status page address. An office server receives it from the cluster.
    pub fn set_status_address(&self, address: String) {
        self.status_address.store(Arc::new(address));
    }
}

/// A rendered form.
#[derive(Debug, Clone)]
pub struct Rendered {
    pub html: String,
    /// The template's version, or 0 for the shipped template.
    pub version: u32,
    /// True if the service's own template was used.
    pub of_service: bool,
}

/// A form that was rendered and stored as a file.
#[derive(Debug, Clone)]
pub struct Printed {
    pub html: String,
    /// The template's version, or 0 for the shipped template.
    pub version: u32,
    /// The stored sheet. No entity refers to it yet.
    pub file: FileRef,
}

impl Backend {
    /// Returns the versions of a template that this node has applied, oldest first.
    pub fn form_versions(&self, form: Form, service: &str) -> Result<Vec<Version>> {
        let id = form_ref(form.code(), service).id;
        let found = self.query.snapshot().and_then(|view| view.entity::<form::Form>(&id));
        let found = found.map_err(|error| self.storage_failure(error))?;
        Ok(found.map(|found| found.value.versions().to_vec()).unwrap_or_default())
    }

    /// Returns the text of a template version, or `None` if the version reset the form to the shipped
    /// template.
    pub fn form_text(&self, version: &Version) -> Result<Option<String>> {
        let bytes = version.text.as_ref().map(|text| self.body_bytes(text)).transpose()?.flatten();
        Ok(bytes.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
    }

    /// Returns the region's templates in force for `service` (which may be empty), most specific first. Each
    /// item has the version, whether the template is the service's own, and the text.
    pub fn templates(&self, form: Form, service: &str) -> Result<Vec<(u32, bool, String)>> {
        let own = (form == Form::Application && !service.is_empty()).then_some(service);
        let mut found = Vec::new();
        for service in own.into_iter().chain([""]) {
            if let Some(last) = self.form_versions(form, service)?.last() {
                found.extend(self.form_text(last)?.map(|text| (last.number, !service.is_empty(), text)));
            }
        }
        Ok(found)
    }
}

impl Call {
    /// Runs template work on a blocking thread, once it is the caller's turn.
    pub async fn run_template<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T> {
        let turn = self.form_renderer.turns.take(&self.caller().principal);
        let Ok(Some(turn)) = tokio::time::timeout(SLOT_TIMEOUT, turn).await else {
            return Err(Failure::exhausted("OVERLOADED", "too many forms are being printed"));
        };
        let done = tokio::task::spawn_blocking(move || {
            // The work holds the turn, because it keeps using a core even if the caller disconnects.
            let _turn = turn;
            work()
        });
        done.await.map_err(|error| Failure::Internal { detail: format!("rendering a form: {error}") })
    }

    /// Renders a form with the template in force on this node, without storing it. Works at any feature
    /// level. `data` is the form's struct from `okno_templates::data`.
    pub async fn render_form(
        &self,
        form: Form,
        service: &str,
        data: impl Serialize + Send + 'static,
    ) -> Result<Rendered> {
        let templates = self.templates(form, service)?;
        let render = move || {
            for (version, of_service, text) in templates {
                match render_html(&text, &data) {
                    Ok(html) => return Ok(Rendered { html, version, of_service }),
                    // Do not log the error message, because it may quote personal data.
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
        self.run_template(render).await?.map_err(|error| template_invalid(&error))
    }

    /// Returns the hash of a sheet under one template, which is given by its version and by whether it is the service's own. Returns
    /// `None` if there is no such template, or if it fails.
    pub async fn digest(
        &self,
        form: Form,
        service: &str,
        (version, of_service): (u32, bool),
        data: impl Serialize + Send + 'static,
    ) -> Result<Option<[u8; 32]>> {
        let text = if version == 0 {
            Some(form.shipped().to_owned())
        } else {
            let versions = self.form_versions(form, if of_service { service } else { "" })?;
            versions
                .iter()
                .find(|one| one.number == version)
                .map(|one| self.form_text(one))
                .transpose()?
                .flatten()
        };
        self.run_template(move || {
            Some(okno_domain::exchange::sha256(render_html(&text?, &data).ok()?.as_bytes()))
        })
        .await
    }

    /// Stores a sheet as a file that the office's officers may read. Requires feature level 6.
    pub async fn store_sheet(&self, office: &str, form: Form, html: &str) -> Result<FileRef> {
        self.require_level(level::DOCUMENTS).await?;
        let name = format!("{}.html", form.names().0);
        self.store_file(office, &name, Media::Html, html.as_bytes().to_vec()).await
    }

    /// Renders a form and stores it. The entity that receives the file in a command must hold a reference to
    /// it, or the file expires. `case` is the number of the case that the form belongs to, if any.
    pub async fn print_form(
        &self,
        office: &str,
        form: Form,
        case: Option<&str>,
        data: impl Serialize + Send + 'static,
    ) -> Result<Printed> {
        let Rendered { html, version, .. } = self.render_form(form, "", data).await?;
        let html = case.map(|number| pages::numbered(&html, number)).unwrap_or(html);
        let file = self.store_sheet(office, form, &html).await?;
        Ok(Printed { html, version, file })
    }
}
