//! Template filters for codes. `barcode` (Code 128), `qr` and `payment_qr` draw inline SVG, and `grouped`
//! adds spaces to a case number.

use barcoders::sym::code128::Code128;
use minijinja::{Error, ErrorKind, State, Value};
use qrcode::{Color, EcLevel, QrCode, Version, bits::Bits};

/// The maximum number of characters in a barcode. More would not fit on a page.
const BARCODE_MAX: usize = 40;
/// The maximum number of bytes in a QR code, enough for a URL.
const QR_MAX: usize = 200;
/// The template fuel charged for a QR code. Choosing its mask takes as long as thousands of instructions.
const QR_FUEL: u64 = 20_000;
/// The largest QR version for a payment: 1,370 bytes in 137 modules per side, which a phone can still read at
/// 50 mm.
const PAYMENT_VERSION_MAX: i16 = 30;
/// The quiet zone on each side of a barcode, in modules. Scanners need ten.
const QUIET: usize = 10;

fn invalid(expected: &'static str) -> Error {
    Error::new(ErrorKind::InvalidOperation, expected)
}

/// Renders a Code 128 barcode as SVG, or nothing for an empty text. A module is one SVG unit, and the style
/// sheet sets its width.
pub fn barcode(text: &str) -> Result<Value, Error> {
    if text.is_empty() {
        return Ok(Value::from(""));
    }
    let expected = || invalid("a barcode holds up to 40 Latin letters, digits and signs");
    if text.len() > BARCODE_MAX || !text.bytes().all(|byte| (b' '..=b'~').contains(&byte)) {
        return Err(expected());
    }
    // The library selects a code set by a prefix letter: Ɓ for set B (any text) and Ć for set C (two digits
    // per symbol).
    let sets = match (text.bytes().all(|byte| byte.is_ascii_digit()), text.len()) {
        (true, length) if length % 2 == 0 => format!("Ć{text}"),
        (true, 3..) => format!("Ɓ{}Ć{}", &text[..1], &text[1..]),
        _ => format!("Ɓ{text}"),
    };
    let modules = Code128::new(sets).map_err(|_| expected())?.encode();
    let (mut at, mut bars) = (QUIET, String::new());
    for run in modules.chunk_by(|one, next| one == next) {
        if run[0] == 1 {
            bars.push_str(&format!("M{at} 0h{0}v1h-{0}z", run.len()));
        }
        at += run.len();
    }
    Ok(svg("barcode", at + QUIET, 1, &bars))
}

/// Renders a QR code as SVG, or nothing for an empty text. The style sheet must add the quiet zone.
pub fn qr(state: &State<'_, '_>, text: &str) -> Result<Value, Error> {
    if text.is_empty() {
        return Ok(Value::from(""));
    }
    state.consume_fuel(QR_FUEL)?;
    let code = (text.len() <= QR_MAX).then(|| QrCode::new(text).ok()).flatten();
    let code = code.ok_or_else(|| invalid("a QR code holds up to 200 bytes"))?;
    Ok(qr_svg(&code))
}

/// Renders a [`crate::payment`] string as a QR code. It forces byte mode, because the library would encode
/// some byte pairs of Russian text as Kanji, which scanners decode differently.
pub fn payment_qr(state: &State<'_, '_>, line: &str) -> Result<Value, Error> {
    state.consume_fuel(4 * QR_FUEL)?;
    let bytes = crate::payment::bytes(line);
    let fits = |version| {
        let mut bits = Bits::new(Version::Normal(version));
        bits.push_byte_data(&bytes).and_then(|()| bits.push_terminator(EcLevel::M)).ok().map(|()| bits)
    };
    let bits = (bytes.len() < 2_000).then(|| (1..=PAYMENT_VERSION_MAX).find_map(fits)).flatten();
    let code = bits.and_then(|bits| QrCode::with_bits(bits, EcLevel::M).ok());
    Ok(qr_svg(&code.ok_or_else(|| invalid("the code of a payment holds up to 1,370 bytes"))?))
}

fn qr_svg(code: &QrCode) -> Value {
    let width = code.width();
    let dark = code.to_colors().into_iter().enumerate().filter(|(_, colour)| *colour == Color::Dark);
    let qr_svg: String = dark.map(|(at, _)| format!("M{} {}h1v1h-1z", at % width, at / width)).collect();
    svg("qr", width, width, &qr_svg)
}

fn svg(class: &str, width: usize, height: usize, path: &str) -> Value {
    Value::from_safe_string(format!(
        "<svg class=\"{class}\" viewBox=\"0 0 {width} {height}\" preserveAspectRatio=\"none\" \
         shape-rendering=\"crispEdges\" aria-hidden=\"true\"><path d=\"{path}\"/></svg>"
    ))
}

/// Formats an 11-digit case number in groups, as in `100 0000 0018`. Other text is returned unchanged.
pub fn grouped(number: &str) -> String {
    if number.len() != 11 || !number.is_ascii() {
        return number.to_owned();
    }
    format!("{} {} {}", &number[..3], &number[3..7], &number[7..])
}
