//! Tests that rights end when they should, and stay within an office (R-S1).

use super::table::fixture::certificate;
use okno_client::{CallError, v1 as proto};
use okno_e2e::{
    PATIENCE, accounts,
    channel::{self, CHANNEL, Policy},
    cluster::Cluster,
    desk::{self, Desk},
    office::{self, OfficeServer, Setup},
    people::{self, BUSY_OFFICE, HEAD, OFFICER, QUIET_OFFICE},
    queue,
};
use proto::{AccountKind::Operator, ComplaintOutcome as Outcome};
use std::fmt::Debug;

fn reason<T: Debug>(result: Result<T, CallError>) -> String {
    result.unwrap_err().reason().to_owned()
}

fn put_person(id: &str, name: &str, role: &str, offices: &[&str]) -> proto::PutPersonRequest {
    let offices = offices.iter().map(|office| (*office).to_owned()).collect();
    let person = proto::OfficePerson {
        person_id: id.into(),
        name: name.into(),
        role: role.into(),
        offices,
        position: None,
    };
    proto::PutPersonRequest { meta: None, person: Some(person) }
}

fn desk_of(cluster: &Cluster, identity: &str) -> Desk {
    cluster.desk_with(&certificate(cluster, identity))
}

async fn hire(cluster: &Cluster, id: &str, name: &str, role: &str) -> Desk {
    cluster.admin().call(put_person(id, name, role, &[QUIET_OFFICE])).await.unwrap();
    desk_of(cluster, &format!("operator/{id}"))
}

/// Watches the quiet office's queue while `change` is made and a visitor then takes a ticket. Returns the reason
/// with which the stream ends, and checks that the ticket was not delivered.
async fn watch_through(cluster: &Cluster, watcher: &Desk, change: impl AsyncFnOnce()) -> String {
    let request =
        proto::WatchQueueRequest { office: QUIET_OFFICE.into(), follow: true, ..Default::default() };
    let mut stream = watcher.client.watch_queue(None, request).await.unwrap();
    stream.message().await.unwrap().expect("a stream begins with its resume token");
    change().await;
    cluster.officer().take_ticket(QUIET_OFFICE, people::SERVICE).await.unwrap();
    loop {
        match tokio::time::timeout(PATIENCE, stream.message()).await.expect("the stream ends") {
            Ok(message) => assert_eq!(message.expect("a reason").ticket, None),
            Err(status) => return okno_client::read_error(&status).reason().to_owned(),
        }
    }
}

async fn streams_and_certificates_end(cluster: &Cluster) {
    let (admin, name) = (cluster.admin(), "Примеров Пример");
    let by_certificate = hire(cluster, "mover", name, "officer").await;
    accounts::open(cluster, "mover").await;
    let web = cluster.desk("web", "pages");
    let by_session = accounts::sign_in(&web, Operator, "mover", accounts::PASSWORD).await.unwrap();
    for watcher in [&by_certificate, &by_session] {
        let moved = async || {
            admin.call(put_person("mover", name, "officer", &[BUSY_OFFICE])).await.unwrap();
        };
        assert_eq!(watch_through(cluster, watcher, moved).await, "RIGHTS_CHANGED");
        assert_eq!(reason(watcher.tickets(QUIET_OFFICE).await), "OFFICE_FOREIGN");
        admin.call(put_person("mover", name, "officer", &[QUIET_OFFICE])).await.unwrap();
    }

    let close = proto::CloseAccountRequest { id: "mover".into(), ..Default::default() };
    let closed = async || {
        admin.call(close).await.unwrap();
    };
    assert_eq!(watch_through(cluster, &by_certificate, closed).await, "ACCOUNT_CLOSED");
    assert_eq!(reason(by_certificate.open(1).await), "ACCOUNT_CLOSED");
    accounts::put(cluster, Operator, "mover", "вход открыт заново").await;
    by_certificate.open(1).await.unwrap();

    let leaver = hire(cluster, "leaver", name, "officer").await;
    let removed = async || {
        admin.call(proto::RemovePersonRequest { meta: None, person_id: "leaver".into() }).await.unwrap();
    };
    assert_eq!(watch_through(cluster, &leaver, removed).await, "PERSON_UNKNOWN");
    assert_eq!(reason(leaver.call(proto::ListPeopleRequest::default()).await), "PERSON_UNKNOWN");
}

