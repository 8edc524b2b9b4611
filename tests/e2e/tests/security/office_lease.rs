//! Tests an office server whose requests arrive while the responses do not, and a case of the largest size.

use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE,
    cluster::Cluster,
    desk, eventually,
    office::{self, OfficeServer, Setup},
    people::{self, QUIET_OFFICE},
};
use proto::advance_case_request::Step;
use sha2::{Digest, Sha256};
use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
};

/// The bytes that a faulty link lets through from the node on one connection. A TLS handshake and a few empty
/// responses fit, but a response with a large case does not.
const FAULTY_BYTES_MAX: usize = 6 * 1024;

/// Relays connections to a node. While `faulty` is set, it closes each before a large response gets through.
async fn relay(listener: TcpListener, node: SocketAddr, faulty: Arc<AtomicBool>) {
    while let Ok((mut office, _)) = listener.accept().await {
        let faulty = Arc::clone(&faulty);
        tokio::spawn(async move {
            let mut node = TcpStream::connect(node).await?;
            office.set_nodelay(true)?;
            node.set_nodelay(true)?;
            let ((mut from_office, mut to_office), (mut from_node, mut to_node)) =
                (office.split(), node.split());
            let responses = async {
                let (mut buffer, mut passed) = (vec![0; 64 * 1024], 0);
                loop {
                    let read = from_node.read(&mut buffer).await?;
                    passed += if faulty.load(Relaxed) { read } else { 0 };
                    if read == 0 || passed > FAULTY_BYTES_MAX {
                        return Ok::<(), std::io::Error>(());
                    }
                    to_office.write_all(&buffer[..read]).await?;
                }
            };
            tokio::select! {
                ended = responses => ended,
                ended = tokio::io::copy(&mut from_office, &mut to_node) => ended.map(drop),
            }
        });
    }
}

/// Returns a document whose note has 4,000 characters and compresses badly.
fn large_document(case: &str, number: u32) -> proto::AddDocumentRequest {
    let note = (0..125).flat_map(|block| Sha256::digest(format!("{number} {block}")));
    let note = note.map(|byte| char::from_u32(0x1_F400 + u32::from(byte)).unwrap()).collect();
    proto::AddDocumentRequest { note, ..desk::document(case, &number.to_string()) }
}

async fn alarm(cluster: &Cluster) -> Result<String, ()> {
    let alarms = cluster.admin().call(proto::ListAlarmsRequest {}).await.unwrap().alarms;
    alarms.into_iter().find(|alarm| alarm.kind == "OFFICE_EXCHANGE_FAILS").map(|alarm| alarm.reason).ok_or(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hall_has_one_owner_while_only_responses_fail() {
    let (cluster, _time) = office::cluster(1).await;
    let (account, centre) = (office::officer(&cluster).await, cluster.officer());
    let (listener, faulty) =
        (TcpListener::bind("127.0.0.1:0").await.unwrap(), Arc::new(AtomicBool::new(false)));
    let (code, _) = office::invite(&cluster, QUIET_OFFICE, 0).await;
    let mut server = OfficeServer::prepare(&cluster, Setup::default()).await;
    server.set("cluster", "nodes", vec![listener.local_addr().unwrap().to_string()]);
    tokio::spawn(relay(listener, cluster.entry(1).clients, Arc::clone(&faulty)));
    server.join(&code).await.unwrap();
    server.run();
    server.settled().await;
    let clerk = server.sign_in(&account).await.unwrap();

    // A case is filled to its limit at the cluster, and the responses that carry it are lost.
    faulty.store(true, Relaxed);
    let case = centre.call(desk::open(QUIET_OFFICE, 1)).await.unwrap().case_id;
    let mut documents = 0;
    let refusal = loop {
        match centre.call(large_document(&case, documents)).await {
            Ok(_) => documents += 1,
            Err(error) => break error,
        }
    };
    assert_eq!((refusal.reason(), documents), ("CASE_LIMIT", 40));
    assert_eq!(refusal.problem().details["size"], "at most 640 KiB");
    centre.step(&case, Step::Accept(proto::AcceptStep::default())).await.unwrap();
    let receipt =
        proto::PrintCaseFormRequest { case_id: case.clone(), form: "receipt".into(), ..Default::default() };
    centre.call(receipt).await.unwrap();

    // Both sides name the office in an alarm, and only the office issues tickets.
    let reason = eventually("the cluster's alarm", PATIENCE, async || alarm(&cluster).await).await;
    assert!(reason.contains(QUIET_OFFICE) && reason.contains("receives no responses"), "{reason}");
    let status = server.until("the server's alarm", |status| status.alarm.contains(QUIET_OFFICE)).await;
    assert_eq!(status.state, "alone");
    assert!(server.metrics().await.contains("okno_office_exchange_failing 1"));
    assert_eq!(centre.take_ticket(QUIET_OFFICE, people::SERVICE).await.unwrap_err().reason(), "OFFICE_ALONE");
    let offline = clerk.take_ticket(QUIET_OFFICE, people::SERVICE).await.unwrap();

    // With the link repaired, the full case reaches the office, the numbers continue and the alarms end.
    faulty.store(false, Relaxed);
    assert_eq!(server.settled().await.alarm, "");
    let online = eventually("a ticket from the cluster", PATIENCE, async || {
        centre.take_ticket(QUIET_OFFICE, people::SERVICE).await
    })
    .await;
    assert_ne!(online.number, offline.number);
    assert_eq!(clerk.case(&case).await.unwrap().documents.len(), 40);
    eventually("the end of the alarm", PATIENCE, async || alarm(&cluster).await.map_or(Ok(()), Err)).await;
}
