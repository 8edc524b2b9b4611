//! Checks the attachments of Okno's messages: each must be present and intact, and any signature must be the
//! system's or an officer's.

use crate::control::FileTransport;
use crate::gost;
use crate::server::Emulator;
use crate::smev::fault::Fault;
use crate::smev::hub::ReceivedFile;
use crate::smev::message::made_at;
use crate::smev::mtom::Parts;
use crate::xml::{child, text};
use roxmltree::Node;

/// More than this in one message must go by FTP.
const IN_MESSAGE_MAX: usize = 5 << 20;

fn mismatch(why: String) -> Fault {
    Fault::new("AttachmentContentMiscoordination", why)
}

fn list<'a, 'i>(parent: Node<'a, 'i>, name: &str) -> Vec<Node<'a, 'i>> {
    child(parent, name).iter().flat_map(Node::children).filter(Node::is_element).collect()
}

/// Checks and records the attachments of a call. `call` is the operation's element and `data` its signed
/// part.
pub fn check(
    emulator: &Emulator,
    call: Node<'_, '_>,
    data: Node<'_, '_>,
    parts: &Parts<'_>,
) -> Result<Vec<ReceivedFile>, Fault> {
    let note = |header, name: &str, transport, bytes: &[u8]| {
        let signature = text(header, "SignaturePKCS7");
        let der = gost::decode_base64(signature).unwrap_or_default();
        let signed = !signature.is_empty();
        let personal = signed && !emulator.keys.system.signed_detached(bytes, &der);
        if personal && !emulator.keys.verifies_issued(bytes, &der) {
            return Err(Fault::new("SignatureIsInvalid", format!("подпись вложения {name} неверна")));
        }
        let sha256 = hex::encode(openssl::sha::sha256(bytes));
        Ok(ReceivedFile { name: name.into(), way: transport, bytes: bytes.len(), sha256, signed, personal })
    };
    let (headers, contents) = (list(data, "AttachmentHeaderList"), list(call, "AttachmentContentList"));
    if headers.len() != contents.len() {
        return Err(mismatch(format!("заголовков {}, вложений {}", headers.len(), contents.len())));
    }
    let mut files = Vec::new();
    for header in headers {
        let id = text(header, "contentId");
        let content = contents.iter().find(|content| text(**content, "Id") == id);
        let content = content.and_then(|content| child(*content, "Content"));
        let content = content.ok_or_else(|| mismatch(format!("нет вложения {id}")))?;
        files.push(match child(content, "Include").and_then(|include| include.attribute("href")) {
            Some(href) => {
                let wanted = href.trim_start_matches("cid:").replace("%40", "@");
                let part = parts.files.iter().find(|(id, _)| *id == wanted);
                note(
                    header,
                    id,
                    FileTransport::Mtom,
                    part.ok_or_else(|| mismatch(format!("нет части {href}")))?.1,
                )?
            }
            None => {
                let bytes = gost::decode_base64(content.text().unwrap_or_default());
                note(
                    header,
                    id,
                    FileTransport::Inline,
                    &bytes.ok_or_else(|| mismatch(format!("{id}: не base64")))?,
                )?
            }
        });
    }
    if files.iter().map(|file| file.bytes).sum::<usize>() > IN_MESSAGE_MAX {
        return Err(Fault::new("AttachmentSizeLimitExceeded", "вложения больше 5 МиБ передаются по FTP"));
    }
    for header in list(data, "RefAttachmentHeaderList") {
        let uuid = text(header, "uuid");
        let stored = made_at(uuid).and_then(|_| emulator.store.file_in(uuid));
        let (name, bytes) =
            stored.ok_or_else(|| mismatch(format!("в хранилище нет каталога {uuid} с файлом")))?;
        if gost::decode_base64(text(header, "Hash")) != Some(gost::digest(&bytes)?) {
            return Err(mismatch(format!("хеш файла {name} не совпадает")));
        }
        files.push(note(header, &name, FileTransport::Ftp, &bytes)?);
    }
    Ok(files)
}
