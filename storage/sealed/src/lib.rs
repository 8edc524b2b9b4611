//! The encrypted ("sealed") store of an office server, and its key management.
//!
//! - `identity`: the server's identity file, the only unencrypted file.
//! - `code`: the recovery code.
//! - `keys`: the disk secret and the keys derived from it.
//! - `sectors`: the sector cipher under the store.
//! - `engine`: the store.
//! - `file_ops`: file locks and atomic file creation.
//!
//! The disk alone cannot be decrypted: its keys derive from a secret that the cluster holds, and that the
//! disk holds only encrypted with the recovery code. The cluster alone cannot derive the keys either, because
//! they also depend on a salt stored only on the disk.

mod code;
mod engine;
mod error;
mod file_ops;
mod identity;
mod keys;
mod sectors;

pub use code::RecoveryCode;
pub use engine::{STORE_NAME, SealedEngine, decrypt};
pub use error::SealedError;
pub use identity::{IDENTITY_NAME, ServerIdentity};
pub use keys::{Keys, Secret, StoreKey};
