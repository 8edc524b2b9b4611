//! Every shipped kind of data, there and back.
