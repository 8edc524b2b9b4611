//! Tests that a planned change never closes a healthy site, and of the standby as a witness.

use super::*;
use crate::{backup::restore::TRAIL, standby::trail::hand_over};

#[test]
fn a_fault_of_the_hosts_or_of_the_writes_is_found_before_the_fence() {
    let fixture = backed_up(Fixture::new(false));
    let (mut hosts, watch) = ([fixture.host(STANDBY, 11), fixture.host(STANDBY, 12)], fixture.watch(LONG));
    fixture.beat(&watch, Duration::ZERO, false);
    let mut refusal = |finding: Option<(bool, &str)>| {
        hosts
            .iter()
            .for_each(|host| host.standby.check_host(finding.map(|(fault, text)| (fault, text.to_owned()))));
        fixture.refusal(&mut hosts, Some(&watch), SWITCHOVER)
    };
    assert!(
        refusal(Some((true, "nobody is let in"))).contains("member 11 could not serve: nobody is let in")
    );
    assert_eq!(refusal(Some((false, "expires in 20 days"))), "");
    // File permissions would not stop root.
    let claims = fixture.target.root().join("restored");
    fs::remove_dir(&claims).unwrap();
    std::os::unix::fs::symlink("/proc/nowhere", &claims).unwrap();
    assert!(refusal(None).contains("could not write to the target"));

    fixture.promote(STANDBY, SWITCHOVER).unwrap();
    fixture.beat(&watch, Duration::ZERO, true);
    assert_eq!(hosts[0].settle(), Turn::Continue);
    control::forget(&fixture.site(), STANDBY).expect("there is no cut yet");
}

#[test]
fn a_switchover_from_another_history_is_not_lossless() {
    let mut fixture = backed_up(Fixture::new(false));
    fixture.node.engine.checkpoint(fixture.root.join("snapshot")).unwrap();
    let (mut host, watch, end) = (fixture.host(STANDBY, 11), fixture.watch(LONG), fixture.work(10));
    fixture.node = Node::open(&fixture.node.work, &fixture.root.join("snapshot"));
    fixture.node.bury("case/after-the-revert");
    fixture.beat(&watch, Duration::ZERO, false);
    host.turn();
    assert!(host.problem().contains("has another entry"), "{}", host.problem());
    fixture.promote(STANDBY, SWITCHOVER).unwrap();
    fixture.beat(&watch, Duration::ZERO, true);
    assert_eq!(host.settle(), Turn::Continue);
    fixture.promote(STANDBY, Consent { accept_loss: true, ..SWITCHOVER }).unwrap();
    assert_eq!(
        (host.settle(), fixture.site().read().unwrap().cuts[&STANDBY]),
        (Turn::Promoted, Cut::At(end))
    );
}

#[test]
fn a_switchover_carries_the_audit_trail() {
    let fixture = backed_up(Fixture::new(false));
    let (mut host, watch) = (fixture.host(STANDBY, 11), fixture.watch(LONG));
    fixture.promote(STANDBY, SWITCHOVER).unwrap();
    for (node, text) in [(1, "viewed\nviewed again\n"), (2, "viewed\n")] {
        let path = fixture.root.join("log");
        fs::write(&path, text).unwrap();
        hand_over(&fixture.folder(), (1, node), &fixture.recipients, &[("1-1.log".to_owned(), path)])
            .unwrap();
    }
    fixture.beat(&watch, Duration::ZERO, true);
    assert_eq!(host.settle(), Turn::Promoted);
    assert_eq!(fs::read_to_string(host.data.join(TRAIL).join("1-1.log")).unwrap(), "viewed\nviewed again\n");
}

