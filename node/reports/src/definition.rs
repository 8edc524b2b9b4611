//! Parses and validates a report definition: a TOML file with the report's columns, filters and grouping. The
//! built-in reports are defined the same way, in `shipped/`.

use crate::{
    FactKind,
    dimension::{Base, Dimension, Filter},
    error::{expect_code, from_toml, invalid_file, refusal_at},
    formula::{self, Term},
    measure::{self, MeasureDef, Unit},
};
use okno_domain::{
    catalogue::Text,
    entity::Refusal,
    refusal::{FIELD_INVALID, REPORT_INVALID, Reason},
    typed,
};
use serde::Deserialize;
use std::{
    collections::BTreeMap,
    sync::{Arc, LazyLock},
};

pub const COLUMNS_MAX: usize = 32;
/// The maximum number of measures in a report, including those in formulas. Each one is evaluated against
/// every fact of its kind.
const MEASURES_MAX: usize = 48;
const GROUPINGS_MAX: usize = 8;
pub const GROUP_MAX: usize = 3;
pub const FILTERS_MAX: usize = 16;
/// The maximum number of keys in one filter, enough for all offices of the largest region.
pub const KEYS_MAX: usize = 2_000;
const TITLE_MAX: usize = 120;
const ABOUT_MAX: usize = 600;

const SHIPPED: [&str; 10] = [
    include_str!("../shipped/cases.toml"),
    include_str!("../shipped/terms.toml"),
    include_str!("../shipped/load.toml"),
    include_str!("../shipped/waits.toml"),
    include_str!("../shipped/requests.toml"),
    include_str!("../shipped/complaints.toml"),
    include_str!("../shipped/unclaimed.toml"),
    include_str!("../shipped/consultations.toml"),
    include_str!("../shipped/plan.toml"),
    include_str!("../shipped/marks.toml"),
];

/// Returns the built-in reports, each with its source text.
pub fn shipped() -> &'static [(Definition, &'static str)] {
    static READ: LazyLock<Vec<(Definition, &str)>> = LazyLock::new(|| {
        SHIPPED.iter().map(|text| (Definition::parse(text).expect("a test reads every one"), *text)).collect()
    });
    &READ
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Chart {
    #[default]
    None,
    Bars,
    Lines,
    Heat,
}

#[derive(Debug, Clone, PartialEq)]
pub struct Definition {
    pub code: String,
    pub title: Text,
    pub about: Text,
    pub chart: Chart,
    /// The default grouping.
    pub group: Vec<Dimension>,
    pub columns: Vec<Column>,
    /// All available dimensions: the base ones, followed by the report's own groupings.
    dimensions: Vec<Dimension>,
    pub(crate) filters: Vec<Filter>,
    pub(crate) measures: Vec<FilteredMeasure>,
    /// The column indexes in evaluation order: each column comes after those that its formula references.
    pub(crate) order: Vec<usize>,
}

#[derive(Debug, Clone, PartialEq)]
pub struct Column {
    pub code: String,
    pub title: Text,
    pub unit: Unit,
    pub charted: bool,
    pub(crate) terms: Vec<Term<Source>>,
    /// The index of the measure to drill down into; `None` if the column does not support drill-down.
    pub(crate) drill_down: Option<usize>,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Source {
    FilteredMeasure(usize),
    Column(usize),
}

/// A measure together with the filters that restrict which facts it counts.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct FilteredMeasure {
    pub figure: &'static MeasureDef,
    pub filters: Vec<Filter>,
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "a text, or { ru = \"…\", en = \"…\" }")]
enum TextV1 {
    One(String),
    Two { ru: String, en: String },
}

/// A TOML value that may be one string or a list of strings.
#[derive(Deserialize)]
#[serde(untagged, expecting = "a text in quotes, or a list of them")]
pub(crate) enum OneOrMany {
    One(String),
    Many(Vec<String>),
}

impl Default for OneOrMany {
    fn default() -> Self {
        Self::Many(Vec::new())
    }
}

