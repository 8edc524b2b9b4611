//! The blocking client of one bucket. Keys are relative to the prefix in the bucket's URL.

use crate::{
    BucketError, BucketSection, credentials::CredentialsFile, settings::Location, transport::Transport,
};
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use object_store::{
    BackoffConfig, ObjectMeta, ObjectStore as _, ObjectStoreExt as _, PutMode, RetryConfig, UpdateVersion,
    aws::{AmazonS3, AmazonS3Builder},
    list::{PaginatedListOptions, PaginatedListStore as _},
    path::Path,
};
use okno_settings::Value as _;
use std::{
    fmt,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
        mpsc,
    },
    time::Duration,
};
use tokio::runtime::Runtime;

/// The number of times that a request is repeated after a transient failure.
const RETRIES: usize = 4;
/// The number of objects that one call deletes concurrently.
const DELETES_MAX: usize = 16;
/// The maximum number of entries in a complete listing, which is held in memory.
const LISTED_MAX: usize = 2_000_000;

/// An S3-compatible bucket. It is cheap to clone. Its methods block, and may be called on any thread.
#[derive(Clone)]
pub struct Bucket(Arc<Inner>);

struct Inner {
    location: Location,
    timeout: Duration,
    store: AmazonS3,
    /// True once the server has shown that it matches only tags without quotation marks, as Ceph does.
    wants_bare_tags: AtomicBool,
    /// True if the last write got a version id.
    is_versioned: AtomicBool,
    /// The thread that runs the requests. It is `None` only during the drop.
    runtime: Option<Runtime>,
}

impl Drop for Inner {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

impl fmt::Debug for Bucket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Bucket({})", self.url())
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Object {
    pub key: String,
    pub size: u64,
    /// The time of the last write by the server's clock, in milliseconds since the Unix epoch.
    pub modified_ms: i64,
}

/// The entity tag of one state of an object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Version(pub(crate) Option<String>);

/// The condition under which a write takes effect. Otherwise the write fails with [`BucketError::Conflict`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Condition {
    Always,
    Absent,
    Unchanged(Version),
}

/// The objects and folders whose keys begin with a prefix.
#[derive(Debug, Default)]
pub struct Listing {
    pub objects: Vec<Object>,
    /// The keys of the folders, without the final slash.
    pub folders: Vec<String>,
}

impl Bucket {
    /// Creates the client. It reads no file and does not contact the server yet.
    pub fn new(section: &BucketSection) -> Result<Self, BucketError> {
        let invalid =
            |key: &str, detail: &dyn fmt::Display| BucketError::Settings(format!("{key}: {detail}"));
        let location = Location::parse(&section.url).map_err(|detail| invalid("url", &detail))?;
        section.check().map_err(|wrong| invalid(&wrong.key, &wrong.detail))?;
        let backoff = BackoffConfig { max_backoff: Duration::from_millis(300), ..BackoffConfig::default() };
        // Unlike `from_env`, `new` reads no variables. With a credential provider, `build` creates none of its own.
        let store = AmazonS3Builder::new()
            .with_credentials(Arc::new(CredentialsFile(section.credentials_file.clone())))
            .with_http_connector(Transport::new(section, &location))
            .with_endpoint(&location.server)
            .with_bucket_name(&location.bucket)
            .with_region(&section.region)
            .with_disable_bulk_delete(true)
            .with_retry(RetryConfig { backoff, max_retries: RETRIES, retry_timeout: section.timeout / 4 })
            .build()?;
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .thread_name("bucket")
            .enable_all()
            .build();
        let runtime =
            runtime.map_err(|error| BucketError::Failed(format!("its thread cannot start: {error}")))?;
        let (timeout, runtime, (wants_bare_tags, is_versioned)) =
            (section.timeout, Some(runtime), Default::default());
        Ok(Self(Arc::new(Inner { location, timeout, store, wants_bare_tags, is_versioned, runtime })))
    }

