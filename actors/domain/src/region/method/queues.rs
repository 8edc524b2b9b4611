//! The methods of queues, bookings and the public pages.

methods! {
    "okno.v1.QueueService" {
        TakeTicket "Выдача талона" "Issuing a ticket" Never Nothing Offline [Monitored]
            callers[operator workstation kiosk] roles[] outside[] admin[];
        CallNext "Вызов посетителя" "Calling a visitor" Never Nothing Offline [Monitored]
            callers[operator workstation] roles[] outside[] admin[];
        BeginService "Начало обслуживания" "Beginning a service" Never Nothing Offline [Monitored]
            callers[operator workstation] roles[] outside[] admin[];
        FinishService "Конец обслуживания" "Finishing a service" Never Nothing Offline [Monitored]
            callers[operator workstation] roles[] outside[] admin[];
        ListTickets "Просмотр очереди" "Viewing a queue" Reads Nothing Offline []
            callers[operator workstation kiosk board connector auditor admin] roles[] outside[ReadQueues] admin[ReadCases];
        CallNumber "Вызов посетителя" "Calling a visitor" Never Nothing Offline []
            callers[operator workstation] roles[] outside[] admin[];
        CallAgain "Вызов посетителя" "Calling a visitor" Never Nothing Offline []
            callers[operator workstation] roles[] outside[] admin[];
        PutOffTicket "Изменение талона" "Changing a ticket" Never Nothing Offline []
            callers[operator workstation] roles[] outside[] admin[];
        RedirectTicket "Изменение талона" "Changing a ticket" Never Nothing Offline []
            callers[operator workstation] roles[] outside[] admin[];
        BindTicket "Изменение талона" "Changing a ticket" Never Nothing Offline []
            callers[operator workstation] roles[] outside[] admin[];
        ReturnTicket "Изменение талона" "Changing a ticket" Never Nothing Offline []
            callers[operator workstation] roles[] outside[] admin[];
        LeaveQueue "Изменение талона" "Changing a ticket" Never Nothing Offline []
            callers[operator workstation] roles[] outside[] admin[];
        SetTicketNote "Изменение талона" "Changing a ticket" Never Nothing Offline []
            callers[operator workstation] roles[] outside[] admin[];
        RecordConsultation "Запись о консультации" "Recording a consultation" Never Nothing Offline []
            callers[operator workstation] roles[] outside[] admin[];
        // A consultation's note is also free text.
        ListConsultations "Просмотр записи или консультаций" "Viewing bookings or consultations" Reads Caseless Offline []
            callers[operator auditor admin] roles[] outside[] admin[ReadCases];
        OpenWindow "Открытие окна" "Opening a window" Never Nothing Offline []
            callers[operator workstation] roles[] outside[] admin[];
        CloseWindow "Закрытие окна" "Closing a window" Never Nothing Offline []
            callers[operator workstation] roles[] outside[] admin[];
        StartBreak "Перерыв" "Starting a break" Never Nothing Offline []
            callers[operator workstation] roles[] outside[] admin[];
        ListDesks "Просмотр окон" "Viewing windows" Reads Nothing Offline []
            callers[operator workstation board connector auditor admin] roles[] outside[ReadQueues] admin[ReadCases];
        CloseDay "Закрытие дня" "Closing the day" Never Nothing Offline []
            callers[operator] roles[] outside[] admin[];
        BookSlot "Запись на приём" "Booking a visit" Never Nothing Offline []
            callers[operator workstation kiosk connector portal] roles[CallOperator] outside[Book] admin[];
        CancelBooking "Отмена записи" "Cancelling a booking" Never Nothing Offline []
            callers[operator workstation kiosk connector portal] roles[CallOperator] outside[Book] admin[];
        CheckIn "Отметка о приходе по записи" "Checking in" Never Nothing Offline []
            callers[operator workstation kiosk connector portal] roles[] outside[Book] admin[];
        // A booking's reference is free text, which may contain personal data.
        ListBookings "Просмотр записи или консультаций" "Viewing bookings or consultations" Reads Caseless Offline []
            callers[operator connector portal auditor admin] roles[] outside[Book ReadQueues] admin[ReadCases];
        ListSlots "Просмотр свободного времени" "Viewing free slots" Reads Nothing Offline []
            callers[operator workstation kiosk board connector portal auditor admin] roles[CallOperator] outside[*] admin[*];
        GetWaits "Просмотр очереди" "Viewing a queue" Reads Nothing Offline []
            callers[operator workstation kiosk board auditor admin] roles[] outside[] admin[ReadCases];
        GetQueueStatistics "Просмотр статистики очереди" "Viewing a queue's statistics" Reads Nothing Offline []
            callers[operator connector auditor admin] roles[] outside[ReadQueues] admin[ReadCases];
        WatchBoard "Просмотр очереди" "Viewing a queue" Reads Nothing Offline [Stream]
            callers[operator workstation kiosk board connector auditor admin] roles[] outside[ReadQueues] admin[ReadCases];
        TellOutsideEvent "Событие внешней очереди" "An external queue's event" Never Nothing Online []
            callers[connector] roles[] outside[ReportQueues] admin[];
        // A portal receives only its own bookings.
        WatchQueue "Просмотр очереди" "Viewing a queue" Reads Nothing Offline [Stream]
            callers[operator connector portal auditor admin] roles[] outside[Book ReadQueues] admin[ReadCases];
    }
    "okno.v1.WorkstationService" {
        Attach "Подключение рабочего места" "Attaching a workstation" Never Nothing Offline [Duplex]
            callers[operator workstation] roles[] outside[] admin[];
    }
    "okno.v1.ApplicantService" {
        // An applicant authorizes these calls with a receipt. The web server makes them under its own identity,
        // as it does for sign-in.
        GetProgress "Проверка хода дела по коду расписки" "Checking a case by its receipt code" Reads Person Online []
            callers[web] roles[] outside[] admin[];
        ListVisitSlots "Просмотр свободного времени" "Viewing free slots" Reads Nothing Online []
            callers[web] roles[] outside[] admin[];
        BookVisit "Запись на приём" "Booking a visit" Changed Nothing Online []
            callers[web] roles[] outside[] admin[];
        CancelVisit "Отмена записи" "Cancelling a booking" Changed Nothing Online []
            callers[web] roles[] outside[] admin[];
        SendResultCode "Отправка кода для получения результата" "Sending a code for a result" Changed Nothing Online []
            callers[web] roles[] outside[] admin[];
        DownloadResult "Получение результата в электронной форме" "Downloading a result" Changed Person Online []
            callers[web] roles[] outside[] admin[];
    }
    "okno.v1.AppointmentService" {
        // Anybody may make these calls through the public pages. A secret link stands for a booking or a ticket.
        ListAppointmentOffices "Просмотр офисов" "Viewing offices" Reads Nothing Online []
            callers[web] roles[] outside[] admin[];
        ListAppointmentTimes "Просмотр свободного времени" "Viewing free slots" Reads Nothing Online []
            callers[web] roles[] outside[] admin[];
        SendAppointmentCode "Отправка кода для записи" "Sending a code for a booking" Changed Nothing Online []
            callers[web] roles[] outside[] admin[];
        BookAppointment "Запись на сайте" "Booking on the site" Changed Nothing Online []
            callers[web] roles[] outside[] admin[];
        GetAppointment "Просмотр своей записи" "Viewing one's booking" Reads Nothing Online []
            callers[web] roles[] outside[] admin[];
        MoveAppointment "Запись на сайте" "Booking on the site" Changed Nothing Online []
            callers[web] roles[] outside[] admin[];
        CancelAppointment "Запись на сайте" "Booking on the site" Changed Nothing Online []
            callers[web] roles[] outside[] admin[];
        GetPlace "Просмотр места в очереди" "Viewing a place in the queue" Reads Nothing Online []
            callers[web] roles[] outside[] admin[];
    }
    "okno.v1.PublicationService" {
        GetPublication "Просмотр открытых сведений" "Viewing public information" Reads Nothing Online []
            callers[portal auditor admin web telephone] roles[] outside[*] admin[*];
    }
}
