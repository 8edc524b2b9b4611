//! The centre's agreement with an authority (R-I18, R-C4), and the contract of an engaged organisation (R-S1).

use super::{Catalogue, Service, Term, check::Checker, files::DateV1, service_file::TermV1};
use crate::{
    entity::Refusal,
    file_ref::{FileRef, Media},
    refusal::{AGREEMENT_BROKEN, refuse},
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};

/// A document that permits some services for a period.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Contract {
    pub number: String,
    pub from: Option<Date>,
    pub until: Option<Date>,
    /// The codes of the permitted services, each with its variants. It is empty if all are permitted.
    pub services: Vec<String>,
}

impl Contract {
    /// Refuses a new case that the contract does not cover. `title` is the Russian name of such a document.
    pub fn expect_covers(&self, title: &str, service: &Service, day: Date) -> Result<(), Refusal> {
        let is_listed = self.services.is_empty()
            || self.services.iter().any(|code| [&service.code, &service.details.parent].contains(&code));
        let (ru, en) = match (self.from, self.until) {
            (Some(from), _) if day < from => {
                (format!("действует с {}", from.strftime("%d.%m.%Y")), format!("begins on {from}"))
            }
            (_, Some(until)) if day > until => {
                (format!("не действует после {}", until.strftime("%d.%m.%Y")), format!("ended on {until}"))
            }
            _ if !is_listed => {
                ("не включает эту услугу".to_owned(), "does not include this service".to_owned())
            }
            _ => return Ok(()),
        };
        Err(self.refusal(&format!("{title} № {} {ru}", self.number), &en))
    }

