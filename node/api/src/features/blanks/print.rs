//! Prints a case's application on the official blank that was in force at its acceptance.

use super::{layout::Layout, overlay::overlay};
use crate::{
    backend::Backend,
    blobs::scan_failure,
    call::Call,
    failure::Result,
    features::forms::{convert::template_invalid, prints::page_address, renderer::Rendered},
};
use bytes::Bytes;
use okno_application::Answers;
use okno_domain::{
    case::Case,
    file::{FileId, Media},
    form::Version,
};
use okno_scans::blank::{Filled, Overlay};
use okno_templates::{data, pages};
use std::sync::Arc;

/// A version of a blank with everything that is needed to fill it.
pub(crate) struct LoadedBlank {
    pub number: u32,
    layout: Layout,
    pdf: Bytes,
}

impl Backend {
    /// Returns the version of the blank on which a case prints, if its service had one. A draft prints on the
    /// latest.
    pub(crate) fn blank_version(&self, case: &Case) -> Result<Option<Version>> {
        let at_ms = case.head().due.as_ref().map_or(i64::MAX, |due| due.accepted_ms);
        let blank = self.blank_entity(&case.head().service)?;
        Ok(blank.and_then(|blank| blank.version_at(at_ms).filter(|version| version.file.is_some()).cloned()))
    }

    /// Loads a version. Returns `None` if this is an office server that lacks its places or its file.
    pub(crate) async fn load_blank(self: &Arc<Self>, version: &Version) -> Result<Option<LoadedBlank>> {
        let (Some(layout), Some(file)) = (self.blank_layout(version)?, &version.file) else {
            return Ok(None);
        };
        let pdf = match self.platform.office() {
            Some(_) => self.prefetched_blank(file.id).await?,
            None => Some(self.blank_bytes(file.id, 0, 0).await?),
        };
        Ok(pdf.map(|pdf| LoadedBlank { number: version.number, layout, pdf }))
    }

    pub(super) async fn fill_blank(&self, pdf: Bytes, overlay: Overlay) -> Result<Filled> {
        let worker = self.files.worker.clone();
        self.files.blocking(move || worker.fill_blank(&pdf[..], overlay)).await?.map_err(scan_failure)
    }
}

impl LoadedBlank {
    /// Returns the hash of the blank's version and of what would be written into its fields.
    pub(crate) fn digest(&self, case: &data::Case, answers: &Answers) -> [u8; 32] {
        let fields = serde_json::json!([self.number, overlay(&self.layout.places, case, answers)]);
        okno_domain::exchange::sha256(fields.to_string().as_bytes())
    }
}

impl Call {
    /// Fills a blank and stores the PDF for `office`. Returns the sheet that shows its pages, and its id.
    pub(crate) async fn print_blank(
        &self,
        office: &str,
        blank: LoadedBlank,
        (case, answers): (&data::Case, &Answers),
    ) -> Result<(Rendered, FileId)> {
        let Filled { pages, pdf } =
            self.fill_blank(blank.pdf, overlay(&blank.layout.places, case, answers)).await?;
        let write =
            move |to: &mut dyn std::io::Write| to.write_all(&pdf).map_err(|error| scan_failure(error.into()));
        let file =
            self.store_file_from(office, "Заявление.pdf", Media::Pdf, pages.len() as u32, write).await?;
        let pages: Vec<_> = (1..)
            .zip(pages)
            .map(|(number, size)| pages::Page {
                url: page_address((file.id, number), 0),
                width: size.width.round() as u32,
                height: size.height.round() as u32,
            })
            .collect();
        let number = case.number.clone();
        let html = self.run_template(move || pages::sheet(&pages, &number)).await?;
        let html = html.map_err(|error| template_invalid(&error))?;
        Ok((Rendered { html, version: blank.number, of_service: true }, file.id))
    }
}
