//! Mutants: deliberately injected bugs. Each breaks one rule that the product relies on, to prove that the
//! simulator and the drills would notice. They are compiled in only with the feature `mutants`, which no
//! shipped binary has. Without it, [`is`] is a constant `false` and the mutant code is removed.
//!
//! At most one mutant is active per process. The simulator selects it with [`choose`], and `okno-faulty` with
//! the environment variable `OKNO_MUTANT` through [`choose_by_name`].

/// An injected bug. Reports and `OKNO_MUTANT` refer to it by its `name`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum Mutant {
    /// A log append is reported as synced without an fsync (`log`).
    SkipLogFsync = 1,
    /// Messages that acknowledge entries or grant a vote are sent before those are on disk (the cluster's
    /// driver).
    SendBeforePersist,
    /// Term and vote are written neither to `identity` nor to the database (the cluster's steps, `log`).
    ForgetVote,
    /// A proposal is reported as applied as soon as it is in the leader's log (the cluster's proposals).
    AnswerBeforeCommit,
    /// A refusal is returned at once, even if the commits that it depends on are not applied (the runtime's
    /// shard).
    RefuseFromSpeculation,
    /// A commit is applied even if its base is not the entity's last commit (`apply`).
    DropBaseCheck,
    /// A commit's term is compared with the node's stored current term instead of its entry's term (`apply`).
    CompareCurrentTerm,
    /// Apply's checks see only the stored state, not the current batch (`apply`).
    FenceWithoutOverlay,
    /// A request's reply is not stored for deduplication (`apply`).
    DropRememberedReply,
    /// An outbox message is delivered twice (the runtime's courier) and may be consumed twice (`apply`).
    /// Either bug alone would be harmless.
    DeliverTwice,
    /// Actors activate before an entry of the leader's term is applied (the cluster's driver).
    ActivateEarly,
    /// A leader uses its own clock however far ahead it is, so replicated time runs ahead and things expire
    /// early (the cluster's clock).
    FastClockExpires,
    /// The applied index is written in a separate batch from the applied changes (`state`).
    SplitApplyBatch,
    /// Commits are written in the next release's format regardless of the feature level (`schema`).
    EncodeBeforeLevel,
    /// The whole log is truncated, regardless of what is applied or still needed (the cluster's retention,
    /// `log`).
    CutLogTooFar,
    /// A learner is promoted however far it lags (the cluster's membership changes).
    PromoteTooEarly,
    /// A snapshot is installed without the data in the second half of its files (`snapshot`).
    InstallHalfSnapshot,
    /// A node whose data was wiped is admitted under its old id (the cluster's pins).
    AcceptWipedId,
    /// A connector's verdict is accepted even with a stale token (the domain's channels).
    AcceptOldToken,
    /// No timer is set for a deferred ticket (the domain's queue).
    LoseDeferredTimer,
    /// Priority visitors are always called first, without the fairness limit (the domain's queue).
    CallUnbounded,
    /// A former leader's report that a delivery lease has expired is accepted (the domain's channels).
    HeedFormerClock,
    /// A file is renamed into place without an fsync (`files`, and the simulator's disks).
    SkipFileFsync,
    /// A file is committed as soon as one voter has it (the runtime's files).
    CommitBeforeQuorum,
    /// The answer to an overdue ReadIndex is ignored (the cluster's reads).
    IgnoreLateRead,
    /// A node is ready although no leader confirms its reads (the cluster's health).
    ReadyWithoutRead,
    /// A node is ready although it lacks committed entries (the cluster's reads).
    ReadyWhileBehind,
    /// The restart gate counts ready voters that cannot reach each other (the cluster's health).
    GateIgnoresLinks,
    /// A follower keeps suspecting a leader that has answered its dial (the cluster's failover).
    KeepSuspicion,
    /// The candidates of an early election are not ranked (the cluster's failover).
    SkipRanking,
    /// They stay ranked until one has won (the cluster's failover).
    RankForever,
    /// A follower that suspects its leader campaigns without a pre-vote (the cluster's failover).
    ForceCampaign,
    /// The news of a peer's end overtakes that peer's last messages (the cluster's mailbox).
    GoneBeforeMessages,
    /// A leader's pulses pause with its Raft thread (the cluster's silence).
    PulseFromRaft,
    /// A follower suspects its leader right after a pause of its own (the cluster's silence).
    SuspectWhenLate,
    /// A follower learns nothing from the gaps between pulses (the cluster's silence).
    ForgetGaps,
    /// The limit of calls in flight never falls (the runtime's admission).
    NeverCutLimit,
    /// The calls of a class are admitted in their order, whoever makes them (the runtime's admission).
    IgnoreShares,
    /// An office passes on the cluster's response before its replica has the change (the runtime's office).
    AnswerBeforeCopy,
    /// Changes are sent to an office without their request records (the runtime's office).
    FrameWithoutRequests,
    /// An offline office responds without an fsync (the runtime's office).
    SkipOfficeFsync,
    /// A restarted office issues case numbers from the start of its blocks again (the runtime's office).
    ForgetNumberPlace,
    /// An offline entry is applied although the cluster has already executed its request (the runtime's
    /// cell).
    IgnoreRepeated,
    /// An offline entry is replayed at the cluster's current time instead of its original time (the runtime's
    /// cell).
    RetellAtClusterTime,
    /// Entries that were already synced are passed on again (the domain's office sync).
    IgnoreCursor,
    /// An office is reconnected before its entries have reached their entities (the domain's office sync).
    ReuniteUnsettled,
    /// An abandoned office server is treated as if it were still admitted (the domain's office sync).
    HeedGivenUp,
    /// Every request renews an office's lease, even if its server receives no responses (the runtime's office).
    RenewOnArrival,
    /// An erased case replays an offline action as if it had never existed (the domain's `case::erase`).
    ReviveErased,
    /// The redaction of an erased record skips its first journal row (the runtime's `erasure`).
    KeepErasedEvents,
}

