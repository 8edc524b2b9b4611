//! Says which column a header's words mean, and how sure that is.
//!
//! A header is certain if each of its words belongs to the column's name, to the column's subject, or means nothing. A word
//! about another subject, as in «ИНН ведомства», excludes the column. Any other word leaves the header only similar.

use crate::values::fold;
use std::sync::LazyLock;

/// The maximum length of a header, in characters.
const HEADER_LENGTH_MAX: usize = 200;

static FILLERS: LazyLock<Stems> = LazyLock::new(|| {
    Stems::new(
        "в во и или по для на при с о об из за 1 полн контактн текущ основн фактическ сведени данны информаци наличи аис \
         систем прежн стар мобильн сотов связи обязательн необязательн государственн муниципальн дд мм гггг чч of the in is full current",
    )
});
static UNITS: LazyLock<Stems> = LazyLock::new(|| {
    Stems::new(
        "в дн дни дней днях день суток сутк раб рабоч кал календарн р д к рд кд мес месяц нед недел руб рубл тыс тысяч млн коп копе \
        час часы часов часах мин минут лет год года годах day days working business calendar month week rub kopeck",
    )
});
/// The people and bodies that a header may be about.
static PARTIES: LazyLock<Stems> = LazyLock::new(|| {
    Stems::new(
        "представител доверен опекун родител ребен детей несовершеннолет супруг мужа жены отца матери умерш наследни получател \
         плательщик собственник правообладат арендатор продав покупат заявител посетител клиент сотрудник работник специалист \
         оператор исполнител руководител директор начальник бухгалтер пользовател автор курьер принял приняв регистратор \
         ответственн ведомств орган оив огв омсу министерств администраци работодател учредител поставщик банк нотариус школ \
         representative user authority agency clerk officer child spouse employer",
    )
});
/// The things and events that a header may be about.
static THINGS: LazyLock<Stems> = LazyLock::new(|| {
    Stems::new(
        "адрес объект недвижим участк помещени сайт веб страниц район город округ регион субъект территори офис мфц филиал подразделен \
         отдел окна окно талон кабинет услуг дело дела дел документ паспорт договор регламент платеж оплат пошлин квитанц чека \
         счет выда созда изменен обновлен редактир загрузк выгрузк печат закрыт завершен окончан отмен передач направлени отправк \
         доставк пересылк хранен ожидан действи приостан продлен обжалов исправлен рождени смерт брак увольнен результат жалоб \
         уведомлен смс запрос ответа дополнительн вышестоящ головн почт юридическ факс кадастр должност категори групп раздел \
         ip url site created updated transfer storage delivery payment",
    )
});
/// The words that say least about a column. A header that has only one of them yields to any other.
static VAGUE: LazyLock<[String; 11]> = LazyLock::new(|| {
    ["дата", "время", "код", "номер", "название", "наименование", "фио", "name", "number", "date", "code"]
        .map(fold)
});

/// The beginnings of words. One of up to three letters is a whole word.
#[derive(Debug, Clone, Default)]
struct Stems(Vec<String>);

impl Stems {
    fn new(text: &str) -> Self {
        Self(text.split_whitespace().map(fold).collect())
    }

    fn have(&self, word: &str) -> bool {
        self.0.iter().any(|stem| {
            word.starts_with(stem.as_str()) && (word.len() == stem.len() || stem.chars().count() > 3)
        })
    }
}

/// A column that the caller understands.
#[derive(Debug, Clone, Copy)]
pub struct Column<K> {
    pub key: K,
    /// The headers under which people keep the column; the first is its title. A word that ends in `*` matches any ending. A
    /// header that begins with `~` yields to any other.
    pub headers: &'static [&'static str],
    /// The beginnings of the words for the column's own subject, such as `заявител` for «Телефон заявителя».
    pub about: &'static str,
}

/// How well a header fits a column. A greater one wins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rank {
    Similar,
    Vague,
    /// The header is certain, but begins with another word.
    Reordered,
    Certain,
    Title,
    Chosen,
}

struct Pattern<K> {
    key: K,
    /// The folded words. One that is marked `true` matches any ending.
    words: Vec<(String, bool)>,
    rank: Rank,
    about: Stems,
}

pub(crate) struct Vocabulary<K>(Vec<Pattern<K>>);

