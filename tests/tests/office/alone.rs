//! A reception that the line's end does not end.