    /// Returns the normalised URL, without a final slash.
    pub fn url(&self) -> String {
        self.0.location.url()
    }

    /// Returns the time after which a call is abandoned.
    pub fn timeout(&self) -> Duration {
        self.0.timeout
    }

    /// Runs one call on the object `key`, and waits for it at most for the time-out.
    pub(crate) fn call<T: Send + 'static, F: Future<Output = object_store::Result<T>> + Send + 'static>(
        &self,
        key: &str,
        call: impl FnOnce(AmazonS3, Path) -> F,
    ) -> Result<T, BucketError> {
        let (future, within) = (call(self.0.store.clone(), self.path(key)), self.0.timeout);
        let (done, outcome) = mpsc::sync_channel(1);
        if let Some(runtime) = &self.0.runtime {
            runtime.spawn(async move { drop(done.send(tokio::time::timeout(within, future).await)) });
        }
        let outcome = outcome.recv().map_err(|_| BucketError::Failed("the request ended early".into()))?;
        Ok(outcome.map_err(|_| BucketError::Slow(within))??)
    }

    fn path(&self, key: &str) -> Path {
        Path::from(format!("{}{key}", self.0.location.prefix))
    }

    fn key(&self, path: &Path) -> String {
        let whole: &str = path.as_ref();
        whole.strip_prefix(&self.0.location.prefix).unwrap_or(whole).to_owned()
    }

    pub(crate) fn object(&self, meta: &ObjectMeta) -> Object {
        Object {
            key: self.key(&meta.location),
            size: meta.size,
            modified_ms: meta.last_modified.timestamp_millis(),
        }
    }

    /// Writes an object atomically, in one request.
    pub fn put(
        &self,
        key: &str,
        bytes: impl Into<Bytes>,
        condition: Condition,
    ) -> Result<Version, BucketError> {
        let bytes: Bytes = bytes.into();
        let put = |mode: PutMode| {
            let payload = bytes.clone().into();
            let put = self
                .call(key, |store, path| async move { store.put_opts(&path, payload, mode.into()).await })?;
            self.0
                .is_versioned
                .store(put.version.is_some_and(|id| !["", "null"].contains(&id.as_str())), Relaxed);
            Ok(Version(put.e_tag))
        };
        let tag = match condition {
            Condition::Always => return put(PutMode::Overwrite),
            Condition::Absent => return put(PutMode::Create),
            Condition::Unchanged(Version(tag)) => {
                tag.ok_or(BucketError::IgnoresConditions("it gives objects no entity tag"))?
            }
        };
        let is_replaced = || {
            let found = self.get(key).ok().flatten();
            found.is_some_and(|(stored, _, Version(now))| stored != bytes && now.as_ref() != Some(&tag))
        };
        let update = |form: &str| {
            match put(PutMode::Update(UpdateVersion { e_tag: Some(form.to_owned()), version: None })) {
                // Ceph 16 answers the loser of a race with HTTP 500.
                Err(BucketError::Failed(_)) if is_replaced() => Err(BucketError::Conflict),
                outcome => outcome,
            }
        };
        let bare = tag.trim_matches('"');
        if self.0.wants_bare_tags.load(Relaxed) {
            return update(bare);
        }
        let current = || optional(self.call(key, |store, path| async move { store.head(&path).await }));
        match update(&tag) {
            // The object has the tag, so the server has refused only its form.
            Err(BucketError::Conflict)
                if bare != tag && current()?.is_some_and(|meta| meta.e_tag.as_ref() == Some(&tag)) =>
            {
                update(bare).inspect(|_| self.0.wants_bare_tags.store(true, Relaxed))
            }
            outcome => outcome,
        }
    }

    /// Fails if the last write showed that the bucket keeps versions.
    pub fn expect_unversioned(&self) -> Result<(), BucketError> {
        if self.0.is_versioned.load(Relaxed) { Err(BucketError::Versioned) } else { Ok(()) }
    }