#[test]
fn witnesses_keep_a_site_open_until_one_of_them_sees_a_fence() {
    let (mut fixture, lease) = (backed_up(Fixture::new(false)), Duration::from_millis(20));
    let witness = |fixture: &Fixture, node| {
        fixture.host_with(STANDBY, node, |plan| (plan.is_witness, plan.lease) = (true, lease))
    };
    let mut hosts = Vec::from([11, 12, 13].map(|node| witness(&fixture, node)));
    let open = |witness| {
        Watch::open(
            &fixture.root.join("data"),
            CLUSTER,
            StandbySection { lease, witness, ..Default::default() },
        )
        .unwrap()
    };
    let (watch, plain) = (open(true), open(false));
    fixture.beat(&plain, Duration::ZERO, false);
    fixture.beat(&watch, Duration::ZERO, false);
    fixture.node.grow(5);
    // Returns true if the node serves at `now`, long after it has last read the target.
    let serves = |watch: &Watch, hosts: &[Host], now: Duration| {
        for (grantor, request) in watch.requests(now, fixture.node.index()) {
            let granted = hosts.iter().find_map(|host| host.standby.grant(&request));
            granted.into_iter().for_each(|lease| watch.granted(&grantor, now, lease));
        }
        watch.gate(now) == Gate::Open
    };
    assert!(!serves(&plain, &hosts, LONG), "it is off by default");
    assert!(!serves(&watch, &hosts[..2], LONG), "a majority is not enough");
    assert!(serves(&watch, &hosts, 2 * LONG) && watch.health(2 * LONG).witnessed.len() == 1);
    assert!(matches!(watch.gate(2 * LONG + lease), Gate::Unconfirmed(_)));

    fixture.promote(STANDBY, Consent::default()).unwrap();
    hosts[2].turn();
    hosts.pop();
    hosts.push(witness(&fixture, 13));
    assert!(!serves(&watch, &hosts, 3 * LONG), "a restart does not undo the fence");
    let wait = |host: &mut Host| {
        host.turn();
        std::thread::sleep(2 * lease);
        host.settle()
    };
    assert_eq!(wait(&mut hosts[0]), Turn::Continue);
    assert!(hosts[0].problem().contains("worked without its target"), "{}", hosts[0].problem());

    let data = hosts.pop().unwrap().data;
    fs::remove_dir_all(data).unwrap();
    let mut replaced = witness(&fixture, 13);
    fixture.promote(STANDBY, Consent { accept_loss: true, ..Consent::default() }).unwrap();
    assert_eq!(wait(&mut replaced), Turn::Continue);
    assert!(replaced.problem().contains("an earlier data directory"), "{}", replaced.problem());
    assert_eq!(hosts[0].settle(), Turn::Promoted);
}

#[test]
fn a_restore_points_to_a_standby_that_has_more_than_the_target() {
    let mut fixture = backed_up(Fixture::new(false));
    fixture.work(10);
    let mut host = fixture.host(STANDBY, 11);
    host.settle();
    host.standby.publish().unwrap();
    control::check_restore(&fixture.site()).expect("the target has it all");
    for name in ["archive", "sidecars"] {
        fs::remove_dir_all(fixture.folder().path().join(name)).unwrap();
    }
    assert!(control::check_restore(&fixture.site()).unwrap_err().to_string().contains("standby promote"));
    let report = format!("site/standby-{STANDBY}_11");
    fs::write(fixture.folder().path().join(&report), "{").unwrap();
    assert!(control::check_restore(&fixture.site()).unwrap_err().to_string().contains(&report));
}

#[test]
fn a_switchover_needs_the_word_and_the_chain_of_every_node() {
    let fixture = backed_up(Fixture::new(false));
    let (mut hosts, watch) = ([fixture.host(STANDBY, 11), fixture.host(STANDBY, 12)], fixture.watch(LONG));
    fixture.beat(&watch, Duration::ZERO, false);
    assert!(fixture.refusal(&mut hosts, None, SWITCHOVER).contains("cannot rule out a loss"));
    assert_eq!(fixture.refusal(&mut hosts, None, Consent { accept_loss: true, ..SWITCHOVER }), "");
    fixture.promote(STANDBY, SWITCHOVER).unwrap();
    let applied = fixture.node.index();
    let own = Own { node: 1, members: vec![1], applied, closed: Some((1, applied)), ..Own::default() };
    watch.turn(&fixture.shared_place(), Duration::ZERO, || own).unwrap();
    assert!(hosts[0].settle() == Turn::Continue && hosts[0].problem().contains("may lose work"));
    fixture.beat(&watch, Duration::ZERO, true);
    fs::write(fixture.folder().path().join("trail.json"), "{").unwrap();
    assert!(hosts[0].settle() == Turn::Continue && hosts[0].problem().contains("trail.json"));
}

#[test]
fn a_standby_names_a_backup_key_that_the_primary_does_not_use() {
    let fixture = backed_up(Fixture::new(true));
    let (host, used) = (fixture.host(STANDBY, 11), fixture.folder().newest().unwrap().unwrap().recipients);
    let problem = |own: &[String]| host.standby.wider_recipients(own).unwrap().unwrap_or_default();
    assert_eq!(problem(&used), "");
    assert!(problem(&[used[0].clone(), "age1former".into()]).contains("age1former could read"));
    assert!(problem(&[]).contains("anybody could read"));
}
