//! The `oknoctl` command line: parses the arguments, dispatches the command, and maps its result to an exit
//! code.
//!
//! Exit codes: 0 success, 1 refused, 2 usage error, 3 not applied, 4 outcome unknown.

/// The maximum number of pages that one command fetches, in case a server never ends a list.
const PAGES_MAX: usize = 1_000;

mod administration;
mod attend;
mod call;
mod casework;
mod confirm;
mod connection;
mod documents;
mod edit;
mod help;
mod integration;
mod lookalike;
mod operations;
mod output;
mod progress;
mod queue;
mod recovery;
mod security;
mod spreadsheet;

pub use connection::Connection;
pub use output::{Format, exit, line};

use self::{
    administration::{catalogue, directory, early_warnings, migration, offices, registers, reports},
    casework::{authority, call_centre, cases, complaints, complex, region, work},
    documents::{blanks, files, forms, handover, scans, signatures},
    integration::{channel, connector, correspondence, desk, notify, ratings},
    operations::{alarms, cluster, deploy, doctor, health, journal, log_level, members, support, top},
    recovery::{backup, recover, restore, restore_files, standby},
    security::{account, audit, certificates, grants, privacy, proof},
};
use crate::bench;
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use okno_client::{
    Answer, Call, CallError, CallOptions, Client, SetupError,
    pager::{List, Pager, TooManyPages},
};
use std::process::ExitCode;

