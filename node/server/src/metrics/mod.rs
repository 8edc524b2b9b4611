//! The sources of a node's metrics. `okno_infra::metrics` describes and renders them.

pub mod channels;
pub mod row_counts;
pub mod samples;
