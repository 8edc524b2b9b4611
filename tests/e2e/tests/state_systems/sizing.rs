//! Measures and bounds what a real case costs. The sizing in `docs/operator/overview.md` rests on these figures.

use okno_client::v1;
use okno_e2e::{
    channel,
    cluster::Cluster,
    eventually, http,
    members::oknoctl,
    rig::{self, Rig},
};
use std::{collections::BTreeMap, path::PathBuf, time::Duration};

const CASES: u64 = 50;

async fn metric(cluster: &Cluster, start: &str) -> u64 {
    let text = http::get(cluster.entry(1).health, "/metrics").await.unwrap();
    text.lines()
        .filter_map(|line| line.strip_prefix(start)?.rsplit(' ').next()?.parse::<f64>().ok())
        .sum::<f64>() as u64
}

/// Erases the oldest finished case, or else a draft. Then purges the node, and returns the sizes of the tables whose rows do not expire.
async fn purge(cluster: &Cluster) -> BTreeMap<PathBuf, u64> {
    let (admin, mut cases) = (cluster.admin(), Vec::new());
    for office in admin.call(v1::ListOfficesRequest::default()).await.unwrap().offices {
        let by = v1::case_filter::By::Office(v1::case_filter::OfficeFilter {
            office: office.code,
            state: v1::CaseState::Archived.into(),
        });
        cases.extend(
            admin
                .call(v1::ListCasesRequest {
                    filter: Some(v1::CaseFilter { by: Some(by) }),
                    ..Default::default()
                })
                .await
                .unwrap()
                .cases,
        );
    }
    let record = match cases.into_iter().min_by_key(|case| case.opened_at.map(|at| at.seconds)) {
        Some(case) => case.case_id,
        None => cluster.officer().open(1).await.unwrap(),
    };
    admin
        .call(v1::EraseRecordRequest {
            record,
            reason: "Обращение № 7".into(),
            confirm_open: true,
            ..Default::default()
        })
        .await
        .unwrap();
    oknoctl(cluster, &["privacy", "purge"]).await.done();
    let files = std::fs::read_dir(cluster.entry(1).data.join("db")).unwrap().map(|file| file.unwrap().path());
    let lasting = files.filter(|file| file.extension().is_some_and(|end| end == "sst")).filter_map(|file| {
        let bytes = std::fs::read(&file).ok()?;
        // A table ends with its properties, among them `rocksdb.column.family.name`.
        let end = String::from_utf8_lossy(&bytes[bytes.len().saturating_sub(4_096)..]);
        ["entity", "row", "journal"]
            .iter()
            .any(|family| end.contains(&format!("name{family}")))
            .then_some((file, bytes.len() as u64))
    });
    lasting.collect()
}

/// Plays cases at the large region's rate of 100 a minute, and returns the commits and the lasting bytes of each.
async fn cost(cluster: &Cluster) -> [u64; 2] {
    let (bytes, index) =
        (purge(cluster).await.values().sum::<u64>(), cluster.status(1).await.unwrap().applied_index);
    let day = format!(
        "bench day --trial-cluster --windows 20 --visitors {} --cases {CASES} --within {}ms",
        2 * CASES,
        600 * CASES
    );
    let day = Vec::from_iter(day.split(' '));
    let played = async {
        let output = oknoctl(cluster, &day).await;
        assert_eq!(output.answer["failed"], serde_json::json!({}), "{}", output.error);
        eventually("the feeds' delivery", Duration::from_mins(3), async || {
            match metric(cluster, "okno_feed_messages").await {
                0 => Ok(()),
                held => Err(held),
            }
        })
        .await;
    };
    let mail = async {
        let connector = channel::connector(cluster, "mail");
        loop {
            let pull = v1::PullMessagesRequest { channel: "mail".into(), ..channel::pull(1, 2_000) };
            for one in connector.call(pull).await.unwrap().deliveries {
                connector
                    .call(v1::SettleMessagesRequest {
                        channel: "mail".into(),
                        ..channel::settle(vec![channel::complete(&one, b"")])
                    })
                    .await
                    .unwrap();
            }
        }
    };
    let began = std::time::Instant::now();
    tokio::select! { () = played => {}, () = mail => {} }
    let (took, commits) = (began.elapsed(), cluster.status(1).await.unwrap().applied_index - index);
    let cost = [commits, purge(cluster).await.values().sum::<u64>() - bytes].map(|all| all / CASES);
    println!("{CASES} cases took {took:?}; the commits and bytes of each are {cost:?}");
    cost
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_real_case_has_bounded_commits_and_bytes_and_its_purge_leaves_most_tables() {
    let (cluster, mut rig) = Rig::start(1).await;
    rig.kill_connector();
    let (admin, notices) = (cluster.admin(), |name: &str| {
        std::fs::read_to_string(rig::modules().join("../notices").join(name)).unwrap()
    });
    for name in ["mail-channel.toml", "sms-channel.toml"] {
        admin.call(channel::install(&notices(name))).await.unwrap();
    }
    admin
        .call(v1::LoadNoticeRulesRequest { text: notices("rules.toml"), ..Default::default() })
        .await
        .unwrap();
    let plain = cost(&cluster).await;

    rig.set("kinds", "settings", "epgu.targets.other = '10000000001'".parse::<toml::Table>().unwrap());
    rig.set("connector", "workers", 64);
    for (name, value) in
        [("pollers", 64), ("answers_a_second", 60), ("requests_a_second", 60), ("lease_ms", 30_000)]
    {
        rig.set("smev", name, value);
    }
    rig.start_connector();
    for module in ["mdm", "epgu"] {
        super::feeds::switch_on(&cluster, module).await;
    }
    let fed = cost(&cluster).await;
    let messages = metric(&cluster, "okno_feed_delivered_total").await as f64 / CASES as f64;

    let before = purge(&cluster).await;
    let after = purge(&cluster).await;
    let all: u64 = after.values().sum();
    let kept: u64 = after.keys().filter_map(|name| before.get(name)).sum();
    println!("A case sent {messages} messages. The purge left {kept} of {all} bytes in place.");
    assert!(messages >= 21.0 && 2 * kept > all);
    assert!(plain[0] <= 75 && plain[1] <= 19_000 && fed[0] <= 120 && fed[1] <= 42_000);
}
