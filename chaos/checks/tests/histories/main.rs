//! Tests of the history checks. Committed bad histories are rejected for the right reason, committed good
//! ones and generated ones are accepted, and a falsified outcome in a generated one is detected.

mod committed;
mod generated;
mod table;
