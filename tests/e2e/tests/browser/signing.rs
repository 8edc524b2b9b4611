//! Tests signing in the browser, with a stub of the CryptoPro plug-in and with an uploaded signature file.

use super::{
    home,
    scans::{choose, sample},
};
use base64::{Engine, prelude::BASE64_STANDARD};
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{
    accounts,
    browser::Browser,
    cluster::Cluster,
    people, queue,
    rig::{self, Rig},
    signer::{OFFICER_SNILS, sign},
};
use serde_json::json;

const ADMIN: &str = "berezina";
const PLUG_IN: &str = "[data-plug-in]";

const EXTENSION_ALONE: &str = r"
    window.cpcsp_chrome_nmcades = { check_chrome_plugin() { window.checked = true; } };
    addEventListener('message', ({ data }) => { if (data === 'cadesplugin_echo_request') postMessage('cadesplugin_loaded', '*'); });
";

/// A stub of the script that the extension injects. Its objects are as strict as the real ones: properties
/// are promises, set through `propset_`. It does not sign; it stores the request in `asked` for the test to
/// answer.
const PLUG_IN_STUB: &str = r"
    const object = (properties, methods = {}) => {
        for (const name of Object.keys(properties)) {
            Object.defineProperty(methods, name, { get: async () => properties[name] });
            methods[`propset_${name}`] = async (value) => { properties[name] = value; };
        }
        return methods;
    };
    const certificate = (Thumbprint, SubjectName, ValidToDate, Value = '1.2.643.7.1.1.1.1') => object({ Thumbprint, SubjectName, ValidToDate }, {
        HasPrivateKey: async () => true,
        Export: async () => window.exported,
        PublicKey: async () => object({ Algorithm: object({ Value }) }),
    });
    const all = [
        certificate('colleague', 'CN=МФЦ, SN=Примеров, G=Борис Петрович', '2099-01-01T12:00:00.000Z'),
        certificate('expired', 'CN=Образцова', '2020-01-01T12:00:00.000Z'),
        certificate('rsa', 'CN=localhost', '2099-01-01T12:00:00.000Z', '1.2.840.113549.1.1.1'),
        certificate('officer', 'CN=Образцова Анна Ивановна, O=МФЦ', '2099-01-01T12:00:00.000Z'),
    ];
    const makers = {
        'CAdESCOM.About': () => object({}),
        'CAdESCOM.Store': () => object({ Certificates: null }, { Close: async () => {}, async Open(location) {
            // The officer's certificate is only on a token, and the colleague's is also installed.
            const held = location === 100 ? [all[0], all[3]] : all.slice(0, 3);
            await this.propset_Certificates(object({ Count: held.length }, { Item: async (place) => held[place - 1] }));
        } }),
        'CAdESCOM.CPSigner': () => object({ Certificate: null }),
        'CAdESCOM.HashedData': () => object({ Algorithm: 0, DataEncoding: 0 }, { bytes: '', async Hash(piece) {
            if (await this.Algorithm !== 101 || await this.DataEncoding !== 1) throw { message: 'another digest' };
            this.bytes += atob(piece);
        } }),
        'CAdESCOM.RawSignature': () => object({}, { SignHash: (hashed) => new Promise((answer) => { window.asked = { content: btoa(hashed.bytes), answer }; }) }),
        'CAdESCOM.CadesSignedData': () => object({}, { async SignHash(hashed, signer, kind) {
            if (kind !== 1) throw { message: 'no address of a time-stamp service' };
            const holder = await (await signer.Certificate).Thumbprint;
            return new Promise((answer, refuse) => { window.asked = { holder, content: btoa(hashed.bytes), answer, refuse }; });
        } }),
    };
    const plugin = { CreateObjectAsync: async (name) => makers[name]() };
    window.cpcsp_chrome_nmcades = { check_chrome_plugin(loaded, failed) {
        cadesplugin.async_spawn(function* (given) {
            const found = yield Promise.resolve(plugin);
            yield found.CreateObjectAsync('CAdESCOM.About');
            cadesplugin.set(found);
            given[0]();
        }, loaded, failed);
    } };
    addEventListener('message', ({ data }) => { if (data === 'cadesplugin_echo_request') postMessage('cadesplugin_loaded', '*'); });
";

/// Checks the page's accessibility and saves a screenshot if `OKNO_SHOTS` names a folder.
async fn check_page(browser: &Browser, name: &str) {
    browser.is_accessible().await;
    if let Some(folder) = std::env::var_os("OKNO_SHOTS") {
        let picture = browser.client.screenshot().await.expect("a picture");
        std::fs::write(std::path::Path::new(&folder).join(format!("signing-{name}.png")), picture)
            .expect("written");
    }
}

