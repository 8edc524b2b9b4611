//! Generates a busy day in two offices: cases and visits with every outcome, consultations and complaints.

use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{
    cluster::Cluster,
    desk::{self, Desk},
    people::{self, BUSY_OFFICE, QUIET_OFFICE},
};

const SERVICES: [&str; 3] = [people::SERVICE, "fns.inn", "mvd.no-criminal-record"];

/// Returns the offices' local date this many days from today.
pub fn day(from_today: i64) -> String {
    okno_e2e::calendars::day(from_today).to_string()
}

/// Plays case number `n`. Of every six cases, five are accepted; of those, one is withdrawn, one refused and
/// two are issued.
async fn case(officer: &Desk, office: &str, n: u32) {
    let request =
        proto::OpenCaseRequest { service: SERVICES[(n / 6) as usize % 3].into(), ..desk::open(office, n) };
    let case = officer.call(request).await.expect("a case").case_id;
    let ask = |authority: &str| {
        Step::RequestInteragency(proto::RequestInteragencyStep {
            authority: authority.into(),
            subject: "Справка".into(),
            ..Default::default()
        })
    };
    let answer = |number| {
        Step::InteragencyAnswered(proto::InteragencyAnsweredStep { number, answer: "Есть".into() })
    };
    let accept = || Step::Accept(proto::AcceptStep {});
    let send = || Step::SendToAuthority(proto::SendToAuthorityStep { register_number: "1".into() });
    let result =
        || Step::ReceiveResult(proto::ReceiveResultStep { reference: "1".into(), note: String::new() });
    let refusal = Step::ReceiveRefusal(proto::ReceiveRefusalStep {
        reason: "Нет права".into(),
        reference: "2".into(),
        ..Default::default()
    });
    let ready = || Step::MakeReady(proto::MakeReadyStep::default());
    let issue = || {
        Step::Issue(proto::IssueStep {
            received_by: "Посетителев".into(), paper_copy: false, party_id: 0
        })
    };
    let withdraw = || Step::Withdraw(proto::WithdrawStep { reason: "Передумал".into() });
    let steps = match n % 6 {
        0 => vec![withdraw()],
        1 => vec![accept(), withdraw()],
        2 => vec![accept(), ask("=ЗАГС"), ask("mvd"), answer(2)],
        3 => vec![accept(), ask("MVD"), answer(1), send(), result(), ready()],
        4 => vec![accept(), send(), result(), ready(), issue()],
        _ => vec![accept(), send(), refusal, ready(), issue()],
    };
    for step in steps {
        officer.step(&case, step).await.expect("a step");
    }
}

/// Eighteen cases in the quiet office, and as many in the busy one by three officers.
pub async fn cases(cluster: &Cluster, first: u32) {
    let all = (first..first + 36).map(async |n| match n < first + 18 {
        true => case(&cluster.officer(), QUIET_OFFICE, n).await,
        false => case(&cluster.desk("operator", &people::writer(n as usize / 2 % 3)), BUSY_OFFICE, n).await,
    });
    futures::future::join_all(all).await;
}

/// Twelve visitors of the quiet office: one leaves, two do not come.
pub async fn hall(cluster: &Cluster) {
    let (officer, office) = (cluster.officer(), QUIET_OFFICE);
    let mut tickets = Vec::new();
    for n in 0..12 {
        tickets.push(officer.take_ticket(office, SERVICES[n % 3]).await.expect("a ticket"));
    }
    let ticket = Some(desk::reference(&tickets[11]));
    officer
        .call(proto::LeaveQueueRequest { meta: None, office: office.into(), ticket })
        .await
        .expect("leaves");
    for n in 0..11 {
        let window = ["1", "2"][n % 2];
        let called = officer.call_next(office, window).await.expect("called");
        let ticket = Some(desk::reference(&called));
        if n % 5 == 4 {
            let (office, window, outcome) =
                (office.into(), window.into(), proto::VisitOutcome::NoShow.into());
            officer
                .call(proto::FinishServiceRequest { meta: None, office, ticket, window, outcome })
                .await
                .expect("ended");
            continue;
        }
        officer.begin(&called, window).await.expect("begun");
        if n % 3 == 0 {
            let (office, window, service) = (office.into(), window.into(), called.service.clone());
            let told =
                proto::RecordConsultationRequest { office, window, ticket, service, ..Default::default() };
            officer.call(told).await.expect("a consultation");
        }
        officer.finish(&called, window).await.expect("served");
    }
}

pub async fn complaint(cluster: &Cluster, registered_on: &str) -> String {
    let request = proto::RecordComplaintRequest {
        office: QUIET_OFFICE.into(),
        complainant: "Жалобщиков Пример".into(),
        ground: proto::ComplaintGround::ServiceLate.into(),
        text: "Долго".into(),
        registered_on: registered_on.into(),
        ..Default::default()
    };
    cluster.officer().call(request).await.expect("a complaint").complaint_id
}
