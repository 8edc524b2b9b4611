//! Renders the view of `oknoctl top` on a terminal.

use super::model::{NodeRow, View};
use ratatui::{
    Frame,
    layout::{Constraint, Layout},
    style::{Color, Modifier, Style},
    text::{Line, Span},
    widgets::{Block, Borders, Cell, Paragraph, Row, Table, Wrap},
};

/// The maximum number of alarms displayed. Further alarms are only counted.
const ALARMS_SHOWN: usize = 8;
const SLOW_CALLS_SHOWN: usize = 3;
const CALLERS_SHOWN: usize = 5;

/// The total number of columns. The first `ACTIVITY_COLUMNS` describe a node's activity, and the rest its resources.
const COLUMNS: usize = 17;
const ACTIVITY_COLUMNS: usize = 10;

pub const HEADINGS: [&str; COLUMNS] = [
    "NODE",
    "ROLE",
    "READY",
    "APPLIED",
    "LAG",
    "WRITE/S",
    "READ/S",
    "P50",
    "P99",
    "FSYNC",
    "ACTORS",
    "QUEUED",
    "CPU",
    "MEMORY",
    "DISK FREE",
    "BACKUP",
    "UPS",
];
/// The column widths, sized for typical values; a longer value is truncated. The first [`ACTIVITY_COLUMNS`] columns fit
/// an 80-column terminal.
const WIDTHS: [u16; COLUMNS] = [4, 11, 5, 9, 6, 7, 6, 7, 8, 7, 7, 6, 5, 8, 9, 6, 10];
/// The spacing between columns.
const GAP: u16 = 1;

/// The range of columns in one table. Every table also starts with the node id column.
#[derive(Clone, Copy)]
struct ColumnRange {
    from: usize,
    to: usize,
}

impl ColumnRange {
    fn columns(self) -> impl Iterator<Item = usize> {
        std::iter::once(0).chain(self.from..self.to)
    }

    fn width(self) -> u16 {
        self.columns().map(|column| WIDTHS[column] + GAP).sum::<u16>() - GAP
    }

    fn table(self, nodes: &[NodeRow]) -> Table<'static> {
        let rows: Vec<Row<'static>> = nodes.iter().map(|node| node_row(node, self)).collect();
        Table::new(rows, self.columns().map(|column| Constraint::Length(WIDTHS[column])))
            .column_spacing(GAP)
            .header(
                Row::new(self.columns().map(|column| HEADINGS[column]))
                    .style(Style::default().add_modifier(Modifier::DIM)),
            )
            .block(Block::default().borders(Borders::BOTTOM))
    }
}

/// Splits the columns into tables: one if the terminal is wide enough, otherwise two stacked vertically.
fn parts(width: u16) -> Vec<ColumnRange> {
    let all = ColumnRange { from: 1, to: COLUMNS };
    if width >= all.width() {
        vec![all]
    } else {
        vec![
            ColumnRange { from: 1, to: ACTIVITY_COLUMNS },
            ColumnRange { from: ACTIVITY_COLUMNS, to: COLUMNS },
        ]
    }
}

pub fn draw(frame: &mut Frame<'_>, view: &View, note: &str) {
    let parts = parts(frame.area().width);
    // Add two lines for the header and the bottom border.
    let height = u16::try_from(view.nodes.len()).unwrap_or(u16::MAX).saturating_add(2);
    let constraints = std::iter::once(Constraint::Length(2))
        .chain(parts.iter().map(|_| Constraint::Length(height)))
        .chain([Constraint::Min(1), Constraint::Length(1)]);
    let areas = Layout::vertical(constraints).split(frame.area());
    let leader = if view.leader == 0 { "none".to_owned() } else { view.leader.to_string() };
    let head = format!(
        "Okno   leader {leader}   term {}   level {}   {:.0} writes/s",
        view.term, view.level, view.writes_per_second
    );
    frame.render_widget(Paragraph::new(head).style(Style::default().add_modifier(Modifier::BOLD)), areas[0]);
    for (part, area) in parts.iter().zip(&areas[1..]) {
        frame.render_widget(part.table(&view.nodes), *area);
    }
    let alarm_lines = Paragraph::new(alarms(view)).wrap(Wrap { trim: false });
    frame.render_widget(alarm_lines, areas[1 + parts.len()]);
    let foot = format!("q ends   {note}   cluster {}", view.cluster);
    let foot = Paragraph::new(foot).style(Style::default().add_modifier(Modifier::DIM));
    frame.render_widget(foot, areas[2 + parts.len()]);
}

