//! The access rules that say which kinds of certificate may call each method. They are derived from the registry
//! (`okno_domain::method`), and a method without a rule is denied.
//!
//! This is the coarse check, made by the node that receives the call. The fine-grained check by person,
//! office and command is `Entity::authorise`, which the leader runs when it decides.

pub(crate) mod audit;
mod files;
pub(crate) mod grants;
pub(crate) mod offices;
pub(crate) mod outside;
pub mod recorder;
pub(crate) mod scope;
mod subjects;

use okno_domain::{
    command::Class,
    method::{Disclosure, Flag, Method},
    registry::AnyCommand,
};
use okno_infra::identity::Kind;
use std::{collections::HashMap, sync::LazyLock};

/// A bit set of certificate kinds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KindSet(u16);

impl KindSet {
    /// Builds a set from the names of kinds. Unknown names are ignored.
    fn named(kinds: &[&str]) -> Self {
        let known = Kind::ALL.into_iter().filter(|kind| kinds.contains(&kind.name()));
        Self(known.map(|kind| 1 << kind as u16).sum())
    }

    pub const fn contains(self, kind: Kind) -> bool {
        self.0 & (1 << kind as u16) != 0
    }
}

/// The listener that serves a method. No method is served on both.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Listener {
    Clients,
    Peers,
}

/// The access rule of one method: who may call it, and how its calls are treated.
#[derive(Debug, Clone, Copy)]
pub struct Rule {
    pub spec: &'static Method,
    pub method: &'static str,
    pub listener: Listener,
    pub kinds: KindSet,
    /// True if responses contain personal data, so that each read is recorded in the security log.
    pub personal: bool,
    /// True if the method is served even while the node is quarantined or has not joined yet, so that an
    /// operator can find out why.
    pub always: bool,
    /// True if the response is a stream. It stays open as long as the caller wants, and the server sets no
    /// deadline.
    pub stream: bool,
    /// Says whether the method starts new work or completes work in progress, which determines if a node that
    /// is short of power serves it. `None` means that the method sends no command and is served regardless of
    /// power.
    pub class: Option<Class>,
}

impl Rule {
    fn of(spec: &'static Method) -> Self {
        // If any command of a method completes work, the whole method counts as a completion here. The leader checks the
        // class of the actual command.
        let commands = AnyCommand::rows().filter(|row| row.methods.iter().any(|one| one.path == spec.path));
        let kinds = KindSet::named(spec.callers);
        Self {
            spec,
            method: spec.path,
            listener: if kinds.contains(Kind::Peer) { Listener::Peers } else { Listener::Clients },
            kinds,
            personal: spec.discloses != Disclosure::Nothing && !spec.has(Flag::OwnCheck),
            always: spec.has(Flag::Always),
            stream: spec.has(Flag::Stream) || spec.has(Flag::Duplex),
            class: commands.map(|row| row.class).max_by_key(|class| *class == Class::Completion),
        }
    }
}

/// The access rules of all methods.
pub static RULES: LazyLock<Vec<Rule>> = LazyLock::new(|| Method::all().map(Rule::of).collect());

static BY_METHOD: LazyLock<HashMap<&'static str, usize>> =
    LazyLock::new(|| RULES.iter().enumerate().map(|(place, rule)| (rule.method, place)).collect());

/// Returns the index of a method's rule in [`RULES`], or `None` if nobody may call the method.
pub fn find(method: &str) -> Option<usize> {
    BY_METHOD.get(method).copied()
}

