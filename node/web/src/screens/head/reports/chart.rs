//! Charts as pictures that the server draws: bars, a course over time, the week as a heat map.
//!
//! Places across are percentages and nothing is scaled, so letters have their size on a telephone, too. Colours are classes,
//! because the pages' policy allows no style in the markup. Bars are links with their words and values. The other two are
//! hidden from screen readers and from the keyboard, who have the same values and links in the table below.

use maud::{Markup, html};

/// Series that one chart tells apart: as many as there are colours in the style.
pub const SERIES_MAX: usize = 4;
/// Beyond so many moments, a course is a line.
const COLUMNS_MAX: usize = 16;
/// Words below a course: as many as fit on a desk's screen. Every second is for wide screens only.
const LABELS_MAX: usize = 12;
/// Pixels of a course: above the highest line, the drawing, the words below.
const ABOVE: f64 = 22.0;
const HEIGHT: f64 = 200.0;
const BELOW: f64 = 26.0;
/// Pixels of a row of the heat map, and the percent of its width that the days' names take.
const ROW: usize = 34;
const NAMES: f64 = 7.0;
/// Shades of the heat map above "nothing".
const SHADES: u8 = 5;

/// A number, and how people read it.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Value {
    pub number: f64,
    pub shown: String,
}

/// What is drawn of one row of a report.
#[derive(Debug, Clone, Default)]
pub struct Mark {
    pub label: String,
    /// For an axis.
    pub short: String,
    /// One for each series; `None`: nothing was measured.
    pub values: Vec<Option<Value>>,
    /// What a click opens.
    pub opens: Option<String>,
}

/// A line that values should stay below.
#[derive(Debug, Clone)]
pub struct Norm {
    pub number: f64,
    pub words: String,
}

/// What all kinds of charts are drawn from.
#[derive(Debug, Clone, Default)]
pub struct Chart {
    /// What is shown, and in which unit.
    pub title: String,
    /// Names, [`SERIES_MAX`] at most.
    pub series: Vec<String>,
    pub marks: Vec<Mark>,
    pub norm: Option<Norm>,
    /// Below it; empty: nothing.
    pub remark: String,
}

fn percent(share: f64) -> String {
    format!("{}%", (share * 10_000.0).round() / 100.0)
}

/// Round values from zero up to one that is at least `top`: three to six of them.
fn ticks(top: f64) -> Vec<f64> {
    let least = (top / 5.0).max(1.0);
    let power = 10_f64.powf(least.log10().floor());
    let step = [1.0, 2.0, 5.0, 10.0].map(|times| times * power).into_iter().find(|step| *step >= least);
    let step = step.unwrap_or(least);
    let steps = (2..=5).find(|steps| f64::from(*steps) * step >= top).unwrap_or(5);
    (0..=steps).map(|place| f64::from(place) * step).collect()
}

/// `12 345`, with a space at which no line breaks.
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && digits.len() > 4 && (digits.len() - place).is_multiple_of(3) {
            text.push('\u{a0}');
        }
        text.push(digit);
    }
    text
}

impl Chart {
    fn top(&self) -> f64 {
        let values = self.marks.iter().flat_map(|mark| mark.values.iter().flatten());
        let top = values.map(|value| value.number).chain(self.norm.iter().map(|norm| norm.number));
        // What reads as nought must not be a long bar.
        top.fold(1.0, f64::max)
    }

    fn is_beyond(&self, value: &Value) -> bool {
        self.norm.as_ref().is_some_and(|norm| value.number > norm.number)
    }

    /// What the pointer is told of a mark.
    fn tip(&self, mark: &Mark) -> String {
        let values = self.series.iter().zip(&mark.values);
        let told = values.filter_map(|(name, value)| Some(format!("\n{name}: {}", value.as_ref()?.shown)));
        std::iter::once(mark.label.clone()).chain(told).collect()
    }

    fn figure(&self, class: &str, keys: Markup, drawing: Markup) -> Markup {
        html! {
            figure class=(format!("drawn {class}")) {
                figcaption { (self.title) }
                p.legend { (keys) @if let Some(norm) = &self.norm { span { i.norm {} (norm.words) } } }
                (drawing)
                @if !self.remark.is_empty() { p { small { (self.remark) } } }
            }
        }
    }

    fn keys(&self) -> Markup {
        html! { @if self.series.len() > 1 {
            @for (place, name) in self.series.iter().enumerate() { span { i class=(format!("s{place}")) {} (name) } }
        } }
    }

    fn lying(&self, bar: impl Fn(&Mark) -> Markup) -> Markup {
        html! { ul { @for mark in &self.marks { li {
            @let row = html! { span.name { (mark.label) } span.bars { (bar(mark)) } };
            @if let Some(opens) = &mark.opens { a href=(opens) { (row) } } @else { div { (row) } }
        } } } }
    }

