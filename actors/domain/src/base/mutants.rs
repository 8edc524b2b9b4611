//! Mutants: bugs injected into the domain's rules to show that the simulator detects them. `okno-storage`
//! names and selects mutants. The domain does not import that crate, so the runtime passes the selection on.
//!
//! Mutants are compiled only with the feature `mutants`, which no shipped binary has. Without it, [`is_active`] is
//! `false` at compile time.

/// A bug that can be injected into the domain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum Fault {
    /// A connector's verdict is accepted regardless of its token (`channel::work`).
    AcceptOldToken = 1,
    /// No timer is set for a deferred ticket (`queue::tickets`).
    LoseDeferredTimer,
    /// Priority tickets are always called first, however long others have waited (`queue::tickets`).
    CallUnbounded,
    /// A lease expiry is accepted regardless of which leader's clock reported it (`channel::work`).
    HeedFormerClock,
    /// Journal entries that were already synced are forwarded again (`office_sync::sync`).
    IgnoreCursor,
    /// The hall returns to the cluster before all entities have answered (`office_sync::sync`).
    ReuniteUnsettled,
    /// An abandoned office server is treated as admitted (`office_sync::servers`).
    HeedGivenUp,
    /// An erased case replays an offline action as if it had never existed (`case::erase`).
    ReviveErased,
    /// A correction matches the parties by position alone (`privacy::identity`).
    MatchByPosition,
    /// Former parties are not indexed (`case::identity`).
    ForgetFormerParties,
    /// The texts of steps are neither exported nor counted (`case::copies`).
    OmitStepTexts,
    /// A transfer register ignores the holds of its cases (`transfer::decide`).
    IgnoreHolds,
    /// The gate lets a blocked case's disclosures through (`case::gate`).
    DiscloseBlocked,
    /// Register entries do not follow corrections (`case::feed`).
    KeepStaleEntries,
    /// A revocation leaves its step's request as it is (`case::revoke`).
    KeepRevokedRequest,
    /// An imported deadline gets the days for delivery again (`case::deadlines`).
    DeliverTwice,
    /// Replay does not compare what an offline act relied on (`case::precondition`).
    TrustStaleActs,
    /// A predecessor's suspension does not move the waiting case (`case::complex`).
    IgnoreSuspension,
    /// A slot that follows the windows always has room (`queue::bookings`).
    Overbook,
    /// A case panics when its block ends (`case::gate`).
    PanicOnUnblock,
    /// The files of a revoked decision stay the result (`case::release`).
    ReleaseSuperseded,
    /// An application for a refund debits nothing (`case::ledger::money`).
    RefundTwice,
    /// A case that closes forgets who holds its papers (`case::ledger::custody`).
    ForgetPapers,
    /// A disputed payment counts as paid (`case::ledger::claims`).
    CountDisputed,
    /// A result that is ready for issue cannot be returned, although its view offers that (`case::ledger::moves`).
    RefuseOfferedReturn,
    /// The reminder to pass a case on goes to its officer, even if another office has the paper (`case::procedures`).
    RemindFormerOffice,
    /// The reports keep the facts of an annulled case (`okno_reports::extract`).
    CountAnnulled,
    /// A draft takes its shares before the annulled case has given them (`case::ledger::plans`).
    TakeBeforeGiving,
    /// An order that its portal never confirms stays ready for issue (`case::paper::delivery`).
    KeepUnconfirmed,
    /// A required request whose module is missing gives no warning (`case::requests::required`).
    PassUnchecked,
}

#[cfg(feature = "mutants")]
mod chosen {
    use super::Fault;
    use std::sync::atomic::{AtomicU8, Ordering};

    static CHOSEN: AtomicU8 = AtomicU8::new(0);

    thread_local! {
    /// A mutant for this thread alone, which the generated histories plant.
    pub static PLANTED: std::cell::Cell<Option<Fault>> = const { std::cell::Cell::new(None) };
    }

    /// Selects the active mutant for this process, or none.
    pub fn choose(fault: Option<Fault>) {
        CHOSEN.store(fault.map_or(0, |fault| fault as u8), Ordering::Relaxed);
    }

    /// Returns true if `fault` is the active mutant.
    #[inline]
    pub fn is_active(fault: Fault) -> bool {
        CHOSEN.load(Ordering::Relaxed) == fault as u8 || PLANTED.get() == Some(fault)
    }
}

#[cfg(feature = "mutants")]
pub use chosen::{PLANTED, choose, is_active};

/// Always returns false, because this build has no mutants.
#[cfg(not(feature = "mutants"))]
#[inline(always)]
pub const fn is_active(_fault: Fault) -> bool {
    false
}
