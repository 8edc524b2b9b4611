//! Report charts rendered on the server as SVG: bars, time series and a heat map of the week.
//!
//! Horizontal positions are percentages and nothing is scaled, so text retains its size on a phone. Colours
//! are CSS classes, because the content security policy forbids inline styles. Bars are links that carry
//! their labels and values. The other two chart types are hidden from screen readers and the keyboard,
//! because the table below has the same values and links.

use crate::prelude::*;

/// The maximum number of series in a chart, equal to the number of colours in the style sheet.
pub const SERIES_MAX: usize = 4;
/// The maximum number of points that a time series draws as columns. With more, it draws lines.
const COLUMNS_MAX: usize = 16;
/// The maximum number of axis labels below a time series, which is what fits on a desktop screen. Narrow
/// screens hide every second one.
const LABELS_MAX: usize = 12;
/// The top margin of a time series, followed by the heights of its plot and its axis labels, in pixels.
const MARGIN_TOP: f64 = 22.0;
const HEIGHT: f64 = 200.0;
const MARGIN_BOTTOM: f64 = 26.0;
/// The height of a heat map row in pixels, followed by the percentage of the width taken by the day names.
const ROW: usize = 34;
const NAMES: f64 = 7.0;
/// The number of shades in the heat map, excluding the one for zero.
const SHADES: u8 = 5;

/// A numeric value and its formatted text.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Value {
    pub number: f64,
    pub text: String,
}

/// A data point of a chart, corresponding to one row of a report.
#[derive(Debug, Clone, Default)]
pub struct Point {
    pub label: String,
    /// The short label used on an axis.
    pub short: String,
    /// The value of each series, or `None` where nothing was measured.
    pub values: Vec<Option<Value>>,
    /// The URL that a click opens.
    pub url: Option<String>,
}

/// A target line that values should stay below.
#[derive(Debug, Clone)]
pub struct Norm {
    pub number: f64,
    pub label: String,
}

/// The data from which every type of chart is drawn.
#[derive(Debug, Clone, Default)]
pub struct Chart {
    /// The caption, which names the quantity and its unit.
    pub title: String,
    /// The names of the series, at most [`SERIES_MAX`].
    pub series: Vec<String>,
    pub points: Vec<Point>,
    pub norm: Option<Norm>,
    /// A note displayed below the chart, or empty.
    pub remark: String,
}

fn percent(share: f64) -> String {
    format!("{}%", (share * 10_000.0).round() / 100.0)
}

/// Returns three to six round axis values, from zero up to a value that is at least `top`.
fn ticks(top: f64) -> Vec<f64> {
    let least = (top / 5.0).max(1.0);
    let power = 10_f64.powf(least.log10().floor());
    let step = [1.0, 2.0, 5.0, 10.0].map(|times| times * power).into_iter().find(|step| *step >= least);
    let step = step.unwrap_or(least);
    let steps = (2..=5).find(|steps| f64::from(*steps) * step >= top).unwrap_or(5);
    (0..=steps).map(|place| f64::from(place) * step).collect()
}

