//! An office whose line is cut in the middle of a reception, as its people see it.
