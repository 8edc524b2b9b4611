//! Tests data kinds with the shipped modules: how requests are proposed, prefilled, validated and sent (R-C5,
//! R-I4, R-I7).

use crate::entities::world::{World, origin};
use okno_domain::{
    case::{
        Case, Command, DocumentForm, Opening, Reply, State, Step,
        fill::{self, FillContext},
        kinds::KindsRequest,
    },
    catalogue::{self, Problem, SendOrder, SourceFile},
    channel,
    entity::Refusal,
    kinds, level,
    module_file::{self, Contents},
    people::{
        Applicant, AuthorisedRepresentative, IdentityDocument, LegalEntity, Person, PersonName,
        PowerOfAttorney, SoleTrader,
    },
};
use serde_json::{Value, json};
use std::collections::BTreeMap;

const MODULES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../ops/modules");
const UIN: &str = "18810000000000000001";

fn read(text: &str) -> Result<Contents, Vec<Problem>> {
    module_file::read_all(&SourceFile::new("module.toml", text))
}

fn module(code: &str, rest: &str) -> String {
    format!(
        "format = 1\n[module]\ncode = '{code}'\ntitle = {{ ru = 'М', en = 'M' }}\nchannel = 'smev'\n{rest}"
    )
}

fn kind(code: &str, rest: &str) -> String {
    format!("[[kind]]\ncode = '{code}'\ntitle = {{ ru = 'Вид', en = 'Kind' }}\n{rest}\n")
}

fn name() -> PersonName {
    PersonName {
        last_name: "Образцов".into(), first_name: "Пётр".into(), middle_name: String::new()
    }
}

fn person() -> Applicant {
    let (kind, series, number) = ("passport".into(), "00 01".into(), "000002".into());
    Applicant::Person(Person {
        name: name(),
        snils: "112-233-445 95".into(),
        inn: "500100732259".into(),
        identity: Some(IdentityDocument { kind, series, number, ..Default::default() }),
        ..Default::default()
    })
}

fn company() -> Applicant {
    Applicant::LegalEntity(LegalEntity {
        name: "ООО «Образец»".into(),
        inn: "9900000017".into(),
        kpp: "990001001".into(),
        ogrn: "1159900000028".into(),
        head: name(),
        ..Default::default()
    })
}

/// A test fixture with a draft case, on 2 March 2026.
struct Scene {
    world: World,
    id: String,
    answers: BTreeMap<String, String>,
}

impl Scene {
    fn of(service: &str, applicants: impl IntoIterator<Item = Applicant>) -> Self {
        let mut world = World::with_office();
        world.level = level::STATE;
        let (id, opened) = world.open(&Opening::new("tikhaya", service, applicants).into());
        opened.unwrap();
        let mut scene = Self { world, id, answers: BTreeMap::new() };
        let folders = std::fs::read_dir(MODULES).unwrap().map(|entry| entry.unwrap().path());
        for path in folders.map(|path| if path.is_dir() { path.join("module.toml") } else { path }) {
            if path.extension().is_some_and(|ending| ending == "toml") {
                scene.install(&std::fs::read_to_string(path).unwrap()).unwrap();
            }
        }
        scene
    }

    fn install(&mut self, text: &str) -> Result<(), Refusal> {
        let Contents { channel, kinds, .. } = read(text).unwrap();
        self.world.origin = origin("admin", "root", "");
        if let Some(own) = channel {
            self.world
                .channel(&own.code, &channel::Command::Configure { settings: Box::new(own.settings) })?;
        }
        kinds.map_or(Ok(()), |kinds| self.world.load(catalogue::Command::LoadKinds(kinds)))
    }

    fn case(&self) -> &Case {
        &self.world.cases[&self.id].state
    }

