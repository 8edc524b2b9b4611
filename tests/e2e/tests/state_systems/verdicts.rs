//! What Okno concludes from signatures that OpenSSL has made. The files are in `tests/inputs`.

use okno_client::v1;
use okno_e2e::{channel, cluster::Cluster, people::QUIET_OFFICE, queue, rig::Rig, signer::sign};

fn input(name: &str) -> Vec<u8> {
    std::fs::read(format!("../inputs/{name}")).unwrap()
}

#[tokio::test]
async fn a_verdict_names_every_signer_and_what_was_not_checked() {
    let mut cluster = Cluster::prepare(1);
    let mut rig = Rig::prepare(&cluster, &[]).await;
    // The inputs' authority is trusted, and its revocation list is missing.
    let (path, ca) = (rig.keys.join("signer.toml"), std::fs::canonicalize("../inputs/trial-ca.pem").unwrap());
    let settings = std::fs::read_to_string(&path)
        .unwrap()
        .replace("trusted = [", &format!("without_list = 'accept'\ntrusted = [{ca:?}, "));
    std::fs::write(path, settings).unwrap();
    rig.kill_signer();
    rig.start_signer().await;
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    queue::wait_level(&cluster).await;
    let officer = cluster.officer();
    let upload = async |name: &str, bytes: &[u8]| v1::NamedFile {
        id: officer.client.upload_file(QUIET_OFFICE, name, bytes).await.unwrap().id,
        name: name.into(),
    };
    let file = async |name: &str| upload(name, &input(name)).await;
    let read = async |power_of_attorney, signature| {
        let text = String::from_utf8(input("q.txt")).unwrap();
        format!("{:?}", officer.call(v1::ReadSignedRequest { signature, power_of_attorney, text }).await)
    };
    let mut faults = Vec::new();
    let mut expect = |name: &str, shown: String, words: &[&str]| {
        if !words.iter().all(|one| shown.contains(one)) {
            faults.push(format!("{name}: {words:?} in {shown}"));
        }
    };
    for (name, words) in [
        ("p1-other-name.xml", &["Err(", "Вымыслова", "Образцова"][..]),
        ("p2-managing-company.xml", &["Err(", "managing company"]),
        ("p3-zone.xml", &["valid_until: \"2031-02-09\""]),
        ("p4-comment.xml", &["Подавать заявления, кроме заявлений о продаже"]),
        ("p5-two-signers.xml", &["Ok(", "Образцова"]),
        ("q1-employee", &["post: \"Курьер\"", "ЕГРЮЛ"]),
        ("q2-bmp", &["last_name: \"Образцова\", first_name: \"Анна\""]),
    ] {
        let power = if name.ends_with(".xml") { file(name).await.id } else { String::new() };
        expect(name, read(power, file(&format!("{name}.sig")).await.id).await, words);
    }
    for (count, words) in [(4_000, "256 attributes"), (40_000, "256 KiB")] {
        let attributes = Vec::from_iter((0..count).map(|n| format!("a{n}=\"1\""))).join(" ");
        let xml = String::from_utf8(input("p4-comment.xml"))
            .unwrap()
            .replace("</СвПолн>", &format!("<a {attributes}/></СвПолн>"));
        let (power, signature) = (
            upload("a.xml", xml.as_bytes()).await,
            upload("a.sig", &sign(&rig, "officer", xml.as_bytes()).await).await,
        );
        let began = std::time::Instant::now();
        expect("attributes", read(power.id, signature.id).await, &[words]);
        println!("{count} attributes took {:?}", began.elapsed());
    }
    for (attribute, words) in [("ПрДеесп='0'", "legal capacity"), ("ИННФЛ='990000000362'", "ОГРНИП")]
    {
        let xml = String::from_utf8(input("p3-zone.xml"))
            .unwrap()
            .replace("<ФЛДовер ", &format!("<ФЛДовер {attribute} "));
        let signature = upload("a.sig", &sign(&rig, "officer", xml.as_bytes()).await).await;
        expect(attribute, read(upload("a.xml", xml.as_bytes()).await.id, signature.id).await, &[words]);
    }

    let case = channel::accepted_case(&officer, 1).await.unwrap();
    let (large, valid) = (
        format!("<a>{}</a>", "<b/>".repeat(1_100_000)),
        ["МФЦ, верна", "Образцова", "отзыв сертификата не проверен", "print=true"],
    );
    let mut archive = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    for name in ["a.xml", "b.pdf"] {
        archive.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
        std::io::Write::write_all(&mut archive, b"<a>1</a>").unwrap();
    }
    for (name, bytes, words) in [
        ("stamped.pdf", input("s2-document-stamp.pdf"), &valid[..]),
        ("two.pdf", input("s3-two-signers.pdf"), &["МФЦ, верна", "Образцова", "Примеров"]),
        ("arranged.pdf.p7m", input("s4-attached.pdf.sig"), &valid),
        ("joined.xml", b"<a>1</a>".to_vec(), &["МФЦ, верна", "Образцова"]),
        ("revoked.xml", b"<a>2</a>".to_vec(), &["Err(", "certificate is revoked"]),
        ("mixed.zip", archive.finish().unwrap().into_inner(), &["Err(", "it has b.pdf"]),
        ("large.xml", large.into_bytes(), &["Err(", "1 MiB"]),
        ("added.pdf.sig", input("s4-attached.pdf.sig"), &valid),
    ] {
        let (document, files, case_id) =
            (officer.add(&case, name).await.unwrap(), vec![upload(name, &bytes).await], || case.clone());
        let signs = files[0].id.clone();
        if name.starts_with("arranged") {
            officer
                .call(v1::ArrangeScanRequest {
                    case_id: case_id(),
                    document,
                    more: files,
                    ..Default::default()
                })
                .await
                .unwrap();
        } else {
            officer
                .call(v1::AddScanRequest { meta: None, case_id: case_id(), document, files })
                .await
                .unwrap();
        }
        let by = async |key| sign(&rig, key, &bytes).await;
        let signature = match name {
            "two.pdf" => input("s3-two-signers.pdf.sig"),
            "joined.xml" => [by("provider").await, by("officer").await].concat(),
            "revoked.xml" => [by("officer").await, by("revoked").await].concat(),
            "mixed.zip" => by("officer").await,
            _ => Vec::new(),
        };
        if !signature.is_empty() {
            let signature = Some(upload("a.sig", &signature).await);
            officer
                .call(v1::AttachSignatureRequest {
                    case_id: case_id(),
                    document,
                    signs,
                    signature,
                    ..Default::default()
                })
                .await
                .unwrap();
        }
        let original = Some(v1::CopyOriginal {
            of: Some(v1::copy_original::Of::Document(document)),
            ..Default::default()
        });
        let request = v1::PrintCaseFormRequest {
            case_id: case_id(),
            form: "paper-copy".into(),
            original,
            ..Default::default()
        };
        expect(name, format!("{:?}", officer.call(request).await.map(|made| made.sheet)), words);
    }
    assert!(faults.is_empty(), "{faults:#?}");
}
