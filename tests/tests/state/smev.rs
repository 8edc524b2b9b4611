//! The life of a message, and every fault.
