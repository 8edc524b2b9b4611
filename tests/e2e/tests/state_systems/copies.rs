//! A paper copy takes its details from a verified signature, beside a file or inside a PDF (R-C8).

use okno_client::v1;
use okno_e2e::{channel, cluster::Cluster, people::QUIET_OFFICE, queue, rig::Rig, signer::sign};

/// Another program has signed this file, with RSA.
const PDF: &[u8] = include_bytes!("../../../../node/scans/tests/data/inputs/c1-signed.pdf");
/// Each of these has two signatures. In the second, the page was changed from REFUSED to GRANTED between them.
const TWICE: &[u8] = include_bytes!("../../../../node/scans/tests/data/inputs/s0-two-signatures.pdf");
const CHANGED: &[u8] = include_bytes!("../../../../node/scans/tests/data/inputs/s1-changed-between.pdf");

/// Replaces each signature inside a PDF with the holder's.
async fn signed_pdf(rig: &Rig, original: &[u8], holder: &str) -> Vec<u8> {
    let mut pdf = original.to_vec();
    for rest in String::from_utf8_lossy(original).split("/ByteRange").skip(1) {
        let numbers = rest
            .split(['[', ']'])
            .nth(1)
            .unwrap()
            .split_whitespace()
            .map(|one| one.parse::<usize>().unwrap());
        let [0, head, start, length] = Vec::from_iter(numbers)[..] else { panic!("{rest}") };
        let signature = sign(rig, holder, &[&pdf[..head], &pdf[start..start + length]].concat()).await;
        pdf[head..start]
            .copy_from_slice(format!("<{:0<1$}>", hex::encode(signature), start - head - 2).as_bytes());
    }
    pdf
}

#[tokio::test]
async fn a_copy_attests_only_what_a_valid_signature_covers() {
    let mut cluster = Cluster::prepare(1);
    let mut rig = Rig::prepare(&cluster, &[]).await;
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    queue::wait_level(&cluster).await;
    let officer = cluster.officer();
    let case_id = channel::accepted_case(&officer, 1).await.unwrap();
    let upload = async |name: &str, bytes: &[u8]| v1::NamedFile {
        id: officer.client.upload_file(QUIET_OFFICE, name, bytes).await.unwrap().id,
        name: name.into(),
    };
    let add = async |name: &str, bytes: &[u8], signature: Option<&[u8]>| {
        let (document, file) = (officer.add(&case_id, name).await.unwrap(), upload(name, bytes).await);
        let (case_id, signs) = (case_id.clone(), file.id.clone());
        officer
            .call(v1::AddScanRequest { meta: None, case_id: case_id.clone(), document, files: vec![file] })
            .await
            .unwrap();
        if let Some(signature) = signature {
            let signature = Some(upload("own.sig", signature).await);
            officer
                .call(v1::AttachSignatureRequest {
                    by_party: false,
                    meta: None,
                    case_id,
                    document,
                    signs,
                    signature,
                })
                .await
                .unwrap();
        }
        document
    };
    // Returns the sheet, or the cause of the refusal.
    let copy = async |document| {
        let of = Some(v1::copy_original::Of::Document(document));
        let original = Some(v1::CopyOriginal { of, signer: "Вписанов".into(), ..Default::default() });
        let request = v1::PrintCaseFormRequest {
            case_id: case_id.clone(),
            form: "paper-copy".into(),
            original,
            ..Default::default()
        };
        let cause = |error: okno_client::CallError| {
            error.problem().details.get("fault").cloned().unwrap_or_else(|| error.reason().into())
        };
        officer.call(request).await.map(|made| made.sheet).map_err(cause)
    };
    let (good, xml) = (
        signed_pdf(&rig, PDF, "officer").await,
        "<?xml version='1.0'?><Решение><Итог>выдать</Итог></Решение>".as_bytes(),
    );
    let detached = sign(&rig, "officer", xml).await;
    let holder = okno_signing::Signer::new(rig.socket()).verify_cms(xml, &detached).await.unwrap();
    let (inside, beside) =
        (add("good.pdf", &good, None).await, add("result.xml", xml, Some(&detached)).await);
    for (document, shown) in [(inside, "print=true"), (beside, "Итог: выдать")] {
        let sheet = copy(document).await.unwrap();
        for words in [shown, &holder.name, &holder.serial.to_uppercase(), "МФЦ, верна"] {
            assert!(sheet.contains(words) && !sheet.contains("Вписанов"), "{words}: {sheet}");
        }
    }
    let page = v1::GetPictureRequest {
        file: upload("good.pdf", &good).await.id,
        page: 1,
        print: true,
        ..Default::default()
    };
    let jpeg = officer.call(page).await.unwrap().jpeg;
    let frame = jpeg.windows(2).position(|marker| marker == b"\xff\xc0").unwrap();
    assert_eq!(
        [5, 7].map(|at| u16::from_be_bytes([jpeg[frame + at], jpeg[frame + at + 1]])).iter().max(),
        Some(&3508)
    );

    for (name, bytes, signature, words) in [
        ("beside.xml", xml, Some(&detached[..]), "Вписанов"),
        ("beside.pdf", &good, None, "«page.jpg» (страниц: 1) не подписан"),
    ] {
        let (document, files) = (
            add(name, bytes, signature).await,
            vec![upload("page.jpg", include_bytes!("../../samples/page.jpg")).await],
        );
        officer
            .call(v1::AddScanRequest { meta: None, case_id: case_id.clone(), document, files })
            .await
            .unwrap();
        let sheet = copy(document).await.unwrap();
        assert!(sheet.contains(words) && sheet.contains("не проверена"), "{sheet}");
    }

    let mut edited = good.clone();
    edited[7] ^= 1;
    let extended = [&good[..], b"\n% more\n", &good[good.len() - 30..]].concat();
    for (name, pdf, fault) in [
        ("edited.pdf", edited, "mismatch"),
        ("extended.pdf", extended, "mismatch"),
        ("changed.pdf", signed_pdf(&rig, CHANGED, "officer").await, "mismatch"),
        ("expired.pdf", signed_pdf(&rig, PDF, "expired").await, "expired"),
        ("foreign.pdf", signed_pdf(&rig, PDF, "foreign").await, "untrusted"),
        ("rsa.pdf", PDF.to_vec(), "unsupported-algorithm"),
    ] {
        assert_eq!(copy(add(name, &pdf, None).await).await.unwrap_err(), fault, "{name}");
    }

    let sheet = copy(add("twice.pdf", &signed_pdf(&rig, TWICE, "officer").await, None).await).await.unwrap();
    assert!(sheet.contains("МФЦ, верна") && sheet.contains("страницы с тех пор не менялись"), "{sheet}");

    // Every signature is verified for the copy, whatever was found on its arrival.
    rig.kill_signer();
    let unchecked = add("other.xml", &[xml, b" "].concat(), Some(&detached)).await;
    for document in [inside, beside, unchecked] {
        assert_eq!(copy(document).await.unwrap_err(), "SIGNER_AWAY");
    }
    rig.start_signer().await;
    assert_eq!(copy(unchecked).await.unwrap_err(), "mismatch");
}
