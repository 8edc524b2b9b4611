//! Renders the summary of live drills for management: one self-contained page in Russian or English, with the downtime, RPO
//! and RTO of each drill. A value that was not measured is never shown as zero.
//!
//! Writing to a `String` cannot fail, so this file ignores the results of `write!`.

use super::{
    STYLE, class, promises,
    text::{Escaped, count},
};
use crate::promises::Promise;
use crate::report::{DrillReport, Live, Outcome, Text};
use std::fmt::Write;

/// The width of a bar's coordinate system.
const BAR: f64 = 400.0;

pub use okno_text::Language;

fn escaped(language: Language, text: &Text) -> Escaped<'_> {
    Escaped(language.t(&text.ru, &text.en))
}

/// Formats a duration, e.g. `0.04 s`, `3.4 s`, `2 min 05 s` or `4 h 00 min`.
fn duration(language: Language, ms: u64) -> String {
    let (point, s, min, h) =
        (language.t(",", "."), language.t("с", "s"), language.t("мин", "min"), language.t("ч", "h"));
    match ms {
        0..60_000 if ms.is_multiple_of(1_000) => format!("{}\u{202f}{s}", ms / 1_000),
        0..1_000 => format!("0{point}{:02}\u{202f}{s}", (ms / 10).max(1)),
        1_000..60_000 => format!("{}{point}{}\u{202f}{s}", ms / 1_000, ms % 1_000 / 100),
        60_000..3_600_000 => {
            format!("{}\u{202f}{min} {:02}\u{202f}{s}", ms / 60_000, ms % 60_000 / 1_000)
        }
        _ => format!("{}\u{202f}{h} {:02}\u{202f}{min}", ms / 3_600_000, ms % 3_600_000 / 60_000),
    }
}

fn measured(language: Language, ms: Option<u64>) -> String {
    ms.map_or_else(|| language.t("не измерено", "not measured").to_owned(), |ms| duration(language, ms))
}

/// Renders the summary of the live drills among `drills`.
pub fn render(drills: &[DrillReport], l: Language) -> String {
    let drills: Vec<_> = drills.iter().filter_map(|drill| Some((drill, drill.live.as_ref()?))).collect();
    let any = |outcome| drills.iter().any(|(drill, _)| drill.verdict == outcome);
    let (state, verdict) = if any(Outcome::Broken) {
        ("broken", l.t("Учения не пройдены", "The drills failed"))
    } else if drills.is_empty() || drills.iter().any(|(drill, _)| drill.verdict != Outcome::Held) {
        ("skipped", l.t("Учения не завершены", "The drills are incomplete"))
    } else {
        ("held", l.t("Учения пройдены", "The drills passed"))
    };
    let title = l.t("Okno: отчёт об учениях", "Okno: drill report");
    let mut page = format!(
        "<!DOCTYPE html>\n<html lang=\"{}\"><head><meta charset=\"utf-8\"/>\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\"/>\
         <meta name=\"color-scheme\" content=\"light dark\"/><title>{title}</title><style>{STYLE}</style></head>\
         <body><main><header class=\"{state}\"><p class=\"brand\">{title}</p><h1>{verdict}</h1>",
        l.tag()
    );
    if let Some((_, first)) = drills.first() {
        let started = first.started.replace('T', " ").replace('Z', " UTC");
        let cluster = l.t("Работающий кластер", "Running cluster");
        let _ = write!(
            page,
            "<p class=\"about\">{cluster} {} · {}</p>",
            Escaped(&first.cluster),
            Escaped(&started)
        );
    }
    page.push_str("</header>");
    if drills.len() > 1 {
        overview(&mut page, &drills, l);
    }
    for (drill, live) in &drills {
        section(&mut page, drill, live, l);
    }
    terms(&mut page, l);
    page.push_str("</main></body></html>\n");
    page
}

fn badge(outcome: Outcome, l: Language) -> String {
    let word = match outcome {
        Outcome::Held => l.t("✓ пройдено", "✓ passed"),
        Outcome::Broken => l.t("✗ не пройдено", "✗ failed"),
        Outcome::Skipped => l.t("– не проводилось", "– not run"),
        Outcome::NoFault => l.t("– сбой не вызван", "– no fault was caused"),
        Outcome::Interrupted => l.t("– прервано", "– interrupted"),
    };
    format!("<span class=\"badge {}\">{word}</span>", class(outcome))
}

