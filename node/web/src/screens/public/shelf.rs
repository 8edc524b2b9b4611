//! The cluster's answers, and what was written from them, kept for a while.
//!
//! Invariant: however many read, and whether they wait for their answers or not, the node is asked for a part once in its time.

use super::month_name;
use axum::body::Bytes;
use jiff::civil::Date;
use okno_client::{Client, v1};
use sha2::{Digest, Sha256};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

/// Waits change by the minute; services and numbers hardly by the hour.
const OFFICES_FOR: Duration = Duration::from_secs(30);
const OTHERS_FOR: Duration = Duration::from_secs(300);
/// A node that did not answer is left alone so long.
const AFTER_FAILURE: Duration = Duration::from_secs(3);
/// Parts that are kept: the months that are published, two more, and some room for the months to move on.
const PARTS_MAX: usize = 32;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    /// By the month's first day. It sorts first, so that the oldest month is what makes room.
    Figures(Date),
    Offices,
    Services,
}

/// One answer of the cluster.
pub struct Edition {
    content: v1::GetPublicationResponse,
    until: Instant,
    /// By name. Bounded by the content: a few forms of it, and two for each service.
    sheets: Mutex<BTreeMap<String, Sheet>>,
}

#[derive(Clone)]
pub struct Sheet {
    pub bytes: Bytes,
    /// Follows from the bytes alone, so that all nodes give the same; with its quotation marks.
    pub tag: String,
}

impl Edition {
    pub fn fresh_for(&self) -> Duration {
        self.until.saturating_duration_since(Instant::now())
    }

    pub fn sheet(
        &self,
        name: String,
        write: impl FnOnce(&v1::GetPublicationResponse) -> Option<String>,
    ) -> Option<Sheet> {
        let mut sheets = self.sheets.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(sheet) = sheets.get(&name) {
            return Some(sheet.clone());
        }
        let text = write(&self.content)?;
        let tag = format!("\"{}\"", hex::encode(&Sha256::digest(&text)[..12]));
        Some(sheets.entry(name).or_insert(Sheet { bytes: text.into(), tag }).clone())
    }
}

#[derive(Default)]
struct Place {
    /// `None`: the node did not answer.
    edition: Option<Arc<Edition>>,
    /// When it is asked again.
    until: Option<Instant>,
}

#[derive(Default)]
pub struct Shelf(Mutex<BTreeMap<Part, Arc<tokio::sync::Mutex<Place>>>>);

impl Shelf {
    /// `None`: the node does not answer now.
    pub async fn edition(&self, client: &Client, part: Part) -> Option<Arc<Edition>> {
        let place = {
            let mut places = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            if places.len() > PARTS_MAX {
                places.pop_first();
            }
            places.entry(part).or_default().clone()
        };
        let mut place = place.lock_owned().await;
        if place.until.is_some_and(|until| Instant::now() < until) {
            return place.edition.clone();
        }
        let (asked, month, lasts) = match part {
            Part::Offices => (v1::PublicationPart::Offices, String::new(), OFFICES_FOR),
            Part::Services => (v1::PublicationPart::Services, String::new(), OTHERS_FOR),
            Part::Figures(month) => (v1::PublicationPart::Figures, month_name(month), OTHERS_FOR),
        };
        let client = client.clone();
        // A task of its own, so that a reader who hangs up does not undo it.
        let asking = tokio::spawn(async move {
            let answer = client.call(v1::GetPublicationRequest { part: asked.into(), month }).await;
            let answer = answer.inspect_err(|error| tracing::warn!(%error, ?part, "nothing to publish")).ok();
            let until = Instant::now() + if answer.is_some() { lasts } else { AFTER_FAILURE };
            let edition = answer.map(|answer| {
                Arc::new(Edition { content: answer.response, until, sheets: Mutex::default() })
            });
            *place = Place { edition: edition.clone(), until: Some(until) };
            edition
        });
        asking.await.ok().flatten()
    }
}