/// Command-line client for an Okno cluster.
#[derive(Debug, Parser)]
#[command(name = "oknoctl", version = okno_program::version::text(), about, max_term_width = 110)]
pub struct Cli {
    /// Output format
    #[arg(short, long, global = true, value_enum, default_value_t, env = "OKNOCTL_OUTPUT")]
    pub output: Format,
    /// Do not ask for confirmation
    #[arg(long, global = true)]
    pub yes: bool,
    #[command(flatten)]
    pub connection: Connection,
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Work with cases, from taking the documents to handing out the result
    #[command(subcommand)]
    Case(cases::CaseCommand),
    /// Operate and configure an office's electronic queue
    #[command(subcommand)]
    Queue(queue::QueueCommand),
    /// List cases by filters, assign them to officers, and comment on them
    #[command(subcommand)]
    Work(work::WorkCommand),
    /// Review electronic applications that are waiting for an officer
    #[command(subcommand)]
    Inbox(handover::InboxCommand),
    /// Group the cases of one visit into a complex request with one receipt
    #[command(subcommand)]
    Complex(complex::ComplexCommand),
    /// Find cases in all offices, and set the office that issues a result
    #[command(subcommand)]
    Region(region::RegionCommand),
    /// Record out-of-court complaints, and track their deadlines and outcomes
    #[command(subcommand)]
    Complaint(complaints::ComplaintCommand),
    /// Receive, return and decide document sets, as an authority's employee
    #[command(subcommand)]
    Authority(authority::AuthorityCommand),
    /// Find the status of a case in any office, as a call-centre operator
    Enquiry(call_centre::EnquiryArgs),
    /// Upload and download scans and other files, and show which files each node is missing
    #[command(subcommand)]
    File(files::FileCommand),
    /// Manage the files of a case's documents: pages, signatures, certification
    #[command(subcommand)]
    Scan(scans::ScanCommand),
    /// List, make and verify officers' signatures on decisions and requests
    #[command(subcommand)]
    Signature(signatures::SignatureCommand),
    /// Manage the templates of printed forms, and print forms for a case
    #[command(subcommand)]
    Form(forms::FormCommand),
    /// Manage the official blanks of services
    #[command(subcommand)]
    Blank(blanks::BlankCommand),
    /// Manage transfer registers and the document sets sent to authorities
    #[command(subcommand)]
    Transfer(handover::TransferCommand),
    /// Request data from authorities: payments, registers, accounts
    #[command(subcommand)]
    Ask(desk::AskCommand),
    /// Record interagency requests and answers sent by letter or telephone
    #[command(subcommand)]
    Request(correspondence::RequestCommand),
    /// Manage integration channels: backlog, connectors, dead letters
    #[command(subcommand)]
    Channel(channel::ChannelCommand),
    /// Control the connectors that nodes run
    #[command(subcommand)]
    Connector(connector::ConnectorCommand),
    /// Manage notices to applicants by e-mail and text message
    #[command(subcommand)]
    Notify(notify::NotifyCommand),
    /// Show quality ratings, and manage the rules for forwarding them
    #[command(subcommand)]
    Mark(ratings::RatingCommand),
    /// Load, import and show services, their forms, their time limits, and production calendars
    #[command(subcommand)]
    Catalogue(catalogue::CatalogueCommand),
    /// Manage guides to services: process descriptions, checklists and reference answers
    #[command(subcommand)]
    Guide(registers::GuideCommand),
    /// Manage offices, service windows and staff
    #[command(subcommand)]
    Directory(directory::DirectoryCommand),
    /// Manage office servers, which keep an office working offline, and their conflict tasks
    #[command(subcommand)]
    Office(offices::OfficeCommand),
    /// Manage public and internal registers and their entries
    #[command(subcommand)]
    Register(registers::RegisterCommand),
    /// Import offices, staff, open cases or bookings from a spreadsheet; repeating it changes nothing
    Import(migration::ImportTableArgs),
    /// Write offices, staff, open cases or bookings as the spreadsheet that `import` reads
    Export(migration::ExportTableArgs),
    /// Show and export reports on cases and queues; manage plans, schedules and partners
    #[command(subcommand)]
    Report(reports::ReportCommand),
    /// List early warnings with their evidence
    Signs(early_warnings::EarlyWarningArgs),
    /// Manage the accounts of people and devices that use the web pages
    #[command(subcommand)]
    Account(account::AccountCommand),
    /// Manage the grants of portals, connectors and admin certificates
    #[command(subcommand)]
    Grant(grants::GrantCommand),
    /// Find client certificates that expire soon
    #[command(subcommand)]
    Certificate(certificates::CertificateCommand),
    /// Search the audit trail and review rights; for security officers and auditors
    #[command(subcommand)]
    Audit(audit::AuditCommand),
    /// Manage personal data: retention terms, legal holds, erasure and people's requests
    #[command(subcommand)]
    Privacy(privacy::PrivacyCommand),
    /// Verify an exported history offline, and deposit the journal's signed checkpoints
    #[command(subcommand)]
    Proof(proof::ProofCommand),
    /// Show each node's status and its view of the cluster
    Status,
    /// Check the whole service and say what to do; exit code 1 if there is a problem, 3 if no node answers
    Doctor(doctor::DoctorArgs),
    /// Check that every member is live and ready, and list the alarms; exit code 1 if a member is not ready
    Health(health::HealthArgs),
    /// Live view of the cluster: members, load, latencies, queues, alarms
    Top(top::TopArgs),
    /// Show the active alarms of all nodes
    #[command(subcommand)]
    Alarm(alarms::AlarmCommand),
    /// Follow cluster notices
    Notices(cluster::NoticesArgs),
    /// Show the cluster's own events: power, feature levels, quarantines
    Journal(journal::JournalArgs),
    /// Show or change a node's log filter
    #[command(subcommand)]
    LogLevel(log_level::LogLevelCommand),
    /// Confirm a step of the nodes' clocks
    #[command(subcommand)]
    Clock(operations::clock::ClockCommand),
    /// Collect diagnostic data, without personal data, into one file
    SupportBundle(support::SupportArgs),
    /// Check a topology file, and make the certificates, settings and Ansible inventory from it; works offline
    Deploy(deploy::DeployArgs),
    /// Manage the members of the cluster
    #[command(subcommand)]
    Member(members::MemberCommand),
    /// Transfer leadership and verify the result
    TransferLeader(cluster::TransferArgs),
    /// Show or raise the replicated feature level
    #[command(subcommand)]
    Level(cluster::LevelCommand),
    /// Compare the hash chains and row digests of all members
    Digest(cluster::DigestArgs),
    /// Inspect a single entity, or release it from quarantine
    #[command(subcommand)]
    Entity(cluster::EntityCommand),
    /// Take backups and maintain a backup target
    #[command(subcommand)]
    Backup(backup::BackupCommand),
    /// Create the data directories of a new cluster from a backup; works offline
    Restore(restore::RestoreArgs),
    /// Upload the scans and forms that a running cluster is missing from a backup, newest first
    RestoreFiles(restore_files::RestoreFilesArgs),
    /// Show, promote and rehearse the warm standby at a second site; works on the backup target
    #[command(subcommand)]
    Standby(standby::StandbyCommand),
    /// Turn the only surviving member into a single-node cluster; works offline on its data directory
    Recover(recover::RecoverArgs),
    /// Call any API method with a request in JSON
    Call(call::CallArgs),
    /// Benchmark the cluster through its public API; the made-up cases stay in an office's work list, so
    /// use a trial cluster. A client keeps its node and never retries, so this does not measure a failover
    Bench(bench::BenchArgs),
    /// Print a completion script for a shell
    Completion { shell: clap_complete::Shell },
    /// Write man pages and completion scripts into a directory; used for packaging
    #[command(hide = true)]
    Paper { into: std::path::PathBuf },
}

