//! The reasons of an office's queue: its tickets, windows, bookings and consultations.

use super::{Reason, RefusalClass};

reasons! {
    QUEUE_EMPTY FailedPrecondition
        "В очереди никого нет"
        "No visitor is waiting for this window";
    TICKET_UNKNOWN NotFound
        "Талон не найден"
        "The queue has no such ticket";
    TICKET_STATE FailedPrecondition
        "Талон в другом состоянии"
        "The ticket's state does not allow this; details name the state";
    TICKETS_EXHAUSTED FailedPrecondition
        "Номера талонов этой группы на сегодня закончились"
        "All of today's ticket numbers with this prefix have been issued";
    TICKET_CASES_LIMIT FailedPrecondition
        "По этому талону открыто слишком много дел"
        "The limit of cases opened from this ticket is reached";
    CATEGORY_UNKNOWN FailedPrecondition
        "Такой льготной категории в офисе нет"
        "The office has no such priority category; details list those it has";
    WINDOW_CLOSED FailedPrecondition
        "Окно закрыто"
        "The window is closed";
    WINDOW_ON_BREAK FailedPrecondition
        "В окне перерыв"
        "The window is on a break; details name its end";
    WINDOW_UNATTENDED FailedPrecondition
        "Рабочее место окна не отвечает"
        "The window's workstation does not respond, so visitors cannot be called to it";
    CALLS_TOO_FEW FailedPrecondition
        "Посетителя нужно вызвать ещё раз"
        "The visitor must be called again before being marked as a no-show; details give the number of calls";
    TICKET_LIMIT FailedPrecondition
        "Достигнут предел таких действий с талоном"
        "The limit of such actions on this ticket is reached; details give the limit";
    TICKET_BOUND FailedPrecondition
        "Талон закреплён за другим окном"
        "The ticket is bound to another window; details name it";
    DEVICE_TICKETS_LIMIT FailedPrecondition
        "Это устройство выдало слишком много талонов, по которым никто не пришёл. Талон выдаст сотрудник"
        "The kiosk, workstation or connector has as many unserved tickets of this prefix as numbers remain today; staff can still issue them";
    KIOSK_REPEATS FailedPrecondition
        "Талон уже выдан"
        "The kiosk repeated the request for a ticket that was just issued; details give the ticket";
    OFFICE_CLOSED FailedPrecondition
        "Офис в это время закрыт"
        "The office is closed at this time";
    BOOKING_OFF FailedPrecondition
        "Предварительная запись в офисе не ведётся"
        "The office does not accept bookings";
    BOOKING_UNKNOWN NotFound
        "Запись на приём не найдена"
        "The queue has no such booking";
    BOOKING_STATE FailedPrecondition
        "Запись на приём в другом состоянии"
        "The booking's state does not allow this; details name the state";
    BOOKING_EARLY FailedPrecondition
        "Отметиться по записи ещё рано"
        "It is too early to check in; details give the earliest time";
    BOOKING_LATE FailedPrecondition
        "Время записи прошло"
        "The visitor is too late for the slot, or it is too late to cancel";
    BOOKINGS_LIMIT FailedPrecondition
        "Достигнут предел записей на приём"
        "The queue has reached its limit of bookings; details give the limit";
    BOOKING_QUOTA FailedPrecondition
        "Записаться сейчас нельзя: достигнут предел"
        "A bound on booking from the public pages was reached; details name it";
    PHONE_CODE_VOID FailedPrecondition
        "Код больше не действует: запросите новый"
        "The telephone number has no valid confirmation code";
    PHONE_CODE_WRONG FailedPrecondition
        "Код не подходит: проверьте его по сообщению"
        "The confirmation code is wrong; details give the guesses that are left";
    AGREEMENT_BROKEN FailedPrecondition
        "Соглашение или договор этого не допускает"
        "The agreement with the authority, or the engaged organisation's contract, does not permit this; details name it";
    SLOT_PAST FailedPrecondition
        "Это время уже прошло"
        "The slot is in the past";
    SLOT_TAKEN FailedPrecondition
        "Это время уже занято"
        "The slot is already booked";
    SLOT_UNKNOWN FailedPrecondition
        "На это время записаться нельзя"
        "The service has no slot at this moment; details name the step in minutes";
    SLOT_TOO_FAR FailedPrecondition
        "На этот день запись ещё не открыта"
        "The slot is beyond the booking horizon; details give the horizon in days";
    OUTSIDE_EVENT_AHEAD InvalidArgument
        "Время события больше чем на 5 минут впереди часов кластера: проверьте часы и часовой пояс"
        "The event is over 5 minutes ahead of the cluster's clock: check the clock and the time zone";
    OUTSIDE_EVENT_OLD InvalidArgument
        "Событие произошло больше трёх дней назад и уже не учитывается"
        "The event happened over three days ago, and no longer counts";
    OUTSIDE_LIMIT FailedPrecondition
        "Достигнут предел сообщений внешней очереди за день"
        "The daily limit of events from external queues is reached; details give the limit";
    CONSULTATIONS_LIMIT FailedPrecondition
        "Достигнут предел консультаций за день"
        "The office's daily limit of consultations is reached; details give the limit";
}
