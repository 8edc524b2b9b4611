//! Private networks for drills, and their faults.
//!
//! | Module | Provides | Needs root |
//! |---|---|---|
//! | [`lab`] | a network namespace per node, joined by a bridge that the drill's clients also reach | yes |
//! | [`fault`] | dropped, lossy or reset traffic between two nodes, in one or both directions | yes |
//! | [`proxy`] | links through this process, with delay, jitter and a rate limit | no |
//! | [`wire`] | pairs of namespaces joined by a veth link, any number at a time | yes |
//! | [`half_open`] | connections that stay silent | no |

pub mod fault;
pub mod half_open;
pub mod lab;
pub mod proxy;
pub mod wire;
