//! Reads the electronic original of a paper copy, with the details of its signatures (R-C8).

use super::{prints::page_address, readable};
use crate::{backend::Backend, failure::Failure, middleware::CallContext, written::moment};
use okno_client::state::Answer;
use okno_domain::{
    case::{Case, scans::PAGES_MAX},
    exchange::{BodyRef, LINE_MAX, hex},
    file::Media,
    refusal::{CASE_LIMIT, SCAN_MISSING, refuse},
    validators::expect_len,
};
use okno_proto::v1::{self, copy_original::Of};
use okno_scans::LaterChange;
use okno_templates::data::Original;
use std::{collections::BTreeMap, sync::Arc};

/// The maximum size of a printed text, in bytes. It fills some hundreds of pages.
const TEXT_BYTES_MAX: usize = 1 << 20;

/// Returns a file's text, with XML as labelled lines.
fn text_of(bytes: &[u8]) -> Result<String, Failure> {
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

impl Backend {
    /// Returns a message that a channel has received. Its connector has verified the signature of a structured one.
    async fn message_original(
        self: &Arc<Self>,
        context: &CallContext,
        name: &str,
        body: Option<&BodyRef>,
    ) -> Result<Original, Failure> {
        let none =
            || Failure::field("original", "такого сообщения у дела нет", "expected a message of this case");
        let body = body.ok_or_else(none)?;
        let bytes = self.body_bytes(body)?.ok_or_else(|| self.platform.not_found(none()))?;
        let original = Original { name: name.to_owned(), sha256: hex(&body.sha256), ..Default::default() };
        // Other JSON may happen to have a field of the same name.
        let is_structured = |answer: &Answer| !answer.summary.is_empty() && !answer.answer_id.is_empty();
        Ok(match self.read_answer(context, body).await?.filter(is_structured) {
            None => Original { text: text_of(&bytes)?, ..original },
            Some(answer) if !answer.whole.is_empty() => {
                return Err(Failure::field(
                    "original",
                    "ответ слишком велик для печати",
                    "expected an answer that is small enough to print",
                ));
            }
            Some(answer) => Original {
                text: readable::answer(&answer),
                verified: !answer.signed_by.is_empty(),
                signer: answer.signed_by,
                ..original
            },
        })
    }

    /// Returns a document of the case. The copy has all pages of the files as uploaded, even if the scan omits or reorders
    /// some. Only the officer's page rotations apply.
    async fn document_original(
        self: &Arc<Self>,
        context: &CallContext,
        case: &Case,
        number: u32,
    ) -> Result<Original, Failure> {
        let document = case.documents().find(|document| document.number == number);
        if document.is_some_and(|one| case.is_superseded(one)) {
            return Err(Failure::Refused(okno_domain::case::printable::not_due(
                "Это результат отменённого решения: выдавать его нельзя",
                "a document that is not superseded",
            )));
        }
        let scan = case.scan(number).filter(|scan| !scan.files.is_empty());
        let is_xml = scan.is_some_and(|scan| scan.files.iter().all(|file| file.media == Media::Xml));
        let (document, scan) = document
            .zip(scan.filter(|scan| is_xml || !scan.pages.is_empty()))
            .ok_or_else(|| Failure::Refused(refuse(SCAN_MISSING).with("document", number.to_string())))?;
        let files = || scan.files.iter().filter(|file| is_xml || file.pages > 0);
        if files().map(|file| file.pages as usize).sum::<usize>() > PAGES_MAX {
            return Err(Failure::Refused(refuse(CASE_LIMIT).with("pages", format!("at most {PAGES_MAX}"))));
        }
        let mut text = String::new();
        if is_xml {
            for file in files() {
                text += &text_of(&self.read_file_bytes(context, file.id).await?.1)?;
                expect_printable(&text)?;
            }
        } else {
            scan.expect_complete().map_err(Failure::Refused)?;
        }
        let (mut signatories, world) = (self.signatories(context, scan).await?, self.query.world());
        // A signature says nothing about the pages of another file.
        signatories.retain(|one| files().any(|file| file.id == one.file.id));
        let unsigned =
            Vec::from_iter(files().filter(|file| signatories.iter().all(|one| one.file.id != file.id)));
        let at = |ms| moment(&world.directory, case.holding_office(), ms);
        let details = signatories.iter().map(|one| {
            let holder = &one.holder;
            let remarks = [
                (scan.files.len() > 1).then(|| format!("файл «{}»", one.file.name)),
                one.later.map(|change| {
                    let pages = match change {
                        LaterChange::None => "страницы с тех пор не менялись",
                        LaterChange::Stamps | LaterChange::Pages => {
                            "позже на страницы нанесены штампы, которых эта подпись не заверяет"
                        }
                    };
                    format!("подписана более ранняя версия файла, {pages}")
                }),
            ];
            let revoked = holder.revoked_ms.map(|ms| format!(", отозван {}", at(ms))).unwrap_or_default();
            [
                remarks
                    .into_iter()
                    .flatten()
                    .fold(holder.name.clone(), |name, remark| format!("{name} ({remark})")),
                holder.serial.to_uppercase(),
                format!("с {} по {}{revoked}", at(holder.from_ms), at(holder.until_ms)),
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
        let name = case.document_name(document, &world.catalogue);
        Ok(Original {
            name: format!("{name} {}", document.reference).trim_end().to_owned(),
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
    pub(super) async fn original(
        self: &Arc<Self>,
        context: &CallContext,
        case: &Case,
        requested: v1::CopyOriginal,
    ) -> Result<Original, Failure> {
        let v1::CopyOriginal { of, extract, signer, certificate, valid } = requested;
        for (field, text) in [("signer", &signer), ("certificate", &certificate), ("valid", &valid)] {
            expect_len(&format!("original.{field}"), text, LINE_MAX).map_err(Failure::Refused)?;
        }
        let mut original = match of {
            Some(Of::Document(number)) => self.document_original(context, case, number).await?,
            Some(Of::Answer(number)) => {
                let subject = case.requests().find(|one| one.number == number).map_or("", |one| &one.subject);
                let exchange = case.exchanges().find(|one| one.number == number);
                self.message_original(
                    context,
                    subject,
                    exchange.and_then(|exchange| exchange.answer.as_ref()),
                )
                .await?
            }
            Some(Of::Letter(number)) => {
                let letter = case.inbound_messages().find(|one| one.number == number).map(|one| &one.letter);
                self.message_original(
                    context,
                    letter.map_or("", |letter| &letter.subject),
                    letter.map(|letter| &letter.body),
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
        expect_printable(&original.text)?;
        original.extract = extract;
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

fn expect_printable(text: &str) -> Result<(), Failure> {
    if text.len() > TEXT_BYTES_MAX {
        return Err(Failure::field(
            "original",
            "текст слишком велик для печати",
            "expected a text of at most 1 MiB",
        ));
    }
    Ok(())
}
