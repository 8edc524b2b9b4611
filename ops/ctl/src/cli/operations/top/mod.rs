//! `oknoctl top`: a live overview of the cluster that refreshes until `q` is pressed.
//!
//! It uses only the gRPC API, so it works wherever the other commands do. Each refresh makes four calls per
//! node.

mod model;
mod screen;

use super::{alarms, fan_out};
use crate::cli::{Failure, Session, output};
use clap::Args;
use futures::future::join;
use model::{ClusterSample, NodeSample, View};
use okno_client::v1::{GetHealthRequest, GetMetricsRequest, GetStatusRequest};
use okno_ops::exposition::Exposition;
use ratatui::crossterm::{
    event::{self, Event, KeyCode, KeyEventKind, KeyModifiers},
    tty::IsTty,
};
use std::time::{Duration, Instant};

/// The minimum refresh interval. At shorter intervals, the metrics would mostly measure `top` itself.
const INTERVAL_MIN: Duration = Duration::from_millis(200);
/// The interval for polling the keyboard.
const KEY_POLL_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Debug, Args)]
pub struct TopArgs {
    /// Refresh interval
    #[arg(long, value_name = "DURATION", default_value = "1s", value_parser = humantime::parse_duration)]
    every: Duration,
    /// Take two samples, print the result and exit; use with -o json for programs
    #[arg(long)]
    once: bool,
}

pub async fn run(session: &Session, args: TopArgs) -> Result<(), Failure> {
    if args.every < INTERVAL_MIN {
        return Err(Failure::Usage(format!("--every: expected at least {INTERVAL_MIN:?}")));
    }
    let endpoints: Vec<String> = match session.endpoint() {
        Some(index) => session.client.endpoints().nth(index).into_iter().map(str::to_owned).collect(),
        None => session.client.endpoints().map(str::to_owned).collect(),
    };
    let begun = Instant::now();
    let before = sample(session, begun).await;
    if args.once {
        tokio::time::sleep(args.every).await;
        let after = sample(session, begun).await;
        let view = View::between(&endpoints, &before, &after);
        return print(session, &view);
    }
    if session.format == output::Format::Json {
        return Err(Failure::Usage("-o json goes with --once".into()));
    }
    if !std::io::stdout().is_tty() {
        return Err(Failure::Usage("not a terminal: use --once".into()));
    }
    // `ratatui::init` installs a panic hook, so the terminal is restored even after a panic.
    let mut terminal = ratatui::init();
    let outcome = follow(session, &endpoints, begun, before, args.every, &mut terminal).await;
    ratatui::restore();
    outcome
}

async fn follow(
    session: &Session,
    endpoints: &[String],
    begun: Instant,
    mut before: ClusterSample,
    every: Duration,
    terminal: &mut ratatui::DefaultTerminal,
) -> Result<(), Failure> {
    let broken = |error: std::io::Error| Failure::Broken(format!("the terminal: {error}"));
    let note = format!("every {}", humantime::format_duration(every));
    let mut view = View::between(endpoints, &before, &before);
    loop {
        terminal.draw(|frame| screen::draw(frame, &view, &note)).map_err(broken)?;
        let until = Instant::now() + every;
        while Instant::now() < until {
            if event::poll(Duration::ZERO).map_err(broken)? {
                match event::read().map_err(broken)? {
                    Event::Key(key) if key.kind == KeyEventKind::Press => {
                        let interrupt = key.modifiers.contains(KeyModifiers::CONTROL)
                            && matches!(key.code, KeyCode::Char('c' | 'd'));
                        if interrupt || matches!(key.code, KeyCode::Char('q') | KeyCode::Esc) {
                            return Ok(());
                        }
                    }
                    Event::Resize(..) => {
                        terminal.draw(|frame| screen::draw(frame, &view, &note)).map_err(broken)?;
                    }
                    _ => {}
                }
            }
            tokio::time::sleep(KEY_POLL_INTERVAL).await;
        }
        let after = sample(session, begun).await;
        view = View::between(endpoints, &before, &after);
        before = after;
    }
}

/// Samples the status, metrics, health and alarms of every endpoint.
async fn sample(session: &Session, begun: Instant) -> ClusterSample {
    let (statuses, (metrics, healths)) = join(
        fan_out::call_all(session, GetStatusRequest {}),
        join(
            fan_out::call_all(session, GetMetricsRequest {}),
            fan_out::call_all(session, GetHealthRequest {}),
        ),
    )
    .await;
    let at = begun.elapsed().as_secs_f64();
    let mut polled = Vec::new();
    for ((status, metrics), health) in statuses.into_iter().zip(metrics).zip(healths) {
        let mut one = NodeSample::default();
        match status.answer {
            Ok(status) => one.status = Some(status),
            Err(error) => one.error = format!("{}: {}", error.reason(), error.problem().message),
        }
        if let Ok(metrics) = &metrics.answer {
            one.slow_calls.clone_from(&metrics.slow_calls);
            one.busiest_callers.clone_from(&metrics.busiest_callers);
        }
        // A node of another version may expose metrics that this parser rejects. Its other data is still
        // displayed.
        one.metrics = metrics.answer.ok().and_then(|metrics| Exposition::parse(&metrics.text).ok());
        one.health = health.answer.ok();
        polled.push(one);
    }
    let alarms = alarms::gather(session).await.map(|found| found.alarms).unwrap_or_default();
    ClusterSample { at, polled, alarms }
}

fn print(session: &Session, view: &View) -> Result<(), Failure> {
    match session.format {
        output::Format::Json => {
            let text = serde_json::to_string_pretty(view)
                .map_err(|error| Failure::Broken(format!("the view has no JSON form: {error}")))?;
            output::line(&text);
        }
        output::Format::Table => {
            output::line(&output::table(screen::HEADINGS, view.nodes.iter().map(screen::cells)));
            for node in view.nodes.iter().filter(|node| !node.error.is_empty()) {
                output::line(&format!("{}: {}", node.endpoint, node.error));
            }
            for alarm in &view.alarms {
                output::line(&format!("node {}  {}  {}", alarm.node_id, alarm.kind, alarm.reason));
            }
            screen::callers(view).chain(screen::slow_calls(view)).for_each(|line| output::line(&line));
        }
    }
    if view.nodes.iter().any(|node| node.node_id != 0) {
        Ok(())
    } else {
        Err(Failure::Broken("no endpoint answers".to_owned()))
    }
}
