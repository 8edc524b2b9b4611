//! The state portal as the sender of results to be handed out. The format is the substitute in `ops/modules/portal`.

use crate::xml::escape;

const NAMESPACE: &str = "urn://okno/portal/result/1.0.0";

/// Builds the message with the result of the portal's application `order`, for the centre with this id.
pub fn result(order: &str, centre: &str) -> String {
    format!(
        "<HandOutRequest xmlns=\"{NAMESPACE}\"><OrderNumber>{}</OrderNumber><Centre>{}</Centre>\
         <Service>Учебная справка</Service><Authority>Учебное ведомство</Authority><Outcome>1</Outcome><Applicant>\
         <LastName>Образцова</LastName><FirstName>Анна</FirstName><MiddleName>Пробовна</MiddleName>\
         <BirthDate>1990-01-02</BirthDate><Snils>11223344595</Snils><PassportSeries>0000</PassportSeries>\
         <PassportNumber>000001</PassportNumber></Applicant></HandOutRequest>",
        escape(order),
        escape(centre)
    )
}

/// Returns the file that goes with the primary content `xml`, if that is such a result.
pub fn file(xml: &str) -> Option<Vec<u8>> {
    xml.contains(NAMESPACE).then(|| "Учебная справка. Выдана Образцовой Анне Пробовне.\n".as_bytes().to_vec())
}
