//! Reads the cells of a list of services.

use super::columns::Key;
use super::without_full_stop;
use crate::{
    Message, Severity, codes, documents,
    plan::Draft,
    report::Notes,
    term::{parse_group, term_under},
};
use okno_proto::v1::ReceiverKind;
use okno_search::Situation;
use okno_tables::values::{clean, fold};

/// The words which say that a document is not always needed.
const OPTIONAL: [&str; 12] = [
    "межвед",
    "(для ",
    "при наличии",
    "собственной инициативе",
    "необходимости",
    "в случае",
    "если ",
    "по желанию",
    "необязательн",
    "не обязательн",
    "вправе",
    "представител",
];

pub(super) fn read_documents(draft: &mut Draft, text: &str, notes: &mut Notes) {
    let mut names = items(&documents::with_line_breaks(text), &[';', '\n']);
    if let [line] = names.as_slice()
        && line.contains(',')
    {
        names = documents::split_at_commas(line);
        let message = Message::new(
            "документы разделены запятыми, а запятая бывает и в названии: проверьте перечень или разделите его знаком «;»",
            "the documents are separated by commas, which names may also contain: check the list, or separate it with \";\"",
        );
        notes.add(Severity::Assumed, &draft.place, message);
    }
    for name in names.iter().filter(|name| name.contains(char::is_alphanumeric)) {
        let name = without_full_stop(documents::without_marker(name));
        let lower = name.to_lowercase();
        let is_required = !OPTIONAL.iter().any(|words| lower.contains(words));
        documents::add(&mut draft.service.documents, &codes::of_name(name, &[]), name, is_required);
    }
}

/// Reads life situations by their names or codes, and returns the codes.
fn situations(text: &str) -> Result<Vec<String>, Message> {
    let code = |name: &String| Situation::named(name).map(|situation| situation.code.to_owned());
    let codes: Option<Vec<String>> = items(text, &[';', ',', '\n']).iter().map(code).collect();
    codes.ok_or_else(|| {
        Message::new(
            "такой жизненной ситуации нет: напишите её так, как она называется в редакторе услуг",
            "there is no such life situation: write it as the editor of services names it",
        )
    })
}

/// Reads a cell whose value may be invalid. Returns what was assumed about it.
pub(super) fn read_cell(
    draft: &mut Draft,
    (key, header, unit): (Key, &str, &str),
    text: &str,
) -> Result<Option<Message>, Message> {
    let service = &mut draft.service;
    match key {
        Key::Term | Key::WorkingTerm => {
            // A unit that is not understood makes the term unclear, instead of leaving it in calendar days.
            let text = if unit.is_empty() || okno_tables::is_unit(unit) {
                text.to_owned()
            } else {
                format!("{text} {unit}")
            };
            let (term, assumed) = term_under(&format!("{header} {unit}"), key == Key::WorkingTerm, &text)?;
            if *service.execution.get_or_insert(term) != term {
                return Err(Message::new(
                    "в строке два разных срока, взят первый",
                    "the row has two different terms, and the first is used",
                ));
            }
            return Ok(assumed);
        }
        Key::Group => service.ticket_group = parse_group(text)?,
        Key::RegistryIds if text.contains(['E', 'e', 'Е']) && text.contains(['.', ',', '+']) => {
            return Err(Message::new(
                "таблица округлила номер: задайте столбцу текстовый формат и введите номер заново",
                "the spreadsheet has rounded the id: format the column as text and enter the id again",
            ));
        }
        Key::RegistryIds => service.registry_ids = items(text, &[';', ',', '\n', ' ']),
        Key::Receivers => {
            service.receivers = receivers(text)?;
            return Ok(receivers_doubt(text));
        }
        Key::Situations => service.situations = situations(text)?,
        _ => {}
    }
    Ok(None)
}

