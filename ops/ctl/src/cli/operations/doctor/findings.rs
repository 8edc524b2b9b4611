//! Turns a survey into the list of problems: the members' alarms, and what only the caller can see.

use crate::cli::operations::survey::{Node, Survey};
use okno_client::{
    advice::{self, Area},
    reason, v1,
};
use std::collections::BTreeSet;

/// The difference between this host's clock and the cluster's that is reported, in seconds. The replicated time may be
/// a minute old, and a cluster refuses requests that are five minutes ahead.
const CLOCK_APART_SECONDS: i64 = 180;

/// One kind of problem, with every place that has it. Texts are pairs of English and Russian.
pub struct Finding {
    pub kind: String,
    pub critical: bool,
    pub area: Area,
    title: (&'static str, String),
    remedy: (&'static str, &'static str),
    pub runbook: String,
    /// A node or an endpoint, and what is wrong there.
    pub places: Vec<(String, String)>,
}

impl Finding {
    /// Creates a finding that has the advice of a runbook.
    fn new(kind: &str, critical: bool, runbook: &str, title: (&'static str, &str)) -> Self {
        let advice = advice::of(runbook);
        Self {
            kind: kind.to_owned(),
            critical,
            area: advice.area,
            title: (title.0, title.1.to_owned()),
            remedy: (advice.remedy_en, advice.remedy_ru),
            runbook: runbook.to_owned(),
            places: Vec::new(),
        }
    }

    fn remedy(self, english: &'static str, russian: &'static str) -> Self {
        Self { remedy: (english, russian), ..self }
    }

    fn at(self, places: impl IntoIterator<Item = (String, String)>) -> Self {
        Self { places: places.into_iter().collect(), ..self }
    }

    /// Returns the title and the remedy.
    pub fn texts(&self, russian: bool) -> (&str, &str) {
        if russian { (&self.title.1, self.remedy.1) } else { (self.title.0, self.remedy.0) }
    }
}

fn named(node: u64) -> String {
    format!("node {node}")
}

/// Returns all problems, the critical ones first. `remarks` are those about the caller's certificate, each with true if it
/// is unusable. `now` is in Unix seconds.
pub fn all(survey: &Survey, remarks: &[(bool, String)], now: i64) -> Vec<Finding> {
    let mut found = of_members(survey);
    found.extend(of_alarms(survey));
    found.extend(of_caller(survey, remarks, now));
    found.retain(|finding| !finding.places.is_empty());
    found.sort_by_key(|finding| !finding.critical);
    found
}

/// Returns what an operator should know although nothing is wrong.
pub fn notes(survey: &Survey, russian: bool) -> Vec<String> {
    let text = |english: String, translation: String| if russian { translation } else { english };
    let single = (survey.voters().count() == 1).then(|| {
        text(
            "The cluster is a single node, so it tolerates no failure.".into(),
            "В кластере один узел, поэтому его отказ остановит работу.".into(),
        )
    });
    let level = survey.authority().map_or(0, |node| node.status.level);
    let known = survey.members().iter().map(|member| member.feature_level).min();
    let unraised = known.filter(|known| *known > level).map(|known| {
        text(
            format!("The feature level is {level}, and all members know {known}. Run `oknoctl level raise` once no rollback is needed."),
            format!("Уровень возможностей — {level}, а все узлы знают {known}. Когда откат станет не нужен, выполните `oknoctl level raise`."),
        )
    });
    single.into_iter().chain(unraised).collect()
}

fn of_alarms(survey: &Survey) -> Vec<Finding> {
    let list = survey.alarms();
    // The members notice a lost connection sooner than a missing report.
    let is_lost = |id: u64| survey.unanswered().any(|member| member.node_id == id && !member.connected);
    let finding = |group: Vec<&v1::Alarm>| {
        let first = group[0];
        let title = (advice::of(&first.runbook).title_en, first.text_ru.as_str());
        let places = group.iter().map(|alarm| {
            let is_stale = list.unheard.contains(&alarm.node_id) || is_lost(alarm.node_id);
            let stale = if is_stale { " (its last report)" } else { "" };
            (named(alarm.node_id), format!("{}{stale}", alarm.reason))
        });
        Finding::new(&first.kind, first.severity() == v1::Severity::Alarm, &first.runbook, title).at(places)
    };
    advice::by_kind(&list.alarms).into_iter().map(finding).collect()
}

fn of_members(survey: &Survey) -> Vec<Finding> {
    let nodes = survey.member_nodes();
    let errors =
        survey.probes.iter().filter_map(|probe| Some((&probe.endpoint, probe.answer.as_ref().err()?)));
    let errors: Vec<_> =
        errors.map(|(endpoint, error)| (endpoint.clone(), error.problem().to_string())).collect();
    let (mut silent, mut unlisted) = (Vec::new(), Vec::new());
    if nodes.is_empty() {
        silent.clone_from(&errors);
    }
    for member in survey.members() {
        let (place, address) = (named(member.node_id), survey.address_of(member));
        let error = errors.iter().find(|(endpoint, _)| Some(endpoint) == address.as_ref());
        match (survey.of(member.node_id), error) {
            (Some(probe), _) if probe.listed => {}
            (Some(probe), _) => unlisted.push((place, format!("it answers at {}", probe.endpoint))),
            (None, Some((endpoint, error))) => silent.push((place, format!("{endpoint}: {error}"))),
            (None, None) if member.connected => {
                unlisted
                    .push((place, format!("its peers reach it at {}, but no endpoint does", member.address)));
            }
            (None, None) => silent.push((place, format!("its peers do not reach it at {}", member.address))),
        }
    }
    let failing =
        nodes.iter().filter(|node| !node.is_ready()).map(|node| (named(node.status.node_id), node.failing()));
    let ready = survey.probes.iter().filter_map(|probe| Some((probe, probe.answer.as_ref().ok()?)));
    let ready: Vec<_> = ready.filter(|(_, node)| node.is_ready()).collect();
    let clusters: BTreeSet<&str> = ready.iter().map(|(_, node)| node.status.cluster.as_str()).collect();
    let sites = ready.iter().filter(|_| clusters.len() > 1);
    let sites = sites
        .map(|(probe, node)| (probe.endpoint.clone(), format!("serves cluster {}", node.status.cluster)));
    vec![
        Finding::new("SEVERAL_CLUSTERS", true, "", ("Two clusters accept work", "Работу принимают два кластера"))
            .remedy(
                "Stop the nodes of the cluster that should not serve, and keep their data: work is never merged.",
                "Остановите узлы лишнего кластера и сохраните их данные: работа двух кластеров не объединяется.",
            )
            .at(sites),
        Finding::new("NODE_SILENT", true, "member-down", ("A node does not answer", "Узел не отвечает")).at(silent),
        Finding::new(reason::NODE_NOT_READY, true, "node-not-serving", ("A node serves no clients", "Узел не обслуживает клиентов"))
            .remedy(
                "Deal with the node's alarms. A node that starts or catches up only needs time; `oknoctl status` shows its progress.",
                "Разберите тревоги узла. Узлу, который запускается или догоняет, нужно только время; ход показывает `oknoctl status`.",
            )
            .at(failing),
        Finding::new("ENDPOINT_MISSING", false, "member-down", ("A member is not among the endpoints", "Узла нет в списке адресов"))
            .remedy(
                "Add its address to oknoctl.toml, the connectors, the offices and the load balancer.",
                "Добавьте его адрес в oknoctl.toml, в настройки коннекторов, офисов и балансировщика.",
            )
            .at(unlisted),
        Finding::new("NO_REDUNDANCY", false, "member-down", ("The next failure stops all work", "Следующий отказ остановит всю работу"))
            .remedy("Add a third member with `oknoctl member add`.", "Добавьте третий узел командой `oknoctl member add`.")
            .at((survey.voters().count() == 2).then(|| ("the cluster".to_owned(), "it has two voters, and needs both".to_owned()))),
    ]
}

fn of_caller(survey: &Survey, remarks: &[(bool, String)], now: i64) -> [Finding; 2] {
    let here = || "this host".to_owned();
    let time =
        survey.authority().filter(|node| node.is_ready()).and_then(|node: &Node| node.status.cluster_time);
    let apart = time.map(|time| now - time.seconds).filter(|apart| apart.abs() > CLOCK_APART_SECONDS);
    let unusable = remarks.iter().any(|(fault, _)| *fault);
    [
        Finding::new(
            "OWN_CERTIFICATE",
            unusable,
            "certificates",
            ("Your certificate needs attention", "Ваш сертификат требует внимания"),
        )
        .at(remarks.iter().map(|(_, text)| (here(), text.clone()))),
        Finding::new(
            "OWN_CLOCK",
            false,
            "clock-deviates",
            (
                "This host's clock differs from the cluster's",
                "Часы этого компьютера расходятся с часами кластера",
            ),
        )
        .at(apart.map(|apart| (here(), format!("{apart:+} s from the replicated time")))),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::operations::survey::{
        Probe,
        samples::{changed, node, silent},
    };

    fn found(probes: Vec<Probe>) -> Vec<String> {
        let findings = all(&Survey { probes }, &[], 1_000);
        findings.iter().map(|finding| format!("{} {}", finding.kind, finding.places[0].0)).collect()
    }

    #[test]
    fn members_are_judged_and_other_endpoints_are_not() {
        let now = [1, 2, 4];
        let up = |id| node(id, &now, &[]);
        assert_eq!(found(vec![up(1), up(2), silent(3), up(4), silent(11)]), [""; 0]);
        assert_eq!(
            found(vec![up(1), up(2), silent(3), Probe { listed: false, ..up(4) }]),
            ["ENDPOINT_MISSING node 4"]
        );
        assert_eq!(found(vec![up(1), up(2), silent(3)]), ["ENDPOINT_MISSING node 4"]);
        assert_eq!(found(vec![up(1), up(2), silent(4)]), ["NODE_SILENT node 4"]);
        assert_eq!(found(vec![node(1, &now, &[4]), node(2, &now, &[4])]), ["NODE_SILENT node 4"]);
        let removed =
            changed(node(3, &[1, 2, 3], &[]), |node| (node.health.ready, node.status.term) = (false, 9));
        assert_eq!(found(vec![up(1), up(2), removed, up(4)]), [""; 0]);
        assert_eq!(
            found(vec![up(1), up(2), changed(up(4), |node| node.health.ready = false)]),
            ["NODE_NOT_READY node 4"]
        );
    }

    #[test]
    fn two_voters_are_a_problem_and_a_single_node_or_an_unraised_level_is_a_note() {
        assert_eq!(found(vec![node(1, &[1, 2], &[]), node(2, &[1, 2], &[])]), ["NO_REDUNDANCY the cluster"]);
        let old = || {
            changed(node(1, &[1], &[]), |node| {
                (node.status.level, node.status.members[0].feature_level) = (9, 10)
            })
        };
        assert_eq!(found(vec![old()]), [""; 0]);
        let said = notes(&Survey { probes: vec![old()] }, false);
        assert!(
            said[0].contains("single node") && said[1].contains("is 9, and all members know 10"),
            "{said:?}"
        );
        assert!(notes(&Survey { probes: vec![node(1, &[1, 2, 3], &[])] }, false).is_empty());
    }

    #[test]
    fn the_alarm_of_a_lost_member_is_marked_as_its_last_report() {
        let alarm =
            v1::Alarm { node_id: 2, kind: "DISK_LOW".into(), reason: "low".into(), ..Default::default() };
        let probe = changed(node(1, &[1, 2], &[2]), |node| {
            (node.alarms.alarms, node.alarms.unheard) = (vec![alarm], Vec::new());
        });
        assert_eq!(of_alarms(&Survey { probes: vec![probe] })[0].places[0].1, "low (its last report)");
    }

    #[test]
    fn a_second_site_is_a_problem_only_while_it_serves() {
        let other = |ready| {
            changed(node(11, &[11], &[]), |node| {
                (node.status.cluster, node.health.ready) = ("b".into(), ready)
            })
        };
        assert_eq!(found(vec![node(1, &[1], &[]), other(false)]), [""; 0]);
        assert_eq!(found(vec![node(1, &[1], &[]), other(true)]), ["SEVERAL_CLUSTERS node1.example:7400"]);
    }

    #[test]
    fn the_callers_clock_is_compared_with_the_clusters() {
        let at = |seconds| {
            let time = Some(prost_types::Timestamp { seconds, nanos: 0 });
            found(vec![changed(node(1, &[1], &[]), |node| node.status.cluster_time = time)])
        };
        assert_eq!((at(940), at(600)), (vec![], vec!["OWN_CLOCK this host".to_owned()]));
    }
}
