//! The form fields of one place on a blank: how they are shown, and how what was typed is read.

use crate::prelude::*;
use okno_client::v1::BlankPlaceKind;

/// The number of a value's choices that the list offers as ticks.
const TICKS_MAX: usize = 40;

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct PlaceFields {
    /// The listed key of the source, followed by `=` and a choice for a tick.
    source: String,
    /// The row numbers from 1, outermost first.
    rows: String,
    kind: String,
    page: String,
    left: String,
    top: String,
    width: String,
    height: String,
    boxes: String,
    font: String,
    continues: String,
}

/// Finds the listed source of a key, and the key's row numbers from 1. A listed key has 0 for every row.
fn find<'a>(sources: &'a [v1::BlankSource], key: &str) -> Option<(&'a v1::BlankSource, Vec<u32>)> {
    sources.iter().filter(|source| source.key.split('.').count() == key.split('.').count()).find_map(
        |source| {
            let mut rows = Vec::new();
            for (own, listed) in key.split('.').zip(source.key.split('.')) {
                if listed == "0" {
                    rows.push(u32::from(own.parse::<u16>().ok()?) + 1);
                } else if own != listed {
                    return None;
                }
            }
            Some((source, rows))
        },
    )
}

fn rows_text(rows: &[u32]) -> String {
    rows.iter().map(u32::to_string).collect::<Vec<_>>().join(", ")
}

/// Describes what a place prints.
pub fn title(l: Language, sources: &[v1::BlankSource], place: &v1::BlankPlace) -> String {
    let Some((source, rows)) = find(sources, &place.source) else {
        return match place.source.as_str() {
            "" => format!("{} {}", l.t("Значение не выбрано", "No value is chosen"), place.title)
                .trim()
                .to_owned(),
            key => format!(
                "{} {key}",
                l.t("У услуги больше нет значения", "The service no longer has the value")
            ),
        };
    };
    let rows = if rows.is_empty() { String::new() } else { format!(" (№ {})", rows_text(&rows)) };
    let choice = source.choices.iter().find(|choice| choice.value == place.equals);
    let choice = choice.map(|choice| format!(" = {}", choice.label)).unwrap_or_default();
    format!("{}: {}{choice}{rows}", source.group, source.label)
}

impl PlaceFields {
    /// Returns true if neither a value nor a rectangle was given.
    pub fn is_empty(&self) -> bool {
        [&self.source, &self.left, &self.top, &self.width, &self.height]
            .iter()
            .all(|text| text.trim().is_empty())
    }

    /// Returns `place` with the typed changes. The cluster checks its position when the blank is previewed or saved.
    pub fn read(
        &self,
        l: Language,
        sources: &[v1::BlankSource],
        place: v1::BlankPlace,
    ) -> PageResult<v1::BlankPlace> {
        let wrong = |name: &str, text: &str| {
            PageError::new(l, l.t("Поле бланка заполнено неверно", "The place is filled in wrongly"))
                .with_field(name, text)
        };
        let number = |name: &str, text: &str| {
            let text = text.trim().trim_end_matches(['м', 'm']).trim_end().replace(',', ".");
            let number = text.parse().ok().filter(|number: &f64| (0.0..10_000.0).contains(number));
            number.ok_or_else(|| {
                wrong(name, l.t("Нужно число, например 12,5", "Expected a number, such as 12.5"))
            })
        };
        let count = |name: &str, text: &str| {
            let count = text.trim().parse().ok().filter(|count: &u16| *count > 0).map(u32::from);
            count.ok_or_else(|| wrong(name, l.t("Нужно целое число от 1", "Expected a whole number from 1")))
        };
        let (key, equals) = self.source.split_once('=').unwrap_or((&self.source, ""));
        let rows = self.rows.split([',', '.', ';', ' ']).filter(|row| !row.is_empty());
        let mut rows = rows.map(|row| count("rows", row)).collect::<PageResult<Vec<_>>>()?.into_iter();
        let is_listed = sources.iter().any(|source| source.key == key);
        let part = |part: &str| match part {
            "0" if is_listed => (rows.next().unwrap_or(1) - 1).to_string(),
            _ => part.to_owned(),
        };
        let kind = match self.kind.as_str() {
            _ if !equals.is_empty() => BlankPlaceKind::Tick,
            "tick" => BlankPlaceKind::Tick,
            "boxes" => BlankPlaceKind::Boxes,
            _ => BlankPlaceKind::Text,
        };
        Ok(v1::BlankPlace {
            page: count("page", &self.page)?,
            left: number("left", &self.left)?,
            top: number("top", &self.top)?,
            width: number("width", &self.width)?,
            height: number("height", &self.height)?,
            kind: kind.into(),
            source: key.split('.').map(part).collect::<Vec<_>>().join("."),
            equals: equals.to_owned(),
            boxes: if kind == BlankPlaceKind::Boxes { count("boxes", &self.boxes)? } else { 0 },
            font_size: if self.font.trim().is_empty() { 0.0 } else { number("font", &self.font)? },
            continues: !self.continues.is_empty(),
            title: place.title,
        })
    }
}

