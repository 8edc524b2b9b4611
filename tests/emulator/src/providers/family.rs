//! The civil registry, incomes and the registry of services. Nobody called Неизвестнов(а) has a record.

use crate::smev::message::Payload;
use crate::xml::{all, deep_text, escape};
use roxmltree::Node;

/// The answer to a request. `None`: no such kind of data.
pub fn answer(request: Node<'_, '_>) -> Option<Payload> {
    let (namespace, root) =
        (request.tag_name().namespace()?, request.tag_name().name().strip_suffix("Request")?);
    let id = escape(request.attribute("ИдЗапрос").unwrap_or_default());
    let (attributes, inner) = match root {
        "ROGDINF" | "BRAKZAKINF" | "FATALINF" => {
            let (act, types) = (
                escape(request.attribute("ТипАГС")?),
                escape(all(request, "Фамилия").next()?.tag_name().namespace()?),
            );
            let record = if deep_text(request, "Фамилия").starts_with("Неизвестнов") {
                String::new()
            } else {
                record(request, root)
            };
            let outcome = if record.is_empty() { 2 } else { 1 };
            (
                format!(
                    "xmlns:t=\"{types}\" ИдЗапрос=\"{id}\" ДатаСвед=\"{}\" КолДок=\"1\" ТипАГСЗапрос=\"{act}\"",
                    super::today()
                ),
                format!("<СведОтветАГС ИдДок=\"{id}\" РезОбраб=\"{outcome}\">{record}</СведОтветАГС>"),
            )
        }
        "DOHFLNA" if all(request.document().root(), "PersonalSignature").next().is_none() => {
            return Some(Payload::Rejected("ACCESS_DENIED", "Нет подписи должностного лица".into()));
        }
        "DOHFLNA" => (
            format!("ИдЗапрос=\"{id}\""),
            format!(
                "<ДохФЛ ОтчетГод=\"{}\"><ДохФЛ_НА><СвНА><СвНАЮЛ ИННЮЛ=\"9900000024\" КПП=\"990001001\" НаимОрг=\"ООО Учебный пример\"/></СвНА>\
                 <СведДох_2НДФЛ Ставка=\"13\"><СГДНалПер НалБаза=\"1000.50\" СумДохОбщ=\"1000.50\"/></СведДох_2НДФЛ></ДохФЛ_НА></ДохФЛ>",
                escape(request.attribute("ОтчетГод")?)
            ),
        ),
        "getPsPassportsPackage" => (
            "xmlns:p=\"urn://x-artifacts-rgu/ps-passport-light-commons/1.0.5\"".to_owned(),
            PASSPORT.to_owned(),
        ),
        _ => return None,
    };
    Some(Payload::Data(format!(
        "<{root}Response xmlns=\"{}\" {attributes}>{inner}</{root}Response>",
        escape(namespace)
    )))
}

const PASSPORT: &str = "<currentSsn>7</currentSsn><psPassportsPackage><psPassport><p:id>9900000000000000001</p:id>\
    <p:fullTitle>Выдача учебных справок</p:fullTitle><p:responsibleRGUStateStructure><p:id>9900000000000000002</p:id>\
    <p:fullName>Учебный архив</p:fullName></p:responsibleRGUStateStructure><p:services><p:service><p:id>9900000000000000003</p:id>\
    <p:serviceTargets><p:serviceTarget><p:id>9900000000000000004</p:id><p:title>Учебная справка о стаже</p:title>\
    <p:executionTime><p:period>15</p:period><p:measure>раб. дн.</p:measure></p:executionTime></p:serviceTarget></p:serviceTargets>\
    </p:service></p:services></psPassport></psPassportsPackage>";

fn record(request: Node<'_, '_>, root: &str) -> String {
    let [last, first, born] =
        ["Фамилия", "Имя", "ДатаРождКаленд"].map(|name| escape(deep_text(request, name)));
    let name = format!("<t:Фамилия>{last}</t:Фамилия><t:Имя>{first}</t:Имя><t:ПрОтчество>1</t:ПрОтчество>");
    let (element, facts) = match root {
        "ROGDINF" => (
            "СведРегРожд",
            format!(
                "<СведРодившемся><ФИОРожд>{name}</ФИОРожд><ДатаРождКаленд>{born}</ДатаРождКаленд></СведРодившемся>"
            ),
        ),
        "FATALINF" => (
            "СведРегСмерт",
            format!(
                "<ФИОУмер>{name}</ФИОУмер><ДатаСмертДок><t:ПрДень>1</t:ПрДень><t:Месяц>03</t:Месяц><t:Год>2025</t:Год></ДатаСмертДок>"
            ),
        ),
        _ => (
            "СведРегЗаклБрак",
            format!(
                "<ДатаЗаклБрак>2015-03-02</ДатаЗаклБрак><Супруг><t:ФамилияПосле>Примеров</t:ФамилияПосле></Супруг>\
                 <Супруга><t:ФамилияПосле>{last}</t:ФамилияПосле><t:Имя>{first}</t:Имя></Супруга>"
            ),
        ),
    };
    format!(
        "<{element} РазделЕГР=\"1\" НомерЗаписЕГР=\"110209900000000001000\" КодСостСтат=\"01\"><ДатаЗапис>2020-03-02</ДатаЗапис>\
         <ОрганЗАГС НаимЗАГС=\"Учебный отдел ЗАГС\" КодЗАГС=\"R9900001\"/><ПрдСведРег>{facts}</ПрдСведРег></{element}>"
    )
}
