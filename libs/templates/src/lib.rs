//! Printed forms and texts of notices, from templates that a region may change (`docs/administrator/forms.md`).
//!
//! - [`Form`]: the forms there are, each with its shipped template and a made-up example · [`data`]: what templates are given
//! - `engine`: rendering within bounds · `language`: the part of Jinja that those bounds hold for
//! - `markup`: what a sheet may not hold · `codes`: barcodes and QR codes · [`payment`]: what the code of a payment says
//!
//! Nothing here reads a clock, a file or the network: one template and the same data give the same bytes.

mod codes;
pub mod data;
mod engine;
mod error;
mod examples;
mod form;
mod language;
mod markup;
pub mod payment;

pub use engine::{SHEET_BYTES_MAX, TEMPLATE_BYTES_MAX, TEXT_BYTES_MAX, render_html, render_text};
pub use error::Error;
pub use form::Form;
pub use markup::text_of;
