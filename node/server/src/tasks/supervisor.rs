//! Starts a node's background tasks, so that none ends unnoticed.

use futures::FutureExt;
use okno_infra::alarms::{Alarms, Duty, Outcome};
use std::{panic::AssertUnwindSafe, sync::Arc};

pub struct Supervisor(pub Arc<Alarms>);

impl Supervisor {
    /// Runs a task. If it panics, an alarm names it until the node restarts.
    pub fn spawn<T: Future + Send + 'static>(&self, task: T) {
        let duty = Duty::new(std::any::type_name::<T>().trim_end_matches("::{{closure}}"));
        let (alarms, task) = (self.0.clone(), Box::pin(task));
        tokio::spawn(AssertUnwindSafe(task).catch_unwind().map(move |ended| {
            if ended.is_err() {
                alarms.report(duty, Outcome::Paused("the task panicked: restart the node".to_owned()));
                alarms.retire(duty);
            }
        }));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_task_that_panics_is_named() {
        async fn sweep() {
            panic!("a bug");
        }
        let tasks = Supervisor(Arc::default());
        tasks.spawn(async {});
        tasks.spawn(sweep());
        while Arc::strong_count(&tasks.0) > 1 {
            tokio::task::yield_now().await;
        }
        let reason = tasks.0.list().remove(0).alarm.reason;
        assert!(
            reason.ends_with("::sweep: the task panicked: restart the node") && !reason.contains(';'),
            "{reason}"
        );
    }
}
