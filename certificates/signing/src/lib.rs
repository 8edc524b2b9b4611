//! The contract of the signer's socket, and its client.
