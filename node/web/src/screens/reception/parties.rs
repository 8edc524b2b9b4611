//! The parties of a reception and their roles.
//!
//! The first party's fields have no prefix in the draft, and those of party `n` have the prefix `p<n>.`. A page
//! shows one party and always uses the unprefixed names.

use super::{
    people::{self, FieldErrors},
    service,
};
use crate::prelude::*;
use jiff::civil::Date;
use okno_application::{documents::PASSPORT, limits::APPLICANTS_MAX, rules};

pub fn count(draft: &Fields) -> usize {
    draft.get("parties").parse::<usize>().unwrap_or(1).clamp(1, APPLICANTS_MAX)
}

/// Parses a party's position, starting at 0. The position after the last party stands for a new one.
pub fn position(draft: &Fields, text: &str) -> usize {
    text.parse::<usize>().unwrap_or(0).min(count(draft)).min(APPLICANTS_MAX - 1)
}

pub fn prefix(n: usize) -> String {
    if n == 0 { String::new() } else { format!("p{n}.") }
}

/// Returns the fields of every party, without their prefixes.
pub fn all(draft: &Fields) -> Vec<Fields> {
    (0..count(draft)).map(|n| draft.within(&prefix(n))).collect()
}

/// Converts the posted fields of party `n` to changes of the draft.
pub fn changes(draft: &Fields, n: usize, posted: Fields) -> Fields {
    let mut changes = posted.under(&prefix(n));
    if n >= count(draft) {
        changes.set("parties", (n + 1).to_string());
    }
    changes
}

/// Returns the changes that remove party `n`, which is not the first, and move the later ones up.
pub fn removal(draft: &Fields, n: usize) -> Fields {
    let (mut changes, count) = (Fields::default(), count(draft));
    if !(1..count).contains(&n) {
        return changes;
    }
    for at in n..count {
        let own = prefix(at);
        for (name, _) in draft.within(&own).iter() {
            changes.set(format!("{own}{name}"), "");
        }
        for (name, text) in draft.within(&prefix(at + 1)).iter() {
            changes.set(format!("{own}{name}"), text);
        }
    }
    changes.set("parties", (count - 1).to_string());
    changes
}

pub fn role<'a>(service: &'a v1::Service, party: &Fields) -> Option<&'a v1::PartyRole> {
    service.roles.iter().find(|role| role.code == party.get("role"))
}

/// Returns the name of a party's role, or else "Заявитель".
pub fn title<'a>(l: Language, service: &'a v1::Service, party: &Fields) -> &'a str {
    role(service, party)
        .map_or(l.t("Заявитель", "Applicant"), |role| service::text(l, role.name.as_ref()))
}

/// Returns what rules may ask about a party.
pub fn facts(party: &Fields, today: Date) -> rules::Party<'_> {
    let kind = match people::kind(party) {
        "foreign_person" => "non_citizen",
        "foreign_entity_representative" => "foreign_legal_entity",
        same => same,
    };
    let representative = match party.get("rep_basis") {
        _ if !people::is_represented(party) && kind != "foreign_legal_entity" => "none",
        "" => "attorney",
        basis => basis,
    };
    let born = people::birth_date(party.get("birth_date"), today);
    rules::Party { role: party.get("role"), kind, born, sex: party.get("sex"), representative }
}

/// Returns true if a rule waives the proof of identity, so that a party may have no number at all.
pub fn may_lack_numbers(service: &v1::Service) -> bool {
    service.rules.iter().flat_map(|rule| &rule.waive).any(|code| code == PASSPORT)
}

fn holders(role: &v1::PartyRole, parties: &[Fields]) -> usize {
    parties.iter().filter(|party| party.get("role") == role.code).count()
}

fn has_room(role: &v1::PartyRole, parties: &[Fields]) -> bool {
    role.max == 0 || holders(role, parties) < role.max as usize
}

/// Returns the first role that has too few parties.
pub fn lacking<'a>(service: &'a v1::Service, parties: &[Fields]) -> Option<&'a v1::PartyRole> {
    service.roles.iter().find(|role| holders(role, parties) < role.min as usize)
}