    fn refusal(&self, russian: &str, english: &str) -> Refusal {
        Refusal {
            text_ru: russian.to_owned(),
            text_en: format!("Agreement {} {english}", self.number),
            ..refuse(AGREEMENT_BROKEN).with("agreement", self.number.clone())
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Agreement {
    pub contract: Contract,
    /// The data kinds that the cases of the authority's services may request. It is empty if all may be.
    pub kinds: Vec<String>,
    /// The term for passing a case on, for the services that have none of their own.
    pub transfer: Option<Term>,
    /// The formats that an electronic set may have. It is empty if it may have any.
    pub formats: Vec<String>,
    /// The size limit of each file of a set.
    pub file_megabytes: Option<u32>,
    /// True if each file of a set must have a signature.
    pub signed_files: bool,
    /// The pattern of the files' names in a set, or empty if they keep their own.
    pub file_names: String,
}

impl Agreement {
    /// Refuses a data kind that the cases of the authority's services may not request.
    pub fn expect_kind(&self, code: &str) -> Result<(), Refusal> {
        if self.kinds.is_empty() || self.kinds.iter().any(|kind| kind == code) {
            return Ok(());
        }
        let russian = format!("Соглашение с ведомством № {} не включает этот запрос", self.contract.number);
        Err(self.contract.refusal(&russian, "does not include this request"))
    }

    /// Returns the name of a set's `n`th file, if the agreement prescribes one.
    pub fn file_name(&self, number: &str, document: &str, n: usize, media: Media) -> Option<String> {
        let name = self
            .file_names
            .replace("{number}", number)
            .replace("{document}", document)
            .replace("{n}", &n.to_string());
        (!name.is_empty()).then(|| format!("{name}.{}", format_of(media)))
    }

    /// Refuses a file that the authority does not take in an electronic set.
    pub fn expect_file(&self, file: &FileRef, is_signed: bool) -> Result<(), Refusal> {
        let format = format_of(file.media);
        let (ru, en) = match self.file_megabytes {
            _ if !self.formats.is_empty() && !self.formats.iter().any(|own| own == format) => (
                format!("только форматы {}", self.formats.join(", ")),
                format!("only the formats {}", self.formats.join(", ")),
            ),
            Some(most) if file.size > u64::from(most) << 20 => {
                (format!("файлы не больше {most} МБ"), format!("files of at most {most} MiB"))
            }
            _ if self.signed_files && !is_signed => {
                ("только подписанные файлы".to_owned(), "only signed files".to_owned())
            }
            _ => return Ok(()),
        };
        let russian =
            format!("Файл «{}» не подходит: соглашение № {} допускает {ru}", file.name, self.contract.number);
        Err(self.contract.refusal(&russian, &format!("allows {en}")).with("file", file.name.clone()))
    }

    pub(super) fn check(&self, checker: &mut Checker, is_service: impl Fn(&str) -> bool) {
        let Contract { number, from, until, services } = &self.contract;
        checker.text("number", number);
        for code in services.iter().filter(|code| !is_service(code)) {
            checker.fault("services", "Такой услуги нет в каталоге", "the code of a service", code);
        }
        if from.zip(*until).is_some_and(|(from, until)| until < from) {
            checker.fault(
                "until",
                "Соглашение кончается раньше, чем начинается",
                "a day not before `from`",
                "an earlier one",
            );
        }
        for (key, codes) in [("services", services), ("kinds", &self.kinds), ("formats", &self.formats)] {
            checker.list_of(key, codes.len(), CODES_MAX);
            codes.iter().for_each(|code| checker.code(key, code));
        }
        for format in self.formats.iter().filter(|format| {
            [Media::Pdf, Media::Jpeg, Media::Png, Media::Tiff, Media::Xml]
                .iter()
                .all(|media| format_of(*media) != *format)
        }) {
            checker.fault("formats", "Такого формата нет", "pdf, jpeg, png, tiff or xml", format);
        }
        let is_plain = |name: String| {
            name.len() <= 100 && name.chars().all(|one| one.is_alphanumeric() || "-_. ".contains(one))
        };
        if self
            .file_name("1", "a", 1, Media::Pdf)
            .is_some_and(|name| !is_plain(name) || !self.file_names.contains("{n}"))
        {
            checker.fault(
                "file_names",
                "В имени нужны {n}, буквы, цифры, {number} или {document}",
                "{n} with letters, digits, {number} or {document}",
                &self.file_names,
            );
        }
        self.transfer.iter().for_each(|term| checker.term("transfer", term));
    }
}

fn format_of(media: Media) -> &'static str {
    media.name().rsplit('/').next().unwrap_or_default()
}

/// The length limit of an agreement's lists.
pub const CODES_MAX: usize = 500;

impl Catalogue {
    /// Returns the agreement with the authority of a service, if one is recorded.
    pub fn agreement(&self, service: &Service) -> Option<&Agreement> {
        self.authority(&service.authority)?.agreement.as_deref()
    }

    /// Returns the active services whose rules require a request that their authority's agreement does not allow, each with that
    /// request's first kind.
    pub fn barred_requests(&self) -> Vec<(&Service, &str)> {
        let mut barred = Vec::new();
        for service in self.services().filter(|service| service.active) {
            let Some(agreement) = self.agreement(service) else { continue };
            for rule in &service.details.rules {
                let is_barred = rule.requests.iter().all(|code| agreement.expect_kind(code).is_err());
                barred
                    .extend(rule.requests.first().filter(|_| is_barred).map(|code| (service, code.as_str())));
            }
        }
        barred.dedup_by_key(|(service, code)| (&service.code, *code));
        barred
    }

    /// Returns true if the service is active, and its authority's agreement covers it on this day.
    pub fn takes_cases(&self, service: &Service, day: Date) -> bool {
        service.active
            && self.agreement(service).is_none_or(|one| one.contract.expect_covers("", service, day).is_ok())
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct AgreementV1 {
    number: String,
    from: Option<DateV1>,
    until: Option<DateV1>,
    #[serde(default)]
    services: Vec<String>,
    #[serde(default)]
    kinds: Vec<String>,
    transfer: Option<TermV1>,
    #[serde(default)]
    formats: Vec<String>,
    file_megabytes: Option<u32>,
    #[serde(default)]
    signed_files: bool,
    #[serde(default)]
    file_names: String,
}

impl From<AgreementV1> for Agreement {
    fn from(
        AgreementV1 {
            number,
            from,
            until,
            services,
            kinds,
            transfer,
            formats,
            file_megabytes,
            signed_files,
            file_names,
        }: AgreementV1,
    ) -> Self {
        let contract =
            Contract { number, from: from.map(|day| day.0), until: until.map(|day| day.0), services };
        Self {
            contract,
            kinds,
            transfer: transfer.map(Into::into),
            formats,
            file_megabytes,
            signed_files,
            file_names,
        }
    }
}
