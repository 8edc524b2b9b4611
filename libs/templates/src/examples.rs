//! Fictional sample data for previews. It fills in as many fields as possible, so that a preview exercises
//! most of a template.

use crate::{
    Form,
    data::{
        Act, Address, AnswerLine, Applicant, Case, Consultation, Document, Fee, IdentityDocument, Office,
        Original, Outcome, Party, Payee, Payer, Payment, Price, Register, RegisterRow, RequiredDocument,
        Service, Ticket,
    },
    payment,
};

const NUMBER: &str = "10000000018";

fn office() -> Office {
    Office {
        name: "МФЦ «На Тихой»".into(),
        address: "г. Примерск, ул. Тихая, д. 1".into(),
        phone: "+7 000 000-00-01".into(),
        legal_name: "ГАУ «МФЦ Примерской области»".into(),
        inn: "0000000000".into(),
        ogrn: "1000000000000".into(),
    }
}

fn act(at: &str) -> Act {
    Act {
        at: at.into(),
        officer: "Окошкина Вера Примеровна".into(),
        post: "специалист".into(),
        window: "3".into(),
    }
}

fn service() -> Service {
    Service {
        code: "example".into(),
        name: "Государственная регистрация прав на недвижимое имущество".into(),
        authority: "Управление Росреестра по Примерской области".into(),
        term: "9 рабочих дней".into(),
        act: "Закон о примерах, статья 1".into(),
        term_estimated: true,
        department: "Отдел по Примерску".into(),
    }
}

pub fn ticket() -> Ticket {
    Ticket {
        office: office(),
        number: "А015".into(),
        service: service().name,
        taken_at: "02.03.2026 09:41".into(),
        ahead: "Перед вами 3 человека".into(),
        wait: "Ожидание: около 10 мин".into(),
        place_url: "https://mfc.example/public/place/example".into(),
        english: false,
    }
}

pub fn consultation() -> Consultation {
    let needed = |name: &str, form: &str, need: &str| RequiredDocument {
        name: name.into(),
        form: form.into(),
        need: need.into(),
    };
    Consultation {
        office: office(),
        number: "7".into(),
        printed: act("02.03.2026 10:05"),
        service: service(),
        documents: vec![
            needed("Документ, удостоверяющий личность", "оригинал", "обязательно"),
            needed("Договор или иное основание права", "оригинал и копия", "обязательно"),
            needed("Согласие супруга", "оригинал", "если относится к вам"),
            needed("Сведения об уплате пошлины", "любой", "запросим сами"),
        ],
        fees: vec![
            Price {
                name: "Государственная пошлина".into(), amount: "4 000,00 руб.".into()
            },
            Price { name: "Льгота: ветеран".into(), amount: "не взимается".into() },
        ],
        note: "Приходите вместе со вторым собственником.".into(),
    }
}

fn passport(number: &str, issued_on: &str) -> IdentityDocument {
    IdentityDocument {
        kind: "паспорт".into(),
        series: "0000".into(),
        number: number.into(),
        issued_on: issued_on.into(),
        issued_by: "Отделом примеров г. Примерска".into(),
        issuer_code: "000-001".into(),
    }
}

