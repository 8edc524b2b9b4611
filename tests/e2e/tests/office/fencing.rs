//! Tests how the cluster decides which server is an office's: invitations, cloned disks, giving a server up
//! and readmitting it. Also covers calls proxied through a server, and what operators and officers see.

use okno_client::{CallError, OnBehalf, v1 as proto};
use okno_e2e::{
    PATIENCE,
    cluster::{Cluster, Pair, bare, shipped_catalogue, sibling},
    desk::{self, Desk},
    eventually,
    members::oknoctl,
    office::{self, OfficeServer, Receipt, Setup},
    people::{self, BUSY_OFFICE, QUIET_OFFICE},
};
use okno_proto::metadata;
use proto::{AccountKind, MachineStage, queue_service_client::QueueServiceClient};
use std::{collections::BTreeSet, fmt::Debug, time::Duration};
use tonic::transport::Channel;

/// Longer than a lease plus the leader's polling interval.
const PAST_A_LEASE: Duration = Duration::from_secs(7);

#[track_caller]
fn reason<T: Debug>(outcome: Result<T, CallError>) -> String {
    outcome.unwrap_err().reason().to_owned()
}

/// The quiet office as the cluster lists it.
async fn listed(cluster: &Cluster) -> proto::OfficeMachines {
    let request = proto::ListOfficeMachinesRequest { read: None, office: QUIET_OFFICE.into() };
    cluster.admin().call(request).await.unwrap().offices.remove(0)
}

/// Waits until the cluster gives tickets itself.
async fn the_hall_is_the_clusters(cluster: &Cluster) {
    let officer = cluster.officer();
    eventually("a ticket from the cluster", PATIENCE, async || {
        officer.take_ticket(QUIET_OFFICE, people::SERVICE).await
    })
    .await;
    eventually("the office is not alone", PATIENCE, async || {
        listed(cluster).await.alone_since.map_or(Ok(()), Err)
    })
    .await;
}

/// Lines of all nodes' security logs that hold this.
fn recorded(cluster: &Cluster, text: &str) -> usize {
    let logs = cluster
        .file
        .nodes
        .iter()
        .map(|node| std::fs::read_to_string(node.data.join("security.log")).unwrap());
    logs.map(|log| log.lines().filter(|line| line.contains(text)).count()).sum()
}

async fn is_recorded(cluster: &Cluster, text: &str) {
    eventually(text, PATIENCE, async || (recorded(cluster, text) > 0).then_some(()).ok_or("no such line"))
        .await;
}

/// Returns the reason of an alarm if it is active.
async fn alarm(cluster: &Cluster, kind: &str) -> Result<String, ()> {
    let alarms = cluster.admin().call(proto::ListAlarmsRequest {}).await.unwrap().alarms;
    alarms.into_iter().find(|alarm| alarm.kind == kind).map(|alarm| alarm.reason).ok_or(())
}

