//! Tests of grants, rights, secrets, abuse limits and the audit trail.

mod audit;
mod grants;
mod markers;
mod office_lease;
mod privacy;
mod proof;
mod proxies;
mod rights;
mod roles;
mod siem;
mod strangers;
mod table;
mod trail;
mod tunnel;
mod virus_scanner;
