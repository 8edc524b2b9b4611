//! The region of the histories: its offices, staff, services and residents.

use super::{
    cluster::Cluster,
    services::{FEE, add_ruled},
};
use crate::clients::fixtures::{self, OFFSET_MINUTES, START_MS};
use okno_application::Form;
use okno_domain::kinds::{Field, FieldType};
use okno_domain::{
    case::handover::SET_KIND,
    catalogue::{
        self, DayKind, Fee, FeeExemption, GroupSpec, Load, Process, RequestSpec, Route, SendOrder, Service,
        Term, Wait,
    },
    channel,
    directory::{self, DayHours, Office, Position, QueueSettings, Role, Window},
    entity::Principal,
    kinds::{DataKind, KindsModule},
    level,
    notice::Rules,
    people::{
        Applicant, AuthorisedRepresentative, Contact, IdentityDocument, Person, PersonName, PowerOfAttorney,
    },
    register::{Column, Definition, Source},
    registry::AnyCommand,
    time::MINUTE_MS,
};
use okno_storage::{commit::SystemOp, level::FEATURE_LEVEL, memory::MemoryEngine};
use std::{
    collections::BTreeMap,
    sync::{Arc, LazyLock},
};

pub use fixtures::administrator as admin;

/// The feature levels that releases have written.
pub const RELEASED: [u32; 5] = [3, 8, 9, 10, 11];
/// The office that has a server.
pub const HOME: &str = "north";
pub const OFFICES: [&str; 3] = [HOME, "south", "east"];
pub const WINDOWS: [&str; 2] = ["1", "2"];
pub const AUTHORITY: &str = "bureau";
/// The public register that all services feed.
pub const REGISTER: &str = "results";
pub const MAIL: &str = "mail";
pub const REGISTRY: &str = "registry";
pub const EXEMPTION: &str = "low-income";
/// The data kind whose answer is the result of the services `authority-answer` and `automatic-answer`.
pub const RESULT_KIND: &str = "answer";
/// The routes of new cases. The code of each service is the name of its route.
pub const ROUTES: [Route; 10] = [
    Route::Authority,
    Route::Authority,
    Route::Authority,
    Route::Authority,
    Route::Centre,
    Route::Centre,
    Route::Automatic,
    Route::IssuedByAuthority,
    Route::OnTheSpot,
    Route::ResultOnly,
];

pub fn principal(kind: &str, id: &str) -> Principal {
    Principal { kind: kind.to_owned(), id: id.to_owned() }
}

pub fn node() -> Principal {
    principal("node", "1")
}

pub fn connector() -> Principal {
    principal("connector", "gate")
}

pub fn staff(role: Role, office: &str) -> directory::Person {
    directory::Person {
        id: format!("{}-{office}", role.name()),
        name: "Служащий".into(),
        role,
        offices: vec![office.into()],
        position: Position::default(),
    }
}

pub fn head(office: &str) -> Principal {
    principal("operator", &staff(Role::Head, office).id)
}

pub const fn working(days: u16) -> Term {
    Term { days, kind: DayKind::Working }
}

/// A made-up person. Each number and address of theirs is unique, so it can be traced through the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Resident(pub usize);

impl Resident {
    pub const APPLICANTS: [Self; 4] = [Self(0), Self(1), Self(2), Self(3)];
    pub const ATTORNEY: Self = Self(4);
    /// Somebody who has the first applicant's name, and no case.
    pub const NAMESAKE: Self = Self(5);
    /// Somebody who has no case, and whom requests are about.
    pub const RELATIVE: Self = Self(6);

    pub fn in_cases() -> impl Iterator<Item = Self> {
        Self::APPLICANTS.into_iter().chain([Self::ATTORNEY])
    }

    pub const fn last_name(self) -> &'static str {
        ["Примеров", "Образцов", "Вымыслов", "Небылицын", "Выдумкин"][self.0 % 5]
    }

    pub fn name(self) -> PersonName {
        let first_name = ["Пётр", "Олег", "Влас", "Назар", "Юрий"][self.0 % 5];
        PersonName {
            last_name: self.last_name().into(),
            first_name: first_name.into(),
            middle_name: String::new(),
        }
    }

    pub fn snils(self) -> String {
        format!("000-000-71{} 00", self.0)
    }

    pub fn passport(self) -> String {
        format!("86420{}", self.0)
    }

    pub fn phone(self) -> String {
        format!("+7900000531{}", self.0)
    }

    pub fn email(self) -> String {
        format!("resident{}@example.org", self.0)
    }

    pub fn markers(self) -> [String; 3] {
        [self.snils(), self.phone(), self.email()]
    }

    fn person(self) -> Person {
        let identity = IdentityDocument {
            kind: "passport".into(),
            series: "0000".into(),
            number: self.passport(),
            ..Default::default()
        };
        let contact = Contact { phone: self.phone(), email: self.email(), ..Contact::default() };
        Person {
            name: self.name(),
            snils: self.snils(),
            identity: Some(identity),
            contact,
            ..Person::default()
        }
    }

    pub fn applicant(self) -> Applicant {
        Applicant::Person(self.person())
    }

    pub fn represented(self) -> Applicant {
        let Person { name, snils, identity, contact, role, .. } = Self::ATTORNEY.person();
        let authority = PowerOfAttorney {
            number: "1".into(),
            issued_on: Some(jiff::civil::date(2026, 3, 1)),
            ..Default::default()
        };
        let (principal, basis) = (Box::new(self.applicant()), Default::default());
        Applicant::AuthorisedRepresentative(AuthorisedRepresentative {
            name,
            snils,
            identity,
            authority,
            contact,
            principal,
            basis,
            role,
        })
    }

    /// Returns the person for whom an applicant's case is.
    pub fn of(applicant: &Applicant) -> Self {
        let name = applicant.display_name();
        Self::in_cases().find(|one| name.starts_with(one.last_name())).expect("only residents apply")
    }
}

