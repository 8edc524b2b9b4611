//! Decides whether money that was paid for one service counts for another.

/// Where a fee's money goes.
#[derive(Debug, Clone, Copy)]
pub struct Destination<'a> {
    /// The code of the service's authority.
    pub authority: &'a str,
    /// The payee's ИНН and КБК, if the fee has bank details.
    pub inn_and_kbk: Option<(&'a str, &'a str)>,
}

impl Destination<'_> {
    /// Compares the bank details if both fees have them, and otherwise the authorities.
    pub fn is_same(self, other: Self) -> bool {
        match self.inn_and_kbk.zip(other.inn_and_kbk) {
            Some((own, theirs)) => own == theirs,
            None => self.authority == other.authority,
        }
    }
}
