//! Imports made-up lists and forms into a catalogue in memory.

use crate::{Catalogue, File, Input, Options, Plan, Report, Severity, parse_term, run};
use okno_application::{Field, Form};
use okno_client::{Call, CallError, Problem};
use okno_proto::v1::{self, ServiceDefinition};
use prost::Message as _;
use std::{collections::BTreeMap, io::Write as _, sync::Mutex};

/// A catalogue with the rules that matter to an import: the request's size, parents, and the length of a name.
#[derive(Default)]
struct Memory {
    services: Mutex<BTreeMap<String, ServiceDefinition>>,
    files: Mutex<Vec<String>>,
}

impl Memory {
    fn all(&self) -> Vec<v1::Service> {
        self.services.lock().unwrap().values().filter_map(|one| one.service.clone()).collect()
    }

    fn named(&self, name: &str) -> v1::Service {
        let found = self.all().into_iter().find(|service| ru(&service.name) == name);
        found.unwrap_or_else(|| panic!("no service is named {name}: {:#?}", self.all()))
    }

    fn edit(&self, code: &str, change: impl FnOnce(&mut ServiceDefinition)) {
        change(self.services.lock().unwrap().get_mut(code).unwrap());
    }

    fn publish(&self, request: v1::PublishServicesRequest) -> Result<v1::PublishServicesResponse, CallError> {
        assert!(request.encoded_len() <= 192 << 10);
        let mut stored = self.services.lock().unwrap();
        let sent: Vec<_> = request.services.iter().filter_map(|one| one.service.as_ref()).collect();
        if sent.iter().any(|service| ru(&service.name) == "Спорная") {
            return Err(CallError::Refused(Problem::local(9.into(), "SERVICE_CHANGED", "changed").into()));
        }
        let is_known = |code: &String| {
            code.is_empty() || stored.contains_key(code) || sent.iter().any(|one| one.code == *code)
        };
        let bad = sent.iter().filter(|one| ru(&one.name).chars().count() > 1_000 || !is_known(&one.parent));
        let problem = |one: &&v1::Service| v1::ServiceProblem {
            service: one.code.clone(),
            field: "name".into(),
            message: None,
        };
        let problems: Vec<_> = bad.map(problem).collect();
        for one in request.services.iter().filter(|_| problems.is_empty() && !request.dry_run) {
            let code = one.service.as_ref().unwrap().code.clone();
            assert!(crate::codes::is_valid(&code) && one.create != stored.contains_key(&code), "{code}");
            stored.insert(code, one.clone());
        }
        Ok(v1::PublishServicesResponse { problems, ..Default::default() })
    }

    fn answer(&self, method: &str, request: &[u8]) -> Result<Vec<u8>, CallError> {
        Ok(match method {
            "ListAuthorities" => {
                let authorities = self.all().into_iter().filter_map(|one| one.authority).collect();
                v1::ListAuthoritiesResponse { agreements: Default::default(), meta: None, authorities }
                    .encode_to_vec()
            }
            "ListServiceSummaries" => {
                let summary = |one: v1::Service| v1::ServiceSummary { code: one.code, ..Default::default() };
                let services = self.all().into_iter().map(summary).collect();
                v1::ListServiceSummariesResponse { services, ..Default::default() }.encode_to_vec()
            }
            "GetService" => {
                let code = v1::GetServiceRequest::decode(request).unwrap().code;
                let ServiceDefinition { service, form_json, .. } =
                    self.services.lock().unwrap()[&code].clone();
                v1::GetServiceResponse { service, form_json, ..Default::default() }.encode_to_vec()
            }
            "CheckCatalogue" => Vec::new(),
            "LoadCatalogue" => {
                let files = v1::LoadCatalogueRequest::decode(request).unwrap().files;
                self.files.lock().unwrap().extend(files.into_iter().map(|file| file.text));
                Vec::new()
            }
            _ => self.publish(v1::PublishServicesRequest::decode(request).unwrap())?.encode_to_vec(),
        })
    }