    fn filling(&self) -> FillContext<'_> {
        let World { now_ms, catalogue, directory, .. } = &self.world;
        let (case, directory) = (self.case(), &directory.state);
        FillContext {
            case,
            case_id: &self.id,
            applicant: 0,
            officer: "anna",
            officer_snils: "12345678964",
            now_ms: *now_ms,
            catalogue,
            directory,
            answers: &self.answers,
        }
    }

    fn needed(&self) -> Vec<(&str, usize)> {
        let needed = self.filling().offers().into_iter().filter(|offer| offer.reason.is_some());
        needed.map(|offer| (offer.kind.code.as_str(), offer.applicant)).collect()
    }

    fn request(&self, code: &str, typed: &[(&str, &str)]) -> Result<kinds::Request, kinds::FieldErrors> {
        let typed: BTreeMap<_, _> =
            typed.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
        self.world.catalogue.data_kind(code).unwrap().1.request(&typed, &self.filling())
    }

    /// Returns a request's body or, if it is invalid, `field: message` for each error.
    fn sent(&self, code: &str, typed: &[(&str, &str)]) -> Value {
        match self.request(code, typed) {
            Ok(request) => {
                serde_json::from_slice(&self.world.catalogue.data_kind(code).unwrap().1.body(&request).body.0)
                    .unwrap()
            }
            Err(faults) => faults.0.iter().map(|(name, _, fault)| format!("{name}: {}", fault.ru)).collect(),
        }
    }

    fn give(&mut self, command: &Command) -> Result<Reply, Refusal> {
        self.world.origin = origin("operator", "anna", "");
        self.world.case(&self.id, command)
    }

    fn ask(&mut self, requests: &[(&str, &[(&str, &str)])], order: SendOrder) -> Result<Reply, Refusal> {
        let bodies = requests.iter().map(|(code, typed)| {
            self.world
                .catalogue
                .data_kind(code)
                .unwrap()
                .1
                .body(&self.request(code, typed).unwrap_or_default())
        });
        let kinds = requests.iter().map(|(code, _)| (*code).to_owned()).collect();
        self.give(&Command::AskKinds(Box::new(KindsRequest { kinds, bodies: bodies.collect(), order })))
    }

    fn bring(&mut self, kind: &str) {
        let (kind, reference, note) = (kind.into(), String::new(), String::new());
        self.give(&Command::AddDocument {
            kind,
            form: DocumentForm::Original,
            sheets: 1,
            reference,
            note,
            handling: Default::default(),
        })
        .unwrap();
    }
}

#[test]
fn proposed_requests_depend_on_service_applicant_and_documents() {
    let mut scene = Scene::of("paper", [person(), company()]);
    assert_eq!(
        scene.needed(),
        [("fns.egrul", 1), ("gmp.payments-by-payer", 0), ("gmp.payments-by-payer", 1)]
    );
    let offers = scene.filling().offers();
    let of = |code: &str| offers.iter().filter(|offer| offer.kind.code == code).count();
    // A kind without applicant data is offered once, a company is offered no ESIA account, and system-only
    // kinds are not offered.
    assert_eq!([of("gmp.charges-by-uin"), of("esia.register"), of("epgu.status")], [1, 1, 0]);
    assert!(fill::not_offered(scene.case(), scene.world.dated(), &offers).is_empty());
    scene.bring("fee");
    assert_eq!(scene.needed(), [("fns.egrul", 1)]);

    assert_eq!(Scene::of("in-person", [person()]).needed(), []);

    let mut bare = Scene::of("paper", [person()]);
    bare.install(&module("gmp", "")).unwrap();
    let by_hand = fill::not_offered(bare.case(), bare.world.dated(), &bare.filling().offers());
    assert_eq!(by_hand.iter().map(|paper| paper.code.as_str()).collect::<Vec<_>>(), ["fee"]);
}

#[test]
fn a_detail_is_proposed_for_the_applicant_who_lacks_it() {
    let Applicant::Person(known) = person() else { panic!("a person") };
    let lacking = Applicant::Person(Person { snils: String::new(), ..known });
    let mut scene = Scene::of("paper", [person(), lacking]);
    let rest = "[[kind.field]]\nname = 'n'\nlabel = { ru = 'Н', en = 'N' }\ntype = 'text'\nfill = 'applicant.snils, answers.snils'\n\
                [[kind.propose]]\ndocuments = ['applicant.snils', 'applicant.typo']\nreason = { ru = 'П', en = 'R' }";
    scene.install(&module("own", &kind("own.snils", rest))).unwrap();
    let needed: Vec<_> = scene.needed().into_iter().filter(|(code, _)| *code == "own.snils").collect();
    assert_eq!(needed, [("own.snils", 1)]);

    // A field takes the first of its sources that has a value.
    scene.answers.insert("snils".into(), "из заявления".into());
    let (_, own) = scene.world.catalogue.data_kind("own.snils").unwrap();
    let filled = |applicant| own.filled(&FillContext { applicant, ..scene.filling() })["n"].clone();
    assert!(filled(0).starts_with("112"));
    assert_eq!(filled(1), "из заявления");
}