impl Command {
    /// Returns the identity from the context file that this command uses by default, or `None` for the file's
    /// main certificate.
    fn default_identity(&self) -> Option<&'static str> {
        match self {
            Self::Form(command) => command.is_for_case().then_some("operator"),
            Self::Queue(command) if command.is_for_admin() => None,
            Self::File(files::FileCommand::Status) => None,
            Self::Signs(_) | Self::Blank(_) => None,
            Self::Work(_) | Self::File(_) => Some("operator"),
            Self::Ask(_) | Self::Request(_) | Self::Complaint(_) | Self::Complex(_) => Some("operator"),
            Self::Register(_) | Self::Guide(_) | Self::Grant(_) | Self::Privacy(_) => None,
            Self::Region(_) | Self::Transfer(_) | Self::Inbox(_) => Some("operator"),
            Self::Report(_) | Self::Audit(audit::AuditCommand::Check { .. }) => None,
            Self::Audit(_) => Some("auditor"),
            Self::Office(offices::OfficeCommand::Tasks { .. } | offices::OfficeCommand::CloseTask { .. }) => {
                Some("operator")
            }
            Self::Office(_) | Self::Import(_) | Self::Export(_) => None,
            Self::Scan(_) => Some("operator"),
            Self::Authority(_) | Self::Enquiry(_) => Some("operator"),
            Self::Signature(signatures::SignatureCommand::Owner { .. }) => None,
            Self::Signature(_) => Some("operator"),
            Self::Notify(notify::NotifyCommand::Choose { .. } | notify::NotifyCommand::List { .. }) => {
                Some("operator")
            }
            Self::Case(_) | Self::Queue(_) | Self::Bench(_) => Some("operator"),
            Self::Status
            | Self::Top(_)
            | Self::Doctor(_)
            | Self::Health(_)
            | Self::Connector(_)
            | Self::Alarm(_)
            | Self::Certificate(_)
            | Self::Journal(_)
            | Self::LogLevel(_)
            | Self::Clock(_)
            | Self::SupportBundle(_)
            | Self::Member(_)
            | Self::TransferLeader(_)
            | Self::Digest(_)
            | Self::Notices(_)
            | Self::Catalogue(_)
            | Self::Channel(_)
            | Self::Notify(_)
            | Self::Mark(_)
            | Self::Directory(_)
            | Self::Account(_)
            | Self::Call(_)
            | Self::Entity(_)
            | Self::Level(_)
            | Self::Proof(_)
            | Self::Deploy(_)
            | Self::Recover(_)
            | Self::Backup(_)
            | Self::Restore(_)
            | Self::RestoreFiles(_)
            | Self::Standby(_)
            | Self::Completion { .. }
            | Self::Paper { .. } => None,
        }
    }
}

