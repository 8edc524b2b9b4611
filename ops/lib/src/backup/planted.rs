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
