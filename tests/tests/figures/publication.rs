//! What everybody may read.
