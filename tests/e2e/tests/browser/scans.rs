//! Tests scans in the browser: from reception to the officer's certification, with invalid files, a slow link
//! and no JavaScript.

pub use crate::support::sample;

use super::{centre, centre_with, home, officer, reception::fill_application};
use fantoccini::Locator;
use okno_client::v1 as proto;
use okno_e2e::{
    browser::{Browser, key},
    cluster::Cluster,
};
use serde_json::json;
use sha2::{Digest, Sha256};
use std::{
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::Mutex,
};

fn bytes(name: &str) -> Vec<u8> {
    std::fs::read(sample(name)).expect("a sample")
}

/// Chooses files in the first field of this CSS, as the browser's dialogue would.
pub async fn choose(browser: &Browser, css: &str, files: &[PathBuf]) {
    browser.until(css, "return !!document.querySelector(arguments[0])", vec![json!(css)]).await;
    let paths: Vec<String> = files.iter().map(|file| file.display().to_string()).collect();
    let field = browser.client.find(Locator::Css(css)).await.expect("there a moment ago");
    field.send_keys(&paths.join("\n")).await.expect("a field for files");
}

/// On the reception's list of documents: scans samples for the first line, and waits until it says `extent`, such as "3 страницы".
pub async fn scan_in_reception(browser: &Browser, samples: &[&str], extent: &str) {
    let files: Vec<_> = samples.iter().map(|name| sample(name)).collect();
    choose(browser, "#documents td.scan input", &files).await;
    browser.see("#documents .glance", extent).await;
    browser.see_not("#uploads > div").await;
}

/// Certifies that the scan matches the paper original. Starts on the page of a single-file scan.
pub async fn certify(browser: &Browser) {
    choose(browser, "#certify [type=file]", &[sample("officer.sig")]).await;
    browser.click("#certify [type=submit]").await;
    browser.see("#scan-whole .note.good", "Скан соответствует бумаге").await;
    browser.see("#scan-whole .unchecked", "подпись не проверена").await;
}

/// On the page of an accepted case: attaches the authority's file with its signature. Ends on the page of that scan.
pub async fn add_result(browser: &Browser) {
    browser.press("Приложить файл результата").await;
    choose(browser, "#result-file [type=file]", &[sample("page.jpg"), sample("page.sig")]).await;
    browser.click("#result-file button").await;
    browser.see("h1", "Результат услуги").await;
    browser.see("#scan-files .unchecked", "подпись не проверена").await;
}

/// Waits until these pages (sample, page number, degrees) are displayed, each with a correctly rotated
/// thumbnail.
async fn see_pages(browser: &Browser, pages: &[(&str, u32, u32)]) {
    let named = |(name, page, turn): &(&str, u32, u32)| {
        format!("{}-{page} {turn} {}", hex::encode(Sha256::digest(bytes(name))), turn % 180 == 90)
    };
    let script = "return [...document.querySelectorAll('[data-page]')].map((page) => {
        const picture = page.querySelector('img');
        return `${page.dataset.page} ${page.dataset.turn} ${picture.naturalWidth && picture.naturalWidth > picture.naturalHeight}`;
    }).join() === arguments[0]";
    let expected = pages.iter().map(named).collect::<Vec<_>>().join(",");
    browser.until(&format!("{pages:?}"), script, vec![json!(expected)]).await;
    browser.see_not("#uploads progress").await;
}

async fn on_page(browser: &Browser, place: usize, label: &str) {
    browser.click(&format!("[data-page]:nth-child({place}) [title='{label}']")).await;
}

/// Checks the page's accessibility and saves a screenshot if `OKNO_SHOTS` names a folder.
async fn check_page(browser: &Browser, name: &str) {
    browser.is_accessible().await;
    if let Some(folder) = std::env::var_os("OKNO_SHOTS") {
        let picture = browser.client.screenshot().await.expect("a picture");
        std::fs::write(Path::new(&folder).join(format!("{name}.png")), picture).expect("written");
    }
}

pub async fn to_the_documents(clerk: &Browser, home: &str) {
    clerk.go(&format!("{home}/reception")).await;
    clerk.fill("q", "регистрация прав").await;
    clerk.click(&format!("[name=service][value='{}']", okno_e2e::people::SERVICE)).await;
    clerk.fill("document", "0000 000001").await;
    clerk.fill("last_name", "Образцова").await;
    clerk.fill("first_name", "Анна").await;
    clerk.keys(key::CTRL_ENTER).await;
    fill_application(clerk).await;
}

async fn scans_of(cluster: &Cluster, case: &str) -> Vec<proto::Scan> {
    let request = proto::ListScansRequest { case_id: case.to_owned(), ..Default::default() };
    cluster.officer().call(request).await.expect("scans are listed").scans
}