/// Returns the paths of all methods, in the order of [`RULES`], each with whether it is monitored.
pub fn methods() -> impl Iterator<Item = (&'static str, bool)> {
    RULES.iter().map(|rule| (rule.method, rule.spec.has(Flag::Monitored)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use Kind::{Admin, Auditor, Connector, Kiosk, Operator, Peer, Portal, Workstation};
    use prost::Message;
    use std::collections::BTreeSet;

    /// Returns the methods of all served packages, read from their descriptors.
    fn served() -> BTreeSet<(String, bool, bool)> {
        let mut methods = BTreeSet::new();
        for set in [
            okno_proto::FILE_DESCRIPTOR_SET,
            tonic_health::pb::FILE_DESCRIPTOR_SET,
            tonic_reflection::pb::v1::FILE_DESCRIPTOR_SET,
            tonic_reflection::pb::v1alpha::FILE_DESCRIPTOR_SET,
        ] {
            let set = prost_types::FileDescriptorSet::decode(set).expect("a descriptor set");
            for file in set.file {
                let package = file.package().to_owned();
                for service in &file.service {
                    for method in &service.method {
                        let path = format!("/{package}.{}/{}", service.name(), method.name());
                        methods.insert((path, method.client_streaming(), method.server_streaming()));
                    }
                }
            }
        }
        methods
    }

    #[test]
    fn table_is_exactly_the_methods_served() {
        let table: BTreeSet<_> = RULES
            .iter()
            .map(|rule| (rule.method.to_owned(), rule.spec.has(Flag::Duplex), rule.stream))
            .collect();
        assert_eq!(table.len(), RULES.len(), "a method stands twice");
        // The stream of calls has no rule of its own, because each of its calls passes one.
        let mut served = served();
        assert!(served.remove(&(okno_proto::multiplex::PATH.to_owned(), true, true)));
        assert_eq!(table, served);
    }

    #[test]
    fn denied_by_default() {
        assert!(find("/okno.v1.CaseService/Nothing").is_none());
        assert!(find("").is_none());
        for rule in RULES.iter() {
            assert_eq!(
                rule.kinds.0.count_ones() as usize,
                rule.spec.callers.len(),
                "{} names an unknown kind",
                rule.method
            );
            assert_eq!(
                rule.method.starts_with("/okno.peer."),
                rule.listener == Listener::Peers,
                "{}",
                rule.method
            );
        }
    }

    #[test]
    fn a_method_of_several_commands_is_for_the_same_callers_and_completes_work_if_any_does() {
        for row in AnyCommand::rows() {
            for method in row.methods {
                assert_eq!(method.callers, row.callers, "{}", method.path);
            }
        }
        let class = |method: &str| RULES[find(method).expect("a method")].class;
        assert_eq!(class("/okno.v1.CaseService/OpenCase"), Some(Class::New));
        assert_eq!(class("/okno.v1.QueueService/CallNext"), Some(Class::Completion));
        assert_eq!(class("/okno.v1.QueueService/TellOutsideEvent"), Some(Class::Completion));
        assert_eq!(class("/okno.v1.QueueService/ListTickets"), None);
    }

    #[test]
    fn each_role_has_the_expected_permissions() {
        let check = |method: &str, allowed: &[Kind]| {
            let rule = &RULES[find(method).expect("a method")];
            let found: Vec<Kind> = Kind::ALL.into_iter().filter(|kind| rule.kinds.contains(*kind)).collect();
            assert_eq!(found, allowed, "{method}");
        };
        check("/okno.v1.CaseService/AdvanceCase", &[Operator, Connector, Portal]);
        check("/okno.v1.CatalogueService/LoadCatalogue", &[Operator, Admin]);
        check("/okno.v1.ClusterService/TransferLeader", &[Admin]);
        check("/okno.v1.QueueService/TakeTicket", &[Operator, Workstation, Kiosk]);
        check("/okno.peer.v1.PeerService/Link", &[Peer]);
        // An auditor reads everything and changes nothing.
        for rule in RULES.iter().filter(|rule| rule.kinds.contains(Auditor)) {
            let name = rule.method.rsplit('/').next().unwrap_or_default();
            let reads =
                ["Get", "List", "Show", "Watch", "Check", "Export", "PlaceMarker", "ServerReflectionInfo"];
            assert!(reads.iter().any(|read| name.starts_with(read)), "{name}");
        }
    }
}
