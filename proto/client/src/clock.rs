//! The clock of this process, which dates request ids. It is the host's, unless the program knows a better one, as an
//! office server does.

use std::{
    sync::OnceLock,
    time::{SystemTime, UNIX_EPOCH},
};
use uuid::{NoContext, Timestamp, Uuid};

type Source = Box<dyn Fn() -> i64 + Send + Sync>;

static SOURCE: OnceLock<Source> = OnceLock::new();

/// Replaces the host's clock with `source`, which returns Unix milliseconds. Only the first call has an effect.
pub fn replace(source: impl Fn() -> i64 + Send + Sync + 'static) {
    SOURCE.get_or_init(|| Box::new(source));
}

/// Returns the time in milliseconds since the Unix epoch.
pub fn now_ms() -> i64 {
    let host = || SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis();
    SOURCE.get().map_or_else(|| i64::try_from(host()).unwrap_or(i64::MAX), |source| source())
}

pub(crate) fn new_id() -> Uuid {
    let Some(source) = SOURCE.get() else { return Uuid::now_v7() };
    // No context is used, because a context never goes back from a time that was too late.
    let ms = u64::try_from(source()).unwrap_or(0);
    Uuid::new_v7(Timestamp::from_unix(NoContext, ms / 1_000, (ms % 1_000) as u32 * 1_000_000))
}