    async fn import(&self, input: Input, options: &Options) -> Report {
        let plan = Plan::new(input).unwrap();
        let before = self.all();
        let dry = run(self, &plan, options, true).await;
        assert_eq!(self.all(), before, "a dry run writes nothing");
        let real = run(self, &plan, options, false).await;
        assert_eq!(
            (dry.summary(), &dry.notes),
            (real.summary(), &real.notes),
            "a dry run predicts the result"
        );
        real
    }

    async fn list(&self, csv: &str) -> Report {
        self.import(list(csv), &Options::default()).await
    }
}

impl Catalogue for Memory {
    async fn call<C: Call>(&self, request: C) -> Result<C::Response, CallError> {
        let answer = self.answer(C::PATH.rsplit('/').next().unwrap(), &request.encode_to_vec())?;
        Ok(C::Response::decode(answer.as_slice()).unwrap())
    }
}

fn ru(text: &Option<v1::Text>) -> &str {
    text.as_ref().map_or("", |text| &text.ru)
}

fn file(name: &str, text: &str) -> File {
    File { name: name.to_owned(), bytes: text.into() }
}

/// Reads one of the generated files that invite a wrong guess.
pub(crate) fn sample(name: &str) -> Vec<u8> {
    std::fs::read(format!("{}/../../tests/e2e/data/imports/{name}", env!("CARGO_MANIFEST_DIR"))).expect(name)
}

fn list(csv: &str) -> Input {
    Input::of_file(file("list.csv", csv)).unwrap()
}

fn places(report: &Report, severity: Severity) -> Vec<&str> {
    let mut places: Vec<_> = report.findings(severity, true).into_iter().flat_map(|one| one.places).collect();
    places.sort_unstable();
    places
}

#[tokio::test]
async fn a_list_is_read_in_any_order_and_a_second_import_changes_nothing() {
    let memory = Memory::default();
    let header = "Перечень услуг;;;;\n№ п/п;Срок оказания услуги, раб. дней;Наименование муниципальной услуги;Наименование органа, предоставляющего услугу;Госпошлина\n";
    let (first, second) = ("1;5;Выдача справки;Архив;1 200,50\n", "2;;Выдача справки;ЗАГС;бесплатно\n");
    let report = memory.list(&format!("{header}{first}{second}Итого: 2;;;;\n")).await;
    assert_eq!((report.created.len(), report.authorities, report.is_complete()), (2, 2, true));
    assert!(report.to_text(true, 3).contains("NO TERM WAS GIVEN"));
    let of = |authority| {
        memory.all().into_iter().find(|one| ru(&one.authority.as_ref().unwrap().name) == authority).unwrap()
    };
    let (archive, registry) = (of("Архив"), of("ЗАГС"));
    assert_eq!((archive.execution, archive.fee.unwrap().kopecks), (parse_term("5 working").ok(), 120_050));
    assert_eq!((registry.execution, registry.fee), (Some(crate::DEFAULT_TERM), None));
    assert!(!archive.source.unwrap().verified && !registry.source.unwrap().verified);

    let again = memory.list(&format!("{header}{second}{}", first.replace("Выдача ", "Выдача\u{a0} "))).await;
    assert_eq!((again.unchanged.len(), again.created.len(), again.changed.len()), (2, 0, 0));
}

#[tokio::test]
async fn a_row_that_was_not_understood_becomes_no_service() {
    let memory = Memory::default();
    let rows = [
        "Услуга;Орган;Срок;Пошлина;Заявители",
        "Справка;Архив;15;200;все, кроме ЮЛ",
        "Выписка; копия;Архив;15;200;ФЛ",
        "Копия; дубликат;Архив;15;;",
        "Пропуск;Архив;15;200;по списку",
    ];
    let report = memory.list(&rows.join("\n")).await;
    assert_eq!((report.created.len(), report.authorities, report.is_complete()), (1, 1, false));
    assert!(memory.named("Справка").receivers().all(|kind| kind != v1::ReceiverKind::LegalEntity));
}

