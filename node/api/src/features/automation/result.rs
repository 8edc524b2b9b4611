//! Makes the signed files of a result from an authority's answer.

use super::{Halt, Worker};
use crate::features::forms::STYLE;
use crate::{blobs::RangeReader, failure::Failure, features::signatures::signer::holder, written::moment};
use okno_client::state::{Answer, Outcome, verdict};
use okno_domain::{
    case::{Case, Exchange, ExchangeState, automation::ResultFile, signatures::Check},
    file::{FileId, FileRef, Media, Reader},
};
use quick_xml::escape::escape;
use std::{io::Write, time::Instant};

/// The largest file of an answer whose signature is verified for a result.
const FILE_BYTES_MAX: u64 = 16 << 20;

/// Returns the answer if it can be a result without anybody reading it.
fn positive(answer: Answer) -> Result<Answer, Halt> {
    let is_unsigned = |one: &okno_client::state::Attachment| {
        one.file.is_empty() || one.signed_by.is_empty() || !one.fault.is_empty()
    };
    Err(Halt::Officer(match answer {
        Answer { outcome: Outcome::NoData | Outcome::Refused, summary, .. } => summary,
        Answer { test: true, .. } => "Пришёл тестовый ответ".to_owned(),
        Answer { more: true, .. } => "Пришла только часть ответа".to_owned(),
        _ if let Some(why) = answer.details.get(verdict::DOUBT) => why.clone(),
        _ if answer.signed_by.is_empty() || answer.attachments.iter().any(is_unsigned) => {
            "Подпись ответа или его вложения не подтверждена".to_owned()
        }
        _ => return Ok(answer),
    }))
}

impl Worker {
    async fn read(&self, id: &str) -> Result<(FileRef, Vec<u8>), Halt> {
        let (backend, id): (_, FileId) = (self.backend.shared(), crate::wire::file_id("file", id)?);
        let info = backend
            .blocking_read(|| backend.file_info(&id.0))?
            .filter(|info| info.file.size <= FILE_BYTES_MAX);
        let info =
            info.ok_or_else(|| Halt::Officer("Файл ответа слишком велик или уже удалён".to_owned()))?;
        Ok((info.file.clone(), RangeReader::new(backend, "automation", info, 0, 0)?.read_all().await?))
    }

    async fn store(&self, office: &str, name: &str, media: Media, bytes: Vec<u8>) -> Result<FileRef, Halt> {
        let write = move |to: &mut dyn Write| {
            to.write_all(&bytes).map_err(|error| Failure::Internal { detail: error.to_string() })
        };
        let owner = (Reader::Office(office.to_owned()), Instant::now() + super::STEP_TIMEOUT);
        Ok(self.backend.shared().store_for(owner, name, media, 0, write).await?)
    }

    /// Verifies a file's signature, and stores it.
    async fn signed(
        &self,
        office: &str,
        (file, bytes): (FileRef, &[u8]),
        der: Vec<u8>,
    ) -> Result<ResultFile, Halt> {
        let check = Check::Valid(Box::new(holder(&self.signer()?.verify_cms(bytes, &der).await?)));
        let signature = self.store(office, &format!("{}.sig", file.name), Media::Signature, der).await?;
        Ok(ResultFile { file, signature: Some((signature, check)) })
    }

    /// Stores a file with the centre's signature.
    async fn sealed(&self, office: &str, name: &str, media: Media, bytes: &[u8]) -> Result<ResultFile, Halt> {
        let der = self.signer()?.sign_cms(&self.key, bytes).await?;
        self.signed(office, (self.store(office, name, media, bytes.to_vec()).await?, bytes), der).await
    }

    /// Returns the authority's message with its XML signatures, and the extension and type of its file.
    async fn message(
        &self,
        Answer { received, .. }: &Answer,
    ) -> Result<(bytes::Bytes, &'static str, Media), Halt> {
        let body = bytes::Bytes::from(if received.file.is_empty() {
            received.text.clone().into_bytes()
        } else {
            self.read(&received.file).await?.1
        });
        let parts = okno_mtom::Parts::of(&received.content_type, &body)
            .ok()
            .filter(|_| !body.is_empty() && body.len() as u64 == received.size);
        let envelope =
            parts.ok_or_else(|| Halt::Officer("Ответ ведомства сохранён не целиком".to_owned()))?.envelope;
        // An envelope that refers to other parts is whole only with them.
        Ok(if String::from_utf8_lossy(&envelope).contains("http://www.w3.org/2004/08/xop/include") {
            let head = format!("MIME-Version: 1.0\r\nContent-Type: {}\r\n\r\n", received.content_type);
            ([head.as_bytes(), &body].concat().into(), "eml", Media::Other)
        } else {
            (envelope, "xml", Media::Xml)
        })
    }

