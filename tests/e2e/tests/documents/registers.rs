//! Registers, complaints, requests by letter and telephone, and guides, through the contract and `oknoctl` (R-C12, R-C15, R-C16,
//! R-C19).

use futures::{StreamExt, stream};
use jiff::ToSpan;
use okno_client::{CallError, v1 as proto};
use okno_e2e::{
    PATIENCE, accounts,
    cluster::{Cluster, bare, sibling},
    desk::{self, Desk},
    eventually,
    people::{self, BUSY_OFFICE, QUIET_OFFICE as OFFICE},
    queue,
};
use proto::{ComplaintGround as Ground, ComplaintOutcome as Outcome, advance_case_request::Step};
use std::{collections::BTreeMap, fmt::Debug};

/// More entries than one page request scans.
const MANY: u64 = 1_050;

async fn cluster() -> Cluster {
    let cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    cluster
}

/// Runs `oknoctl` with the space-separated `args` and then `more`. Returns its output, or its error output
/// on failure.
pub fn oknoctl(cluster: &Cluster, args: &str, more: &[&str]) -> Result<String, String> {
    let mut command = bare(&sibling("oknoctl"));
    let output =
        command.arg("--config").arg(&cluster.file.context).args(args.split(' ')).args(more).output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
}

/// Writes a file in Notepad's "Unicode" encoding (UTF-16) and returns its path.
fn saved(cluster: &Cluster, text: &str) -> String {
    let path = cluster.file.context.with_file_name("saved.txt");
    let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    std::fs::write(&path, text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>()).unwrap();
    path.to_str().unwrap().to_owned()
}

pub fn why<T: Debug>(result: Result<T, CallError>) -> String {
    result.unwrap_err().reason().to_owned()
}

pub async fn accepted(officer: &Desk, visitor: u32) -> String {
    let case = officer.open(visitor).await.unwrap();
    officer.step(&case, Step::Accept(proto::AcceptStep {})).await.unwrap();
    case
}

fn public(register: &str, search: &str) -> proto::ListPublicEntriesRequest {
    proto::ListPublicEntriesRequest { register: register.into(), search: search.into(), ..Default::default() }
}