/// Returns a party who acts through a representative.
pub fn applicant() -> Applicant {
    let representative = Party {
        name: "Примеров Пётр Образцович".into(),
        identity: "паспорт 0000 000002, выдан 12.05.2015, Отделом примеров г. Примерска".into(),
        address: "г. Примерск, пер. Условный, д. 2".into(),
        phone: "+7 900 000-00-02".into(),
        surname: "Примеров".into(),
        given_name: "Пётр".into(),
        patronymic: "Образцович".into(),
        document: passport("000002", "12.05.2015"),
        ..Party::default()
    };
    Applicant {
        party: Party {
            name: "Образцова Анна Вымысловна".into(),
            birth_date: "01.02.1990".into(),
            birth_place: "г. Примерск".into(),
            identity: "паспорт 0000 000001, выдан 10.02.2010, Отделом примеров г. Примерска".into(),
            snils: "000-000-001 01".into(),
            inn: "000000000000".into(),
            ogrn: String::new(),
            kpp: String::new(),
            address: "г. Примерск, ул. Вымышленная, д. 5, кв. 7".into(),
            phone: "+7 900 000-00-01".into(),
            email: "anna@mail.example".into(),
            surname: "Образцова".into(),
            given_name: "Анна".into(),
            patronymic: "Вымысловна".into(),
            sex: "женский".into(),
            document: passport("000001", "10.02.2010"),
            address_parts: Address {
                postcode: "000001".into(),
                region: "Примерская область".into(),
                district: "Условный район".into(),
                locality: "г. Примерск".into(),
                street: "ул. Вымышленная".into(),
                house: "5".into(),
                building: "1".into(),
                flat: "7".into(),
            },
            later: Default::default(),
        },
        signs: representative.name.clone(),
        representative,
        acts_by: "доверенность № 00 АА 0000001 от 15.01.2026".into(),
        role: "Продавец".into(),
        role_code: "seller".into(),
    }
}

pub fn case(form: Form) -> Case {
    let document = |name: &str, reference: &str, form: &str, sheets| Document {
        is_application: false,
        name: name.into(),
        reference: reference.into(),
        form: form.into(),
        sheets,
        added_at: String::new(),
        added_by: String::new(),
        returned: false,
    };
    let refused = form == Form::Refusal;
    let reason = if refused {
        "Не представлено согласие супруга на сделку."
    } else {
        ""
    };
    let answer = |path: &str, label: &str, value: &str| AnswerLine {
        path: path.into(),
        depth: path.matches('.').count(),
        label: label.into(),
        value: value.into(),
        heading: value.is_empty(),
    };
    let answers = vec![
        answer("flat", "Квартира", ""),
        answer("flat.cadastral_number", "Кадастровый номер", "00:00:0000000:1"),
        answer("flat.area", "Площадь, м²", "54,3"),
    ];
    let charge = payment();
    Case {
        office: office(),
        number: NUMBER.into(),
        code: "123456".into(),
        status_address: "https://mfc.example/status".into(),
        operator: crate::data::Operator {
            name: "Государственное автономное учреждение «МФЦ Примерной области»".into(),
            address: "г. Примерск, ул. Вымышленная, 1".into(),
            inn: "0000000000".into(),
            processor: String::new(),
        },
        retention: "5 лет".into(),
        service: service(),
        applicants: vec![applicant()],
        documents: vec![
            document("Заявление", "", "оригинал", 2),
            document("Договор купли-продажи", "№ 1 от 20.02.2026", "оригинал", 4),
            document("Доверенность", "00 АА 0000001", "копия", 1),
        ],
        missing: vec!["Согласие супруга".into()],
        missing_until: "04.03.2026".into(),
        originals: vec!["Договор купли-продажи".into()],
        originals_owed: vec!["Свидетельство о браке (в ведомстве)".into()],
        results: vec!["Выписка из ЕГРН, № 17".into()],
        moved: crate::data::Moved {
            direction: "Возвращено заявителю".into(),
            papers: vec!["Договор купли-продажи".into()],
            note: "Образцова Анна Петровна".into(),
            ..Default::default()
        },
        batch: vec![crate::data::BatchCase {
            number: "10000000018".into(),
            code: "000001".into(),
            object: "00:00:0000000:1".into(),
        }],
        ready_by: "16.03.2026".into(),
        accepted: act("02.03.2026 10:05"),
        issued: act("17.03.2026 15:20"),
        printed: act("17.03.2026 15:20"),
        outcome: Outcome {
            name: if refused {
                "Уведомление об отказе"
            } else {
                "Результат услуги"
            }
            .into(),
            reference: "№ 00-01/15 от 12.03.2026".into(),
            reason: reason.into(),
            explanation: reason.into(),
            grounds: if refused {
                vec!["Представлены не все документы".into()]
            } else {
                Vec::new()
            },
        },
        received_by: "Примеров Пётр Образцович, паспорт 0000 000002".into(),
        note: "Заявитель просит позвонить после 15 часов.".into(),
        original: if form == Form::PaperCopy { original() } else { Original::default() },
        answer: answers
            .iter()
            .filter(|one| !one.heading)
            .map(|one| (one.path.clone(), one.value.clone()))
            .collect(),
        answers,
        fee: Fee {
            purpose: charge.purpose,
            paid: charge.amount.clone(),
            total: String::new(),
            refundable: charge.amount.clone(),
            payer: "Образцова Анна Петровна".into(),
            amount: charge.amount,
            exemption: String::new(),
            status: "оплачено".into(),
            reference: charge.uin,
            payee: charge.payee,
            kbk: charge.kbk,
            oktmo: charge.oktmo,
            code: charge.code,
        },
        issued_by_authority: false,
        on_the_spot: false,
        documents_unknown: false,
        old_number: String::new(),
        collect_in: String::new(),
    }
}