#[tokio::test]
async fn life_situations_are_read_by_name_or_code() {
    let memory = Memory::default();
    let csv = "Код;Услуга;Жизненные ситуации\na;Справка;семья и дети, money\nb;Выписка;Отпуск\n";
    let report = memory.list(csv).await;
    assert_eq!(memory.named("Справка").situations, ["family", "money"]);
    assert_eq!(places(&report, Severity::NotTaken).len(), 1);
}

#[tokio::test]
async fn an_import_keeps_what_staff_have_added() {
    let memory = Memory::default();
    let csv = "Код;Услуга;Синонимы\na;Справка;бумага\nb;Выписка;\n";
    memory.list(csv).await;
    memory.edit("a", |definition| {
        let service = definition.service.as_mut().unwrap();
        service.synonyms.push("бумажка".into());
        service.name.as_mut().unwrap().en = "Certificate".into();
        (service.execution, service.active) = (parse_term("7").ok(), false);
        definition.form_json = "the staff's form".into();
    });
    let edited = memory.named("Справка");
    let options = Options { term: parse_term("10 working").ok(), ..Options::default() };
    let report = memory.import(list(csv), &options).await;
    assert_eq!((report.unchanged, report.changed), (vec!["a".to_owned()], vec!["b".to_owned()]));
    assert_eq!(memory.named("Выписка").execution, options.term, "an assumed term follows the option");

    memory.list(&csv.replace("Справка", "Новая справка")).await;
    let name = Some(v1::Text { ru: "Новая справка".into(), en: "Certificate".into() });
    assert_eq!(memory.named("Новая справка"), v1::Service { name, ..edited });
    assert_eq!(memory.services.lock().unwrap()["a"].form_json, "the staff's form");
}

#[tokio::test]
async fn broken_names_are_joined_and_variants_get_parents() {
    let memory = Memory::default();
    let report = memory.list("id,parent_id,caption\n11,7,1.Пособие   при\n13,7,2. . Субсидия.\n12,7,переезде\n14,8,3. Путёвка\n").await;
    assert!(report.is_complete() && report.created.len() == 4, "{report:#?}");
    let parent = memory.named("Пособие при переезде и другие услуги (группа 7)").code;
    let parents = ["Пособие при переезде", "Субсидия", "Путёвка"].map(|name| memory.named(name).parent);
    assert_eq!(parents, [parent.clone(), parent, String::new()]);

    let namesakes = memory.list("parent,name\n1,Выплата\n1,Льгота\n2,Выплата\n2,Льгота\n").await;
    assert_eq!(namesakes.created.len(), 6);

    memory.list("Услуга;Подуслуга\nАдрес;для дома\nАдрес;для участка\n").await;
    assert_eq!(memory.named("Адрес: для дома").parent, memory.named("Адрес").code);
}

#[tokio::test]
async fn bad_rows_are_reported_and_do_not_stop_the_others() {
    let memory = Memory::default();
    let long = "Я".repeat(1_001);
    let many: String = (0..400).map(|n| format!("Услуга {n} {};Архив;\n", "я".repeat(700))).collect();
    let csv = format!(
        "Услуга;Ведомство;Срок\n{long};Архив;\nСпорная;Архив;\n;Архив;5\nСправка;;\nВыписка;Архив;месяц\nВыписка;Архив;5\n{many}"
    );
    let report = memory.list(&csv).await;
    assert_eq!(
        places(&report, Severity::NotTaken),
        (2..=7).map(|row| format!("list.csv, row {row}")).collect::<Vec<_>>()
    );
    assert_eq!((report.created.len(), report.is_complete()), (401, false));
}