/// Presses the plug-in's button with this certificate chosen, and waits until it is asked to sign.
async fn start_signing(browser: &Browser, holder: &str) {
    browser.click(&format!(".which option[value={holder}]")).await;
    browser.click(PLUG_IN).await;
    browser.until("a call of the plug-in", "return !!window.asked", Vec::new()).await;
}

/// Signs what the plug-in was given, with the certificate that it was given.
async fn answer(browser: &Browser, rig: &Rig) {
    let asked = browser
        .client
        .execute("return [asked.holder, asked.content]", Vec::new())
        .await
        .expect("it was asked");
    let [holder, content]: [String; 2] = serde_json::from_value(asked).expect("two texts");
    let signature =
        BASE64_STANDARD.encode(sign(rig, &holder, &BASE64_STANDARD.decode(content).expect("base64")).await);
    let script = r"asked.answer(arguments[0].replace(/.{64}/g, '$&\r\n')); window.asked = null";
    browser.client.execute(script, vec![json!(signature)]).await.expect("answered");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_officer_signs_by_the_plug_in_and_by_a_file() {
    let mut cluster = Cluster::prepare(1);
    cluster.set("web", "second_factor", Vec::<String>::new());
    let mut rig = Rig::prepare(&cluster, &[]).await;
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    accounts::open(&cluster, people::OFFICER).await;
    queue::wait_level(&cluster).await;
    accounts::hire(&cluster, ADMIN, "Березина Анна Примеровна", "administrator").await;
    let (home, browser) = (home(&cluster, 1), Browser::open().await);
    browser.sign_in(&home, ADMIN).await;
    browser.go(&format!("{home}/admin/people/one?id={}", people::OFFICER)).await;
    browser.fill("snils", "112-233-445 59").await;
    browser.press("Сохранить СНИЛС").await;
    browser.see("#trouble", "проверьте номер").await;
    browser.fill("snils", OFFICER_SNILS).await;
    browser.press("Сохранить СНИЛС").await;
    browser.see(".note.good", "СНИЛС").await;
    check_page(&browser, "person").await;

    let desk = cluster.officer();
    let case = desk.open(1).await.expect("a case");
    let document = desk.add(&case, "0000 000001").await.expect("a document");
    browser.sign_in(&home, people::OFFICER).await;
    browser.go(&format!("{home}/cases/{case}/scans/{document}")).await;
    choose(&browser, "#add", &[sample("page.jpg")]).await;
    browser.click(PLUG_IN).await;
    browser.see("#trouble", "не установлен").await;

    // The extension alone answers the page, but never calls back from its check of the native plug-in.
    browser.client.execute(EXTENSION_ALONE, Vec::new()).await.expect("the stand-in");
    browser.click(PLUG_IN).await;
    let reported = "return window.checked && !document.querySelector('[data-plug-in][aria-busy]')";
    browser.until("the end of the wait for the plug-in", reported, Vec::new()).await;
    browser.see("#trouble", "не установлен").await;

    browser.client.execute(PLUG_IN_STUB, Vec::new()).await.expect("the stand-in");
    browser.click(PLUG_IN).await;
    browser.see(".which", "Выберите сертификат").await;
    let offered = browser
        .client
        .execute("return [...document.querySelectorAll('.which option')].map((one) => one.text)", Vec::new())
        .await;
    assert_eq!(
        offered.expect("options"),
        json!(["Примеров Борис Петрович, до 01.01.2099", "Образцова Анна Ивановна, до 01.01.2099"])
    );
    start_signing(&browser, "officer").await;
    browser
        .client
        .execute(
            "asked.refuse({ message: 'Действие отменено пользователем' }); window.asked = null",
            Vec::new(),
        )
        .await
        .expect("cancelled");
    browser.see("#trouble", "КриптоПро сообщает: Действие отменено").await;
    start_signing(&browser, "colleague").await;
    answer(&browser, &rig).await;
    browser.see("#trouble", "подпись другого человека").await;
    check_page(&browser, "refused").await;
    start_signing(&browser, "officer").await;
    answer(&browser, &rig).await;
    browser.see("#scan-whole .note.good", "подпись верна Образцова Анна Ивановна").await;

    // Sign a decision with the plug-in.
    desk.step(&case, Step::Accept(proto::AcceptStep {})).await.expect("accepted");
    let request = proto::RequestInteragencyStep {
        authority: "rosreestr".into(),
        subject: "<b>Выписка</b>".into(),
        ..Default::default()
    };
    desk.step(&case, Step::RequestInteragency(request)).await.expect("asked");
    browser.press("Готово: к делу").await;
    browser.tab("Бланки").await;
    browser.click("main [href$='/signatures']").await;
    browser.click("#signable [href$='/decision/1']").await;
    browser.see("#statement", "Решение № 1: Документы приняты").await;
    check_page(&browser, "statement").await;
    browser.click(PLUG_IN).await;
    start_signing(&browser, "officer").await;
    answer(&browser, &rig).await;
    browser.see(".note.good", "Подпись проверена и сохранена").await;
    browser.see_not("#signable [href$='/decision/1']").await;

    // Sign a request with a file while the signer is down.
    browser.click("#signable [href$='/request/1']").await;
    browser.see("#statement", "<b>Выписка</b>").await;
    let text = browser
        .client
        .execute(
            "return decodeURIComponent(document.querySelector('#to-sign').href.split(',')[1])",
            Vec::new(),
        )
        .await;
    let text = text.expect("the file to sign");
    std::fs::write(
        rig.keys.join("запрос.sig"),
        sign(&rig, "officer", text.as_str().expect("a text").as_bytes()).await,
    )
    .expect("written");
    rig.kill_signer();
    choose(&browser, "#sign [type=file]", &[rig.keys.join("запрос.sig")]).await;
    browser.press("Приложить подпись").await;
    browser.see(".note", "проверить её сейчас нельзя").await;
    let again = "#signatures tr:has(.unchecked) button";
    browser.click(again).await;
    browser.see("#trouble", "Проверка подписей сейчас не работает").await;
    check_page(&browser, "away").await;
    rig.start_signer().await;
    browser.click(again).await;
    browser.see(".note.good", "Проверено заново: подпись верна").await;
    browser.see_not("main .unchecked").await;
    check_page(&browser, "list").await;

    // A request that is signed before it leaves.
    rig::install(&cluster).await;
    browser.go(&format!("{home}/cases/{case}/ask/gmp.charges-by-uin/1")).await;
    browser.client.execute(PLUG_IN_STUB, Vec::new()).await.expect("the stand-in");
    // The field's validation result arrives late, and must not move the buttons under the pointer.
    let buttons =
        "return Math.round(document.querySelector('#ask .onward').getBoundingClientRect().top + scrollY)";
    let before = browser.client.execute(buttons, Vec::new()).await.expect("a position");
    browser.fill("f.uin", "1881 0000 0000 0000 0001").await;
    browser.see("#ask .right", "формат верный").await;
    assert_eq!(browser.client.execute(buttons, Vec::new()).await.expect("a position"), before);
    browser.press("Подписать и отправить").await;
    browser.see("#statement", "УИН: 18810000000000000001").await;
    check_page(&browser, "unsent").await;
    browser.click(PLUG_IN).await;
    start_signing(&browser, "officer").await;
    answer(&browser, &rig).await;
    browser.click("#question [href$='/signatures']").await;
    browser.see("#signatures", "Запрос № 2: Начисление по УИН").await;
}

/// Returns an officer's browser on a cluster with the state's systems.
async fn at_the_desk() -> (Cluster, Rig, Browser, String) {
    let (cluster, rig) = Rig::start(1).await;
    let (browser, home) = (Browser::open().await, super::home(&cluster, 1));
    okno_e2e::accounts::open(&cluster, okno_e2e::people::OFFICER).await;
    browser.sign_in(&home, okno_e2e::people::OFFICER).await;
    (cluster, rig, browser, home)
}

/// Loads the plug-in, and has it sign with this holder's certificate.
async fn ask_plug_in(browser: &Browser, holder: &str) {
    browser.see(PLUG_IN, "").await;
    browser.client.execute(PLUG_IN_STUB, Vec::new()).await.expect("the stub");
    browser.click(PLUG_IN).await;
    start_signing(browser, holder).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_for_incomes_leaves_only_with_its_officials_own_xml_signature() {
    let (cluster, rig, b, home) = at_the_desk().await;
    let own = okno_client::v1::PutSignatoryRequest {
        person_id: okno_e2e::people::OFFICER.into(),
        snils: OFFICER_SNILS.into(),
        ..Default::default()
    };
    cluster.admin().call(own).await.unwrap();
    let case = okno_e2e::channel::accepted_case(&cluster.officer(), 1).await.unwrap();
    let request = okno_client::v1::KindRequest {
        kind: "incomes.by-agents".into(),
        values: [("year".into(), "2025".into())].into(),
        ..Default::default()
    };
    cluster
        .officer()
        .call(okno_client::v1::AskKindsRequest {
            case_id: case.clone(),
            requests: vec![request],
            ..Default::default()
        })
        .await
        .unwrap();
    let signer = okno_signing::Signer::new(rig.socket());
    for (holder, words) in [("colleague", "Подпись не принята"), ("officer", "1000.50 руб.")]
    {
        b.go(&format!("{home}/cases/{case}/answers/1")).await;
        b.see(PLUG_IN, "").await;
        b.is_accessible().await;
        ask_plug_in(&b, holder).await;
        assert!(rig.received().await.is_empty());
        let content = b.client.execute("return asked.content", Vec::new()).await.unwrap();
        let mut raw = signer
            .sign_raw(holder, &BASE64_STANDARD.decode(content.as_str().unwrap()).unwrap())
            .await
            .unwrap();
        raw.reverse();
        let given = vec![
            json!(BASE64_STANDARD.encode(signer.certificate(holder).await.unwrap())),
            json!(hex::encode_upper(raw)),
        ];
        b.client
            .execute("window.exported = arguments[0]; asked.answer(arguments[1]); window.asked = null", given)
            .await
            .unwrap();
        b.see("main", words).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_applicants_certificate_identifies_fills_and_signs_and_a_power_of_attorney_is_read() {
    let (cluster, rig, b, home) = at_the_desk().await;
    let file = |name: &str, bytes: &[u8]| {
        std::fs::write(cluster.scratch().join(name), bytes).unwrap();
        [cluster.scratch().join(name)]
    };
    b.go(&format!("{home}/reception")).await;
    super::reception::find_service(&b, "выписка из ЕГРН", okno_e2e::people::SERVICE).await;
    b.click("#by-certificate").await;
    b.see("#statement", "Одноразовый код").await;
    b.is_accessible().await;
    // A signature of an earlier text proves nothing.
    let (page, earlier) = (format!("{home}{}", b.path().await), b.text("#statement").await);
    b.go(&page).await;
    super::scans::choose(
        &b,
        "#certificate",
        &file("old.sig", &sign(&rig, "colleague", earlier.as_bytes()).await),
    )
    .await;
    b.click("#sign [type=submit]").await;
    b.see("main", "Подпись не принята").await;
    b.go(&page).await;
    ask_plug_in(&b, "colleague").await;
    answer(&b, &rig).await;
    b.see("#applicant", "").await;
    assert_eq!(
        [
            b.value("last_name").await,
            b.value("middle_name").await,
            b.value("snils").await.replace(['-', ' '], "")
        ],
        ["Примеров", "Петрович", "12345678964"]
    );

    let today = okno_e2e::calendars::day(0);
    let xml = format!(
        r#"<Доверенность xmlns="urn://x-artefacts/EMCHD_1"><Документ><Довер><СвДов НомДовер="7-7" ДатаВыдДовер="{}" СрокДейст="2099-01-01"/>
        <СвДоверит><Доверит><ФЛДовер СНИЛС="123-456-789 64"><СведФЛ><ФИО Фамилия="Примеров" Имя="Борис"/></СведФЛ></ФЛДовер></Доверит></СвДоверит>
        <СвУпПред><Пред><СведФизЛ СНИЛС="112-233-445 95"><СведФЛ><ФИО Фамилия="Образцова" Имя="Анна"/></СведФЛ></СведФизЛ></Пред></СвУпПред>
        <СвПолн ПрСовмПолн="1"><ТекстПолн>Подавать заявления</ТекстПолн></СвПолн></Довер></Документ></Доверенность>"#,
        today.yesterday().unwrap()
    );
    for (holder, xml, words) in [
        ("officer", xml.clone(), "подписал не доверитель"),
        (
            "colleague",
            xml.replace("Примеров", "Вымыслов"),
            "«Вымыслов Борис», а подпись поставил(а) «Примеров Борис Петрович»",
        ),
        ("colleague", xml.replace("Подавать", "Подавать<!-- -->"), "№ 7-7"),
    ] {
        b.go(&page).await;
        super::scans::choose(&b, "#power", &file("power.xml", xml.as_bytes())).await;
        super::scans::choose(
            &b,
            "#power_signature",
            &file("power.sig", &sign(&rig, holder, xml.as_bytes()).await),
        )
        .await;
        b.click("#attorney button.second").await;
        b.see("main", words).await;
    }
    b.see("#powers", "Подавать заявления").await;
    b.click("main a.button").await;
    b.see("[name=rep_last_name]", "").await;
    assert_eq!([b.value("rep_last_name").await, b.value("rep_poa_number").await], ["Образцова", "7-7"]);

    let applicant = format!("{home}{}", b.path().await);
    b.go(&applicant.replace("/applicant", "/documents")).await;
    assert_eq!(b.value("own.0.name").await, "Машиночитаемая доверенность");
    b.go(&applicant).await;

    for (name, is_misplaced) in [("Чужая", true), ("Образцова", false)] {
        b.fill("rep_last_name", name).await;
        b.fill("rep_poa_valid_until", if is_misplaced { "" } else { "никогда" }).await;
        b.click("#applicant [data-next]").await;
        b.see(
            if is_misplaced {
                "[name=rep_poa_certified_by][aria-invalid=true]"
            } else {
                "[name=rep_poa_valid_until][aria-invalid=true]"
            },
            "",
        )
        .await;
        assert_eq!(b.text("main").await.contains("выдана другому человеку"), is_misplaced);
    }

    b.go(&applicant).await;

    // The passport of the visitor does not become the principal's.
    for (field, value) in [("snils", ""), ("last_name", ""), ("first_name", ""), ("document", "0000 000077")]
    {
        b.fill(field, value).await;
    }
    b.click("#by-certificate").await;
    b.see("#statement", "Одноразовый код").await;
    super::scans::choose(&b, "#power", &file("power.xml", xml.as_bytes())).await;
    super::scans::choose(
        &b,
        "#power_signature",
        &file("power.sig", &sign(&rig, "colleague", xml.as_bytes()).await),
    )
    .await;
    b.click("#attorney button.second").await;
    b.see("main", "могут относиться к другому человеку").await;

    let (officer, mut open) = (cluster.officer(), okno_e2e::desk::open(okno_e2e::people::QUIET_OFFICE, 1));
    let person = okno_client::v1::Person { snils: "12345678964".into(), ..okno_e2e::people::person(1) };
    open.applicants[0].kind = Some(okno_client::v1::applicant::Kind::Person(person));
    let case_id = officer.call(open).await.unwrap().case_id;
    let document = officer.add(&case_id, "1").await.unwrap();
    let id = officer.client.upload_file(okno_e2e::people::QUIET_OFFICE, "a.xml", b"<a/>").await.unwrap().id;
    let files = vec![okno_client::v1::NamedFile { id, name: "заявление.xml".into() }];
    officer
        .call(okno_client::v1::AddScanRequest { meta: None, case_id: case_id.clone(), document, files })
        .await
        .unwrap();
    for (holder, words) in
        [("officer", "не совпадает со СНИЛС"), ("colleague", "Подпись проверена и сохранена")]
    {
        b.go(&format!("{home}/cases/{case_id}/signatures")).await;
        b.click("#by-party a").await;
        ask_plug_in(&b, holder).await;
        answer(&b, &rig).await;
        b.see("main", words).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_employee_is_not_taken_for_the_head_and_an_expired_passport_is_named() {
    let (_cluster, rig, b, home) = at_the_desk().await;
    b.go(&format!("{home}/reception")).await;
    super::reception::find_service(&b, "выписка из ЕГРН", okno_e2e::people::SERVICE).await;
    for (field, value) in [("last_name", "Образцова"), ("first_name", "Анна"), ("phone", "1")] {
        b.fill(field, value).await;
    }
    b.click("#applicant [data-next]").await;
    b.see("[aria-invalid=true]", "").await;
    b.click("#by-certificate").await;
    b.see("#statement", "Одноразовый код").await;
    std::fs::write(rig.keys.join("text"), b.text("#statement").await).unwrap();
    for line in [
        "req -engine gost -x509 -utf8 -key officer.key -CA ca.pem -CAkey ca.key -out courier.pem \
         -subj /SN=Образцова/GN=Анна/SNILS=11223344595/O=Пример/title=Курьер/INN=009900000024",
        "cms -engine gost -sign -binary -in text -signer courier.pem -inkey officer.key -outform DER -out text.sig",
    ] {
        let made = std::process::Command::new("openssl")
            .args(line.split(' '))
            .current_dir(&rig.keys)
            .output()
            .unwrap();
        assert!(made.status.success(), "{made:?}");
    }
    super::scans::choose(&b, "#certificate", &[rig.keys.join("text.sig")]).await;
    b.click("#sign [type=submit]").await;
    b.see("#signer", "Пример, Курьер").await;
    b.is_accessible().await;
    b.click("#capacity [value=representative]").await;
    b.see("[name=rep_last_name]", "").await;
    assert_eq!(
        [b.value("organisation").await, b.value("last_name").await, b.value("rep_last_name").await],
        ["Пример", "", "Образцова"]
    );
    b.fill("rep_document", &include_str!("../../../inputs/t6-expired-passport.txt").replace('\n', "")).await;
    b.see("main", "истёк 01.01.2020").await;
}
