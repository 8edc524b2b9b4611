//! The commands of `okno-smev` that concern modules, schemas and addresses.

use crate::{Envelope, Error, Kind, Kinds, MessageInfo, Setup, XML_BYTES_MAX, draft, gar, schemas, testing};
use okno_client::state::Answer;
use std::{
    collections::BTreeSet,
    io::Write,
    path::{Path, PathBuf},
};

/// To be flattened into a program's commands.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Manages the government XML schemas, against which all outbound messages are validated
    #[command(subcommand)]
    Schemas(Schemas),
    /// Drafts, lists, tries out and tests data kinds
    #[command(subcommand)]
    Module(Module),
    /// Manages the state address register (GAR)
    #[command(subcommand)]
    Addresses(Addresses),
}

#[derive(Debug, clap::Subcommand)]
pub enum Schemas {
    /// Installs the schemas that the modules need from a folder of unpacked schemas, and lists those still
    /// missing
    Install { folder: PathBuf },
    /// Lists the namespaces that the modules need, and whether each is installed
    List,
    /// Checks an XML file against the installed schemas
    Check { file: PathBuf },
}

#[derive(Debug, clap::Subcommand)]
pub enum Module {
    /// Drafts a module from an XML schema and sample messages: its fields, its templates and a test
    New(draft::Options),
    /// Runs the tests in the test.toml of one module or of all. Sends nothing
    Test {
        /// The code of the module
        module: Option<String>,
    },
    /// Lists all data kinds with their namespaces
    List,
    /// Prints the XML that a kind generates from fields, or an answer as an officer would see it. Sends
    /// nothing
    Try {
        /// The code of the kind, such as fns.egrul
        kind: String,
        /// The request's fields as a JSON object; defaults to the module's sample
        #[arg(long, value_name = "JSON")]
        fields: Option<String>,
        /// An XML file with the primary content of an answer
        #[arg(long, value_name = "FILE", conflicts_with_all = ["fields", "incoming"])]
        answer: Option<PathBuf>,
        /// An XML file with the primary content of an inbound request
        #[arg(long, value_name = "FILE", conflicts_with = "fields")]
        incoming: Option<PathBuf>,
        /// An attachment of an answer, as XML or a ZIP archive
        #[arg(long, value_name = "FILE", conflicts_with_all = ["fields", "answer", "incoming"])]
        attachment: Option<PathBuf>,
    },
}

#[derive(Debug, clap::Subcommand)]
pub enum Addresses {
    /// Imports one region from gar_xml.zip, replacing any earlier import
    Import {
        archive: PathBuf,
        /// The region's number, such as 42
        #[arg(long, value_parser = clap::value_parser!(u8).range(1..=99))]
        region: u8,
    },
    /// Applies gar_delta_xml.zip files, the oldest first
    Update {
        #[arg(required = true)]
        archives: Vec<PathBuf>,
    },
    /// Looks an address up, as an officer would
    Find {
        #[arg(required = true)]
        text: Vec<String>,
    },
}

impl Command {
    /// Runs the command and prints its result to `out`. Blocks; an import may take minutes.
    pub fn run(&self, setup: &Setup, out: &mut dyn Write) -> Result<(), Error> {
        let mut lines = Vec::new();
        let done = match self {
            Self::Schemas(command) => command.run(setup, &mut lines),
            Self::Module(command) => command.run(setup, &mut lines),
            Self::Addresses(command) => command.run(setup, &mut lines),
        };
        let printed = lines.iter().try_for_each(|line| writeln!(out, "{line}"));
        done.and(printed.map_err(|error| Error::Setup(format!("cannot print: {error}"))))
    }
}

fn folder<'a>(path: &'a Option<PathBuf>, key: &str) -> Result<&'a Path, Error> {
    path.as_deref().ok_or_else(|| Error::Setup(format!("the settings name no folder `{key}` in [kinds]")))
}

fn text_of(file: &Path) -> Result<String, Error> {
    okno_client::text::read_text(file, XML_BYTES_MAX as u64).map_err(|error| Error::at(file, error))
}

fn schema_of(kind: &Kind) -> String {
    match kind.has_schema() {
        Ok(true) if kind.bundles_schema() => "in the module".to_owned(),
        Ok(true) => "installed".to_owned(),
        Ok(false) => "NOT INSTALLED".to_owned(),
        Err(error) => format!("BROKEN ({error})"),
    }
}

