//! What to do about each alarm. `oknoctl doctor` and the administrator's page both take their advice from this table,
//! which is keyed by the alarm's runbook.

use crate::v1::Alarm;
use std::cmp::Reverse;

/// A part of the service. Every alarm belongs to one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Area {
    Members,
    Clocks,
    Certificates,
    Hosts,
    Data,
    Backups,
    Standby,
    Signers,
    Connectors,
    Offices,
    Security,
}

impl Area {
    /// Every area with its stable name, and its Russian and English titles, in the order of display.
    pub const ALL: [(Self, &'static str, &'static str, &'static str); 11] = [
        (Self::Members, "members", "Работа серверов", "Servers"),
        (Self::Clocks, "clocks", "Часы", "Clocks"),
        (Self::Certificates, "certificates", "Сертификаты", "Certificates"),
        (Self::Hosts, "hosts", "Диски, питание и программы", "Disks, power and programs"),
        (Self::Data, "data", "Данные и сканы", "Data and scans"),
        (Self::Backups, "backups", "Резервные копии", "Backups"),
        (Self::Standby, "standby", "Резервная площадка", "Standby site"),
        (Self::Signers, "signers", "Электронная подпись", "Electronic signatures"),
        (Self::Connectors, "connectors", "Обмен с ведомствами", "Exchange with authorities"),
        (Self::Offices, "offices", "Офисы", "Offices"),
        (Self::Security, "security", "Безопасность", "Security"),
    ];
}

pub struct Advice {
    runbook: &'static str,
    pub area: Area,
    pub title_en: &'static str,
    /// What a centre's administrator should do, and whom to call.
    pub ru: &'static str,
    pub en: &'static str,
    /// The first steps for an engineer. The runbook has the rest.
    pub remedy_ru: &'static str,
    pub remedy_en: &'static str,
}

const fn advice(runbook: &'static str, title_en: &'static str, ru: &'static str, en: &'static str) -> Advice {
    Advice { runbook, area: Area::Members, title_en, ru, en, remedy_ru: "", remedy_en: "" }
}

impl Advice {
    const fn remedy(self, area: Area, remedy_ru: &'static str, remedy_en: &'static str) -> Self {
        Self { area, remedy_ru, remedy_en, ..self }
    }
}

const UNKNOWN: Advice = advice(
    "",
    "Something is wrong with a server",
    "Позвоните инженеру, который обслуживает серверы, и прочитайте ему то, что стоит ниже.",
    "Call the engineer who looks after the servers, and read out what stands below.",
)
.remedy(
    Area::Members,
    "Эта версия программы не знает такой тревоги. Найдите её в инструкциях на узле, который её поднял.",
    "This release does not know the alarm. Look it up in the runbooks on the node that raised it.",
);

const ALL: &[Advice] = &[
    advice(
        "on-battery",
        "A server runs on its battery",
        "Узнайте у электрика или завхоза, надолго ли отключили свет. Попросите специалистов закончить начатые приёмы.",
        "Ask the electrician how long the power will be off. Let officers finish what they began.",
    )
    .remedy(
        Area::Hosts,
        "Узнайте, когда вернётся питание, и запустите генератор. Узлы выключатся и включатся сами.",
        "Find out when mains power returns, and start the generator. The nodes shut down and restart by themselves.",
    ),
    advice(
        "battery-low",
        "A battery is nearly empty or worn out",
        "Если нет света — предупредите посетителей, что новых обращений не принимают. Если свет есть — закажите у инженера замену батареи.",
        "Without power: tell visitors that nothing new is taken. With power: have the engineer replace the battery.",
    )
    .remedy(
        Area::Hosts,
        "Без сетевого питания узлы выключатся сами. При исправном питании замените батарею ИБП.",
        "Without mains power the nodes shut down by themselves. With mains power, replace the battery of the UPS.",
    ),
    advice(
        "ups-unreachable",
        "The power supply does not answer",
        "Приём не страдает. Сегодня сообщите инженеру: при отключении света сервер не узнает о нём вовремя.",
        "Visitors notice nothing. Tell the engineer today: the server would not learn of a power cut in time.",
    )
    .remedy(
        Area::Hosts,
        "Проверьте кабель ИБП и его службу. Если ИБП убрали, удалите его из [power].",
        "Check the cable and the daemon of the UPS. If the UPS was removed, delete it from [power].",
    ),
    advice(
        "slow-calls",
        "A server is much slower than the others",
        "Приём продолжается. Сегодня сообщите инженеру: при отказе другого сервера работа замедлится.",
        "Work goes on. Tell the engineer today: it would slow down if another server failed.",
    )
    .remedy(
        Area::Members,
        "Если долго идёт запись (sync), проверьте диск узла, а если обмен (round trip) — его сеть.",
        "Check the node's disk if its sync is slow, and its network if its round trip is.",
    ),
    advice(
        "duty-fails",
        "A background duty keeps failing or is paused",
        "Сегодня позвоните инженеру, который обслуживает серверы, и прочитайте ему то, что стоит ниже.",
        "Call the engineer who looks after the servers today, and read out what stands below.",
    )
    .remedy(
        Area::Members,
        "Устраните названную причину. Тревога снимется после первой успешной попытки.",
        "Remove the cause that is named. The alarm ends with the duty's next success.",
    ),
    advice(
        "disk-space",
        "A disk is full or nearly so",
        "Позвоните инженеру сейчас. Начатые приёмы можно закончить, новые могут не записаться.",
        "Call the engineer now. Visits that began can be finished; new ones may not be written.",
    )
    .remedy(
        Area::Hosts,
        "Расширьте том или удалите посторонние файлы. В каталоге данных ничего не удаляйте.",
        "Grow the volume, or remove files that are not Okno's. Delete nothing in the data directory.",
    ),
    advice(
        "disk-slow",
        "A disk is slow",
        "Сообщите инженеру сегодня: диск, возможно, скоро откажет. Данные есть и на других серверах.",
        "Tell the engineer today: the disk may fail soon. The other servers have the data too.",
    )
    .remedy(
        Area::Hosts,
        "Остановите другие программы, пишущие на диск, и проверьте его. Лидерство передаёт `oknoctl transfer-leader`.",
        "Stop other writers on the disk, and check it. `oknoctl transfer-leader` moves leadership to another node.",
    ),
    advice(
        "damaged-data",
        "Data of a server are damaged",
        "Позвоните инженеру сейчас и ничего не перезапускайте. Данные целы на других серверах.",
        "Call the engineer now and restart nothing. The other servers have good data.",
    )
    .remedy(
        Area::Data,
        "Ничего не удаляйте. Сравните узлы командой `oknoctl digest` и действуйте по инструкции.",
        "Delete nothing. Compare the nodes with `oknoctl digest`, and follow the runbook.",
    ),
    advice(
        "backup-overdue",
        "Backups are missing, failing or unsafe",
        "Сообщите инженеру сегодня: проверить, включён ли и не заполнен ли диск для копий.",
        "Tell the engineer today: is the disk for backups switched on, and does it have room?",
    )
    .remedy(
        Area::Backups,
        "Если копии не хватает сканов после восстановления, выполните `oknoctl restore-files`. Иначе подготовьте хранилище на другом носителе (`oknoctl backup init --target DIR`) и укажите его в [backup] либо восстановите доступ к нему. Затем выполните `oknoctl backup now`.",
        "If a backup lacks scans after a restore, run `oknoctl restore-files`. Otherwise prepare a target on another medium (`oknoctl backup init --target DIR`) and name it in [backup], or repair the existing one. Then run `oknoctl backup now`.",
    ),
    advice(
        "backup-damaged",
        "Backups are damaged or missing",
        "Сообщите инженеру сегодня: нужна новая копия. Приём не страдает.",
        "Tell the engineer today: a new backup is needed. Visitors notice nothing.",
    )
    .remedy(
        Area::Backups,
        "Выполните `oknoctl backup now` и проверьте новую копию. Выясните, почему пропали или испортились файлы.",
        "Run `oknoctl backup now`, and verify the new backup. Find out why files were lost or damaged.",
    ),
    advice(
        "restore-damaged",
        "The restored data is damaged",
        "Позвоните инженеру сейчас: восстановление нужно повторить. Приём идёт, новая работа сохранится.",
        "Call the engineer now: the restore must be repeated. Visitors are served, and the new work will be kept.",
    )
    .remedy(
        Area::Data,
        "Повторите восстановление из более ранней копии: `oknoctl restore --of НОВЫЙ-КЛАСТЕР --backup БОЛЕЕ-РАННЯЯ`. Новая работа при этом сохраняется.",
        "Restore again from an older backup: `oknoctl restore --of NEW-CLUSTER --backup OLDER`. That keeps the new work.",
    ),
    advice(
        "standby",
        "The second site is not ready",
        "Сообщите инженеру сегодня: резервная площадка сейчас не сможет сразу принять работу. Приём не страдает.",
        "Tell the engineer today: the second site could not take over at once. Visitors notice nothing.",
    )
    .remedy(
        Area::Standby,
        "Выполните `oknoctl standby status`. Запустите молчащие серверы; при разрыве в архиве выполните `oknoctl backup now`.",
        "Run `oknoctl standby status`. Start the silent members; after a gap in the archive, run `oknoctl backup now`.",
    ),
    advice(
        "site-unarchived",
        "This site serves without its backup target, so its new work exists nowhere else",
        "Позвоните инженеру сейчас: приём идёт, но новая работа не попадает в резервные копии.",
        "Call the engineer now: visitors are served, but new work reaches no backup.",
    )
    .remedy(
        Area::Standby,
        "Восстановите связь с хранилищем копий. До этого не останавливайте серверы резервной площадки и не переключайтесь на неё.",
        "Repair the way to the backup target. Until then, neither stop nor promote the standby.",
    ),
    advice(
        "site-fenced",
        "This site has closed for the second one, or both may be serving",
        "Позвоните инженеру сейчас и ничего не перезапускайте. Офисы со своим сервером продолжают приём без связи.",
        "Call the engineer now and restart nothing. Offices with a server of their own go on offline.",
    )
    .remedy(
        Area::Standby,
        "Выполните `oknoctl standby status`. Если переключения не было, восстановите связь с хранилищем копий; иначе оставьте площадку закрытой.",
        "Run `oknoctl standby status`. If there was no promotion, repair the way to the backup target; otherwise leave this site closed.",
    ),
    advice(
        "archive-behind",
        "The archive is behind",
        "Позвоните инженеру сейчас: приём идёт, но новая работа может не попадать в резервные копии.",
        "Call the engineer now: visitors are served, but new work may reach no backup.",
    )
    .remedy(
        Area::Backups,
        "Проверьте доступность хранилища копий и место в нём. Архив продолжится сам.",
        "Check that the backup target is reachable and has space. The archive then continues by itself.",
    ),
    advice(
        "no-leader",
        "The servers cannot agree",
        "Подождите минуту: обычно проходит само. Не прошло — позвоните инженеру: не работают сеть или больше половины серверов.",
        "Wait a minute: it mostly ends by itself. If not, call the engineer: the network or most servers are down.",
    )
    .remedy(
        Area::Members,
        "Запустите остановленные узлы и восстановите сеть между ними: нужно большинство.",
        "Start the stopped nodes and repair the network between them, because a majority is needed.",
    ),
    advice(
        "member-down",
        "A server cannot be reached",
        "Проверьте, включён ли сервер и вставлен ли сетевой кабель. Не помогло за 15 минут — позвоните инженеру. Приём продолжают остальные.",
        "Is the server switched on and its network cable in? If that does not help within 15 minutes, call the engineer. The others go on.",
    )
    .remedy(
        Area::Members,
        "Запустите узел (`systemctl start okno`) или восстановите сеть. Потерянный сервер замените: `oknoctl member replace`.",
        "Start the node (`systemctl start okno`), or repair the network. Replace a lost host with `oknoctl member replace`.",
    ),
    advice(
        "node-quarantined",
        "A server has closed itself",
        "Позвоните инженеру сейчас и не перезапускайте сервер. Приём продолжают остальные.",
        "Call the engineer now and do not restart the server. The others go on.",
    )
    .remedy(
        Area::Members,
        "Сделайте то, что сказано в тревоге. Не удаляйте quarantine.json.",
        "Do what the alarm says. Do not delete quarantine.json.",
    ),
    advice(
        "backup-upkeep",
        "The backups need attention",
        "Сообщите инженеру сегодня. Приём не страдает.",
        "Tell the engineer today. Visitors notice nothing.",
    )
    .remedy(
        Area::Backups,
        "Устраните названную причину; инструкция объясняет каждую.",
        "Repair what the reason names; the runbook explains each one.",
    ),
    advice(
        "history-forked",
        "The servers were reverted or cloned",
        "Позвоните инженеру сейчас. Офисы со своим сервером продолжают приём.",
        "Call the engineer now. Offices with a server of their own go on working.",
    )
    .remedy(
        Area::Data,
        "Выключите клон, если он есть. Если узлы вернули к снимкам, остановите их и выберите историю по инструкции.",
        "Switch off any clone. If the nodes were put back to snapshots, stop them and choose a history as the runbook says.",
    ),
    advice(
        "memory",
        "A server is short of memory",
        "Сообщите инженеру сегодня: сервер может работать медленнее.",
        "Tell the engineer today: the server may be slower.",
    )
    .remedy(
        Area::Hosts,
        "Добавьте памяти и увеличьте node.memory_max или уменьшите кэши базы.",
        "Add memory and raise node.memory_max, or make the database's caches smaller.",
    ),
    advice(
        "clock-deviates",
        "A server's clock is wrong",
        "Сообщите инженеру сейчас: часы серверов должны идти одинаково, иначе изменения не примут.",
        "Tell the engineer now: the servers' clocks must agree, or changes are refused.",
    )
    .remedy(
        Area::Clocks,
        "Наладьте синхронизацию времени (`chronyc tracking`). Если время после скачка верно, выполните `oknoctl clock accept`. При TIME_AHEAD следуйте инструкции.",
        "Repair time synchronization (`chronyc tracking`). If the time after a step is right, run `oknoctl clock accept`. For TIME_AHEAD, follow the runbook.",
    ),
    advice(
        "certificates",
        "A certificate ends soon or was not accepted",
        "Сообщите инженеру сегодня: когда сертификат кончится, подключиться будет нельзя.",
        "Tell the engineer today: once the certificate has ended, nobody can connect.",
    )
    .remedy(
        Area::Certificates,
        "Выпустите новый сертификат или список отзыва и замените файлы; перезапуск не нужен. Клиентов перечисляет `oknoctl certificate list`.",
        "Issue a new certificate or revocation list and replace the files; no restart is needed. `oknoctl certificate list` names the clients.",
    ),
    advice(
        "connector-fails",
        "The exchange with an outside system fails",
        "Дела принимаются, запросы в ведомство ждут. Позвоните инженеру, если стоит дольше часа.",
        "Cases are taken, requests to the authority wait. Call the engineer if it stands for an hour.",
    )
    .remedy(
        Area::Connectors,
        "Запустите коннектор с --check от имени пользователя okno, устраните причину и выполните `oknoctl connector restart NAME`.",
        "Run the connector with --check as the user okno, fix what it names, and run `oknoctl connector restart NAME`.",
    ),
    advice(
        "feed-behind",
        "Statuses for the portal or facts for the monitoring do not leave",
        "Приём идёт, ничего не теряется. Заявители видят на портале старые статусы: сообщите инженеру сегодня.",
        "Work goes on, and nothing is lost. Applicants see old statuses on the portal: tell the engineer today.",
    )
    .remedy(
        Area::Connectors,
        "Посмотрите `oknoctl channel show smev` и `oknoctl channel dead-letters smev` и устраните названную причину.",
        "Read `oknoctl channel show smev` and `oknoctl channel dead-letters smev`, and fix the cause that they name.",
    ),
    advice(
        "tickets-exhausted",
        "An office has run out of ticket numbers, or a kiosk has taken too many",
        "Выключите названный терминал. Талоны может выдавать сотрудник; лишние талоны уберёт администратор.",
        "Switch the named kiosk off. Staff can issue tickets, and the administrator can remove the needless ones.",
    )
    .remedy(
        Area::Offices,
        "Найдите, кто берёт талоны (`oknoctl top`), и остановите его; затем уберите его талоны или заведите новую группу.",
        "Find who takes the tickets with `oknoctl top`, and stop that caller. Then remove its tickets, or add another group.",
    ),
    advice(
        "calendar-missing",
        "A production calendar that deadlines need is not loaded",
        "Загрузите производственный календарь на названный год: без него нельзя принять дело, срок которого приходится на этот год.",
        "Load the production calendar of the named year. Without it, no case whose term reaches that year can be accepted.",
    )
    .remedy(
        Area::Data,
        "Загрузите календарь командой `oknoctl catalogue load`; пока нет постановления, загрузите предварительный.",
        "Load the calendar with `oknoctl catalogue load`; until the decree appears, load a provisional one.",
    ),
    advice(
        "access-legacy",
        "Portals and connectors without a grant reach every case",
        "Приём идёт как обычно. Выдайте внешним системам разрешения на странице «Права систем» и включите строгий режим.",
        "Work goes on as usual. Give the outside systems their grants on the page Grants, and switch to strict mode.",
    )
    .remedy(
        Area::Security,
        "Выдайте разрешения (`oknoctl grant put`), затем выполните `oknoctl grant mode strict`.",
        "Give the outside systems their grants (`oknoctl grant put`), and then run `oknoctl grant mode strict`.",
    ),
    advice(
        "office-alone",
        "An office works without its line, or is low on case numbers",
        "Позвоните в офис. Если его страницы открываются, приём идёт: сообщите инженеру о линии. Если сервер офиса неисправен, отключите его, и офис продолжит работу на страницах центра.",
        "Call the office. If its pages open, work goes on: tell the engineer of the line. If its machine is broken, give it up, and the office goes on at the centre's pages.",
    )
    .remedy(
        Area::Offices,
        "Восстановите связь или разблокируйте офисный сервер. От неисправного откажитесь: `oknoctl office give-up`.",
        "Repair the link, or unlock the office server. Give up a broken server with `oknoctl office give-up`.",
    ),
    advice(
        "office-exchange",
        "An office server does not receive all its data",
        "Позвоните в офис. Если его страницы открываются, приём идёт. Сообщите инженеру сейчас и передайте ему текст тревоги.",
        "Call the office. If its pages open, work goes on. Tell the engineer now, and pass on the text of the alarm.",
    )
    .remedy(
        Area::Offices,
        "Проверьте MTU и межсетевой экран на пути к офису, затем лог узла.",
        "Check the MTU and the firewall on the path to the office, and then the node's log.",
    ),
    advice(
        "erasure-ledger",
        "Erasures are not recorded with the backups, or are not yet repeated after a restore",
        "Сообщите инженеру сейчас и передайте текст тревоги. До этого не восстанавливайте систему из копии.",
        "Tell the engineer now, and pass on the text of the alarm. Do not restore from a backup until then.",
    )
    .remedy(
        Area::Backups,
        "Восстановите запись в хранилище копий; после восстановления кластера запустите все его узлы.",
        "Make the backup target writable. After a restore, start all members of the new cluster.",
    ),
    advice(
        "unencrypted",
        "A server's data or the backups are not encrypted",
        "Приём идёт. Сообщите инженеру и специалисту по безопасности.",
        "Work goes on. Tell the engineer and the security officer.",
    )
    .remedy(
        Area::Security,
        "Зашифруйте названное место или задайте backup.recipients. Место, зашифрованное иначе, укажите в encryption.trusted.",
        "Encrypt the named place, or set backup.recipients. List a place that is encrypted by other means in encryption.trusted.",
    ),
    advice(
        "checkpoints",
        "The journal's checkpoints are not signed",
        "Приём идёт. Сообщите инженеру сегодня.",
        "Work goes on. Tell the engineer today.",
    )
    .remedy(
        Area::Security,
        "Проверьте сертификат и часы узла, а для подписи ГОСТ — средство подписи и его ключ.",
        "Check the node's certificate and clock, and for GOST signatures the signer and its key.",
    ),
    advice(
        "siem-behind",
        "Security events do not reach the SIEM",
        "Приём идёт, события ждут на сервере. Сообщите инженеру и специалисту по безопасности сегодня.",
        "Work goes on, and the events wait on the server. Tell the engineer and the security officer today.",
    )
    .remedy(
        Area::Security,
        "Проверьте SIEM, межсетевой экран и сертификаты в [security.siem]. Узел повторит отправку сам.",
        "Check the SIEM, the firewall and the certificates in [security.siem]. The node retries by itself.",
    ),
    advice(
        "office-tasks",
        "An office has not dealt with what its work alone has left",
        "Попросите руководителя офиса разобрать расхождения сегодня: у заявителя может быть бумага, о которой центр не знает.",
        "Ask the office's head to deal with the tasks today: an applicant may hold a paper that the centre does not act on.",
    )
    .remedy(
        Area::Offices,
        "Сообщите руководителю офиса. Расхождения перечисляет `oknoctl office tasks`.",
        "Notify the head of the office. `oknoctl office tasks` lists the conflicts.",
    ),
    advice(
        "bucket",
        "The storage of old scans fails, or has lost scans",
        "Приём идёт, новые сканы сохраняются. Старые сканы могут не открываться: позвоните инженеру сегодня, а если сканы пропали — сейчас.",
        "Reception goes on and new scans are kept. Old scans may not open: call the engineer today, or now if scans are lost.",
    )
    .remedy(
        Area::Data,
        "Устраните причину из тревоги: сеть, квоту или ключ доступа. Не удаляйте объекты вручную.",
        "Fix the cause that the alarm names: the network, the quota or the access key. Do not delete objects by hand.",
    ),
    advice(
        "files",
        "A server lacks scans, or cannot keep them",
        "Приём идёт, другие серверы выручают. Позвоните инженеру сегодня; если какой-то скан не открывается — сейчас, и сохраните его бумагу.",
        "Work goes on at the other servers. Call the engineer today; if a scan does not open, call now and keep its paper.",
    )
    .remedy(
        Area::Data,
        "Выполните `oknoctl file status`. После восстановления из копии выполните `oknoctl restore-files`. В остальных случаях верните ключ файлов, освободите место или запустите остановленные узлы.",
        "Run `oknoctl file status`. After a restore, run `oknoctl restore-files`. Otherwise put the key of the files back, free disk space, or start the members that are down.",
    ),
    advice(
        "audit-trail",
        "The audit trail has lost records or is not copied",
        "Приём идёт. Сообщите специалисту по безопасности и инженеру сегодня; если пропали записи — сейчас.",
        "Work goes on. Tell the security officer and the engineer today; if records were lost, tell them now.",
    )
    .remedy(
        Area::Security,
        "Сохраните security.log и trail/ со всех узлов и выполните `oknoctl audit check`. Пропажа записей — инцидент.",
        "Save security.log and trail/ from every node, and run `oknoctl audit check`. Treat lost records as an incident.",
    ),
    advice(
        "security-log",
        "The security log cannot be written or archived",
        "Позвоните инженеру сейчас: пока журнал не пишется, дела не открываются.",
        "Call the engineer now: cases cannot be opened until the log is written.",
    )
    .remedy(
        Area::Security,
        "Освободите место или подключите security.archive. Если журнал не пишется, затем перезапустите узел.",
        "Free disk space, or mount security.archive. If the log cannot be written, restart the node afterwards.",
    ),
    advice(
        "virus-scanner",
        "Files cannot be checked for viruses",
        "Позвоните инженеру. Пока антивирус не отвечает, принимайте документы на бумаге и сканируйте их позже.",
        "Call the engineer. While the scanner is down, take documents on paper and scan them later.",
    )
    .remedy(
        Area::Hosts,
        "Запустите антивирус и дайте пользователю okno доступ к нему либо увеличьте его ограничения.",
        "Start the virus scanner and let the user okno reach it, or raise its limits.",
    ),
    advice(
        "signer",
        "Signatures cannot be made or checked, or a key expires soon",
        "Приём идёт. Если средство подписи не работает, запросы в ведомства ждут: позвоните инженеру сейчас. Если истекает срок — сообщите ему сегодня.",
        "Work goes on. If the signer does not work, requests to authorities wait: call the engineer now. If something expires, tell the engineer today.",
    )
    .remedy(
        Area::Signers,
        "На названном сервере выполните `systemctl status okno-signer` и `sudo -u okno-signer okno-signer --check`. Новые ключи и списки отзыва принимаются без перезапуска.",
        "On the named host, run `systemctl status okno-signer` and `sudo -u okno-signer okno-signer --check`. New keys and revocation lists need no restart.",
    ),
    advice(
        "channel-unserved",
        "No program serves the exchange with an outside system",
        "Дела принимаются, запросы в ведомство ждут. Позвоните инженеру сегодня.",
        "Cases are accepted, and requests to the authority wait. Call the engineer today.",
    )
    .remedy(
        Area::Connectors,
        "Выполните `oknoctl channel show CHANNEL`. Запустите коннектор либо добавьте его в список connectors канала (`oknoctl channel install FILE`) и выдайте ему разрешение.",
        "Run `oknoctl channel show CHANNEL`. Start the connector, or add its id to the channel's connectors (`oknoctl channel install FILE`) and give it a grant.",
    ),
    advice(
        "connector-problem",
        "An exchange program cannot send some requests",
        "Дела принимаются, но часть запросов в ведомства может не уйти. Позвоните инженеру сегодня.",
        "Cases are accepted, but some requests to authorities may not leave. Call the engineer today.",
    )
    .remedy(
        Area::Connectors,
        "На сервере коннектора выполните `okno-smev --check`. Недостающие схемы ставит `okno-smev schemas install DIR`.",
        "Run `okno-smev --check` on the connector's host. `okno-smev schemas install DIR` installs missing schemas.",
    ),
    advice(
        "channel-behind",
        "Requests to an outside system have waited for hours",
        "Предупредите специалистов, что ответы ведомств задерживаются, и сообщите инженеру сегодня.",
        "Warn the officers that answers from authorities are late, and tell the engineer today.",
    )
    .remedy(
        Area::Connectors,
        "Выполните `oknoctl channel show CHANNEL`: канал приостановлен, попытки не удаются или коннекторов мало.",
        "Run `oknoctl channel show CHANNEL` to see whether the channel is paused, its attempts fail, or it has too few connectors.",
    ),
    advice(
        "channel-breaker",
        "An outside system keeps failing",
        "Запросы ждут и уйдут сами. Если это длится больше часа, сообщите инженеру.",
        "Requests wait and will leave by themselves. Tell the engineer if this lasts for more than an hour.",
    )
    .remedy(
        Area::Connectors,
        "Выполните `oknoctl channel show CHANNEL` и свяжитесь с оператором внешней системы. Предохранитель закроется сам.",
        "Run `oknoctl channel show CHANNEL`, and contact the operators of the outside system. The breaker closes by itself.",
    ),
    advice(
        "channel-dead-letters",
        "Some requests to an outside system were not delivered",
        "Сами они не уйдут, а сроки по делам идут. Позвоните инженеру сегодня.",
        "They will not leave by themselves, and the deadlines of their cases are running. Call the engineer today.",
    )
    .remedy(
        Area::Connectors,
        "Устраните причину из `oknoctl channel dead-letters CHANNEL` и выполните `oknoctl channel redrive CHANNEL --oldest 64`.",
        "Fix the cause that `oknoctl channel dead-letters CHANNEL` names, and run `oknoctl channel redrive CHANNEL --oldest 64`.",
    ),
    advice(
        "channel-parked",
        "Messages from an outside system are parked",
        "Среди них могут быть ответы, которых ждут специалисты. Позвоните инженеру сегодня.",
        "Officers may be waiting for answers that are among them. Call the engineer today.",
    )
    .remedy(
        Area::Connectors,
        "Устраните причину из `oknoctl channel parked CHANNEL` и выполните `oknoctl channel recheck CHANNEL`.",
        "Fix the cause that `oknoctl channel parked CHANNEL` names, and run `oknoctl channel recheck CHANNEL`.",
    ),
    advice(
        "entity-quarantined",
        "A case or a queue is closed after a program fault",
        "Остальная работа идёт. Позвоните инженеру сейчас.",
        "All other work goes on. Call the engineer now.",
    )
    .remedy(
        Area::Data,
        "Это ошибка программы: отправьте разработчикам `oknoctl support-bundle`. После исправления выполните `oknoctl entity release`.",
        "This is a bug, so send `oknoctl support-bundle` to the developers. After the fix, run `oknoctl entity release`.",
    ),
    advice(
        "scan-host",
        "A server lacks something that scans need",
        "Если скан не принимается, возьмите документ на бумаге. Сообщите инженеру сегодня.",
        "If a scan is refused, take the document on paper. Tell the engineer today.",
    )
    .remedy(
        Area::Hosts,
        "Установите названный пакет; если не читается формат, обновите vips и его кодеки. Для Landlock нужно ядро 5.13 или новее с landlock в параметре lsm; риск можно принять в ops.accepted_alarms.",
        "Install the named package; if a format fails, update vips and its codecs. Landlock needs Linux 5.13 or later with landlock in the lsm parameter; ops.accepted_alarms accepts its absence.",
    ),
    advice(
        "purge-fails",
        "Remains of erased data are still on a server's disk",
        "Приём идёт. Сообщите инженеру и ответственному за персональные данные сегодня.",
        "Work goes on. Tell the engineer and the data protection officer today.",
    )
    .remedy(
        Area::Security,
        "Верните отстающий узел, восстановите архив журнала или освободите место. Узел повторяет очистку каждые десять минут.",
        "Bring back a lagging member, repair the log archive, or free disk space. The node retries every ten minutes.",
    ),
];

/// Returns the advice for a runbook name, or generic advice if the runbook is unknown.
pub fn of(runbook: &str) -> &'static Advice {
    ALL.iter().find(|advice| advice.runbook == runbook).unwrap_or(&UNKNOWN)
}

