//! Who did something, where and when.

use crate::ids::Principal;
use serde::{Deserialize, Serialize};

/// Records who performed an action, where and when (R-C2).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stamp {
    pub at_ms: i64,
    pub by: Principal,
    /// The workstation id. Empty if the caller gave none.
    pub workstation: String,
    /// The number of the workstation's window. Empty if it has none.
    pub window: String,
}
