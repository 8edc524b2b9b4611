//! The cases that the story's office has open when the demo starts: one in each situation that needs somebody's work.

use super::plans::{
    ABROAD, ACCOUNT, Act, BANKRUPTCY, Demand, EXTRACT, INN, LICENCE, PASSPORT, Plan, RECORD, RIGHTS,
};
use Act::*;

/// A reception without a mishap, and the same with the set's departure.
const ACCEPTED: &[Act] = &[TakeDocuments, Pay, Accept];
const SENT: &[Act] = &[TakeDocuments, Pay, Accept, Wait, Send];
/// A result that is ready in the first days of the past, and lies there until today.
#[rustfmt::skip]
const UNCOLLECTED: &[Act] = &[
    TakeDocuments, Pay, Accept, Wait, Send, Wait, Result, Prepare,
    Wait, Wait, Wait, Wait, Wait, Wait, Wait, Wait, Wait, Wait, Wait, Wait, Wait, Wait, Wait, Wait, Wait,
];

/// The applicant, the service, and the plan in two parts. The last act happens today.
type Example = (&'static str, Demand, &'static [Act], &'static [Act]);

#[rustfmt::skip]
const AT_THE_DESK: [Example; 33] = [
    ("Черновикова Дарья Примеровна", ABROAD, &[], &[TakeDocuments]),
    ("Путаницын Олег Примерович", INN, &[], &[TakeDocuments, ReplaceApplicant]),
    ("Бездатова Нина Вымысловна", ABROAD, &[ClearBirthDate], ACCEPTED),
    ("Поправкин Лев Образцович", LICENCE, ACCEPTED, &[CorrectPassport]),
    ("Должников Пётр Вымыслович", BANKRUPTCY, ACCEPTED, &[]),
    ("Логинова Вера Образцовна", ACCOUNT, ACCEPTED, &[]),
    ("Ошибкин Глеб Примерович", LICENCE, ACCEPTED, &[Annul]),
    ("Макетов Роман Примерович", INN, ACCEPTED, &[]),
    ("Выдумкин Игорь Примерович", PASSPORT, &[], &[TakeSomeDocuments, Pay, Accept, Wait]),
    ("Сказкина Елена Вымысловна", LICENCE, &[], &[TakeDocuments, Accept, Wait]),
    ("Двойников Аркадий Примерович", PASSPORT, &[], &[TakeDocuments, PayWithUsedReceipt, Accept]),
    ("Шаблонова Ирина Примеровна", RECORD, ACCEPTED, &[Request, Wait]),
    ("Попуткин Семён Примерович", RIGHTS, ACCEPTED, &[Wait, AwaitCourier]),
    ("Посылкина Раиса Вымысловна", EXTRACT, ACCEPTED, &[AwaitCourier]),
    ("Небылицын Степан Вымыслович", PASSPORT, SENT, &[Wait]),
    ("Опечаткина Инна Примеровна", ABROAD, SENT, &[Wait, Confirm, ReturnForCorrection]),
    ("Эскизова Полина Примеровна", RIGHTS, SENT, &[Wait, Suspend, Wait]),
    ("Согласнова Ева Образцовна", RIGHTS, SENT, &[Wait, Suspend, Wait, BringFurtherPaper]),
    ("Цепочкин Яков Вымыслович", RIGHTS, ACCEPTED, &[OrderExtract, Wait, Send, Wait, Wait, Refusal, Prepare]),
    ("Заречная Майя Примеровна", INN, SENT, &[ChooseOtherCentre, Wait, Wait, Result]),
    ("Опоздалов Ян Примерович", INN, SENT, &[Wait, CorrectPassport]),
    ("Ответова Нелли Вымысловна", RIGHTS, ACCEPTED, &[AskApplicant, Wait, BringFurtherPaper]),
    ("Потеряева Зинаида Образцовна", INN, SENT, &[Wait, Wait, Result, Prepare, LoseResult]),
    ("Досылкин Матвей Вымыслович", RIGHTS, SENT, &[Wait, BringFurtherPaper]),
    ("Пробников Денис Примерович", ABROAD, SENT, &[Wait, Confirm, Wait, Wait, Result]),
    ("Отказнов Илья Примерович", INN, SENT, &[Wait, Wait, Refusal]),
    ("Придумов Артём Примерович", PASSPORT, SENT, &[Wait, Confirm, Wait, Result, Prepare, Wait]),
    ("Понарошкин Юрий Вымыслович", LICENCE, SENT, &[Wait, Confirm, Wait, Refusal, Prepare]),
    ("Условнова Софья Вымысловна", RECORD, SENT, &[AskForLostNotices, Wait, Confirm, Wait, Result, Prepare, Wait]),
    ("Передумкина Алла Примеровна", RIGHTS, ACCEPTED, &[Wait, Withdraw]),
    ("Фантазёров Павел Примерович", INN, SENT, &[Wait, Wait, Result, Prepare, Wait, Collect]),
    ("Залежалов Марк Образцович", EXTRACT, UNCOLLECTED, &[]),
    ("Забывалкин Фёдор Вымыслович", EXTRACT, UNCOLLECTED, &[MarkUnclaimed]),
];

/// Returns the plans of the visitors who must come when so many rounds are left.
pub fn visitors(rounds_left: usize) -> impl Iterator<Item = Plan> {
    let plans = AT_THE_DESK.into_iter().map(|(name, demand, start, rest)| Plan {
        demand,
        name: Some(name),
        acts: [start, rest].concat(),
    });
    plans.filter(move |plan| plan.acts.iter().filter(|act| **act == Wait).count() == rounds_left)
}

/// Returns the plan of today's order from the portal, which stays in the inbox.
pub fn order() -> Plan {
    Plan {
        demand: LICENCE, name: Some("Наброскова Галина Примеровна"), acts: Vec::new()
    }
}