#[test]
fn everyday_requests_are_prefilled_and_name_shipped_services() {
    let mut scene = Scene::of("paper", [person()]);
    assert_eq!(scene.sent("mvd.passport-validity", &[]), json!({ "series": "0001", "number": "000002" }));
    let answers = [("cadastral_number", "50:00:0000000:1"), ("kind", "room"), ("extract", "transfers")];
    scene.answers = answers.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let expected =
        json!({ "cadastral_number": "50:00:0000000:1", "object": "room", "extract": "extractRealtyList" });
    assert_eq!(scene.sent("egrn.extract", &[]), expected);

    let files = std::fs::read_dir(format!("{MODULES}/../catalogue/services")).unwrap();
    let shipped: String = files.map(|file| std::fs::read_to_string(file.unwrap().path()).unwrap()).collect();
    let proposals = scene.world.catalogue.data_kinds().flat_map(|(_, kind)| &kind.proposals);
    let services: Vec<_> = proposals.flat_map(|proposal| &proposal.scope.services).collect();
    assert!(!services.is_empty());
    for service in services {
        assert!(shipped.contains(&format!("[[service]]\ncode = \"{service}\"")), "{service}");
    }
}

#[test]
fn no_day_of_birth_is_invented_for_an_authority() {
    let Applicant::Person(known) = person() else { panic!("a person") };
    let born = Applicant::Person(Person { birth_date: "00.00.1950".parse().ok(), ..known });
    let scene = Scene::of("paper", [born]);
    for typed in [&[][..], &[("birth_date", "")], &[("birth_date", "1950")]] {
        let errors = scene.sent("esia.register", typed).to_string();
        assert!(errors.contains("birth_date: в дате 00.00.1950 нет дня или месяца"), "{errors}");
    }
}

#[test]
fn a_payer_is_queried_under_all_their_ids_at_once() {
    let payers = |applicant| Scene::of("paper", [applicant]).sent("gmp.charges-by-payer", &[]);
    let ids = ["1010000000000001000002", "1140000000011223344595", "1210000000500100732259"];
    assert_eq!(payers(person()), json!({ "payers": ids, "from": "2025-03-02", "to": "2026-03-02" }));
    assert_eq!(payers(company())["payers"], json!(["2009900000017990001001"]));
    let trader = SoleTrader {
        name: name(),
        inn: "500100732259".into(),
        ogrnip: "304500116000157".into(),
        ..Default::default()
    };
    assert_eq!(payers(Applicant::SoleTrader(trader))["payers"], json!(["4000000000500100732259", ids[2]]));
    let authority =
        PowerOfAttorney { number: "1".into(), issued_on: "2026-01-12".parse().ok(), ..Default::default() };
    let representative = AuthorisedRepresentative {
        name: name(),
        snils: "123-456-789 64".into(),
        identity: None,
        authority,
        contact: Default::default(),
        principal: Box::new(person()),
        basis: Default::default(),
        role: String::new(),
    };
    assert_eq!(payers(Applicant::AuthorisedRepresentative(representative))["payers"], json!(ids));

    let scene = Scene::of("paper", [person()]);
    let typed = |text| scene.sent("gmp.charges-by-payer", &[("payers", text)]);
    assert_eq!(
        typed("00 01 000002; снилс 112–233–445 95,500100732259, 1010000000000001000002")["payers"],
        json!(ids)
    );
    assert_eq!(typed("свидетельство IV-аб 123456")["payers"], json!(["102000000000IVАБ123456"]));
    for wrong in ["112-233-445 96", "ИНН 9900000017", "паспорт 123", ",", "5010000000000001000002"]
    {
        assert!(typed(wrong)[0].as_str().unwrap().starts_with("payers: "), "{wrong}");
    }
}

