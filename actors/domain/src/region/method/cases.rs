//! The methods of cases and the work on them.

methods! {
    "okno.v1.CaseService" {
        OpenCase "Создание дела" "Creating a case" Changed Nothing Offline [Monitored]
            callers[operator portal connector] roles[] outside[OpenCases] admin[];
        AddDocument "Добавление документа" "Adding a document" Changed Nothing Offline [Monitored]
            callers[operator portal connector] roles[] outside[AddDocuments] admin[];
        RemoveDocument "Удаление документа" "Removing a document" Changed Nothing Offline [Monitored]
            callers[operator portal connector] roles[] outside[AddDocuments] admin[];
        AdvanceCase "Изменение состояния дела" "Changing a case's state" Changed Nothing Offline [Monitored]
            callers[operator portal connector] roles[] outside[Withdraw AnswerRequests Suspend Resume ReturnForCorrection EnterResult EnterRefusal] admin[];
        TakeOverCase "Принятие дела от другого специалиста" "Taking over a case" Changed Nothing Offline []
            callers[operator] roles[] outside[] admin[];
        CorrectApplicants "Исправление данных заявителя" "Correcting an applicant's data" Changed Nothing Offline []
            callers[operator] roles[] outside[] admin[];
        PutAnswers "Заполнение заявления" "Filling in an application" Changed Nothing Offline []
            callers[operator portal connector] roles[] outside[OpenCases] admin[];
        GetAnswers "Просмотр заявления" "Viewing an application" Reads Person Offline []
            callers[operator portal connector auditor admin] roles[Director] outside[ReadCases] admin[ReadCases];
        RecordFee "Отметка об оплате" "Recording a fee" Changed Nothing Offline []
            callers[operator portal connector] roles[] outside[ReportPayments] admin[];
        ListInternalRequests "Список дел" "Listing cases" Reads Rows Online []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
        GetCase "Просмотр дела" "Viewing a case" Reads Person Offline []
            callers[operator portal connector auditor admin] roles[Director] outside[ReadCases AnswerEnquiries] admin[ReadCases];
        ListCases "Поиск или список дел" "Searching or listing cases" Reads Rows Offline []
            callers[operator portal connector auditor admin] roles[Director] outside[ReadCases] admin[ReadCases];
        GetCaseHistory "Просмотр истории дела" "Viewing a case's history" Reads Person Online []
            callers[operator portal connector auditor admin] roles[Director] outside[ReadCases] admin[ReadCases];
        WatchCases "Слежение за изменениями дел" "Watching changes of cases" Reads Rows Online [Stream]
            callers[operator portal connector auditor admin] roles[] outside[ReadCases] admin[ReadCases];
    }
    "okno.v1.CorrectionService" {
        RevokeStep "Отмена шага дела" "Revoking a case's step" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        ExtendTerm "Продление срока" "Extending a term" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        AnnulCase "Аннулирование дела" "Annulling a case" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        CorrectDocument "Исправление списка документов" "Correcting the list of documents" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        StrikeDocument "Исправление списка документов" "Correcting the list of documents" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        CorrectResult "Исправление результата" "Correcting a result" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
    }
    "okno.v1.LedgerService" {
        PutPayment "Отметка об оплате" "Recording a fee" Changed Nothing Offline []
            callers[operator] roles[] outside[] admin[];
        CancelRefund "Отмена заявления о возврате" "Cancelling a refund" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        SettleDispute "Решение спора о платеже" "Settling a dispute about a payment" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        NameResult "Отметка файлов решения" "Naming a decision's files" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        ConfirmDelivery "Подтверждение доставки результата" "Confirming a result's delivery" Changed Nothing Online []
            callers[portal connector] roles[] outside[ConfirmDelivery] admin[];
        WaiveRequest "Отказ от обязательного запроса" "Waiving a required request" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        CloseCaseTask "Отметка о выполнении задачи по делу" "Closing a case's task" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        MoveCase "Перенос дела в другую услугу" "Moving a case to another service" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        MovePapers "Отметка о передаче документов" "Recording a move of papers" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        RecallPapers "Запрос документов из ведомства" "Recalling papers" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        ReturnResult "Возврат результата на исправление" "Returning a result" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        TakeStep "Изменение состояния дела" "Changing a case's state" Changed Nothing Offline []
            callers[operator] roles[] outside[] admin[];
        CorrectBatch "Исправление данных заявителя" "Correcting an applicant's data" Changed Nothing Offline []
            callers[operator] roles[] outside[] admin[];
        ListPaperWork "Список дел" "Listing cases" Reads Rows Online []
            callers[operator] roles[] outside[] admin[];
    }
    "okno.v1.ComplexRequestService" {
        JoinComplexRequest "Изменение комплексного запроса" "Changing a complex request" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        StopWaiting "Изменение комплексного запроса" "Changing a complex request" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        GetComplexRequest "Просмотр комплексного запроса" "Viewing a complex request" Reads Person Online []
            callers[operator auditor admin] roles[Director] outside[] admin[ReadCases];
        RenderComplexReceipt "Просмотр комплексного запроса" "Viewing a complex request" Exported Person Online []
            callers[operator] roles[] outside[] admin[];
    }
    "okno.v1.WorkService" {
        ListWork "Рабочий список дел" "Listing cases for work" Reads Rows Offline []
            callers[operator auditor admin] roles[Director] outside[] admin[ReadCases];
        CountWork "Число дел в очередях работы" "Counting the queues of work" Reads Nothing Offline []
            callers[operator] roles[] outside[] admin[];
        AssignCase "Назначение специалиста по делу" "Assigning a case" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        AddComment "Комментарий к делу" "Commenting on a case" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        MarkCommentRead "Чтение комментариев к делу" "Reading comments on a case" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        ListComments "Чтение комментариев к делу" "Reading comments on a case" Reads Person Offline []
            callers[operator auditor admin] roles[Director] outside[] admin[ReadCases];
        ListUnreadComments "Чтение комментариев к делу" "Reading comments on a case" Reads Rows Offline []
            callers[operator] roles[] outside[] admin[];
    }
    "okno.v1.DraftService" {
        PutDraft "Сохранение черновика" "Saving a draft" Never Nothing Offline []
            callers[operator] roles[] outside[] admin[];
        GetDraft "Просмотр черновика" "Viewing a draft" Reads Caseless Offline []
            callers[operator] roles[] outside[] admin[];
        RemoveDraft "Удаление черновика" "Removing a draft" Never Nothing Offline []
            callers[operator] roles[] outside[] admin[];
    }
    "okno.v1.ApplicationService" {
        SubmitApplication "Подача заявления" "Submitting an application" Changed Nothing Offline [Monitored]
            callers[operator portal connector] roles[] outside[OpenCases] admin[];
        CheckAnswers "Проверка заявления" "Checking an application" Reads Nothing Offline []
            callers[operator portal connector] roles[] outside[OpenCases] admin[];
    }
    "okno.v1.RegionService" {
        SearchRegion "Поиск во всех офисах" "Searching all offices" Reads Rows Online []
            callers[operator] roles[] outside[] admin[];
        FindIssuer "Поиск подразделения по коду" "Looking up an issuing office" Reads Nothing Online []
            callers[operator] roles[] outside[] admin[];
        GetRegionCase "Просмотр заявителя из другого офиса" "Viewing another office's applicant" Reads Person Online []
            callers[operator] roles[] outside[] admin[];
        ChooseIssuingOffice "Выбор офиса выдачи" "Choosing the issuing office" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
    }
    "okno.v1.AuthorityService" {
        ListAuthoritySets "Просмотр комплектов ведомством" "An authority viewing its sets" Reads Rows Online []
            callers[operator] roles[Authority] outside[] admin[];
        GetAuthoritySet "Просмотр комплектов ведомством" "An authority viewing its sets" Reads Person Online []
            callers[operator] roles[Authority] outside[] admin[];
        HandleAuthoritySet "Отметка ведомства о комплекте" "An authority's entry about a set" Changed Nothing Online []
            callers[operator] roles[Authority] outside[] admin[];
    }
    "okno.v1.CallCentreService" {
        FindCaseStatus "Поиск дела по звонку" "Finding a case for a caller" Reads Rows Online []
            callers[operator] roles[CallOperator] outside[] admin[];
    }
    "okno.v1.TelephoneService" {
        GetCaseByTelephone "Справка по телефону" "Inquiry by telephone" Reads Person Online []
            callers[telephone] roles[] outside[] admin[];
        ListCallerCases "Справка по телефону" "Inquiry by telephone" Reads Person Online []
            callers[telephone] roles[] outside[] admin[];
    }
    "okno.v1.MigrationService" {
        CheckImportRow "Проверка строки для переноса" "Checking a row of an import" Reads Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        ImportCase "Перенос из прежней системы" "Import from the previous system" Changed Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        ImportBooking "Перенос из прежней системы" "Import from the previous system" Changed Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        TakeBackImport "Отмена переноса" "Taking an import back" Changed Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        ExportCases "Выгрузка открытых дел" "Exporting open cases" Exported Person Online []
            callers[operator auditor admin] roles[Director] outside[] admin[ReadCases];
    }
    "okno.v1.ComplaintService" {
        RecordComplaint "Регистрация жалобы" "Recording a complaint" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        EndComplaint "Решение по жалобе" "Deciding a complaint" Changed Nothing Online []
            callers[operator] roles[Director] outside[] admin[];
        GetComplaint "Просмотр жалоб" "Viewing complaints" Reads Person Online []
            callers[operator auditor admin] roles[Director] outside[] admin[ReadCases];
        ListComplaints "Просмотр жалоб" "Viewing complaints" Reads Rows Online []
            callers[operator auditor admin] roles[Director] outside[] admin[ReadCases];
        GetComplaintCounts "Просмотр числа жалоб" "Viewing counts of complaints" Reads Nothing Online []
            callers[operator connector auditor admin] roles[Director] outside[ReadQueues] admin[ReadCases];
        CorrectComplaint "Исправление жалобы" "Correcting a complaint" Changed Nothing Online []
            callers[operator] roles[Director] outside[] admin[];
        RevokeComplaintDecision "Исправление жалобы" "Correcting a complaint" Changed Nothing Online []
            callers[operator] roles[Director] outside[] admin[];
        AttachComplaintFiles "Приложения к жалобе" "Changing a complaint's attachments" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        RemoveComplaintFile "Приложения к жалобе" "Changing a complaint's attachments" Changed Nothing Online []
            callers[operator] roles[Director] outside[] admin[];
        RecordComplaintAnswerSent "Отправка ответа на жалобу" "Sending the answer to a complaint" Changed Nothing Online []
            callers[operator] roles[Director] outside[] admin[];
        RenderComplaint "Печать по жалобе" "Printing for a complaint" Exported Person Online []
            callers[operator] roles[Director] outside[] admin[];
    }
    "okno.v1.RegisterService" {
        PutRegister "Настройка реестра" "Configuring a register" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        ListRegisters "Просмотр открытых реестров" "Viewing public registers" Reads Nothing Online []
            callers[operator workstation kiosk board connector portal auditor admin web] roles[Director] outside[*] admin[*];
        AddRegisterEntry "Изменение реестра" "Changing a register" Changed Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        CorrectRegisterEntry "Изменение реестра" "Changing a register" Changed Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        StrikeRegisterEntry "Изменение реестра" "Changing a register" Changed Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        GetRegisterEntry "Просмотр реестра" "Viewing a register" Reads Person Online []
            callers[operator connector auditor admin] roles[] outside[ReadRegisters] admin[ReadCases];
        ListRegisterEntries "Просмотр реестра" "Viewing a register" Reads Person Online []
            callers[operator connector auditor admin] roles[] outside[ReadRegisters] admin[ReadCases];
        ListPublicEntries "Просмотр открытых реестров" "Viewing public registers" Reads Nothing Online []
            callers[operator workstation kiosk board connector portal auditor admin web] roles[] outside[*] admin[*];
    }
    "okno.v1.NoticeService" {
        ChooseNotices "Выбор уведомлений заявителю" "Choosing an applicant's notices" Changed Nothing Offline []
            callers[operator portal connector] roles[] outside[ChooseNotices] admin[];
        ListCaseNotices "Просмотр уведомлений заявителю" "Viewing an applicant's notices" Reads Person Offline []
            callers[operator portal connector auditor admin] roles[] outside[ReadCases] admin[ReadCases];
        LoadNoticeRules "Изменение правил уведомлений" "Changing the rules for notices" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        GetNoticeRules "Просмотр правил уведомлений" "Viewing the rules for notices" Reads Nothing Offline []
            callers[operator portal connector auditor admin] roles[] outside[*] admin[*];
    }
    "okno.v1.MarkService" {
        CheckMark "Оценка качества" "Rating a service" Reads Nothing Online []
            callers[kiosk web] roles[] outside[] admin[];
        GiveMark "Оценка качества" "Rating a service" Changed Nothing Online []
            callers[kiosk web] roles[] outside[] admin[];
        BringMark "Оценка качества" "Rating a service" Changed Nothing Online []
            callers[connector] roles[] outside[BringRatings] admin[];
        GetMarkSummary "Просмотр оценок" "Viewing ratings" Reads Nothing Online []
            callers[operator auditor admin] roles[Director] outside[] admin[ReadCases];
        LoadMarkRules "Изменение правил оценки" "Changing the rules for ratings" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        GetMarkRules "Просмотр правил оценки" "Viewing the rules for ratings" Reads Nothing Online []
            callers[operator auditor admin] roles[] outside[] admin[ManageAccess];
    }
}