impl Mutant {
    pub const ALL: &'static [Self] = &[
        Self::SkipLogFsync,
        Self::SendBeforePersist,
        Self::ForgetVote,
        Self::AnswerBeforeCommit,
        Self::RefuseFromSpeculation,
        Self::DropBaseCheck,
        Self::CompareCurrentTerm,
        Self::FenceWithoutOverlay,
        Self::DropRememberedReply,
        Self::DeliverTwice,
        Self::ActivateEarly,
        Self::FastClockExpires,
        Self::SplitApplyBatch,
        Self::EncodeBeforeLevel,
        Self::CutLogTooFar,
        Self::PromoteTooEarly,
        Self::InstallHalfSnapshot,
        Self::AcceptWipedId,
        Self::AcceptOldToken,
        Self::LoseDeferredTimer,
        Self::CallUnbounded,
        Self::HeedFormerClock,
        Self::SkipFileFsync,
        Self::CommitBeforeQuorum,
        Self::IgnoreLateRead,
        Self::ReadyWithoutRead,
        Self::ReadyWhileBehind,
        Self::GateIgnoresLinks,
        Self::KeepSuspicion,
        Self::SkipRanking,
        Self::RankForever,
        Self::ForceCampaign,
        Self::GoneBeforeMessages,
        Self::PulseFromRaft,
        Self::SuspectWhenLate,
        Self::ForgetGaps,
        Self::NeverCutLimit,
        Self::IgnoreShares,
        Self::AnswerBeforeCopy,
        Self::FrameWithoutRequests,
        Self::SkipOfficeFsync,
        Self::ForgetNumberPlace,
        Self::IgnoreRepeated,
        Self::RetellAtClusterTime,
        Self::IgnoreCursor,
        Self::ReuniteUnsettled,
        Self::HeedGivenUp,
        Self::RenewOnArrival,
        Self::ReviveErased,
        Self::KeepErasedEvents,
    ];

    pub const fn name(self) -> &'static str {
        match self {
            Self::SkipLogFsync => "skip-log-fsync",
            Self::SendBeforePersist => "send-before-persist",
            Self::ForgetVote => "forget-vote",
            Self::AnswerBeforeCommit => "answer-before-commit",
            Self::RefuseFromSpeculation => "refuse-from-speculation",
            Self::DropBaseCheck => "drop-base-check",
            Self::CompareCurrentTerm => "compare-current-term",
            Self::FenceWithoutOverlay => "fence-without-overlay",
            Self::DropRememberedReply => "drop-remembered-reply",
            Self::DeliverTwice => "deliver-twice",
            Self::ActivateEarly => "activate-early",
            Self::FastClockExpires => "fast-clock-expires",
            Self::SplitApplyBatch => "split-apply-batch",
            Self::EncodeBeforeLevel => "encode-before-level",
            Self::CutLogTooFar => "cut-log-too-far",
            Self::PromoteTooEarly => "promote-too-early",
            Self::InstallHalfSnapshot => "install-half-snapshot",
            Self::AcceptWipedId => "accept-wiped-id",
            Self::AcceptOldToken => "accept-old-token",
            Self::LoseDeferredTimer => "lose-deferred-timer",
            Self::CallUnbounded => "call-unbounded",
            Self::HeedFormerClock => "heed-former-clock",
            Self::SkipFileFsync => "skip-file-fsync",
            Self::CommitBeforeQuorum => "commit-before-quorum",
            Self::IgnoreLateRead => "ignore-late-read",
            Self::ReadyWithoutRead => "ready-without-read",
            Self::ReadyWhileBehind => "ready-while-behind",
            Self::GateIgnoresLinks => "gate-ignores-links",
            Self::KeepSuspicion => "keep-suspicion",
            Self::SkipRanking => "skip-ranking",
            Self::RankForever => "rank-forever",
            Self::ForceCampaign => "force-campaign",
            Self::GoneBeforeMessages => "gone-before-messages",
            Self::PulseFromRaft => "pulse-from-raft",
            Self::SuspectWhenLate => "suspect-when-late",
            Self::ForgetGaps => "forget-gaps",
            Self::NeverCutLimit => "never-cut-limit",
            Self::IgnoreShares => "ignore-shares",
            Self::AnswerBeforeCopy => "answer-before-copy",
            Self::FrameWithoutRequests => "frame-without-requests",
            Self::SkipOfficeFsync => "skip-office-fsync",
            Self::ForgetNumberPlace => "forget-number-place",
            Self::IgnoreRepeated => "ignore-repeated",
            Self::RetellAtClusterTime => "retell-at-cluster-time",
            Self::IgnoreCursor => "ignore-cursor",
            Self::ReuniteUnsettled => "reunite-unsettled",
            Self::HeedGivenUp => "heed-given-up",
            Self::RenewOnArrival => "renew-on-arrival",
            Self::ReviveErased => "revive-erased",
            Self::KeepErasedEvents => "keep-erased-events",
        }
    }
}

