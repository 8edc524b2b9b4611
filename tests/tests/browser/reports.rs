//! Reports as charts, tables and downloads.
