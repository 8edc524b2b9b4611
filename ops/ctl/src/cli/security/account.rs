//! `oknoctl account …`: manages the accounts of people and devices that use the web pages. The first
//! administrator is created with this command, and can then create other accounts in the browser.

use crate::cli::{
    Failure, Session,
    administration::directory::{self, PersonArgs},
    edit::{self, SeenArgs},
    output::{self, Format, table},
};
use clap::{Subcommand, ValueEnum};
use okno_client::v1::{
    AccountKind, CloseAccountRequest, GetPersonRequest, ListAccountsRequest, OfficePerson, PutAccountRequest,
    SetEsiaLinkRequest, UnlockAccountRequest,
};

#[derive(Debug, Subcommand)]
pub enum AccountCommand {
    /// Create a person's account or reset its password; with --name, --role or --offices, also update the
    /// directory
    Add(PersonArgs),
    /// Generate a one-time code for enrolling a device's browser
    Device { kind: Device, id: String },
    /// Close an account and end all its sessions immediately
    Close {
        id: String,
        #[arg(long, value_enum, default_value_t)]
        kind: Device,
    },
    /// Lift the delay that wrong passwords caused; the password, second factor and sessions stay
    Unlock {
        id: String,
        #[arg(long, value_enum, default_value_t)]
        kind: Device,
    },
    /// Link a person's account to ESIA for sign-in, or unlink it
    Esia {
        id: String,
        /// The person's ESIA id; the sign-in page displays it to a person who is not linked yet
        #[arg(required_unless_present = "unlink", value_parser = clap::value_parser!(u64).range(1..))]
        oid: Option<u64>,
        /// Remove the link and end the sessions opened through it
        #[arg(long, conflicts_with = "oid")]
        unlink: bool,
    },
    /// List accounts
    List,
}

#[derive(Debug, Clone, Copy, Default, ValueEnum)]
pub enum Device {
    /// A person
    #[default]
    #[value(name = "operator")]
    Person,
    Workstation,
    Kiosk,
    Board,
}

impl From<Device> for AccountKind {
    fn from(device: Device) -> Self {
        match device {
            Device::Person => Self::Operator,
            Device::Workstation => Self::Workstation,
            Device::Kiosk => Self::Kiosk,
            Device::Board => Self::Board,
        }
    }
}

/// Describes the directory entry that the arguments replace, unless they leave it as it is.
fn replaced_entry(before: &OfficePerson, args: &PersonArgs) -> Option<String> {
    let OfficePerson { person_id, name, role, offices, .. } = before;
    let differs = |given: &Option<String>, own: &String| given.as_ref().is_some_and(|given| given != own);
    let is_changed = differs(&args.name, name)
        || differs(&args.role, role)
        || edit::list(args.offices.clone(), offices.clone()) != *offices;
    is_changed.then(|| {
        format!(
            "{person_id} was already in the directory, and the entry was changed; it had the name «{name}», the role \
             {role} and the offices [{}]",
            offices.join(", ")
        )
    })
}

async fn has_account(session: &Session, id: &str) -> Result<bool, Failure> {
    let request =
        ListAccountsRequest { kind: AccountKind::Operator.into(), page_size: 500, ..Default::default() };
    Ok(session.list(request).await?.accounts.iter().any(|account| account.id == id))
}

async fn add(session: &Session, args: &PersonArgs) -> Result<(), Failure> {
    let (earlier, mut replaced) = (session.preliminary(), Vec::new());
    let had_account = has_account(&earlier, &args.id).await?;
    if args.name.is_some() || args.role.is_some() || args.offices.is_some() || args.has_position() {
        let read = GetPersonRequest { read: None, person_id: args.id.clone() };
        let before = edit::find(&earlier, read).await?.ok().and_then(|found| found.person);
        directory::put_person(&earlier, args, SeenArgs::default()).await?;
        replaced.extend(before.and_then(|before| replaced_entry(&before, args)));
    }
    replaced.extend(had_account.then(|| {
        format!("{} already had an account: its password, second factor and sessions were removed", args.id)
    }));
    put(session, AccountKind::Operator, &args.id, &replaced).await
}

/// Sets a new secret and prints it. `replaced` describes what existed before.
async fn put(session: &Session, kind: AccountKind, id: &str, replaced: &[String]) -> Result<(), Failure> {
    let password = okno_client::new_code(12);
    let request = PutAccountRequest {
        meta: session.meta(),
        kind: kind.into(),
        id: id.to_owned(),
        password: password.clone(),
    };
    let response = session.call(request).await?;
    let grouped_code = format!("{}-{}-{}", &password[..4], &password[4..8], &password[8..]);
    let (field, secret, text) = match kind {
        AccountKind::Operator | AccountKind::Unspecified => (
            "password",
            &password,
            format!("{id} signs in with the password {password} and chooses another one"),
        ),
        _ => (
            "code",
            &grouped_code,
            format!(
                "open /device in the browser of {id} and type the code {grouped_code}; it works once, until tomorrow"
            ),
        ),
    };
    if session.format == Format::Json {
        let mut json = output::to_json(&response);
        json["id"] = id.into();
        json[field] = secret.as_str().into();
        if !replaced.is_empty() {
            json["replaced"] = replaced.into();
        }
        output::line(&format!("{json:#}"));
    } else {
        replaced.iter().for_each(|what| eprintln!("oknoctl: warning: {what}"));
        output::line(&text);
    }
    Ok(())
}

pub async fn run(session: &Session, command: AccountCommand) -> Result<(), Failure> {
    match command {
        AccountCommand::Add(args) => add(session, &args).await,
        AccountCommand::Device { kind: Device::Person, .. } => {
            Err(Failure::Usage("expected workstation, kiosk or board: people get `account add`".into()))
        }
        AccountCommand::Device { kind, id } => put(session, kind.into(), &id, &[]).await,
        AccountCommand::Close { id, kind } => {
            let kind = AccountKind::from(kind).into();
            let response = session.call(CloseAccountRequest { meta: session.meta(), kind, id }).await?;
            output::print(session.format, &response, |_| "closed".to_owned());
            Ok(())
        }
        AccountCommand::Unlock { id, kind } => {
            let kind = AccountKind::from(kind).into();
            let response = session.call(UnlockAccountRequest { meta: session.meta(), kind, id }).await?;
            output::print(session.format, &response, |_| "unlocked".to_owned());
            Ok(())
        }
        AccountCommand::Esia { id, oid, unlink } => {
            let request = SetEsiaLinkRequest { meta: session.meta(), id, oid: oid.unwrap_or_default() };
            let response = session.call(request).await?;
            output::print(session.format, &response, |_| {
                if unlink { "unlinked" } else { "linked" }.to_owned()
            });
            Ok(())
        }
        AccountCommand::List => {
            let request = ListAccountsRequest { read: session.read(), page_size: 500, ..Default::default() };
            let response = session.list(request).await?;
            output::print(session.format, &response, |response| {
                let rows = response.accounts.iter().map(|account| {
                    let kind =
                        account.kind().as_str_name().trim_start_matches("ACCOUNT_KIND_").to_lowercase();
                    let second = if account.second_factor { "yes" } else { "no" };
                    let state = match (account.locked_until.is_some(), account.password_due) {
                        (true, _) => "locked",
                        (false, true) => "not used yet",
                        (false, false) => "",
                    };
                    [
                        kind,
                        account.id.clone(),
                        account.sessions.to_string(),
                        second.to_owned(),
                        state.to_owned(),
                    ]
                });
                table(["KIND", "ID", "SESSIONS", "SECOND FACTOR", "STATE"], rows)
            });
            Ok(())
        }
    }
}