#[test]
fn typed_fields_are_normalized_and_typos_are_reported() {
    let scene = Scene::of("paper", [company()]);
    let uin = |text| scene.sent("gmp.charges-by-uin", &[("uin", text)]);
    assert_eq!(uin(" 1887 8260\u{a0}1000 0000 0046\r\n"), json!({ "uin": "18878260100000000046" }));
    assert_eq!(uin("18810000000000000002"), json!(["uin: в УИН опечатка: не сходится контрольное число"]));
    assert_eq!(uin("1881"), json!(["uin: в УИН 20 знаков или 25 цифр, а здесь 4"]));
    assert_eq!(uin(" "), json!(["uin: заполните это поле"]));
    assert_eq!(uin(&"1".repeat(3_000)), json!(["uin: не больше 2000 знаков, в одну строку"]));
    assert_eq!(
        scene.sent("gmp.charges-by-uin", &[("uin", UIN), ("page", "2")]),
        json!(["page: такого поля нет; есть uin"])
    );

    let days = |from, to| scene.sent("gmp.payments-by-payer", &[("from", from), ("to", to)]);
    assert_eq!(days("1.2.2026", "01022026")["to"], "2026-02-01");
    assert_eq!(days("2.2.2026", "1.2.2026"), json!(["to: не раньше, чем «С»"]));
    assert_eq!(days("30.02.2026", "1.3.2026"), json!(["from: нужна дата, например 25.12.2026"]));

    assert_eq!(scene.sent("fns.egrul", &[]), json!({ "ogrn": "1159900000028" }));
    assert_eq!(scene.sent("fns.egrul", &[("inn", "99 00 000017")]), json!({ "inn": "9900000017" }));
    assert_eq!(
        scene.sent("fns.egrul", &[("inn", "500100732259")]),
        json!(["inn: в ИНН должно быть 10 цифр"])
    );
    let both = [("inn", "9900000017"), ("ogrn", "1159900000028")];
    assert_eq!(scene.sent("fns.egrul", &both), json!(["inn: укажите что-то одно: ОГРН или ИНН"]));
    // A company's identifiers do not prefill a sole trader's request.
    assert_eq!(scene.sent("fns.egrip", &[]), json!(["ogrn: укажите что-то одно: ОГРНИП или ИНН"]));

    let scene = Scene::of("paper", [person()]);
    let account =
        scene.sent("esia.restore", &[("phone", "8 (900) 000-00-01"), ("operator_snils", "112-233-445 95")]);
    let expected = json!({
        "snils": "11223344595", "last_name": "Образцов", "first_name": "Пётр", "document": "passport", "series": "00 01",
        "number": "000002", "phone": "+79000000001", "operator_snils": "12345678964", "citizenship": "RUS",
        "mode": "mobile",
    });
    assert_eq!(account, expected, "the officer's own СНИЛС, whatever is typed");
    let kind = scene.world.catalogue.data_kind("esia.restore").unwrap().1;
    let first = || scene.request("esia.restore", &[("phone", "8 900 000-00-01")]).unwrap();
    let by = |officer_snils| kind.for_resend(first(), &FillContext { officer_snils, ..scene.filling() });
    let colleagues = by("11223344595").unwrap();
    assert_eq!(kind.written(&colleagues)["operator_snils"].replace(['-', ' '], ""), "11223344595");
    assert!(kind.is_same_request(&first(), &colleagues) && by("").is_err());
    // A draft has no case number, and the field cannot be typed.
    let result = [("to", "MFC99"), ("outcome", "Отказ"), ("text", "нет"), ("number", "1"), ("document", "1")];
    let faults = ["number: в деле этого пока нет", "document: выберите документ дела, у которого есть файлы"];
    assert_eq!(scene.sent("mfc.result", &result), json!(faults));
}

#[test]
fn requests_leave_at_once_or_in_order_and_never_twice() {
    let mut scene = Scene::of("paper", [company()]);
    let both: [(&str, &[(&str, &str)]); 2] = [("gmp.charges-by-uin", &[("uin", UIN)]), ("fns.egrul", &[])];
    let states = |scene: &Scene| scene.case().exchanges().map(|one| one.state.name()).collect::<Vec<_>>();
    assert_eq!(scene.ask(&both, SendOrder::Sequential), Ok(Reply::Asked { asking: 1, state: State::Draft }));
    assert_eq!(states(&scene), ["sent", "planned"]);
    let first = scene.case().exchanges().next().unwrap();
    assert_eq!(scene.world.body(&first.body), Some(format!("{{\"uin\":\"{UIN}\"}}").as_bytes()));
    assert_eq!(scene.case().requests().next().unwrap().subject, format!("Начисление по УИН: {UIN}"));
    assert_eq!(scene.ask(&both[1..], SendOrder::Parallel).unwrap_err().reason, "ASK_OPEN");
    scene.give(&Command::GiveUpAsk { asking: 1 }).unwrap();
    scene.ask(&both, SendOrder::Parallel).unwrap();
    assert_eq!(states(&scene)[2..], ["sent", "sent"]);

    for code in ["esia.register", "epgu.status"] {
        assert_eq!(
            scene.ask(&[(code, &[])], SendOrder::Parallel).unwrap_err().reason,
            "ASK_UNKNOWN",
            "{code}"
        );
    }
    assert_eq!(scene.ask(&[], SendOrder::Parallel).unwrap_err().reason, "FIELD_INVALID");

    // Open requests do not prevent acceptance, but a blocking kind blocks an accepted case.
    scene.install(&module("own", &kind("own.proof", "blocking = true\nexpires_ms = 60000"))).unwrap();
    scene.bring("application");
    scene.bring("passport");
    scene.give(&Command::Advance { step: Step::Accept }).unwrap();
    let held = scene.ask(&[("own.proof", &[])], SendOrder::Parallel);
    assert_eq!(held, Ok(Reply::Asked { asking: 3, state: State::Interagency }));
    scene.world.advance_to(scene.world.now_ms + 61_000);
    assert_eq!((scene.case().state(), states(&scene)[4]), (State::Accepted, "expired"));

    scene.give(&Command::Advance { step: Step::Withdraw { reason: "передумал".into() } }).unwrap();
    assert_eq!(
        scene.ask(&[("own.proof", &[])], SendOrder::Parallel).unwrap_err().reason,
        "CASE_STEP_IMPOSSIBLE"
    );
}