/// Returns the role to propose for one more party.
pub fn next_role<'a>(service: &'a v1::Service, parties: &[Fields]) -> Option<&'a v1::PartyRole> {
    lacking(service, parties).or_else(|| service.roles.iter().find(|role| has_room(role, parties)))
}

/// Marks an identity document or a СНИЛС that an earlier party has, or that a representative shares with the
/// principal. One person may still be a party and represent others.
pub fn repeated_numbers(
    l: Language,
    applicant: &v1::Applicant,
    earlier: &[Fields],
    today: Date,
) -> FieldErrors {
    let is_person = |party: &Fields| matches!(people::kind(party), "person" | "foreign_person");
    let own = people::write(applicant);
    let earlier = earlier.iter().filter_map(|party| people::read(l, party, today).ok());
    let earlier: Vec<Fields> = earlier.map(|one| people::write(&one)).filter(is_person).collect();
    let mut errors = FieldErrors::new();
    for name in ["document", "snils"].into_iter().filter(|name| is_person(&own) && !own.get(name).is_empty())
    {
        let is_same = |other: &Fields| {
            other.get(name) == own.get(name)
                && (name == "snils" || other.get("document_kind") == own.get("document_kind"))
        };
        if let Some(other) = earlier.iter().find(|other| is_same(other)) {
            let text =
                l.t("Этот номер уже указан у другого участника", "Another party already has this number");
            errors.insert(name.to_owned(), format!("{text}: {}", people::name(other)));
        }
        if is_same(&own.within(people::REPRESENTATIVE)) {
            let text = l.t("Этот номер уже указан у заявителя", "The applicant already has this number");
            errors.insert(format!("{}{name}", people::REPRESENTATIVE), text.to_owned());
        }
    }
    errors
}

/// Builds one party's applicant and checks that it suits the service, given the `earlier` parties.
pub fn read_one(
    l: Language,
    service: &v1::Service,
    earlier: &[Fields],
    party: &Fields,
    today: Date,
) -> Result<v1::Applicant, FieldErrors> {
    let applicant = people::read(l, party, today);
    let mut errors = applicant.as_ref().err().cloned().unwrap_or_default();
    let role = role(service, party);
    let is_unconfirmed = |prefix: &str| {
        party.get(&format!("{prefix}names_read")) == "1"
            && party.get(&format!("{prefix}names_checked")).is_empty()
    };
    let confirm = l.t(
        "Сверьте фамилию, имя и отчество с паспортом и отметьте это",
        "Compare the names with the passport, and tick the box",
    );
    let has_no_number =
        matches!(people::kind(party), "person" | "foreign_person") && super::visits::number(party).is_none();
    let checks = [ (super::certificate::is_power_misplaced(party), "rep_poa_certified_by", l.t("Проверенная МЧД выдана другому человеку или от другого имени. Проверьте его МЧД или впишите другую доверенность, а прежнюю уберите из документов", "The checked power of attorney names other people. Check or enter another one, and remove the earlier one from the documents")),
        (is_unconfirmed(""), "names_checked", confirm),
        (is_unconfirmed(people::REPRESENTATIVE), "rep_names_checked", confirm),
        (
            has_no_number && !may_lack_numbers(service),
            "document",
            l.t("Впишите номер документа, СНИЛС или ИНН", "Type the document's number, the SNILS or the INN"),
        ),
        (role.is_none() && !service.roles.is_empty(), "role", l.t("Выберите роль", "Choose a role")),
        (
            role.is_some_and(|role| !has_room(role, earlier)),
            "role",
            l.t("Участников с этой ролью уже достаточно", "This role has enough parties already"),
        ),
        (
            !service::is_eligible(service, people::kind(party)),
            "kind",
            l.t("Услуга не для таких заявителей", "The service is not for this kind of applicant"),
        ),
        (
            !service.representative && people::is_represented(party) && party.get("rep_basis").is_empty(),
            "rep_basis",
            l.t(
                "По доверенности эту услугу получить нельзя",
                "This service is not available under a power of attorney",
            ),
        ),
    ];
    for (_, name, text) in checks.into_iter().filter(|(fails, ..)| *fails) {
        errors.entry(name.to_owned()).or_insert_with(|| text.to_owned());
    }
    for fact in facts(party, today).unknown_facts(service.rules.iter().flat_map(|rule| &rule.when)) {
        let text = l.t(
            "Для этой услуги нужно: от этого зависят документы или пошлина",
            "This service needs it: the documents or the fee depend on it",
        );
        errors.entry(fact.field().to_owned()).or_insert_with(|| text.to_owned());
    }
    if let Ok(applicant) = &applicant {
        errors.extend(repeated_numbers(l, applicant, earlier, today));
    }
    match applicant {
        Ok(applicant) if errors.is_empty() => {
            Ok(v1::Applicant { role: role.map(|role| role.code.clone()).unwrap_or_default(), ..applicant })
        }
        _ => Err(errors),
    }
}