async fn nobody_changes_their_own_rights(cluster: &Cluster) {
    let own = hire(cluster, "keeper", "Примерова Анна", "administrator").await;
    for (role, offices) in [("auditor", &[QUIET_OFFICE][..]), ("administrator", &[QUIET_OFFICE, BUSY_OFFICE])]
    {
        assert_eq!(
            reason(own.call(put_person("keeper", "Примерова Анна", role, offices)).await),
            "OWN_RIGHTS"
        );
    }
    own.call(put_person("keeper", "Образцова Анна", "administrator", &[QUIET_OFFICE])).await.unwrap();
    let reset = proto::PutAccountRequest {
        id: "keeper".into(),
        password: "первый пароль хранителя".into(),
        ..Default::default()
    };
    own.call(reset.clone()).await.expect("a first account replaces nothing");
    assert_eq!(reason(own.call(reset).await), "OWN_RIGHTS");
}

async fn a_board_is_bound(cluster: &Cluster) {
    let (admin, board) = (cluster.admin(), desk_of(cluster, "board/television"));
    let show = async |office: &str| {
        let request = proto::WatchBoardRequest { office: office.into(), ..Default::default() };
        okno_client::BoardWatch::new(board.client.clone(), request).next().await
    };
    show(BUSY_OFFICE).await.expect("an unbound board displays any hall");
    let boards = Some(proto::OfficeBoards { ids: vec!["television".into()] });
    let quiet = people::offices().remove(0);
    // The second request is that of a client which does not know boards.
    for office in [proto::Office { boards, ..quiet.clone() }, quiet] {
        admin.call(proto::PutOfficeRequest { meta: None, office: Some(office) }).await.unwrap();
        show(QUIET_OFFICE).await.unwrap();
        assert_eq!(reason(show(BUSY_OFFICE).await), "OFFICE_FOREIGN");
    }
}

async fn a_complaint_is_kept_from_its_respondent(cluster: &Cluster) {
    let (officer, head) = (cluster.officer(), desk_of(cluster, &format!("operator/{HEAD}")));
    let colleague = hire(cluster, "colleague", "Коллегин Пример", "officer").await;
    let record = async |against: &str| {
        let request = proto::RecordComplaintRequest {
            office: QUIET_OFFICE.into(),
            complainant: "Посетителев Пример".into(),
            contact: "primer@example.org".into(),
            ground: proto::ComplaintGround::Other.into(),
            against: against.into(),
            text: "Нагрубили".into(),
            ..Default::default()
        };
        colleague.call(request).await.unwrap().complaint_id
    };
    let read = async |desk: &Desk, id: &str| {
        let found = desk.call(proto::GetComplaintRequest { read: None, complaint_id: id.into() }).await;
        found.map(|found| found.complaint.unwrap())
    };
    let end = |id: &str, outcome: Outcome| proto::EndComplaintRequest {
        complaint_id: id.into(),
        outcome: outcome.into(),
        answer: "Ответ".into(),
        forwarded_to: if outcome == Outcome::Forwarded {
            "Учредитель".into()
        } else {
            String::new()
        },
        ..Default::default()
    };
    let (on_officer, on_head, on_body) =
        (record("на Липову В. П.").await, record("Соснина").await, record("Росреестр").await);

    assert_eq!(reason(read(&officer, &on_officer).await), "COMPLAINT_AGAINST_CALLER");
    let list = proto::ListComplaintsRequest { office: QUIET_OFFICE.into(), ..Default::default() };
    let listed = officer.call(list).await.unwrap().complaints;
    assert!(listed.len() == 2 && listed.iter().all(|one| one.complaint_id != on_officer), "{listed:?}");
    assert_eq!(read(&officer, &on_body).await.unwrap().contact, "");
    assert_eq!(read(&head, &on_body).await.unwrap().contact, "primer@example.org");
    assert_eq!(reason(officer.call(end(&on_body, Outcome::Forwarded)).await), "ACCESS_DENIED");

    assert_eq!(reason(head.call(end(&on_head, Outcome::Rejected)).await), "COMPLAINT_AGAINST_CALLER");
    assert!(read(&officer, &on_head).await.unwrap().against_head);
    assert_eq!(reason(officer.call(end(&on_head, Outcome::Rejected)).await), "ACCESS_DENIED");
    officer.call(end(&on_head, Outcome::Forwarded)).await.unwrap();
    let deputy = hire(cluster, "deputy", "Заместителев Пример", "head").await;
    deputy.call(end(&record("Соснин").await, Outcome::Upheld)).await.unwrap();
}

