//! Shows the data that an authority sends as a file, such as an extract from ЕГРН, in the answer itself.

use crate::{Connector, Transient, heavy};
use okno_client::{
    Class,
    state::{Answer, Outcome, Row, Section, verdict},
};
use okno_data_kinds::add_verdict;

fn remark(name: &str, text: String) -> Section {
    Section {
        title: "Обратите внимание".to_owned(), rows: vec![Row { label: name.to_owned(), value: text }]
    }
}

impl Connector {
    /// Adds what the kind with this code reads in the answer's stored attachments. A file that cannot be read gets a
    /// remark and stays an attachment, so the answer is never lost. The answer is positive only if its documents are.
    pub(crate) async fn read_files(&self, code: &str, answer: &mut Answer) -> Result<(), Transient> {
        let kind = self.kinds.get(code).filter(|kind| kind.reads_files() && answer.outcome == Outcome::Data);
        let Some(kind) = kind else { return Ok(()) };
        let (mut summaries, mut is_whole) = (Vec::new(), true);
        for attachment in answer.attachments.clone().iter().filter(|one| !one.file.is_empty()) {
            let bytes = match self.client.download_file(&attachment.file).await {
                Ok((_, bytes)) => bytes,
                Err(error) if error.class() == Class::Refused => {
                    let text = format!("Файл не прочитан ({}). Скачайте его и откройте", error.reason());
                    answer.sections.push(remark(&attachment.name, text));
                    is_whole = false;
                    continue;
                }
                Err(error) => return Err(error.into()),
            };
            // A small archive may hold much text.
            match heavy(usize::MAX, || kind.read_file(&bytes)) {
                Ok(parts) => {
                    if !parts.is_empty() && attachment.signed_by.is_empty() {
                        let text = "Сведения ниже взяты из файла, подпись которого не подтверждена";
                        answer.sections.push(remark(&attachment.name, text.to_owned()));
                    }
                    for part in parts {
                        summaries.push(part.summary);
                        answer.sections.extend(part.sections);
                        if answer.outcome == Outcome::Data {
                            answer.outcome = part.outcome;
                        }
                        for (key, value) in
                            part.details.into_iter().filter(|(key, _)| key.starts_with(verdict::PREFIX))
                        {
                            add_verdict(answer, key, value);
                        }
                    }
                }
                Err(error) => {
                    let text = format!("{}. Скачайте файл и откройте его", error.in_russian());
                    answer.sections.push(remark(&attachment.name, text));
                    is_whole = false;
                }
            }
        }
        if summaries.is_empty() || !is_whole {
            let why = "Во вложениях ответа не удалось прочитать запрошенный документ";
            add_verdict(answer, verdict::DOUBT.to_owned(), why.to_owned());
            answer.details.insert(verdict::UNREAD.to_owned(), why.to_owned());
        }
        if !summaries.is_empty() {
            answer.summary = summaries.join("; ");
        }
        Ok(())
    }
}
