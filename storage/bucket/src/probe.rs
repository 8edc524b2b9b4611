//! Tests that a bucket behaves as Okno needs. The tests write small objects under `probes/` and delete them again.

use crate::{Bucket, BucketError, Condition, Version};
use uuid::Uuid;

/// The folder of the test objects.
pub const PROBES: &str = "probes";
/// The number of concurrent writers in a race. SeaweedFS admits one waiting writer about every two seconds, so the last
/// of many would time out.
const WRITERS: usize = 3;
/// The number of races of each kind.
const ROUNDS: usize = 4;

impl Bucket {
    /// Checks with a few requests that the bucket stores bytes, returns them unchanged and honours conditions.
    pub fn check(&self) -> Result<(), BucketError> {
        self.with_probe(|key| {
            let first = self.put(key, format!("first {key}"), Condition::Absent)?;
            if self.get(key)?.is_none_or(|(bytes, ..)| bytes != format!("first {key}")) {
                return Err(BucketError::WrongBytes("a test object reads differently than it was written"));
            }
            expect_conflict(
                self.put(key, "again", Condition::Absent),
                "it overwrote an object despite If-None-Match",
            )?;
            self.put(key, "second", Condition::Unchanged(first.clone()))?;
            let stale = self.put(key, "third", Condition::Unchanged(first));
            expect_conflict(stale, "it overwrote a changed object despite If-Match")
        })
    }

    /// Runs [`Bucket::check`], and also lets concurrent writers race. Some servers check a condition and then write
    /// without a lock, so they pass sequential tests.
    pub fn probe(&self) -> Result<(), BucketError> {
        self.check()?;
        (0..ROUNDS).try_for_each(|_| {
            self.with_probe(|key| {
                let created = self.race(key, "create", &Condition::Absent)?;
                self.race(key, "replace", &Condition::Unchanged(created))?;
                if self.list(key, None, false)?.objects.is_empty() {
                    return Err(BucketError::Failed(
                        "its listing lacks an object that was just written".into(),
                    ));
                }
                Ok(())
            })
        })
    }

    fn with_probe(&self, test: impl FnOnce(&str) -> Result<(), BucketError>) -> Result<(), BucketError> {
        let key = format!("{PROBES}/{}", Uuid::new_v4());
        match test(&key) {
            // A deletion would only wait for another time-out.
            Err(error @ (BucketError::Unreachable(_) | BucketError::Slow(_))) => Err(error),
            tested => tested.and(self.delete(&[key])),
        }
    }

    /// Returns the version that the only successful writer created.
    fn race(&self, key: &str, round: &str, condition: &Condition) -> Result<Version, BucketError> {
        let outcomes: Vec<_> = std::thread::scope(|scope| {
            let write =
                |writer| scope.spawn(move || self.put(key, format!("{round} {writer}"), condition.clone()));
            let writers: Vec<_> = (0..WRITERS).map(write).collect();
            writers.into_iter().filter_map(|writer| writer.join().ok()).collect()
        });
        let mut winners = Vec::new();
        for outcome in outcomes {
            match outcome {
                Err(BucketError::Conflict) => {}
                other => winners.push(other?),
            }
        }
        match winners.pop() {
            Some(version) if winners.is_empty() => Ok(version),
            Some(_) => Err(BucketError::IgnoresConditions("several concurrent writers succeeded")),
            None => Err(BucketError::Failed("it refused all concurrent writers".into())),
        }
    }
}

fn expect_conflict(
    outcome: Result<Version, BucketError>,
    otherwise: &'static str,
) -> Result<(), BucketError> {
    match outcome {
        Ok(_) => Err(BucketError::IgnoresConditions(otherwise)),
        Err(BucketError::Conflict) => Ok(()),
        Err(error) => Err(error),
    }
}
