//! Reads and checks a machine-readable power of attorney (МЧД) in the format EMCHD_1.

use crate::failure::Failure;
use jiff::civil::Date;
use okno_domain::typed::{digits, line, name_key};
use okno_proto::v1::{self, SignedPerson};
use roxmltree::Node;

const NAMESPACE: &str = "urn://x-artefacts/EMCHD_1";
/// The maximum size of a file. Real ones have under 13 kB.
const KIB_MAX: u64 = 256;

fn wrong(russian: &str, english: &str) -> Failure {
    let refusal =
        okno_domain::refusal::refuse(okno_domain::refusal::FIELD_INVALID).with("power_of_attorney", english);
    Failure::Refused(okno_domain::entity::Refusal {
        text_ru: format!("Доверенность не принята: {russian}"),
        text_en: format!("The power of attorney is refused: {english}"),
        ..refusal
    })
}

pub(super) fn expect_size(bytes: u64) -> Result<(), Failure> {
    if bytes > KIB_MAX << 10 {
        return Err(wrong(
            &format!("её файл больше {KIB_MAX} КиБ"),
            &format!("its file exceeds {KIB_MAX} KiB"),
        ));
    }
    Ok(())
}

fn all<'a, 'i>(node: Node<'a, 'i>, path: &str) -> Vec<Node<'a, 'i>> {
    path.split('/').fold(vec![node], |found, name| {
        found.iter().flat_map(Node::children).filter(|child| child.has_tag_name((NAMESPACE, name))).collect()
    })
}

fn attribute(node: Option<&Node<'_, '_>>, name: &str) -> String {
    line(node.and_then(|node| node.attribute(name)).unwrap_or_default())
}

fn person(node: Node<'_, '_>) -> SignedPerson {
    let [last_name, first_name, middle_name] =
        ["Фамилия", "Имя", "Отчество"].map(|name| attribute(all(node, "СведФЛ/ФИО").first(), name));
    let [snils, inn, ogrnip] = ["СНИЛС", "ИННФЛ", "ОГРНИП"].map(|name| digits(&attribute(Some(&node), name)));
    SignedPerson {
        name: Some(v1::PersonName { last_name, first_name, middle_name }),
        snils,
        inn,
        ogrnip,
        post: attribute(Some(&node), "Должность"),
        ..Default::default()
    }
}

/// Returns the people who may sign for the principal alone.
fn principals(node: Node<'_, '_>) -> Vec<SignedPerson> {
    let heads =
        all(node, "РосОргДовер/ЛицоБезДов").into_iter().filter(|head| head.attribute("ПолнЮЛ") == Some("1"));
    let heads = heads.flat_map(|head| all(head, "СвФЛ")).map(|head| {
        let [organisation, organisation_inn, ogrn, kpp] = ["НаимОрг", "ИННЮЛ", "ОГРН", "КПП"]
            .map(|name| attribute(all(node, "РосОргДовер/СвРосОрг").first(), name));
        SignedPerson { organisation, organisation_inn, ogrn, kpp, ..person(head) }
    });
    let is_company = |head: &SignedPerson| !head.organisation_inn.is_empty();
    heads
        .filter(is_company)
        .chain([all(node, "ИПДовер"), all(node, "ФЛДовер")].concat().into_iter().map(person))
        .collect()
}

/// Says why no certificate proves that the principal has signed.
fn unproven(principal: Node<'_, '_>, signers: &[SignedPerson]) -> Failure {
    let names = signers
        .iter()
        .filter_map(|one| one.name.as_ref())
        .map(|name| format!("{} {}", name.last_name, name.first_name));
    let (names, has) = (Vec::from_iter(names).join(", "), |path| !all(principal, path).is_empty());
    let (russian, english) = if has("РосОргДовер/ЛицоБезДов/СВЮЛ") || has("РосОргДовер/ЛицоБезДов/СвИП")
    {
        (
            "за доверителя действует управляющая организация или управляющий, и их полномочия проверяет специалист по ЕГРЮЛ",
            "a managing company or a manager acts for the principal, which must be checked by hand",
        )
    } else if has("ИнОргДовер")
        || all(principal, "РосОргДовер/ЛицоБезДов").iter().any(|head| head.attribute("ПолнЮЛ") == Some("2"))
    {
        (
            "доверенность иностранной организации или совместно действующих руководителей проверяет специалист",
            "a foreign principal, or heads who act jointly, must be checked by hand",
        )
    } else {
        (
            "её подписал не доверитель. За организацию подписывает руководитель, сертификатом с её ИНН",
            "the principal has not signed it. A company's head needs a certificate with its ИНН",
        )
    };
    wrong(&format!("{russian}. Подпись: {names}"), &format!("{english}. It is signed by {names}"))
}

