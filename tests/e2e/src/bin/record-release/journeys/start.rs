//! The small centre in which the journeys begin. A release sets it up with its own catalogue, modules and rules.

use super::{files, read};
use okno_client::v1;
use okno_e2e::{
    accounts, channel,
    cluster::{Cluster, sibling},
    pages::Tab,
    people, queue,
};
use std::path::Path;

/// The role that uses the public pages.
pub const APPLICANT: &str = "applicant";
/// The name of each role in scripts, its account, and its role in the directory if the harness has no such person.
const STAFF: [(&str, &str, &str); 7] = [
    ("clerk", people::OFFICER, ""),
    ("head", people::HEAD, ""),
    ("neighbour", "officer-01", ""),
    ("authority", "vedomstvo", "authority"),
    ("courier", "kurier", "courier"),
    ("security", "zashchita", "security"),
    ("administrator", "nastroika", "administrator"),
];

/// What the region adds to the shipped rules of ratings.
const REGIONAL_RATINGS: &str = r#"
[regional]
connectors = ["region-marks"]
questions.speed = { criteria = ["time", "queue"], answers = { "плохо" = 1, "хорошо" = 5 } }
questions.politeness = { criteria = ["staff"], answers = { "нет" = 2, "да" = 5 } }
"#;
/// The first line of the service that most journeys use. The region lets applicants download its results.
const SERVICE: &str = "code = \"rosreestr.rights\"\n";

/// Prepares one node. It is `okno-faulty` without any fault, because that build can name its pending work.
pub fn prepare() -> Cluster {
    let mut cluster = Cluster::prepare(1);
    cluster.set_binary(&sibling("okno-faulty"));
    cluster.set("web", "proxies", vec!["127.0.0.1"]);
    cluster
}

/// Fills a new cluster from the sources of its release.
pub async fn fill(cluster: &Cluster, sources: &Path) {
    queue::wait_level(cluster).await;
    let (admin, shipped) = (cluster.admin(), sources.join("ops"));
    let file = |path: &Path| v1::CatalogueFile {
        path: path.file_name().expect("a file").to_string_lossy().into(),
        text: read(path).replace(SERVICE, &format!("{SERVICE}electronic_result = true\n")),
    };
    let catalogue = files(&shipped.join("catalogue"), "toml");
    cluster.fill_with(&Vec::from_iter(catalogue.iter().map(|path| file(path)))).await;
    for module in [
        "modules/smev.toml",
        "modules/egrn/module.toml",
        "modules/gmp/module.toml",
        "modules/inn/module.toml",
        "notices/mail-channel.toml",
        "notices/sms-channel.toml",
    ] {
        // On a busy host, a lease must not end between two steps.
        let text = read(&shipped.join(module)).replace("ack_ms = 5000", "ack_ms = 60000");
        admin.call(channel::install(&text)).await.expect(module);
    }
    admin
        .call(channel::install(&read(&super::data().join("journeys/channel.toml"))))
        .await
        .expect("a channel");
    let text = read(&shipped.join("notices/rules.toml"));
    admin
        .call(v1::LoadNoticeRulesRequest { text, ..Default::default() })
        .await
        .expect("the rules of notices");
    let text = read(&shipped.join("marks/rules.toml")) + REGIONAL_RATINGS;
    admin.call(v1::LoadMarkRulesRequest { text, ..Default::default() }).await.expect("the rules of ratings");
    for (_, id, role) in STAFF {
        if !role.is_empty() {
            let mut person = v1::OfficePerson {
                person_id: id.into(),
                name: "Служащев Пример Примерович".into(),
                role: role.into(),
                ..Default::default()
            };
            if role == "authority" {
                person.position =
                    Some(v1::StaffPosition { authority: "rosreestr".into(), ..Default::default() });
            } else {
                person.offices.push(people::QUIET_OFFICE.into());
            }
            admin.call(v1::PutPersonRequest { meta: None, person: Some(person) }).await.expect(role);
        }
        accounts::open(cluster, id).await;
    }
}

/// Opens the browser of a role, and signs it in.
pub async fn browser(cluster: &Cluster, role: &str) -> Tab {
    let tab = Tab::open(cluster, 1);
    if let Some((_, id, _)) = STAFF.into_iter().find(|(name, ..)| *name == role) {
        tab.sign_in(id).await;
    } else if role == "kiosk" {
        tab.enrol(cluster, "kiosk", "hall-tikhaya").await;
    } else {
        assert_eq!(role, APPLICANT, "this role has no browser");
    }
    tab
}

/// Returns the identity with which a role calls. A script may also name an identity itself, such as `connector/elq`.
pub fn identity(role: &str) -> String {
    match STAFF.into_iter().find(|(name, ..)| *name == role) {
        Some((_, id, _)) => format!("operator/{id}"),
        None if role == "admin" => "admin/dev".into(),
        None if role == "portal" => "portal/region".into(),
        None => role.into(),
    }
}
