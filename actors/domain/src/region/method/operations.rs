//! The methods of the cluster, its nodes and office servers.

methods! {
    "okno.v1.ClusterService" {
        GetStatus "Просмотр состояния узла" "Viewing a node's state" Reads Nothing Online [Always]
            callers[operator workstation kiosk board connector portal auditor admin] roles[*] outside[*] admin[*];
        ListMembers "Просмотр узлов" "Viewing members" Reads Nothing Online [Always]
            callers[operator workstation kiosk board connector portal auditor admin] roles[*] outside[*] admin[*];
        TransferLeader "Смена лидера" "Transferring leadership" SettingsChanged Nothing Online []
            callers[admin] roles[] outside[] admin[RunCluster];
        AddMember "Добавление узла" "Adding a member" SettingsChanged Nothing Online []
            callers[admin] roles[] outside[] admin[RunCluster];
        PromoteMember "Выдача узлу права голоса" "Promoting a member" SettingsChanged Nothing Online []
            callers[admin] roles[] outside[] admin[RunCluster];
        RemoveMember "Удаление узла" "Removing a member" SettingsChanged Nothing Online []
            callers[admin] roles[] outside[] admin[RunCluster];
        MoveMember "Смена адреса узла" "Changing a member's address" SettingsChanged Nothing Online []
            callers[admin] roles[] outside[] admin[RunCluster];
        // This returns an entity's full state, including personal data.
        ShowEntity "Просмотр всех данных записи" "Viewing an entity's whole state" Reads Person Online []
            callers[auditor admin] roles[] outside[] admin[ReadCases];
        ReleaseEntity "Снятие карантина" "Releasing an entity from quarantine" SettingsChanged Nothing Online []
            callers[admin] roles[] outside[] admin[RunCluster];
        PlaceMarker "Сверка узлов" "Comparing replicas" Never Nothing Online []
            callers[auditor admin] roles[] outside[] admin[RunCluster];
        GetDigests "Сверка узлов" "Comparing replicas" Reads Nothing Online [Always]
            callers[auditor admin] roles[] outside[] admin[RunCluster];
        RaiseLevel "Повышение уровня возможностей" "Raising the feature level" SettingsChanged Nothing Online []
            callers[admin] roles[] outside[] admin[RunCluster];
        ListSystemEvents "Просмотр событий кластера" "Viewing the cluster's events" Reads Nothing Online []
            callers[operator auditor admin] roles[] outside[] admin[RunCluster];
        WatchNotices "Просмотр событий кластера" "Viewing the cluster's events" Reads Nothing Online [Stream Always]
            callers[operator workstation kiosk board connector portal auditor admin] roles[*] outside[*] admin[*];
    }
    "okno.v1.OperationsService" {
        ListAlarms "Просмотр тревог" "Viewing alarms" Reads Nothing Online [Always]
            callers[operator auditor admin] roles[] outside[] admin[RunCluster];
        GetHealth "Просмотр состояния узла" "Viewing a node's state" Reads Nothing Online [Always]
            callers[auditor admin] roles[] outside[] admin[RunCluster];
        GetMetrics "Просмотр метрик" "Viewing metrics" Reads Nothing Online [Always]
            callers[auditor admin] roles[] outside[] admin[RunCluster];
        GetLogFilter "Просмотр фильтра журнала" "Viewing the log filter" Reads Nothing Online [Always]
            callers[auditor admin] roles[] outside[] admin[RunCluster];
        SetLogFilter "Изменение фильтра журнала" "Changing the log filter" SettingsChanged Nothing Online [Always]
            callers[admin] roles[] outside[] admin[RunCluster];
        AcceptClock "Подтверждение времени" "Confirming the time" SettingsChanged Nothing Online [Always]
            callers[admin] roles[] outside[] admin[RunCluster];
        ListCallers "Просмотр сертификатов клиентов" "Viewing callers' certificates" Reads Nothing Online [Always]
            callers[auditor admin] roles[] outside[] admin[RunCluster];
        GetSupportData "Выгрузка данных для поддержки" "Exporting support data" Exported Nothing Online [Stream Always]
            callers[admin] roles[] outside[] admin[ReadCases];
        RestartConnector "Перезапуск коннектора" "Restarting a connector" SettingsChanged Nothing Online [Always]
            callers[admin] roles[] outside[] admin[RunCluster];
    }
    "okno.v1.BackupService" {
        CreateBackup "Резервное копирование" "Making a backup" Exported Nothing Online [Stream]
            callers[admin] roles[] outside[] admin[TakeBackups];
        ListBackups "Просмотр резервных копий" "Viewing backups" Reads Nothing Online []
            callers[auditor admin] roles[] outside[] admin[RunCluster TakeBackups];
        ListMissingFiles "Просмотр утраченных файлов" "Viewing missing files" Reads Nothing Online []
            callers[auditor admin] roles[] outside[] admin[TakeBackups];
        ReturnFile "Возврат файла из копии" "Returning a file from a backup" Never Nothing Online []
            callers[admin] roles[] outside[] admin[TakeBackups];
    }
    "okno.v1.DrillService" {
        WriteCanary "Контрольные записи учения" "A drill's canary records" Never Nothing Online []
            callers[admin] roles[] outside[] admin[RunCluster];
        GetCanary "Контрольные записи учения" "A drill's canary records" Reads Nothing Online []
            callers[auditor admin] roles[] outside[] admin[RunCluster];
    }
    "okno.v1.OfficeService" {
        InviteMachine "Допуск сервера офиса" "An office server's access" RightsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        GiveUpMachine "Допуск сервера офиса" "An office server's access" RightsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        AdmitMachine "Допуск сервера офиса" "An office server's access" RightsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        ListOfficeMachines "Просмотр серверов офисов" "Viewing office servers" Reads Nothing Online []
            callers[operator auditor admin] roles[] outside[] admin[RunCluster ManageAccess];
        ListOfficeTasks "Просмотр расхождений после работы без связи" "Viewing conflicts of offline work" Reads Rows Online []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
        CloseOfficeTask "Закрытие расхождения" "Closing a conflict of offline work" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
    }
    "okno.v1.OfficeLineService" {
        ExchangeWithOffice "Допуск сервера офиса" "An office server's access" Never Nothing Online []
            callers[office] roles[] outside[] admin[];
        RecordOfficeEvents "Копирование журнала аудита" "Copying the audit trail" Never Nothing Online []
            callers[office] roles[] outside[] admin[];
    }
    "okno.peer.v1.PeerService" {
        Link "Репликация" "Replication" Never Nothing Online [Duplex Always]
            callers[peer] roles[] outside[] admin[];
        SendSnapshot "Репликация" "Replication" Never Nothing Online [Duplex Always]
            callers[peer] roles[] outside[] admin[];
    }
    "okno.peer.v1.PeerFileService" {
        KeepFile "Репликация файла" "Replication of a file" Never Nothing Online []
            callers[peer] roles[] outside[] admin[];
        ReadFile "Репликация файла" "Replication of a file" Never Nothing Online [Stream]
            callers[peer] roles[] outside[] admin[];
        CountFiles "Просмотр состояния файлов" "Viewing the state of files" Never Nothing Online []
            callers[peer] roles[] outside[] admin[];
    }
    "okno.peer.v1.PeerAuditService" {
        ReadAuditLog "Копирование журнала аудита" "Copying the audit trail" Never Nothing Online []
            callers[peer] roles[] outside[] admin[];
    }
    "grpc.health.v1.Health" {
        Check "Просмотр состояния узла" "Viewing a node's state" Never Nothing Online [Always]
            callers[operator workstation kiosk board connector portal auditor admin web telephone partner] roles[*] outside[*] admin[*];
        Watch "Просмотр состояния узла" "Viewing a node's state" Never Nothing Online [Stream Always]
            callers[operator workstation kiosk board connector portal auditor admin] roles[*] outside[*] admin[*];
    }
    "grpc.reflection.v1.ServerReflection" {
        ServerReflectionInfo "Просмотр описания API" "Viewing the API's description" Never Nothing Online [Duplex Always]
            callers[operator workstation kiosk board connector portal auditor admin] roles[*] outside[*] admin[*];
    }
    "grpc.reflection.v1alpha.ServerReflection" {
        ServerReflectionInfoAlpha = ServerReflectionInfo "Просмотр описания API" "Viewing the API's description" Never Nothing Online [Duplex Always]
            callers[operator workstation kiosk board connector portal auditor admin] roles[*] outside[*] admin[*];
    }
}
