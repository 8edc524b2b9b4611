//! The catalogue of invariants. The simulator, drills, mutants and reports refer to invariants only by these
//! ids.

use serde::{Deserialize, Serialize};

macro_rules! catalogue {
    ($($(#[$doc:meta])* $name:ident $id:literal $title:literal;)+) => {
        /// A property that must hold under any faults.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub enum Invariant {
            $($(#[$doc])* #[serde(rename = $id)] $name,)+
        }

        impl Invariant {
            pub const ALL: &'static [Self] = &[$(Self::$name,)+];

            /// Returns the invariant's stable id, as used in reports.
            pub const fn id(self) -> &'static str {
                match self {
                    $(Self::$name => $id,)+
                }
            }

            /// Returns a one-line, human-readable description.
            pub const fn title(self) -> &'static str {
                match self {
                    $(Self::$name => $title,)+
                }
            }
        }
    };
}

catalogue! {
    Acknowledged "acknowledged-survives" "everything acknowledged is there";
    Linearizable "linearizable" "each entity's history, refusals included, is linearizable";
    OneLeader "one-leader-a-term" "at most one leader a term";
    SameState "same-state" "equal hash at equal index, equal digest of rows";
    OnceARequest "once-a-request" "nothing happened twice for one request id";
    UnknownResolves "unknown-resolves" "an unknown outcome is one of the two, for ever";
    NothingUnasked "nothing-unasked" "what was refused or not applied left nothing, and nothing is there unasked";
    MessagesOnce "messages-once" "messages between entities are neither lost nor doubled";
    TimersOnce "timers-once" "every timer fires once, and not before its time";
    Progress "progress" "the service goes on within the stated time once faults end";
    QuorumServes "quorum-serves" "while faults last, a sound quorum serves reads and writes, and elections stop";
    HealthTrue "health-true" "a node is ready exactly if it serves, and the restart gate never costs the quorum";
    FailsOver "fails-over" "one term replaces a leader of three in 100 ms if it has ended, and in 330 ms if it is frozen; a false suspicion replaces none";
    FloodContained "flood-contained" "a caller that asks for too much is turned away, the work goes on, and a clerk is served at once";
    CoreValid "core-valid" "the cells, the shards, the Raft driver and apply keep their own invariants after each turn";
    StopsWhenWrong "stops-when-wrong" "a node stops rather than serve wrong data";
    JournalWhole "journal-whole" "the journal's hash chain is complete";
    Refused "unauthorised-refused" "the unauthorised are refused";
    MemoryBounded "memory-bounded" "memory and queues stay within their bounds";
    NeighboursUnharmed "neighbours-unharmed" "one entity's trouble is its own";
    LevelFirst "level-first" "nothing is written in a form that the replicated level does not allow yet";
    Deterministic "deterministic" "the same seed gives the same trace";
    Restorable "restorable" "what was backed up can be restored, equal, in time";
    TicketKept "ticket-kept" "no ticket is lost: each is in exactly one state, or in the archive";
    TicketOnce "ticket-once" "nobody is served twice, and a window has one visitor at most";
    NumbersUnique "numbers-unique" "numbers are given once per office and day";
    SlotOnce "slot-once" "a slot is one visitor's";
    FairTurn "fair-turn" "nobody is passed over beyond the fairness bound";
    DeferredBack "deferred-back" "who was put off comes back when the time is over, and not before";
    WindowAttended "window-attended" "a window whose workstation is lost is left in time, gives its visitor back, and is taken up again";
    OutsideOnce "outside-once" "an event of an outside queue system takes effect once, and what such a system is told is whole";
    AnsweredOnce "answered-once" "a request to a channel is answered once, and its message is in exactly one state until then";
    TokenNewest "token-newest" "a delivery counts only with its message's newest token";
    BodiesKept "bodies-kept" "what was sent and received is kept byte for byte";
    LeaseKept "lease-kept" "a delivery has its whole time, to be acknowledged and to be worked on, and anew under a new leader";
    AsksBounded "asks-bounded" "a request waits for all requests within it; these are bounded in number, depth and time";
    LetterOnce "letter-once" "a letter that comes again is known";
    FilesKept "files-kept" "a file is on the disks of a quorum when a commit names it, and stays there while it is named";
    OfficeKept "office-kept" "what was done in an office, with its line or without, is in force once, or whole in a task";
    OfficeOrder "office-order" "what an office did to a case or a draft alone comes to the cluster in that order";
    ReceiptTrue "receipt-true" "a case has the number, the time of acceptance and the deadline that stand on its receipt";
    CaseNumberOnce "case-number-once" "a case number is one case's in the whole region";
    OfficeGoesOn "office-goes-on" "an office answers within 3 s of the loss of its line";
    OfficeReturns "office-returns" "an office comes back to the cluster, and its copy is the cluster's share";
    OfficeFenced "office-fenced" "a machine that was given up changes nothing until it is admitted";
    OneHallOwner "one-hall-owner" "the cluster gives up the hall within a lease of an office server that receives nothing and works offline";
    ErasedStays "erased-stays" "an erased case keeps only its tombstone, whatever an office reports on it";
    ErasedGone "erased-gone" "no row of a node or of the office server holds the applicant of an erased case";
    PaperHeld "paper-held" "a case's paper moves only on a signed register, and only the office that holds it issues it";
}

/// The result of checking one invariant in one run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckResult {
    pub id: Invariant,
    pub held: bool,
    /// A summary of what was checked, or a description of the violation.
    pub detail: String,
}