/// Refuses a principal who differs from the signer in a detail that the certificate has. The signer wrote the file, so only the
/// certificate proves who they are.
fn expect_same(principal: &SignedPerson, signer: &SignedPerson) -> Result<(), Failure> {
    let names = [principal, signer].map(|one| one.name.clone().unwrap_or_default());
    let [named, signed] = names
        .each_ref()
        .map(|name| line(&format!("{} {} {}", name.last_name, name.first_name, name.middle_name)));
    if signed.is_empty() && !named.is_empty() {
        return Err(wrong(
            "в сертификате не удалось прочитать имя подписавшего, поэтому её проверяет специалист",
            "the signer's name cannot be read from the certificate, so it must be checked by hand",
        ));
    }
    // Either may omit the patronymic.
    let [short, signed_short] =
        names.each_ref().map(|name| name_key(&format!("{}{}", name.last_name, name.first_name)));
    let is_abridged = short == signed_short && names.iter().any(|name| name.middle_name.is_empty());
    if name_key(&named) != name_key(&signed) && !is_abridged {
        return Err(wrong(
            &format!("в ней указан доверитель «{named}», а подпись поставил(а) «{signed}»"),
            &format!("it names {named} as the principal, but {signed} has signed it"),
        ));
    }
    // «Директор» also stands for «Генеральный директор», but not for «Заместитель директора».
    let [own, certified] = [principal, signer].map(|one| name_key(&one.post));
    if !principal.organisation_inn.is_empty() && !own.ends_with(&certified) && !certified.ends_with(&own) {
        let (named, signed) = (&principal.post, &signer.post);
        return Err(wrong(
            &format!("в ней указана должность «{named}», а в сертификате подписавшего — «{signed}»"),
            &format!("it has the post {named}, but the signer's certificate has {signed}"),
        ));
    }
    for (label, named, signed) in [
        ("ИНН", &principal.inn, &signer.inn),
        ("ОГРНИП", &principal.ogrnip, &signer.ogrnip),
        ("ОГРН", &principal.ogrn, &signer.ogrn),
    ] {
        if !named.is_empty() && !signed.is_empty() && named != signed {
            return Err(wrong(
                &format!("в ней указан {label} {named}, а в сертификате подписавшего — {signed}"),
                &format!("it has the {label} {named}, but the signer's certificate has {signed}"),
            ));
        }
    }
    Ok(())
}