pub(crate) fn header_words(text: &str) -> String {
    // Programs write a header as «ДатаПриема». A capital that does not begin a word, as in «ФИО», stays.
    let letters = Vec::from_iter(text.chars());
    let begins_word = |at: usize| {
        at > 1
            && letters[at - 1].is_lowercase()
            && letters[at].is_uppercase()
            && letters.get(at + 1).is_some_and(|next| next.is_lowercase())
    };
    let spaced =
        (0..letters.len()).flat_map(|at| begins_word(at).then_some(' ').into_iter().chain([letters[at]]));
    fold(&String::from_iter(spaced).replace(['№', '#'], " n "))
}

fn pattern_words(pattern: &str) -> Vec<(String, bool)> {
    pattern.split([' ', '/', '-']).map(|word| (header_words(word), word.ends_with('*'))).collect()
}

fn is_word(word: &str, (stem, any_ending): &(String, bool)) -> bool {
    if *any_ending { word.starts_with(stem.as_str()) } else { word == stem }
}

/// Returns true if a text has only units, such as «тыс. руб.».
pub fn is_unit(text: &str) -> bool {
    header_words(text).split(' ').all(|word| UNITS.have(word))
}

/// Returns true if a text names a person or a body, and nothing else.
pub fn is_party(text: &str) -> bool {
    let text = header_words(text);
    text.split(' ').any(|word| PARTIES.have(word))
        && text.split(' ').all(|word| PARTIES.have(word) || FILLERS.have(word) || word == "фио")
}

/// Returns true if a label names a subject other than those that begin with a word of `about`.
pub fn names_other_subject(label: &str, about: &str) -> bool {
    let about = Stems::new(about);
    fold(label).split(' ').any(|word| !about.have(word) && (PARTIES.have(word) || THINGS.have(word)))
}

impl<K: Copy> Pattern<K> {
    fn rank(&self, words: &[&str]) -> Option<Rank> {
        if !self.words.iter().all(|own| words.iter().any(|word| is_word(word, own))) {
            return None;
        }
        let (mut is_certain, mut is_clause) = (true, false);
        for word in words {
            if !(self.words.iter().any(|own| is_word(word, own))
                || self.about.have(word)
                || FILLERS.have(word)
                || UNITS.have(word))
            {
                if !is_clause && (PARTIES.have(word) || THINGS.have(word)) {
                    return None;
                }
                is_certain = false;
            }
            // In «услуги, оказываемой органом», the clause does not change the subject.
            is_clause |= ["емой", "емых", "емые", "емая", "соответствии", "согласно"]
                .iter()
                .any(|end| word.ends_with(end));
        }
        let begins = is_word(words[0], &self.words[0]);
        Some(match self.rank {
            _ if !is_certain => begins.then_some(Rank::Similar)?,
            _ if words.len() == 1 && VAGUE.iter().any(|vague| vague == words[0]) => Rank::Vague,
            Rank::Title if words.len() == self.words.len() => Rank::Title,
            rank => rank.min(if begins { Rank::Certain } else { Rank::Reordered }),
        })
    }
}

impl<K: Copy> Vocabulary<K> {
    pub fn new(columns: &[Column<K>]) -> Self {
        let patterns = columns.iter().flat_map(|column| {
            let about = Stems::new(column.about);
            column.headers.iter().enumerate().map(move |(at, header)| Pattern {
                key: column.key,
                words: pattern_words(header),
                rank: match at {
                    _ if header.starts_with('~') => Rank::Vague,
                    0 => Rank::Title,
                    _ => Rank::Certain,
                },
                about: about.clone(),
            })
        });
        Self(patterns.collect())
    }

    /// Returns the column that a header means. Among equally sure ones, that with the most words in common wins.
    pub fn meaning(&self, header: &str) -> Option<(K, Rank)> {
        header.chars().nth(HEADER_LENGTH_MAX).is_none().then_some(())?;
        let text = header_words(header);
        let words: Vec<&str> = text.split(' ').collect();
        let all = self.0.iter().rev().filter_map(|one| Some((one, one.rank(&words)?)));
        let best = all.max_by_key(|(one, rank)| (*rank > Rank::Similar, one.words.len(), *rank));
        best.map(|(one, rank)| (one.key, rank))
    }

    pub fn is_certain(&self, header: &str) -> bool {
        self.meaning(header).is_some_and(|(_, rank)| rank > Rank::Similar)
    }
}