fn original() -> Original {
    Original {
        verified: true,
        name: "Выписка из реестра недвижимости".into(),
        extract: true,
        sha256: "0123456789abcdef".repeat(4),
        pages: Vec::new(),
        attachments: 0,
        text: "Кадастровый номер: 00:00:0000000:1\nАдрес: г. Примерск, ул. Вымышленная, д. 5, кв. 7\n\
               Правообладатель: Образцова Анна Вымысловна\nВид права: собственность"
            .into(),
        signer: "Регистраторов Иван Примерович".into(),
        certificate: "00 11 22 33 44 55 66 77".into(),
        valid: "с 01.01.2026 по 01.01.2027".into(),
    }
}

pub fn register() -> Register {
    let row = |number: &str, applicant: &str, note: &str| RegisterRow {
        number: number.into(),
        applicant: applicant.into(),
        address: "г. Примерск, ул. Вымышленная, д. 5, кв. 7".into(),
        contacts: "+7 900 000-00-01".into(),
        service: service().name,
        documents: "3 документа, 7 листов".into(),
        note: note.into(),
    };
    Register {
        number: "12".into(),
        date: "03.03.2026".into(),
        office: office(),
        authority: service().authority,
        service: service().name,
        officer: act("").officer,
        note: "Передаётся курьером.".into(),
        rows: vec![
            row(NUMBER, "Образцова Анна Вымысловна", ""),
            row("10000000026", "Примеров Пётр Образцович", "Согласие супруга донесёт в ведомство"),
            row("10000000034", "ООО «Пример»", ""),
        ],
    }
}

pub fn payment() -> Payment {
    let payee = Payee {
        name: "УФК по Примерской области (Управление Росреестра)".into(),
        inn: "7700000009".into(),
        kpp: "770001001".into(),
        account: "03100643000000010000".into(),
        bank: "Отделение Примерск Банка России".into(),
        bik: "000000001".into(),
        correspondent_account: "40102810000000000001".into(),
    };
    let account = payment::Account {
        name: &payee.name,
        number: &payee.account,
        bank: &payee.bank,
        bik: &payee.bik,
        correspondent: &payee.correspondent_account,
    };
    let uin = "18810000000000000001";
    Payment {
        office: office(),
        number: NUMBER.into(),
        printed: act("02.03.2026 10:05"),
        known_at: "02.03.2026 10:04".into(),
        test: true,
        uin: uin.into(),
        date: "02.03.2026".into(),
        amount: "4 000,00 руб.".into(),
        to_pay: "4 000,00 руб.".into(),
        purpose: "Государственная пошлина за регистрацию прав".into(),
        kbk: "32110807020018000110".into(),
        oktmo: "00000001".into(),
        payer: Payer {
            id: "1010000000000000000001".into(), name: "Примеров Пётр Петрович".into()
        },
        code: payment::line(account, &[("Sum", "400000"), ("UIN", uin)]),
        payee,
    }
}
