//! Passes uploads through the virus scanner, if `files.scanner` names one. A file is stored only if the
//! scanner has read all of it and found nothing.

use super::{
    BlobStore, FilesSection,
    clamd::{self, Verdict},
    task_aborted,
    upload::format_size,
};
use crate::{
    call::Call,
    failure::{Failure, Result},
};
use okno_domain::{entity::RefusalClass, file::FileId};
use okno_infra::alarms::kinds;
use okno_settings::InvalidSetting;

use parking_lot::Mutex;
use std::{
    io::{self, Read},
    time::{Duration, Instant},
};
use tokio::sync::Semaphore;

/// The maximum number of files that one node has scanned at once. clamd has ten threads by default.
const SCANS_MAX: usize = 3;
const PROBE_INTERVAL: Duration = Duration::from_secs(10);
const PROBE: &[u8] = b"Okno checks that the scanner works.";
/// How long the alarm lasts after a file exceeded a limit.
const LIMIT_ALARM: Duration = Duration::from_secs(3_600);

/// This node's use of the scanner.
pub struct VirusCheck {
    scans: Semaphore,
    /// The time when a file last exceeded a limit.
    over_limit: Mutex<Option<Instant>>,
}

impl Default for VirusCheck {
    fn default() -> Self {
        Self { scans: Semaphore::new(SCANS_MAX), over_limit: Mutex::default() }
    }
}

pub fn check_settings(files: &FilesSection) -> Result<(), InvalidSetting> {
    if files.scanner.as_deref().is_none_or(clamd::is_address) {
        return Ok(());
    }
    Err(InvalidSetting::new("scanner", "expected host:port, or the absolute path of a Unix socket"))
}

impl BlobStore {
    /// Refuses a file that is too large to be scanned.
    pub(super) fn check_scannable(&self, size: u64) -> Result<()> {
        let limit = self.settings.scanner_bytes_max.as_u64();
        if self.settings.scanner.is_none() || size <= limit {
            return Ok(());
        }
        let russian = format!("Антивирус проверяет файлы не больше {}", format_size(limit));
        Err(self
            .over_limit(&russian, &format!("a file is larger than {limit} bytes (files.scanner_bytes_max)")))
    }

    fn over_limit(&self, russian: &str, english: &str) -> Failure {
        *self.virus_check.over_limit.lock() = Some(Instant::now());
        self.alarms.set(kinds::SCANNER_LIMIT, Some(english.to_owned()));
        let russian =
            format!("{russian}. Файл не принят: разделите его или отсканируйте с меньшим разрешением");
        Failure::refused(RefusalClass::InvalidArgument, "FILE_NOT_SCANNED", &russian, english)
    }

    /// Scans `content` within the time limit, and raises or clears the alarm of a scanner that is down.
    async fn scan(&self, address: &str, content: impl Read + Send + 'static) -> Option<Verdict> {
        let scanned =
            tokio::time::timeout(self.settings.scanner_timeout, clamd::scan(address, content)).await;
        let scanned = scanned.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
        let fault = scanned.as_ref().err().map(|error| format!("the scanner at {address} fails: {error}"));
        self.alarms.set(kinds::SCANNER_DOWN, fault);
        scanned.ok()
    }

    /// Probes the scanner, so that the alarms follow its state while nobody uploads. Returns at once if there
    /// is no scanner.
    pub(super) async fn watch_scanner(&self) {
        let Some(address) = &self.settings.scanner else { return };
        loop {
            self.scan(address, PROBE).await;
            if self.virus_check.over_limit.lock().take_if(|at| at.elapsed() >= LIMIT_ALARM).is_some() {
                self.alarms.clear(kinds::SCANNER_LIMIT);
            }
            tokio::time::sleep(PROBE_INTERVAL).await;
        }
    }
}

impl Call {
    /// Refuses a file unless the scanner finds it clean. An infected file is recorded in the audit trail.
    pub(crate) async fn check_for_viruses(
        &self,
        id: FileId,
        content: impl Read + Send + 'static,
    ) -> Result<()> {
        let blobs = &self.files;
        let Some(address) = &blobs.settings.scanner else { return Ok(()) };
        let _place = blobs.virus_check.scans.acquire().await.map_err(|_| task_aborted())?;

        match blobs.scan(address, content).await {
            Some(Verdict::Clean) => Ok(()),
            Some(Verdict::Infected(name)) => {
                self.record_denial(&format!("FILE_INFECTED {name} sha256={id}"));
                Err(Failure::refused(
                    RefusalClass::InvalidArgument,
                    "FILE_INFECTED",
                    &format!(
                        "Антивирус нашёл в файле угрозу ({name}). Файл не принят: не открывайте его и сообщите администратору"
                    ),
                    &format!(
                        "the virus scanner found {name}: do not open the file, and tell the administrator"
                    ),
                ))
            }
            Some(Verdict::OverLimit) => Err(blobs.over_limit(
                "Файл слишком велик для проверки антивирусом",
                "a file exceeds one of the virus scanner's own limits",
            )),
            Some(Verdict::Locked) => Err(Failure::refused(
                RefusalClass::FailedPrecondition,
                "FILE_NOT_SCANNED",
                "Файл защищён паролем, и антивирус не может его проверить. Загрузите его без пароля",
                "the file is protected by a password, so the virus scanner cannot read it: upload it without one",
            )),
            None => Err(Failure::refused(
                RefusalClass::FailedPrecondition,
                "SCANNER_UNAVAILABLE",
                "Антивирус не отвечает, а без проверки файлы не принимаются. Загрузите файл позже и сообщите администратору",
                "the virus scanner does not answer: upload the file again later, and tell the administrator",
            )),
        }
    }
}
