//! The table of alarm kinds. Each row has a severity, a Russian text, a flag for notifying workstations, and
//! a runbook.
//!
//! A new alarm needs a row in [`KINDS`], which also defines its constant, and a page in `docs/runbooks/`. A
//! test checks that the page exists.

/// The urgency of an alarm. The numeric values are sent between nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum Severity {
    /// The alarm can wait until working hours.
    Warning = 2,
    /// The alarm needs attention immediately.
    Alarm = 3,
}

impl Severity {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Warning => "warning",
            Self::Alarm => "alarm",
        }
    }

    /// Decodes a severity received from another node. A higher value from a newer release maps to the highest
    /// known severity.
    pub const fn from_number(number: u8) -> Self {
        if number <= Self::Warning as u8 { Self::Warning } else { Self::Alarm }
    }
}

/// The definition of one kind of alarm.
#[derive(Debug)]
pub struct Kind {
    pub kind: &'static str,
    pub severity: Severity,
    /// The Russian text for clerks. It has no measured values, which are in the alarm's reason.
    pub text_ru: &'static str,
    /// If true, every attached workstation is notified, whichever node raised the alarm.
    pub notify: bool,
    /// The name of the alarm's page in `docs/runbooks/`, without `.md`.
    pub runbook: &'static str,
}

macro_rules! kinds {
    ($($name:ident: $severity:ident, $tell:literal, $runbook:literal, $text:literal;)*) => {
        $(pub const $name: &str = stringify!($name);)*
        /// The definitions of all kinds of alarm.
        pub const KINDS: &[Kind] = &[$(Kind {
            kind: $name,
            severity: Severity::$severity,
            text_ru: $text,
            notify: $tell,
            runbook: $runbook,
        }),*];
    };
}