/// Formats a number with non-breaking spaces between thousands, e.g. `12 345`. Four-digit numbers are not
/// grouped.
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
        let values = self.points.iter().flat_map(|point| point.values.iter().flatten());
        let top = values.map(|value| value.number).chain(self.norm.iter().map(|norm| norm.number));
        // Scale to at least 1, so that a value displayed as zero does not get a long bar.
        top.fold(1.0, f64::max)
    }

    fn is_beyond(&self, value: &Value) -> bool {
        self.norm.as_ref().is_some_and(|norm| value.number > norm.number)
    }

    /// Returns a data point's tooltip text.
    fn tooltip(&self, point: &Point) -> String {
        let values = self.series.iter().zip(&point.values);
        let entries = values.filter_map(|(name, value)| Some(format!("\n{name}: {}", value.as_ref()?.text)));
        std::iter::once(point.label.clone()).chain(entries).collect()
    }

    fn figure(&self, class: &str, keys: Html, drawing: Html) -> Html {
        html! {
            figure class=(format!("drawn {class}")) {
                figcaption { (self.title) }
                p.legend { (keys) @if let Some(norm) = &self.norm { span { i.norm {} (norm.label) } } }
                (drawing)
                @if !self.remark.is_empty() { p { small { (self.remark) } } }
            }
        }
    }

    fn keys(&self) -> Html {
        html! { @if self.series.len() > 1 {
            @for (place, name) in self.series.iter().enumerate() { span { i class=(format!("s{place}")) {} (name) } }
        } }
    }

    fn horizontal(&self, bar: impl Fn(&Point) -> Html) -> Html {
        html! { ul { @for mark in &self.points { li {
            @let row = html! { span.name { (mark.label) } span.bars { (bar(mark)) } };
            @if let Some(opens) = &mark.url { a href=(opens) { (row) } } @else { div { (row) } }
        } } } }
    }

    /// Renders horizontal bars, which leave room for long names.
    pub fn bars(&self) -> Html {
        let top = self.top();
        let bar = |point: &Point| {
            html! { @for (place, (name, value)) in self.series.iter().zip(&point.values).enumerate() {
                @let shown = value.as_ref().map_or("—", |value| &value.text);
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
        self.figure("lying", self.keys(), self.horizontal(bar))
    }

    /// Renders actual values against a plan: the second series as a bar inside the outline of the first. `of`
    /// is the word between the two values.
    pub fn against_plan(&self, of: &str) -> Html {
        let top = self.top();
        let bar = |point: &Point| {
            let value = |place: usize| point.values.get(place).and_then(Option::as_ref);
            let (plan, fact) = (value(0), value(1));
            let reached = plan.zip(fact).is_some_and(|(plan, fact)| fact.number >= plan.number);
            html! {
                svg aria-hidden="true" height="24" {
                    @if let Some(plan) = plan { rect.plan width=(percent(plan.number / top)) height="24" rx="3" {} }
                    @if let Some(fact) = fact { rect.s0.reached[reached] y="6" width=(percent(fact.number / top)) height="12" rx="2" {} }
                }
                b { " " (fact.map_or("—", |fact| &fact.text)) @if let Some(plan) = plan { " " small { (of) " " (plan.text) } } }
            }
        };
        let keys = html! { @for (class, name) in ["plan", "s0"].iter().zip(&self.series) { span { i class=(class) {} (name) } } };
        self.figure("lying planned", keys, self.horizontal(bar))
    }

    /// Renders a time series: as columns if there are few points, and as lines otherwise.
    pub fn time_series(&self) -> Html {
        let ticks = ticks(self.top());
        let top = ticks.last().copied().unwrap_or(1.0);
        let y = |number: f64| (MARGIN_TOP + HEIGHT * (1.0 - number / top)).round();
        let count = self.points.len();
        let step = 1.0 / count.max(1) as f64;
        let left = |place: usize| place as f64 * step;
        let each = count.div_ceil(LABELS_MAX).max(1);
        let as_columns = count <= COLUMNS_MAX;
        // Cap the width, so that a chart with few columns does not get very wide ones.
        let thick = (step * 0.72 / self.series.len().max(1) as f64).min(0.09);
        let inset = (step - thick * self.series.len() as f64) / 2.0;
        let drawing = html! { svg aria-hidden="true" height=(MARGIN_TOP + HEIGHT + MARGIN_BOTTOM) {
            @for tick in &ticks {
                line.grid x2="100%" y1=(y(*tick)) y2=(y(*tick)) {}
                text.tick x="-8" y=(y(*tick) + 4.0) { (grouped(*tick as u64)) }
            }
            @if !as_columns { (self.lines(y)) }
            @for (place, mark) in self.points.iter().enumerate() {
                @if place % each == 0 {
                    text.under.spare[count > 6 && (place / each) % 2 == 1] x=(percent(left(place) + step / 2.0)) y=(MARGIN_TOP + HEIGHT + 18.0) { (mark.short) }
                }
                @let drawn = html! {
                    title { (self.tooltip(mark)) }
                    rect.reach x=(percent(left(place))) width=(percent(step)) height=(MARGIN_TOP + HEIGHT) {}
                    @for (series, value) in mark.values.iter().enumerate().filter(|_| as_columns) {
                        @if let Some(value) = value {
                            @let x = left(place) + inset + thick * series as f64;
                            rect class=(format!("s{series}")) x=(percent(x)) width=(percent(thick * 0.92)) y=(y(value.number)) height=(y(0.0) - y(value.number)) rx="2" {}
                            @if value.number > 0.0 && count * self.series.len() <= 24 {
                                text.over.spare[count * self.series.len() > 8] x=(percent(x + thick * 0.46)) y=(y(value.number) - 5.0) { (value.text) }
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

    /// Renders the series as lines. SVG paths do not support percentages, so they are drawn in a nested SVG,
    /// with two units per point, that is stretched to the full width.
    fn lines(&self, y: impl Fn(f64) -> f64) -> Html {
        let path = |series: usize| {
            let (mut path, mut down) = (String::new(), false);
            for (place, point) in self.points.iter().enumerate() {
                let value = point.values.get(series).and_then(Option::as_ref);
                if let Some(value) = value {
                    let (x, y) = (2 * place + 1, y(value.number));
                    // The zero-length segment makes a value between two gaps appear as a dot.
                    path += &if down { format!("L{x} {y}") } else { format!("M{x} {y}h0") };
                }
                down = value.is_some();
            }
            path
        };
        let whole = format!("0 0 {} {}", 2 * self.points.len(), MARGIN_TOP + HEIGHT);
        html! { svg width="100%" height=(MARGIN_TOP + HEIGHT) viewBox=(whole) preserveAspectRatio="none" {
            @for series in (0..self.series.len()).rev() { path class=(format!("s{series}")) d=(path(series)) {} }
        } }
    }

    /// Renders the first series as a heat map. `down` and `across` label the rows and columns, and
    /// `less_more` the two ends of the legend. The points must be in row-major order, one per cell.
    pub fn heat(&self, down: &[&str], across: &[String], less_more: [&str; 2]) -> Html {
        let top = self.top();
        let width = (1.0 - NAMES / 100.0) / across.len().max(1) as f64;
        let x = |column: usize, within: f64| percent(NAMES / 100.0 + (column as f64 + within) * width);
        let drawing = html! { svg aria-hidden="true" height=(ROW * (down.len() + 1) - 8) {
            @for (column, words) in across.iter().enumerate() {
                text.under.spare[across.len() > 14 && column % 2 == 1] x=(x(column, 0.5)) y="16" { (words) }
            }
            @for (row, (name, marks)) in down.iter().zip(self.points.chunks(across.len().max(1))).enumerate() {
                @let y = ROW * (row + 1) - 10;
                text.side y=(y + 21) { (name) }
                @for (column, mark) in marks.iter().enumerate() {
                    @let value = mark.values.first().and_then(Option::as_ref).filter(|value| value.number > 0.0);
                    @let shade = value.map_or(0.0, |value| (value.number / top * f64::from(SHADES)).ceil());
                    (linked(mark, html! {
                        @if value.is_some() { title { (self.tooltip(mark)) } }
                        rect class=(format!("h{shade}")) x=(x(column, 0.0)) y=(y) width=(percent(width)) height=(ROW) rx="5" {}
                        @if let Some(value) = value {
                            text.spare[value.text.len() * across.len() > 36] x=(x(column, 0.5)) y=(y + 21) { (value.text) }
                        }
                    }))
                }
            }
        } };
        let keys = html! { span.shades { (less_more[0]) @for shade in 1..=SHADES { i class=(format!("h{shade}")) {} } (less_more[1]) } };
        self.figure("heat", keys, drawing)
    }
}

fn linked(point: &Point, drawn: Html) -> Html {
    html! { @if let Some(opens) = &point.url { a href=(opens) tabindex="-1" { (drawn) } } @else { g { (drawn) } } }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chart(numbers: &[Option<f64>]) -> Chart {
        let point = |number: &Option<f64>| Point {
            label: "<b>".into(),
            values: vec![number.map(|number| Value { number, text: number.to_string() })],
            ..Point::default()
        };
        Chart {
            series: vec!["Принято".into()],
            points: numbers.iter().map(point).collect(),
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
    fn bars_are_proportional_and_labels_are_escaped() {
        let drawn = chart(&[Some(8.0), Some(2.0), None]).bars().into_string();
        assert!(drawn.contains("width=\"100%\"") && drawn.contains("width=\"25%\""), "{drawn}");
        assert!(drawn.contains("&lt;b&gt;") && !drawn.contains("style"));
        assert!(!chart(&[Some(0.0)]).bars().into_string().contains("NaN"));
    }

    #[test]
    fn a_line_has_a_gap_where_nothing_was_measured() {
        let mut numbers = vec![Some(2.0); 20];
        numbers[2] = None;
        let drawn = chart(&numbers).time_series().into_string();
        assert!(drawn.contains("M1 22h0L3 22M7 22h0L9 22"), "{drawn}");
    }
}