    /// Reads an object of at most [`PART_BYTES`](crate::PART_BYTES) in one request. Returns `None` if it is absent.
    pub fn get(&self, key: &str) -> Result<Option<(Bytes, Object, Version)>, BucketError> {
        let got = self.call(key, |store, path| async move {
            let got = store.get(&path).await?;
            let meta = got.meta.clone();
            Ok((got.bytes().await?, meta))
        });
        Ok(optional(got)?.map(|(bytes, meta)| (bytes, self.object(&meta), Version(meta.e_tag))))
    }

    /// Returns an object's size and time, or `None` if it is absent.
    pub fn stat(&self, key: &str) -> Result<Option<Object>, BucketError> {
        let meta = self.call(key, |store, path| async move { store.head(&path).await });
        Ok(optional(meta)?.map(|meta| self.object(&meta)))
    }

    /// Deletes objects. An absent object is not an error.
    pub fn delete<K: AsRef<str>>(&self, keys: &[K]) -> Result<(), BucketError> {
        for batch in keys.chunks(DELETES_MAX) {
            let paths: Vec<_> = batch.iter().map(|key| Ok(self.path(key.as_ref()))).collect();
            self.call("", |store, _| {
                let deleted = store.delete_stream(stream::iter(paths).boxed()).map(|deleted| match deleted {
                    Ok(_) | Err(object_store::Error::NotFound { .. }) => Ok(()),
                    Err(error) => Err(error),
                });
                deleted.try_collect::<()>()
            })?;
        }
        Ok(())
    }

    /// Lists everything whose key begins with `prefix` and sorts after `after`, in key order. With `shallow`, keys
    /// that have a further slash are reported as folders.
    pub fn list(&self, prefix: &str, after: Option<&str>, shallow: bool) -> Result<Listing, BucketError> {
        let mut all = Listing::default();
        self.for_each_page(prefix, after, shallow, |page| {
            all.objects.extend(page.objects);
            all.folders.extend(page.folders);
            all.objects.len() + all.folders.len() <= LISTED_MAX
        })?;
        if all.objects.len() + all.folders.len() > LISTED_MAX {
            return Err(BucketError::Failed(format!("{prefix} has more than {LISTED_MAX} objects")));
        }
        all.objects.sort_unstable_by(|a, b| a.key.cmp(&b.key));
        all.folders.sort_unstable();
        Ok(all)
    }

    /// Passes the pages of a listing to `take` for as long as it returns true.
    pub fn for_each_page(
        &self,
        prefix: &str,
        after: Option<&str>,
        shallow: bool,
        mut take: impl FnMut(Listing) -> bool,
    ) -> Result<(), BucketError> {
        let whole = |key: &str| format!("{}{key}", self.0.location.prefix);
        let mut page_token = None;
        loop {
            let options = PaginatedListOptions {
                offset: after.filter(|_| page_token.is_none()).map(whole),
                delimiter: shallow.then_some("/".into()),
                page_token: page_token.clone(),
                ..PaginatedListOptions::default()
            };
            let prefix = Some(whole(prefix)).filter(|prefix| !prefix.is_empty());
            let page = self
                .call("", |store, _| async move { store.list_paginated(prefix.as_deref(), options).await })?;
            let listing = Listing {
                objects: page.result.objects.iter().map(|meta| self.object(meta)).collect(),
                folders: page.result.common_prefixes.iter().map(|path| self.key(path)).collect(),
            };
            let next = page.page_token.filter(|token| !token.is_empty());
            if !take(listing) || next.is_none() {
                return Ok(());
            }
            if next == page_token {
                return Err(BucketError::Failed("its listing does not advance".into()));
            }
            page_token = next;
        }
    }
}

fn optional<T>(outcome: Result<T, BucketError>) -> Result<Option<T>, BucketError> {
    match outcome {
        Err(BucketError::NotFound) => Ok(None),
        other => other.map(Some),
    }
}