fn source_list(l: Language, sources: &[v1::BlankSource], chosen: &str, label: &str, focus: bool) -> Html {
    let options = |source: &v1::BlankSource| {
        let ticks = source.choices.iter().take(TICKS_MAX).map(|choice| {
            (format!("{}={}", source.key, choice.value), format!("☒ {} = {}", source.label, choice.label))
        });
        [(source.key.clone(), source.label.clone())].into_iter().chain(ticks).collect::<Vec<_>>()
    };
    let offered = chosen.is_empty() || sources.iter().flat_map(options).any(|(value, _)| value == chosen);
    html! {
        div.field {
            label for="source" { (l.t("Что печатать", "What to print")) }
            select #source name="source" autofocus[focus] {
                option value="" { (l.t("Ничего", "Nothing")) }
                @if !offered { option value=(chosen) selected { (label) } }
                @for group in sources.chunk_by(|one, other| one.group == other.group) {
                    optgroup label=(group[0].group) {
                        @for (value, words) in group.iter().flat_map(options) {
                            option value=(value) selected[value == chosen] { (words) }
                        }
                    }
                }
            }
        }
    }
}

/// Renders the fields of an existing place, or of a new one on `page`.
pub fn fields(
    l: Language,
    sources: &[v1::BlankSource],
    place: Option<&v1::BlankPlace>,
    page: u32,
    focus: bool,
) -> Html {
    let new = v1::BlankPlace { page, ..Default::default() };
    let own = place.unwrap_or(&new);
    let (key, rows) =
        find(sources, &own.source).map_or((&own.source, Vec::new()), |(source, rows)| (&source.key, rows));
    let chosen = if own.equals.is_empty() { key.clone() } else { format!("{key}={}", own.equals) };
    let kind = match own.kind() {
        BlankPlaceKind::Boxes => "boxes",
        BlankPlaceKind::Tick => "tick",
        BlankPlaceKind::Text | BlankPlaceKind::Unspecified => "text",
    };
    let kinds = [
        ("text", l.t("Текстом", "As text")),
        ("boxes", l.t("По клеткам", "In letter boxes")),
        ("tick", l.t("Отметкой", "As a tick")),
    ];
    let input = |name: &str, label: &str, value: f64, shown: bool| {
        let value = if shown { value.to_string().replace('.', l.t(",", ".")) } else { String::new() };
        field(Field { name, label, value: &value, ..Field::default() })
    };
    let rows_hint = l.t(
        "Для списков и участников: 1, 2, 3… Для списка внутри списка — два числа через запятую.",
        "For lists and parties: 1, 2, 3… For a list within a list, two numbers with a comma.",
    );
    html! {
        (source_list(l, sources, &chosen, &title(l, sources, own), focus))
        (field(Field { name: "rows", label: l.t("Номер строки или участника", "Number of the row or party"), value: &rows_text(&rows), hint: rows_hint, ..Field::default() }))
        div.measures {
            (choice("kind", l.t("Как печатать", "How to print"), kind, kinds))
            (input("boxes", l.t("Число клеток", "Number of boxes"), f64::from(own.boxes), own.boxes > 0))
            (input("left", l.t("Слева, мм", "From the left, mm"), own.left, place.is_some()))
            (input("top", l.t("Сверху, мм", "From the top, mm"), own.top, place.is_some()))
            (input("width", l.t("Ширина, мм", "Width, mm"), own.width, place.is_some()))
            (input("height", l.t("Высота, мм", "Height, mm"), own.height, place.is_some()))
            (input("page", l.t("Страница", "Page"), f64::from(own.page), true))
            (input("font", l.t("Шрифт, пт", "Font, pt"), own.font_size, own.font_size > 0.0))
        }
        p { label {
            input type="checkbox" name="continues" value="1" checked[own.continues];
            " " (l.t("Продолжает предыдущее поле с тем же значением", "Continues the preceding place with the same value"))
        } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typed_rows_and_numbers_are_read() {
        let sources = [v1::BlankSource { key: "answers.plots.0.owners.0.kind".into(), ..Default::default() }];
        let typed =
            "source=answers.plots.0.owners.0.kind%3Da&rows=2,+3&page=1&left=12,5+mm&top=0&width=4&height=4";
        let fields: PlaceFields = serde_urlencoded::from_str(typed).unwrap();
        let place = fields.read(Language::Russian, &sources, v1::BlankPlace::default()).unwrap();
        assert_eq!((place.source.as_str(), place.left), ("answers.plots.1.owners.2.kind", 12.5));
        assert_eq!((place.kind(), place.equals.as_str()), (BlankPlaceKind::Tick, "a"));
        assert_eq!(find(&sources, &place.source).unwrap().1, [2, 3]);
        let wrong =
            PlaceFields { top: "NaN".into(), ..fields }.read(Language::Russian, &sources, place).unwrap_err();
        assert!(wrong.fields.contains_key("top"));
    }
}