/// Splits a cell into its distinct items.
pub(super) fn items(text: &str, separators: &[char]) -> Vec<String> {
    let mut seen = std::collections::BTreeSet::new();
    let items = text.split(separators).map(|item| clean(item.trim().trim_start_matches(['-', '–', '•'])));
    items.filter(|item| !item.is_empty() && seen.insert(fold(item))).collect()
}

/// Returns a remark if [`receivers`] has understood only a part of the text.
pub(crate) fn receivers_doubt(text: &str) -> Option<Message> {
    items(text, &[';', ',', '\n']).iter().any(|item| receivers(item).is_err()).then(|| {
        Message::new(
            "часть слов о заявителях не понята: проверьте их круг",
            "some words about the applicants were not understood: check who may apply",
        )
    })
}

pub(crate) fn receivers(text: &str) -> Result<Vec<i32>, Message> {
    use ReceiverKind::{LegalEntity, NonCitizen, Person, SoleTrader};
    let stems: [(&str, &[ReceiverKind]); 5] = [
        ("физ физическ физлиц фл person", &[Person, NonCitizen]),
        ("граждан", &[Person]),
        ("иностран гражданства", &[NonCitizen]),
        ("ип предприним sole", &[SoleTrader]),
        ("юр юридическ юрлиц юл организац legal", &[LegalEntity]),
    ];
    // In «все граждане», the first word adds nobody.
    let text = if ["все", "все заявители", "все категории"].contains(&text.trim().to_lowercase().as_str())
    {
        ""
    } else {
        text
    };
    let (mut named, mut denied) = (Vec::<ReceiverKind>::new(), Vec::new());
    let words = fold(text);
    let is_all_but = matches!(
        Vec::from_iter(words.split(' '))[..],
        ["все", "кроме" | "за", ..] | ["все", "заявители" | "категории", "кроме" | "за", ..] | ["кроме", ..]
    );
    named.extend(
        [Person, NonCitizen, SoleTrader, LegalEntity].into_iter().filter(|_| text.is_empty() || is_all_but),
    );
    for item in items(text, &[';', ',', '\n']) {
        let (mut is_denied, mut is_foreign, mut is_about_people) = (is_all_but, false, false);
        for word in fold(&item).split(' ') {
            is_denied |= ["не", "кроме", "исключением"].contains(&word);
            is_about_people &= !["и", "или", "также"].contains(&word);
            let has = |stem: &str| {
                word == fold(stem) || (stem.chars().count() > 3 && word.starts_with(&fold(stem)))
            };
            let kinds = stems
                .iter()
                .rfind(|(stems, _)| stems.split(' ').any(has))
                .map_or(&[][..], |(_, kinds)| kinds);
            // The organisation in «работники организаций» or «дети, посещающие организации» does not apply itself.
            is_about_people |= "работник сотрудник учащ обучающ студент выпускник воспитанник член ветеран пенсионер родител педагог посещающ работающ проживающ".split(' ').any(has);
            if is_about_people && kinds == [LegalEntity] {
                continue;
            }
            // In «иностранные граждане», the second word adds nobody.
            if !(is_foreign && kinds == [Person]) {
                if is_denied { &mut denied } else { &mut named }.extend(kinds);
            }
            is_foreign = kinds == [NonCitizen];
        }
    }
    // Only people can have a sole trader's status, or lack it.
    if named.is_empty() && denied == [SoleTrader] && text.to_lowercase().starts_with("не ") {
        named = vec![Person, NonCitizen];
    }
    let found = [Person, NonCitizen, SoleTrader, LegalEntity]
        .into_iter()
        .filter(|kind| named.contains(kind) && !denied.contains(kind));
    let found: Vec<i32> = found.map(i32::from).collect();
    if found.is_empty() || is_all_but && denied.is_empty() {
        return Err(Message::new(
            "заявителей обозначают так: ФЛ, ИП, ЮЛ",
            "applicants are written as: person, sole trader, legal entity",
        ));
    }
    Ok(found)
}