pub fn form() -> Form {
    Form::parse(r#"{"fields":[{"name":"purpose","label":"Цель"},{"name":"urgent","label":"Срочно","type":"boolean"}]}"#).expect("the form is valid")
}

fn services(level: u32) -> Load {
    static FIXTURE: LazyLock<Load> = LazyLock::new(fixtures::load);
    let mut load = Load { services: Vec::new(), ..FIXTURE.clone() };
    let model = FIXTURE
        .services
        .iter()
        .find(|one| one.code == fixtures::SERVICES[0])
        .expect("the fixture has the service");
    for route in Route::ALL {
        let mut service = Service {
            code: route.name().into(),
            execution: working(7),
            delivery: working(2),
            ..Service::clone(model)
        };
        service.suspensions[0].longest = Some(working(40));
        service.storage.iter_mut().for_each(|storage| storage.term = working(8));
        if level < level::SERVICES {
            load.add_service(service, &Form::default());
            continue;
        }
        let name =
            catalogue::Text { ru: "Льгота малоимущим".into(), en: "Low income".into() };
        let exemptions = vec![FeeExemption { code: EXEMPTION.into(), name, kopecks: 0 }];
        service.details.fee = Some(Fee {
            name: service.name.clone(),
            kopecks: FEE,
            legal_entity_kopecks: None,
            assessed_above: (level >= level::LEDGERS).then_some(1),
            exemptions,
            payee: None,
        });
        service.details.route = route;
        service.details.electronic_result = level >= level::RULES;
        if level >= level::RULES && matches!(route, Route::Authority | Route::Automatic) {
            let details = catalogue::ServiceDetails {
                result_kinds: RESULT_KIND.into(),
                fee: None,
                ..service.details.clone()
            };
            let code = format!("{}-{RESULT_KIND}", route.name());
            load.add_service(
                Service {
                    code,
                    details,
                    documents: service.documents[..1]
                        .iter()
                        .map(|one| catalogue::DocumentKind {
                            need: catalogue::DocumentNeed::WhenApplies,
                            ..one.clone()
                        })
                        .collect(),
                    ..service.clone()
                },
                &Form::default(),
            );
        }
        if level >= level::RULES && matches!(route, Route::Authority | Route::Automatic | Route::Centre) {
            add_ruled(&mut load, &service);
        }
        load.add_service(service, &form());
    }
    load
}

pub fn title() -> catalogue::Text {
    catalogue::Text { ru: "Образец".into(), en: "Sample".into() }
}

fn kinds() -> Arc<KindsModule> {
    let snils = Field {
        name: "snils".into(),
        label: title(),
        hint: Default::default(),
        holds: FieldType::Snils,
        required: false,
        fill: "applicant.snils".into(),
        default: String::new(),
        fixed: false,
    };
    let kind = DataKind {
        code: RESULT_KIND.into(),
        title: title(),
        scope: Default::default(),
        desk: true,
        blocking: false,
        paged: false,
        expires_ms: None,
        fields: vec![snils],
        one_of: Vec::new(),
        proposals: Vec::new(),
    };
    Arc::new(KindsModule {
        code: "answers".into(),
        title: title(),
        channel: REGISTRY.into(),
        kinds: vec![kind],
    })
}

fn process(route: Route) -> Arc<Process> {
    let group = |code: &str, requests, mandatory| GroupSpec {
        code: code.into(),
        title: title(),
        requests: vec![RequestSpec { channel: REGISTRY.into(), kind: code.into() }; requests],
        wait: Wait::All,
        order: SendOrder::Sequential,
        blocking: true,
        mandatory,
        expires_ms: None,
    };
    let asks = vec![
        group("extract", 1, route == Route::Automatic),
        group("pair", 2, false),
        group(SET_KIND, 1, false),
    ];
    Arc::new(Process { module: "samples".into(), service: route.name().into(), asks, claimed: Vec::new() })
}

fn rules(level: u32) -> Arc<Rules> {
    let later = if level < level::SERVICES { "" } else { "extended corrected" };
    let mut text = format!("format = 1\n[mail]\nchannel = \"{MAIL}\"\n");
    for occasion in
        format!("accepted suspended refused ready storage-ending unclaimed issued withdrawn {later}")
            .split_whitespace()
    {
        text += &format!("[on.{occasion}]\nsubject = \"МФЦ\"\nmail = \"{{{{ name }}}}\"\n");
    }
    Arc::new(Rules::read(&text).expect("the rules are valid"))
}

fn register(level: u32) -> Arc<Definition> {
    let column = |code: &str, source| Column {
        code: code.into(),
        name: code.into(),
        source,
        publish_personal: true,
        ..Column::default()
    };
    let columns = vec![column("name", Source::ApplicantName), column("reference", Source::ResultReference)];
    let services = if level >= level::RULES {
        vec!["*".to_owned()]
    } else {
        Route::ALL.map(|route| route.name().to_owned()).into()
    };
    Arc::new(Definition {
        code: REGISTER.into(),
        name: "Результаты".into(),
        public: true,
        columns,
        services,
        ..Definition::default()
    })
}

pub fn window(office: &str, number: &str) -> Window {
    Window {
        office: office.into(),
        number: number.into(),
        ticket_groups: Vec::new(),
        workstation: String::new(),
        scanner: None,
    }
}

fn offices() -> Vec<directory::Command> {
    use directory::Command;
    let hours: Vec<_> =
        (1..=7).map(|weekday| DayHours { weekday, opens_minute: 0, closes_minute: 1_380 }).collect();
    let mut all = Vec::new();
    for code in OFFICES {
        all.push(Command::PutOffice(Office {
            code: code.into(),
            name: code.into(),
            utc_offset_minutes: OFFSET_MINUTES,
            ..Office::default()
        }));
        all.extend(WINDOWS.map(|number| Command::PutWindow(window(code, number))));
        all.extend([Role::Head, Role::Officer].map(|role| Command::PutPerson(staff(role, code))));
        all.push(Command::PutQueueSettings(Box::new(QueueSettings {
            office: code.into(),
            hours: hours.clone(),
            ..Default::default()
        })));
    }
    all
}

/// Raises the cluster to a feature level, and sets up what that level adds.
pub fn raise(cluster: &mut Cluster, to: u32) {
    let from = cluster.level();
    cluster.system(SystemOp::Level { level: to });
    let adds = |level| (from + 1..=to).contains(&level);
    let mut give =
        |by: Principal, id: &str, command| drop(cluster.call(&by, id, command).expect("the region is valid"));
    let (mut loads, mut entries) = (Vec::new(), Vec::new());
    loads.extend((from < level::SERVICES).then(|| catalogue::Command::Load(services(to))));
    loads.extend(adds(level::STATE).then(|| catalogue::Command::LoadKinds(kinds())));
    if adds(level::BASE) {
        loads.push(catalogue::Command::LoadProcesses(Route::ALL.map(process).into()));
        entries = offices();
        for code in [MAIL, REGISTRY] {
            let settings = Box::new(channel::Settings {
                title: title(),
                connectors: vec![connector().id],
                ..Default::default()
            });
            give(admin(), code, AnyCommand::Channel(channel::Command::Configure { settings }));
        }
    }
    if adds(level::DOCUMENTS) || adds(level::SERVICES) {
        loads.extend([
            catalogue::Command::PutRegister(register(to)),
            catalogue::Command::LoadNotices(rules(to)),
        ]);
    }
    if adds(level::SERVICES) {
        let position = Position { authority: AUTHORITY.into(), ..Position::default() };
        let official =
            directory::Person { offices: Vec::new(), position, ..staff(Role::Authority, AUTHORITY) };
        entries
            .extend([directory::Command::PutPerson(official), directory::Command::SetMode { strict: false }]);
        give(
            node(),
            directory::ENTITY_ID,
            AnyCommand::Directory(directory::Command::CreateKey([9; 32].into())),
        );
    }
    loads.into_iter().for_each(|command| give(admin(), catalogue::ENTITY_ID, AnyCommand::Catalogue(command)));
    entries
        .into_iter()
        .for_each(|command| give(admin(), directory::ENTITY_ID, AnyCommand::Directory(command)));
}

/// Returns a new cluster with the region as it is at a feature level.
pub fn cluster(level: u32) -> Cluster {
    static IMAGES: LazyLock<BTreeMap<u32, MemoryEngine>> = LazyLock::new(|| {
        let image = |level| {
            let mut cluster = Cluster::open(MemoryEngine::new(), START_MS - MINUTE_MS);
            cluster.system(SystemOp::Time);
            raise(&mut cluster, level);
            (level, cluster.engine)
        };
        RELEASED.into_iter().chain([FEATURE_LEVEL]).map(image).collect()
    });
    Cluster::open(IMAGES[&level].crash(usize::MAX), START_MS)
}