    /// Bars that lie, so that long names have room.
    pub fn bars(&self) -> Markup {
        let top = self.top();
        let bar = |mark: &Mark| {
            html! { @for (place, (name, value)) in self.series.iter().zip(&mark.values).enumerate() {
                @let shown = value.as_ref().map_or("—", |value| &value.shown);
                svg aria-hidden="true" height="16" {
                    @if let Some(value) = value {
                        rect class=(format!("s{place}")) width=(percent(value.number / top)) height="16" rx="3" {}
                    }
                    @if let Some(norm) = &self.norm {
                        @let x = percent(norm.number / top);
                        line.norm x1=(x) x2=(x) y1="-3" y2="19" {}
                    }
                    text.end.bad[value.as_ref().is_some_and(|value| self.is_beyond(value))]
                        x=(percent(value.as_ref().map_or(0.0, |value| value.number / top))) dx="6" y="12.5" { (shown) }
                }
                span.unseen { " " (name) ": " (shown) }
            } }
        };
        self.figure("lying", self.keys(), self.lying(bar))
    }

    /// The second series as a bar within the frame of the first: the fact, and what was planned. `of` stands between their values.
    pub fn against_plan(&self, of: &str) -> Markup {
        let top = self.top();
        let bar = |mark: &Mark| {
            let value = |place: usize| mark.values.get(place).and_then(Option::as_ref);
            let (plan, fact) = (value(0), value(1));
            let reached = plan.zip(fact).is_some_and(|(plan, fact)| fact.number >= plan.number);
            html! {
                svg aria-hidden="true" height="24" {
                    @if let Some(plan) = plan { rect.plan width=(percent(plan.number / top)) height="24" rx="3" {} }
                    @if let Some(fact) = fact { rect.s0.reached[reached] y="6" width=(percent(fact.number / top)) height="12" rx="2" {} }
                }
                b { " " (fact.map_or("—", |fact| &fact.shown)) @if let Some(plan) = plan { " " small { (of) " " (plan.shown) } } }
            }
        };
        let keys = html! { @for (class, name) in ["plan", "s0"].iter().zip(&self.series) { span { i class=(class) {} (name) } } };
        self.figure("lying planned", keys, self.lying(bar))
    }

    /// Marks that follow each other in time: columns while they are few, else lines.
    pub fn course(&self) -> Markup {
        let ticks = ticks(self.top());
        let top = ticks.last().copied().unwrap_or(1.0);
        let y = |number: f64| (ABOVE + HEIGHT * (1.0 - number / top)).round();
        let count = self.marks.len();
        let step = 1.0 / count.max(1) as f64;
        let left = |place: usize| place as f64 * step;
        let each = count.div_ceil(LABELS_MAX).max(1);
        let standing = count <= COLUMNS_MAX;
        // A few columns do not grow into walls.
        let thick = (step * 0.72 / self.series.len().max(1) as f64).min(0.09);
        let inset = (step - thick * self.series.len() as f64) / 2.0;
        let drawing = html! { svg aria-hidden="true" height=(ABOVE + HEIGHT + BELOW) {
            @for tick in &ticks {
                line.grid x2="100%" y1=(y(*tick)) y2=(y(*tick)) {}
                text.tick x="-8" y=(y(*tick) + 4.0) { (grouped(*tick as u64)) }
            }
            @if !standing { (self.lines(y)) }
            @for (place, mark) in self.marks.iter().enumerate() {
                @if place % each == 0 {
                    text.under.spare[count > 6 && (place / each) % 2 == 1] x=(percent(left(place) + step / 2.0)) y=(ABOVE + HEIGHT + 18.0) { (mark.short) }
                }
                @let drawn = html! {
                    title { (self.tip(mark)) }
                    rect.reach x=(percent(left(place))) width=(percent(step)) height=(ABOVE + HEIGHT) {}
                    @for (series, value) in mark.values.iter().enumerate().filter(|_| standing) {
                        @if let Some(value) = value {
                            @let x = left(place) + inset + thick * series as f64;
                            rect class=(format!("s{series}")) x=(percent(x)) width=(percent(thick * 0.92)) y=(y(value.number)) height=(y(0.0) - y(value.number)) rx="2" {}
                            @if value.number > 0.0 && count * self.series.len() <= 24 {
                                text.over.spare[count * self.series.len() > 8] x=(percent(x + thick * 0.46)) y=(y(value.number) - 5.0) { (value.shown) }
                            }
                        }
                    }
                };
                (linked(mark, drawn))
            }
            @if let Some(norm) = &self.norm { line.norm x2="100%" y1=(y(norm.number)) y2=(y(norm.number)) {} }
        } };
        self.figure("course", self.keys(), drawing)
    }

