//! Faults that earlier releases had. The generated test switches each one on, to prove that it would find it. Outside tests,
//! [`is`] is constantly false.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Planted {
    /// A backup with a date in the future counts as fresh.
    FutureIsFresh,
    /// A target that is ahead of the whole cluster is taken for a lagging node.
    ForkIsLag,
    GapIsSkipped,
    ForeignNameIsBackup,
    NewKeysWait,
    SegmentIsUnchecked,
    UnreadableIsAbsent,
    CopyTrustsSize,
    /// Only rank 0 writes the archives.
    NobodyStandsIn,
    LostListIsUnnoticed,
    /// A damaged backup is never pruned.
    DamageIsKept,
    /// A lease keeps nobody away, as a lock that is local to its host.
    LeaseIsLocal,
    /// A restore reviews only the cluster that it restores.
    LaterClustersAreIgnored,
}

#[cfg(test)]
thread_local! {
    pub(crate) static ACTIVE: std::cell::Cell<Option<Planted>> = const { std::cell::Cell::new(None) };
}

#[cfg(test)]
pub(crate) fn is(fault: Planted) -> bool {
    ACTIVE.get() == Some(fault)
}

#[cfg(not(test))]
pub(crate) const fn is(_: Planted) -> bool {
    false
}
