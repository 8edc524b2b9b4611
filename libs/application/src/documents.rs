//! The kinds of document that services share. The reception knows what to cite for them, so they have the same code everywhere.

pub const APPLICATION: &str = "application";
/// The codes under which the shipped services list the paper that their applicants sign. A region's own service uses the first.
pub const APPLICATIONS: [&str; 4] = [APPLICATION, "request", "p21001", "questionnaire"];
pub const PASSPORT: &str = "passport";
/// The kind of a result that the authority sent back. Every service knows it.
pub const RESULT: &str = "result";
/// The kinds whose originals do not go back to the applicant.
pub const KEPT: [&str; 5] = [APPLICATION, "request", "photo", "fee", "payment"];

#[derive(Debug, Clone, Copy)]
pub struct SharedKind {
    pub code: &'static str,
    pub name: &'static str,
    pub name_en: &'static str,
    /// Other Russian names, in lower case.
    aliases: &'static [&'static str],
    /// True if the applicant usually shows the document and takes it back.
    pub returned: bool,
}

const fn kind(
    code: &'static str,
    name: &'static str,
    name_en: &'static str,
    aliases: &'static [&'static str],
    returned: bool,
) -> SharedKind {
    SharedKind { code, name, name_en, aliases, returned }
}

#[rustfmt::skip]
pub const KINDS: [SharedKind; 9] = [
    kind(APPLICATION, "Заявление", "Application", &["заявление о предоставлении услуги"], false),
    kind(PASSPORT, "Паспорт или иной документ, удостоверяющий личность", "Passport or another proof of identity",
        &["паспорт", "паспорт заявителя", "паспорт рф", "паспорт гражданина рф", "документ, удостоверяющий личность"], true),
    kind("power-of-attorney", "Доверенность или иной документ о полномочиях представителя",
        "Power of attorney or another proof of the representative's powers", &["доверенность"], false),
    kind("birth-certificate", "Свидетельство о рождении", "Birth certificate", &[], true),
    kind("marriage-certificate", "Свидетельство о браке", "Marriage certificate", &["свидетельство о заключении брака"], true),
    kind("guardianship", "Акт о назначении опекуна или попечителя", "Act that appoints the guardian", &[], true),
    kind("photo", "Фотографии", "Photographs", &["фото", "фотография"], false),
    kind("consent", "Согласия третьих лиц", "Consents of third parties", &[], false),
    kind("fee", "Сведения об уплате государственной пошлины", "Proof that the state fee was paid", &["квитанция", "квитанция об оплате"], false),
];

/// Returns the shared kind that has this name.
pub fn named(name: &str) -> Option<&'static SharedKind> {
    let name = crate::typed::line(name).to_lowercase();
    KINDS.iter().find(|kind| kind.name.to_lowercase() == name || kind.aliases.contains(&name.as_str()))
}
