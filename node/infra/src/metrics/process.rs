//! The standard metrics of the process. The library rounds its processor time down to whole seconds, so a rate over a
//! short interval, as in `oknoctl top`, would be either 0 or a whole core.

use prometheus::{
    core::{Collector, Desc},
    process_collector::ProcessCollector,
    proto::{Counter, MetricFamily},
};

const CPU_SECONDS: &str = "process_cpu_seconds_total";

pub(super) struct Process(ProcessCollector);

impl Process {
    pub fn new() -> Self {
        Self(ProcessCollector::for_self())
    }
}

impl Collector for Process {
    fn desc(&self) -> Vec<&Desc> {
        self.0.desc()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let mut families = self.0.collect();
        let family = families.iter_mut().find(|family| family.name() == CPU_SECONDS);
        let metric = family.and_then(|family| family.mut_metric().first_mut());
        if let Some((metric, seconds)) = metric.zip(cpu_seconds()) {
            let mut counter = Counter::default();
            counter.set_value(seconds);
            metric.set_counter(counter);
        }
        families
    }
}

#[allow(unsafe_code)]
fn cpu_seconds() -> Option<f64> {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the call only writes the struct, which outlives it.
    let outcome = unsafe { libc::clock_gettime(libc::CLOCK_PROCESS_CPUTIME_ID, &raw mut time) };
    (outcome == 0).then(|| time.tv_sec as f64 + time.tv_nsec as f64 / 1e9)
}

#[cfg(test)]
mod tests {
    use super::CPU_SECONDS;
    use crate::metrics::Metrics;
    use okno_ops::exposition::Exposition;

    #[test]
    fn the_processor_time_grows_between_two_scrapes() {
        let metrics = Metrics::new().expect("registry");
        let scrape = || Exposition::parse(&metrics.render()).expect("well-formed").value(CPU_SECONDS);
        let (first, second, third) = (scrape(), scrape(), scrape());
        assert!(0.0 < first && first < second && second < third, "{first}, {second}, {third}");
    }
}
