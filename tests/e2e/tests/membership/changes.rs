//! The members change under load: the cluster grows and shrinks, machines are replaced and come back wiped, and every
//! refusal says why.

use super::{WATCHED, WRITERS, check, quorum, retire_removed, short, start, stop_and_verify, voters};
use futures::future::{Either, select};
use okno_client::{CallOptions, Class, v1 as proto};
use okno_e2e::{
    PATIENCE,
    cluster::okno,
    desk::reference,
    eventually,
    load::Load,
    members::{self, numbers, oknoctl},
    people::{OFFICER, QUIET_OFFICE, SERVICE},
    plan::Plan,
};
use std::{pin::pin, time::Duration};

/// Deadline of a call to a node that has no peers to forward it to.
const ISOLATED_DEADLINE: Duration = Duration::from_secs(3);
/// The feature level that introduces ticket notes.
const NOTES_LEVEL: u32 = 4;

#[tokio::test]
async fn one_grows_to_five_and_shrinks_to_one_under_load() {
    let mut cluster = start(&short(1)).await;
    // The clients under load know all machines from the beginning.
    for id in 2..=6 {
        cluster.make_joiner(id);
    }
    let load = Load::start(&cluster, WRITERS);
    load.progress(200).await;

    // A dry run reports the change and changes nothing.
    let address = cluster.entry(2).peers.to_string();
    let tried = oknoctl(&cluster, &["member", "add", "2", "--address", &address, "--dry-run"]).await.done();
    let change = &tried;
    assert_eq!(quorum(change, "before"), (vec![1], vec![], 1), "{change}");
    assert_eq!(quorum(change, "after"), (vec![1], vec![2], 1), "{change}");
    assert_eq!(change["index"], 0);
    assert_eq!(voters(&cluster).await, [1]);

    for id in 2..=5 {
        cluster.start_node(id);
        let took = cluster.add_voter(id, PATIENCE).await;
        println!("node {id} votes {took:?} after it was added");
        load.progress(50).await;
    }
    assert_eq!(voters(&cluster).await, [1, 2, 3, 4, 5]);

    // Back to three; whoever leads hands over before it goes. The only founder goes first.
    for node in [1, cluster.leader().await.max(2)] {
        let removed = cluster.remove_member(node).await.done();
        assert!(!quorum(&removed, "after").0.contains(&node), "{removed}");
        load.progress(50).await;
        retire_removed(&mut cluster, node).await;
    }
    assert_eq!(voters(&cluster).await.len(), 3);

    // A node joins that knows nobody but a founder that is gone.
    cluster.start_node(6);
    cluster.add_voter(6, PATIENCE).await;
    load.progress(50).await;

    // And down to one.
    while let [node, _, ..] = cluster.ids()[..] {
        cluster.remove_member(node).await.done();
        retire_removed(&mut cluster, node).await;
        load.progress(50).await;
    }
    let last = cluster.ids()[0];
    assert_eq!(voters(&cluster).await, [last]);
    assert_eq!(cluster.remove_member(last).await.refused(), "QUORUM_WOULD_BE_LOST");
    check(&mut cluster, load).await;
    stop_and_verify(&mut cluster).await;
}

