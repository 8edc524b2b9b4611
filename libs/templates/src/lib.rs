//! Renders printed forms and notice texts from templates that a region may customise
//! (`docs/administrator/forms.md`).
//!
//! - [`Form`]: the available forms, each with its default template and sample data.
//! - [`data`]: the data passed to templates. [`complaint`] and [`complex`] have that of their own forms.
//! - `engine`: rendering with resource limits. `language`: the subset of Jinja for which those limits hold.
//! - `markup`: HTML that a form may not contain.
//! - [`pages`]: a sheet that shows the pages of a PDF.
//! - [`privacy`]: the act of destruction and the answer to a person.
//! - `codes`: barcodes and QR codes. [`payment`]: the contents of a payment QR code.
//!
//! The crate uses no clock, files or network, so the same template and data always give the same bytes.

mod codes;
pub mod complaint;
pub mod complex;
pub mod data;
mod engine;
mod error;
pub mod examples;
mod form;
mod language;
mod markup;
pub mod pages;
pub mod payment;
pub mod privacy;

pub use engine::{SHEET_BYTES_MAX, TEMPLATE_BYTES_MAX, TEXT_BYTES_MAX, render_html, render_text};
pub use error::Error;
pub use form::Form;
pub use markup::text_of;