/// Builds all applicants, or returns the position of the first party that is wrong or missing.
pub fn read(
    l: Language,
    service: &v1::Service,
    draft: &Fields,
    today: Date,
) -> Result<Vec<v1::Applicant>, usize> {
    let parties = all(draft);
    let read = |n: usize| read_one(l, service, &parties[..n], &parties[n], today).map_err(|_| n);
    let applicants = (0..parties.len()).map(read).collect::<Result<_, _>>()?;
    if lacking(service, &parties).is_some() { Err(parties.len()) } else { Ok(applicants) }
}

/// Returns the name of the person who is at the window for a party.
pub fn present(party: &Fields) -> String {
    let own = party.within(if people::is_represented(party) { people::REPRESENTATIVE } else { "" });
    Some(people::person(&own)).filter(|name| !name.is_empty()).unwrap_or_else(|| people::name(party))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sale() -> v1::Service {
        let role = |code: &str, max| v1::PartyRole { code: code.to_owned(), name: None, min: 1, max };
        v1::Service { roles: vec![role("seller", 1), role("buyer", 0)], ..Default::default() }
    }

    fn draft(parties: &[(&str, &str)]) -> Fields {
        let mut draft = Fields::default();
        for (n, (name, role)) in parties.iter().enumerate() {
            let mut party = Fields::default();
            party.set("document", format!("0000 00000{}", n + 1));
            party.set("last_name", *name);
            party.set("role", *role);
            draft.merge(changes(&draft, n, party));
        }
        draft
    }

    fn roles(service: &v1::Service, draft: &Fields) -> Result<Vec<String>, usize> {
        let applicants = read(Language::Russian, service, draft, jiff::civil::date(2026, 12, 22))?;
        Ok(applicants.into_iter().map(|one| one.role).collect())
    }

    #[test]
    fn every_role_gets_as_many_parties_as_it_allows() {
        let (seller, buyer) = (("Образцова", "seller"), ("Примеров", "buyer"));
        assert_eq!(roles(&sale(), &draft(&[seller])), Err(1), "the buyer is missing");
        assert_eq!(roles(&sale(), &draft(&[seller, seller, buyer])), Err(1), "there is one seller at most");
        assert_eq!(roles(&sale(), &draft(&[seller, buyer])), Ok(vec!["seller".into(), "buyer".into()]));
        assert_eq!(roles(&v1::Service::default(), &draft(&[seller])), Ok(vec![String::new()]));
    }

    #[test]
    fn later_parties_move_up_when_one_is_removed() {
        let mut draft = draft(&[("Образцова", "seller"), ("Примеров", "buyer"), ("Заменов", "buyer")]);
        draft.set("p1.phone", "+7 900 000-00-00");
        draft.merge(removal(&draft, 1));
        assert_eq!(all(&draft).iter().map(people::name).collect::<Vec<_>>(), ["Образцова", "Заменов"]);
        assert!(!draft.has("p1.phone") && !draft.has("p2.last_name"));
    }

    #[test]
    fn two_parties_cannot_share_a_passport_or_a_snils() {
        let mut draft = draft(&[("Образцова", "seller"), ("Примеров", "buyer")]);
        for (name, text) in
            [("snils", "112-233-445 95"), ("p1.snils", "11223344595"), ("p1.document", "0000000001")]
        {
            draft.set(name, text);
        }
        let parties = all(&draft);
        let errors =
            read_one(Language::Russian, &sale(), &parties[..1], &parties[1], jiff::civil::date(2026, 12, 22))
                .expect_err("both numbers are taken");
        assert_eq!(errors.keys().collect::<Vec<_>>(), ["document", "snils"]);
    }
}