#[tokio::test]
async fn impossible_member_changes_are_refused_with_a_reason() {
    let mut cluster = start(&Plan::of(3)).await;
    let address = |cluster: &okno_e2e::cluster::Cluster, node: u64| cluster.entry(node).peers.to_string();
    let two = address(&cluster, 2);
    for (arguments, reason) in [
        (vec!["add", "2", "--address", "127.0.0.1:9"], "MEMBER_ALREADY"),
        (vec!["add", "4", "--address", two.as_str()], "MEMBER_ADDRESS_TAKEN"),
        (vec!["promote", "9"], "MEMBER_UNKNOWN"),
        (vec!["remove", "9"], "MEMBER_UNKNOWN"),
    ] {
        let arguments = [vec!["member"], arguments].concat();
        assert_eq!(oknoctl(&cluster, &arguments).await.refused(), reason, "{arguments:?}");
    }
    // An invalid address is refused before anything changes, so the id stays free.
    for wrong in ["node9", "http://node9:7401", "node9:99999", "\u{43d}ode9:7401"] {
        let request = proto::AddMemberRequest { node_id: 9, address: wrong.into(), ..Default::default() };
        let refused = cluster.admin().call(request).await.expect_err(wrong);
        assert_eq!(refused.reason(), "MEMBER_INVALID", "{wrong}: {refused}");
    }
    let tried =
        oknoctl(&cluster, &["member", "add", "9", "--address", "127.0.0.1:9", "--dry-run"]).await.done();
    let absent = tried["absent"].as_str().unwrap_or_default();
    assert!(absent.starts_with("node 9 does not answer at 127.0.0.1:9"), "{tried}");
    // A change that is already in force is no error: a call whose outcome was unknown can be made again.
    let again = oknoctl(&cluster, &["member", "add", "2", "--address", &two]).await.done();
    assert_eq!(again["already"], true, "{again}");
    let denied =
        cluster.officer().call(proto::RemoveMemberRequest { node_id: 3, ..Default::default() }).await;
    assert_eq!(denied.expect_err("an officer may not").reason(), "METHOD_NOT_ALLOWED");

    // An absent learner is not promoted, either automatically or on request.
    cluster.make_joiner(4);
    let four = address(&cluster, 4);
    oknoctl(&cluster, &["member", "add", "4", "--address", &four]).await.done();
    assert_eq!(voters(&cluster).await, [1, 2, 3]);
    let early = oknoctl(&cluster, &["member", "promote", "4"]).await.refused();
    assert_eq!(early, "LEARNER_BEHIND");
    // A member removed before it ever joined still uses up its id.
    oknoctl(&cluster, &["member", "remove", "4"]).await.done();
    let used = oknoctl(&cluster, &["member", "add", "4", "--address", &four]).await.refused();
    assert_eq!(used, "MEMBER_ID_USED");
    cluster.start_node(4);
    retire_removed(&mut cluster, 4).await;

    // With one voter down, removing a live one would lose the quorum. The one that is down may be removed.
    let (leader, _) = cluster.wait_ready().await;
    let followers: Vec<u64> = cluster.ids().into_iter().filter(|node| *node != leader).collect();
    let (down, up) = (followers[0], followers[1].to_string());
    cluster.kill(down);
    let at_once = proto::RemoveMemberRequest { node_id: followers[1], dry_run: true, meta: None };
    let at_once = cluster.desk_at(leader, "admin", "dev").call(at_once).await;
    assert_eq!(at_once.expect_err("the other follower has just died").reason(), "QUORUM_WOULD_BE_LOST");
    assert_eq!(oknoctl(&cluster, &["member", "remove", &up]).await.refused(), "QUORUM_WOULD_BE_LOST");
    let dry = oknoctl(&cluster, &["member", "remove", &down.to_string(), "--dry-run"]).await.done();
    let (before, after) = (quorum(&dry, "before"), quorum(&dry, "after"));
    assert_eq!((before.0.len(), before.2, after.0.len(), after.2), (3, 2, 2, 2), "{dry}");
    assert_eq!((dry["before"]["able"].as_u64(), dry["after"]["able"].as_u64()), (Some(2), Some(2)), "{dry}");
    cluster.start_node(down);

    // Only one change may be in flight: the first cannot commit while both followers are paused. A leader
    // without a quorum steps down within a second; on a busy machine that may happen first, so retry.
    let mut seen = Vec::new();
    for attempt in 0..10 {
        let (leader, _) = cluster.wait_ready().await;
        let at = cluster.desk_at(leader, "admin", "dev");
        let add = |node_id: u64| {
            let address = format!("127.0.0.1:{node_id}");
            at.once(proto::AddMemberRequest { node_id, address, ..Default::default() })
        };
        let followers: Vec<u64> = cluster.ids().into_iter().filter(|node| *node != leader).collect();
        for node in &followers {
            cluster.pause(*node);
        }
        let (one, other) = (pin!(add(100 + attempt)), pin!(add(200 + attempt)));
        let (first, rest) = match select(one, other).await {
            Either::Left(answered) | Either::Right(answered) => answered,
        };
        for node in &followers {
            cluster.resume(*node);
        }
        println!("the other change came to {:?}", rest.await.map(|answer| answer.change.map(|c| c.index)));
        seen.push(first.map_or_else(|error| error.reason().to_owned(), |answer| format!("{answer:?}")));
        if seen.last().is_some_and(|reason| reason == "MEMBER_CHANGE_IN_FLIGHT") {
            break;
        }
    }
    assert!(seen.iter().any(|reason| reason == "MEMBER_CHANGE_IN_FLIGHT"), "{seen:?}");
    cluster.wait_ready().await;
    cluster.assert_alike().await;
}

