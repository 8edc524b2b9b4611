//! The figures that `doctor` prints beside each check. They come from the members' metrics, and decide nothing.

use crate::cli::operations::survey::Survey;
use okno_client::advice::Area;
use okno_ops::exposition::Exposition;

pub struct Facts<'a> {
    survey: &'a Survey,
    metrics: Vec<Exposition>,
    /// The current time in Unix seconds.
    now: i64,
}

impl<'a> Facts<'a> {
    pub fn of(survey: &'a Survey, now: i64) -> Self {
        let nodes = survey.member_nodes().into_iter().filter(|node| !node.metrics.is_empty());
        Self {
            survey,
            metrics: nodes.filter_map(|node| Exposition::parse(&node.metrics).ok()).collect(),
            now,
        }
    }

    /// Returns the value of a metric on each member that has it.
    fn each(&self, name: &'a str) -> impl Iterator<Item = f64> {
        self.metrics.iter().filter_map(move |metrics| metrics.sum(name, &[]))
    }

    fn least(&self, name: &'a str) -> Option<f64> {
        self.each(name).reduce(f64::min)
    }

    fn most(&self, name: &'a str) -> Option<f64> {
        self.each(name).reduce(f64::max)
    }

    /// Returns the values of all series of a replicated metric, from the member that has the most of them.
    fn series(&self, name: &str) -> Vec<f64> {
        let families = self.metrics.iter().filter_map(|metrics| metrics.families.get(name));
        let samples = families.max_by_key(|family| family.samples.len()).map(|family| family.samples.iter());
        samples.into_iter().flatten().map(|(.., value)| *value).collect()
    }

    /// Returns false if the installation does not use this part of the service, and the figures about it.
    pub fn about(&self, area: Area) -> (bool, String) {
        let used = |facts: Option<String>, otherwise: &str| {
            (facts.is_some(), facts.unwrap_or_else(|| otherwise.to_owned()))
        };
        match area {
            Area::Members => (true, self.members()),
            Area::Clocks => {
                let connected = self.survey.members().iter().filter(|member| member.connected);
                let apart = connected.map(|member| member.clock_offset_ms.unsigned_abs()).max().unwrap_or(0);
                (true, format!("the members are at most {apart} ms apart"))
            }
            _ if self.metrics.is_empty() => (true, String::new()),
            Area::Certificates => {
                let sides = [
                    "okno_clients_certificate_expiry_timestamp_seconds",
                    "okno_peers_certificate_expiry_timestamp_seconds",
                ];
                let ends = sides.into_iter().filter_map(|name| self.least(name)).reduce(f64::min);
                let left = ends.map(|ends| {
                    format!("the first node certificate expires in {}", span(ends - self.now as f64))
                });
                (true, left.unwrap_or_default())
            }
            Area::Hosts => {
                let free = self.least("okno_disk_free_bytes");
                (
                    true,
                    free.map(|bytes| format!("the fullest disk has {:.1} GB free", bytes / 1e9))
                        .unwrap_or_default(),
                )
            }
            Area::Backups => {
                let newest = self.least("okno_backup_age_seconds").map(|age| self.backups(age));
                let first = self
                    .most("okno_backup_taken_total")
                    .map(|_| "the first backup is not complete yet".to_owned());
                used(newest.or(first), "no node has a backup target")
            }
            Area::Standby => {
                let lag = self.most("okno_standby_lag_seconds").unwrap_or(0.0);
                let known = self.most("okno_standby_known").filter(|count| *count > 0.0);
                used(
                    known.map(|_| format!("the standby is {} behind", span(lag))),
                    "there is no standby site",
                )
            }
            Area::Signers => {
                let (all, up) =
                    (self.each("okno_signer_up").count(), self.each("okno_signer_up").sum::<f64>());
                used((all > 0).then(|| format!("{up} of {all} answer")), "no node has a signer")
            }
            Area::Connectors => {
                let channels = self.series("okno_channel_paused");
                let paused = channels.iter().filter(|paused| **paused > 0.0).count();
                let attached = self.each("okno_channel_streams").fold(0.0, |sum, streams| sum + streams);
                let facts = format!(
                    "channels: {}, paused: {paused}, attached connectors: {attached}",
                    channels.len()
                );
                used((!channels.is_empty() || attached > 0.0).then_some(facts), "there is no channel")
            }
            Area::Offices => {
                let alone = self.series("okno_outpost_alone_seconds");
                let offline = alone.iter().filter(|seconds| **seconds > 0.0).count();
                let facts = format!("office servers: {}, offline: {offline}", alone.len());
                used((!alone.is_empty()).then_some(facts), "there is no office server")
            }
            Area::Data | Area::Security => (true, String::new()),
        }
    }

    fn backups(&self, age: f64) -> String {
        let time = |seconds: f64| okno_ops::backup::format_time(seconds as i64 * 1_000);
        let ends = self
            .most("okno_backup_restorable_from_timestamp_seconds")
            .zip(self.most("okno_backup_restorable_to_timestamp_seconds"));
        let period = ends
            .map(|(from, to)| format!("restorable from {} to {}; ", time(from), time(to)))
            .unwrap_or_default();
        let checked = self
            .least("okno_backup_scrub_age_seconds")
            .map_or("listed".to_owned(), |age| format!("checksummed {} ago", span(age)));
        let restored = match self
            .least("okno_backup_rehearsal_age_seconds")
            .zip(self.most("okno_backup_rehearsal_duration_seconds"))
        {
            Some((age, took)) => format!("restored {} ago in {}", span(age), span(took)),
            None => "no successful rehearsal is known".to_owned(),
        };
        format!("{period}the newest is {} old; {checked}, {restored}", span(age))
    }

    fn members(&self) -> String {
        let (survey, nodes) = (self.survey, self.survey.member_nodes());
        let ready = nodes.iter().filter(|node| node.is_ready()).count();
        let mut text = format!("{ready} of {} ready", survey.members().len().max(nodes.len()));
        text += &match survey.authority().map_or(0, |node| node.status.leader) {
            0 => ", no leader".to_owned(),
            leader => format!(", node {leader} leads"),
        };
        text += &format!("; further failures tolerated: {}", survey.failures_tolerated(None).unwrap_or(0));
        let outsiders = survey.probes.iter().filter(|probe| survey.is_outsider(probe));
        let outsiders: Vec<&str> = outsiders.map(|probe| probe.endpoint.as_str()).collect();
        if !outsiders.is_empty() {
            text += &format!("; not members: {}", outsiders.join(", "));
        }
        text
    }
}

/// Formats seconds in the largest unit of which there are at least two.
fn span(seconds: f64) -> String {
    let units = [(86_400.0, "days"), (3_600.0, "h"), (60.0, "min")];
    let (size, name) = units.into_iter().find(|(size, _)| seconds.abs() >= 2.0 * size).unwrap_or((1.0, "s"));
    format!("{:.0} {name}", (seconds / size).trunc())
}
