//! Authorisation rules. The leader checks them before it decides a command, and denies everything that is not
//! expressly allowed.
//!
//! A command's specification ([`crate::command`]) lists the certificate kinds that may issue it. The finer
//! rules, which depend on people and offices, are:
//!
//! | Principal | Cases | Queue | Directory, catalogue | Channels |
//! |---|---|---|---|---|
//! | operator: officer, head | everything, in their offices | everything, in their offices; ending the day: heads | – | parked inbound messages |
//! | operator: administrator | – | – | everything | everything but a connector's work |
//! | operator: editor | – | – | services and their authorities | – |
//! | operator: call-operator | – | bookings, in any office | – | – |
//! | operator: authority | receipt, return and result of the sets that their authority has | – | – | – |
//! | operator: auditor; auditor | – | – | – (reads only) | – (reads only) |
//! | admin | – | – | everything | everything but a connector's work |
//! | workstation | – | tickets, bookings; calling, for its own window | – | – |
//! | kiosk | – | tickets, bookings, in the office that lists it | – | – |
//! | connector | open, add documents, record authorities' answers | bookings; external queue systems | – | work and inbound messages, if the settings list it |
//! | portal | open, add documents, withdraw | bookings | – | – |
//! | node | – | report workstations lost and back | – | report expired leases |
//! | board | – | – | – | – |
//!
//! Administrators open and close accounts; all other account changes are made by the holder. Drafts belong to
//! the officers of their office. A `web` certificate can only sign people and devices in.
//!
//! A grant ([`crate::grant`]) narrows the rows of `admin`, `connector` and `portal`.
//!
//! Any caller that may open a case for an applicant may also set where the applicant is notified about it.
//!
//! An operator is a person listed in the directory, so the first directory must be loaded by an `admin`.

use crate::{
    directory::{Directory, Office, Person, Role, Window},
    entity::{Context, Refusal},
    grant::Grant,
    holder::Holder,
    limits,
    refusal::{ACCESS_DENIED, OFFICE_FOREIGN, OFFICE_UNKNOWN, PERSON_UNKNOWN, refuse},
    stamp::Stamp,
    typed::with_known,
};

/// The `admin` id under which the nodes of a restored cluster withdraw again what was withdrawn after the restored
/// moment. No certificate or grant can have this id.
pub const RESTORE_ADMIN: &str = "(restore)";

/// Returns true if the caller is [`RESTORE_ADMIN`].
pub fn is_restore(context: &Context<'_>) -> bool {
    context.origin.principal.kind == "admin" && context.origin.principal.id == RESTORE_ADMIN
}

/// Returns the `ACCESS_DENIED` refusal, used for everything that is not expressly allowed.
pub fn denied(context: &Context<'_>) -> Refusal {
    refuse(ACCESS_DENIED).with("principal", context.origin.principal.kind.clone())
}

/// Returns the refusal for something that the caller's grant does not allow.
pub fn not_granted(context: &Context<'_>) -> Refusal {
    denied(context).with("expected", "a grant that allows this")
}

/// Returns the grant that limits the caller, if any. See [`Directory::rights`].
pub fn rights<'a>(context: &Context<'a>) -> Option<&'a Grant> {
    let principal = &context.origin.principal;
    context.directory.rights(&principal.kind, &principal.id)
}

/// Checks that the caller is an administrator, who manages the directory, catalogue and channels.
pub fn administrator(context: &Context<'_>) -> Result<(), Refusal> {
    match context.origin.principal.kind.as_str() {
        "admin" => Ok(()),
        "operator" if person(context).is_ok_and(|person| person.role == Role::Administrator) => Ok(()),
        _ => Err(denied(context)),
    }
}

/// Checks that the caller may edit services: an administrator or an editor.
pub fn service_editor(context: &Context<'_>) -> Result<(), Refusal> {
    let principal = &context.origin.principal;
    if edits_services(&principal.kind, &principal.id, context.directory) {
        Ok(())
    } else {
        Err(denied(context))
    }
}

/// Returns true if the principal with this certificate kind and id may edit services.
pub fn edits_services(kind: &str, id: &str, directory: &Directory) -> bool {
    let role = directory.person(id).map(|person| person.role);
    kind == "admin" || (kind == "operator" && matches!(role, Some(Role::Administrator | Role::Editor)))
}

/// Checks that the caller is an officer, a head or an administrator. These people may assign a channel's
/// parked inbound messages to cases, or drop them.
pub fn staff(context: &Context<'_>) -> Result<(), Refusal> {
    match context.origin.principal.kind.as_str() {
        "admin" => Ok(()),
        "operator" => match person(context)?.role {
            Role::Officer | Role::Head | Role::Administrator => Ok(()),
            role => Err(denied(context).with("role", role.name())),
        },
        _ => Err(denied(context)),
    }
}

