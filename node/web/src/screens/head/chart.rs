//! Bar charts rendered on the server as SVG. Screen readers get the same values as text.

use crate::prelude::*;

pub struct Bar {
    /// The label below the bar.
    pub label: String,
    pub value: f64,
    /// The formatted value, displayed above the bar.
    pub value_label: String,
    /// True if the value misses its target, which highlights the bar.
    pub bad: bool,
}

/// The width of a bar including its gap, followed by the height of the tallest bar, in pixels.
const STEP: usize = 52;
const HEIGHT: f64 = 130.0;
/// The space for labels above and below the bars, in pixels.
const MARGIN_TOP: f64 = 22.0;
const MARGIN_BOTTOM: f64 = 24.0;

/// Renders a bar chart. `title` names the quantity and its unit. `norm` is the value and label of an optional
/// horizontal target line.
pub fn bars(title: &str, bars: &[Bar], norm: Option<(f64, &str)>) -> Html {
    let top = bars.iter().map(|bar| bar.value).chain(norm.map(|(value, _)| value)).fold(0.0, f64::max);
    let height = |value: f64| if top > 0.0 { value / top * HEIGHT } else { 0.0 };
    let width = bars.len().max(6) * STEP;
    let floor = MARGIN_TOP + HEIGHT;
    let values: Vec<String> = bars.iter().map(|bar| format!("{} — {}", bar.label, bar.value_label)).collect();
    html! {
        figure.chart {
            figcaption { (title) }
            svg role="img" aria-label=(format!("{title}: {}", values.join("; "))) width=(width) height=(floor + MARGIN_BOTTOM)
                viewBox=(format!("0 0 {width} {}", floor + MARGIN_BOTTOM)) {
                @for (place, bar) in bars.iter().enumerate() {
                    @let (left, tall) = (place * STEP, height(bar.value));
                    rect.bad[bar.bad] x=(left + 6) width=(STEP - 12) y=(format!("{:.1}", floor - tall)) height=(format!("{tall:.1}")) rx="2" {}
                    text x=(left + STEP / 2) y=(format!("{:.1}", floor - tall - 6.0)) { (bar.value_label) }
                    text.label x=(left + STEP / 2) y=(floor + 17.0) { (bar.label) }
                }
                line.floor x1="0" x2=(width) y1=(floor) y2=(floor) {}
                @if let Some((value, _)) = norm {
                    @let y = format!("{:.1}", floor - height(value));
                    line.norm x1="0" x2=(width) y1=(y) y2=(y) {}
                }
            }
            @if let Some((_, words)) = norm { p.norm { (words) } }
        }
    }
}