    /// Returns a readable form of the answer, its attachments with the authority's signatures, and the whole message. An
    /// attachment is the authority's document, so it replaces a message that is no plain XML.
    pub(super) async fn result(&self, case: &Case, exchange: &Exchange) -> Result<Vec<ResultFile>, Halt> {
        let request = case.requests().find(|request| request.number == exchange.number);
        let failed = || {
            Halt::Officer(format!(
                "Запрос не дал сведений: {}",
                request.map_or("", |request| &request.answer)
            ))
        };
        let (ExchangeState::Closed { at_ms, .. }, Some(body)) = (&exchange.state, &exchange.answer) else {
            return Err(failed());
        };
        let parse = |bytes: &[u8]| serde_json::from_slice::<Answer>(bytes).map_err(|_| failed());
        let mut answer = positive(parse(&self.backend.body_bytes(body)?.unwrap_or_default())?)?;
        if !answer.whole.is_empty() {
            answer = positive(parse(&self.read(&answer.whole).await?.1)?)?;
        }
        if !matches!(&exchange.state, ExchangeState::Closed { outcome, .. } if outcome.is_answered())
            || request.is_some_and(|one| one.answered_ms != Some(*at_ms))
        {
            return Err(failed());
        }
        self.expect_own_subject(case, exchange, &answer)?;
        let (world, office) = (self.backend.query.world(), case.head().office.as_str());
        let number = case.head().public_number().map(|number| number.to_string()).unwrap_or_default();
        let mut text = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<Результат>\n".to_owned();
        text += STYLE;
        let head = [
            ("Дело", number.as_str()),
            ("Услуга", case.service(self.backend.dated(&world)).map_or("", |service| &service.name.ru)),
            ("МФЦ", world.directory.office(office).map_or("", |office| &office.name)),
            ("Запрос", request.map_or("", |request| &request.subject)),
            ("Получен", &moment(&world.directory, office, *at_ms)),
            ("Подписал", &answer.signed_by),
            ("Сообщение", &answer.answer_id),
            ("Ответ", &answer.summary),
            (
                "Примечание",
                "Это изложение составил МФЦ. Полный ответ с подписью ведомства выдаётся вместе с ним.",
            ),
        ];
        for (name, value) in head {
            text += &format!("  <{name}>{}</{name}>\n", escape(value));
        }
        for section in &answer.sections {
            text += &format!("  <Раздел название=\"{}\">\n", escape(&section.title));
            for row in &section.rows {
                text += &format!(
                    "    <Сведение название=\"{}\">{}</Сведение>\n",
                    escape(&row.label),
                    escape(&row.value)
                );
            }
            text += "  </Раздел>\n";
        }
        text += "</Результат>\n";
        let mut files =
            vec![self.sealed(office, &format!("Результат {number}.xml"), Media::Xml, text.as_bytes()).await?];
        for attachment in &answer.attachments {
            let (file, bytes) = self.read(&attachment.file).await?;
            let der = okno_signing::signature_der(attachment.signature.as_bytes()).unwrap_or_default();
            let file = FileRef { name: okno_domain::file::plain_name(&attachment.name), ..file };
            files.push(self.signed(office, (file, &bytes), der.to_vec()).await?);
        }
        let (message, extension, media) = self.message(&answer).await?;
        if media == Media::Xml || answer.attachments.is_empty() {
            files.push(
                self.sealed(office, &format!("Ответ ведомства {number}.{extension}"), media, &message)
                    .await?,
            );
        }
        // An officer may have corrected the case while the files were signed.
        if let Some(now) = self.backend.blocking_read(|| self.backend.query.case(case.id()))? {
            self.expect_own_subject(&now.value, exchange, &answer)?;
        }
        Ok(files)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_client::state::Attachment;

    #[test]
    fn only_a_whole_signed_answer_with_data_is_a_result() {
        let good = || Answer { signed_by: "ФНС".into(), ..Answer::default() };
        assert!(positive(good()).is_ok());
        for answer in [
            Answer::default(),
            Answer { outcome: Outcome::NoData, ..good() },
            Answer { outcome: Outcome::Refused, ..good() },
            Answer { test: true, ..good() },
            Answer { more: true, ..good() },
            Answer { attachments: vec![Attachment { file: "a".into(), ..Attachment::default() }], ..good() },
        ] {
            assert!(matches!(positive(answer.clone()), Err(Halt::Officer(_))), "{answer:?}");
        }
    }
}
