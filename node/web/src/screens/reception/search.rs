//! Searches an office's services for its staff, best match first.

use crate::screens::names::{self, ServiceList};
use okno_client::v1::ServiceSummary;

/// Returns the office's services that match the text, followed by their other variants.
pub fn search<'a>(list: &'a ServiceList, office: &str, text: &str) -> Vec<&'a ServiceSummary> {
    let mut found = list.with_variants(&list.hits(office, text));
    found.retain(|service| names::is_offered(service, office));
    found
}

/// Returns the service that Enter takes without showing a list: the only one found, if it matches every word.
pub fn only_match<'a>(list: &'a ServiceList, office: &str, text: &str) -> Option<&'a ServiceSummary> {
    match search(list, office, text)[..] {
        [only] if list.hits(office, text).iter().all(|hit| hit.is_complete) => Some(only),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_client::v1;

    fn service(code: &str, name: &str, authority: &str) -> ServiceSummary {
        let text = |text: &str| Some(v1::Text { ru: text.to_owned(), en: String::new() });
        ServiceSummary {
            code: code.to_owned(),
            name: text(name),
            authority_name: text(authority),
            active: true,
            ..Default::default()
        }
    }

    #[test]
    fn the_best_match_comes_first() {
        let list = ServiceList::new(
            String::new(),
            vec![
                service("abroad", "Выдача заграничного паспорта", "МВД России"),
                service("passport", "Паспорт гражданина", "МВД России"),
                ServiceSummary {
                    synonyms: vec!["ЕГРН".to_owned()],
                    ..service("extract", "Сведения из реестра недвижимости", "Росреестр")
                },
                service("licence", "Замена водительского удостоверения", "МВД России"),
                ServiceSummary {
                    parent: "extract".to_owned(), ..service("plot", "Об участке", "Росреестр")
                },
                ServiceSummary {
                    offices: vec!["other".to_owned()],
                    ..service("far", "Паспорт моряка", "МВД России")
                },
            ],
        );
        let codes =
            |text| search(&list, "own", text).into_iter().map(|one| one.code.as_str()).collect::<Vec<_>>();
        assert_eq!(codes("паспорт"), ["passport", "abroad", "extract", "plot"], "then «кадастровый паспорт»");
        assert_eq!(codes("загран пасп"), ["abroad"]);
        assert_eq!(codes("движимости"), ["extract", "plot"], "within a word, and with its variant");
        assert_eq!(codes("егрн"), ["extract", "plot"], "by a synonym");
        assert_eq!(codes("замену удостоверений"), ["licence"], "in another case");
        assert_eq!(codes("мвд замена"), ["licence"], "by authority");
        assert_eq!(codes("gfcgjhn uhf;lfybyf"), ["passport"], "in the other layout");
        assert_eq!(codes("").len(), 5);
        assert_eq!(codes("баня"), [] as [&str; 0]);
        assert_eq!(codes("права жирафа"), ["licence"], "by an everyday word");
        let only = |text| only_match(&list, "own", text).map(|one| one.code.as_str());
        assert_eq!([only("права"), only("права жирафа"), only("паспорт")], [Some("licence"), None, None]);
    }
}