fn alarms(view: &View) -> Vec<Line<'static>> {
    let mut lines: Vec<Line<'static>> = view
        .nodes
        .iter()
        .filter(|node| !node.error.is_empty())
        .map(|node| {
            let text = format!("{}: {}", node.endpoint, node.error);
            Line::from(Span::styled(text, Style::default().fg(Color::Yellow)))
        })
        .collect();
    if view.alarms.is_empty() {
        lines.push(Line::from(Span::styled("no alarms", Style::default().fg(Color::Green))));
    }
    for alarm in view.alarms.iter().take(ALARMS_SHOWN) {
        let colour = if alarm.severity == "alarm" { Color::Red } else { Color::Yellow };
        let text = format!("node {}  {}  {}", alarm.node_id, alarm.kind, alarm.reason);
        lines.push(Line::from(Span::styled(text, Style::default().fg(colour))));
    }
    if view.alarms.len() > ALARMS_SHOWN {
        lines.push(Line::from(format!("and {} more", view.alarms.len() - ALARMS_SHOWN)));
    }
    lines.extend(callers(view).chain(slow_calls(view)).map(Line::from));
    lines
}

/// Formats the busiest callers.
pub fn callers(view: &View) -> impl Iterator<Item = String> {
    view.callers.iter().take(CALLERS_SHOWN).map(|row| {
        let (calls, turned_away) = (row.calls_per_second, row.turned_away_per_second);
        format!("caller {}  {calls:.0} calls/s  {turned_away:.0} turned away/s", row.caller)
    })
}

/// Formats each node's newest slow calls.
pub fn slow_calls(view: &View) -> impl Iterator<Item = String> {
    view.nodes.iter().flat_map(|node| {
        node.slow_calls
            .iter()
            .take(SLOW_CALLS_SHOWN)
            .map(|call| format!("node {}  slow call  {call}", node.node_id))
    })
}

fn node_row(node: &NodeRow, part: ColumnRange) -> Row<'static> {
    let colour = match (node.ready, node.role.as_str()) {
        (None | Some(false), _) => Color::Red,
        (Some(true), "leader") => Color::Cyan,
        _ => Color::Reset,
    };
    let cells = cells(node);
    Row::new(part.columns().map(|column| Cell::from(cells[column].clone())))
        .style(Style::default().fg(colour))
}

/// Formats the cells of a node's row, in the order of [`HEADINGS`].
pub fn cells(node: &NodeRow) -> [String; COLUMNS] {
    let number = |value: Option<f64>| value.map(|value| format!("{value:.0}")).unwrap_or_else(dash);
    let millis = |value: Option<f64>| value.map(|value| format!("{value:.1}ms")).unwrap_or_else(dash);
    let role = if node.phase == "serving" || node.phase.is_empty() { &node.role } else { &node.phase };
    let ups = match (node.on_battery, node.ups_charge_ratio) {
        (None, _) => dash(),
        (Some(on), charge) => {
            let charge = charge.map(|charge| format!(" {:.0}%", charge * 100.0)).unwrap_or_default();
            format!("{}{charge}", if on { "BATT" } else { "mains" })
        }
    };
    [
        if node.node_id == 0 { "?".into() } else { node.node_id.to_string() },
        role.clone(),
        node.ready.map_or_else(dash, |ready| if ready { "yes" } else { "NO" }.to_owned()),
        node.applied_index.to_string(),
        node.lag.map_or_else(dash, |lag| lag.to_string()),
        number(node.writes_per_second),
        number(node.reads_per_second),
        millis(node.p50_ms),
        millis(node.p99_ms),
        millis(node.fsync_ms),
        number(node.entities_resident),
        number(node.callers_waiting.map(|waiting| waiting + node.messages_waiting.unwrap_or_default())),
        node.cpu_cores.map_or_else(dash, |cores| format!("{:.0}%", cores * 100.0)),
        node.memory_bytes.map_or_else(dash, bytes),
        node.disk_free_bytes.map_or_else(dash, bytes),
        node.backup_age_seconds.map_or_else(dash, age),
        ups,
    ]
}

