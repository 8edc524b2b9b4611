//! Processes, which define the request groups that a service's cases send to channels (R-C11, R-I4). An
//! integration module consists of its channel's settings and its processes, and needs no other change to the
//! system.

use super::model::Text;
use serde::{Deserialize, Serialize};

/// The maximum number of requests in a group.
pub const REQUESTS_MAX: usize = 16;
/// The maximum number of requests in a sequential group that waits for any answer. Each refusal triggers the
/// next request through two messages, with no client call in between. The whole chain must stay within the
/// runtime's `HOPS_MAX`, leaving room for a chain that began as a subrequest.
pub const SEQUENTIAL_MAX: usize = 7;
/// The maximum number of request groups in a process.
pub const GROUPS_MAX: usize = 32;

/// Specifies which answers a request group waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Wait {
    /// Every request must be answered.
    All,
    /// One answer is enough. The other requests are then withdrawn.
    Any,
}

impl Wait {
    pub const fn name(self) -> &'static str {
        match self {
            Self::All => "all",
            Self::Any => "any",
        }
    }
}

/// The order in which a group's requests are sent (R-I1).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum SendOrder {
    /// All requests are sent at once.
    Parallel,
    /// Each request is sent when the previous one has been answered.
    Sequential,
}

impl SendOrder {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Parallel => "parallel",
            Self::Sequential => "sequential",
        }
    }
}

/// The definition of one request in a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestSpec {
    /// The code of the target channel.
    pub channel: String,
    /// The kind of request, as a code that the channel's connector understands.
    pub kind: String,
}

/// The definition of a group of outbound requests that a case of the service may or must send.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupSpec {
    /// The group's code, unique within the service across all modules.
    pub code: String,
    pub title: Text,
    pub requests: Vec<RequestSpec>,
    pub wait: Wait,
    pub order: SendOrder,
    /// If true, the case cannot advance while the group is open.
    pub blocking: bool,
    /// If true, the case cannot go to the authority until the group has succeeded.
    pub mandatory: bool,
    /// How long an answer is useful, in milliseconds. If `None`, the channel's setting applies.
    pub expires_ms: Option<i64>,
}

/// The request groups that a module adds to a service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Process {
    /// The module's code, which is also its channel's code.
    pub module: String,
    pub service: String,
    pub asks: Vec<GroupSpec>,
    /// The groups that will replace `asks` when an installation in progress completes. Their codes are
    /// reserved so that it can complete, but they cannot be sent yet. A claim remains until the module is
    /// installed again.
    pub claimed: Vec<GroupSpec>,
}