/// The numbers on all pages of a public list, and how many pages there were.
async fn numbers(desk: &Desk, mut request: proto::ListPublicEntriesRequest) -> (Vec<u64>, usize) {
    let mut found = Vec::new();
    for pages in 1.. {
        let page = desk.call(request.clone()).await.unwrap();
        found.extend(page.entries.iter().map(|entry| entry.number));
        request.page_token = page.next_page_token;
        if request.page_token.is_empty() {
            return (found, pages);
        }
    }
    unreachable!("a list ends")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn registers_are_fed_by_results_and_by_hand_and_the_public_sees_what_is_published() {
    let mut cluster = cluster().await;
    let (officer, admin) = (cluster.officer(), cluster.admin());
    let (anybody, stranger) = (cluster.desk("web", "pages"), cluster.desk("operator", &people::writer(0)));

    // Use the manual's example, first without its permission to publish names.
    let manual = include_str!("../../../../docs/administrator/registers.md")
        .split("```toml")
        .nth(1)
        .unwrap()
        .split("```")
        .next()
        .unwrap();
    let secret = manual.replace("publish_personal = true", "");
    let stderr = oknoctl(&cluster, "register put", &[&saved(&cluster, &secret)]).unwrap_err();
    assert!(stderr.contains("columns[1].publish_personal"), "{stderr}");
    oknoctl(&cluster, "register put", &[&saved(&cluster, &secret.replace("public = true", ""))]).unwrap();

    let case = accepted(&officer, 1).await;
    officer.step(&case, Step::SendToAuthority(Default::default())).await.unwrap();
    officer.step(&case, Step::ReceiveResult(Default::default())).await.unwrap();
    // The entry is made once, whoever leads by then.
    let leader = cluster.leader().await;
    cluster.kill(leader);
    let list = proto::ListRegisterEntriesRequest { register: "permits".into(), ..Default::default() };
    let fed = eventually("the result is in the register", PATIENCE, async || {
        let found = officer.call(list.clone()).await.map_err(|error| error.to_string())?.entries;
        if found.is_empty() { Err("no entry".to_owned()) } else { Ok(found) }
    })
    .await;
    assert_eq!((fed.len(), fed[0].number, &fed[0].case_id), (1, 1, &case));
    assert_eq!(fed[0].values["holder"], "Посетителев Пример Вымыслович");
    assert_eq!(stranger.call(list.clone()).await.unwrap().entries, []);
    let first = proto::GetRegisterEntryRequest { read: None, register: "permits".into(), number: 1 };
    assert_eq!(why(stranger.call(first.clone()).await), "OFFICE_FOREIGN");
    assert_eq!(why(anybody.call(list.clone()).await), "METHOD_NOT_ALLOWED");
    assert_eq!(why(anybody.call(public("permits", "")).await), "REGISTER_UNKNOWN");
    assert_eq!(anybody.call(proto::ListRegistersRequest::default()).await.unwrap().registers, []);

    // Even in a public register whose column is redefined as non-personal, the name is neither displayed nor
    // searchable.
    let harmless = secret.replace("source = \"applicant-name\"", "");
    oknoctl(&cluster, "register put", &[&saved(&cluster, &harmless)]).unwrap();
    let seen = anybody.call(public("permits", "")).await.unwrap().entries.remove(0);
    assert_eq!(
        (seen.values.keys().collect::<Vec<_>>(), &*seen.case_id, &*seen.office),
        (vec![&"day".to_owned()], "", "")
    );
    assert!(numbers(&anybody, public("permits", "посетит")).await.0.is_empty());
    oknoctl(&cluster, "register put", &[&saved(&cluster, manual)]).unwrap();
    assert_eq!(numbers(&anybody, public("permits", "посетит")).await.0, [1]);

    // A manual entry that is sent twice is recorded once.
    let add = |holder: &str| proto::AddRegisterEntryRequest {
        meta: None,
        register: "permits".into(),
        office: OFFICE.into(),
        values: BTreeMap::from([("holder".to_owned(), holder.to_owned())]),
    };
    let once = proto::AddRegisterEntryRequest {
        meta: desk::meta(okno_client::new_request_id(), 1),
        ..add("Семёнова Семенида")
    };
    let numbered = async || match officer.call(once.clone()).await.unwrap().number {
        0 => Err("on its way"),
        number => Ok(number),
    };
    assert_eq!(
        [eventually("a number", PATIENCE, numbered).await, eventually("a number", PATIENCE, numbered).await],
        [2, 2]
    );
    assert_eq!(why(stranger.call(add("Чужой")).await), "OFFICE_FOREIGN");
    oknoctl(&cluster, "register correct permits 2 area=54,2 --reason", &["по обмеру"]).unwrap();
    let stderr = oknoctl(&cluster, "register show permits 2", &[]).unwrap();
    assert!(
        stderr.contains("по обмеру") && stderr.contains("54.2") && stderr.contains(people::OFFICER),
        "{stderr}"
    );
    assert_eq!(numbers(&anybody, public("permits", "семен")).await.0, [2], "two words, one entry");
    oknoctl(&cluster, "register strike permits 2 --reason", &["по ошибке"]).unwrap();
    let struck = anybody.call(public("permits", "№ 2")).await.unwrap().entries.remove(0);
    assert_eq!((struck.struck, struck.values.len(), &*struck.struck_reason), (true, 0, ""));
    assert!(numbers(&anybody, public("permits", "семен")).await.0.is_empty());
    assert!(
        oknoctl(&cluster, "register entries permits --search семен", &[]).unwrap().contains("struck out")
    );

    // Many concurrent entries get gapless numbers and appear on exactly one page, and a search resumes where
    // a page's scan stopped.
    let many = stream::iter(0..MANY).map(|n| admin.call(add(&format!("Домовладелец д{n}"))));
    many.buffer_unordered(32).for_each(async |added| drop(added.unwrap())).await;
    let all = proto::ListPublicEntriesRequest { page_size: 200, ..public("permits", "") };
    let expected = ((1..=MANY + 2).rev().collect(), 6);
    eventually("all have their numbers", PATIENCE, async || {
        let found = numbers(&anybody, all.clone()).await;
        if found == expected { Ok(()) } else { Err(format!("{} on {} pages", found.0.len(), found.1)) }
    })
    .await;
    let (found, _) =
        numbers(&anybody, proto::ListPublicEntriesRequest { search: "домовл".into(), ..all.clone() }).await;
    assert_eq!(found, (3..=MANY + 2).rev().collect::<Vec<_>>());
    let (found, pages) = numbers(&anybody, public("permits", "домовладелец д777")).await;
    assert_eq!((found.len(), pages), (1, 2));
    cluster.start_node(leader);
    cluster.wait_ready().await;
    cluster.assert_alike().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn complaints_manual_requests_and_guides_follow_their_workflows() {
    let cluster = cluster().await;
    complaints(&cluster).await;
    requests(&cluster).await;
    guides(&cluster).await;
    cluster.assert_alike().await;
}

async fn complaints(cluster: &Cluster) {
    let (officer, stranger) = (cluster.officer(), cluster.desk("operator", &people::writer(0)));
    accounts::open(cluster, people::HEAD).await;
    let server = cluster.desk("web", "pages");
    let head = accounts::sign_in(&server, proto::AccountKind::Operator, people::HEAD, accounts::PASSWORD)
        .await
        .unwrap();
    let case = accepted(&officer, 1).await;
    let number = eventually("the case's number", PATIENCE, async || {
        Some(officer.case(&case).await.unwrap().number).filter(|number| !number.is_empty()).ok_or("none")
    })
    .await;
    let record = |ground: Ground, registered_on: &str| proto::RecordComplaintRequest {
        office: OFFICE.into(),
        complainant: "Посетителев Пример".into(),
        ground: ground.into(),
        text: "Долго".into(),
        case: number.clone(),
        registered_on: registered_on.into(),
        ..Default::default()
    };
    let get = |id: &str| proto::GetComplaintRequest { read: None, complaint_id: id.into() };
    let read = async |id: &str| officer.call(get(id)).await.unwrap().complaint.unwrap();
    let long = officer.call(record(Ground::ServiceLate, "")).await.unwrap().complaint_id;
    let short = officer.call(record(Ground::DocumentsRefused, "")).await.unwrap().complaint_id;
    let (long, short) = (read(&long).await, read(&short).await);
    let today: jiff::civil::Date = long.registered_on.parse().unwrap();
    assert_eq!(
        (long.number.clone(), &long.case_id, long.overdue),
        (format!("1/{}", today.year()), &case, false)
    );
    let days = |one: &proto::Complaint| {
        (one.deadline.as_ref().unwrap().date.parse::<jiff::civil::Date>().unwrap() - today).get_days()
    };
    assert!(days(&short) >= 5 && days(&long) >= days(&short) + 12, "{} and {}", days(&short), days(&long));
    let before = (today - 60.days()).strftime("%d.%m.%Y").to_string();
    let old = read(&officer.call(record(Ground::ServiceLate, &before)).await.unwrap().complaint_id).await;
    assert!(old.overdue);
    let mistyped = proto::RecordComplaintRequest { case: number[1..].into(), ..record(Ground::Other, "") };
    assert_eq!(why(officer.call(mistyped).await), "FIELD_INVALID");
    assert_eq!(why(stranger.call(get(&old.complaint_id)).await), "OFFICE_FOREIGN");
    // Another office takes a complaint about this case, and learns no more of it than its number.
    let elsewhere = proto::RecordComplaintRequest { office: BUSY_OFFICE.into(), ..record(Ground::Other, "") };
    let elsewhere = stranger.call(elsewhere).await.unwrap().complaint_id;
    let elsewhere = stranger.call(get(&elsewhere)).await.unwrap().complaint.unwrap();
    assert_eq!((&elsewhere.number, &*elsewhere.case_id, &elsewhere.case_number), (&long.number, "", &number));

    let end = |one: &proto::Complaint, outcome: Outcome, to: &str| proto::EndComplaintRequest {
        complaint_id: one.complaint_id.clone(),
        outcome: outcome.into(),
        answer: "Ответ".into(),
        forwarded_to: to.into(),
        ..Default::default()
    };
    assert_eq!(why(officer.call(end(&old, Outcome::Upheld, "")).await), "ACCESS_DENIED");
    head.call(end(&old, Outcome::Upheld, "")).await.unwrap();
    head.call(end(&short, Outcome::Forwarded, "Росреестр")).await.unwrap();
    assert_eq!(read(&short.complaint_id).await.forwarded_to, "Росреестр");
    let counts = async |from: String| {
        let request = proto::GetComplaintCountsRequest { office: OFFICE.into(), from, ..Default::default() };
        let counts = officer.call(request).await.unwrap();
        let all = counts.all.unwrap();
        [all.registered, all.open, all.upheld, all.forwarded, all.overdue, counts.grounds.len() as u32]
    };
    assert_eq!(counts(before).await, [3, 1, 1, 1, 1, 2]);
    assert_eq!(counts(today.to_string()).await, [2, 1, 0, 1, 0, 2]);
    let stderr = oknoctl(cluster, "complaint list --open --office", &[OFFICE]).unwrap();
    assert!(stderr.contains(&long.complaint_id) && stderr.lines().count() == 2, "{stderr}");
}

async fn requests(cluster: &Cluster) {
    let officer = cluster.officer();
    let mut cases = Vec::new();
    for n in 0..3 {
        let case = accepted(&officer, 10 + n).await;
        oknoctl(
            cluster,
            &format!("request send {case} --authority ЗАГС --subject Брак --by letter --number 12-{n}"),
            &[],
        )
        .unwrap();
        cases.push(case);
    }
    let pause = proto::SuspendStep { reason: people::SERVICE_SUSPENSIONS[0].into(), term: None };
    officer.step(&cases[0], Step::Suspend(pause)).await.unwrap();
    let waiting = async || {
        let mut request =
            proto::ListWaitingRequestsRequest { office: OFFICE.into(), page_size: 1, ..Default::default() };
        let mut found = Vec::new();
        loop {
            let page = officer.call(request.clone()).await.unwrap();
            assert!(page.requests.iter().all(|one| one.expected.as_ref().is_some_and(|last| !last.passed)));
            found.extend(page.requests.into_iter().map(|one| one.request.unwrap().sent_by.unwrap().number));
            request.page_token = page.next_page_token;
            if request.page_token.is_empty() {
                return found;
            }
        }
    };
    assert_eq!(waiting().await, ["12-1", "12-2", "12-0"]);
    let answer = format!("request answer {} 1 --answer Состоит --by telephone --person Иванова", cases[1]);
    assert!(oknoctl(cluster, &answer, &[]).unwrap_err().contains("way.phone"));
    oknoctl(cluster, &answer, &["--phone", "2-14-07"]).unwrap();
    assert_eq!(waiting().await, ["12-2", "12-0"]);
    let case = officer.case(&cases[1]).await.unwrap();
    let call = case.interagency_requests[0].answered_by.clone().unwrap();
    assert_eq!(
        (call.means(), &*call.person, &*call.phone),
        (proto::RequestMeans::Telephone, "Иванова", "2-14-07")
    );
    assert_eq!(case.state(), proto::CaseState::Accepted);
    let foreign = proto::ListWaitingRequestsRequest { office: OFFICE.into(), ..Default::default() };
    assert_eq!(why(cluster.desk("operator", &people::writer(0)).call(foreign).await), "OFFICE_FOREIGN");
}

async fn guides(cluster: &Cluster) {
    let manual = include_str!("../../../../docs/administrator/registers.md")
        .split("```text")
        .nth(1)
        .unwrap()
        .split("```")
        .next()
        .unwrap();
    let put = |text: &str, more: &[&str]| {
        oknoctl(cluster, "guide put", &[&[saved(cluster, text).as_str()], more].concat())
    };
    assert!(put(manual, &["--service", people::SERVICE]).unwrap().contains("articles: 4"));
    put("# Вопрос: Где платить пошлины?\nВ банке.", &[]).unwrap();
    let stderr = put("# Вопрос: Где?\nТут.\n# Заметка\nТам.", &[]).unwrap_err();
    assert!(stderr.contains("line 3"), "{stderr}");
    assert!(put(manual, &["--service", "rosreestr.rigths"]).unwrap_err().contains(people::SERVICE));

    let portal = cluster.desk("portal", "region");
    let find = async |search: &str| {
        let request = proto::ListGuidesRequest { search: search.into(), ..Default::default() };
        let guides = portal.call(request).await.unwrap().guides;
        guides.into_iter().flat_map(|guide| guide.articles).map(|article| article.title).collect::<Vec<_>>()
    };
    assert_eq!(find("пошлина").await, ["Где платить пошлины?", "Когда платить пошлину?"]);
    assert_eq!(find("регистрация подчисток").await, ["При приёме"], "by the name of the service, too");
    let own = proto::GetGuideRequest { read: None, service: people::SERVICE.into() };
    assert_eq!(
        portal.call(own).await.unwrap().guide.unwrap().articles[1].lines[0],
        "Пришли все стороны сделки"
    );
    assert_eq!(why(cluster.officer().call(proto::PutGuideRequest::default()).await), "ACCESS_DENIED");
    oknoctl(cluster, "guide remove", &[]).unwrap();
    assert_eq!(find("пошлина").await, ["Когда платить пошлину?"]);
}
