//! The table of alarm kinds. Each row has a severity, a Russian text, a flag for notifying workstations, and
//! a runbook.
//!
//! A new alarm needs a row in [`KINDS`], which also defines its constant, a page in `docs/runbooks/`, advice in
//! `okno_client::advice`, and a rule in `ops/prometheus/rules.yml`. Tests check all three.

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
    MEMORY_HIGH: Warning, false, "memory", "Серверу не хватает памяти";
    DISK_SLOW: Warning, false, "disk-slow", "Диск сервера отвечает медленно";
    SCRUB_DAMAGE: Alarm, false, "damaged-data", "Проверка нашла повреждённые данные";
    // Files.
    FILES_CLOSED: Alarm, false, "files", "Сервер не может открыть хранилище файлов: сканы через него не принимаются";
    FILES_LACKING: Warning, false, "files", "На сервере есть не все файлы";
    FILES_LOST: Alarm, false, "files", "Целой копии некоторых файлов нет ни на одном доступном сервере";
    BUCKET_FAILS: Warning, false, "bucket", "Объектное хранилище старых сканов работает со сбоями: приём продолжается, но старые сканы могут не открываться";
    BUCKET_VERSIONED: Warning, false, "bucket", "Объектное хранилище сохраняет версии: уничтоженные сканы остаются в нём";
    BUCKET_DAMAGED: Alarm, false, "bucket", "В объектном хранилище пропали или повреждены сканы";
    SCANNER_DOWN: Alarm, false, "virus-scanner", "Антивирус недоступен: файлы через этот сервер не принимаются";
    SCANNER_LIMIT: Warning, false, "virus-scanner", "Файл не принят: он слишком велик для проверки антивирусом";
    SCAN_PROGRAM_MISSING: Warning, false, "scan-host", "На сервере нет программы для обработки сканов: часть файлов не принимается";
    LANDLOCK_MISSING: Warning, false, "scan-host", "Обработка сканов на сервере не изолирована от его ключей и данных";
    SCAN_DECODER_UNFIT: Warning, false, "scan-host", "Сервер не читает некоторые форматы изображений";
    // Backups (R-R6).
    BACKUP_OVERDUE: Alarm, false, "backup-overdue", "Резервная копия старше 24 часов";
    BACKUP_DAMAGED: Alarm, false, "backup-damaged", "Проверка нашла повреждения в резервных копиях";
    BACKUP_GAP: Alarm, false, "backup-damaged", "Последнее состояние нельзя восстановить из резервных копий, или копии пропали";
    BACKUP_UPKEEP: Warning, false, "backup-upkeep", "Резервные копии требуют внимания";
    BACKUP_TARGET_SILENT: Warning, false, "backup-overdue", "Место для резервных копий не отвечает";
    HISTORY_FORKED: Alarm, true, "history-forked", "Сервер закрыт: его данные откатили к прежнему состоянию";
    REHEARSAL: Alarm, true, "history-forked", "Это пробная копия системы: не принимайте здесь посетителей, введённое не сохранится";
    BACKUP_ABSENT: Warning, false, "backup-overdue", "На сервере не настроено резервное копирование";
    BACKUP_FAILED: Warning, false, "backup-overdue", "Резервное копирование не удалось";
    BACKUP_TARGET: Warning, false, "backup-overdue", "Место для резервных копий недоступно или лежит на том же диске";
    ARCHIVE_BEHIND: Alarm, false, "archive-behind", "Архив журнала отстаёт";
    RESTORE_DAMAGED: Alarm, false, "restore-damaged", "Восстановленные данные не прошли проверку";
    // The second site.
    STANDBY_BEHIND: Warning, false, "standby", "Резервная площадка отстаёт или не готова принять работу";
    STANDBY_SILENT: Warning, false, "standby", "Резервная площадка не отвечает";
    SITE_UNCONFIRMED: Alarm, true, "site-fenced", "Сервер закрыт: он не может проверить, не приняла ли работу резервная площадка";
    SITE_FENCED: Alarm, true, "site-fenced", "Эта площадка закрыта: работу принимает резервная";
    SITE_UNARCHIVED: Alarm, false, "site-unarchived", "Работа идёт без хранилища резервных копий: при потере площадки она пропадёт";
    SITE_CONFLICT: Alarm, false, "site-fenced", "Работу могут принимать две площадки одновременно";
    // Erasure, encryption and proof (R-S4, R-S7, R-I21).
    ERASURE_LEDGER_BEHIND: Alarm, false, "erasure-ledger", "Сведения об уничтоженных данных не записываются в хранилище резервных копий";
    ERASURES_PENDING: Alarm, false, "erasure-ledger", "Восстановленный сервер не работает, пока снова не уничтожит уничтоженные ранее данные";
    DATA_UNENCRYPTED: Warning, false, "unencrypted", "Данные сервера или резервные копии хранятся без шифрования";
    PURGE_FAILS: Warning, false, "purge-fails", "Остатки уничтоженных данных не удаётся стереть с диска сервера";
    CHECKPOINTS_FAIL: Warning, false, "checkpoints", "Контрольные точки журнала не подписываются";
    // The cluster.
    NO_LEADER: Alarm, false, "no-leader", "Нет ведущего сервера: запись временно недоступна";
    MEMBER_DOWN: Warning, false, "member-down", "Нет связи с сервером";
    MEMBER_SLOW: Warning, false, "slow-calls", "Один из серверов работает намного медленнее других";
    DUTY_FAILS: Warning, false, "duty-fails", "Фоновая работа сервера не выполняется";
    NODE_CLONED: Alarm, false, "history-forked", "Работают две копии одного сервера";
    NODE_QUARANTINED: Alarm, false, "node-quarantined", "Сервер закрыт: данные не прошли проверку";
    CLOCK_DEVIATES: Warning, false, "clock-deviates", "Часы сервера расходятся с часами остальных";
    CLOCK_STEP: Alarm, true, "clock-deviates", "Часы серверов разошлись или ушли вперёд: изменения не принимаются, пока время не согласовано";
    TIME_JUMPED: Alarm, false, "clock-deviates", "Часы серверов ушли вперёд, и это время никто не подтвердил";
    TIME_AHEAD: Alarm, true, "clock-deviates", "Время в системе опережает часы серверов: даты в делах и талонах неверны";
    HASH_DIFFERS: Alarm, false, "damaged-data", "Данные серверов расходятся";
    ENTITIES_QUARANTINED: Warning, false, "entity-quarantined", "Дело или очередь закрыты после сбоя программы";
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
    TLS_REVOCATION_UNDONE: Warning, false, "certificates", "Из списка отозванных сертификатов пропали записи: отозванный сертификат может снова действовать";
    TLS_CLIENTS_CALLERS: Warning, false, "certificates", "Сертификат киоска, рабочего места или сотрудника скоро истекает";
    // The signer (R-S5).
    SIGNER_DOWN: Alarm, false, "signer", "Средство электронной подписи не отвечает: запросы в ведомства ждут, подписи не проверяются";
    SIGNER_KEY_INVALID: Alarm, false, "signer", "Сертификат ключа электронной подписи истёк или отозван";
    SIGNER_NEEDS_RENEWAL: Warning, false, "signer", "Нужно обновить ключ электронной подписи или список отозванных сертификатов";
    // Integration channels (R-I1).
    CONNECTOR_FAILS: Warning, false, "connector-fails", "Программа обмена с внешней системой завершается снова и снова: запросы этой системе ждут";
    CONNECTOR_ABSENT: Warning, false, "channel-unserved", "Программа обмена с внешней системой не подключена";
    CONNECTOR_REFUSED: Warning, false, "channel-unserved", "Программе обмена с внешней системой отказано в подключении";
    CONNECTOR_PROBLEM: Warning, false, "connector-problem", "Программа обмена с внешней системой сообщает о неполадке";
    CHANNEL_UNSERVED: Warning, false, "channel-unserved", "Запросы во внешнюю систему никто не отправляет";
    CHANNEL_BEHIND: Warning, false, "channel-behind", "Запросы во внешнюю систему ждут больше четырёх часов";
    CHANNEL_BREAKER_OPEN: Warning, false, "channel-breaker", "Внешняя система отвечает ошибками: запросы ждут";
    CHANNEL_PARKED: Warning, false, "channel-parked", "Сообщения из внешней системы отложены и ждут разбора";
    CHANNEL_DEAD_LETTERS: Warning, false, "channel-dead-letters", "Некоторые запросы во внешнюю систему не доставлены";
    FEED_BEHIND: Warning, false, "feed-behind", "Статусы для портала или факты для мониторинга давно не уходят";
    // Office servers (R-R8).
    OFFICE_WORKS_ALONE: Warning, false, "office-alone", "Офис работает без связи с центром, или его сервер выключен";
    OFFICE_EXCHANGE_FAILS: Alarm, false, "office-exchange", "Офисный сервер обращается к центру, но не получает ответов";
    OFFICE_CASE_TOO_LARGE: Warning, false, "office-exchange", "Дело слишком велико для офисного сервера: без связи оно недоступно";
    OFFICE_NUMBERS_LOW: Warning, false, "office-alone", "У офисного сервера мало номеров дел для работы без связи";
    OFFICE_TASKS_WAIT: Warning, false, "office-tasks", "Расхождения после работы офиса без связи не разобраны больше трёх дней";
    // Grants (R-S1).
    ACCESS_LEGACY: Warning, false, "access-legacy", "Действуют прежние права: порталам и программам обмена без разрешения доступны все дела";
    CALENDAR_MISSING: Warning, false, "calendar-missing", "Не загружен производственный календарь, который нужен для расчёта сроков";
    // Queues.
    TICKETS_EXHAUSTED: Alarm, false, "tickets-exhausted", "В офисе кончились номера талонов, или терминал выдал их слишком много";
    // The security log.
    SECURITY_LOG: Alarm, false, "security-log", "Журнал событий безопасности не записывается: чтение персональных данных не выполняется";
    AUDIT_TRAIL_CUT: Alarm, false, "audit-trail", "Из журнала событий безопасности пропали записи: журнал обрезан или заменён";
    AUDIT_TRAIL_BEHIND: Warning, false, "audit-trail", "Журнал событий безопасности не копируется между серверами или не индексируется";
    SECURITY_LOG_FILES: Warning, false, "security-log", "Заполненные файлы журнала событий безопасности не уходят в архив";
    SIEM_BEHIND: Warning, false, "siem-behind", "События безопасности не уходят в SIEM";
}

/// The kinds that describe a choice which an installation may have made on purpose, so that settings can turn them off.
pub const ACCEPTABLE: [&str; 4] = [BACKUP_ABSENT, CONNECTOR_ABSENT, LANDLOCK_MISSING, SCAN_DECODER_UNFIT];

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
