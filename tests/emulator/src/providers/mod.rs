//! Fictitious data providers. Their answers are derived from the request, so a test knows what to expect.

pub mod egrn;
pub mod family;
pub mod fns;
pub mod gmp;
pub mod people;
pub mod portal;
pub mod small;

use crate::smev::message::Payload;
use roxmltree::Node;

/// The answer to a request's primary content. `None`: SMEV knows no such kind of data.
pub fn answer(request: Node<'_, '_>, charges: u32) -> Option<Payload> {
    let namespace = request.tag_name().namespace()?;
    let (family, version) = namespace.rsplit_once('/')?;
    let only = |known: &str, payload| if version == known { payload } else { unknown() };
    Some(match family {
        _ if family.starts_with("urn://roskazna.ru/gisgmp/xsd/services/export-") => {
            let payload = gmp::answer(request, charges)?;
            if gmp::VERSIONS.contains(&version) { payload } else { unknown() }
        }
        "urn://x-artefacts-fns-vipul-tosmv-ru/311-14" => only("4.0.6", fns::company(request)),
        "urn://x-artefacts-fns-vipip-tosmv-ru/311-15" => only("4.0.5", fns::trader(request)),
        _ => {
            people::answer(request).or_else(|| family::answer(request)).or_else(|| small::answer(request))?
        }
    })
}

/// Returns the file that a provider sends with this content, if it sends one.
pub fn file(payload: &Payload) -> Option<Vec<u8>> {
    match payload {
        Payload::Data(xml) => egrn::file(xml),
        Payload::Request(xml) => portal::file(xml),
        _ => None,
    }
}

/// Returns a provider's rejection of an unknown version or format.
pub fn unknown() -> Payload {
    Payload::Rejected("UNKNOWN_REQUEST_DESCRIPTION", "Запрос не распознан: другая версия или форма".into())
}

/// Returns a stable hash of the text (FNV-1a).
fn stable_hash(text: &str) -> u64 {
    text.bytes()
        .fold(0xcbf2_9ce4_8422_2325, |sum, byte| (sum ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3))
}

fn today() -> jiff::civil::Date {
    jiff::tz::Offset::constant(3).to_datetime(jiff::Timestamp::now()).date()
}
