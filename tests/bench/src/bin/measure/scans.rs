//! What scans cost everybody else (R-C3): commands without them, and while so many officers each add a scan of 2 MB a minute.

use crate::{
    stats::{Worker, paced, percentile, ratio, summary},
    timers::officers,
};
use okno_client::v1 as proto;
use okno_e2e::{cluster::Cluster, desk::Desk, people, queue};
use serde_json::{Value, json};
use std::{
    rc::Rc,
    time::{Duration, Instant},
};

/// Commands per second of the officers' background load.
const RATE: u32 = 300;
const WARM_UP_SECONDS: u32 = 10;
/// Number of rounds, each a minute without scans and a minute with, so that noise on the host affects both.
const ROUNDS: u32 = 2;
const SECONDS: u32 = 60;

/// Returns a noisy A4 JPEG at 300 or 150 dpi, at the lowest quality that reaches `size` bytes.
pub fn page(dpi: u32, size: usize) -> Vec<u8> {
    let grain = |x: u32, y: u32| {
        (x.wrapping_mul(0x9E37_79B9) ^ y.wrapping_mul(0x85EB_CA6B)).wrapping_mul(0xC2B2_AE35) >> 27
    };
    let sheet = image::GrayImage::from_fn(2_480 * dpi / 300, 3_508 * dpi / 300, |x, y| {
        image::Luma([220 + grain(x, y) as u8])
    });
    let encoded = (40..=100).step_by(3).map(|quality| {
        let mut bytes = Vec::new();
        let mut encoder = image::codecs::jpeg::JpegEncoder::new_with_quality(&mut bytes, quality);
        encoder.encode_image(&sheet).expect("a picture is encoded");
        bytes
    });
    encoded.into_iter().find(|bytes| bytes.len() >= size).expect("grain does not compress")
}

/// Adds a page as the scan of a case's document; each `number` makes another file of it.
pub async fn add(desk: &Desk, office: &str, (case, document): (&str, u32), page: &[u8], number: u32) {
    // Insert a JPEG comment after the first marker to make the file unique.
    let bytes = [&page[..2], &[0xFF, 0xFE, 0, 6], &number.to_be_bytes(), &page[2..]].concat();
    let file = desk.client.upload_file(office, "scan.jpg", &bytes).await.expect("a good scan");
    let files = vec![proto::NamedFile { id: file.id, name: file.name }];
    let scan = proto::AddScanRequest { case_id: case.to_owned(), document, files, ..Default::default() };
    desk.call(scan).await.expect("the scan is added");
}

struct Scanner {
    desk: Desk,
    page: Rc<Vec<u8>>,
    visitor: u32,
}

impl Worker for Scanner {
    async fn turn(&mut self) {
        self.visitor += 1;
        let case = self.desk.call(okno_e2e::desk::open(people::BUSY_OFFICE, self.visitor)).await;
        let case = case.expect("a case is opened").case_id;
        let document = self.desk.add(&case, "scan").await.expect("a document is added");
        add(&self.desk, people::BUSY_OFFICE, (&case, document), &self.page, self.visitor).await;
    }
}

pub async fn scans(count: u32) -> Value {
    let page = Rc::new(page(300, 2_000_000));
    let mut cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    let leader = cluster.wait_ready().await.0;
    let scanner = |n: u32| Scanner {
        desk: cluster.desk_at(
            u64::from(n % 3) + 1,
            "operator",
            &people::writer(n as usize % people::WRITERS_MAX),
        ),
        page: page.clone(),
        visitor: 100_000 + n * 100,
    };
    let mut scanners: Vec<Scanner> = (0..count).map(scanner).collect();
    let mut workers = officers(&cluster, leader, 0);
    paced(&mut workers, RATE, WARM_UP_SECONDS).await;
    let (mut without, mut with, mut added) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        without.extend(paced(&mut workers, RATE, SECONDS).await);
        let begun = Instant::now();
        let scanning = (0..).zip(&mut scanners).map(async |(n, scanner)| {
            let moment = begun + Duration::from_secs(SECONDS.into()) * n / count;
            tokio::time::sleep_until(moment.into()).await;
            scanner.turn().await;
            moment.elapsed()
        });
        let (commands, scans) =
            tokio::join!(paced(&mut workers, RATE, SECONDS), futures::future::join_all(scanning));
        with.extend(commands);
        added.extend(scans);
    }
    json!({
        "measurement": "scans",
        "officers": count,
        "scan_bytes": page.len(),
        "commands_a_second_wanted": RATE,
        "without": summary(&without),
        "with": summary(&with),
        "p99_ratio": ratio(percentile(&with, 99), percentile(&without, 99)),
        "adding_a_scan": summary(&added),
    })
}
