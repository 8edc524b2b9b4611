//! The `[[service]]` table of a catalogue file.

use super::{
    details::{Fee, FeeExemption, FeePayee, Ground, PartyRole, Route, ServiceDetails},
    files::{DateV1, NameV1, SourceV1},
    model::{
        DayKind, DocumentForm, DocumentKind, DocumentNeed, InSet, ReceiverKind, Service, Storage,
        SuspensionReason, Term,
    },
};
use crate::typed;
use okno_application::{Form, rules::Rule};
use serde::Deserialize;

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
enum DayKindV1 {
    Working,
    Calendar,
}

impl DayKindV1 {
    fn term(self, days: u16) -> Term {
        let kind = match self {
            DayKindV1::Working => DayKind::Working,
            DayKindV1::Calendar => DayKind::Calendar,
        };
        Term { days, kind }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct TermV1 {
    days: u16,
    kind: DayKindV1,
}

impl From<TermV1> for Term {
    fn from(term: TermV1) -> Self {
        term.kind.term(term.days)
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SourcedTermV1 {
    days: u16,
    kind: DayKindV1,
    source: SourceV1,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum ReceiverV1 {
    Person,
    NonCitizen,
    SoleTrader,
    LegalEntity,
    ForeignLegalEntity,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum NeedV1 {
    Required,
    WhenApplies,
    Interagency,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum FormV1 {
    Original,
    Copy,
    OriginalAndCopy,
    Any,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum SetV1 {
    Required,
    WithScan,
    Never,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct DocumentV1 {
    code: String,
    name: NameV1,
    need: NeedV1,
    form: FormV1,
    set: Option<SetV1>,
    #[serde(default)]
    returned: bool,
}

impl From<DocumentV1> for DocumentKind {
    fn from(document: DocumentV1) -> Self {
        DocumentKind {
            code: document.code,
            name: document.name.into(),
            need: match document.need {
                NeedV1::Required => DocumentNeed::Required,
                NeedV1::WhenApplies => DocumentNeed::WhenApplies,
                NeedV1::Interagency => DocumentNeed::Interagency,
            },
            form: match document.form {
                FormV1::Original => DocumentForm::Original,
                FormV1::Copy => DocumentForm::Copy,
                FormV1::OriginalAndCopy => DocumentForm::OriginalAndCopy,
                FormV1::Any => DocumentForm::Any,
            },
            set: match document.set {
                None => InSet::AsNeeded,
                Some(SetV1::Required) => InSet::Required,
                Some(SetV1::WithScan) => InSet::WithScan,
                Some(SetV1::Never) => InSet::Never,
            },
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SuspensionV1 {
    code: String,
    name: NameV1,
    longest: Option<TermV1>,
    source: SourceV1,
}

impl From<SuspensionV1> for SuspensionReason {
    fn from(reason: SuspensionV1) -> Self {
        SuspensionReason {
            code: reason.code,
            name: reason.name.into(),
            longest: reason.longest.map(Into::into),
            source: reason.source.into(),
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ServiceV1 {
    code: String,
    name: NameV1,
    authority: String,
    group: String,
    #[serde(default = "yes")]
    active: bool,
    receivers: Vec<ReceiverV1>,
    #[serde(default = "yes")]
    representative: bool,
    execution: TermV1,
    source: SourceV1,
    delivery: SourcedTermV1,
    storage: Option<SourcedTermV1>,
    documents: Vec<DocumentV1>,
    documents_source: SourceV1,
    #[serde(default)]
    suspensions: Vec<SuspensionV1>,
    in_force_from: Option<DateV1>,
    #[serde(default)]
    short_name: NameV1,
    #[serde(default)]
    parent: String,
    #[serde(default)]
    synonyms: Vec<String>,
    #[serde(default)]
    situations: Vec<String>,
    #[serde(default)]
    registry_ids: Vec<String>,
    #[serde(default)]
    offices: Vec<String>,
    #[serde(default)]
    department: String,
    #[serde(default)]
    route: RouteV1,
    #[serde(default)]
    roles: Vec<RoleV1>,
    #[serde(default)]
    acceptance_grounds: Vec<GroundV1>,
    #[serde(default)]
    refusal_grounds: Vec<GroundV1>,
    #[serde(default)]
    form: Form,
    fee: Option<FeeV1>,
    #[serde(default)]
    rules: Vec<RuleV1>,
    #[serde(default)]
    signed_decision: bool,
    #[serde(default)]
    electronic_result: bool,
    #[serde(default)]
    result_kinds: String,
    transfer: Option<TermV1>,
}

fn yes() -> bool {
    true
}

impl ServiceV1 {
    /// Returns the service and its application form.
    pub(super) fn into_parts(self) -> (Service, Form) {
        let service = self;
        let returned = service.documents.iter().filter(|document| document.returned);
        let details = ServiceDetails {
            edition: 0,
            in_force_from: service.in_force_from.map(|from| from.0),
            short_name: service.short_name.into(),
            parent: service.parent,
            synonyms: service.synonyms,
            situations: service.situations,
            registry_ids: service.registry_ids,
            offices: service.offices,
            department: service.department,
            route: service.route.into(),
            roles: service.roles.into_iter().map(Into::into).collect(),
            fee: service.fee.map(Into::into),
            acceptance_grounds: service.acceptance_grounds.into_iter().map(Into::into).collect(),
            refusal_grounds: service.refusal_grounds.into_iter().map(Into::into).collect(),
            transfer: service.transfer.map(Into::into),
            returned_documents: returned.map(|document| document.code.clone()).collect(),
            form: None,
            rules: service.rules.into_iter().map(Into::into).collect(),
            questions: Vec::new(),
            signed_decision: service.signed_decision,
            electronic_result: service.electronic_result,
            result_kinds: service.result_kinds,
        };
        let record = Service {
            code: service.code,
            name: service.name.into(),
            authority: service.authority,
            // Convert a Latin look-alike to the Russian letter.
            group: typed::ticket(&service.group),
            active: service.active,
            execution: service.execution.into(),
            delivery: service.delivery.kind.term(service.delivery.days),
            source: service.source.into(),
            delivery_source: service.delivery.source.into(),
            receivers: service.receivers.into_iter().map(Into::into).collect(),
            representative: service.representative,
            documents: service.documents.into_iter().map(Into::into).collect(),
            documents_source: service.documents_source.into(),
            suspensions: service.suspensions.into_iter().map(Into::into).collect(),
            storage: service.storage.map(|storage| Storage {
                term: storage.kind.term(storage.days),
                source: storage.source.into(),
            }),
            details,
        };
        (record, service.form)
    }
}

impl From<ReceiverV1> for ReceiverKind {
    fn from(receiver: ReceiverV1) -> Self {
        match receiver {
            ReceiverV1::Person => ReceiverKind::Person,
            ReceiverV1::NonCitizen => ReceiverKind::NonCitizen,
            ReceiverV1::SoleTrader => ReceiverKind::SoleTrader,
            ReceiverV1::LegalEntity => ReceiverKind::LegalEntity,
            ReceiverV1::ForeignLegalEntity => ReceiverKind::ForeignLegalEntity,
        }
    }
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "snake_case")]
enum RouteV1 {
    #[default]
    Authority,
    IssuedByAuthority,
    Centre,
    OnTheSpot,
    Automatic,
    ResultOnly,
}

impl From<RouteV1> for Route {
    fn from(route: RouteV1) -> Self {
        match route {
            RouteV1::Authority => Route::Authority,
            RouteV1::IssuedByAuthority => Route::IssuedByAuthority,
            RouteV1::Centre => Route::Centre,
            RouteV1::OnTheSpot => Route::OnTheSpot,
            RouteV1::Automatic => Route::Automatic,
            RouteV1::ResultOnly => Route::ResultOnly,
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct GroundV1 {
    code: String,
    name: NameV1,
}

impl From<GroundV1> for Ground {
    fn from(ground: GroundV1) -> Self {
        Ground { code: ground.code, name: ground.name.into() }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RoleV1 {
    code: String,
    name: NameV1,
    #[serde(default)]
    min: u32,
    #[serde(default)]
    max: u32,
}

impl From<RoleV1> for PartyRole {
    fn from(role: RoleV1) -> Self {
        PartyRole { code: role.code, name: role.name.into(), min: role.min, max: role.max }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ExemptionV1 {
    code: String,
    name: NameV1,
    #[serde(default)]
    kopecks: u64,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct PayeeV1 {
    name: String,
    inn: String,
    kpp: String,
    account: String,
    bank: String,
    bik: String,
    bank_account: String,
    kbk: String,
    oktmo: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FeeV1 {
    name: NameV1,
    kopecks: u64,
    legal_entity_kopecks: Option<u64>,
    assessed_above: Option<u64>,
    #[serde(default)]
    exemptions: Vec<ExemptionV1>,
    payee: Option<PayeeV1>,
}

impl From<FeeV1> for Fee {
    fn from(fee: FeeV1) -> Self {
        let exemption =
            |one: ExemptionV1| FeeExemption { code: one.code, name: one.name.into(), kopecks: one.kopecks };
        Fee {
            name: fee.name.into(),
            kopecks: fee.kopecks,
            legal_entity_kopecks: fee.legal_entity_kopecks,
            assessed_above: fee.assessed_above,
            exemptions: fee.exemptions.into_iter().map(exemption).collect(),
            payee: fee.payee.map(
                |PayeeV1 { name, inn, kpp, account, bank, bik, bank_account, kbk, oktmo }| FeePayee {
                    name,
                    inn,
                    kpp,
                    account,
                    bank,
                    bik,
                    bank_account,
                    kbk,
                    oktmo,
                },
            ),
        }
    }
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct RuleV1 {
    code: String,
    name: NameV1,
    when: Vec<String>,
    require: Vec<String>,
    waive: Vec<String>,
    fee_kopecks: Option<u64>,
    payer: String,
    requests: Vec<String>,
    collect: String,
}

impl From<RuleV1> for Rule {
    fn from(
        RuleV1 { code, name, when, require, waive, fee_kopecks, payer, requests, collect }: RuleV1,
    ) -> Self {
        let super::Text { ru: name, en: name_en } = name.into();
        Rule { code, name, name_en, when, require, waive, fee_kopecks, payer, requests, collect }
    }
}
