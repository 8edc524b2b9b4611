//! Uploads a small file every five seconds, and at the start of each fault.
//!
//! An administrator may upload only blanks, which hold no personal data. Nothing refers to these, so the cluster removes them.

use super::{Shared, Span};
use okno_checks::report::Text;
use okno_client::{CallError, Class, Client};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

pub(super) const EVERY: Duration = Duration::from_secs(5);
/// The pause before a retry, and the time that a fault gets to take effect.
const PAUSE: Duration = Duration::from_millis(250);
/// The office of blanks.
const EVERY_OFFICE: &str = "*";

#[derive(Debug, Default)]
pub(super) struct Uploads {
    /// For each upload that succeeded, the time from its first attempt.
    pub done: Vec<Span>,
    /// The first attempt of an upload that has not succeeded yet.
    pub waiting_since: Option<Instant>,
    pub error: Option<String>,
}

async fn attempt(client: &Client, record: &Shared) -> Result<(), CallError> {
    let from = *record.lock().uploads.waiting_since.get_or_insert_with(Instant::now);
    // A file that the cluster has already would not be copied.
    let text = format!("<?xml version=\"1.0\"?><drill>{}</drill>", uuid::Uuid::new_v4());
    let uploaded = client.upload_file(EVERY_OFFICE, "drill.xml", text.as_bytes()).await;
    let uploads = &mut record.lock().uploads;
    match &uploaded {
        Ok(_) => {
            uploads.waiting_since = None;
            uploads.done.push(Span { from, to: Instant::now() });
        }
        Err(error) => uploads.error = Some(format!("{}: {error}", error.reason())),
    }
    uploaded.map(drop)
}

/// Makes the first attempt. The error says that this caller may not upload.
pub(super) async fn begin(client: &Client, record: &Shared) -> Result<(), Text> {
    match attempt(client, record).await {
        Err(error) if error.class() == Class::Refused => Err(Text::new(
            format!("кластер не принимает контрольный файл ({error})"),
            format!("the cluster refuses the test file ({error})"),
        )),
        _ => Ok(()),
    }
}

/// Goes on until `stop` is cancelled and the last upload has succeeded.
pub(super) async fn keep_uploading(
    client: Client,
    record: Shared,
    now: Arc<Notify>,
    stop: CancellationToken,
) {
    let mut began = Instant::now();
    loop {
        if record.lock().uploads.waiting_since.is_none() {
            tokio::select! {
                biased;
                () = stop.cancelled() => return,
                () = now.notified() => tokio::time::sleep(PAUSE).await,
                () = tokio::time::sleep_until((began + EVERY).into()) => {}
            }
            began = Instant::now();
        }
        if attempt(&client, &record).await.is_err() {
            tokio::time::sleep(PAUSE).await;
        }
    }
}
