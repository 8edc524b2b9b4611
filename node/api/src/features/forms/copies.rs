//! Reads the electronic original of a paper copy, with the details of its signatures (R-C8).

use super::{prints::page_address, readable};
use crate::{
    backend::Backend,
    call::Call,
    failure::{Failure, Result},
    written::moment,
};
use okno_client::state::{Answer, verdict};
use okno_domain::{
    case::{Case, scans::PAGES_MAX},
    exchange::{BodyRef, LINE_MAX, hex},
    file::Media,
    refusal::{CASE_LIMIT, SCAN_MISSING, refuse},
    validators::expect_len,
};
use okno_proto::v1::{self, copy_original::Of};
use std::io::Read as _;

use okno_templates::data::Original;
use std::collections::BTreeMap;

/// The maximum size of a printed text, in bytes. It fills some hundreds of pages.
pub(super) const TEXT_BYTES_MAX: usize = 1 << 20;

/// Returns a file's text, with XML as labelled lines.
fn text_of(bytes: &[u8]) -> Result<String> {
    let is_control = |ch: char| ch.is_control() && !ch.is_whitespace();
    let text = okno_settings::decode_text(bytes).ok();
    let text = text
        .filter(|text| !text.trim().is_empty() && !text.contains(is_control) && !text.starts_with("%PDF"));
    let text = text.ok_or_else(|| {
        Failure::field(
            "original",
            "это сообщение — не текст: приложите его к делу как документ",
            "expected a text: add other files to the case as documents",
        )
    })?;
    Ok(readable::xml(&text).unwrap_or(text))
}

/// Returns the XML documents of a signed archive as text. An archive with other documents is refused.
fn text_of_archive(bytes: &[u8]) -> Result<String> {
    let unfit = || {
        Failure::field(
            "original",
            "в архиве нет документа XML: распакуйте его и приложите документ и его подпись",
            "expected an archive with an XML document: unpack it, and add the document and its signature",
        )
    };
    let mut archive = zip::ZipArchive::new(std::io::Cursor::new(bytes)).map_err(|_| unfit())?;
    let (mut text, mut unpacked) = (String::new(), 0);
    for index in 0..archive.len() {
        let (entry, mut content) = (archive.by_index(index).map_err(|_| unfit())?, Vec::new());
        let name = okno_domain::file::plain_name(&String::from_utf8_lossy(entry.name_raw()));
        if name.to_lowercase().ends_with(".xml") {
            unpacked +=
                entry.take(5 * TEXT_BYTES_MAX as u64).read_to_end(&mut content).map_err(|_| unfit())?;
            expect_printable(unpacked / 4)?;
            text += &format!("Файл «{name}»{}\n\n", text_of(&content)?);
        } else if [".sig", ".sgn", ".p7s"].iter().any(|end| name.to_lowercase().ends_with(end)) {
            text += &format!("Файл «{name}» не напечатан и не проверен\n");
        } else if !entry.is_dir() {
            return Err(Failure::field(
                "original",
                &format!(
                    "файл «{name}» из архива нельзя напечатать: распакуйте архив и приложите документы и их подписи"
                ),
                &format!(
                    "expected only XML in the archive, but it has {name}: unpack it, and add the documents and their signatures"
                ),
            ));
        }
    }
    if unpacked == 0 { Err(unfit()) } else { Ok(text) }
}

impl Backend {
    /// Returns the Russian label of a field in which an answer differs from its request.
    pub(crate) fn differing_field(
        &self,
        request: &okno_domain::case::Exchange,
        answer: &Answer,
    ) -> Result<Option<String>> {
        let (body, world) = (self.body_bytes(&request.body)?.unwrap_or_default(), self.query.world());
        let subject = |field: &str| answer.details.get(&format!("{}{field}", verdict::SUBJECT));
        Ok(world
            .catalogue
            .data_kind(&request.kind)
            .and_then(|(_, kind)| kind.differs_from_answer(&body, subject))
            .map(|label| label.ru.clone()))
    }
}