fn dash() -> String {
    "–".to_owned()
}

fn bytes(value: f64) -> String {
    crate::cli::output::size(value as u64)
}

fn age(seconds: f64) -> String {
    match seconds {
        s if s < 120.0 => format!("{s:.0}s"),
        s if s < 7_200.0 => format!("{:.0}m", s / 60.0),
        s => format!("{:.0}h", s / 3_600.0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::operations::top::model::AlarmRow;
    use ratatui::{Terminal, backend::TestBackend};

    fn render(view: &View, width: u16) -> String {
        let mut terminal = Terminal::new(TestBackend::new(width, 16)).expect("a terminal");
        terminal.draw(|frame| draw(frame, view, "every 1s")).expect("drawn");
        let buffer = terminal.backend().buffer().clone();
        let lines = (0..buffer.area.height).map(|y| {
            let line: String = (0..buffer.area.width).map(|x| buffer[(x, y)].symbol().to_owned()).collect();
            line.trim_end().to_owned()
        });
        lines.collect::<Vec<_>>().join("\n")
    }

    #[test]
    fn members_load_and_alarms_are_on_the_screen() {
        let leader = NodeRow {
            endpoint: "a:7400".into(),
            node_id: 1,
            phase: "serving".into(),
            role: "leader".into(),
            ready: Some(true),
            applied_index: 12_345,
            lag: Some(0),
            writes_per_second: Some(812.4),
            p99_ms: Some(12.34),
            disk_free_bytes: Some(3.0 * 1024.0 * 1024.0 * 1024.0),
            backup_age_seconds: Some(3.0 * 3_600.0),
            ups_charge_ratio: Some(0.73),
            on_battery: Some(true),
            ..NodeRow::default()
        };
        let silent =
            NodeRow { endpoint: "b:7400".into(), error: "cannot be reached".into(), ..NodeRow::default() };
        let view = View {
            cluster: "kuzbass".into(),
            leader: 1,
            term: 4,
            level: 2,
            writes_per_second: 812.4,
            nodes: vec![leader, silent],
            alarms: vec![AlarmRow {
                node_id: 1,
                kind: "ON_BATTERY".into(),
                severity: "warning".into(),
                reason: "mains lost".into(),
            }],
            callers: vec![super::super::model::CallerRow {
                caller: "portal/region".into(),
                calls_per_second: 7_000.4,
                turned_away_per_second: 5_400.0,
            }],
        };
        let text = render(&view, 140);
        for expected in [
            "Okno   leader 1   term 4   level 2   812 writes/s",
            "leader",
            "12345",
            "12.3ms",
            "3 GiB",
            "3h",
            "BATT 73%",
            "b:7400: cannot be reached",
            "node 1  ON_BATTERY  mains lost",
            "caller portal/region  7000 calls/s  5400 turned away/s",
            "q ends   every 1s   cluster kuzbass",
        ] {
            assert!(text.contains(expected), "{expected:?} is missing:\n{text}");
        }
        assert!(render(&View::default(), 40).contains("no alarms"), "narrow and empty");

        // On a standard 80-column terminal, all columns are present and nothing is truncated.
        let small = render(&view, 80);
        for heading in HEADINGS {
            assert!(small.contains(heading), "{heading} is missing:\n{small}");
        }
        for expected in ["12345", "12.3ms", "3 GiB", "3h", "BATT 73%", "b:7400: cannot be reached"] {
            assert!(small.contains(expected), "{expected:?} is missing:\n{small}");
        }
        assert_eq!(small.lines().filter(|line| line.starts_with("NODE")).count(), 2, "two tables:\n{small}");
        assert!(
            ColumnRange { from: 1, to: ACTIVITY_COLUMNS }.width() <= 80
                && ColumnRange { from: ACTIVITY_COLUMNS, to: COLUMNS }.width() <= 80
        );
    }
}