/// Any node may be asked: a follower forwards the change to its leader, and returns the leader's answer.
#[tokio::test]
async fn a_follower_forwards_member_changes_to_the_leader() {
    let mut cluster = start(&Plan::of(3)).await;
    for node in cluster.ids() {
        eventually("every node is at the level from which on the leader is asked", PATIENCE, async || {
            let status = cluster.status(node).await.map_err(|error| error.to_string())?;
            if status.level >= 3 { Ok(()) } else { Err(format!("node {node}: level {}", status.level)) }
        })
        .await;
    }
    cluster.make_joiner(4);
    let four = cluster.entry(4).peers.to_string();
    let add = ["member", "add", "4", "--address", &four];
    let at = |node: u64, arguments: &[&str]| [&["--node", &node.to_string()], arguments].concat().join(" ");
    let run_at = async |cluster: &okno_e2e::cluster::Cluster, node: u64, arguments: &[&str]| {
        let line = at(node, arguments);
        oknoctl(cluster, &line.split(' ').collect::<Vec<_>>()).await
    };
    // Leadership may move on a busy machine, so retry until a follower received the call and the leader
    // served it.
    let (follower, dry) = eventually("the leader plans it for another", PATIENCE, async || {
        let follower = cluster.follower().await;
        let dry = run_at(&cluster, follower, &[&add[..], &["--dry-run"]].concat()).await.done();
        if dry["served_by"].as_u64() == Some(follower) { Err(dry) } else { Ok((follower, dry)) }
    })
    .await;
    assert_eq!(dry["index"], 0, "{dry}");
    assert_eq!(quorum(&dry, "after"), (vec![1, 2, 3], vec![4], 2), "{dry}");

    let added = run_at(&cluster, follower, &add).await.done();
    assert!(added["index"].as_u64().is_some_and(|index| index > 0), "{added}");
    assert_eq!(run_at(&cluster, follower, &add).await.done()["already"], true);
    let early = run_at(&cluster, follower, &["member", "promote", "4"]).await.refused();
    assert_eq!(early, "LEARNER_BEHIND");
    run_at(&cluster, follower, &["member", "remove", "4"]).await.done();
    assert_eq!(run_at(&cluster, follower, &add).await.refused(), "MEMBER_ID_USED");
    cluster.retire(4);

    // The leader can be removed through another node; it hands over leadership first.
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    run_at(&cluster, follower, &["member", "remove", &leader.to_string()]).await.done();
    retire_removed(&mut cluster, leader).await;
    let left: Vec<u64> = (1..=3).filter(|node| *node != leader).collect();
    assert_eq!(voters(&cluster).await, left);
    cluster.assert_alike().await;
}