#[test]
fn modules_are_isolated_and_all_their_errors_are_reported() {
    let mut scene = Scene::of("paper", [person()]);
    let codes = |scene: &Scene| {
        scene.world.catalogue.data_kinds().map(|(_, kind)| kind.code.clone()).collect::<Vec<_>>()
    };
    let shipped = codes(&scene);
    scene.install(&module("zoo", &(kind("zoo.birth", "") + &kind("zoo.death", "")))).unwrap();
    scene.install(&module("zoo", &kind("zoo.birth", "[kind.connector]\nanything = 1"))).unwrap();
    assert_eq!(codes(&scene), [shipped, vec!["zoo.birth".to_owned()]].concat());
    let refusal = scene.install(&module("other", &kind("fns.egrul", ""))).unwrap_err();
    assert!(refusal.details["kind[0].code"].ends_with("fns.egrul of the module fns"), "{refusal:?}");

    let field = |rest: &str| format!("[[kind.field]]\nlabel = {{ ru = 'П', en = 'F' }}\n{rest}\n");
    let fields = [
        "name = 'page'\ntype = 'text'",
        "name = 'a'\ntype = 'inn'\nlength = 11\nfill = 'applicant.shoes'",
        "name = 'a'\ntype = 'choice'",
        "name = 'b'\ntype = 'day'\nnot_before = 'a'\ndefault = 'завтра'",
    ];
    let problems =
        read(&module("bad", &kind("Bad", &format!("one_of = ['c']\n{}", fields.map(field).concat()))))
            .unwrap_err();
    let keys: Vec<_> = problems.iter().map(|problem| problem.key.trim_start_matches("kind[0].")).collect();
    let expected = [
        "code",
        "field[0].name",
        "field[1].fill",
        "field[1].length",
        "field[2].name",
        "field[2].choices",
        "field[3].default",
        "field[3].not_before",
        "one_of",
    ];
    assert_eq!(keys, expected);
    assert!(problems.iter().all(|problem| problem.line.is_some()));
    for text in [
        "format = 1".to_owned(),
        format!("format = 1\n{}", kind("a", "")),
        module("a", &kind("a", "blocks = true")),
    ] {
        assert!(read(&text).is_err(), "{text}");
    }
}

#[test]
fn a_request_is_prefilled_from_the_answers() {
    let mut scene = Scene::of("paper", [person()]);
    let field = "[[kind.field]]\nname = 'flat'\nlabel = { ru = 'П', en = 'F' }\ntype = 'text'\n\
                 fill = 'answers.objects.0.flat'";
    scene.install(&module("flats", &kind("flats.facts", field))).unwrap();
    scene.answers.insert("objects.0.flat".into(), "17".into());
    assert_eq!(scene.sent("flats.facts", &[]), json!({ "flat": "17" }));
}

const KIND: &str = "mvd.passport-validity";

/// Returns a draft of a service whose rule requires a request of this kind.
fn requiring(kind: &str, level: u32) -> Scene {
    let mut scene = Scene::of("paper", [person()]);
    scene.world.level = level;
    super::services::publish(&mut scene.world, "", |service| {
        let rule = okno_application::rules::Rule {
            code: "always".into(),
            name: "Всегда".into(),
            name_en: "Always".into(),
            requests: vec![kind.into()],
            ..Default::default()
        };
        service.details.rules = vec![rule];
    });
    scene.world.origin = origin("operator", "anna", "");
    scene.id = scene.world.open(&Opening::new("tikhaya", "paper", [person()]).into()).0;
    scene
}

