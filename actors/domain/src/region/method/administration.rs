//! The methods of the catalogue, the directory, rights, privacy and reports.

methods! {
    "okno.v1.CatalogueService" {
        CheckCatalogue "Проверка файлов каталога" "Checking catalogue files" Reads Nothing Online []
            callers[operator admin] roles[] outside[] admin[Configure];
        LoadCatalogue "Изменение каталога услуг" "Changing the catalogue" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[Configure];
        GetService "Просмотр услуг" "Viewing services" Reads Nothing Replica []
            callers[operator workstation kiosk board connector portal auditor admin telephone] roles[*] outside[*] admin[*];
        ListServices "Просмотр услуг" "Viewing services" Reads Nothing Replica []
            callers[operator workstation kiosk board connector portal auditor admin telephone] roles[*] outside[*] admin[*];
        ListServiceSummaries "Просмотр услуг" "Viewing services" Reads Nothing Replica []
            callers[operator workstation kiosk board connector portal auditor admin telephone] roles[*] outside[*] admin[*];
        ListAuthorities "Просмотр ведомств" "Viewing authorities" Reads Nothing Replica []
            callers[operator workstation kiosk board connector portal auditor admin telephone] roles[*] outside[*] admin[*];
        PublishServices "Изменение каталога услуг" "Changing the catalogue" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[Configure];
        ExportService "Выгрузка услуги" "Exporting a service" Never Nothing Offline []
            callers[operator admin] roles[] outside[] admin[Configure];
        GetCalendar "Просмотр календаря" "Viewing a calendar" Reads Nothing Offline []
            callers[operator workstation kiosk board connector portal auditor admin] roles[*] outside[*] admin[*];
    }
    "okno.v1.GuideService" {
        PutGuide "Изменение справки об услуге" "Changing a guide" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[Configure];
        GetGuide "Просмотр справки об услуге" "Viewing guides" Reads Nothing Offline []
            callers[operator workstation kiosk board connector portal auditor admin telephone] roles[*] outside[*] admin[*];
        ListGuides "Просмотр справки об услуге" "Viewing guides" Reads Nothing Offline []
            callers[operator workstation kiosk board connector portal auditor admin telephone] roles[*] outside[*] admin[*];
    }
    "okno.v1.DirectoryService" {
        PutOffice "Настройка офиса" "Configuring an office" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        RemoveOffice "Настройка офиса" "Configuring an office" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        PutWindow "Настройка офиса" "Configuring an office" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        RemoveWindow "Настройка офиса" "Configuring an office" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        PutPerson "Назначение роли и офисов" "Assigning a role and offices" RightsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        RemovePerson "Удаление сотрудника" "Removing an employee" RightsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        GetOffice "Просмотр офисов" "Viewing offices" Reads Nothing Replica []
            callers[operator workstation kiosk board connector portal auditor admin telephone] roles[*] outside[*] admin[*];
        ListOffices "Просмотр офисов" "Viewing offices" Reads Nothing Replica []
            callers[operator workstation kiosk board connector portal auditor admin telephone] roles[*] outside[*] admin[*];
        ListWindows "Просмотр окон" "Viewing windows" Reads Nothing Replica []
            callers[operator workstation kiosk board connector portal auditor admin] roles[] outside[*] admin[*];
        GetPerson "Просмотр сотрудников" "Viewing employees" Reads Nothing Offline []
            callers[operator auditor admin] roles[Director] outside[] admin[ManageAccess];
        ListPeople "Просмотр сотрудников" "Viewing employees" Reads Nothing Offline []
            callers[operator auditor admin] roles[Director] outside[] admin[ManageAccess];
        PutQueueSettings "Настройка офиса" "Configuring an office" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[Configure];
        GetQueueSettings "Просмотр настроек очереди" "Viewing a queue's settings" Reads Nothing Offline []
            callers[operator workstation kiosk board connector portal auditor admin] roles[*] outside[*] admin[*];
        PutAbsence "Изменение отсутствий сотрудника" "Changing an employee's absences" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        RemoveAbsence "Изменение отсутствий сотрудника" "Changing an employee's absences" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        ListAbsences "Просмотр отсутствий" "Viewing absences" Reads Nothing Offline []
            callers[operator auditor admin] roles[Director] outside[] admin[ManageAccess];
    }
    "okno.v1.AccessService" {
        PutGrant "Выдача прав сертификату" "Granting rights to a certificate" RightsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        RevokeGrant "Отзыв прав сертификата" "Revoking a certificate's rights" RightsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        ListGrants "Просмотр прав сертификатов" "Viewing grants" Reads Nothing Online []
            callers[operator auditor admin] roles[] outside[] admin[RunCluster ManageAccess];
        SetAccessMode "Смена режима доступа" "Changing the access mode" RightsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
    }
    "okno.v1.AccountService" {
        SignIn "Вход" "Sign-in" SignIn Nothing Offline []
            callers[web] roles[] outside[] admin[];
        SignOut "Выход" "Sign-out" SignOut Nothing Offline [BeforeSetup]
            callers[operator workstation kiosk board] roles[*] outside[] admin[];
        GetSession "Проверка сеанса" "Checking a session" Reads Nothing Offline [BeforeSetup]
            callers[operator workstation kiosk board] roles[*] outside[] admin[];
        SetPassword "Смена пароля" "Changing a password" RightsChanged Nothing Online [BeforeSetup]
            callers[operator] roles[*] outside[] admin[];
        SetSecondFactor "Настройка второго фактора" "Setting up a second factor" RightsChanged Nothing Online [BeforeSetup]
            callers[operator] roles[*] outside[] admin[];
        PutAccount "Выдача пароля или кода устройства" "Issuing a password or a device code" RightsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        CloseAccount "Закрытие входа" "Closing an account" RightsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        UnlockAccount "Снятие блокировки входа" "Unlocking an account" RightsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        ListAccounts "Просмотр учётных записей" "Viewing accounts" Reads Nothing Online []
            callers[operator auditor admin] roles[] outside[] admin[ManageAccess];
    }
    "okno.v1.EsiaService" {
        BeginEsia "Переход на Госуслуги" "Going to ЕСИА" Never Nothing Online []
            callers[web] roles[] outside[] admin[];
        SignInByEsia "Вход через Госуслуги" "Sign-in through ЕСИА" SignIn Nothing Online []
            callers[web] roles[] outside[] admin[];
        LinkEsia "Привязка к Госуслугам" "Linking to ЕСИА" RightsChanged Nothing Online []
            callers[operator] roles[*] outside[] admin[];
        SetEsiaLink "Привязка к Госуслугам" "Linking to ЕСИА" RightsChanged Nothing Online []
            callers[operator admin] roles[*] outside[] admin[ManageAccess];
    }
    "okno.v1.AuditService" {
        ListAuditRecords "Просмотр журнала аудита" "Viewing the audit trail" Inquiry Caseless Online []
            callers[operator auditor] roles[] outside[] admin[];
        ListAffectedPeople "Список затронутых людей" "Listing affected people" Inquiry Rows Online []
            callers[operator auditor] roles[] outside[] admin[];
        ListUnusualActivity "Просмотр журнала аудита" "Viewing the audit trail" Inquiry Caseless Online []
            callers[operator auditor] roles[] outside[] admin[];
        ListRights "Просмотр прав" "Viewing rights" Inquiry Caseless Online []
            callers[operator auditor] roles[] outside[] admin[];
        CheckAuditTrail "Просмотр журнала аудита" "Viewing the audit trail" Inquiry Nothing Online []
            callers[operator auditor admin] roles[] outside[] admin[RunCluster];
    }
    "okno.v1.ProofService" {
        GetCaseProof "Выгрузка истории дела с доказательством" "Exporting a case's history with its proof" Exported Person Online []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
        ListCheckpoints "Просмотр контрольных точек" "Viewing checkpoints" Reads Nothing Online []
            callers[auditor admin] roles[] outside[] admin[RunCluster TakeBackups];
    }
    "okno.v1.PrivacyService" {
        GetPrivacyPolicy "Просмотр сроков хранения" "Viewing retention terms" Reads Nothing Online []
            callers[operator auditor admin] roles[] outside[] admin[ManageAccess];
        PutPrivacySettings "Изменение сведений об операторе" "Changing the operator's details" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        PreviewRetentionTerm "Просмотр сроков хранения" "Viewing retention terms" Reads Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        PutRetentionTerm "Изменение срока хранения" "Changing a retention term" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        PutHold "Удержание записи или его снятие" "Placing or releasing a legal hold" Changed Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        ListHolds "Просмотр удержаний и уничтожений" "Viewing holds and erasures" Reads Nothing Online []
            callers[operator auditor admin] roles[] outside[] admin[ManageAccess];
        PreviewErasure "Просмотр удержаний и уничтожений" "Viewing holds and erasures" Reads Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        // Nodes also send the `Erase` commands, so their specifications name no method.
        EraseRecord "Уничтожение персональных данных" "Erasing personal data" Changed Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        ListErasures "Просмотр удержаний и уничтожений" "Viewing holds and erasures" Reads Nothing Online []
            callers[operator auditor admin] roles[] outside[] admin[ManageAccess];
        PurgeNode "Очистка диска от уничтоженных данных" "Purging erased data from a disk" Changed Nothing Online []
            callers[admin] roles[] outside[] admin[RunCluster ManageAccess];
        FindPersonRecords "Поиск записей человека" "Finding a person's records" Reads Rows Online []
            callers[operator admin] roles[] outside[] admin[ReadCases];
        RegisterPrivacyRequest "Регистрация обращения о данных" "Registering a person's request" Changed Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        ExtendPrivacyRequest "Продление срока обращения о данных" "Extending a person's request" Changed Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        ClosePrivacyRequest "Закрытие обращения о данных" "Closing a person's request" Changed Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        ListPrivacyRequests "Просмотр обращений о данных" "Viewing people's requests" Reads Nothing Online []
            callers[operator auditor admin] roles[] outside[] admin[ManageAccess];
        GetPrivacyRequest "Просмотр обращений о данных" "Viewing people's requests" Reads Person Online []
            callers[operator admin] roles[] outside[] admin[ReadCases];
        GetPersonExport "Выгрузка сведений для человека" "Exporting a person's data" Exported Person Online []
            callers[operator admin] roles[] outside[] admin[ReadCases];
    }
    "okno.v1.ReportService" {
        ListReports "Список отчётов" "Listing reports" Reads Nothing Online []
            callers[operator auditor admin partner] roles[Director] outside[] admin[ReadCases];
        GetReport "Просмотр отчёта" "Viewing a report" Exported Nothing Online []
            callers[operator auditor admin partner] roles[Director] outside[] admin[ReadCases];
        ListReportFacts "Просмотр отчёта" "Viewing a report" Exported Rows Online [OwnCheck]
            callers[operator auditor admin partner] roles[Director] outside[] admin[ReadCases];
        GetReportFile "Скачивание отчёта" "Downloading a report" Exported Nothing Online []
            callers[operator auditor admin partner] roles[Director] outside[] admin[ReadCases];
        CheckFigures "Сверка отчётов" "Checking reports' figures" Reads Nothing Online []
            callers[auditor admin] roles[] outside[] admin[ManageAccess];
        ListJournalLines "Выгрузка журнала событий" "Exporting the journal" Exported Nothing Online []
            callers[auditor admin] roles[] outside[] admin[ReadCases];
        PutReportSetting "Настройка отчётов" "Configuring reports" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        ListReportSettings "Список отчётов" "Listing reports" Reads Nothing Online []
            callers[operator auditor admin] roles[] outside[] admin[ManageAccess];
    }
    "okno.v1.TroubleService" {
        ListSigns "Просмотр ранних предупреждений" "Viewing early warnings" Reads Nothing Online []
            callers[operator auditor admin] roles[Director] outside[] admin[ReadCases];
    }
}