/// Groups the alarms of all nodes by kind, with the urgent kinds first. No group is empty.
pub fn by_kind(alarms: &[Alarm]) -> Vec<Vec<&Alarm>> {
    let mut sorted: Vec<&Alarm> = alarms.iter().collect();
    sorted.sort_by_key(|alarm| (Reverse(alarm.severity), &alarm.kind, alarm.node_id));
    sorted.chunk_by(|one, other| one.kind == other.kind).map(<[_]>::to_vec).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_advice_has_a_remedy_in_both_languages() {
        let is_russian = |text: &str| text.chars().any(|letter| ('а'..='я').contains(&letter));
        for advice in ALL {
            assert!(is_russian(advice.ru) && is_russian(advice.remedy_ru), "{}", advice.runbook);
            assert!(!advice.remedy_en.is_empty() && !is_russian(advice.remedy_en), "{}", advice.runbook);
        }
    }

    #[test]
    fn alarms_are_grouped_by_kind_with_the_urgent_ones_first() {
        let alarm = |node_id, kind: &str, severity| Alarm {
            node_id,
            kind: kind.into(),
            severity,
            ..Alarm::default()
        };
        let alarms = [alarm(2, "A", 2), alarm(2, "B", 3), alarm(1, "A", 2)];
        let groups = by_kind(&alarms);
        let found: Vec<Vec<_>> = groups
            .iter()
            .map(|group| group.iter().map(|one| (one.kind.as_str(), one.node_id)).collect())
            .collect();
        assert_eq!(found, [vec![("B", 2)], vec![("A", 1), ("A", 2)]]);
    }
}