/// The error of a failed command. The variant determines the exit code.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// An API call was refused, was not applied, or ended with an unknown outcome.
    #[error(transparent)]
    Call(#[from] CallError),
    /// The arguments or the configuration are invalid.
    #[error("{0}")]
    Usage(String),
    /// The command had no effect, for a reason that may be temporary.
    #[error("{0}")]
    NotDone(String),
    /// The command ran and detected a fault, such as a damaged backup.
    #[error("{0}")]
    Broken(String),
    /// The user did not confirm the action.
    #[error("{0}")]
    Declined(String),
}

impl From<SetupError> for Failure {
    fn from(error: SetupError) -> Self {
        Self::Usage(error.to_string())
    }
}

impl Failure {
    fn exit_code(&self) -> u8 {
        match self {
            Self::Call(error) => output::exit_code(error.class()),
            Self::Usage(_) => exit::USAGE,
            Self::NotDone(_) => exit::NOT_APPLIED,
            Self::Broken(_) | Self::Declined(_) => exit::REFUSED,
        }
    }

    /// Formats the failure for standard error.
    fn text(&self, format: Format) -> String {
        match (self, format) {
            (Self::Call(error), Format::Json) => output::error_json(error).to_string(),
            (Self::Call(error), Format::Table) => output::error_text(error),
            (Self::Usage(text), _) => format!("oknoctl: {text}"),
            (Self::Broken(text) | Self::NotDone(text) | Self::Declined(text), _) => text.clone(),
        }
    }
}

/// An API client together with the global command-line options that apply to every call.
#[derive(Clone)]
pub struct Session {
    pub client: Client,
    pub format: Format,
    connection: Connection,
    endpoint: Option<usize>,
    /// True if `--yes` was given, which skips confirmation prompts.
    yes: bool,
}

impl Session {
    async fn open(
        connection: &Connection,
        format: Format,
        yes: bool,
        default_identity: Option<&str>,
    ) -> Result<Self, Failure> {
        let client = connection.client(default_identity)?;
        // Warn about certificate problems before a node rejects the certificate. Skip this with JSON output,
        // which must contain nothing else.
        if format == Format::Table {
            let files = &client.settings().tls;
            files.remarks().iter().for_each(|remark| eprintln!("oknoctl: warning: {remark}"));
        }
        let endpoint = connection.endpoint(&client).await?;
        Ok(Self { client, format, connection: connection.clone(), endpoint, yes })
    }

    pub fn meta(&self) -> Option<okno_client::v1::RequestMeta> {
        self.connection.meta()
    }

    /// Returns request metadata for a change based on directory version `seen_version`. 0 skips the version
    /// check.
    pub fn meta_seen(&self, seen_version: u64) -> Option<okno_client::v1::RequestMeta> {
        self.meta().map(|meta| okno_client::v1::RequestMeta { seen_version, ..meta })
    }

    /// Returns a session for a preliminary call, which must not use the `--request-id` meant for the
    /// command's main call.
    pub fn preliminary(&self) -> Self {
        let connection = Connection { request_id: None, attempt: 1, ..self.connection.clone() };
        Self { connection, ..self.clone() }
    }

    /// Returns true if `--request-id` was given, so the command retries an earlier call.
    pub fn is_retry(&self) -> bool {
        self.connection.request_id.is_some()
    }

    pub fn read(&self) -> Option<okno_client::v1::ReadOptions> {
        self.connection.read()
    }

    /// Returns the index of the endpoint selected by `--node`, if any.
    pub fn endpoint(&self) -> Option<usize> {
        self.endpoint
    }

