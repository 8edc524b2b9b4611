//! Advice for a centre's administrator on each alarm: what to do and whom to call. It is keyed by the alarm's
//! runbook, which gives engineers the same guidance.

pub struct Advice {
    runbook: &'static str,
    pub title_en: &'static str,
    pub ru: &'static str,
    pub en: &'static str,
}

const fn advice(runbook: &'static str, title_en: &'static str, ru: &'static str, en: &'static str) -> Advice {
    Advice { runbook, title_en, ru, en }
}

const UNKNOWN: Advice = advice(
    "",
    "Something is wrong with a server",
    "Позвоните инженеру, который обслуживает серверы, и прочитайте ему то, что стоит ниже.",
    "Call the engineer who looks after the servers, and read out what stands below.",
);

const ALL: &[Advice] = &[
    advice(
        "on-battery",
        "A server runs on its battery",
        "Узнайте у электрика или завхоза, надолго ли отключили свет. Попросите специалистов закончить начатые приёмы.",
        "Ask the electrician how long the power will be off. Let officers finish what they began.",
    ),
    advice(
        "battery-low",
        "A battery is nearly empty or worn out",
        "Если нет света — предупредите посетителей, что новых обращений не принимают. Если свет есть — закажите у инженера замену батареи.",
        "Without power: tell visitors that nothing new is taken. With power: have the engineer replace the battery.",
    ),
    advice(
        "ups-unreachable",
        "The power supply does not answer",
        "Приём не страдает. Сегодня сообщите инженеру: при отключении света сервер не узнает о нём вовремя.",
        "Visitors notice nothing. Tell the engineer today: the server would not learn of a power cut in time.",
    ),
    advice(
        "disk-space",
        "A disk is full or nearly so",
        "Позвоните инженеру сейчас. Начатые приёмы можно закончить, новые могут не записаться.",
        "Call the engineer now. Visits that began can be finished; new ones may not be written.",
    ),
    advice(
        "disk-slow",
        "A disk is slow",
        "Сообщите инженеру сегодня: диск, возможно, скоро откажет. Данные есть и на других серверах.",
        "Tell the engineer today: the disk may fail soon. The other servers have the data too.",
    ),
    advice(
        "damaged-data",
        "Data of a server are damaged",
        "Позвоните инженеру сейчас и ничего не перезапускайте. Данные целы на других серверах.",
        "Call the engineer now and restart nothing. The other servers have good data.",
    ),
    advice(
        "backup-overdue",
        "There is no fresh backup",
        "Сообщите инженеру сегодня: проверить, включён ли и не заполнен ли диск для копий.",
        "Tell the engineer today: is the disk for backups switched on, and does it have room?",
    ),
    advice(
        "backup-damaged",
        "A backup is damaged",
        "Сообщите инженеру сегодня: нужна новая копия. Приём не страдает.",
        "Tell the engineer today: a new backup is needed. Visitors notice nothing.",
    ),
    advice(
        "archive-behind",
        "The archive is behind",
        "Сообщите инженеру, если не пройдёт за час. Приём не страдает.",
        "Tell the engineer if it stands for an hour. Visitors notice nothing.",
    ),
    advice(
        "no-leader",
        "The servers cannot agree",
        "Подождите минуту: обычно проходит само. Не прошло — позвоните инженеру: не работают сеть или больше половины серверов.",
        "Wait a minute: it mostly ends by itself. If not, call the engineer: the network or most servers are down.",
    ),
    advice(
        "member-down",
        "A server cannot be reached",
        "Проверьте, включён ли сервер и вставлен ли сетевой кабель. Не помогло за 15 минут — позвоните инженеру. Приём продолжают остальные.",
        "Is the server switched on and its network cable in? If that does not help within 15 minutes, call the engineer. The others go on.",
    ),
    advice(
        "node-quarantined",
        "A server has closed itself",
        "Позвоните инженеру сейчас и не перезапускайте сервер. Приём продолжают остальные.",
        "Call the engineer now and do not restart the server. The others go on.",
    ),
    advice(
        "clock-deviates",
        "A server's clock is wrong",
        "Сообщите инженеру сейчас: часы серверов должны идти одинаково, иначе изменения не примут.",
        "Tell the engineer now: the servers' clocks must agree, or changes are refused.",
    ),
    advice(
        "certificates",
        "A certificate ends soon or was not accepted",
        "Сообщите инженеру сегодня: когда сертификат кончится, подключиться будет нельзя.",
        "Tell the engineer today: once the certificate has ended, nobody can connect.",
    ),
    advice(
        "connector-fails",
        "The exchange with an outside system fails",
        "Дела принимаются, запросы в ведомство ждут. Позвоните инженеру, если стоит дольше часа.",
        "Cases are taken, requests to the authority wait. Call the engineer if it stands for an hour.",
    ),
    advice(
        "feed-behind",
        "Statuses for the portal or facts for the monitoring do not leave",
        "Приём идёт, ничего не теряется. Заявители видят на портале старые статусы: сообщите инженеру сегодня.",
        "Work goes on, and nothing is lost. Applicants see old statuses on the portal: tell the engineer today.",
    ),
    advice(
        "access-legacy",
        "Portals and connectors without a grant reach every case",
        "Приём идёт как обычно. Выдайте внешним системам разрешения на странице «Права систем» и включите строгий режим.",
        "Work goes on as usual. Give the outside systems their grants on the page Grants, and switch to strict mode.",
    ),
    advice(
        "office-alone",
        "An office works without its line",
        "Позвоните в офис. Если его страницы открываются, приём идёт: сообщите инженеру о линии. Если сервер офиса неисправен, отключите его, и офис продолжит работу на страницах центра.",
        "Call the office. If its pages open, work goes on: tell the engineer of the line. If its machine is broken, give it up, and the office goes on at the centre's pages.",
    ),
    advice(
        "office-exchange",
        "An office server does not receive all its data",
        "Позвоните в офис. Если его страницы открываются, приём идёт. Сообщите инженеру сейчас и передайте ему текст тревоги.",
        "Call the office. If its pages open, work goes on. Tell the engineer now, and pass on the text of the alarm.",
    ),
    advice(
        "siem-behind",
        "Security events do not reach the SIEM",
        "Приём идёт, события ждут на сервере. Сообщите инженеру и специалисту по безопасности сегодня.",
        "Work goes on, and the events wait on the server. Tell the engineer and the security officer today.",
    ),
    advice(
        "office-tasks",
        "An office has not dealt with what its work alone has left",
        "Попросите руководителя офиса разобрать расхождения сегодня: у заявителя может быть бумага, о которой центр не знает.",
        "Ask the office's head to deal with the tasks today: an applicant may hold a paper that the centre does not act on.",
    ),
    advice(
        "files",
        "A server lacks scans, or cannot keep them",
        "Приём идёт, другие серверы выручают. Позвоните инженеру сегодня; если какой-то скан не открывается — сейчас, и сохраните его бумагу.",
        "Work goes on at the other servers. Call the engineer today; if a scan does not open, call now and keep its paper.",
    ),
    advice(
        "audit-trail",
        "The audit trail has lost records or is not copied",
        "Приём идёт. Сообщите специалисту по безопасности и инженеру сегодня; если пропали записи — сейчас.",
        "Work goes on. Tell the security officer and the engineer today; if records were lost, tell them now.",
    ),
    advice(
        "security-log",
        "The security log cannot be written",
        "Позвоните инженеру сейчас: пока журнал не пишется, дела не открываются.",
        "Call the engineer now: cases cannot be opened until the log is written.",
    ),
    advice(
        "virus-scanner",
        "Files cannot be checked for viruses",
        "Позвоните инженеру. Пока антивирус не отвечает, принимайте документы на бумаге и сканируйте их позже.",
        "Call the engineer. While the scanner is down, take documents on paper and scan them later.",
    ),
];

/// Returns the advice for a runbook name, or generic advice if the runbook is unknown.
pub fn of(runbook: &str) -> &'static Advice {
    ALL.iter().find(|advice| advice.runbook == runbook).unwrap_or(&UNKNOWN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_alarm_has_advice() {
        let reasons = include_str!("../../../../../docs/client-developer/reasons.md");
        let links = reasons.split("](../runbooks/").skip(1).filter_map(|rest| rest.split(".md").next());
        let runbooks: Vec<&str> = links.filter(|name| *name != "README").collect();
        assert!(runbooks.len() > 20, "only {} links to runbooks were found", runbooks.len());
        for runbook in runbooks {
            assert_eq!(of(runbook).runbook, runbook);
        }
    }
}
