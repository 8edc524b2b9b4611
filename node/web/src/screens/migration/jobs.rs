//! Runs checks and imports in the background, because a large table takes longer than a browser waits.
//!
//! A node keeps its jobs in memory. If it stops, the file is uploaded again, and the import continues.

use crate::prelude::*;
use axum::body::Bytes;
use okno_import::{
    Halt, Mapping, Message, Mode, Reading, Remote,
    migration::{self, Known, Plan, Report, Table},
};
use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::sync::{Semaphore, watch};

/// The number of finished jobs that a node keeps, and for how long.
const JOBS_MAX: usize = 4;
const JOB_LIFETIME: Duration = Duration::from_secs(60 * 60);
/// How long a request waits for its job, so that a small table needs no progress page.
const SHORT_JOB: Duration = Duration::from_secs(2);

#[derive(Clone)]
pub struct Upload {
    pub table: Table,
    pub name: String,
    pub bytes: Bytes,
    pub mapping: Mapping,
    pub mode: Mode,
}

#[derive(Clone)]
pub enum Progress {
    Running {
        done: usize,
        all: usize,
    },
    Finished(Arc<Report>),
    /// Nothing was read, but a mapping can help.
    Halted(Arc<Halt>),
}

#[derive(Clone)]
pub struct Job {
    id: String,
    person: String,
    pub upload: Upload,
    pub dry_run: bool,
    progress: watch::Receiver<Progress>,
}

impl Job {
    pub fn progress(&self) -> Progress {
        self.progress.borrow().clone()
    }

    pub fn reading(&self) -> Reading {
        match self.progress() {
            Progress::Running { .. } => Reading::default(),
            Progress::Finished(report) => report.reading.clone(),
            Progress::Halted(halt) => *halt.reading.clone(),
        }
    }
}

pub struct Jobs {
    kept: Mutex<Vec<Job>>,
    /// Lets one job run at a time, which bounds the memory and the load of imports.
    turn: Arc<Semaphore>,
}

impl Jobs {
    pub fn new() -> Self {
        Self { kept: Mutex::default(), turn: Arc::new(Semaphore::new(1)) }
    }

    fn kept(&self) -> MutexGuard<'_, Vec<Job>> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn find(&self, signed: &SignedIn, id: &str) -> PageResult<Job> {
        let found = self.kept().iter().find(|job| job.id == id && job.person == signed.me.id).cloned();
        let gone = signed.l.t(
            "Сервер больше не хранит этот файл. Загрузите его ещё раз: уже перенесённое не повторится",
            "The server no longer has this file. Upload it again: nothing is imported twice",
        );
        found.ok_or_else(|| PageError::new(signed.l, gone))
    }

    /// Reads an upload, and starts its check or import in place of the job `id`.
    pub async fn start(
        self: Arc<Self>,
        signed: &SignedIn,
        id: String,
        upload: Upload,
        dry_run: bool,
    ) -> PageResult<()> {
        let (l, client) = (signed.l, signed.client.clone());
        let busy = l.t(
            "Сейчас идёт другой перенос. Повторите, когда он закончится",
            "Another import is running. Try again when it has ended",
        );
        let turn = self.turn.clone().try_acquire_owned().map_err(|_| PageError::new(l, busy))?;
        let known = Known::fetch(&Remote { client: &client, endpoint: None }).await;
        let (known, file) = (known.map_err(|error| PageError::of(l, &error))?, upload.clone());
        let (plan, turn) = blocking(l, move || {
            match Plan::of_upload(file.table, &file.bytes, &known, &file.mapping, file.mode) {
                Err(halt) if halt.reading.columns.is_empty() => Err(halt.message),
                plan => Ok((plan, turn)),
            }
        })
        .await?;

        let (sender, mut progress) = watch::channel(Progress::Running { done: 0, all: 0 });
        {
            let mut kept = self.kept();
            kept.retain(|job| job.id != id);
            kept.truncate(JOBS_MAX);
            kept.insert(
                0,
                Job { id, person: signed.me.id.clone(), upload, dry_run, progress: progress.clone() },
            );
        }
        tokio::spawn(async move {
            let show = |done, all| {
                sender.send_replace(Progress::Running { done, all });
            };
            let end = match plan {
                Ok(plan) => Progress::Finished(Arc::new(
                    migration::run(&Remote { client: &client, endpoint: None }, plan, dry_run, show).await,
                )),
                Err(halt) => Progress::Halted(Arc::new(halt)),
            };
            drop(turn);
            sender.send_replace(end);
            // The channel closes earlier if another job displaces this one.
            let _ = tokio::time::timeout(JOB_LIFETIME, sender.closed()).await;
            self.kept().retain(|job| !job.progress.same_channel(&sender.subscribe()));
        });
        let _ = tokio::time::timeout(
            SHORT_JOB,
            progress.wait_for(|now| !matches!(now, Progress::Running { .. })),
        )
        .await;
        Ok(())
    }
}

/// Reads or writes a file on a blocking thread.
pub async fn blocking<T: Send + 'static>(
    l: Language,
    work: impl FnOnce() -> Result<T, Message> + Send + 'static,
) -> PageResult<T> {
    let failed = |_| Err(Message::new("Файл не удалось обработать", "The file could not be processed"));
    let done = tokio::task::spawn_blocking(work).await.unwrap_or_else(failed);
    done.map_err(|cause| PageError::new(l, cause.of(l == Language::English)))
}