    /// A path knows no percentages: so it lies in a picture of its own, two units a mark, which is stretched across.
    fn lines(&self, y: impl Fn(f64) -> f64) -> Markup {
        let path = |series: usize| {
            let (mut path, mut down) = (String::new(), false);
            for (place, mark) in self.marks.iter().enumerate() {
                let value = mark.values.get(series).and_then(Option::as_ref);
                if let Some(value) = value {
                    let (x, y) = (2 * place + 1, y(value.number));
                    // A value between two gaps is a dot.
                    path += &if down { format!("L{x} {y}") } else { format!("M{x} {y}h0") };
                }
                down = value.is_some();
            }
            path
        };
        let whole = format!("0 0 {} {}", 2 * self.marks.len(), ABOVE + HEIGHT);
        html! { svg width="100%" height=(ABOVE + HEIGHT) viewBox=(whole) preserveAspectRatio="none" {
            @for series in (0..self.series.len()).rev() { path class=(format!("s{series}")) d=(path(series)) {} }
        } }
    }

    /// The first series in shades. Marks come row by row, one for each of `across`.
    pub fn heat(&self, down: &[&str], across: &[String], less_more: [&str; 2]) -> Markup {
        let top = self.top();
        let width = (1.0 - NAMES / 100.0) / across.len().max(1) as f64;
        let x = |column: usize, within: f64| percent(NAMES / 100.0 + (column as f64 + within) * width);
        let drawing = html! { svg aria-hidden="true" height=(ROW * (down.len() + 1) - 8) {
            @for (column, words) in across.iter().enumerate() {
                text.under.spare[across.len() > 14 && column % 2 == 1] x=(x(column, 0.5)) y="16" { (words) }
            }
            @for (row, (name, marks)) in down.iter().zip(self.marks.chunks(across.len().max(1))).enumerate() {
                @let y = ROW * (row + 1) - 10;
                text.side y=(y + 21) { (name) }
                @for (column, mark) in marks.iter().enumerate() {
                    @let value = mark.values.first().and_then(Option::as_ref).filter(|value| value.number > 0.0);
                    @let shade = value.map_or(0.0, |value| (value.number / top * f64::from(SHADES)).ceil());
                    (linked(mark, html! {
                        @if value.is_some() { title { (self.tip(mark)) } }
                        rect class=(format!("h{shade}")) x=(x(column, 0.0)) y=(y) width=(percent(width)) height=(ROW) rx="5" {}
                        @if let Some(value) = value {
                            text.spare[value.shown.len() * across.len() > 36] x=(x(column, 0.5)) y=(y + 21) { (value.shown) }
                        }
                    }))
                }
            }
        } };
        let keys = html! { span.shades { (less_more[0]) @for shade in 1..=SHADES { i class=(format!("h{shade}")) {} } (less_more[1]) } };
        self.figure("heat", keys, drawing)
    }
}

fn linked(mark: &Mark, drawn: Markup) -> Markup {
    html! { @if let Some(opens) = &mark.opens { a href=(opens) tabindex="-1" { (drawn) } } @else { g { (drawn) } } }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chart(numbers: &[Option<f64>]) -> Chart {
        let mark = |number: &Option<f64>| Mark {
            label: "<b>".into(),
            values: vec![number.map(|number| Value { number, shown: number.to_string() })],
            ..Mark::default()
        };
        Chart {
            series: vec!["Принято".into()],
            marks: numbers.iter().map(mark).collect(),
            ..Chart::default()
        }
    }

    #[test]
    fn axes_have_round_numbers() {
        assert_eq!(ticks(1.0), [0.0, 1.0, 2.0]);
        assert_eq!(ticks(17.0), [0.0, 5.0, 10.0, 15.0, 20.0]);
        assert_eq!(ticks(4_100.0), [0.0, 1_000.0, 2_000.0, 3_000.0, 4_000.0, 5_000.0]);
        assert_eq!([999, 1_234, 1_234_567].map(grouped), ["999", "1234", "1\u{a0}234\u{a0}567"]);
    }

    #[test]
    fn bars_are_as_long_as_their_values_and_words_stay_words() {
        let drawn = chart(&[Some(8.0), Some(2.0), None]).bars().into_string();
        assert!(drawn.contains("width=\"100%\"") && drawn.contains("width=\"25%\""), "{drawn}");
        assert!(drawn.contains("&lt;b&gt;") && !drawn.contains("style"));
        assert!(!chart(&[Some(0.0)]).bars().into_string().contains("NaN"));
    }

    #[test]
    fn a_line_has_a_gap_where_nothing_was_measured() {
        let mut numbers = vec![Some(2.0); 20];
        numbers[2] = None;
        let drawn = chart(&numbers).course().into_string();
        assert!(drawn.contains("M1 22h0L3 22M7 22h0L9 22"), "{drawn}");
    }
}