#[tokio::test]
async fn a_wiped_machine_comes_back_under_a_new_id_only() {
    let mut cluster = start(&short(3)).await;
    let load = Load::start(&cluster, WRITERS);
    load.progress(100).await;
    let lost = cluster.follower().await;
    cluster.kill(lost);
    cluster.wipe(lost);
    load.progress(200).await;

    // With an empty directory it does not start.
    let (status, stderr) = cluster.start_refused(lost, PATIENCE);
    assert!(!status.success() && stderr.contains("never used"), "{status}: {stderr}");
    // Joining under its old id is refused: the list of founders has it.
    let entry = cluster.entry(lost).clone();
    let refused = cluster.init_joiner(&entry).expect_err("a founder does not join");
    assert!(refused.contains("is a founder"), "{refused}");
    // If it is initialised again under its old id, the others see a different incarnation.
    let settings = entry.settings.to_str().expect("temporary folders have plain names");
    let made = okno(&["init", "--config", settings, "--members", cluster.founders()]);
    assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    cluster.start_node(lost);
    let (reason, remedy) = cluster.wait_closed(lost, PATIENCE).await;
    assert!(reason.contains("incarnation") && remedy.contains("never used"), "{reason}; {remedy}");
    cluster.terminate(lost).await;
    // It stays closed after a restart.
    cluster.start_node(lost);
    cluster.wait_closed(lost, PATIENCE).await;
    cluster.terminate(lost).await;

    // Under a new id, at the old address.
    cluster.wipe(lost);
    cluster.make_joiner_at(4, lost);
    cluster.start_node(4);
    let (old, address) = (lost.to_string(), cluster.entry(4).peers.to_string());
    let replace = ["member", "replace", &old, "--with", "4", "--address", &address];
    let dry = oknoctl(&cluster, &[&replace[..], &["--dry-run"]].concat()).await.done();
    assert!(numbers(&dry["before"]["voters"]).contains(&lost), "{dry}");
    assert!(!numbers(&dry["after"]["voters"]).contains(&lost) && dry["index"] == 0, "{dry}");
    let replaced = oknoctl(&cluster, &replace).await;
    assert_eq!((replaced.code, replaced.answers.len()), (0, 2), "{replaced:?}");
    println!("replaced within {:?}", replaced.took);
    cluster.wait_voter(4, PATIENCE).await;
    assert!(!voters(&cluster).await.contains(&lost));
    // Repeating the command reports that the change is already in force.
    let again = oknoctl(&cluster, &replace).await;
    assert_eq!(again.code, 0, "{again:?}");
    assert!(again.answers.iter().all(|answer| answer["already"] == true), "{again:?}");
    load.progress(100).await;

    // A member that joined later and is wiped is refused as well.
    cluster.kill(4);
    cluster.wipe(4);
    cluster.init_joiner(&cluster.entry(4).clone()).expect("nothing here says that the id is used");
    cluster.start_node(4);
    let (reason, remedy) = cluster.wait_closed(4, PATIENCE).await;
    assert!(reason.contains("incarnation") && remedy.contains("never used"), "{reason}; {remedy}");
    load.progress(50).await;
    cluster.terminate(4).await;
    cluster.retire(4);
    check(&mut cluster, load).await;
    stop_and_verify(&mut cluster).await;
}

#[tokio::test]
async fn the_leaders_machine_is_replaced_under_load() {
    let mut cluster = start(&short(3)).await;
    cluster.make_joiner(4);
    let load = Load::start(&cluster, WRITERS);
    load.progress(300).await;
    let old = cluster.leader().await;
    cluster.start_node(4);
    let (from, address) = (old.to_string(), cluster.entry(4).peers.to_string());
    let replace = ["member", "replace", &from, "--with", "4", "--address", &address];
    let dry = oknoctl(&cluster, &[&replace[..], &["--dry-run"]].concat()).await.done();
    assert_eq!(quorum(&dry, "after"), (vec![1, 2, 3], vec![4], 2), "{dry}");
    assert_eq!(voters(&cluster).await, [1, 2, 3]);
    let replaced = oknoctl(&cluster, &replace).await;
    assert_eq!((replaced.code, replaced.answers.len()), (0, 2), "{replaced:?}");
    println!("replaced within {:?}", replaced.took);
    retire_removed(&mut cluster, old).await;
    load.progress(100).await;
    cluster.wait_installed(4, PATIENCE).await;
    check(&mut cluster, load).await;

    // The one that was taken out stays out: it closed itself for good.
    let listed = oknoctl(&cluster, &["member", "list"]).await.done();
    let listed: Vec<u64> =
        listed["members"].as_array().expect("a list").iter().filter_map(|m| m["node_id"].as_u64()).collect();
    assert_eq!(listed, cluster.ids(), "in the order of their ids");
    stop_and_verify(&mut cluster).await;
}

/// A node that was down when it was removed learns of its removal on return, even if it never applied that
/// entry.
#[tokio::test]
async fn a_node_removed_while_down_learns_of_its_removal() {
    let mut cluster = start(&Plan::of(3)).await;
    let load = Load::start(&cluster, WRITERS);
    load.progress(100).await;
    let gone = cluster.follower().await;
    cluster.kill(gone);
    let () = eventually("it is taken out", PATIENCE, async || {
        let removed = cluster.remove_member(gone).await;
        if removed.code == 0 { Ok(()) } else { Err(format!("{removed:?}")) }
    })
    .await;
    load.progress(50).await;
    cluster.start_node(gone);
    let (reason, _) = cluster.wait_closed(gone, PATIENCE).await;
    assert!(reason.starts_with("removed"), "{reason}");
    let options = CallOptions { deadline: Some(WATCHED), once: true, ..CallOptions::default() };
    let read = proto::ListServicesRequest { page_size: 1, ..Default::default() };
    let closed = cluster.desk_at(gone, "auditor", "revizor").client.call_with(read, options).await;
    assert_eq!(closed.expect_err("it serves nothing").reason(), "NODE_QUARANTINED");
    let health =
        okno_e2e::http::get_response(cluster.entry(gone).health, "/readyz").await.expect("health stays open");
    assert_eq!(health.status(), 503, "{health:?}");
    cluster.terminate(gone).await;
    cluster.start_node(gone);
    retire_removed(&mut cluster, gone).await;
    let seen = members::members(&cluster.status(cluster.leader().await).await.expect("it answers"));
    assert_eq!(seen.len(), 2, "{seen:?}");
    check(&mut cluster, load).await;
}

