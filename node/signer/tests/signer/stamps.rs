//! Time stamps, with `openssl ts` as the authority.

use super::*;

/// Starts an authority that signs with the key named in the file `tsa`. It repeats its last answer if that file is empty.
fn authority(trial: &Trial) -> String {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let (address, folder) = (format!("http://{}/tsp", listener.local_addr().unwrap()), trial.path(""));
    let settings = "openssl_conf = a\n[a]\nengines = b\n[b]\ngost = c\n[c]\ndefault_algorithms = ALL\n[tsa]\ndefault_tsa = t\n[t]\nserial = serial\n\
        signer_digest = md_gost12_256\ndigests = md_gost12_256\ness_cert_id_alg = md_gost12_256\ndefault_policy = 1.2.3\nclock_precision_digits = 3\n";
    trial.write("tsa.cnf", settings.as_bytes());
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let mut reader = BufReader::new(&stream);
            let head = Vec::from_iter(
                reader.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()),
            );
            let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
            let mut query = vec![0; length.unwrap()];
            reader.read_exact(&mut query).unwrap();
            std::fs::write(folder.join("query"), query).unwrap();
            let Ok(name) = std::fs::read_to_string(folder.join("tsa")) else { continue };
            if !name.is_empty() {
                let line =
                    format!("ts -reply -queryfile query -signer {name}.pem -inkey {name}.key -out reply");
                Command::new("openssl")
                    .args(line.split(' '))
                    .env("OPENSSL_CONF", "tsa.cnf")
                    .current_dir(&folder)
                    .output()
                    .unwrap();
            }
            let body = std::fs::read(folder.join("reply")).unwrap();
            stream
                .write_all(
                    &[format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n", body.len()).as_bytes(), &body]
                        .concat(),
                )
                .unwrap();
        }
    });
    address
}

#[tokio::test]
async fn a_stamped_signature_outlives_its_certificate_and_a_bad_authority_stamps_nothing() {
    let mut trial = Trial::new();
    for (name, issuer) in [("good", " -CA ca.pem -CAkey ca.key"), ("stranger", "")] {
        let key =
            format!("-newkey gost2012_256 -pkeyopt paramset:A -nodes -keyout {name}.key -out {name}.pem");
        trial.openssl(&format!(
            "req -x509 {key} -subj /CN={name} -addext extendedKeyUsage=critical,timeStamping{issuer}"
        ));
    }
    trial.set(
        "[keys]",
        &format!("[time_stamps]\naddress = '{}'\nkeys = ['officer']\n[keys]", authority(&trial)),
    );
    trial.write("tsa", b"good");
    trial.start().await;
    let signer = &trial.signer;
    let (stamped, plain) =
        (signer.sign_cms("officer", TEXT).await.unwrap(), signer.sign_cms("system", TEXT).await.unwrap());
    trial.write("stamped.sig", &stamped);
    trial.write("plain.sig", &plain);
    trial
        .openssl("cms -verify -binary -inform DER -in stamped.sig -content text -CAfile ca.pem -purpose any");
    assert!(trial.good("stamp --config signer.toml text stamped.sig").contains("by CN=good"));
    assert!(trial.bad("stamp --config signer.toml text plain.sig").contains("no time stamp"));
    trial.openssl("ts -reply -in reply -token_out -out token");
    assert!(trial.bad("stamp --config signer.toml text token").contains("other content"));

    let later = Some(jiff::Timestamp::now().as_second() + 50 * 365 * 86_400);
    let verified =
        async |signature: &[u8]| signer.verify_cms_from(TEXT, TEXT.len() as u64, signature, later).await;
    verified(&stamped).await.unwrap();
    assert_eq!(reason(verified(&plain).await), Reason::Expired);
    let mut forged = stamped.clone();
    *forged.last_mut().unwrap() ^= 1;
    assert_eq!(reason(verified(&forged).await), Reason::Expired, "a damaged stamp proves nothing");

    trial.good("stamp --config signer.toml");
    for (name, cause) in
        [(Some(""), "another request"), (Some("stranger"), "untrusted"), (None, "no time stamp from")]
    {
        name.map_or_else(
            || std::fs::remove_file(trial.path("tsa")).unwrap(),
            |name| trial.write("tsa", name.as_bytes()),
        );
        assert!(trial.bad("stamp --config signer.toml").contains(cause), "{cause}");
        assert!(
            signer.sign_cms("officer", TEXT).await.unwrap_err().to_string().contains("no time stamp from")
        );
    }
    assert!(signer.status().await.unwrap().problems.iter().any(|one| one.text.contains("no time stamp")));
    signer.sign_cms("system", TEXT).await.unwrap();
    let short = okno_signing::forms::without_stamps(&stamped).unwrap();
    assert!(short.len() + 500 < stamped.len() && signer.verify_cms(TEXT, &short).await.is_ok());

    // A list from after the certificate's expiry says nothing of it, unless it keeps expired entries.
    trial.write("index", b"");
    trial.write("ca.cnf", b"[ca]\ndefault_ca = a\n[a]\ndatabase = index\ndefault_md = md_gost12_256\n[kept]\n2.5.29.60 = ASN1:GENTIME:20200101000000Z\n");
    for (option, is_kept) in [("", false), (" -crlexts kept", true)] {
        trial.openssl(&format!("ca -config ca.cnf -gencrl -cert ca.pem -keyfile ca.key -crl_lastupdate 20600101000000Z -crl_nextupdate 21600101000000Z -out crl.pem{option}"));
        trial.start().await;
        let late = trial.signer.verify_cms_from(TEXT, TEXT.len() as u64, &stamped, later).await;
        assert_eq!(late.err().and_then(|error| error.reason()), (!is_kept).then_some(Reason::Expired));
        assert_eq!(trial.signer.verify_cms(TEXT, &stamped).await.unwrap().revocation_checked, is_kept);
    }
}