#[tokio::test]
async fn a_list_of_authorities_supplies_full_names() {
    let authorities = "name,short,level\nДепартамент \"Образец\",ДО,региональная\n";
    let memory = Memory::default();
    let mut input = list("authority,service\nдо,Справка\n");
    input.authorities = Some(file("authorities.csv", authorities));
    memory.import(input, &Options::default()).await;
    assert_eq!(ru(&memory.named("Справка").authority.unwrap().name), "Департамент \"Образец\"");
    assert_eq!(memory.list(authorities).await.authorities, 0);

    let memory = Memory::default();
    memory.list("authority,service\nДО,Справка\n").await;
    let report = memory.list(authorities).await;
    assert_eq!((report.authorities, report.created.len()), (1, 0));
    let (files, code) =
        (memory.files.lock().unwrap().concat(), memory.named("Справка").authority.unwrap().code);
    assert!(files.contains(&code) && files.contains(r#"ru = "Департамент \"Образец\"""#), "{files}");
}

#[test]
fn unusable_files_are_refused_with_their_cause() {
    let cause = |bytes: &[u8]| {
        let input = Input::of_file(File { name: "file".into(), bytes: bytes.into() });
        input.map_err(Into::into).and_then(Plan::new).unwrap_err().message.en
    };
    assert!(cause(b"a;b\n1;2").contains("header row"));
    assert!(cause(b"%PDF-1.7").contains("PDF"));
    assert!(cause(b"\x1f\x8b\x08 cut").contains("damaged"));
    assert!(cause(&tar_gz(&[("a.json", &" ".repeat(33 << 20))])).contains("more than 32 MB"));
}

const FORM: &str = r#"{"type": "object", "required": ["area"], "properties": {
    "area": {"title": "Площадь", "$ref": "http://forms.invalid/shared/number"}}}"#;
const FORMS: [(&str, &str); 5] = [
    ("all/shared/number.json", r#"{"type": "number"}"#),
    ("all/forms/plot_large_usluga_schema.json", FORM),
    ("all/forms/plot_small_usluga_schema.json", FORM),
    ("all/forms/garage_usluga_schema.json", FORM),
    ("all/forms/broken_usluga_schema.json", "{"),
];

fn tar_gz(files: &[(&str, &str)]) -> Vec<u8> {
    let mut tar = tar::Builder::new(flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast()));
    for (path, text) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(text.len() as u64);
        tar.append_data(&mut header, path, text.as_bytes()).unwrap();
    }
    tar.into_inner().unwrap().finish().unwrap()
}

#[tokio::test]
async fn forms_are_the_same_from_any_folder_or_archive() {
    let dir = tempfile::tempdir().unwrap();
    let mut zip = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    for (path, text) in FORMS {
        std::fs::create_dir_all(dir.path().join(path).parent().unwrap()).unwrap();
        std::fs::write(dir.path().join(path), text).unwrap();
        zip.start_file(path, zip::write::SimpleFileOptions::default()).unwrap();
        zip.write_all(text.as_bytes()).unwrap();
    }
    let memory = Memory::default();
    let mut input = Input::of_path(dir.path()).unwrap();
    let rows =
        ["large", "small", "small"].map(|size| format!("Земля,Участок,plot_{size}_usluga_schema.json\n"));
    input.index = Some(file("index.csv", &format!("service,variant,form_schema\n{}", rows.concat())));
    let report = memory.import(input, &Options::default()).await;
    assert_eq!((report.created.len(), report.forms), (4, 3), "{report:#?}");
    assert_eq!(places(&report, Severity::NotTaken), ["broken_usluga_schema.json"]);
    let text = report.to_text(true, usize::MAX);
    assert!(text.starts_with("Services: 4 new") && text.contains("at /services (services: 1)"), "{text}");
    assert_eq!(memory.named("Участок (small)").parent, memory.named("Земля").code);

    memory.edit(&memory.named("Garage").code, |definition| {
        let mut form = Form::parse(&definition.form_json).unwrap();
        form.fields[0].hint = "В квадратных метрах".into();
        form.fields.push(Field { name: "colour".into(), label: "Цвет".into(), ..Field::default() });
        definition.form_json = form.to_json();
    });
    let archives = [tar_gz(&FORMS), zip.finish().unwrap().into_inner()];
    let archives = archives.map(|bytes| Input::of_file(File { name: "forms".into(), bytes }));
    for input in
        archives.into_iter().chain(["all", "all/forms"].map(|path| Input::of_path(&dir.path().join(path))))
    {
        let report = memory.import(input.unwrap(), &Options::default()).await;
        assert_eq!(
            (report.unchanged.len(), report.created.len(), report.changed.len()),
            (3, 0, 0),
            "{report:#?}"
        );
    }
    let one = Input::of_path(&dir.path().join(FORMS[3].0)).unwrap();
    assert_eq!(memory.import(one, &Options::default()).await.unchanged, ["garage"]);
}