impl OneOrMany {
    pub fn list(self) -> Vec<String> {
        match self {
            Self::One(one) => vec![one],
            Self::Many(many) => many,
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FileV1 {
    code: String,
    title: TextV1,
    about: Option<TextV1>,
    #[serde(default)]
    chart: Chart,
    #[serde(default)]
    group: OneOrMany,
    #[serde(default)]
    filter: BTreeMap<String, OneOrMany>,
    #[serde(default)]
    grouping: BTreeMap<String, GroupingV1>,
    #[serde(default)]
    column: Vec<ColumnV1>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct GroupingV1 {
    title: Option<TextV1>,
    of: String,
    groups: BTreeMap<String, OneOrMany>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ColumnV1 {
    code: Option<String>,
    title: Option<TextV1>,
    figure: Option<String>,
    formula: Option<String>,
    unit: Option<Unit>,
    #[serde(default)]
    chart: bool,
    #[serde(default)]
    filter: BTreeMap<String, OneOrMany>,
}

fn text(location: &str, texts: TextV1, limit: usize) -> Result<Text, Refusal> {
    let (ru, en) = match texts {
        TextV1::One(one) => (one.clone(), one),
        TextV1::Two { ru, en } => (ru, en),
    };
    if [&ru, &en]
        .iter()
        .any(|one| one.trim().is_empty() || one.chars().count() > limit || one.contains(char::is_control))
    {
        let russian = format!("нужна одна строка, не длиннее {limit} знаков");
        return Err(invalid_file(
            location,
            &russian,
            &format!("expected one line of 1 to {limit} characters"),
        ));
    }
    Ok(Text { ru, en })
}

fn at_most(reason: Reason, location: &str, count: usize, limit: usize) -> Result<(), Refusal> {
    if count > limit {
        return Err(refusal_at(reason, location, &format!("не больше {limit}"), &format!("at most {limit}")));
    }
    Ok(())
}

fn unknown<'a>(reason: Reason, location: &str, typed: &str, known: impl Iterator<Item = &'a str>) -> Refusal {
    let known: Vec<&str> = known.collect();
    let typed: String = typed.chars().take(60).collect();
    let (russian, english) = match typed::nearest(&typed, known.iter().copied()) {
        Some(near) => (format!("может быть, {near}?"), format!("did you mean {near}?")),
        None => (format!("есть {}", known.join(", ")), format!("there are {}", known.join(", "))),
    };
    refusal_at(
        reason,
        location,
        &format!("нет «{typed}»; {russian}"),
        &format!("there is no «{typed}»; {english}"),
    )
}

fn cycle_error(location: &str, path: &[&str]) -> Refusal {
    let path = path.join(" → ");
    invalid_file(
        location,
        &format!("определение идёт по кругу: {path}"),
        &format!("it goes in a loop: {path}"),
    )
}

impl Definition {
    /// Parses and validates a report definition. The refusal gives the location of the first error.
    pub fn parse(file: &str) -> Result<Self, Refusal> {
        let file: FileV1 = from_toml(file)?;
        expect_code("code", &file.code)?;
        let mut this = Self {
            code: file.code,
            title: text("title", file.title, TITLE_MAX)?,
            about: file.about.map(|about| text("about", about, ABOUT_MAX)).transpose()?.unwrap_or_default(),
            chart: file.chart,
            group: Vec::new(),
            columns: Vec::new(),
            dimensions: dimensions(file.grouping)?,
            filters: Vec::new(),
            measures: Vec::new(),
            order: Vec::new(),
        };
        this.group = this.grouping_for(REPORT_INVALID, &file.group.list())?;
        this.filters = this.filters_of("filter", file.filter)?;
        this.read_columns(file.column)?;
        let mut path = Vec::new();
        (0..this.columns.len()).try_for_each(|column| this.sort_topologically(column, &mut path))?;
        Ok(this)
    }

    /// Builds an ungrouped report with one column for each of the given measure codes.
    pub(crate) fn of_measures(codes: &[&str]) -> Result<Self, Refusal> {
        let column = |(location, code)| format!("[[column]]\ncode = \"c{location}\"\nfigure = {code:?}\n");
        let columns: String = codes.iter().enumerate().map(column).collect();
        Self::parse(&format!("code = \"figures\"\ntitle = \"figures\"\n{columns}"))
    }

    /// Returns the dimensions that apply to all the report's measures, plus those of its default grouping.
    pub fn applicable_dimensions(&self) -> impl Iterator<Item = &Dimension> {
        let planned = self.needs_plans();
        self.dimensions.iter().filter(move |dimension| {
            let base = dimension.base;
            let all = self.measures.iter().all(|measure| base.applies_to(measure.figure.kind));
            let of_plans = !planned || !matches!(base, Base::Officer | Base::Window | Base::Hour);
            all && of_plans || self.group.contains(dimension)
        })
    }

    pub fn needs_plans(&self) -> bool {
        self.measures.iter().any(|measure| !measure.figure.counts_facts())
    }

    /// Returns true if the definition itself filters by officer, regardless of the request.
    pub(crate) fn filters_officers(&self) -> bool {
        let mut all = self.filters.iter().chain(self.measures.iter().flat_map(|measure| &measure.filters));
        all.any(|filter| filter.dimension.base == Base::Officer)
    }

    /// Returns the distinct kinds of facts that the report counts.
    pub fn kinds(&self) -> Vec<FactKind> {
        let counts = |kind: &FactKind| {
            self.measures.iter().any(|one| one.figure.counts_facts() && one.figure.kind == *kind)
        };
        FactKind::ALL.into_iter().filter(counts).collect()
    }

    /// Resolves the grouping requested by a caller. An empty list means the default grouping, and the single
    /// code `none` means no grouping.
    pub fn grouping(&self, codes: &[String]) -> Result<Vec<Dimension>, Refusal> {
        match codes {
            [] => Ok(self.group.clone()),
            [one] if one == "none" => Ok(Vec::new()),
            codes => self.grouping_for(FIELD_INVALID, codes),
        }
    }

    /// Validates and resolves a filter supplied by a caller.
    pub fn filter(&self, dimension: &str, keys: Vec<String>) -> Result<Filter, Refusal> {
        self.filter_for(FIELD_INVALID, "filters", dimension, keys)
    }

    /// Returns the index of the column with this code, or a refusal if there is no such column that supports
    /// drill-down.
    pub fn drill_down_column(&self, code: &str) -> Result<usize, Refusal> {
        let found = self.columns.iter().position(|column| column.code == code && column.drill_down());
        let known =
            self.columns.iter().filter(|column| column.drill_down()).map(|column| column.code.as_str());
        found.ok_or_else(|| unknown(FIELD_INVALID, "column", code, known))
    }

    fn dimension(&self, reason: Reason, location: &str, code: &str) -> Result<Dimension, Refusal> {
        let known = || self.dimensions.iter().map(|dimension| dimension.code.as_str());
        let found = self.dimensions.iter().find(|dimension| dimension.code.eq_ignore_ascii_case(code.trim()));
        found.cloned().ok_or_else(|| unknown(reason, location, code, known()))
    }

    fn grouping_for(&self, reason: Reason, codes: &[String]) -> Result<Vec<Dimension>, Refusal> {
        at_most(reason, "group", codes.len(), GROUP_MAX)?;
        let mut group = Vec::new();
        for code in codes {
            let dimension = self.dimension(reason, "group", code)?;
            if group.contains(&dimension) {
                let (russian, english) = (format!("«{code}» стоит дважды"), format!("«{code}» stands twice"));
                return Err(refusal_at(reason, "group", &russian, &english));
            }
            group.push(dimension);
        }
        Ok(group)
    }

    fn filter_for(
        &self,
        reason: Reason,
        location: &str,
        code: &str,
        keys: Vec<String>,
    ) -> Result<Filter, Refusal> {
        at_most(reason, location, keys.len(), KEYS_MAX)?;
        if keys.is_empty() {
            return Err(refusal_at(
                reason,
                location,
                "в отборе нет ни одного значения",
                "a filter needs at least one key",
            ));
        }
        let dimension = self.dimension(reason, location, code)?;
        let keys = keys.into_iter().map(|key| normalize_key(&dimension, key)).collect();
        Ok(Filter { dimension, keys })
    }

    fn filters_of(
        &self,
        location: &str,
        filters: BTreeMap<String, OneOrMany>,
    ) -> Result<Vec<Filter>, Refusal> {
        at_most(REPORT_INVALID, location, filters.len(), FILTERS_MAX)?;
        filters
            .into_iter()
            .map(|(code, keys)| self.filter_for(REPORT_INVALID, location, &code, keys.list()))
            .collect()
    }

    fn measure(
        &mut self,
        location: &str,
        figure: &'static MeasureDef,
        filters: Vec<Filter>,
    ) -> Result<usize, Refusal> {
        let measure = FilteredMeasure { figure, filters };
        if let Some(known) = self.measures.iter().position(|known| *known == measure) {
            return Ok(known);
        }
        self.measures.push(measure);
        at_most(REPORT_INVALID, &format!("{location}, figures"), self.measures.len(), MEASURES_MAX)?;
        Ok(self.measures.len() - 1)
    }

    fn read_columns(&mut self, columns: Vec<ColumnV1>) -> Result<(), Refusal> {
        at_most(REPORT_INVALID, "column", columns.len(), COLUMNS_MAX)?;
        if columns.is_empty() {
            return Err(invalid_file(
                "column",
                "нужен хотя бы один столбец [[column]]",
                "at least one [[column]]",
            ));
        }
        let code_of = |column: &ColumnV1| column.code.clone().or(column.figure.clone()).unwrap_or_default();
        let codes: Vec<String> = columns.iter().map(code_of).collect();
        let measure_codes = || measure::ALL.iter().map(|figure| figure.code);
        for (at, column) in columns.into_iter().enumerate() {
            let (location, code) = (format!("column {}", at + 1), codes[at].clone());
            let filters = self.filters_of(&format!("{location}, filter"), column.filter)?;
            let (terms, drill_down, title, unit) = match (column.figure, column.formula) {
                (Some(name), None) if column.unit.is_none() => {
                    let figure = measure::find(&name)
                        .ok_or_else(|| unknown(REPORT_INVALID, &location, &name, measure_codes()))?;
                    let measure = self.measure(&location, figure, filters)?;
                    let title = Text { ru: figure.ru.to_owned(), en: figure.en.to_owned() };
                    (
                        vec![Term::Name(Source::FilteredMeasure(measure))],
                        figure.has_drill_down().then_some(measure),
                        title,
                        figure.unit,
                    )
                }
                (None, Some(text)) if filters.is_empty() => {
                    at_most(
                        REPORT_INVALID,
                        &format!("{location}, formula"),
                        text.len(),
                        formula::LENGTH_MAX,
                    )?;
                    let read = formula::parse(&text).map_err(|rest| {
                        let russian = format!("формула непонятна с места «{rest}»");
                        invalid_file(
                            &location,
                            &russian,
                            &format!("the formula cannot be read from «{rest}» on"),
                        )
                    })?;
                    let mut terms = Vec::new();
                    for term in read {
                        terms.push(match term {
                            Term::Number(number) => Term::Number(number),
                            Term::Operator(operator) => Term::Operator(operator),
                            Term::Name(name) => {
                                Term::Name(match codes.iter().position(|code| *code == name) {
                                    Some(column) => Source::Column(column),
                                    None => {
                                        let known = codes
                                            .iter()
                                            .map(String::as_str)
                                            .chain(measure_codes().map(|code| -> &str { code }));
                                        let figure = measure::find(&name).ok_or_else(|| {
                                            unknown(REPORT_INVALID, &location, &name, known)
                                        })?;
                                        Source::FilteredMeasure(self.measure(
                                            &location,
                                            figure,
                                            Vec::new(),
                                        )?)
                                    }
                                })
                            }
                        });
                    }
                    let title = Text { ru: code.clone(), en: code.clone() };
                    (terms, None, title, column.unit.unwrap_or(Unit::Number))
                }
                _ => {
                    let russian = "нужно либо figure (с ним можно filter), либо formula (с ней можно unit)";
                    return Err(invalid_file(
                        &location,
                        russian,
                        "either figure (which may have a filter) or formula (which may have a unit)",
                    ));
                }
            };
            expect_code(&format!("{location}, code"), &code)?;
            if codes[..at].contains(&code) {
                let russian = format!("столбец «{code}» уже есть: дайте этому свой code");
                return Err(invalid_file(
                    &location,
                    &russian,
                    &format!("there is a column «{code}» already: give this one a code"),
                ));
            }
            let own = column
                .title
                .map(|title| text(&format!("{location}, title"), title, TITLE_MAX))
                .transpose()?;
            self.columns.push(Column {
                code,
                title: own.unwrap_or(title),
                unit,
                charted: column.chart,
                terms,
                drill_down,
            });
        }
        if !self.columns.iter().any(|column| column.charted) {
            self.columns[0].charted = true;
        }
        Ok(())
    }

    fn sort_topologically(&mut self, column: usize, path: &mut Vec<usize>) -> Result<(), Refusal> {
        if self.order.contains(&column) {
            return Ok(());
        }
        if let Some(from) = path.iter().position(|before| *before == column) {
            let codes =
                path[from..].iter().chain([&column]).map(|location| self.columns[*location].code.as_str());
            return Err(cycle_error(&format!("column {}", column + 1), &codes.collect::<Vec<_>>()));
        }
        path.push(column);
        for term in self.columns[column].terms.clone() {
            if let Term::Name(Source::Column(other)) = term {
                self.sort_topologically(other, path)?;
            }
        }
        path.pop();
        self.order.push(column);
        Ok(())
    }
}

impl Column {
    pub fn drill_down(&self) -> bool {
        self.drill_down.is_some()
    }
}

/// Normalizes a day or hour key, as people type it, to its canonical form.
fn normalize_key(dimension: &Dimension, key: String) -> String {
    match dimension.as_base() {
        Some(Base::Day | Base::Week) => typed::date(&key).map_or(key, |day| day.to_string()),
        Some(Base::Hour) if key.len() == 1 => format!("0{key}"),
        _ => key,
    }
}

fn dimensions(groupings: BTreeMap<String, GroupingV1>) -> Result<Vec<Dimension>, Refusal> {
    at_most(REPORT_INVALID, "grouping", groupings.len(), GROUPINGS_MAX)?;
    let mut all: Vec<Dimension> = Dimension::bases().collect();
    let mut own = BTreeMap::new();
    for (code, grouping) in groupings {
        expect_code("grouping", &code)?;
        let location = format!("grouping.{code}");
        if code == "none" || all.iter().any(|base| base.code.eq_ignore_ascii_case(&code)) {
            return Err(invalid_file(&location, "это имя занято", "this name is taken"));
        }
        let base = all.iter().find(|base| base.code == grouping.of);
        let mut groups = BTreeMap::new();
        for (name, members) in grouping.groups {
            let name = text(&location, TextV1::One(name), TITLE_MAX)?.ru;
            for member in members.list() {
                let member = base.map_or(member.clone(), |base| normalize_key(base, member));
                if groups.insert(member.clone(), name.clone()).is_some() {
                    let russian = format!("«{member}» стоит в двух группах");
                    return Err(invalid_file(
                        &location,
                        &russian,
                        &format!("«{member}» stands in two groups"),
                    ));
                }
            }
        }
        let title = text(&location, grouping.title.unwrap_or(TextV1::One(code.clone())), TITLE_MAX)?;
        own.insert(code, (title, grouping.of, Arc::new(groups)));
    }
    let mut made = Vec::new();
    for (code, (title, ..)) in &own {
        let location = format!("grouping.{code}");
        let (mut path, mut steps, mut at) = (Vec::new(), Vec::new(), code.as_str());
        while let Some((_, of, groups)) = own.get(at) {
            let again = path.contains(&at);
            path.push(at);
            if again {
                return Err(cycle_error(&location, &path));
            }
            steps.insert(0, Arc::clone(groups));
            at = of;
        }
        let known = all.iter().map(|base| base.code.as_str()).chain(own.keys().map(String::as_str));
        let base = all
            .iter()
            .find(|base| base.code == at)
            .ok_or_else(|| unknown(REPORT_INVALID, &location, at, known))?;
        made.push(Dimension { code: code.clone(), title: title.clone(), base: base.base, steps });
    }
    all.extend(made);
    Ok(all)
}
