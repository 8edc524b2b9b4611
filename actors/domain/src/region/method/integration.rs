//! The methods of requests to authorities, channels and connectors.

methods! {
    "okno.v1.DeskService" {
        ListDataKinds "Просмотр видов сведений" "Viewing data kinds" Reads Nothing Offline []
            callers[operator auditor admin] roles[] outside[] admin[Configure];
        ProposeRequests "Просмотр дела: какие сведения нужны" "Viewing a case: the data that it needs" Reads Person Offline []
            callers[operator] roles[] outside[] admin[];
        CheckRequest "Подготовка запроса в ведомство" "Preparing a request to an authority" Reads Person Offline []
            callers[operator] roles[] outside[] admin[];
        AskKinds "Запрос в ведомство" "Request to an authority" Changed Person Offline [AsksAuthority]
            callers[operator] roles[] outside[] admin[];
        ListKindRequests "Просмотр запросов в ведомства" "Viewing requests to authorities" Reads Person Offline []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
        GetAnswer "Чтение сообщения или ответа" "Reading a message or an answer" Reads Person Online []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
        PrintPaymentDocument "Печать документа" "Printing a document" Exported Person Online []
            callers[operator] roles[] outside[] admin[];
    }
    "okno.v1.ExchangeService" {
        AskChannels "Запрос в ведомство" "Request to an authority" Changed Nothing Offline [AsksAuthority]
            callers[operator] roles[] outside[] admin[];
        GiveUpAsk "Отказ от ожидания ответа" "Giving up a request" Changed Nothing Offline []
            callers[operator] roles[] outside[] admin[];
        ListExchanges "Просмотр запросов в ведомства" "Viewing requests to authorities" Reads Person Offline []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
        GetMessageBody "Чтение сообщения или ответа" "Reading a message or an answer" Reads Person Online []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
    }
    "okno.v1.CorrespondenceService" {
        RecordRequest "Запрос в ведомство" "Request to an authority" Changed Nothing Offline []
            callers[operator] roles[] outside[] admin[];
        RecordAnswer "Внесение ответа ведомства" "Recording an authority's answer" Changed Nothing Offline []
            callers[operator] roles[] outside[] admin[];
        ListWaitingRequests "Список дел" "Listing cases" Reads Rows Offline []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
    }
    "okno.v1.ChannelService" {
        InstallModule "Установка модуля" "Installing a module" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        ListChannels "Просмотр каналов" "Viewing channels" Reads Nothing Online []
            callers[operator auditor admin] roles[] outside[] admin[RunCluster ManageAccess];
        ShowChannel "Просмотр каналов" "Viewing channels" Reads Nothing Online []
            callers[operator auditor admin] roles[] outside[] admin[RunCluster ManageAccess];
        PauseChannel "Приостановка канала" "Pausing a channel" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[RunCluster];
        ResumeChannel "Возобновление канала" "Resuming a channel" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[RunCluster];
        DrainChannel "Закрытие канала для новых сообщений" "Draining a channel" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[RunCluster];
        ListDeadLetters "Просмотр недоставленных сообщений" "Viewing dead letters" Reads Rows Online []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
        RedriveDeadLetters "Повтор недоставленных сообщений" "Resending dead letters" Changed Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        DiscardDeadLetters "Удаление недоставленных сообщений" "Discarding dead letters" Changed Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        ListParkedLetters "Просмотр отложенных сообщений" "Viewing parked messages" Reads Rows Online []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
        GetChannelBody "Чтение сообщения или ответа" "Reading a message or an answer" Reads Caseless Online []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
        AssignLetter "Передача сообщения в дело" "Assigning a message to a case" Changed Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        DropLetter "Удаление отложенного сообщения" "Dropping a parked message" Changed Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        RecheckLetters "Повторная проверка сообщений" "Checking parked messages again" Changed Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
    }
    "okno.v1.Connectors" {
        // These methods lease messages. A channel's settings determine which connectors may serve it.
        AttachConnector "Передача во внешнюю систему" "Delivery to an outside system" Deliveries Person Online [Duplex OwnCheck]
            callers[connector] roles[] outside[ServeChannels] admin[];
        PullMessages "Передача во внешнюю систему" "Delivery to an outside system" Deliveries Person Online [OwnCheck]
            callers[connector] roles[] outside[ServeChannels] admin[];
        AcknowledgeMessages "Отметка о доставке" "Reporting on a delivery" Never Nothing Online []
            callers[connector] roles[] outside[ServeChannels] admin[];
        SettleMessages "Передача во внешнюю систему" "Delivery to an outside system" Deliveries Person Online [OwnCheck]
            callers[connector] roles[] outside[ServeChannels] admin[];
        BringLetters "Приём из внешней системы" "Receipt from an outside system" Changed Nothing Online []
            callers[connector] roles[] outside[ServeChannels] admin[];
        FetchBody "Передача во внешнюю систему" "Delivery to an outside system" Reads Person Online []
            callers[connector] roles[] outside[ServeChannels] admin[];
        NoteMessages "Отметка о доставке" "Reporting on a delivery" Never Nothing Online []
            callers[connector] roles[] outside[ServeChannels] admin[];
        FindCaseByNumber "Поиск или список дел" "Searching or listing cases" Reads Person Online []
            callers[connector] roles[] outside[ServeChannels ReadCases] admin[];
        FetchParkedLetters "Чтение сообщения или ответа" "Reading a message or an answer" Reads Caseless Online []
            callers[connector] roles[] outside[ServeChannels] admin[];
    }
}
