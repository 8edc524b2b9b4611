//! The encrypted store of an office's machine, and how its key is kept.
//!
//! Code map: `machine` the one plain file · `code` the recovery code · `keys` the secret and what is made from it ·
//! `sectors` the cipher under the store · `engine` the store · `place` locks and lasting names in the directory.
//!
//! The disk alone opens nothing: its keys are made from a secret that lies in the cluster, and here only under the
//! recovery code. The cluster alone opens nothing either: they are also made from a salt that lies only here.

mod code;
mod engine;
mod error;
mod keys;
mod machine;
mod place;
mod sectors;

pub use code::RecoveryCode;
pub use engine::{STORE_NAME, SealedEngine};
pub use error::SealedError;
pub use keys::{Keys, Secret, StoreKey};
pub use machine::{MACHINE_NAME, Machine};
