//! The methods of files, printed forms, signatures and the transfer of paper.

methods! {
    "okno.v1.FileService" {
        // The node itself commits a file, once the bytes are stored on a quorum.
        UploadPiece "Загрузка файла" "Uploading a file" Never Nothing Offline []
            callers[operator portal connector admin office] roles[Authority] outside[AddDocuments ServeChannels] admin[Configure];
        FinishUpload "Добавление документа" "Adding a document" Changed Nothing Offline []
            callers[operator portal connector admin office] roles[Authority] outside[AddDocuments ServeChannels] admin[Configure];
        // Official blanks are files too. The handlers refuse other files without `ReadCases`.
        GetFile "Просмотр свойств файла" "Viewing a file's properties" Reads Nothing PendingFile []
            callers[operator portal connector auditor admin] roles[Director Authority] outside[AddDocuments ServeChannels ReadResults ReadScans] admin[ReadCases Configure];
        GetFileContent "Скачивание файла" "Downloading a file" Exported Person PendingFile [Stream]
            callers[operator portal connector auditor admin] roles[Director Authority] outside[AddDocuments ServeChannels ReadResults ReadScans] admin[ReadCases Configure];
        GetFilesStatus "Просмотр состояния файлов" "Viewing the state of files" Reads Nothing Online [Always]
            callers[auditor admin] roles[] outside[] admin[RunCluster];
    }
    "okno.v1.PictureService" {
        GetPicture "Просмотр скана" "Viewing a scan" Reads Person PendingFile []
            callers[operator portal connector auditor admin] roles[Director] outside[AddDocuments ServeChannels ReadResults ReadScans] admin[ReadCases];
    }
    "okno.v1.ScanService" {
        AddScan "Добавление документа" "Adding a document" Changed Nothing Offline [NeedsFiles]
            callers[operator portal connector] roles[] outside[AddDocuments] admin[];
        ArrangeScan "Изменение скана" "Changing a scan" Changed Nothing Offline []
            callers[operator portal connector] roles[] outside[AddDocuments] admin[];
        ComposeScan "Изменение скана" "Changing a scan" Changed Nothing Offline [NeedsFiles]
            callers[operator portal connector] roles[] outside[AddDocuments] admin[];
        AttachSignature "Добавление подписи" "Attaching a signature" Changed Nothing Offline [NeedsFiles]
            callers[operator portal connector] roles[] outside[AddDocuments] admin[];
        CertifyScan "Заверение скана" "Certifying a scan" Changed Nothing Online [NeedsFiles]
            callers[operator portal connector] roles[] outside[AddDocuments] admin[];
        ListScans "Просмотр списка документов" "Listing documents" Reads Person Offline []
            callers[operator portal connector auditor admin] roles[Director] outside[ReadCases] admin[ReadCases];
    }
    "okno.v1.SignatureService" {
        ListSignatures "Просмотр подписей" "Viewing signatures" Reads Person Offline []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
        GetStatement "Просмотр подписей" "Viewing signatures" Reads Person Online []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
        SignStatement "Подписание решения" "Signing a decision" Changed Person Online [NeedsFiles]
            callers[operator] roles[] outside[] admin[];
        AskSigned "Запрос в ведомство" "Request to an authority" Changed Person Online [NeedsFiles AsksAuthority]
            callers[operator] roles[] outside[] admin[];
        CheckSignature "Просмотр подписей" "Viewing signatures" Reads Person Online []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
        ReadSigned "Проверка подписи заявителя" "Verifying an applicant's signature" Reads Caseless Online [NeedsFiles]
            callers[operator] roles[] outside[] admin[];
        PutSignatory "Привязка подписи к сотруднику" "Linking a signature to an employee" RightsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[ManageAccess];
        GetSignatory "Просмотр подписи сотрудника" "Viewing an employee's signature" Reads Caseless Online []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
    }
    "okno.v1.FormService" {
        ListForms "Просмотр печатных форм" "Viewing printed forms" Reads Nothing Online []
            callers[operator auditor admin] roles[] outside[] admin[Configure];
        GetForm "Просмотр печатных форм" "Viewing printed forms" Reads Nothing Online []
            callers[operator auditor admin] roles[] outside[] admin[Configure];
        PreviewForm "Просмотр печатных форм" "Viewing printed forms" Reads Nothing Online []
            callers[operator admin] roles[] outside[] admin[Configure];
        PutForm "Изменение печатной формы" "Changing a printed form" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[Configure];
        ResetForm "Изменение печатной формы" "Changing a printed form" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[Configure];
        PrintCaseForm "Печать документа" "Printing a document" Exported Person Offline []
            callers[operator] roles[] outside[] admin[];
        PreviewApplication "Просмотр печатных форм" "Viewing printed forms" Reads Nothing Online []
            callers[operator admin] roles[] outside[] admin[Configure];
        ListPrints "Просмотр списка документов" "Listing documents" Reads Person Offline []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
        GetSheet "Печать документа" "Printing a document" Exported Person PendingFile []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
        AttachSignedSheet "Добавление документа" "Adding a document" Changed Nothing Offline [NeedsFiles]
            callers[operator] roles[] outside[] admin[];
        RenderTicket "Печать талона" "Printing a ticket" Reads Nothing Offline []
            callers[operator workstation kiosk] roles[] outside[] admin[];
        RenderConsultation "Печать памятки" "Printing a consultation" Reads Nothing Offline []
            callers[operator] roles[] outside[] admin[];
    }
    "okno.v1.BlankService" {
        InspectBlank "Просмотр бланка" "Viewing a blank" Reads Nothing Online []
            callers[operator admin] roles[] outside[] admin[Configure];
        PutBlank "Изменение бланка" "Changing a blank" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[Configure];
        RemoveBlank "Удаление бланка" "Removing a blank" SettingsChanged Nothing Online []
            callers[operator admin] roles[] outside[] admin[Configure];
        GetBlank "Просмотр бланка" "Viewing a blank" Reads Nothing Online []
            callers[operator admin] roles[] outside[] admin[Configure];
        PreviewBlank "Просмотр бланка" "Viewing a blank" Reads Nothing Online []
            callers[operator admin] roles[] outside[] admin[Configure];
        GetBlankContent "Просмотр бланка" "Viewing a blank" Reads Nothing Online []
            callers[office] roles[] outside[] admin[];
    }
    "okno.v1.HandoverService" {
        ListReadyCases "Список дел" "Listing cases" Reads Rows Offline []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
        OpenTransfer "Создание реестра передачи" "Opening a transfer" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        AddToTransfer "Изменение реестра передачи" "Changing a transfer" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        RemoveFromTransfer "Изменение реестра передачи" "Changing a transfer" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        PrintTransfer "Печать документа" "Printing a document" Exported Rows Online [OwnCheck]
            callers[operator] roles[] outside[] admin[];
        HandOverTransfer "Передача дел по реестру" "Handing over a transfer" Changed Nothing Online []
            callers[operator] roles[Courier] outside[] admin[];
        AttachTransferScan "Изменение реестра передачи" "Changing a transfer" Changed Nothing Online [NeedsFiles]
            callers[operator] roles[] outside[] admin[];
        CheckOffCase "Отметка о деле в реестре передачи" "Checking off a transferred case" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        CancelTransfer "Отмена реестра передачи" "Cancelling a transfer" Changed Nothing Online []
            callers[operator] roles[] outside[] admin[];
        GetTransfer "Просмотр реестра передачи" "Viewing a transfer" Reads Rows Online []
            callers[operator auditor admin] roles[Courier] outside[] admin[ReadCases];
        ListTransfers "Список реестров передачи" "Listing transfers" Reads Nothing Online []
            callers[operator auditor admin] roles[Courier] outside[] admin[ReadCases];
        GetDocumentSet "Просмотр списка документов" "Listing documents" Reads Person Offline []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
        SendDocumentSet "Отправка комплекта в ведомство" "Sending a set to an authority" Changed Nothing Offline []
            callers[operator] roles[] outside[] admin[];
        ListInbox "Список дел" "Listing cases" Reads Rows Offline []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
        ReviewApplication "Проверка входящего заявления" "Reviewing an incoming application" Changed Nothing Offline []
            callers[operator] roles[] outside[] admin[];
    }
}
