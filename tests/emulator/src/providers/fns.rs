//! The tax service's registers, EGRUL and EGRIP. A number with 9999 in it is not registered; one with 7777 has a long history.

use crate::providers::{today, unknown};
use crate::smev::message::Payload;
use crate::xml::{deep_text, escape};
use roxmltree::Node;

/// Number of records in a long history, which makes the answer well over 64 KiB.
const LONG_HISTORY: u32 = 300;
const SINCE: &str = "2015-03-02";
const OFFICE: &str = "КодНО=\"9900\" НаимНО=\"Учебная налоговая инспекция\"";
const PLACE: &str = "<t:Регион ТипРегион=\"ОБЛАСТЬ\" НаимРегион=\"УЧЕБНАЯ\"/><t:Город ТипГород=\"ГОРОД\" НаимГород=\"ПРИМЕРОВ\"/>";
const NAME: &str = "Фамилия=\"ОБРАЗЦОВ\" Имя=\"ПРИМЕР\" Отчество=\"ТЕСТОВИЧ\"";
const TRADE: &str = "КодОКВЭД=\"62.01\" НаимОКВЭД=\"Разработка компьютерного программного обеспечения\"";

/// The names and number formats that differ between EGRUL and EGRIP.
struct Register {
    root: &'static str,
    types: &'static str,
    record: &'static str,
    /// The element name, length and default value of the INN and of the OGRN.
    numbers: [(&'static str, usize, &'static str); 2],
}

fn extract(request: Node<'_, '_>, register: &Register, body: impl Fn(&str, &str, &str) -> String) -> Payload {
    let Register { root, types, record, numbers } = register;
    let requested = numbers.map(|(name, length, _)| {
        Some(deep_text(request, name))
            .filter(|number| number.len() == length && number.bytes().all(|b| b.is_ascii_digit()))
    });
    let (Some(number), Some(id)) = (requested[0].or(requested[1]), request.attribute("ИдДок")) else {
        return unknown();
    };
    let records = (1..=if number.contains("7777") { LONG_HISTORY } else { 2 }).map(|n| {
        let what = if n == 1 {
            "Государственная регистрация"
        } else {
            "Изменение сведений, содержащихся в реестре"
        };
        format!(
            "<{record} ИдЗап=\"{n}\" ДатаЗап=\"{SINCE}\"><ВидЗап КодСПВЗ=\"11201\" НаимВидЗап=\"{what}\"/>\
             <СвРегОрг {OFFICE}/></{record}>"
        )
    });
    let inner = if number.contains("9999") {
        "<КодОбр>01</КодОбр>".to_owned()
    } else {
        body(
            requested[0].unwrap_or(numbers[0].2),
            requested[1].unwrap_or(numbers[1].2),
            &records.collect::<String>(),
        )
    };
    let namespace = escape(request.tag_name().namespace().unwrap_or_default());
    Payload::Data(format!(
        "<{root} xmlns=\"{namespace}\" xmlns:t=\"{types}\" ИдДок=\"{}\">{inner}</{root}>",
        escape(id)
    ))
}

/// An extract from EGRUL.
pub fn company(request: Node<'_, '_>) -> Payload {
    let register = Register {
        root: "FNSVipULResponse",
        types: "urn://x-artefacts-fns/vipul-types/4.0.6",
        record: "СвЗапЕГРЮЛ",
        numbers: [("ИННЮЛ", 10, "9900000024"), ("ОГРН", 13, "1159900000028")],
    };
    extract(request, &register, |inn, ogrn, records| {
        let own = format!("<ГРНДата ДатаЗаписи=\"{SINCE}\"/>");
        let typed = format!("<t:ГРНДата ДатаЗаписи=\"{SINCE}\"/>");
        format!(
            "<СвЮЛ ДатаВып=\"{}\" ОГРН=\"{ogrn}\" ДатаОГРН=\"{SINCE}\" ИНН=\"{inn}\" КПП=\"990001001\" СпрОПФ=\"ОКОПФ\" \
             КодОПФ=\"12300\" ПолнНаимОПФ=\"Общество с ограниченной ответственностью\">\
             <СвНаимЮЛ НаимЮЛПолн=\"ОБЩЕСТВО С ОГРАНИЧЕННОЙ ОТВЕТСТВЕННОСТЬЮ &quot;УЧЕБНЫЙ ПРИМЕР&quot;\" \
             НаимЮЛСокр=\"ООО &quot;УЧЕБНЫЙ ПРИМЕР&quot;\">{own}</СвНаимЮЛ>\
             <СвАдресЮЛ><АдресРФ Индекс=\"999000\" КодРегион=\"99\" Дом=\"1\">{PLACE}\
             <t:Улица ТипУлица=\"УЛИЦА\" НаимУлица=\"ОБРАЗЦОВАЯ\"/>{typed}</АдресРФ></СвАдресЮЛ>\
             <СвОбрЮЛ ОГРН=\"{ogrn}\" ДатаОГРН=\"{SINCE}\"><СпОбрЮЛ КодСпОбрЮЛ=\"11\" \
             НаимСпОбрЮЛ=\"Создание юридического лица\"/>{own}</СвОбрЮЛ><СвРегОрг {OFFICE}>{own}</СвРегОрг>\
             <СвУстКап НаимВидКап=\"УСТАВНЫЙ КАПИТАЛ\" СумКап=\"10000\">{own}</СвУстКап>\
             <СведДолжнФЛ><СвФЛ {NAME}>{typed}</СвФЛ><СвДолжн ВидДолжн=\"02\" \
             НаимВидДолжн=\"Руководитель юридического лица\" НаимДолжн=\"ДИРЕКТОР\">{own}</СвДолжн></СведДолжнФЛ>\
             <СвОКВЭД><СвОКВЭДОсн {TRADE}>{typed}</СвОКВЭДОсн></СвОКВЭД>{records}</СвЮЛ>",
            today()
        )
    })
}

/// An extract from EGRIP.
pub fn trader(request: Node<'_, '_>) -> Payload {
    let register = Register {
        root: "FNSVipIPResponse",
        types: "urn://x-artefacts-fns/vipip-types/4.0.5",
        record: "СвЗапЕГРИП",
        numbers: [("ИНН", 12, "990000000362"), ("ОГРНИП", 15, "315990000000037")],
    };
    extract(request, &register, |inn, ogrn, records| {
        let own = format!("<ГРНИПДата ДатаЗаписи=\"{SINCE}\"/>");
        format!(
            "<СвИП ДатаВып=\"{}\" ОГРНИП=\"{ogrn}\" ДатаОГРНИП=\"{SINCE}\" ИННФЛ=\"{inn}\" КодВидИП=\"1\" \
             НаимВидИП=\"Индивидуальный предприниматель\"><СвФЛ Пол=\"1\"><ФИОРус {NAME}/>{own}</СвФЛ>\
             <СвГражд ВидГражд=\"1\">{own}</СвГражд><СвАдрМЖ><АдресРФ КодРегион=\"99\">{PLACE}</АдресРФ>{own}</СвАдрМЖ>\
             <СвРегИП ОГРНИП=\"{ogrn}\" ДатаОГРНИП=\"{SINCE}\"/><СвРегОрг {OFFICE}>{own}</СвРегОрг>\
             <СвОКВЭД><СвОКВЭДОсн {TRADE}><t:ГРНИПДата ДатаЗаписи=\"{SINCE}\"/></СвОКВЭДОсн></СвОКВЭД>{records}</СвИП>",
            today()
        )
    })
}