/// Runs `oknoctl` and returns its human-readable output.
async fn table(cluster: &Cluster, arguments: &[&str]) -> String {
    let mut command = tokio::process::Command::from(bare(&sibling("oknoctl")));
    let output = command.arg("--config").arg(&cluster.file.context).args(arguments).output().await.unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// A raw client that calls a node as an office server's proxy does, so that tests can see the headers.
struct RawProxy {
    queues: QueueServiceClient<Channel>,
    pass: String,
    session: String,
}

impl RawProxy {
    /// Creates a client with the pass that is currently on the server's disk.
    fn new(cluster: &Cluster, certificate: &Pair, server: &OfficeServer, session: &str) -> Self {
        let file: toml::Table =
            std::fs::read_to_string(server.data.join("machine.toml")).unwrap().parse().unwrap();
        let text = |name: &str| file[name].as_str().map_or_else(|| file[name].to_string(), str::to_owned);
        Self {
            queues: QueueServiceClient::new(desk::channel(&cluster.file, certificate, cluster.entry(1))),
            pass: ["generation", "id", "starts", "start"].map(text).join("."),
            session: session.to_owned(),
        }
    }

    fn request<T>(&self, message: T) -> tonic::Request<T> {
        let mut request = tonic::Request::new(message);
        request.metadata_mut().insert(metadata::PASS, self.pass.parse().unwrap());
        request.metadata_mut().insert(metadata::SESSION, self.session.parse().unwrap());
        request
    }

    /// Takes a ticket. Returns the applied index from the response and from its header, or the reason of a
    /// refusal.
    async fn ticket(&self) -> Result<(u64, Option<String>), String> {
        let message = proto::TakeTicketRequest {
            meta: desk::meta(desk::request_id(), 1),
            office: QUIET_OFFICE.into(),
            purpose: proto::VisitPurpose::Apply.into(),
            service: people::SERVICE.into(),
            ..Default::default()
        };
        let response =
            self.queues.clone().take_ticket(self.request(message)).await.map_err(|status| why(&status))?;
        let header =
            response.metadata().get(metadata::APPLIED).map(|value| value.to_str().unwrap().to_owned());
        Ok((response.into_inner().meta.unwrap().applied_index, header))
    }

    async fn is_refused(&self, expected: &str) {
        // A node that has not heard from the leader in time reports only NO_LEADER, so retry.
        let refused =
            async || self.ticket().await.err().filter(|reason| reason != "NO_LEADER").ok_or("not refused");
        assert_eq!(eventually("a refusal", PATIENCE, refused).await, expected);
    }

    async fn board(&self) -> tonic::Streaming<proto::WatchBoardResponse> {
        let message = proto::WatchBoardRequest { office: QUIET_OFFICE.into(), ..Default::default() };
        let open = async || self.queues.clone().watch_board(self.request(message.clone())).await;
        eventually("the board's stream", PATIENCE, open).await.into_inner()
    }
}

fn why(status: &tonic::Status) -> String {
    tonic_types::StatusExt::get_details_error_info(status)
        .map_or_else(|| status.to_string(), |info| info.reason)
}

/// Cuts the link and accepts applications offline. The link stays cut.
async fn accept_offline(
    server: &mut OfficeServer,
    officer: &office::Account,
    visitors: &[u32],
) -> Vec<Receipt> {
    server.link.cut();
    server.wait("alone").await;
    let (officer, mut receipts) = (server.sign_in(officer).await.unwrap(), Vec::new());
    for visitor in visitors {
        receipts.push(office::apply(&officer, QUIET_OFFICE, *visitor).await.unwrap());
    }
    receipts
}

#[tokio::test(flavor = "multi_thread")]
async fn an_office_has_one_active_server_that_only_its_staff_may_use() {
    let (cluster, _) = office::cluster(3).await;
    let officer = office::officer(&cluster).await;
    let stranger = office::account(&cluster, AccountKind::Operator, &people::writer(0)).await;

    // An invitation is good for its own office's certificate, and once.
    let invited = oknoctl(&cluster, &["office", "invite", QUIET_OFFICE]).await.done();
    let code = invited["code"].as_str().unwrap();
    let mut first = OfficeServer::prepare(&cluster, Setup::default()).await;
    let mut neighbour =
        OfficeServer::prepare(&cluster, Setup { office: BUSY_OFFICE.into(), ..Setup::default() }).await;
    let mut second = OfficeServer::prepare(&cluster, Setup::default()).await;
    neighbour.join(code).await.unwrap_err();
    first.join(&okno_client::new_code(24)).await.unwrap_err();
    first.join(&code.to_lowercase().replace('-', " ")).await.unwrap();
    second.join(code).await.unwrap_err();
    eventually("three refusals of a code", PATIENCE, async || {
        match recorded(&cluster, "OFFICE_INVITATION_WRONG") {
            3.. => Ok(()),
            fewer => Err(fewer),
        }
    })
    .await;
    let again = oknoctl(&cluster, &["office", "invite", QUIET_OFFICE]).await;
    assert!(
        again.code != 0 && again.error.contains("--yes"),
        "nobody gives a machine up by the way: {again:?}"
    );
    let short = proto::InviteMachineRequest {
        office: QUIET_OFFICE.into(),
        code: "1234-5678".into(),
        ..Default::default()
    };
    assert_eq!(reason(cluster.admin().call(short).await), "FIELD_INVALID");

    // Contact with a follower is enough to renew the lease.
    let follower = cluster.follower().await;
    let place = cluster.ids().iter().position(|node| *node == follower).unwrap();
    first.set("cluster", "nodes", vec![first.link.nodes()[place].clone()]);
    first.run();
    first.settled().await;
    is_recorded(&cluster, "disk secret of generation 1").await;
    is_recorded(&cluster, "first fetch by generation 1").await;
    let lapses = || {
        cluster.ids().iter().map(|node| cluster.log(*node).matches("counts as alone").count()).sum::<usize>()
    };
    eventually("a lease's time with the line up and no lapse", PATIENCE, async || {
        first.settled().await;
        let before = lapses();
        tokio::time::sleep(PAST_A_LEASE).await;
        (lapses() == before && listed(&cluster).await.alone_since.is_none())
            .then_some(())
            .ok_or("it has lapsed")
    })
    .await;

    // With the pass, the office's own staff can work, and the response gives the index that the replica must
    // reach.
    let own = RawProxy::new(&cluster, &first.pair, &first, &officer.session);
    let (index, header) =
        eventually("a ticket through the pass", PATIENCE, async || own.ticket().await).await;
    assert_eq!(header, Some(index.to_string()));
    RawProxy::new(&cluster, &first.pair, &first, &stranger.session)
        .is_refused("OFFICE_ACCOUNT_FOREIGN")
        .await;
    // The server cannot test the passwords of other offices' staff: the right one is as wrong as any.
    first.settled().await;
    assert_eq!(reason(first.sign_in(&stranger).await), "SIGN_IN_WRONG");

    // A certificate without a pass is refused, and so is a pass with another office's certificate.
    RawProxy::new(&cluster, &neighbour.pair, &first, &officer.session)
        .is_refused("OFFICE_MACHINE_FENCED")
        .await;
    let unjoined = cluster.desk_with(&second.pair);
    let of = OnBehalf { session: officer.session.clone(), ..OnBehalf::default() };
    let with_session = Desk { client: unjoined.client.on_behalf(of) };
    assert_eq!(reason(with_session.tickets(QUIET_OFFICE).await), "OFFICE_MACHINE_FENCED");
    assert_eq!(
        reason(unjoined.call(proto::RecordOfficeEventsRequest::default()).await),
        "OFFICE_MACHINE_FENCED"
    );
    let garbage = proto::ExchangeWithOfficeRequest { ask: b"no ask at all".to_vec().into() };
    assert_eq!(reason(unjoined.call(garbage.clone()).await), "FIELD_INVALID");
    assert_eq!(reason(cluster.desk("web", "pages").call(garbage).await), "METHOD_NOT_ALLOWED");

    // Of two copies of a disk, the one that started last counts; the other's streams end.
    let mut clone = first.clone_disk(&cluster).await;
    let mut board = own.board().await;
    clone.run();
    clone.settled().await;
    first.wait("fenced").await;
    let ended = tokio::time::timeout(PATIENCE, async {
        loop {
            if let Err(status) = board.message().await.map(|frame| frame.expect("it ends with a reason")) {
                return why(&status);
            }
        }
    });
    let ended = ended.await.expect("the stream ends");
    assert!(["OFFICE_MACHINE_FENCED", "NO_LEADER"].contains(&ended.as_str()), "{ended}");
    own.is_refused("OFFICE_MACHINE_FENCED").await;
    assert_eq!(reason(first.sign_in(&officer).await), "OFFICE_MACHINE_FENCED");
    first.kill();

    // A disk image from before the last sync would reissue sequences and numbers.
    let mut image = clone.clone_disk(&cluster).await;
    let receipts = accept_offline(&mut clone, &officer, &[1]).await;
    clone.link.restore();
    clone.settled().await;
    clone.kill();
    image.run();
    image.wait("fenced").await;
    assert_eq!(listed(&cluster).await.machines[0].stage(), MachineStage::GivenUp);
    assert_eq!(cluster.officer().case(&receipts[0].case_id).await.unwrap().number, receipts[0].number);
    the_hall_is_the_clusters(&cluster).await;
    cluster.assert_alike().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_retired_server_changes_nothing_until_admitted() {
    let (cluster, time) = office::cluster(1).await;
    let officer = office::officer(&cluster).await;
    let head = office::account(&cluster, AccountKind::Operator, people::HEAD).await;
    let setup = Setup { time: Some(time.clone()), ..Setup::default() };
    let mut old = OfficeServer::start(&cluster, setup.clone()).await;
    let mut receipts = accept_offline(&mut old, &officer, &[1, 2]).await;

    // When the lease lapses, the office server owns the queue, and operators get an alarm after some minutes.
    let centre = cluster.officer();
    eventually("the office is alone", PATIENCE, async || listed(&cluster).await.alone_since.ok_or(())).await;
    eventually("the hall is the machine's", PATIENCE, async || {
        match centre.take_ticket(QUIET_OFFICE, people::SERVICE).await {
            Err(error) if error.reason() == "OFFICE_ALONE" => Ok(()),
            other => Err(other),
        }
    })
    .await;
    assert_eq!(alarm(&cluster, "OFFICE_WORKS_ALONE").await, Err(()));
    time.forward(Duration::from_secs(600));
    let text = eventually("the alarm", PATIENCE, async || alarm(&cluster, "OFFICE_WORKS_ALONE").await).await;
    assert!(text.contains("tikhaya for 1"), "{text}");

    // It is stolen. The head gives it up, and the hall works at the cluster.
    let give_up = proto::GiveUpMachineRequest { meta: None, office: QUIET_OFFICE.into() };
    assert_eq!(reason(centre.call(give_up.clone()).await), "ACCESS_DENIED");
    head.sign_in(&cluster.desk("web", "pages")).await.unwrap().call(give_up).await.unwrap();
    the_hall_is_the_clusters(&cluster).await;

    // With the link restored, the old server can neither sync nor proxy calls; after a restart it gets no
    // key.
    let (synced, secrets) =
        (listed(&cluster).await.machines[0].told, recorded(&cluster, "disk secret of generation 1"));
    old.link.restore();
    old.wait("fenced").await;
    assert_eq!(reason(old.sign_in(&officer).await), "OFFICE_MACHINE_FENCED");
    RawProxy::new(&cluster, &old.pair, &old, &officer.session).is_refused("OFFICE_MACHINE_FENCED").await;
    old.kill();
    old.run();
    assert!(!old.wait("fenced").await.ready);
    assert!(old.unlock(&old.recovery).await.unwrap_err().contains("fenced"));

    let mut new = OfficeServer::start(&cluster, setup).await;
    let of_new = accept_offline(&mut new, &officer, &[3, 4]).await;
    new.link.restore();
    new.settled().await;
    assert_eq!(recorded(&cluster, "disk secret of generation 1"), secrets);
    assert_eq!(listed(&cluster).await.machines[1].told, synced);
    for receipt in &receipts {
        assert_eq!(reason(centre.case(&receipt.case_id).await), "CASE_UNKNOWN");
    }

    // The server is found again after the service was withdrawn. Once readmitted, it syncs its cases exactly
    // once, however often it restarts.
    let mut files = shipped_catalogue();
    let code = format!("code = \"{}\"\n", people::SERVICE);
    files
        .iter_mut()
        .for_each(|file| file.text = file.text.replace(&code, &format!("{code}active = false\n")));
    assert_eq!(cluster.admin().load_catalogue(&files).await.unwrap().changed, 1);
    oknoctl(&cluster, &["office", "admit", QUIET_OFFICE, "1"]).await.done();
    receipts.extend(of_new);
    for _ in 0..2 {
        old.until("it has told everything", |status| status.ready && status.line_up && status.untold == 0)
            .await;
        eventually("all is in its cases", PATIENCE, async || {
            Some(listed(&cluster).await).filter(|now| now.unsettled == 0).ok_or(())
        })
        .await;
        for receipt in &receipts {
            let case = centre.case(&receipt.case_id).await.unwrap();
            let documents: Vec<_> =
                case.documents.iter().map(|document| document.reference.clone()).collect();
            assert_eq!(
                (&case.number, &documents, case.state),
                (&receipt.number, &receipt.documents, receipt.case.state)
            );
        }
        assert_eq!(reason(old.sign_in(&officer).await), "OFFICE_MACHINE_FENCED", "it decides nothing");
        old.kill();
        old.run();
    }
    assert_eq!(receipts.iter().map(|receipt| &receipt.number).collect::<BTreeSet<_>>().len(), 4);
    let stages: Vec<_> = listed(&cluster).await.machines.iter().map(proto::OfficeMachine::stage).collect();
    assert_eq!(stages, [MachineStage::InCharge, MachineStage::Admitted]);

    // The office's own officers see both sides of each conflict.
    let request = proto::ListOfficeTasksRequest { office: QUIET_OFFICE.into(), ..Default::default() };
    assert_eq!(
        reason(cluster.desk("operator", &people::writer(0)).call(request.clone()).await),
        "OFFICE_FOREIGN"
    );
    let found = centre.call(request.clone()).await.unwrap();
    let about: BTreeSet<_> =
        found.tasks.iter().map(|task| (task.why.as_str(), task.stands, &task.case_number)).collect();
    assert_eq!(about, receipts[..2].iter().map(|receipt| ("SERVICE_ENDED", true, &receipt.number)).collect());
    for task in &found.tasks {
        assert_eq!(task.done_by, "Липова Вера Примеровна");
        assert!(task.in_office.iter().any(|line| line.starts_with("applicant: Посетителев")), "{task:?}");
        assert_eq!(
            task.in_cluster,
            ["the service has ended: Registration of rights to real estate (rosreestr.rights)"]
        );
    }
    let shown = table(&cluster, &["office", "tasks", QUIET_OFFICE]).await;
    assert!(shown.contains(&receipts[0].number) && shown.contains("Услугу больше не оказывают"), "{shown}");
    let shown = table(&cluster, &["office", "list"]).await;
    assert!(shown.contains("in-charge") && shown.contains("admitted"), "{shown}");
    is_recorded(&cluster, "outpost/tikhaya tasks 1-").await;
    let page =
        centre.call(proto::ListOfficeTasksRequest { after: 1, page_size: 1, ..request }).await.unwrap();
    assert_eq!((&page.tasks[..], page.open), (&found.tasks[1..2], found.open));

    time.forward(Duration::from_secs(3 * 24 * 3600));
    eventually("the alarm of tasks", PATIENCE, async || alarm(&cluster, "OFFICE_TASKS_WAIT").await).await;
    for task in &found.tasks {
        let number = task.number.to_string();
        let close = ["office", "close-task", QUIET_OFFICE, &number, "--note", "ведомство примет"];
        oknoctl(&cluster, &close).await.done();
        assert_eq!(oknoctl(&cluster, &close).await.refused(), "OFFICE_TASK_UNKNOWN");
    }
    eventually("no alarm", PATIENCE, async || alarm(&cluster, "OFFICE_TASKS_WAIT").await.map_or(Ok(()), Err))
        .await;

    // The readmission expires by itself.
    time.forward(Duration::from_secs(5 * 24 * 3600));
    eventually("the admission ends", PATIENCE, async || {
        let stages: Vec<_> =
            listed(&cluster).await.machines.iter().map(proto::OfficeMachine::stage).collect();
        (stages == [MachineStage::InCharge, MachineStage::GivenUp]).then_some(()).ok_or(stages)
    })
    .await;
}
