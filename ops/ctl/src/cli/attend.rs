//! `oknoctl queue attend`: maintains a workstation's lease (R-R1). Intended for testing, and for offices that
//! have no workstation software of their own.

use super::{
    Failure, Session,
    output::{self, timestamp},
};
use clap::Args;
use futures::{StreamExt, stream};
use okno_client::{
    read_error,
    v1::{
        AttachHello, AttachRequest, AttachResponse, Heartbeat, attach_request::Message as Up,
        attach_response::Message as Down,
    },
};
use std::time::Duration;
use tokio::{sync::mpsc, time::Instant};

/// The maximum number of heartbeats buffered for a slow connection.
const WAITING_MAX: usize = 4;

#[derive(Debug, Args)]
pub struct AttendArgs {
    /// Id of the workstation, as assigned to the window in the directory
    workstation: String,
    #[arg(long, default_value = "")]
    office: String,
    #[arg(long, default_value = "")]
    window: String,
}

pub async fn run(session: &Session, args: AttendArgs) -> Result<(), Failure> {
    let AttendArgs { workstation, office, window } = args;
    let (beats, waiting) = mpsc::channel(WAITING_MAX);
    let hello = AttachRequest { message: Some(Up::Hello(AttachHello { workstation, office, window })) };
    let waiting =
        stream::unfold(waiting, |mut waiting| async move { Some((waiting.recv().await?, waiting)) });
    let up = stream::iter([hello]).chain(waiting);
    let mut down = session.client.attach(session.endpoint(), up).await?;
    // The default heartbeat interval, used until the first lease specifies one.
    let mut interval = Duration::from_secs(1);
    let mut next = Instant::now() + interval;
    let mut sequence = 0;
    loop {
        match tokio::time::timeout_at(next, down.message()).await {
            Ok(response) => {
                let Some(response) = response.map_err(|status| read_error(&status))? else { return Ok(()) };
                if let Some(Down::Lease(lease)) = &response.message {
                    interval = Duration::from_millis(lease.heartbeat_interval_ms.max(100).into());
                }
                output::print_line(session.format, &response, line);
            }
            Err(_) => {
                sequence += 1;
                next = Instant::now() + interval;
                let beat = AttachRequest { message: Some(Up::Heartbeat(Heartbeat { sequence })) };
                if beats.send(beat).await.is_err() {
                    return Ok(());
                }
            }
        }
    }
}

/// Formats the first lease and every notice for display. Renewals appear only in JSON output.
fn line(response: &AttachResponse) -> Option<String> {
    match response.message.as_ref()? {
        Down::Lease(lease) if lease.sequence == 0 => {
            Some(format!("attended, by node {}; end with Ctrl-C", lease.served_by))
        }
        Down::Lease(_) => None,
        Down::Notice(notice) => Some(format!("{} {}", timestamp(notice.time.as_ref()), notice.text_en)),
    }
}
