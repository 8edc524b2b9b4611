//! The shipped GOST tunnel, run by stunnel (R-S4).

use okno_e2e::{PATIENCE, cluster::Cluster, desk::Desk, eventually, people, process::Process};
use std::{
    fs,
    net::{SocketAddr, TcpListener, TcpStream},
    process::Command,
};

/// Starts one end from a shipped file, and returns it with its address.
async fn start(cluster: &Cluster, shipped: &str, certificate: &str, to: SocketAddr) -> (Process, SocketAddr) {
    let (folder, address) =
        (cluster.scratch(), TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap());
    let mut text = format!("debug = info\noutput = {}/tunnel.log\n", folder.display());
    for line in shipped.lines() {
        text += &match line.split(' ').next() {
            Some("accept") => format!("accept = {address}\n"),
            Some("connect") => format!("connect = {to}\n"),
            _ => line.replace("/etc/stunnel/centre", folder.join(certificate).to_str().unwrap()) + "\n",
        };
    }
    let (file, mut command) = (folder.join(format!("{}.conf", address.port())), Command::new("stunnel4"));
    fs::write(&file, text).unwrap();
    command.arg(file);
    let process = Process::start(command, "stunnel4").unwrap();
    eventually("the tunnel listens", PATIENCE, async || TcpStream::connect(address)).await;
    (process, address)
}

#[tokio::test]
async fn calls_pass_through_the_gost_tunnel_and_not_to_an_impostor() {
    let cluster = Cluster::start(1).await;
    for name in ["centre", "impostor"] {
        let line = format!(
            "req -engine gost -x509 -newkey gost2012_256 -pkeyopt paramset:A -nodes -subj /CN=centre -keyout {name}.key -out {name}.pem"
        );
        let made =
            Command::new("openssl").args(line.split(' ')).current_dir(cluster.scratch()).output().unwrap();
        assert!(made.status.success(), "{made:?}");
    }
    let (id, mut entry) = (cluster.officer().open(1).await.unwrap(), cluster.entry(1).clone());
    let log = || fs::read_to_string(cluster.scratch().join("tunnel.log")).unwrap();
    for name in ["impostor", "centre"] {
        let centre = start(
            &cluster,
            include_str!("../../../../ops/packaging/tunnel-centre.conf"),
            name,
            cluster.entry(1).clients,
        )
        .await;
        let office =
            start(&cluster, include_str!("../../../../ops/packaging/tunnel-office.conf"), "centre", centre.1)
                .await;
        entry.clients = office.1;
        if name == "impostor" {
            eventually("a refusal", PATIENCE, async || {
                log().contains("Rejected by CERT").then_some(()).ok_or_else(log)
            })
            .await;
            assert!(!log().contains("ciphersuite:"), "{}", log());
        } else {
            let officer = Desk::connect(
                &cluster.file,
                cluster.identity("operator", people::OFFICER),
                [&entry].into_iter(),
            );
            assert_eq!(officer.case(&id).await.unwrap().case_id, id);
            assert!(log().contains("ciphersuite: GOST2012-KUZNYECHIK"), "{}", log());
        }
    }
}
