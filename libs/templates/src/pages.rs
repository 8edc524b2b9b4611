//! The pages of a case's printouts, each of which has the case number and «лист n из m». The pages of a filled
//! official blank are printed at their true size.

use crate::{Error, codes::grouped, render_html};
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
    subject: String,
}

/// Renders the sheet. Its styles affect only its own pages, so it can share a print job with other sheets.
pub fn sheet(pages: &[Page], number: &str) -> Result<String, Error> {
    render_html(include_str!("../templates/official-blank.html"), &Pages { pages, subject: subject(number) })
}

/// Adds the case number and the sheet's number to every page of a rendered form, whoever wrote its template.
///
/// Only newer browsers print in a page's margin. In Okno's pages, `sheets.js` therefore finds `data-sheets`,
/// divides the form into sheets itself, and labels them.
pub fn numbered(html: &str, number: &str) -> String {
    let subject = subject(number);
    format!(
        "{html}<style data-sheets=\"{subject}\">@media (min-width: 100mm) {{ @page {{ @bottom-right {{ \
         content: \"{subject}, лист \" counter(page) \" из \" counter(pages); font: 8pt sans-serif; }} }} }}</style>\n"
    )
}

/// Names the case in text that needs no escaping.
fn subject(number: &str) -> String {
    let digits: String = number.chars().filter(char::is_ascii_digit).collect();
    if digits.is_empty() {
        "Дело без номера".to_owned()
    } else {
        format!("Дело № {}", grouped(&digits))
    }
}
