//! Fatal errors that the runtime reports to the owner of the process (rule "stop on wrong data").

use okno_storage::error::StorageError;
use std::fmt;

/// A fatal error that ends this node's service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum End {
    /// The node's data is corrupt. The node closes itself and reports the reason, because a restart would hit
    /// the same corruption.
    Rot(String),
    /// The disk has failed or a task keeps crashing. The process exits and is restarted.
    Failed(String),
}

impl End {
    /// Classifies a storage error that occurred during the operation `what`.
    pub fn of(what: impl fmt::Display, error: &StorageError) -> Self {
        let text = format!("{what}: {error}");
        if error.is_rot() { Self::Rot(text) } else { Self::Failed(text) }
    }
}

impl fmt::Display for End {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Rot(text) | Self::Failed(text) => f.write_str(text),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_storage::error::ENGINE;

    #[test]
    fn only_rot_closes_the_node() {
        let rot = StorageError::Corrupt { what: ENGINE, detail: "checksum mismatch".into() };
        assert!(matches!(End::of("loading case/a", &rot), End::Rot(text) if text.contains("case/a")));
        let io = StorageError::Engine("IO error".into());
        assert!(matches!(End::of("timers", &io), End::Failed(_)));
        // Undecodable bytes may be caused by a bug, which would affect every member.
        let own = StorageError::Corrupt { what: "entity", detail: "x".into() };
        assert!(matches!(End::of("timers", &own), End::Failed(_)));
    }
}
