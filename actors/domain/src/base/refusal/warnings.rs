//! The reasons that only warn: a command that gets one has succeeded.

use super::{Reason, RefusalClass};

reasons! {
    FIELD_DOUBTFUL InvalidArgument
        "Значение похоже на опечатку"
        "A name or a telephone number looks mistyped, and is stored as it was given. This is only a warning";
    DOCUMENT_EXPIRED FailedPrecondition
        "Срок паспорта или полномочий истёк"
        "A passport, or a representative's authority, has expired. This is only a warning";
    MINOR_UNREPRESENTED FailedPrecondition
        "Несовершеннолетний обращается без законного представителя"
        "An applicant is under 18 and has no representative. This is only a warning";
    ROUTE_BYPASSED FailedPrecondition
        "Решение по этой услуге принимает центр, передавать дело в ведомство не нужно"
        "The case was sent to an authority although the centre decides it. This is only a warning";
    TASK_SKIPPED FailedPrecondition
        "Шаг сделан, хотя перед ним оставалась невыполненная задача"
        "The step was taken although the case had an earlier open task, whose name follows. This is only a warning";
    FEE_UNPAID FailedPrecondition
        "Оплата не подтверждена"
        "The case was accepted without a recorded payment of its fee. This is only a warning";
    COPIES_ISSUED_TOGETHER FailedPrecondition
        "Экземпляры нескольких участников выданы одному получателю" "One recipient got several parties' copies. This is only a warning";
    FIELDS_KEPT FailedPrecondition
        "Не указанные в исправлении сведения сохранены" "Fields that the correction omitted were kept. This is only a warning";
    PARTY_REPLACED FailedPrecondition
        "Прежний участник выбыл: его уведомления прекращены" "A person has left the case, and gets no more notices. This is only a warning";
    DETAILS_INHERITED FailedPrecondition
        "У нового участника остались сведения прежнего" "A new party has details of the person whom it replaced. This is only a warning";
    EXEMPTION_REMOVED FailedPrecondition
        "Плательщик сменился, льгота снята" "The payer has changed, so the exemption was removed. This is only a warning";
    COMPLEX_UNCORRECTED FailedPrecondition
        "В другом деле комплексного запроса остались прежние сведения" "Another case of the complex request keeps the earlier details. This is only a warning";
    PAYER_CHANGED FailedPrecondition
        "Плательщик сменился, а в деле записан прежний платёж" "The payer has changed, and the case keeps the earlier payment. This is only a warning";
    REQUEST_UNCHECKED FailedPrecondition
        "Запрос, который требует услуга, не выполнен: его модуль не установлен"
        "The service requires a request whose module is not installed. This is only a warning";
    RESULT_UNNAMED FailedPrecondition
        "В деле есть файл результата, который не относится к решению и не выдаётся"
        "The case has a result file that its decision does not name, and that is withheld. This is only a warning";
    EDITION_ASSUMED FailedPrecondition
        "Редакция услуги на день приёма неизвестна, взята самая ранняя подходящая"
        "The service's edition on the day of acceptance is unknown, so the earliest that fits applies. This is only a warning";
    ANSWERS_UNCORRECTED FailedPrecondition
        "Исправленные сведения не попали в ответы заявления: проверьте их"
        "The corrected details could not be put into the application's answers. This is only a warning";
    PAYMENT_REUSED FailedPrecondition
        "Этот платёж уже записан в другом деле" "Another case has the same payment. This is only a warning";
}
