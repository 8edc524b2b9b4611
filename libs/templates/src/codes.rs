//! Filters for numbers: `barcode` (Code 128), `qr` and `payment_qr` draw them as inline SVG, `grouped` spaces them for people.

use barcoders::sym::code128::Code128;
use minijinja::{Error, ErrorKind, State, Value};
use qrcode::{Color, EcLevel, QrCode, Version, bits::Bits};

/// Characters of a barcode: more would not fit a sheet.
const BARCODE_MAX: usize = 40;
/// Bytes of a QR code: an address.
const QR_MAX: usize = 200;
/// Fuel for choosing a QR code's mask, which takes as long as thousands of instructions.
const QR_FUEL: u64 = 20_000;
/// The largest code of a payment: 1,370 bytes in 137 modules a side, which a telephone still reads from 50 mm.
const PAYMENT_VERSION_MAX: i16 = 30;
/// Blank modules on both sides of the bars; scanners need ten.
const QUIET: usize = 10;

fn invalid(expected: &'static str) -> Error {
    Error::new(ErrorKind::InvalidOperation, expected)
}

/// Nothing for an empty text. A module is one unit of the picture; the style says how wide that is.
pub fn barcode(text: &str) -> Result<Value, Error> {
    if text.is_empty() {
        return Ok(Value::from(""));
    }
    let expected = || invalid("a barcode holds up to 40 Latin letters, digits and signs");
    if text.len() > BARCODE_MAX || !text.bytes().all(|byte| (b' '..=b'~').contains(&byte)) {
        return Err(expected());
    }
    // The library is told the character set by a letter: Ɓ is B, for any text; Ć is C, two digits a symbol.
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
    Ok(picture("barcode", at + QUIET, 1, &bars))
}

/// Nothing for an empty text. The blank border is left to the style.
pub fn qr(state: &State<'_, '_>, text: &str) -> Result<Value, Error> {
    if text.is_empty() {
        return Ok(Value::from(""));
    }
    state.consume_fuel(QR_FUEL)?;
    let code = (text.len() <= QR_MAX).then(|| QrCode::new(text).ok()).flatten();
    let code = code.ok_or_else(|| invalid("a QR code holds up to 200 bytes"))?;
    Ok(squares(&code))
}

/// The code of a line of [`crate::payment`]. All of it goes as bytes: left to itself, the library takes some pairs of Russian
/// letters' bytes for Kanji, and readers then give other text back.
pub fn payment_qr(state: &State<'_, '_>, line: &str) -> Result<Value, Error> {
    state.consume_fuel(4 * QR_FUEL)?;
    let bytes = crate::payment::bytes(line);
    let fits = |version| {
        let mut bits = Bits::new(Version::Normal(version));
        bits.push_byte_data(&bytes).and_then(|()| bits.push_terminator(EcLevel::M)).ok().map(|()| bits)
    };
    let bits = (bytes.len() < 2_000).then(|| (1..=PAYMENT_VERSION_MAX).find_map(fits)).flatten();
    let code = bits.and_then(|bits| QrCode::with_bits(bits, EcLevel::M).ok());
    Ok(squares(&code.ok_or_else(|| invalid("the code of a payment holds up to 1,370 bytes"))?))
}

fn squares(code: &QrCode) -> Value {
    let width = code.width();
    let dark = code.to_colors().into_iter().enumerate().filter(|(_, colour)| *colour == Color::Dark);
    let squares: String = dark.map(|(at, _)| format!("M{} {}h1v1h-1z", at % width, at / width)).collect();
    picture("qr", width, width, &squares)
}

fn picture(class: &str, width: usize, height: usize, path: &str) -> Value {
    Value::from_safe_string(format!(
        "<svg class=\"{class}\" viewBox=\"0 0 {width} {height}\" preserveAspectRatio=\"none\" \
         shape-rendering=\"crispEdges\" aria-hidden=\"true\"><path d=\"{path}\"/></svg>"
    ))
}

/// A case's number as it is read aloud: `100 0000 0018`. Other texts stay as they are.
pub fn grouped(number: &str) -> String {
    if number.len() != 11 || !number.is_ascii() {
        return number.to_owned();
    }
    format!("{} {} {}", &number[..3], &number[3..7], &number[7..])
}