/// `signers` hold the certificates whose signatures of the file are valid.
pub(super) fn read(
    bytes: &[u8],
    signers: &[SignedPerson],
    today: Date,
) -> Result<v1::ReadSignedResponse, Failure> {
    let unreadable = || {
        wrong(
            "это не машиночитаемая доверенность формата EMCHD_1",
            "expected a power of attorney in the format EMCHD_1",
        )
    };
    let text = okno_settings::decode_text(bytes).map_err(|_| unreadable())?;
    okno_text::xml::check_limits(&text).map_err(|excess| {
        let (russian, english) = excess.texts();
        wrong(&russian, &english)
    })?;
    let document = roxmltree::Document::parse(&text).map_err(|_| unreadable())?;
    if !all(document.root(), "Доверенность/Документ/Передов").is_empty() {
        return Err(wrong(
            "передоверие проверяет специалист, по всей цепочке доверенностей",
            "a delegated power of attorney must be checked by hand",
        ));
    }
    let [root] = all(document.root(), "Доверенность/Документ/Довер")[..] else {
        return Err(unreadable());
    };
    let [number, issued_on, valid_until] =
        ["НомДовер", "ДатаВыдДовер", "СрокДейст"].map(|name| attribute(all(root, "СвДов").first(), name));
    // An `xs:date` may end with a zone.
    let [issued_on, valid_until] =
        [issued_on, valid_until].map(|day| String::from_iter(day.chars().take(10)));
    let (Ok(from), Ok(until), false) =
        (issued_on.parse::<Date>(), valid_until.parse::<Date>(), number.is_empty())
    else {
        return Err(unreadable());
    };
    if !(from..=until).contains(&today) {
        let russian =
            format!("она действует с {} по {}", from.strftime("%d.%m.%Y"), until.strftime("%d.%m.%Y"));
        return Err(wrong(&russian, &format!("it is valid from {from} until {until}")));
    }
    let ([principal], false) =
        (&all(root, "СвДоверит/Доверит")[..], attribute(all(root, "СвПолн").first(), "ПрСовмПолн") == "2")
    else {
        return Err(wrong(
            "доверенность с несколькими доверителями или совместными полномочиями проверяет специалист",
            "several principals or joint powers must be checked by hand",
        ));
    };
    let is_incapable =
        |one: &Node<'_, '_>| one.attribute("ПрДеесп") == Some("0") || one.has_attribute("ДокНедеесп");
    if all(*principal, "ФЛДовер").iter().any(is_incapable) {
        return Err(wrong(
            "у доверителя нет полной дееспособности, поэтому её проверяет специалист",
            "a principal without full legal capacity must be checked by hand",
        ));
    }
    // Anybody can call themselves a head in a file, so the certificate must name the organisation too.
    let has_signed = |one: &SignedPerson, signer: &SignedPerson| {
        !one.snils.is_empty()
            && one.snils == signer.snils
            && (one.organisation_inn.is_empty() || one.organisation_inn == signer.organisation_inn)
    };
    let found = principals(*principal)
        .into_iter()
        .find_map(|one| signers.iter().find(|signer| has_signed(&one, signer)).zip(Some(one)));
    let (signer, mut principal) = found.ok_or_else(|| unproven(*principal, signers))?;
    expect_same(&principal, signer)?;
    principal.post.clone_from(&signer.post);
    // A company's name has a full and a short form, so it is taken from the certificate instead of being compared.
    if !principal.organisation_inn.is_empty() && !signer.organisation.is_empty() {
        principal.organisation.clone_from(&signer.organisation);
    }
    // A comment splits an element's text into several nodes.
    let whole = |node: Node<'_, '_>| {
        line(&String::from_iter(node.descendants().filter(Node::is_text).filter_map(|part| part.text())))
    };
    let texts = |path| all(root, path).into_iter().map(whole).filter(|text| !text.is_empty());
    let codes = all(root, "СвПолн/МашПолн").into_iter().map(|power| {
        let limits = if all(power, "ОгрСвПолн").is_empty() {
            ""
        } else {
            " (с ограничениями: см. файл)"
        };
        attribute(Some(&power), "НаимПолн") + limits
    });
    Ok(v1::ReadSignedResponse {
        signer: Some(principal),
        power_of_attorney: Some(v1::PowerOfAttorney {
            number,
            issued_on,
            valid_until,
            certified_by: "МЧД, отзыв не проверен".to_owned(),
        }),
        representatives: [all(root, "СвУпПред/Пред/СведФизЛ"), all(root, "СвУпПред/Пред/СведИП")]
            .concat()
            .into_iter()
            .map(person)
            .collect(),
        powers: texts("СвПолн/ТекстПолн").chain(codes).collect(),
        registry: texts("СвДов/СведСист").collect(),
        unchecked: Vec::new(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_principal_agrees_with_the_certificate_in_every_detail_that_both_have() {
        let person = |[last_name, first_name, middle_name, inn]: [&str; 4]| SignedPerson {
            name: Some(v1::PersonName {
                last_name: last_name.into(),
                first_name: first_name.into(),
                middle_name: middle_name.into(),
            }),
            inn: inn.into(),
            ..Default::default()
        };
        let signer = person(["ПРИМЕРОВ", "ПЕТР", "ИЛЬИЧ", "1"]);
        for (principal, is_same) in [
            (["Примеров", "Пётр", "Ильич", "1"], true),
            (["Примеров", "Пётр", "", ""], true),
            (["Примеров", "Пётр", "Иванович", "1"], false),
            (["Примеров", "Илья", "", "1"], false),
            (["Примеров", "Пётр", "Ильич", "2"], false),
        ] {
            assert_eq!(expect_same(&person(principal), &signer).is_ok(), is_same, "{principal:?}");
        }
        assert!(expect_same(&signer, &SignedPerson::default()).is_err());
    }

    #[test]
    fn only_the_head_with_the_organisations_certificate_gives_a_power_that_is_in_force() {
        let xml = r#"<Доверенность xmlns="urn://x-artefacts/EMCHD_1"><Документ><Довер>
            <СвДов НомДовер="7" ДатаВыдДовер="2026-12-01" СрокДейст="2026-12-31"/><СвДоверит><Доверит><РосОргДовер>
            <СвРосОрг НаимОрг="ООО Пример" ИННЮЛ="9900000024"/><ЛицоБезДов ПолнЮЛ="1"><СвФЛ СНИЛС="112-233-445 95"/></ЛицоБезДов>
            </РосОргДовер></Доверит></СвДоверит><СвПолн ПрСовмПолн="1"/></Довер></Документ></Доверенность>"#;
        let is_taken = |xml: &str, snils: &str, inn: &str, day: &str| {
            let signer =
                SignedPerson { snils: snils.into(), organisation_inn: inn.into(), ..Default::default() };
            read(xml.as_bytes(), &[signer], day.parse().unwrap()).is_ok()
        };
        let (head, company, day) = ("11223344595", "9900000024", "2026-12-31");
        assert!(is_taken(xml, head, company, day));
        for (snils, inn, day) in [
            ("12345678964", company, day),
            (head, "", day),
            (head, company, "2027-01-01"),
            (head, company, "2026-11-30"),
        ] {
            assert!(!is_taken(xml, snils, inn, day), "{snils} {inn} {day}");
        }
        for (from, to) in [
            ("ПолнЮЛ=\"1", "ПолнЮЛ=\"2"),
            ("ПрСовмПолн=\"1", "ПрСовмПолн=\"2"),
            (" ИННЮЛ=", " Иное="),
            ("EMCHD_1", "other"),
            ("</Доверенность>", ""),
        ] {
            assert!(!is_taken(&xml.replace(from, to), head, company, day), "{to}");
        }
    }
}
