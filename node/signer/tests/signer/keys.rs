//! Keys behind a command, and on a SoftHSM token. SoftHSM has no GOST 2012, so it cannot make the signature itself.

use super::*;

#[tokio::test]
async fn a_command_signs_in_either_byte_order_and_one_that_fails_at_first_is_not_run_again() {
    let mut trial = Trial::new();
    let sign = format!("openssl pkeyutl -engine gost -sign -inkey {}", trial.path("officer.key").display());
    let reverse = "python3 -c 'import sys; sys.stdout.buffer.write(sys.stdin.buffer.read()[::-1])'";
    let key = |name: &str, line: &str, holder: &str| {
        format!("{name} = {{ command = ['sh', '-c', {line:?}], certificate = '{holder}.pem' }}\n")
    };
    let keys = [
        key("outside", &sign, "officer"),
        key("reversed", &format!("{sign} | {reverse}"), "officer"),
        key("stranger", &sign, "colleague"),
        key(
            "hashing",
            &format!(
                "openssl dgst -engine gost -md_gost12_256 -sign {} -out {{signature}} {{content}}; echo done",
                trial.path("officer.key").display()
            ),
            "officer",
        ),
        key("unsteady", &format!("[ ! -e {} ] && {sign}", trial.path("away").display()), "officer"),
        key(
            "hanging",
            &format!("[ ! -e {} ] || sleep 200; {sign}", trial.path("hangs").display()),
            "officer",
        ),
        key("locked", &format!("echo tried >> {}; exit 1", trial.path("tries").display()), "officer"),
    ];
    trial.set("[keys]\n", &format!("[keys]\n{}", keys.concat()));
    trial.start().await;
    let signer = Signer::new(trial.path("signer.sock"));
    trial.write("content", b"text");
    // A key that is away while a new list arrives works again afterwards.
    let before = signer.status().await.unwrap().revision;
    trial.write("away", b"");
    trial.good("trial --dir . --revoke smev-next");
    until(async || signer.status().await.is_ok_and(|status| status.revision != before)).await;
    std::fs::remove_file(trial.path("away")).unwrap();
    for name in ["outside", "reversed", "hashing", "unsteady"] {
        trial.write("made.sig", &signer.sign_cms(name, b"text").await.unwrap());
        trial.openssl(
            "cms -verify -binary -inform DER -in made.sig -content content -CAfile ca.pem -purpose any",
        );
    }
    for (name, words) in [
        ("stranger", "does not fit the certificate"),
        ("locked", "restart the signer"),
        ("locked", "restart the signer"),
    ] {
        assert!(signer.sign_raw(name, b"text").await.unwrap_err().to_string().contains(words), "{name}");
    }
    assert_eq!(trial.read("tries"), b"tried\n");
    assert_eq!(signer.status().await.unwrap().problems.iter().filter(|problem| problem.urgent).count(), 3);
    trial.write("hangs", b"");
    signer.sign_raw("hanging", b"text").await.unwrap_err();
    until(async || {
        signer
            .status()
            .await
            .is_ok_and(|status| status.problems.iter().any(|one| one.text.contains("has not ended within")))
    })
    .await;
}

#[test]
fn a_token_is_opened_with_its_pin_and_a_wrong_pin_is_tried_once() {
    let trial = Trial::new();
    std::fs::create_dir(trial.path("tokens")).unwrap();
    trial
        .write("hsm.conf", format!("directories.tokendir = {}\n", trial.path("tokens").display()).as_bytes());
    let run = |program: &str, line: &str| {
        trial.run(Command::new(program).env("SOFTHSM2_CONF", trial.path("hsm.conf")), line)
    };
    trial.openssl("genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out ec.key");
    for line in [
        "--init-token --free --label mfc --so-pin 0000 --pin 1234",
        "--import ec.key --token mfc --label system --id 01 --pin 1234",
    ] {
        assert!(run("softhsm2-util", line).0, "{line}");
    }
    let key = |name: &str, token: &str, label: &str| {
        let module = "/usr/lib/softhsm/libsofthsm2.so";
        format!(
            "{name} = {{ certificate = 'system.pem', pkcs11 = {{ module = '{module}', token = '{token}', label = '{label}', pin_file = 'pin' }} }}\n"
        )
    };
    trial.set(
        "[keys]\n",
        &format!(
            "[keys]\n{}{}{}",
            key("a", "mfc", "system") + &key("d", "mfc", "").replace("label = ''", "id = '01'"),
            key("b", "mfc", "other"),
            key("c", "absent", "system")
        ),
    );
    trial.write("pin", b"1234");
    assert!(
        run("chmod", "644 pin").0
            && run(env!("CARGO_BIN_EXE_okno-signer"), "--config signer.toml --check").1.contains("chmod 600")
    );
    assert!(run("chmod", "600 pin").0);
    let check = |pin: &str| {
        trial.write("pin", pin.as_bytes());
        let (passed, text) = run(env!("CARGO_BIN_EXE_okno-signer"), "--config signer.toml --check");
        assert!(!passed && text.contains("there is no token `absent`"), "{text}");
        text
    };
    assert_eq!(check("4321").matches("the PIN is wrong, and is not tried again").count(), 3);
    let text = check("1234\r\n");
    assert!(
        text.contains("key `a`: the token does not sign by GOST")
            && text.contains("key `d`: the token does not sign by GOST")
            && text.contains("0 private keys with the label `other`"),
        "{text}"
    );
}