/// Checks that the caller is an officer or head of this office.
pub fn officer_of(context: &Context<'_>, office: &str) -> Result<(), Refusal> {
    let person = person(context)?;
    match person.role {
        Role::Officer | Role::Head => {}
        _ => {
            return Err(denied(context).with("role", person.role.name()));
        }
    }
    if person.offices.iter().any(|own| own == office) {
        Ok(())
    } else {
        Err(refuse(OFFICE_FOREIGN).with("office", office))
    }
}

/// Checks that the caller may book and cancel visits to this office: its staff, or a call-centre operator.
pub fn books_for(context: &Context<'_>, office: &str) -> Result<(), Refusal> {
    if person(context)?.role == Role::CallOperator { Ok(()) } else { officer_of(context, office) }
}

/// Checks that the caller is a head of this office.
pub fn head_of(context: &Context<'_>, office: &str) -> Result<(), Refusal> {
    officer_of(context, office)?;
    match person(context)?.role {
        Role::Head => Ok(()),
        role => Err(denied(context).with("role", role.name())),
    }
}

/// Returns the window of the calling workstation. Refuses if there is none or it belongs to another office.
pub fn workstation_of<'a>(context: &Context<'a>, office: &str) -> Result<&'a Window, Refusal> {
    let window = context
        .directory
        .window_of(&context.origin.principal.id)
        .ok_or_else(|| denied(context).with("expected", "a workstation that stands at a window"))?;
    if window.office == office { Ok(window) } else { Err(refuse(OFFICE_FOREIGN).with("office", office)) }
}

/// Checks that the calling kiosk is one of this office's kiosks.
pub fn kiosk_of(context: &Context<'_>, office: &str) -> Result<(), Refusal> {
    let office = context.directory.office(office).ok_or_else(|| denied(context))?;
    if office.kiosks.contains(&context.origin.principal.id) {
        Ok(())
    } else {
        Err(refuse(OFFICE_FOREIGN).with("office", office.code.clone()))
    }
}

fn person<'a>(context: &Context<'a>) -> Result<&'a Person, Refusal> {
    let id = &context.origin.principal.id;
    context.directory.person(id).ok_or_else(|| refuse(PERSON_UNKNOWN).with("person", id.clone()))
}

/// Returns true if the caller is responsible for personal data: a security officer or an `admin` certificate.
pub fn is_responsible(kind: &str, id: &str, directory: &Directory) -> bool {
    kind == "admin"
        || (kind == "operator" && directory.person(id).is_some_and(|person| person.role == Role::Security))
}

/// Refuses a caller who is not responsible for personal data.
pub fn expect_responsible(context: &Context<'_>) -> Result<(), Refusal> {
    let caller = &context.origin.principal;
    if is_responsible(&caller.kind, &caller.id, context.directory) { Ok(()) } else { Err(denied(context)) }
}

/// Returns true if an office's server has this account and may call on behalf of its holder. A board that is
/// bound to no office qualifies everywhere, because it sees no personal data.
pub fn has_account(directory: &Directory, office: &str, account: &str) -> bool {
    let Some((holder, id)) = account.split_once(':') else { return false };
    match Holder::parse(holder) {
        Some(Holder::Operator) => directory.person(id).is_some_and(|person| {
            matches!(person.role, Role::Officer | Role::Head)
                && person.offices.iter().any(|own| own == office)
        }),
        Some(Holder::Workstation) => directory.window_of(id).is_some_and(|window| window.office == office),
        Some(Holder::Kiosk) => {
            directory.office(office).is_some_and(|own| own.kiosks.iter().any(|kiosk| kiosk == id))
        }
        Some(Holder::Board) => directory.halls_of_board(id).is_none_or(|halls| halls.contains(&office)),
        None => false,
    }
}

/// Returns the stamp of the current decision: who made it, where and when.
pub(crate) fn stamp(office: &str, context: &Context<'_>) -> Stamp {
    let origin = context.origin;
    let window = context.directory.window_of(&origin.workstation).filter(|window| window.office == office);
    Stamp {
        at_ms: context.now_ms,
        by: origin.principal.clone(),
        // The caller supplies this value, so truncate it to bound the size of a step.
        workstation: origin.workstation.chars().take(limits::CODE_MAX).collect(),
        window: window.map_or_else(String::new, |window| window.number.clone()),
    }
}

/// Looks up an office. The refusal suggests the nearest code.
pub(crate) fn known_office<'a>(code: &str, context: &Context<'a>) -> Result<&'a Office, Refusal> {
    context.directory.expect_open(code)?;
    context.directory.office(code).ok_or_else(|| {
        let offices = context.directory.offices().map(|office| office.code.as_str());
        with_known(refuse(OFFICE_UNKNOWN), "office", code, offices)
    })
}
