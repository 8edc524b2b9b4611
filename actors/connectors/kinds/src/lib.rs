//! Kinds of data as data: folders with settings, schemas and templates both ways.
