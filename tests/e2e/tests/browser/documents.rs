//! Follows one case's documents: scanned, receipted, sent to the authority with a register, returned as a
//! file and handed out on paper.

use super::{
    centre,
    forms::print_paper_copy,
    handover::{check_off, hand_over, put_on_a_register},
    home, officer,
    scans::{add_result, certify, scan_in_reception, to_the_documents},
};
use okno_e2e::{browser::key, queue};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn from_scan_to_receipt_to_register_to_result_to_paper_copy() {
    let mut cluster = centre(3).await;
    queue::wait_level(&cluster).await;
    let (leader, other) = (cluster.leader().await, cluster.follower().await);
    let (clerk, home) = (officer(&cluster, other, 1).await, home(&cluster, other));

    to_the_documents(&clerk, &home).await;
    scan_in_reception(&clerk, &["pages.tif"], "3 страницы").await;
    clerk.press("Дальше: проверка").await;
    clerk.click("#accept button").await;
    clerk.see("#case-number", "").await;
    let number = clerk.text("#case-number").await;
    clerk.count_prints().await;
    clerk.keys(key::F9).await;
    clerk.has_printed(1).await;
    let receipt = clerk.printed_text().await;
    assert!(receipt.contains("Расписка о приёме") && receipt.contains("Образцова Анна"), "{receipt}");

    // All the rest is done by two nodes.
    cluster.kill(leader);
    cluster.leader().await;
    let find = async || {
        clerk.go(&format!("{home}/cases")).await;
        clerk.fill("find", &number).await;
        clerk.keys(key::ENTER).await;
        clerk.see("h1 .state", "").await;
    };
    find().await;
    let case = clerk.path().await.trim_start_matches("/cases/").to_owned();
    clerk.click("#scan-1 .glance").await;
    certify(&clerk).await;

    put_on_a_register(&clerk, &number).await;
    hand_over(&clerk).await;
    check_off(&clerk, &number, true).await;
    find().await;
    clerk.see("h1 .state", "Готово к выдаче").await;
    add_result(&clerk).await;

    clerk.go(&format!("{home}/handing-out/{case}")).await;
    let copy = print_paper_copy(&clerk).await;
    assert!(copy.contains("идентичен электронному документу"), "{copy}");
    clerk.click("[name=comer]").await;
    clerk.press("Личность проверена").await;
    clerk.count_prints().await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.has_printed(1).await;
    let issue = clerk.printed_text().await;
    assert!(issue.contains("бумажный экземпляр электронного документа"), "{issue}");

    // The case has retained everything, and a reprint of the receipt equals the original.
    find().await;
    clerk.see("h1 .state", "Выдано").await;
    clerk.see("#scan-1", "соответствует бумаге").await;
    clerk.count_prints().await;
    clerk.tab("Бланки").await;
    clerk.click("#prints tbody tr:first-child td.actions a").await;
    clerk.has_printed(1).await;
    assert_eq!(clerk.printed_text().await, receipt);
}