fn send() -> Command {
    Command::Advance { step: Step::SendToAuthority { register_number: String::new() } }
}

/// Returns an accepted case whose required request its authority's agreement does not allow.
fn barred() -> Scene {
    let mut scene = requiring(KIND, level::CLAIMS);
    scene.give(&Command::Advance { step: Step::Accept }).unwrap();
    let mut agreement =
        catalogue::agreement::Agreement { kinds: vec!["mvd.pasport".into()], ..Default::default() };
    agreement.contract.number = "7".into();
    super::agreements::load(&mut scene.world, Some(agreement));
    assert_eq!(scene.give(&send()).unwrap_err().reason, "ASK_UNSATISFIED");
    scene
}

#[test]
fn a_required_request_that_cannot_be_sent_is_answered_by_letter() {
    let mut scene = barred();
    let title = scene.world.catalogue.data_kind(KIND).unwrap().1.title.ru.clone();
    for (request, subject, passes) in [(1, "О другом".to_owned(), false), (2, title, true)] {
        let asked = Step::RequestInteragency { authority: "МВД".into(), subject };
        for step in [asked, Step::InteragencyAnswered { request, answer: "Действителен".into() }]
        {
            scene.give(&Command::Advance { step }).unwrap();
        }
        assert_eq!(scene.give(&send()).is_ok(), passes);
    }
}

fn become_head(scene: &mut Scene) {
    use okno_domain::directory::{Command, Person, Role};
    let head = Person {
        id: "head".into(),
        role: Role::Head,
        ..scene.world.directory.state.person("anna").unwrap().clone()
    };
    scene.world.origin = origin("admin", "root", "");
    scene.world.directory(&Command::PutPerson(head)).unwrap();
    scene.world.origin = origin("operator", "head", "");
}

#[test]
fn only_a_head_waives_a_request_and_only_one_that_cannot_be_sent() {
    let waive = okno_domain::case::ledger::Command::WaiveRequest {
        kind: KIND.into(),
        reason: "Нет соглашения".into(),
    }
    .into();
    let mut scene = barred();
    assert!(scene.give(&waive).is_err(), "an officer");
    become_head(&mut scene);
    scene.world.case(&scene.id, &waive).unwrap();
    scene.give(&send()).unwrap();

    let mut scene = requiring(KIND, level::CLAIMS);
    scene.give(&Command::Advance { step: Step::Accept }).unwrap();
    become_head(&mut scene);
    assert_eq!(scene.world.case(&scene.id, &waive).unwrap_err().reason, "ASK_UNKNOWN");
}

#[test]
fn a_required_request_without_a_module_is_passed_with_a_warning() {
    let mut scene = requiring("nobody.knows", level::CLAIMS);
    scene.give(&Command::Advance { step: Step::Accept }).unwrap();
    assert_eq!(super::services::warnings(scene.give(&send())), ["REQUEST_UNCHECKED nobody.knows"]);
}

#[test]
fn an_answer_satisfies_a_rule_only_while_it_is_about_a_party() {
    use super::services::{correct, numbered};
    let mut scene = requiring(KIND, level::LEDGERS);
    let awaited = |scene: &Scene| scene.case().awaited_requests(scene.world.dated());
    scene.ask(&[(KIND, &[])], SendOrder::Parallel).unwrap();
    assert_eq!(awaited(&scene), [KIND]);

    scene.world.origin = origin("connector", "smev-1", "one");
    let mut exchange = |verdicts| {
        let command =
            channel::Command::Exchange { verdicts, take: channel::Take { messages: 1, bytes: 65_536 } };
        let Ok(channel::Reply::Exchanged(done)) = scene.world.channel("smev", &command) else {
            panic!("refused")
        };
        scene.world.advance_to(scene.world.now_ms);
        done.handed
    };
    let message = exchange(Vec::new()).remove(0);
    let channel::MessageState::Out { token, .. } = message.state else { panic!("it is out") };
    let said = channel::VerdictKind::Complete { summary: "Действителен".into(), body: None };
    exchange(vec![channel::Verdict { id: message.id.clone(), token, said }]);
    assert!(awaited(&scene).is_empty());
    scene.give(&correct([numbered(2)])).unwrap();
    assert_eq!(awaited(&scene), [KIND]);
}