#[tokio::test]
async fn a_service_named_after_its_file_is_inactive_until_it_gets_a_name() {
    let memory = Memory::default();
    let input = || Input::of_file(File { name: "forms".into(), bytes: tar_gz(&FORMS[..4]) }).unwrap();
    assert!(memory.import(input(), &Options::default()).await.is_complete());
    assert!(!memory.named("Garage").active);

    let mut named = input();
    named.index = Some(file("index.csv", "service,form_schema\nГараж,garage_usluga_schema.json\n"));
    memory.import(named, &Options::default()).await;
    let active: Vec<_> = memory.all().into_iter().filter(|one| one.active).map(|one| one.code).collect();
    assert_eq!(active, ["garage"]);
}

#[tokio::test]
async fn dittos_fees_terms_and_documents_are_read_as_people_write_them() {
    let memory = Memory::default();
    let csv = "Услуга;Ведомство;Срок;Госпошлина;Документы\n\
        Справка;Архив;1 месяц;200 для ФЛ, 600 для ЮЛ;паспорт, устав, схема\n\
        Выписка;-//-;То же;\"-\"\"-\";Доверенность\n\
        Копия;-//-;2 недели;по тарифу;\n";
    let report = memory.list(csv).await;
    assert_eq!((report.created.len(), places(&report, Severity::NotTaken)), (2, vec!["list.csv, row 4"]));
    let (first, second) = (memory.named("Справка"), memory.named("Выписка"));
    assert_eq!(
        (&first.authority, first.execution, &first.fee),
        (&second.authority, second.execution, &second.fee)
    );
    assert_eq!(first.fee.map(|fee| (fee.kopecks, fee.legal_entity_kopecks)), Some((20_000, Some(60_000))));
    assert_eq!((first.execution, first.documents.len()), (parse_term("30").ok(), 3));
    let codes: Vec<_> = second.documents.iter().map(|one| one.code.as_str()).collect();
    assert_eq!(codes, ["passport", "power-of-attorney"]);
    let text = report.to_text(true, 3);
    assert!(text.contains("2 × a month is taken as 30") && text.contains("separated by commas"), "{text}");
}

