//! Quality marks.