impl Call {
    /// Returns a message that a channel has received. Its connector has verified the signature of a structured one.
    async fn message_original(
        &self,
        name: &str,
        body: Option<&BodyRef>,
        request: Option<&okno_domain::case::Exchange>,
    ) -> Result<Original> {
        let none =
            || Failure::field("original", "такого сообщения у дела нет", "expected a message of this case");
        let body = body.ok_or_else(none)?;
        let bytes = self.body_bytes(body)?.ok_or_else(|| self.platform.not_found(none()))?;
        let original = Original { name: name.to_owned(), sha256: hex(&body.sha256), ..Default::default() };
        // Other JSON may happen to have a field of the same name.
        let is_structured = |answer: &Answer| !answer.summary.is_empty() && !answer.answer_id.is_empty();
        Ok(match self.read_answer(body).await?.filter(is_structured) {
            None => Original { text: text_of(&bytes)?, ..original },
            Some(ref answer)
                if let Some(request) = request
                    && let Some(label) = self.differing_field(request, answer)? =>
            {
                return Err(Failure::field(
                    "original",
                    &format!("ответ расходится с запросом в поле «{label}»: повторите запрос"),
                    &format!("expected an answer about what was asked, but it differs in «{label}»"),
                ));
            }
            Some(answer) if answer.details.contains_key(verdict::UNREAD) => {
                return Err(Failure::field(
                    "original",
                    "сведения ответа — во вложении, которое не прочитано: приложите его к делу как документ и напечатайте",
                    "expected an answer whose attachments were read: add the attachment to the case as a document, and print that",
                ));
            }
            Some(answer) if !answer.whole.is_empty() => {
                return Err(Failure::field(
                    "original",
                    "ответ слишком велик для печати",
                    "expected an answer that is small enough to print",
                ));
            }
            Some(answer) => Original {
                name: format!(
                    "{name} (в изложении МФЦ{})",
                    if answer.attachments.is_empty() { "" } else { ", без вложений" }
                ),
                extract: true,
                text: readable::answer(&answer),
                verified: !answer.signed_by.is_empty(),
                signer: answer.signed_by,
                ..original
            },
        })
    }

    /// Returns a document of the case. The copy has all pages of the files as uploaded, even if the scan omits or reorders
    /// some. Only the officer's page rotations apply.
    async fn document_original(&self, case: &Case, number: u32) -> Result<Original> {
        let document = case.documents().find(|document| document.number == number);
        if document.is_some_and(|one| case.is_superseded(one)) {
            return Err(Failure::Refused(okno_domain::case::printable::not_due(
                "Этот файл не относится к действующему решению: выдавать его нельзя",
                "a document that is not superseded",
            )));
        }
        let scan = case.scan(number).filter(|scan| !scan.files.is_empty());
        let is_xml = scan.is_some_and(|scan| {
            scan.files.iter().all(|file| {
                file.media == Media::Xml
                    || file.name.to_lowercase().ends_with(".zip")
                        && file.media == Media::Other
                        && scan.signatures.iter().any(|one| one.signs == file.id)
            })
        });
        if let Some(file) = scan
            .filter(|scan| !is_xml && scan.pages.is_empty())
            .and_then(|scan| scan.files.iter().find(|file| file.media != Media::Xml))
        {
            return Err(Failure::Refused(okno_domain::entity::Refusal {
                text_ru: format!(
                    "Файл «{}» нельзя напечатать: нужен PDF, XML или изображение. Архив распакуйте и приложите документ и его подпись",
                    file.name
                ),
                text_en: format!(
                    "{} cannot be printed, because it is no PDF, XML or picture. Unpack an archive, and add the document and its signature",
                    file.name
                ),
                ..refuse(SCAN_MISSING).with("document", number.to_string())
            }));
        }
        let (document, scan) = document
            .zip(scan.filter(|scan| is_xml || !scan.pages.is_empty()))
            .ok_or_else(|| Failure::Refused(refuse(SCAN_MISSING).with("document", number.to_string())))?;
        let files = || scan.files.iter().filter(|file| is_xml || file.pages > 0);
        if files().map(|file| file.pages as usize).sum::<usize>() > PAGES_MAX {
            return Err(Failure::Refused(refuse(CASE_LIMIT).with("pages", format!("at most {PAGES_MAX}"))));
        }
        let mut text = String::new();
        if is_xml {
            // Markup takes up to three quarters of a file.
            expect_printable(files().map(|file| file.size as usize / 4).sum())?;
            for file in files() {
                let (_, bytes) = self.read_file_bytes(file.id).await?;
                let read = if file.media == Media::Xml { text_of } else { text_of_archive };
                text.extend((scan.files.len() > 1).then(|| format!("\n\nФайл «{}»\n", file.name)));
                text += &self.files.blocking(move || read(&bytes)).await??;
                expect_printable(text.len())?;
            }
        } else {
            scan.expect_complete().map_err(Failure::Refused)?;
        }
        let (mut signatories, world) = (self.signatories(scan).await?, self.query.world());
        // A signature says nothing about the pages of another file.
        signatories.retain(|one| files().any(|file| file.id == one.file.id));
        let unsigned =
            Vec::from_iter(files().filter(|file| signatories.iter().all(|one| one.file.id != file.id)));
        let at = |ms| moment(&world.directory, case.holding_office(), ms);
        let details = signatories.iter().map(|one| {
            let holder = &one.holder;
            let remarks = (scan.files.len() > 1).then(|| format!("файл «{}»", one.file.name));
            let revoked = holder.revoked_ms.map(|ms| format!(", отозван {}", at(ms))).unwrap_or_default();
            [
                remarks
                    .iter()
                    .chain(&one.remarks)
                    .fold(holder.name.clone(), |name, remark| format!("{name} ({remark})")),
                holder.serial.to_uppercase(),
                format!(
                    "с {} по {}{revoked}{}",
                    at(holder.from_ms),
                    at(holder.until_ms),
                    if holder.until_ms < self.platform.now_ms() {
                        ", подпись поставлена в этот срок"
                    } else {
                        ""
                    }
                ),
            ]
        });
        let details = Vec::from_iter(details);
        let [mut signer, certificate, valid] =
            [0, 1, 2].map(|at| Vec::from_iter(details.iter().map(|one| one[at].as_str())).join("; "));
        for file in unsigned.iter().filter(|_| !details.is_empty()) {
            signer += &format!("; файл «{}» (страниц: {}) не подписан", file.name, file.pages);
        }
        let rotations: BTreeMap<_, _> = scan.displayed().map(|(id, page, turn)| ((id, page), turn)).collect();
        let pages = files().flat_map(|file| (1..=file.pages).map(|page| (file.id, page)));
        let name = case.document_name(document, self.dated(&world));
        let mut attachments = 0;
        for file in files().filter(|file| file.media == Media::Pdf) {
            attachments += self.extras_of(file.id).await?.attachments;
        }
        // A region's own template may know only the name.
        let omitted = if attachments > 0 { ", без вложенных файлов" } else { "" };
        Ok(Original {
            name: format!("{name} {}", document.reference).trim_end().to_owned() + omitted,
            attachments,
            sha256: files().map(|file| file.id.to_string()).collect::<Vec<_>>().join(" "),
            pages: pages
                .map(|page| page_address(page, rotations.get(&page).copied().unwrap_or_default()))
                .collect(),
            verified: unsigned.is_empty(),
            text,
            signer,
            certificate,
            valid,
            ..Default::default()
        })
    }

