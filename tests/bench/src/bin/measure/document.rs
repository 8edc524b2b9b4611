//! Measures how long a clerk waits for the thumbnails of a colour scan at 300 dpi, in the formats that scanners write.

use futures::StreamExt;
use okno_client::v1 as proto;
use okno_e2e::{cluster::Cluster, people, queue};
use serde_json::{Map, Value, json};
use std::{process::Command, time::Instant};

/// A browser asks for this many pictures at a time.
const AT_ONCE: usize = 6;
const PIECE_BYTES: usize = 256 << 10;
/// Each file's name, and the command that makes it from the pages.
const FORMATS: [(&str, &str); 3] = [
    ("jpeg.tif", "tiffcp -c jpeg:75 -r 64 page-*.tif jpeg.tif"),
    ("jpeg.pdf", "tiffcp page-*.tif all.tif && tiff2pdf -j -q 75 -o jpeg.pdf all.tif"),
    ("lzw.tif", "tiffcp -c lzw:2 -r 64 page-*.tif lzw.tif"),
];

/// Returns an A4 page of tinted paper with lines of dark strokes, as a PPM.
fn page(number: u32) -> Vec<u8> {
    let random = |x: u32, y: u32| {
        (x.wrapping_mul(0x9E37_79B9) ^ (y + number * 4_096).wrapping_mul(0x85EB_CA6B))
            .wrapping_mul(0xC2B2_AE35)
            >> 29
    };
    let pixels = (0..3_508).flat_map(|y| (0..2_480).map(move |x| (x, y))).flat_map(|(x, y)| {
        let is_ink = (250..2_300).contains(&x) && y % 70 < 30 && random(x / 4, y / 10) < 2;
        let grain = random(x / 8, y / 8) as u8;
        if is_ink { [30, 35, 80 + grain] } else { [245 + grain, 240, 228] }
    });
    b"P6 2480 3508 255\n".iter().copied().chain(pixels).collect()
}

pub async fn measure(pages: u32) -> Value {
    let cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    let run = |line: &str| {
        let status = Command::new("sh").args(["-c", line]).current_dir(cluster.scratch()).status();
        assert!(status.is_ok_and(|status| status.success()), "{line}");
    };
    for number in 1..=pages {
        std::fs::write(cluster.scratch().join("page.ppm"), page(number)).expect("a scratch folder");
        run(&format!("ppm2tiff -R 300 page.ppm page-{number:04}.tif"));
    }
    let (officer, mut formats) = (cluster.desk_at(1, "operator", &people::writer(0)), Map::new());
    for (name, command) in FORMATS {
        run(&format!("{command} && sync"));
        let (bytes, begun) =
            (std::fs::read(cluster.scratch().join(name)).expect("it was made"), Instant::now());
        let upload = Some(proto::Upload {
            id: name.into(),
            office: people::BUSY_OFFICE.into(),
            size: bytes.len() as u64,
            name: name.into(),
        });
        for (offset, data) in (0..).step_by(PIECE_BYTES).zip(bytes.chunks(PIECE_BYTES)) {
            officer
                .call(proto::UploadPieceRequest {
                    upload: upload.clone(),
                    offset,
                    data: data.to_vec().into(),
                })
                .await
                .expect("a piece");
        }
        let (finish, mut shown) = (
            |preview| {
                officer.call(proto::FinishUploadRequest {
                    upload: upload.clone(),
                    preview,
                    ..Default::default()
                })
            },
            Vec::new(),
        );
        if name.ends_with(".tif") {
            assert!(finish(true).await.expect("a preview").first_page.starts_with(b"\xff\xd8"));
            shown.push(begun.elapsed().as_millis());
        }
        let (file, uploaded) =
            (finish(false).await.expect("a good scan").file.unwrap_or_default(), begun.elapsed());
        let mut pictures = futures::stream::iter(1..=pages)
            .map(|page| {
                officer.call(proto::GetPictureRequest { file: file.id.clone(), page, ..Default::default() })
            })
            .buffered(AT_ONCE);
        while let Some(picture) = pictures.next().await {
            assert!(picture.expect("a thumbnail").jpeg.starts_with(b"\xff\xd8"));
            shown.push(begun.elapsed().as_millis());
        }
        let times = json!({"bytes": bytes.len(), "uploaded_ms": uploaded.as_millis(), "first_ms": shown.first(), "all_ms": shown.last()});
        formats.insert(name.to_owned(), times);
    }
    let met = formats
        .values()
        .all(|own| own["first_ms"].as_u64() <= Some(1_500) && own["all_ms"].as_u64() <= Some(5_000));
    json!({ "measurement": "document", "pages": pages, "formats": formats, "targets_met": met })
}
