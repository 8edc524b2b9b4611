//! Builds the Merkle tree over a range of journal rows. Trees are not stored: every node can rebuild any of them from
//! its own journal.

use okno_proof::{Hash, Leaf, Time, tree::Tree};
use okno_storage::{
    error::StorageError,
    recover::TERM_GAP,
    state::{JournalEntry, StateView},
};

/// The number of rows that are held in memory with their events.
const READ_ROWS: u64 = 128;

pub struct Range {
    first: u64,
    leaves: Vec<Leaf>,
    tree: Tree,
    /// The rows after which a restore or recovery continued the journal.
    pub restored_after: Vec<u64>,
}

impl Range {
    /// Reads the rows from `first` to `last`, which must be applied.
    pub fn read(view: &StateView, first: u64, last: u64) -> Result<Self, StorageError> {
        let (mut leaves, mut restored_after, mut term) = (Vec::new(), Vec::new(), None);
        // The row before the range shows whether the range begins with a restore.
        let mut next = first.saturating_sub(1).max(1);
        while next <= last {
            let wanted = (last - next + 1).min(READ_ROWS);
            let rows = view.journal(next - 1, wanted as usize)?;
            if !rows.iter().map(|row| row.index).eq(next..next + wanted) {
                return Err(StorageError::Corrupt {
                    what: "journal",
                    detail: format!("a row from {next} on is missing"),
                });
            }
            next += wanted;
            for row in rows {
                if term.replace(row.term).is_some_and(|before| row.term.saturating_sub(before) >= TERM_GAP) {
                    restored_after.push(row.index - 1);
                }
                if row.index >= first {
                    leaves.push(leaf(view, row)?);
                }
            }
        }
        let tree = Tree::new(leaves.iter().map(Leaf::hash).collect());
        Ok(Self { first, leaves, tree, restored_after })
    }

    pub fn last(&self) -> u64 {
        self.leaves.last().map_or(0, |leaf| leaf.index)
    }

    pub fn root(&self) -> Hash {
        self.tree.root()
    }

    /// Returns a row with its inclusion proof, or `None` if it is outside the range.
    pub fn prove(&self, index: u64) -> Option<(Leaf, Vec<Hash>)> {
        let position = usize::try_from(index.checked_sub(self.first)?).ok()?;
        Some((self.leaves.get(position)?.clone(), self.tree.path(position)?))
    }
}

fn leaf(view: &StateView, row: JournalEntry) -> Result<Leaf, StorageError> {
    let history = match &row.entity {
        Some(entity) => view.history_indexes(entity, row.index + 1, 2)?,
        None => Vec::new(),
    };
    Ok(Leaf {
        events_sha256: Hash(row.events_hash()),
        index: row.index,
        previous: (history.first() == Some(&row.index)).then(|| history.get(1).copied().unwrap_or(0)),
        time: Time(row.decided_ms),
        recorded: Time(row.time_ms),
        entity: row.entity.map(String::from).unwrap_or_default(),
        principal: row.principal,
        workstation: row.workstation,
        chain: Hash(row.chain),
    })
}
