//! Searches services by a few letters of their name or authority, best match first.

use okno_client::v1;

/// Returns the services that match all typed words. If none does, it retries as if the text had been typed in
/// the wrong keyboard layout.
pub fn search<'a>(services: &'a [v1::Service], text: &str) -> Vec<&'a v1::Service> {
    let found = matching(services, text);
    if found.is_empty() { matching(services, &other_layout(text)) } else { found }
}

fn matching<'a>(services: &'a [v1::Service], text: &str) -> Vec<&'a v1::Service> {
    let wanted = words(text);
    let mut found: Vec<(u32, &v1::Service)> =
        services.iter().filter_map(|service| Some((score(service, &wanted)?, service))).collect();
    found.sort_by_key(|(score, _)| std::cmp::Reverse(*score));
    found.into_iter().map(|(_, service)| service).collect()
}

/// Returns a service's match score, or `None` if any word does not match.
fn score(service: &v1::Service, wanted: &[String]) -> Option<u32> {
    let text = |text: &Option<v1::Text>| {
        text.as_ref().map(|text| format!("{} {}", text.ru, text.en)).unwrap_or_default()
    };
    let name = words(&text(&service.name));
    let authority = service.authority.as_ref();
    let authority =
        authority.map(|one| format!("{} {}", text(&one.name), text(&one.short_name))).unwrap_or_default();
    let rest = words(&format!("{authority} {}", service.code));
    let best = |word: &String| {
        let of = |words: &[String], weight: u32| {
            words.iter().map(|known| word_score(known, word) * weight).max().unwrap_or(0)
        };
        of(&name, 3).max(of(&rest, 1))
    };
    let scores: Vec<u32> = wanted.iter().map(best).collect();
    (!scores.contains(&0)).then(|| scores.iter().sum())
}

/// Scores how well a typed word matches a known one, with 0 for no match. Russian endings vary with
/// grammatical case, so a differing ending costs little.
fn word_score(known: &str, word: &str) -> u32 {
    let letters = word.chars().count();
    let stem: String = word.chars().take(if letters > 4 { letters - 2 } else { letters }).collect();
    match () {
        () if known == word => 4,
        () if known.starts_with(word) => 3,
        () if known.starts_with(&stem) => 2,
        () if known.contains(word) => 1,
        () => 0,
    }
}

fn words(text: &str) -> Vec<String> {
    let text = text.to_lowercase().replace('ё', "е");
    text.split(|letter: char| !letter.is_alphanumeric())
        .filter(|word| !word.is_empty())
        .map(str::to_owned)
        .collect()
}

/// Converts text typed in the Latin keyboard layout to the Russian one, e.g. "gfcgjhn" → "паспорт".
fn other_layout(text: &str) -> String {
    const LATIN: &str = "qwertyuiop[]asdfghjkl;'zxcvbnm,.`";
    const RUSSIAN: &str = "йцукенгшщзхъфывапролджэячсмитьбюё";
    let other = |letter: char| LATIN.chars().zip(RUSSIAN.chars()).find(|(latin, _)| *latin == letter);
    text.to_lowercase().chars().map(|letter| other(letter).map_or(letter, |(_, russian)| russian)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn service(code: &str, name: &str, authority: &str) -> v1::Service {
        let text = |text: &str| Some(v1::Text { ru: text.to_owned(), en: String::new() });
        let authority = v1::Authority { short_name: text(authority), ..Default::default() };
        v1::Service {
            code: code.to_owned(),
            name: text(name),
            authority: Some(authority),
            ..Default::default()
        }
    }

    #[test]
    fn the_best_match_comes_first() {
        let services = [
            service("abroad", "Выдача заграничного паспорта", "МВД России"),
            service("passport", "Паспорт гражданина", "МВД России"),
            service("extract", "Сведения из реестра недвижимости", "Росреестр"),
            service("licence", "Замена водительского удостоверения", "МВД России"),
        ];
        let codes =
            |text| search(&services, text).into_iter().map(|one| one.code.as_str()).collect::<Vec<_>>();
        assert_eq!(codes("паспорт"), ["passport", "abroad"]);
        assert_eq!(codes("загран пасп"), ["abroad"]);
        assert_eq!(codes("движимости"), ["extract"], "within a word");
        assert_eq!(codes("замену удостоверений"), ["licence"], "in another case");
        assert_eq!(codes("мвд замена"), ["licence"], "by authority");
        assert_eq!(codes("gfcgjhn uhf;lfybyf"), ["passport"], "in the other layout");
        assert_eq!(codes("").len(), 4);
        assert_eq!(codes("баня"), [] as [&str; 0]);
    }
}
