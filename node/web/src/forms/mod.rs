//! Request ids that make form submissions idempotent, and the secrets that pages generate.

mod fields;
mod posted;

pub use self::{
    fields::{Fields, one_line},
    posted::Posted,
};

use crate::{
    error::{PageError, PageResult},
    ui::Language,
};
use okno_client::v1;
use rand::{RngCore, rngs::OsRng};
use sha2::{Digest, Sha256};
use uuid::{Builder, Uuid};

/// Generates a request id for a form, which carries it in a hidden field named `request`.
pub fn new_id() -> String {
    okno_client::new_request_id().to_string()
}

/// Returns the request metadata for the `n`-th call made by a form submission. The id is derived from the
/// form's id, so it is the same whenever and wherever the form is resubmitted. It retains the form's
/// timestamp, because the cluster reads a request's age from its id.
pub fn meta(form: &str, n: u32) -> Option<v1::RequestMeta> {
    let form = Uuid::try_parse(form).unwrap_or_else(|_| okno_client::new_request_id());
    let id = if n == 0 { form } else { derived(form, n) };
    Some(v1::RequestMeta { request_id: id.to_string(), ..Default::default() })
}

/// Like [`meta`], for a change to a directory entry that was read at directory version `seen_version`.
pub fn meta_seen(form: &str, n: u32, seen_version: u64) -> Option<v1::RequestMeta> {
    meta(form, n).map(|meta| v1::RequestMeta { seen_version, ..meta })
}

/// The name of the hidden field with the [`digest`] of what a form was filled from.
pub const SEEN: &str = "seen";

/// Returns a short digest by which a page notices that a value has changed.
pub fn digest(value: impl AsRef<[u8]>) -> String {
    hex::encode(&Sha256::digest(value)[..8])
}

/// Refuses a form that was filled from something other than `stored`, because saving it would undo the other change.
pub fn expect_seen(l: Language, seen: &str, stored: &str) -> PageResult<()> {
    let text = l.t(
        "Пока страница была открыта, эти сведения изменили. Обновите страницу и повторите исправление.",
        "These details were changed while the page was open. Reload it, and make the correction again.",
    );
    if seen.is_empty() || seen == stored { Ok(()) } else { Err(PageError::new(l, text)) }
}

fn derived(form: Uuid, n: u32) -> Uuid {
    let digest = Sha256::new().chain_update(form.as_bytes()).chain_update(n.to_be_bytes()).finalize();
    let time = form.get_timestamp().map_or(0, |time| {
        let (seconds, nanos) = time.to_unix();
        seconds * 1_000 + u64::from(nanos) / 1_000_000
    });
    let mut random = [0; 10];
    random.copy_from_slice(&digest[..10]);
    Builder::from_unix_timestamp_millis(time, &random).into_uuid()
}

/// Derives the secret of the session that a sign-in form opens. Resubmitting the form gives the same secret,
/// but someone who sees only the form, without the password, cannot compute it.
pub fn secret(seed: &str, password: &str) -> String {
    let digest =
        Sha256::new().chain_update(seed.as_bytes()).chain_update([0]).chain_update(password.as_bytes());
    hex::encode(digest.finalize())
}

/// Returns `N` cryptographically secure random bytes.
pub fn random<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    OsRng.fill_bytes(&mut bytes);
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_of_a_form_have_distinct_deterministic_ids() {
        let form = new_id();
        let id = |n| meta(&form, n).expect("an id").request_id;
        assert_eq!(id(0), form);
        assert_eq!(id(1), id(1));
        assert_ne!(id(1), id(2));
        let time =
            |text: &str| Uuid::parse_str(text).expect("an id").get_timestamp().map(|time| time.to_unix().0);
        assert_eq!(time(&id(7)), time(&form));
        assert!(time(&form).is_some());
    }
}