/// One figure of a drill.
struct Figure {
    value: String,
    limit_ms: Option<u64>,
    bad: bool,
}

fn headings(l: Language) -> [&'static str; 4] {
    [
        l.t("Простой", "Downtime"),
        l.t("Потеря данных (RPO)", "Data loss (RPO)"),
        l.t("Время восстановления (RTO)", "Recovery time (RTO)"),
        l.t("Потеряно контрольных записей", "Test records lost"),
    ]
}

/// Returns the figures in the order of [`headings`].
fn figures(drill: &DrillReport, live: &Live, l: Language) -> [Figure; 4] {
    let limited = |ms: Option<u64>, limit: u64| Figure {
        value: measured(l, ms),
        limit_ms: ms.map(|_| limit),
        bad: ms.is_some_and(|ms| ms > limit),
    };
    let downtime = if live.rehearsal { "–".to_owned() } else { measured(l, drill.downtime_ms) };
    let lost = if live.loss_measured {
        format!("{} {} {}", count(drill.lost), l.t("из", "of"), count(drill.acknowledged))
    } else {
        measured(l, None)
    };
    // That the cluster lost nothing says nothing about a restore. Only the target's listing does.
    let lag = drill.promise(Promise::Archive).and_then(|archive| archive.worst_ms.zip(archive.limit_ms));
    let rpo = match lag {
        _ if live.rehearsal || live.rpo_ms > Some(0) => limited(live.rpo_ms, live.rpo_limit_ms),
        Some((lag_ms, limit_ms)) => limited(Some(lag_ms), limit_ms),
        None => limited(None, 0),
    };
    [
        Figure { value: downtime, limit_ms: None, bad: false },
        rpo,
        limited(live.rto_ms, live.rto_limit_ms),
        Figure { value: lost, limit_ms: None, bad: drill.lost > 0 },
    ]
}

fn overview(page: &mut String, drills: &[(&DrillReport, &Live)], l: Language) {
    let _ = write!(
        page,
        "<section><div class=\"wide\"><table class=\"summary\"><thead><tr><th>{}</th>",
        l.t("Учение", "Drill")
    );
    for heading in headings(l) {
        let _ = write!(page, "<th>{heading}</th>");
    }
    let _ = write!(page, "<th>{}</th></tr></thead><tbody>", l.t("Итог", "Result"));
    for (drill, live) in drills {
        let _ = write!(page, "<tr><td>{}</td>", escaped(l, &live.title));
        for figure in figures(drill, live, l) {
            let _ =
                write!(page, "<td class=\"{}\">{}</td>", if figure.bad { "bad" } else { "" }, figure.value);
        }
        let _ = write!(page, "<td>{}</td></tr>", badge(drill.verdict, l));
    }
    page.push_str("</tbody></table></div></section>");
}

fn section(page: &mut String, drill: &DrillReport, live: &Live, l: Language) {
    let (state, title) = (class(drill.verdict), escaped(l, &live.title));
    let _ = write!(page, "<section class=\"{state}\"><h2>{title} {}</h2>", badge(drill.verdict, l));
    for finding in &live.findings {
        let _ = write!(page, "<p class=\"why\">{}</p>", escaped(l, finding));
    }
    if drill.verdict != Outcome::Skipped {
        page.push_str("<dl class=\"tiles\">");
        for (name, figure) in headings(l).into_iter().zip(figures(drill, live, l)) {
            let bad = if figure.bad { " bad" } else { "" };
            let _ = write!(page, "<div class=\"tile{bad}\"><dt>{name}</dt><dd>{}</dd>", figure.value);
            if let Some(limit) = figure.limit_ms {
                let _ = write!(
                    page,
                    "<dd class=\"limit\">{} {}</dd>",
                    l.t("допустимо", "allowed:"),
                    duration(l, limit)
                );
            }
            page.push_str("</div>");
        }
        if let Some(ms) = drill.redundancy_ms {
            let name = l.t("Работа без резерва", "Time without redundancy");
            let _ = write!(page, "<div class=\"tile\"><dt>{name}</dt><dd>{}</dd></div>", duration(l, ms));
        }
        page.push_str("</dl>");
        steps(page, drill, live, l);
        promises(page, drill, l);
    }
    for note in &live.notes {
        let _ = write!(page, "<p class=\"note\">{}</p>", escaped(l, note));
    }
    page.push_str("</section>");
}

