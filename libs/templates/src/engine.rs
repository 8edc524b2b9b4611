//! Template rendering with limits on time, memory and output size. The limits hold for the Jinja subset that
//! `language` enforces. They count steps rather than elapsed time, so a template that renders on one node
//! renders on all.

use crate::{Error, codes, language, markup};
use minijinja::{AutoEscape, Environment, UndefinedBehavior, Value, syntax::SyntaxConfig, value::Serde};
use serde::Serialize;
use std::{io, thread};

/// The maximum size of a template in UTF-8 bytes. It leaves room for a coat of arms as a `data:` image.
pub const TEMPLATE_BYTES_MAX: usize = 48 * 1024;
/// The maximum size of a rendered form, enough for a register of 500 cases with a barcode each.
pub const SHEET_BYTES_MAX: usize = 1024 * 1024;
/// The maximum size of a rendered plain text.
pub const TEXT_BYTES_MAX: usize = 8 * 1024;
/// The maximum nesting depth of macros and loops, as minijinja counts it.
const DEPTH_MAX: usize = 60;
/// The stack size of the rendering thread. It is large because an overflow would end the process, and
/// untouched stack uses no memory.
const STACK_BYTES: usize = 64 * 1024 * 1024;
/// The style sheet that every default template includes as "style".
const STYLE: &str = include_str!("../templates/style.css");

struct Bounds {
    /// The fuel budget. One unit pays for one instruction or 64 bytes of generated text.
    fuel: u64,
    bytes: usize,
    html: bool,
}

/// The limits for an HTML form. Its fuel allows at most 16 MB of generated text.
const SHEET: Bounds = Bounds { fuel: 250_000, bytes: SHEET_BYTES_MAX, html: true };
const TEXT: Bounds = Bounds { fuel: 10_000, bytes: TEXT_BYTES_MAX, html: false };

/// Renders a complete HTML document that runs no scripts and loads no external resources, wherever it is
/// opened. All data is escaped, and an undefined variable is an error. The call blocks, typically for a
/// millisecond, or some tens of milliseconds for a runaway template.
pub fn render_html(source: &str, data: &impl Serialize) -> Result<String, Error> {
    let body = render(source, data, &SHEET)?;
    markup::check(&body, source)?;
    Ok(format!("{}{body}\n", markup::PREAMBLE))
}

/// Renders plain text without escaping. An undefined variable is an error. The call blocks for a few
/// milliseconds at most.
pub fn render_text(source: &str, data: &impl Serialize) -> Result<String, Error> {
    render(source, data, &TEXT)
}

fn render(source: &str, data: &impl Serialize, bounds: &Bounds) -> Result<String, Error> {
    if source.len() > TEMPLATE_BYTES_MAX {
        return Err(Error::new(
            None,
            format!("шаблон длиннее {TEMPLATE_BYTES_MAX} байт"),
            format!("the template is longer than {TEMPLATE_BYTES_MAX} bytes"),
        ));
    }
    language::check(source)?;
    let data = Value::from(Serde(data));
    let broken = || Error::new(None, "шаблон не удалось выполнить", "the template could not be run");
    thread::scope(|scope| {
        let builder = thread::Builder::new().name("template".to_owned()).stack_size(STACK_BYTES);
        let running = builder.spawn_scoped(scope, || run(source, data, bounds)).map_err(|_| broken())?;
        running.join().map_err(|_| broken())?
    })
}

fn run(source: &str, data: Value, bounds: &Bounds) -> Result<String, Error> {
    let fault = |error: minijinja::Error| Error::of(&error, source);
    let mut engine = Environment::new();
    engine.set_fuel(Some(bounds.fuel));
    engine.set_recursion_limit(DEPTH_MAX);
    engine.set_undefined_behavior(UndefinedBehavior::Strict);
    engine.add_filter("grouped", codes::grouped);
    if bounds.html {
        engine.set_syntax(
            SyntaxConfig::builder().trim_blocks(true).lstrip_blocks(true).build().map_err(fault)?,
        );
        engine.set_auto_escape_callback(|_| AutoEscape::Html);
        engine.add_filter("barcode", codes::barcode);
        engine.add_filter("qr", codes::qr);
        engine.add_filter("payment_qr", codes::payment_qr);
        engine.add_template("style", STYLE).map_err(fault)?;
    }
    let template = engine.template_from_named_str("template", source).map_err(fault)?;
    let mut output = Output { bytes: Vec::new(), room: bounds.bytes, full: false };
    match template.render_captured_to(data, &mut output) {
        Ok(_) => Ok(String::from_utf8_lossy(&output.bytes).into_owned()),
        Err(error) if output.full => Err(Error::new(
            error.line(),
            format!("получается больше {} байт", bounds.bytes),
            format!("it comes to more than {} bytes", bounds.bytes),
        )),
        Err(error) => Err(fault(error)),
    }
}

/// An output buffer that fails writes beyond its size limit.
struct Output {
    bytes: Vec<u8>,
    room: usize,
    full: bool,
}

impl io::Write for Output {
    fn write(&mut self, more: &[u8]) -> io::Result<usize> {
        if self.bytes.len() + more.len() > self.room {
            self.full = true;
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        self.bytes.extend_from_slice(more);
        Ok(more.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