    pub async fn call<C: Call>(&self, request: C) -> Result<C::Response, Failure> {
        let options = CallOptions { endpoint: self.endpoint, ..CallOptions::default() };
        let Answer { response, attempts, endpoint } = self.client.call_with(request, options).await?;
        tracing::debug!(attempts, endpoint, "answered");
        Ok(response)
    }

    /// Fetches all pages of a list and merges them into one response.
    async fn list<C: List>(&self, request: C) -> Result<C::Response, Failure> {
        self.list_at_most(request, u32::MAX).await
    }

    /// Like [`Self::list`], but stops after `most` items.
    async fn list_at_most<C: List>(&self, mut request: C, most: u32) -> Result<C::Response, Failure> {
        request.limit_page_size(most);
        let mut pages = Pager::at_most(request, PAGES_MAX);
        let mut all = pages.next(|request| self.call(request)).await?.unwrap_or_default();
        loop {
            let left = most.saturating_sub(u32::try_from(C::items(&mut all).len()).unwrap_or(u32::MAX));
            if left == 0 {
                break;
            }
            if pages.is_cut() {
                eprintln!("warning: the list is cut after {PAGES_MAX} pages; narrow the request");
                break;
            }
            pages.request.limit_page_size(left);
            let Some(page) = pages.next(|request| self.call(request)).await? else { break };
            C::append(&mut all, page);
        }
        Ok(all)
    }
}

impl From<TooManyPages> for Failure {
    fn from(error: TooManyPages) -> Self {
        Self::Broken(error.to_string())
    }
}

/// Parses the arguments, runs the command, and returns its exit code.
pub fn main() -> ExitCode {
    let mut command = help::grouped(Cli::command());
    let cli = Cli::from_arg_matches(&command.get_matches_mut())
        .unwrap_or_else(|error| error.format(&mut command).exit());
    tracing_subscriber::fmt()
        .with_writer(std::io::stderr)
        .with_env_filter(tracing_subscriber::EnvFilter::try_from_env("OKNOCTL_LOG").unwrap_or_default())
        .init();
    if let Command::Completion { shell } = cli.command {
        clap_complete::generate(shell, &mut Cli::command(), "oknoctl", &mut std::io::stdout());
        return ExitCode::SUCCESS;
    }
    if let Command::Paper { into } = &cli.command {
        return match okno_program::man_pages::write(Cli::command(), into) {
            Ok(()) => ExitCode::SUCCESS,
            Err(error) => {
                eprintln!("oknoctl: {}: {error}", into.display());
                ExitCode::from(exit::REFUSED)
            }
        };
    }
    // Use one thread, because the benchmark shares the host's cores with the cluster it measures.
    let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            eprintln!("oknoctl: {error}");
            return ExitCode::from(exit::NOT_APPLIED);
        }
    };
    let format = cli.output;
    match runtime.block_on(run(cli)) {
        Ok(()) => ExitCode::from(exit::DONE),
        Err(failure) => {
            eprintln!("{}", failure.text(format));
            ExitCode::from(failure.exit_code())
        }
    }
}

async fn run(cli: Cli) -> Result<(), Failure> {
    let default_identity = cli.command.default_identity();
    if let Command::Bench(args) = cli.command {
        return bench::run(&cli.connection, args, cli.output).await;
    }
    if let Command::Recover(args) = &cli.command {
        return recover::run(args, cli.output);
    }
    let command = match cli.command {
        // These commands contact no node, since none may be left.
        Command::Deploy(args) => return deploy::run(&args, cli.output),
        Command::Import(args) if args.template => return migration::template(&args, cli.output),
        Command::Restore(args) => return restore::run(args, cli.output),
        Command::Standby(command) => return standby::run(command, cli.output, cli.yes),
        Command::Proof(proof::ProofCommand::Verify(args)) => {
            return proof::verify(&args, &cli.connection, cli.output);
        }
        Command::Backup(command) => match backup::offline(&command, cli.output, cli.yes) {
            Some(done) => return done,
            None => Command::Backup(command),
        },
        other => other,
    };
    let session = Session::open(&cli.connection, cli.output, cli.yes, default_identity).await?;
    dispatch(&session, command).await
}