/// Writes the drill's steps with their bars on a common time axis, below the availability of the service.
fn steps(page: &mut String, drill: &DrillReport, live: &Live, l: Language) {
    let x = |ms: u64| (ms as f64 / drill.took_ms.max(1) as f64 * BAR).min(BAR - 2.0);
    let span = |kind: &str, from: u64, to: u64| {
        let width = (x(to) - x(from)).max(2.0);
        format!("<rect class=\"{kind}\" x=\"{:.1}\" width=\"{width:.1}\" height=\"14\"/>", x(from))
    };
    let _ = write!(
        page,
        "<div class=\"wide\"><table class=\"steps\"><thead><tr><th class=\"n\">{}</th><th>{}</th>\
         <th class=\"n\">{}</th><th>{} {}</th></tr></thead><tbody>",
        l.t("Начало", "Start"),
        l.t("Что происходило", "What happened"),
        l.t("Длительность", "Duration"),
        l.t("Всё учение:", "The whole drill:"),
        duration(l, drill.took_ms)
    );
    let mut row = |time: &str, what: &dyn std::fmt::Display, lasted: &str, spans: &str| {
        let _ = write!(
            page,
            "<tr><td class=\"n\">{time}</td><td>{what}</td><td class=\"n\">{lasted}</td><td>\
             <svg viewBox=\"0 0 {BAR} 14\" preserveAspectRatio=\"none\" aria-hidden=\"true\">\
             <rect class=\"track\" width=\"{BAR}\" height=\"14\"/>{spans}</svg></td></tr>"
        );
    };
    if !live.rehearsal {
        let outages: String = live.outages.iter().map(|(from, to)| span("silence", *from, *to)).collect();
        let what =
            l.t("Кластер отвечает (красным отмечен простой)", "The cluster responds (downtime is red)");
        row(
            &duration(l, 0),
            &what,
            &duration(l, live.observed_ms),
            &(span("up", 0, live.observed_ms) + &outages),
        );
    }
    for step in &live.steps {
        let lasted =
            step.until_ms.map(|until| duration(l, until.saturating_sub(step.at_ms))).unwrap_or_default();
        let bar = span("step", step.at_ms, step.until_ms.unwrap_or(step.at_ms));
        row(&duration(l, step.at_ms), &escaped(l, &step.what), &lasted, &bar);
    }
    page.push_str("</tbody></table></div>");
}

fn terms(page: &mut String, l: Language) {
    let [downtime, rpo, rto, _] = headings(l);
    let terms = [
        (
            downtime,
            l.t(
                "Самое долгое ожидание ответа у клиента, который работал с отказавшим сервером. Репетиции идут на копии данных и простоя не вызывают.",
                "The longest wait of a client that was using the failed server. Rehearsals use a copy of the data and cause no downtime.",
            ),
        ),
        (
            rpo,
            l.t(
                "Период, за который пропала бы уже принятая работа при потере площадки: наибольшее измеренное отставание резервной копии. Если записи потерял сам кластер, указан их период.",
                "The period whose accepted work the loss of the site would have cost: the largest measured lag of the backup. If the cluster itself lost records, it is their period.",
            ),
        ),
        (
            rto,
            l.t(
                "Время до возобновления работы. После отказа одного сервера кластер восстанавливается сам, поэтому оно равно простою.",
                "The time until work resumes. The cluster recovers from the loss of one server by itself, so it then equals the downtime.",
            ),
        ),
        (
            l.t("Контрольные записи", "Test records"),
            l.t(
                "Учение непрерывно пишет в кластер записи без персональных данных, а затем ищет каждую подтверждённую. В отчёты о работе МФЦ они не попадают.",
                "The drill keeps writing records without personal data, and then looks for each acknowledged one. They do not appear in the offices' reports.",
            ),
        ),
    ];
    let _ = write!(
        page,
        "<section><h2>{}</h2><dl class=\"terms\">",
        l.t("Как читать отчёт", "How to read this report")
    );
    for (term, meaning) in terms {
        let _ = write!(page, "<dt>{term}</dt><dd>{meaning}</dd>");
    }
    page.push_str("</dl></section>");
}
