//! What lies on the machine's disk, and who opens it.