/// Runs a command that needs a connection to the cluster.
async fn dispatch(session: &Session, command: Command) -> Result<(), Failure> {
    match command {
        Command::Status => cluster::status(session).await,
        Command::Top(args) => top::run(session, args).await,
        Command::Doctor(args) => doctor::run(session, args).await,
        Command::Connector(command) => connector::run(session, command).await,
        Command::Health(args) => health::run(session, args).await,
        Command::Alarm(command) => alarms::run(session, command).await,
        Command::Certificate(command) => certificates::run(session, command).await,
        Command::Journal(args) => journal::run(session, args).await,
        Command::Clock(command) => operations::clock::run(session, command).await,
        Command::LogLevel(command) => log_level::run(session, command).await,
        Command::SupportBundle(args) => support::run(session, args).await,
        Command::Member(command) => members::member(session, command).await,
        Command::TransferLeader(args) => cluster::transfer_leader(session, args).await,
        Command::Digest(args) => cluster::digest(session, args).await,
        Command::Notices(args) => cluster::notices(session, args).await,
        Command::Case(command) => cases::run(session, command).await,
        Command::File(command) => files::run(session, command).await,
        Command::Signature(command) => signatures::run(session, command).await,
        Command::Scan(command) => scans::run(session, command).await,
        Command::Blank(command) => blanks::run(session, command).await,
        Command::Form(command) => forms::run(session, command).await,
        Command::Queue(command) => queue::run(session, command).await,
        Command::Ask(command) => desk::run(session, command).await,
        Command::Request(command) => correspondence::request(session, command).await,
        Command::Audit(command) => audit::run(session, command).await,
        Command::Privacy(command) => privacy::run(session, command).await,
        Command::Work(command) => work::run(session, command).await,
        Command::Complaint(command) => complaints::complaint(session, command).await,
        Command::Complex(command) => complex::run(session, command).await,
        Command::Register(command) => registers::register(session, command).await,
        Command::Report(command) => reports::run(session, command).await,
        Command::Signs(args) => early_warnings::run(session, args).await,
        Command::Grant(command) => grants::run(session, command).await,
        Command::Guide(command) => registers::guide(session, command).await,
        Command::Transfer(command) => handover::transfer(session, command).await,
        Command::Inbox(command) => handover::inbox(session, command).await,
        Command::Region(command) => region::run(session, command).await,
        Command::Catalogue(command) => catalogue::run(session, command).await,
        Command::Channel(command) => channel::run(session, command).await,
        Command::Mark(command) => ratings::run(session, command).await,
        Command::Notify(command) => notify::run(session, command).await,
        Command::Directory(command) => directory::run(session, command).await,
        Command::Authority(command) => authority::run(session, command).await,
        Command::Enquiry(args) => call_centre::run(session, args).await,
        Command::Account(command) => account::run(session, command).await,
        Command::Import(args) => migration::import(session, args).await,
        Command::Export(args) => migration::export(session, args).await,
        Command::Office(command) => offices::run(session, command).await,
        Command::Call(args) => call::run(session, args).await,
        Command::Entity(command) => cluster::entity(session, command).await,
        Command::Level(command) => cluster::level(session, command).await,
        Command::Backup(command) => backup::run(session, command).await,
        Command::RestoreFiles(args) => restore_files::run(session, args).await,
        Command::Proof(proof::ProofCommand::Deposit { directory }) => {
            proof::deposit(session, &directory).await
        }
        Command::Bench(_)
        | Command::Proof(proof::ProofCommand::Verify(_))
        | Command::Deploy(_)
        | Command::Recover(_)
        | Command::Restore(_)
        | Command::Standby(_)
        | Command::Completion { .. }
        | Command::Paper { .. } => Ok(()),
    }
}

#[cfg(test)]
mod tests;
