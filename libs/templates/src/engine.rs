//! Rendering, bounded in time, memory and output. The bounds hold for the language of `language`, and are counted in steps,
//! not by a clock: what renders on one node renders on all.

use crate::{Error, codes, language, markup};
use minijinja::{AutoEscape, Environment, UndefinedBehavior, Value, syntax::SyntaxConfig, value::Serde};
use serde::Serialize;
use std::{io, thread};

/// Of a template, in UTF-8: room for a coat of arms as a `data:` picture.
pub const TEMPLATE_BYTES_MAX: usize = 48 * 1024;
/// Of a rendered form: a register of 500 cases, each with its barcode.
pub const SHEET_BYTES_MAX: usize = 1024 * 1024;
/// Of a rendered text.
pub const TEXT_BYTES_MAX: usize = 8 * 1024;
/// Depth of macros and loops, as the engine counts it.
const DEPTH_MAX: usize = 60;
/// An overflowing stack would end the process. Only what is touched of it takes memory.
const STACK_BYTES: usize = 64 * 1024 * 1024;
/// What every shipped template includes as "style".
const STYLE: &str = include_str!("../templates/style.css");

struct Bounds {
    /// One is an instruction, or 64 bytes that are made.
    fuel: u64,
    bytes: usize,
    html: bool,
}

/// At most 16 MB.
const SHEET: Bounds = Bounds { fuel: 250_000, bytes: SHEET_BYTES_MAX, html: true };
const TEXT: Bounds = Bounds { fuel: 10_000, bytes: TEXT_BYTES_MAX, html: false };

/// A whole HTML document that loads nothing from elsewhere and runs nothing, wherever it is opened. All data are escaped; a
/// variable that is not there is an error. Blocks: about a millisecond as a rule, some tens for a template that never ends.
pub fn render_html(source: &str, data: &impl Serialize) -> Result<String, Error> {
    let body = render(source, data, &SHEET)?;
    markup::check(&body, source)?;
    Ok(format!("{}{body}\n", markup::OPENING))
}

/// A plain text, in which nothing is escaped; a variable that is not there is an error. Blocks for some milliseconds at most.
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

/// Takes so many bytes and no more.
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