    /// Returns the requested original. What the officer typed fills only the details that no verified signature gives.
    pub(super) async fn original(&self, case: &Case, requested: v1::CopyOriginal) -> Result<Original> {
        let v1::CopyOriginal { of, extract, signer, certificate, valid } = requested;
        for (field, text) in [("signer", &signer), ("certificate", &certificate), ("valid", &valid)] {
            expect_len(&format!("original.{field}"), text, LINE_MAX).map_err(Failure::Refused)?;
        }
        let mut original = match of {
            Some(Of::Document(number)) => self.document_original(case, number).await?,
            Some(Of::Answer(number)) => {
                let subject = case.requests().find(|one| one.number == number).map_or("", |one| &one.subject);
                let exchange = case.exchanges().find(|one| one.number == number);
                self.message_original(
                    subject,
                    exchange.and_then(|exchange| exchange.answer.as_ref()),
                    exchange,
                )
                .await?
            }
            Some(Of::Letter(number)) => {
                let letter = case.inbound_messages().find(|one| one.number == number).map(|one| &one.letter);
                self.message_original(
                    letter.map_or("", |letter| &letter.subject),
                    letter.map(|letter| &letter.body),
                    None,
                )
                .await?
            }
            None => {
                return Err(Failure::field(
                    "original",
                    "укажите, с какого документа делается экземпляр",
                    "expected the document, answer or letter to make a copy of",
                ));
            }
        };
        expect_printable(original.text.len())?;
        original.extract |= extract;
        for (known, typed) in [
            (&mut original.signer, signer),
            (&mut original.certificate, certificate),
            (&mut original.valid, valid),
        ] {
            if known.is_empty() {
                *known = typed;
            }
        }
        Ok(original)
    }
}

fn expect_printable(bytes: usize) -> Result<()> {
    if bytes > TEXT_BYTES_MAX {
        return Err(Failure::field(
            "original",
            "текст слишком велик для печати",
            "expected a text of at most 1 MiB",
        ));
    }
    Ok(())
}
