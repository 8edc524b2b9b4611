//! The calls that the pages make for a usual case, from its first autosave to the archive.

use super::Day;
use crate::{bench::document, sample};
use flate2::{Compression, Crc, write::ZlibEncoder};
use okno_client::{
    CallError,
    v1::{self, advance_case_request::Step},
};
use std::io::Write;

const AUTOSAVES: usize = 10;
const SCANS: usize = 3;
const SCAN_PIXELS: u8 = 64;

/// Returns a small grey PNG that no other text gives.
fn scan(text: &str) -> Vec<u8> {
    let row = Vec::from_iter([0].into_iter().chain(text.bytes().cycle().take(SCAN_PIXELS.into())));
    let mut pixels = ZlibEncoder::new(Vec::new(), Compression::fast());
    let pixels = pixels
        .write_all(&row.repeat(SCAN_PIXELS.into()))
        .and_then(|()| pixels.finish())
        .expect("memory takes it");
    let (mut png, header) =
        (b"\x89PNG\r\n\x1a\n".to_vec(), [0, 0, 0, SCAN_PIXELS, 0, 0, 0, SCAN_PIXELS, 8, 0, 0, 0, 0]);
    for (name, data) in [(b"IHDR", &header[..]), (b"IDAT", &pixels), (b"IEND", &[])] {
        let (chunk, mut crc) = ([name, data].concat(), Crc::new());
        crc.update(&chunk);
        png.extend(
            [&crc.amount().saturating_sub(4).to_be_bytes()[..], &chunk, &crc.sum().to_be_bytes()].concat(),
        );
    }
    png
}

impl Day {
    pub(super) async fn case(
        &self,
        n: u32,
        open: v1::OpenCaseRequest,
        service: &v1::Service,
    ) -> Result<(), CallError> {
        let office = open.office.clone();
        let save = async |revision, text: String| {
            let put = v1::PutDraftRequest {
                meta: None,
                office: office.clone(),
                name: format!("trial:{n}"),
                text: text.into(),
                revision,
            };
            self.call(put).await.map(|saved| saved.revision)
        };
        let mut revision = 0;
        for typed in 1..=AUTOSAVES {
            revision = save(revision, sample::prose(100 * typed).to_owned()).await?;
        }
        let id = self.call(open).await?.case_id;
        for number in 0..SCANS {
            // One note stands for the answers, whose form differs with the service.
            let note = if number == 0 { sample::note() } else { String::new() };
            let added = self.call(v1::AddDocumentRequest { case_id: id.clone(), note, ..document() }).await?;
            let file = self
                .timed(
                    "UploadFile",
                    self.client.upload_file(&office, "scan.png", &scan(&format!("{number}{id}"))),
                )
                .await?;
            let files = vec![v1::NamedFile { id: file.id, name: file.name }];
            self.call(v1::AddScanRequest {
                meta: None,
                case_id: id.clone(),
                document: added.document_number,
                files,
            })
            .await?;
        }
        self.call(v1::ChooseNoticesRequest {
            case_id: id.clone(),
            email: format!("trial{n}@mail.example"),
            ..Default::default()
        })
        .await?;
        self.step(&id, Step::Accept(v1::AcceptStep {}), &["application", "receipt"]).await?;
        save(revision, format!("base=0&case={id}")).await?;

        let authority = service.authority.as_ref().map(|own| own.code.clone()).unwrap_or_default();
        let register = v1::OpenTransferRequest {
            office: office.clone(),
            authority,
            purpose: v1::TransferPurpose::Sets.into(),
            ..Default::default()
        };
        let transfer_id = self.call(register).await?.transfer.unwrap_or_default().transfer_id;
        self.call(v1::AddToTransferRequest {
            transfer_id: transfer_id.clone(),
            case: id.clone(),
            reason: "Пробное дело".into(),
            ..Default::default()
        })
        .await?;
        self.call(v1::PrintTransferRequest { meta: None, transfer_id: transfer_id.clone() }).await?;
        self.call(v1::HandOverTransferRequest {
            meta: None,
            transfer_id,
            given_by: "Сотрудник".into(),
            taken_by: "Курьер".into(),
            check_tasks: false,
        })
        .await?;

        self.step(
            &id,
            Step::ReceiveResult(v1::ReceiveResultStep { reference: "0/1".into(), note: String::new() }),
            &[],
        )
        .await?;
        self.step(&id, Step::MakeReady(v1::MakeReadyStep::default()), &[]).await?;
        self.step(
            &id,
            Step::Issue(v1::IssueStep { received_by: "Заявитель".into(), ..Default::default() }),
            &["issue"],
        )
        .await?;
        self.step(&id, Step::Archive(v1::ArchiveStep {}), &[]).await
    }

    /// Takes a step, prints its forms, and reloads the case as its page does.
    async fn step(&self, id: &str, step: Step, forms: &[&str]) -> Result<(), CallError> {
        self.call(v1::AdvanceCaseRequest { meta: None, case_id: id.into(), step: Some(step) }).await?;
        for form in forms {
            self.call(v1::PrintCaseFormRequest {
                case_id: id.into(),
                form: (*form).into(),
                ..Default::default()
            })
            .await?;
        }
        self.call(v1::GetCaseRequest { read: None, case_id: id.into() }).await.map(drop)
    }
}