#[cfg(feature = "mutants")]
mod chosen {
    use super::Mutant;
    use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};

    static CHOSEN: AtomicU8 = AtomicU8::new(0);
    static NEXT_RELEASE: AtomicBool = AtomicBool::new(false);

    /// Makes this process pose as the next release. It then supports one more feature level, at which it
    /// writes commits in a format that this release cannot decode.
    pub fn be_next_release() {
        NEXT_RELEASE.store(true, Ordering::Relaxed);
    }

    /// Returns true if this process poses as the next release.
    #[inline]
    pub fn is_next_release() -> bool {
        NEXT_RELEASE.load(Ordering::Relaxed)
    }

    /// Activates a mutant for this process, or none.
    pub fn choose(mutant: Option<Mutant>) {
        CHOSEN.store(mutant.map_or(0, |m| m as u8), Ordering::Relaxed);
    }

    /// Activates the mutant with this name. `Err` holds the name if it is unknown.
    pub fn choose_by_name(name: &str) -> Result<Mutant, String> {
        let mutant = Mutant::ALL.iter().copied().find(|m| m.name() == name).ok_or_else(|| name.to_owned())?;
        choose(Some(mutant));
        Ok(mutant)
    }

    /// Returns true if `mutant` is active.
    #[inline]
    pub fn is(mutant: Mutant) -> bool {
        CHOSEN.load(Ordering::Relaxed) == mutant as u8
    }
}

#[cfg(feature = "mutants")]
pub use chosen::{be_next_release, choose, choose_by_name, is, is_next_release};

/// Returns false, because this build has no mutants.
#[cfg(not(feature = "mutants"))]
#[inline(always)]
pub const fn is(_mutant: Mutant) -> bool {
    false
}

/// Returns false, because this build cannot pose as the next release.
#[cfg(not(feature = "mutants"))]
#[inline(always)]
pub const fn is_next_release() -> bool {
    false
}