async fn a_parked_message_stays_out_of_foreign_cases(cluster: &Cluster) {
    cluster.admin().call(channel::install(&channel::module(&Policy::default()))).await.unwrap();
    let letter = proto::NewLetter {
        outside_id: "A".into(),
        kind: "notice".into(),
        body: b"text".to_vec().into(),
        ..Default::default()
    };
    let bring = proto::BringLettersRequest { meta: None, channel: CHANNEL.into(), letters: vec![letter] };
    let number = channel::connector(cluster, "egrn-1").call(bring).await.unwrap().results[0].number;
    let case_id = channel::accepted_case(&cluster.officer(), 2).await.unwrap();
    let assign = proto::AssignLetterRequest { meta: None, channel: CHANNEL.into(), number, case_id };
    let stranger = cluster.desk("operator", &people::writer(0));
    assert_eq!(reason(stranger.call(assign.clone()).await), "OFFICE_FOREIGN");
    cluster.officer().call(assign).await.unwrap();
    // The message now names a case, so it belongs to that case's office.
    let whose = Some(proto::get_channel_body_request::Whose::Letter(number));
    let body = proto::GetChannelBodyRequest { channel: CHANNEL.into(), whose, read: None };
    assert_eq!(reason(stranger.call(body).await), "OFFICE_FOREIGN");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rights_end_at_once_and_nobody_decides_about_themselves() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    streams_and_certificates_end(&cluster).await;
    nobody_changes_their_own_rights(&cluster).await;
    a_board_is_bound(&cluster).await;
    a_complaint_is_kept_from_its_respondent(&cluster).await;
    a_parked_message_stays_out_of_foreign_cases(&cluster).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_office_server_reaches_only_its_own_office() {
    let (cluster, _time) = office::cluster(1).await;
    let both = put_person(OFFICER, "Липова Вера Примеровна", "officer", &[BUSY_OFFICE, QUIET_OFFICE]);
    cluster.admin().call(both).await.unwrap();
    hire(&cluster, "keeper", "Примерова Анна", "administrator").await;
    let (account, administrator) =
        (office::officer(&cluster).await, office::account(&cluster, Operator, "keeper").await);
    let elsewhere = cluster.officer().call(desk::open(BUSY_OFFICE, 1)).await.unwrap().case_id;
    let server = OfficeServer::start(&cluster, Setup::default()).await;
    server.settled().await;
    let officer = server.sign_in(&account).await.unwrap();

    assert_eq!(officer.call(proto::GetSessionRequest {}).await.unwrap().offices, [QUIET_OFFICE]);
    officer.open(2).await.unwrap();
    let refusals = [
        reason(officer.case(&elsewhere).await),
        reason(officer.add(&elsewhere, "бумага").await),
        reason(officer.call(desk::open(BUSY_OFFICE, 3)).await),
        reason(officer.tickets(BUSY_OFFICE).await),
        reason(officer.take_ticket(BUSY_OFFICE, people::SERVICE).await),
    ];
    assert_eq!(refusals, ["OFFICE_FOREIGN"; 5]);
    cluster.officer().add(&elsewhere, "бумага").await.expect("she still works there");

    for password in [administrator.password.as_str(), "не тот пароль"] {
        let refused = accounts::sign_in(&server.server(), Operator, "keeper", password).await;
        assert_eq!(reason(refused), "SIGN_IN_WRONG");
    }
}