impl Schemas {
    fn run(&self, setup: &Setup, lines: &mut Vec<String>) -> Result<(), Error> {
        let kinds = Kinds::open(setup)?;
        let remote = || kinds.iter().filter(|kind| !kind.is_local());
        match self {
            Self::List => {
                let statuses = remote().map(|kind| format!("{}: {}", kind.namespace(), schema_of(kind)));
                lines.extend(statuses.collect::<BTreeSet<_>>());
            }
            Self::Check { file } => {
                schemas::check(folder(&setup.schemas, "schemas")?, &text_of(file)?)?;
                lines.push(format!("{} is valid", file.display()));
            }
            Self::Install { folder: from } => {
                let wanted = remote()
                    .filter(|kind| !kind.bundles_schema())
                    .flat_map(|kind| kind.namespaces().to_vec())
                    .chain(remote().flat_map(|kind| kind.package_namespaces().map(str::to_owned)));
                let done = schemas::install(from, folder(&setup.schemas, "schemas")?, &wanted.collect())?;
                lines.extend(done.unreadable.iter().map(|message| format!("skipped {message}")));
                lines.extend(
                    done.installed
                        .iter()
                        .map(|(namespace, files)| format!("installed {namespace} (files: {files})")),
                );
                for (namespace, why) in &done.missing {
                    let is_served =
                        |kind: &Kind| done.installed.iter().any(|(own, _)| kind.namespaces().contains(own));
                    let packs = |kind: &Kind| kind.package_namespaces().any(|own| own == namespace);
                    let needs =
                        |kind: &&Kind| packs(kind) || (kind.namespace() == namespace && !is_served(kind));
                    let needy: Vec<_> = remote().filter(needs).collect();
                    if needy.is_empty() {
                        continue;
                    }
                    if needy.iter().all(|kind| kind.has_schema() == Ok(true)) {
                        lines.push(format!("kept {namespace}"));
                    } else {
                        let codes = needy.iter().map(|kind| kind.code()).collect::<Vec<_>>().join(", ");
                        lines.push(format!("MISSING {namespace}, for {codes}: {why}"));
                    }
                }
                if done.installed.is_empty() {
                    return Err(Error::at(from, "nothing was installed; archives must be unpacked first"));
                }
            }
        }
        Ok(())
    }
}

impl Module {
    fn run(&self, setup: &Setup, lines: &mut Vec<String>) -> Result<(), Error> {
        if let Self::New(options) = self {
            return draft::create(options, setup, lines);
        }
        let kinds = Kinds::open(setup)?;
        if let Self::Test { module } = self {
            let wanted =
                kinds.iter().filter(|kind| module.as_deref().is_none_or(|code| code == kind.module()));
            let modules: BTreeSet<_> = wanted.map(|kind| (kind.module(), kind.folder())).collect();
            if let (Some(code), true) = (module, modules.is_empty()) {
                return Err(Error::at(&setup.modules, format!("there is no module {code}")));
            }
            return testing::run(&Vec::from_iter(modules), setup, lines);
        }
        let Self::Try { kind, fields, answer, incoming, attachment } = self else {
            lines.extend(kinds.iter().map(|kind| match kind.is_local() {
                true => format!("{:<28} answered here", kind.code()),
                false => format!("{:<28} {}, schema {}", kind.code(), kind.namespace(), schema_of(kind)),
            }));
            return Ok(());
        };
        let kind = kinds.get(kind).ok_or_else(|| {
            let known = kinds.iter().map(Kind::code).collect::<Vec<_>>().join(", ");
            Error::Setup(format!("there is no kind {kind}; there are: {known}"))
        })?;
        if let Some(file) = answer {
            show(&kind.answer(&text_of(file)?)?, lines);
        } else if let Some(file) = attachment {
            let answers = kind.read_file(&std::fs::read(file).map_err(|error| Error::at(file, error))?)?;
            if answers.is_empty() {
                return Err(Error::at(file, format!("{} finds nothing to read in it", kind.code())));
            }
            answers.iter().for_each(|answer| show(answer, lines));
        } else if let Some(file) = incoming {
            let parsed = kind.read(&text_of(file)?)?;
            lines.push(parsed.fields.to_string());
            show(&parsed.answer, lines);
        } else {
            let given = fields.as_deref().map(serde_json::from_str).transpose();
            let fields =
                given.map_err(|error| Error::Fields(error.to_string()))?.unwrap_or_else(|| kind.sample());
            let about =
                MessageInfo { id: uuid::Uuid::new_v4().to_string(), now: jiff::Timestamp::now(), test: true };
            match (kind.is_local(), kind.can_request()) {
                (true, _) => show(&kind.answer_locally(&fields)?, lines),
                (_, true) => lines.push(kind.request(&fields, &about)?),
                _ => lines.push(kind.respond(&fields, &about)?),
            }
            let envelope = kind.envelope(&fields, &about)?;
            if envelope != Envelope::default() {
                lines.push(format!("<!-- {envelope:?} -->"));
            }
            for document in kind.package(&fields, &about)? {
                lines.extend([format!("<!-- {} in the package -->", document.name), document.xml]);
            }
            if !kind.is_local() && !kind.has_schema()? {
                lines.push(format!("<!-- not checked: the schema {} is not installed -->", kind.namespace()));
            }
        }
        Ok(())
    }
}

impl Addresses {
    fn run(&self, setup: &Setup, lines: &mut Vec<String>) -> Result<(), Error> {
        let folder = folder(&setup.addresses, "addresses")?;
        match self {
            Self::Import { archive, region } => lines.push(gar::import(archive, *region, folder)?),
            Self::Update { archives } => gar::update(archives, folder, lines)?,
            Self::Find { text } => {
                show(&gar::Register::at(Some(folder.to_owned())).answer(&text.join(" "))?, lines)
            }
        }
        Ok(())
    }
}

fn show(answer: &Answer, lines: &mut Vec<String>) {
    lines.push(format!("{:?}: {}", answer.outcome, answer.summary));
    for section in &answer.sections {
        lines.push(format!("\n{}", section.title));
        lines.extend(section.rows.iter().map(|row| format!("  {}: {}", row.label, row.value)));
    }
    lines.extend(answer.charges.iter().map(|charge| format!("charge {}", serde_json::json!(charge))));
    lines.extend(answer.payments.iter().map(|payment| format!("payment {}", serde_json::json!(payment))));
    lines.extend(answer.details.iter().map(|(name, value)| format!("detail {name} = {value}")));
    if answer.more {
        lines.push("there is a further page".to_owned());
    }
}
