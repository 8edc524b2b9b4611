//! The actions that a grant can allow, with their names and descriptions.

use super::Grantee::{self, Admin, Connector, Portal};
use serde::{Deserialize, Serialize};

macro_rules! actions {
    ($($action:ident $name:literal [$($kind:ident)+] $ru:literal $en:literal;)+) => {
        /// Something that a grant can allow. The order of the variants is part of the stored form.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum Action {
            $(#[doc = $en] $action,)+
        }

        impl Action {
            pub const ALL: &'static [Self] = &[$(Self::$action,)+];

            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$action => $name,)+
                }
            }

            /// Returns the kinds of certificate whose grants may contain the action.
            pub const fn kinds(self) -> &'static [Grantee] {
                match self {
                    $(Self::$action => &[$($kind,)+],)+
                }
            }

            /// Returns the description in Russian and in English.
            pub const fn description(self) -> (&'static str, &'static str) {
                match self {
                    $(Self::$action => ($ru, $en),)+
                }
            }
        }
    };
}

actions! {
    ReadCases "read-cases" [Admin Connector Portal]
        "Читать дела и другие персональные данные" "Read cases and other personal data";
    OpenCases "open-cases" [Connector Portal]
        "Заводить дела и заполнять их заявления" "Open cases and fill in their applications";
    AddDocuments "add-documents" [Connector Portal]
        "Добавлять документы и их файлы" "Add documents and their files";
    ChooseNotices "choose-notices" [Connector Portal]
        "Задавать адреса для уведомлений" "Set the addresses for notices";
    Withdraw "withdraw" [Portal]
        "Отзывать заявления" "Withdraw applications";
    Book "book" [Connector Portal]
        "Записывать на приём" "Book visits";
    AnswerRequests "answer-requests" [Connector]
        "Вносить ответы на межведомственные запросы" "Enter answers to interagency requests";
    Suspend "suspend" [Connector]
        "Приостанавливать дела" "Suspend cases";
    Resume "resume" [Connector]
        "Возобновлять дела" "Resume cases";
    ReturnForCorrection "return-for-correction" [Connector]
        "Возвращать дела на доработку" "Return cases for correction";
    EnterResult "enter-result" [Connector]
        "Вносить результат" "Enter results";
    EnterRefusal "enter-refusal" [Connector]
        "Вносить отказ" "Enter refusals";
    ServeChannels "serve-channels" [Connector]
        "Обслуживать каналы, в которых он назван" "Serve the channels that name it";
    AnswerEnquiries "answer-enquiries" [Connector]
        "Отвечать на запросы из СМЭВ по номеру дела" "Answer state systems' enquiries by case number";
    ReadQueues "read-queues" [Connector]
        "Читать очереди и счётчики жалоб" "Read queues and counts of complaints";
    ReportQueues "report-queues" [Connector]
        "Передавать события внешней очереди" "Report the events of an external queue system";
    ReadRegisters "read-registers" [Connector]
        "Читать реестры" "Read registers";
    BringRatings "bring-ratings" [Connector]
        "Передавать оценки качества" "Submit quality ratings";
    RunCluster "run-cluster" [Admin]
        "Управлять кластером" "Run the cluster";
    Configure "configure" [Admin]
        "Менять каталог, бланки и расписания" "Change the catalogue, forms and timetables";
    TakeBackups "take-backups" [Admin]
        "Делать резервные копии, а в них есть все данные" "Take backups, which hold all data";
    ManageAccess "manage-access" [Admin]
        "Управлять людьми, каналами и правами, то есть получить любое право"
        "Manage people, channels and grants, and thereby obtain any right";
    ReadResults "read-results" [Connector Portal]
        "Скачивать готовые результаты и их подписи" "Download finished results and their signatures";
    ReportPayments "report-payments" [Connector Portal]
        "Сообщать об оплате, которую затем проверит специалист" "Report payments, which an officer then checks";
    ExceedSize "exceed-size" [Connector Portal]
        "Добавлять в дело больше предельного размера, как в версии 0.1" "Add to a case beyond its size limit, as in version 0.1";
    ReadScans "read-scans" [Connector Portal]
        "Скачивать сканы документов, которые добавили другие" "Download the scans of documents that others have added";
    ConfirmDelivery "confirm-delivery" [Connector Portal]
        "Подтверждать, что заявитель получил результат" "Confirm that the applicant has got the result";
}

impl Action {
    /// Returns true if only a stored grant can allow the action, so that an upgrade gives it to nobody.
    pub const fn is_explicit(self) -> bool {
        matches!(
            self,
            Self::ReadResults
                | Self::ReportPayments
                | Self::ExceedSize
                | Self::ReadScans
                | Self::ConfirmDelivery
        )
    }

    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|action| action.name() == name)
    }
}