fn written(folder: &Path, name: &str, bytes: &[u8]) -> PathBuf {
    std::fs::write(folder.join(name), bytes).expect("written");
    folder.join(name)
}

/// Returns the sample JPEG padded with comments to about this size. Different values of `mark` give different
/// files.
fn padded_jpeg(kilobytes: usize, mark: u8) -> Vec<u8> {
    let (jpeg, comment) = (bytes("page.jpg"), [&[0xff, 0xfe, 0x03, 0xfe], &[mark; 1_020][..]].concat());
    [&jpeg[..2], &comment.repeat(kilobytes.saturating_sub(jpeg.len() / 1_024)), &jpeg[2..]].concat()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pages_are_scanned_arranged_signed_and_certified() {
    let cluster = centre_with(1, |cluster| cluster.set("files", "case_bytes_max", "2 MiB")).await;
    let (clerk, home) = (officer(&cluster, 1, 1).await, home(&cluster, 1));
    to_the_documents(&clerk, &home).await;
    let watch = "document.addEventListener('load', (event) => { if (event.target.src?.startsWith('data:')) window.previewed = event.target.naturalHeight; }, true); return true";
    clerk.until("a listener", watch, vec![]).await;
    scan_in_reception(&clerk, &["pages.tif"], "3 страницы").await;
    clerk.until("the first page during the check", "return window.previewed === 240", vec![]).await;
    check_page(&clerk, "reception").await;

    // Two scans become one document; the signature finds its file by its name.
    clerk.click("#documents .glance").await;
    choose(&clerk, "#add", &[sample("page.jpg"), sample("page.sig")]).await;
    let (tiff, jpeg, png) = ("pages.tif", "page.jpg", "again.png");
    see_pages(&clerk, &[(tiff, 1, 0), (tiff, 2, 0), (tiff, 3, 0), (jpeg, 1, 0)]).await;
    clerk.see("#scan-files tr:nth-child(2)", "page.sig подпись не проверена").await;
    on_page(&clerk, 2, "Повернуть влево").await;
    see_pages(&clerk, &[(tiff, 1, 0), (tiff, 2, 270), (tiff, 3, 0), (jpeg, 1, 0)]).await;
    check_page(&clerk, "pages").await;
    // The button keeps the focus.
    clerk.keys(key::ENTER).await;
    see_pages(&clerk, &[(tiff, 1, 0), (tiff, 2, 180), (tiff, 3, 0), (jpeg, 1, 0)]).await;
    choose(&clerk, "[data-page]:nth-child(3) [type=file]", &[sample(png)]).await;
    see_pages(&clerk, &[(tiff, 1, 0), (tiff, 2, 180), (png, 1, 0), (jpeg, 1, 0)]).await;
    on_page(&clerk, 4, "Переставить раньше").await;
    see_pages(&clerk, &[(tiff, 1, 0), (tiff, 2, 180), (jpeg, 1, 0), (png, 1, 0)]).await;
    on_page(&clerk, 1, "Убрать").await;
    let arranged = [(tiff, 2, 180), (jpeg, 1, 0), (png, 1, 0)];
    see_pages(&clerk, &arranged).await;

    // Invalid files get an error message and change nothing.
    let folder = tempfile::tempdir().expect("a folder");
    let bad = [
        (written(folder.path(), "паспорт.pdf", b"<html>404</html>"), "на самом деле — веб-страница"),
        (written(folder.path(), "обрыв.jpg", &bytes(jpeg)[..6_000]), "повреждён или обрезан"),
        (written(folder.path(), "пусто.tif", b""), "Файл пуст"),
        (sample("locked.pdf"), "защищён паролем"),
    ];
    choose(&clerk, "#add", &bad.clone().map(|(file, _)| file)).await;
    for (_, label) in bad {
        clerk.see("#uploads .refused", label).await;
    }
    check_page(&clerk, "refused").await;
    for _ in 0..4 {
        clerk.press("Закрыть").await;
    }
    see_pages(&clerk, &arranged).await;

    clerk.press("Готово: к документам").await;
    // A scan in the row that has no name yet becomes a document too.
    choose(&clerk, "#documents tbody tr:last-child td.scan [type=file]", &[sample(png)]).await;
    clerk.see("#documents tbody tr:last-child .glance", "1 страница").await;
    clerk.press("Дальше: проверка").await;
    clerk.see("#signing .glance", "3 страницы").await;
    clerk.see("#scan-notes .note", "нет названия").await;
    clerk.click("#accept button").await;
    clerk.press("Открыть дело").await;
    clerk.see("#documents .glance", "1 страница").await;
    clerk.see("#scan-1", "3 страницы").await;
    let case = clerk.path().await.trim_start_matches("/cases/").to_owned();

    // What was accepted stays as it is, and is signed as one file.
    clerk.click("#scan-1 .glance").await;
    see_pages(&clerk, &arranged).await;
    clerk.see_not(".handles").await;
    clerk.press("Собрать в один PDF").await;
    clerk.see("#certify", "").await;
    check_page(&clerk, "certify").await;
    certify(&clerk).await;
    check_page(&clerk, "certified").await;
    let scan = scans_of(&cluster, &case).await.remove(0);
    let whole = scan.whole.expect("composed");
    assert_eq!((whole.media_type.as_str(), whole.pages, scan.signatures.len()), ("application/pdf", 3, 1));
    assert_eq!(scan.certified.expect("certified").signs, whole.id);
    assert_eq!(downloaded(&clerk, "#scan-whole p:not(.note) [download]", 0).await, whole.id);

    clerk.press("Готово: к делу").await;
    add_result(&clerk).await;
    choose(
        &clerk,
        "#add",
        &[sample("../../../node/scans/tests/data/inputs/c2-xml-attached.pdf")
            .canonicalize()
            .expect("a sample")],
    )
    .await;
    clerk.see("#scan-files", "c2-xml-attached.pdf").await;
    clerk.go(&format!("{home}/cases/{case}/copy")).await;
    clerk.see("form .note", "в файле есть вложения").await;
    clerk.go(&format!("{home}/cases/{case}")).await;
    clerk.see("#documents", "Результат услуги").await;
    clerk.see("#scan-1", "соответствует бумаге").await;
    check_page(&clerk, "case").await;

    // Without JavaScript the form uploads the file itself. `submit()` bypasses all of the script except the
    // part that collects fields.
    let large = padded_jpeg(1_300, 0);
    let script = "const form = document.querySelector('#add-scan-2').form;
        form.removeAttribute('data-at-once'); form.add.removeAttribute('data-upload')";
    clerk.client.execute(script, Vec::new()).await.expect("a document without a scan");
    choose(&clerk, "#add-scan-2", &[written(folder.path(), "без скрипта.jpg", &large)]).await;
    clerk
        .client
        .execute("document.querySelector('#add-scan-2').form.submit()", Vec::new())
        .await
        .expect("sent");
    clerk.see("#scan-files", "без скрипта.jpg").await;
    assert_eq!(downloaded(&clerk, "#scan-files [download]", 0).await, hex::encode(Sha256::digest(&large)));
    // A download that broke off goes on.
    assert_eq!(
        downloaded(&clerk, "#scan-files [download]", 700_001).await,
        hex::encode(Sha256::digest(&large[700_001..]))
    );

    // If the case refuses a scan, the case is not accepted without it.
    to_the_documents(&clerk, &home).await;
    choose(
        &clerk,
        "#documents td.scan input",
        &[written(folder.path(), "велик.jpg", &padded_jpeg(2_100, 1))],
    )
    .await;
    clerk.see("#documents .glance", "1 страница").await;
    clerk.press("Дальше: проверка").await;
    clerk.click("#accept button").await;
    clerk.see(".note", "Дело открыто, но ещё не принято").await;
    choose(&clerk, "#add", &[sample(png)]).await;
    see_pages(&clerk, &[(png, 1, 0)]).await;
    on_page(&clerk, 1, "Повернуть вправо").await;
    see_pages(&clerk, &[(png, 1, 90)]).await;
}

/// Downloads a link's target from byte `from` on and returns its SHA-256.
async fn downloaded(browser: &Browser, css: &str, from: u64) -> String {
    let script = "const headers = arguments[1] ? { range: `bytes=${arguments[1]}-` } : {};
    return fetch(document.querySelector(arguments[0]).href, { headers }).then(async (answer) => {
        if (!answer.headers.get('content-disposition').startsWith('attachment')) return 'shown';
        const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', await answer.arrayBuffer()));
        return [...digest].map((byte) => byte.toString(16).padStart(2, '0')).join('');
    })";
    serde_json::from_value(
        browser.client.execute(script, vec![json!(css), json!(from)]).await.expect("fetched"),
    )
    .expect("a text")
}

/// Waits until so much of the upload is done, or all of it.
async fn see_progress(browser: &Browser, part: f64) {
    let script = "return !(document.querySelector('#uploads progress')?.position < arguments[0])";
    browser.until(&format!("{part} of the upload"), script, vec![json!(part)]).await;
}

/// 256 kbit/s.
const BYTES_A_SECOND: u32 = 32_000;

/// Starts a proxy that emulates an office's slow link to a node's pages. All connections share the uplink in
/// FIFO order, as in a modem's buffer. Returns its address and a counter of uploaded bytes.
async fn slow_link(pages: &str) -> (String, Arc<AtomicUsize>) {
    let (host, port) = pages.rsplit_once(':').expect("a port");
    let port: u16 = port.parse().expect("a port");
    let socket = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = format!("{host}:{}", socket.local_addr().expect("bound").port());
    let (line, sent) = (Arc::new(Mutex::new(())), Arc::new(AtomicUsize::new(0)));
    let counted = sent.clone();
    tokio::spawn(async move {
        while let Ok((near, _)) = socket.accept().await {
            let far = TcpStream::connect(("127.0.0.1", port)).await.expect("the node");
            let ((mut from_browser, mut to_browser), (mut from_node, mut to_node)) =
                (near.into_split(), far.into_split());
            tokio::spawn(async move { tokio::io::copy(&mut from_node, &mut to_browser).await });
            let (line, sent) = (line.clone(), sent.clone());
            tokio::spawn(async move {
                let mut buffer = vec![0; 256 * 1024];
                while let Ok(length @ 1..) = from_browser.read(&mut buffer).await {
                    let _busy = line.lock().await;
                    tokio::time::sleep(Duration::from_secs(length as u64) / BYTES_A_SECOND).await;
                    sent.fetch_add(length, Relaxed);
                    if to_node.write_all(&buffer[..length]).await.is_err() {
                        return;
                    }
                }
            });
        }
    });
    (address, counted)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn typing_continues_while_twenty_pages_upload_over_a_slow_link() {
    let mut cluster = centre(3).await;
    let clerk = officer(&cluster, 1, 1).await;
    let (slow, sent) = slow_link(&home(&cluster, 1)).await;
    to_the_documents(&clerk, &slow).await;
    // Black and white at 200 dpi, a page has about 25 KB.
    let folder = tempfile::tempdir().expect("a folder");
    let pages: Vec<_> = (1..=20)
        .map(|page| written(folder.path(), &format!("лист {page}.jpg"), &padded_jpeg(25, page)))
        .collect();
    let began = Instant::now();
    choose(&clerk, "#documents td.scan input", &pages).await;

    // She goes back to the applicant, types, and comes to the check, all before the upload has ended.
    clerk.click(".steps a[href*=applicant]").await;
    clerk.fill("middle_name", "Вымысловна").await;
    let step = Instant::now();
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("#application", "").await;
    let step = step.elapsed();
    fill_application(&clerk).await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see(".check strong", "Образцова Анна Вымысловна").await;
    clerk.see("#uploads progress", "").await;
    clerk.see_not(".glance").await;
    // Acceptance would freeze the document without its pages, so it waits for the upload.
    clerk.click("#accept button").await;
    clerk.see("#trouble", "Файлы ещё загружаются").await;
    check_page(&clerk, "uploading").await;
    for part in [0.33, 0.66, 1.0] {
        see_progress(&clerk, part).await;
    }
    clerk.press("Открыть дело").await;
    clerk.see("#scan-1", "20 страниц").await;
    println!("20 pages went up in {:?}; meanwhile a step of the reception took {step:?}", began.elapsed());
    let case = clerk.path().await.trim_start_matches("/cases/").to_owned();
    let names: Vec<_> =
        scans_of(&cluster, &case).await.remove(0).files.into_iter().map(|file| file.name).collect();
    assert_eq!(names, (1..=20).map(|page| format!("лист {page}.jpg")).collect::<Vec<_>>());

    // Reload the page in the middle of an upload. When the file is chosen again, the upload resumes.
    let large = [written(folder.path(), "большой.jpg", &padded_jpeg(300, 0))];
    choose(&clerk, "#add-scan-2", &large).await;
    clerk.see("#uploads progress", "").await;
    see_progress(&clerk, 0.66).await;
    clerk.go(&format!("{slow}/cases/{case}")).await;
    let before = sent.load(Relaxed);
    choose(&clerk, "#add-scan-2", &large).await;
    clerk.see("#scan-2", "1 страница").await;
    let again = sent.load(Relaxed) - before;
    assert!(again < 200 * 1_024, "{again} bytes went up for the last third of 300 KB");

    // Without a quorum the upload says that it waits, and goes on by itself.
    cluster.kill(2);
    cluster.kill(3);
    choose(&clerk, "#add-scan-3", &[sample("again.png")]).await;
    clerk.see("#uploads [role=status]", "Загрузка продолжится сама").await;
    cluster.start_node(2);
    clerk.see("#scan-3", "1 страница").await;
}