#[test]
fn each_sample_list_gives_its_right_result() {
    let inputs: &[(&str, usize, &[&str])] = &[
        (
            "Услуга;Срок;Ед. изм.\nА;5;раб. дни\nБ;2;мес.\nВ;3;смены",
            3,
            &["Срок=5 раб. дн.;", "Срок=60 кал. дн.;", "нужен один срок"],
        ),
        (
            "name;term;term_type;fee_kopecks;is_active\nА;5;working;15000;t\nБ;5;calendar;0;0",
            1,
            &["Срок=5 раб. дн.;Госпошлина=150,00 ₽;", "Действует «0»"],
        ),
        (
            "Услуга;Госпошлина, руб.;\n;физ. лица;юр. лица\nА;350;1500",
            1,
            &["Госпошлина=350,00 ₽; ЮЛ 1500,00 ₽;"],
        ),
        (
            "Услуга;Госпошлина (ЮЛ);Госпошлина для физических лиц;Заявители\nА;2 тыс. руб.;350;все",
            1,
            &["Госпошлина=350,00 ₽; ЮЛ 2000,00 ₽;", "юридическое лицо"],
        ),
        ("Услуга;Пометка удаления\nА;Нет\nБ;Да", 1, &["Удалено «Да»"]),
        (
            "Услуга;Статус;Дата окончания действия\nА;Черновик;\nБ;;31.12.2020\nВ;3;",
            1,
            &["Статус «3»: ПРОВЕРЬТЕ"],
        ),
        (
            "Услуга;Документы\nА;1) заявление 2) договор (для нанимателей) 3) фото 3,5х4,5",
            1,
            &["заявление; договор (для нанимателей) [не всегда]; фото 3,5х4,5;"],
        ),
        ("a8-transfer-term.csv", 1, &["Срок=30 кал. дн.;"]),
        ("a9-storage-term.csv", 1, &["Срок=5 раб. дн.;"]),
        ("a10-units.csv", 1, &["Срок=90 кал. дн.;Госпошлина=7500,00 ₽;", "месяц принят за 30"]),
        ("a11-working-days.csv", 1, &["Срок=10 раб. дн.;Госпошлина=350,00 ₽;"]),
        ("a12-authority-as-name.csv", 1, &["услуги=Выдача охотничьего билета;", "Ведомство=Минпример;"]),
        ("d7-sections.csv", 2, &["«Федеральные услуги» принято за заголовок", "утративший силу"]),
        (
            "e8-wordings.csv",
            4,
            &[
                "b1;Срок=5 кал. дн.;Госпошлина=0,00 ₽;Заявители=физическое лицо; иностранный гражданин;",
                "10 раб. дн.;Госпошлина=0,00 ₽;Заявители=физическое лицо;",
            ],
        ),
        (
            "e9-documents.csv",
            1,
            &[
                "(при наличии) [не всегда]",
                "инициативе) [не всегда]",
                "заявителя [не всегда]; Копия паспорта;",
            ],
        ),
        (
            "Услуга;Срок;Плата\n;рабочих дней;тыс. руб.\nСправка;5;2",
            1,
            &["Срок=5 раб. дн.;Госпошлина=2000,00 ₽;"],
        ),
        (
            "Услуга;Срок, часов;Заявители\nСправка;5;Заёмщики по ипотеке",
            0,
            &["нужен один срок", "заявителей обозначают"],
        ),
        ("Услуга;Статус\nСправка;действует\nВыписка;в архиве", 1, &["недействующие"]),
        ("Услуга;Плата\nСправка;по тарифу", 0, &["пошлина непонятна"]),
    ];
    for (name, count, expected) in inputs.iter().copied() {
        let bytes = if name.contains('\n') { name.into() } else { sample(name) };
        let plan = Plan::new(Input::of_file(File { name: "list.csv".into(), bytes }).unwrap()).unwrap();
        let row = |at: usize| {
            String::from_iter(
                plan.reading.preview.iter().map(|(title, values)| format!("{title}={};", values[at])),
            )
        };
        let text = Vec::from_iter(
            (0..plan.drafts.len()).map(row).chain(plan.notes.0.iter().map(|one| one.message.ru.clone())),
        )
        .join("\n");
        assert!(
            plan.drafts.len() == count && expected.iter().all(|one| text.contains(one)),
            "{name}: {text}"
        );
        assert!(
            name.contains('\n') || plan.notes.0.iter().all(|one| one.severity != Severity::NotTaken),
            "{name}: {text}"
        );
    }
}

#[tokio::test]
async fn a_listed_service_without_a_russian_name_is_inactive() {
    let memory = Memory::default();
    memory.list("Услуга\nверсия #1\nLand plot\n3D-план дома\n").await;
    assert_eq!(
        ["версия #1", "Land plot", "3D-план дома"].map(|name| memory.named(name).active),
        [false, false, true]
    );
}

#[tokio::test]
async fn people_are_not_shut_out_of_a_service_without_a_remark() {
    for text in [
        include_str!("../../../tests/inputs/t5-applicants.csv"),
        include_str!("../../../tests/inputs/t5-registry.xml"),
    ] {
        let told = Memory::default().list(text).await.to_text(true, 3);
        assert!(told.contains("applicants"), "{told}");
    }
}
