//! Reads CMS signatures (RFC 5652) from untrusted files.
//!
//! The upload check and the signer share this reader, so they cannot disagree about the structure of a file. It verifies
//! nothing: only the signer can say whether a signature is valid.
//!
//! - [`armor`] turns a `.sig` file (binary, PEM or bare base64) into BER.
//! - [`Item`] is one BER value. DER libraries do not suffice, because CryptoPro writes indefinite lengths.
//! - [`cms`] finds the parts of a `SignedData`.

pub mod armor;
pub mod cms;
mod item;

pub use item::{Item, encode, tag};