/// A node that was paused when it was removed learns of its removal, although its connections stayed open and
/// its log never gets the entry.
#[tokio::test]
async fn a_node_removed_while_paused_learns_of_its_removal() {
    let mut cluster = start(&Plan::of(3)).await;
    let load = Load::start(&cluster, WRITERS);
    load.progress(100).await;
    let still = cluster.follower().await;
    cluster.pause(still);
    let dry = ["member", "remove", &still.to_string(), "--dry-run"];
    let () = eventually("it is missed", PATIENCE, async || {
        let tried = oknoctl(&cluster, &dry).await.done();
        if tried["before"]["able"] == 2 { Ok(()) } else { Err(tried) }
    })
    .await;
    cluster.remove_member(still).await.done();
    cluster.resume(still);
    retire_removed(&mut cluster, still).await;
    load.progress(50).await;
    check(&mut cluster, load).await;
}

/// A node that lags does not know the raised level yet. Its refusal must not be final, because another node would carry the
/// call out.
#[tokio::test]
async fn a_node_unaware_of_the_feature_level_does_not_refuse_calls_for_it() {
    let mut cluster = start(&Plan::of(1)).await;
    let at_level = async |cluster: &okno_e2e::cluster::Cluster, node: u64| {
        eventually("the newest level", PATIENCE, async || {
            let status = cluster.status(node).await.map_err(|error| error.to_string())?;
            if status.level >= NOTES_LEVEL {
                Ok(())
            } else {
                Err(format!("node {node}: level {}", status.level))
            }
        })
        .await;
    };
    at_level(&cluster, 1).await;
    let officer = cluster.desk_at(1, "operator", OFFICER);
    let ticket = officer.take_ticket(QUIET_OFFICE, SERVICE).await.expect("a ticket");
    // A joiner that has not been added yet responds but has no data.
    cluster.make_joiner(2);
    cluster.start_node(2);
    let admin = cluster.desk_at(2, "admin", "dev");
    let level = eventually("it answers", PATIENCE, async || match admin.status().await {
        Ok(status) => Ok(status.level),
        Err(error) => Err(error.to_string()),
    })
    .await;
    assert_eq!(level, 1);
    let isolated = cluster.desk_at(2, "operator", OFFICER);
    let note = || proto::SetTicketNoteRequest {
        meta: None,
        office: QUIET_OFFICE.into(),
        ticket: Some(reference(&ticket)),
        note: "с коляской".into(),
    };
    let options = CallOptions { deadline: Some(ISOLATED_DEADLINE), once: true, ..CallOptions::default() };
    let error = isolated.client.call_with(note(), options).await.expect_err("it has nobody to ask");
    // Whether the node or the client times out first, the caller may retry elsewhere.
    assert_ne!(error.class(), Class::Refused, "{error}");

    cluster.add_voter(2, PATIENCE).await;
    at_level(&cluster, 2).await;
    isolated.call(note()).await.expect("it has heard of the level");
    // The office's people see the note, a kiosk does not.
    let noted = async |desk: okno_e2e::desk::Desk| {
        let tickets = desk.tickets(QUIET_OFFICE).await.expect("tickets are listed");
        tickets.into_iter().map(|ticket| ticket.note).collect::<Vec<_>>()
    };
    assert_eq!(noted(isolated).await, ["с коляской"]);
    assert_eq!(noted(cluster.desk_at(2, "kiosk", "hall-tikhaya")).await, [""]);
    stop_and_verify(&mut cluster).await;
}
