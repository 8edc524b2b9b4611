//! Handlers of `okno.v1.HandoverService`, which passes cases between an office and the authorities. It covers
//! transfer registers (lists of cases that a courier carries), document sets, and the inbox of applications
//! to review.

pub(crate) mod convert;
pub(crate) mod registers;
pub(crate) mod sets;
pub(crate) mod sheet;

use crate::rpc::Routes;

/// Registers the handlers of `okno.v1.HandoverService`.
pub fn routes(routes: &mut Routes) {
    routes
        .offline()
        .unary(sets::ready)
        .unary(sets::get)
        .write(sets::send)
        .unary(sets::inbox)
        .write(sets::review);
    routes
        .online()
        .unary(registers::open)
        .write(registers::add)
        .write(registers::remove)
        .write(registers::print)
        .write(registers::hand_over)
        .write(registers::attach)
        .write(registers::check_off)
        .write(registers::cancel)
        .unary(registers::get)
        .unary(registers::list);
}
