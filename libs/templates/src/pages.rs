//! Builds the sheet that prints the pages of a filled official blank at their true size.

use crate::{Error, render_html};
use serde::Serialize;

/// A page of a PDF.
#[derive(Debug, Clone, Serialize)]
pub struct Page {
    /// The URL of the page's image.
    pub url: String,
    /// The size in whole millimetres.
    pub width: u32,
    pub height: u32,
}

#[derive(Serialize)]
struct Pages<'a> {
    pages: &'a [Page],
}

/// Renders the sheet. Its styles affect only its own pages, so it can share a print job with other sheets.
pub fn sheet(pages: &[Page]) -> Result<String, Error> {
    render_html(include_str!("../templates/official-blank.html"), &Pages { pages })
}