kinds! {
    // Power (R-R4).
    ON_BATTERY: Warning, true, "on-battery", "Нет электропитания: сервер работает от батареи. Завершайте приём, сохраняйте начатое";
    BATTERY_LOW: Alarm, true, "battery-low", "Батарея сервера на исходе: приём новых обращений остановлен";
    UPS_UNREACHABLE: Warning, false, "ups-unreachable", "Нет связи с источником бесперебойного питания";
    UPS_ON_BATTERY: Warning, false, "on-battery", "Один из источников питания сервера работает от батареи";
    UPS_UNRELIABLE: Warning, false, "ups-unreachable", "Источник питания сервера сообщает неправдоподобное";
    UPS_BATTERY_WEAK: Warning, false, "battery-low", "Источник питания сервера не готов к отключению сети";
    // Disks.
    DISK_LOW: Warning, false, "disk-space", "На диске сервера мало места";
    DISK_FULL: Alarm, true, "disk-space", "На диске сервера нет места: новые обращения не принимаются, начатые можно завершить";
    DISK_STOPPED: Alarm, true, "disk-space", "На диске сервера нет места: запись остановлена";
    DISK_SLOW: Warning, false, "disk-slow", "Диск сервера отвечает медленно";
    SCRUB_DAMAGE: Alarm, false, "damaged-data", "Проверка нашла повреждённые данные";
    // Files.
    FILES_CLOSED: Alarm, false, "files", "Сервер не может открыть хранилище файлов: сканы через него не принимаются";
    FILES_LACKING: Warning, false, "files", "На сервере есть не все файлы";
    FILES_LOST: Alarm, false, "files", "Целой копии некоторых файлов нет ни на одном доступном сервере";
    SCANNER_DOWN: Alarm, false, "virus-scanner", "Антивирус недоступен: файлы через этот сервер не принимаются";
    SCANNER_LIMIT: Warning, false, "virus-scanner", "Файл не принят: он слишком велик для проверки антивирусом";
    // Backups (R-R6).
    BACKUP_OVERDUE: Alarm, false, "backup-overdue", "Резервная копия старше 24 часов";
    BACKUP_DAMAGED: Alarm, false, "backup-damaged", "Проверка нашла повреждения в резервных копиях";
    BACKUP_FAILED: Warning, false, "backup-overdue", "Резервное копирование не удалось";
    BACKUP_TARGET: Warning, false, "backup-overdue", "Место для резервных копий недоступно или лежит на том же диске";
    ARCHIVE_BEHIND: Warning, false, "archive-behind", "Архив журнала отстаёт";
    // The cluster.
    NO_LEADER: Alarm, false, "no-leader", "Нет ведущего сервера: запись временно недоступна";
    MEMBER_DOWN: Warning, false, "member-down", "Нет связи с сервером";
    NODE_QUARANTINED: Alarm, false, "node-quarantined", "Сервер закрыт: данные не прошли проверку";
    CLOCK_DEVIATES: Warning, false, "clock-deviates", "Часы сервера расходятся с часами остальных";
    CLOCK_STEP: Alarm, true, "clock-deviates", "Часы серверов разошлись: изменения не принимаются, пока они не согласованы";
    HASH_DIFFERS: Alarm, false, "damaged-data", "Данные серверов расходятся";
    HASH_TIE: Alarm, true, "damaged-data", "Данные серверов расходятся: приём остановлен";
    // Certificates.
    TLS_CLIENTS_FILES: Warning, false, "certificates", "Новые файлы сертификатов для клиентов не приняты";
    TLS_PEERS_FILES: Warning, false, "certificates", "Новые файлы сертификатов для серверов не приняты";
    TLS_CLIENTS_REVOCATION_LISTS: Alarm, false, "certificates", "Список отозванных сертификатов клиентов просрочен: новые подключения не принимаются";
    TLS_PEERS_REVOCATION_LISTS: Alarm, false, "certificates", "Список отозванных сертификатов серверов просрочен: новые подключения не принимаются";
    TLS_CLIENTS_REVOCATION_ENDS: Warning, false, "certificates", "Список отозванных сертификатов клиентов скоро истекает";
    TLS_PEERS_REVOCATION_ENDS: Warning, false, "certificates", "Список отозванных сертификатов серверов скоро истекает";
    TLS_CLIENTS_CERTIFICATE: Warning, false, "certificates", "Сертификат сервера для клиентов скоро истекает";
    TLS_PEERS_CERTIFICATE: Warning, false, "certificates", "Сертификат сервера для связи с другими скоро истекает";
    TLS_PAGES_CERTIFICATE: Warning, false, "certificates", "Сертификат страниц для браузеров скоро истекает или не подходит";
    TLS_CLIENTS_CALLERS: Warning, false, "certificates", "Сертификат киоска, рабочего места или сотрудника скоро истекает";
    // Integration channels (R-I1).
    CONNECTOR_FAILS: Warning, false, "connector-fails", "Программа обмена с внешней системой завершается снова и снова: запросы этой системе ждут";
    FEED_BEHIND: Warning, false, "feed-behind", "Статусы для портала или факты для мониторинга давно не уходят";
    // Office servers (R-R8).
    OFFICE_WORKS_ALONE: Warning, false, "office-alone", "Офис работает без связи с центром, или его сервер выключен";
    OFFICE_EXCHANGE_FAILS: Alarm, false, "office-exchange", "Офисный сервер обращается к центру, но не получает ответов";
    OFFICE_CASE_TOO_LARGE: Warning, false, "office-exchange", "Дело слишком велико для офисного сервера: без связи оно недоступно";
    OFFICE_NUMBERS_LOW: Warning, false, "office-alone", "У офисного сервера мало номеров дел для работы без связи";
    OFFICE_TASKS_WAIT: Warning, false, "office-tasks", "Расхождения после работы офиса без связи не разобраны больше трёх дней";
    // Grants (R-S1).
    ACCESS_LEGACY: Warning, false, "access-legacy", "Действуют прежние права: порталам и программам обмена без разрешения доступны все дела";
    // The security log.
    SECURITY_LOG: Alarm, false, "security-log", "Журнал событий безопасности не записывается: чтение персональных данных не выполняется";
    AUDIT_TRAIL_CUT: Alarm, false, "audit-trail", "Из журнала событий безопасности пропали записи: журнал обрезан или заменён";
    AUDIT_TRAIL_BEHIND: Warning, false, "audit-trail", "Журнал событий безопасности не копируется между серверами или не индексируется";
    SECURITY_LOG_FILES: Warning, false, "security-log", "Заполненные файлы журнала событий безопасности не уходят в архив";
    SIEM_BEHIND: Warning, false, "siem-behind", "События безопасности не уходят в SIEM";
}

/// Looks up the definition of an alarm kind by its name.
pub fn find(kind: &str) -> Option<&'static Kind> {
    KINDS.iter().find(|row| row.kind == kind)
}

/// Splits a text of the form `KIND: reason` from `okno-cluster` into the kind's static definition and the
/// reason. If the kind is unknown, returns `None` and the whole text.
pub fn parse(text: &str) -> (Option<&'static Kind>, &str) {
    match text.split_once(": ") {
        Some((kind, reason)) => match find(kind) {
            Some(row) => (Some(row), reason),
            None => (None, text),
        },
        None => (find(text), text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn alarm_kinds_are_unique_and_texts_are_russian() {
        let names: BTreeSet<&str> = KINDS.iter().map(|row| row.kind).collect();
        assert_eq!(names.len(), KINDS.len());
        for row in KINDS {
            assert!(row.text_ru.chars().any(|letter| ('а'..='я').contains(&letter)), "{}", row.kind);
        }
    }

    #[test]
    fn severities_travel_as_numbers() {
        for severity in [Severity::Warning, Severity::Alarm] {
            assert_eq!(Severity::from_number(severity as u8), severity);
        }
        assert_eq!(Severity::from_number(200), Severity::Alarm);
    }

    #[test]
    fn the_clusters_texts_name_a_kind() {
        let (row, reason) = parse("HASH_TIE: row digest at index 7");
        assert_eq!((row.map(|row| row.kind), reason), (Some(HASH_TIE), "row digest at index 7"));
        assert!(parse("nothing known").0.is_none());
    }
}
