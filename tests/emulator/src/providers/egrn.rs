//! The register of real estate. It checks a request's signed package, and answers with an extract in a ZIP archive.
//! An object whose cadastral number ends in 9999 is not registered. With these endings, the archive has something else:
//! a refusal (9001), a notice of absence (9002), an unknown document (9003), or another object's extract (9004). With 9005, an
//! interim answer comes first.

use crate::gost::{self, Keys};
use crate::providers::{today, unknown};
use crate::smev::message::Payload;
use crate::xml::{all, deep_text};
use roxmltree::Node;
use std::io::{Cursor, Read as _, Write as _};

const FAMILY: &str = "urn://x-artefacts-rosreestr-gov-ru/virtual-services/egrn-statement/";
const VERSION: &str = "1.1.2";
/// Limit on one unpacked file of a package.
const FILE_BYTES_MAX: u64 = 1 << 20;
/// The start of the name of an extract's file. The cadastral number follows, with hyphens for colons.
const EXTRACT: &str = "extract_";

/// The answer to a request. `None`: it is of another kind.
pub fn answer(request: Node<'_, '_>, keys: &Keys) -> Option<Payload> {
    if request.tag_name().namespace()?.strip_prefix(FAMILY)? != VERSION {
        return Some(unknown());
    }
    Some(match cadastral_number(request, keys) {
        None => Payload::Rejected("FAILURE", "Пакет неполон, или его подписи неверны".into()),
        Some(number) if number.ends_with("9999") => Payload::Rejected("NO_DATA", "Объект не найден".into()),
        Some(number) => Payload::Data(format!(
            "<Response xmlns=\"{FAMILY}{VERSION}\"><Attachment><IsMTOMAttachmentContent>true</IsMTOMAttachmentContent>\
             <File><fileName>{EXTRACT}{}.xml</fileName></File></Attachment></Response>",
            number.replace(':', "-")
        )),
    })
}

/// Returns the interim answer that precedes this final one, if there is one.
pub fn interim(payload: &Payload) -> Option<Payload> {
    matches!(payload, Payload::Data(xml) if xml.contains(FAMILY) && xml.contains("9005.xml")).then(|| {
        Payload::Data(format!(
            "<Response xmlns=\"{FAMILY}{VERSION}\"><status><code>10</code><name>Ожидание оплаты</name></status></Response>"
        ))
    })
}

/// Returns the number that the package asks about, if its description and statement are there and signed.
fn cadastral_number(request: Node<'_, '_>, keys: &Keys) -> Option<String> {
    let content = all(request.document().root(), "AttachmentContent").next()?;
    let bytes = gost::decode_base64(deep_text(content, "Content"))?;
    let mut archive = zip::ZipArchive::new(Cursor::new(bytes)).ok()?;
    let mut file = |name: &str| {
        let mut bytes = Vec::new();
        archive.by_name(name).ok()?.take(FILE_BYTES_MAX).read_to_end(&mut bytes).ok()?;
        Some(bytes)
    };
    let mut signed = |element: &'static str| {
        let name = deep_text(all(request, element).next()?, "fileName");
        let (bytes, signature) = (file(name)?, file(&format!("{name}.sig"))?);
        String::from_utf8(bytes).ok().filter(|text| keys.system.signed_detached(text.as_bytes(), &signature))
    };
    signed("RequestDescription")?;
    let statement = signed("Statement")?;
    let statement = roxmltree::Document::parse(&statement).ok()?;
    let number = all(statement.root(), "cadastralNumber").last()?.text()?;
    number.chars().all(|c| c.is_ascii_digit() || c == ':').then(|| number.to_owned())
}

/// Returns the archive that goes with the primary content `xml`, if that is an answer of this provider.
pub fn file(xml: &str) -> Option<Vec<u8>> {
    let (_, rest) = xml.split_once(FAMILY)?.1.split_once(EXTRACT)?;
    let (number, _) = rest.split_once(".xml")?;
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    archive.start_file(format!("{EXTRACT}{number}.xml"), zip::write::SimpleFileOptions::default()).ok()?;
    let document = match number.rsplit('-').next()? {
        "9001" => "<exract_decision_refuse_provide_info/>".to_owned(),
        "9002" => "<exract_notice_absence_request_info_12/>".to_owned(),
        "9003" => "<letter/>".to_owned(),
        "9004" => extract("50:00:0000000:1"),
        _ => extract(&number.replace('-', ":")),
    };
    archive.write_all(document.as_bytes()).ok()?;
    Some(archive.finish().ok()?.into_inner())
}

/// Returns the extract about a flat with one owner and a mortgage.
fn extract(number: &str) -> String {
    include_str!("extract.xml")
        .replace("CADASTRAL-NUMBER", number)
        .replace("2026-01-01", &today().to_string())
}
