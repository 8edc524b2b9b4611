//! `okno-smev module new`: drafts a module from an XML schema and sample messages.
//!
//! The schema gives the structure, the types and the labels. A sample request selects the branches and optional
//! parts that matter, and the samples become the module's test. What a schema cannot say, such as which values a
//! case supplies, is guessed from names and marked for review.

mod answer;
mod example;
mod field;
pub(crate) mod instances;
pub(crate) mod model;
mod request;

use crate::{
    Error, Setup, module,
    schemas::{self, SchemaSet},
    testing, tree,
};
use model::{Definitions, Item};
use request::Request;
use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

/// Maximum length of a module's code. The kind's code is longer by `.request`, and the cluster allows 64.
const CODE_MAX: usize = 56;
/// The most rows of a sample answer that its test expects.
const ROWS_TESTED: usize = 40;
/// The word that marks a request's root element, with the words that replace it in the answer's.
const ROOT_WORDS: [(&str, &[&str]); 3] =
    [("request", &["response", "answer", "result"]), ("запрос", &["ответ"]), ("rq", &["rs"])];

/// What to draft a module from.
#[derive(Debug, Default, clap::Args)]
pub struct Options {
    /// The module's code and the name of its new folder, such as my-inn. Its kind is CODE.request
    pub code: String,
    /// The schema that defines the request and the answer. The files that it imports must be on this machine
    #[arg(long, value_name = "XSD")]
    pub schema: PathBuf,
    /// A sample request or answer, with or without its envelope. Give one request and any number of answers
    #[arg(long = "sample", value_name = "XML")]
    pub samples: Vec<PathBuf>,
    /// The name that officers see, in Russian; defaults to the schema's description of the request
    #[arg(long, value_name = "TEXT")]
    pub title: Option<String>,
    /// The request's root element, if neither a sample nor its name identifies it
    #[arg(long, value_name = "NAME")]
    pub root: Option<String>,
    /// The answer's root element, if neither a sample nor its name identifies it
    #[arg(long, value_name = "NAME")]
    pub answer_root: Option<String>,
    /// An element or attribute that is the same in every request, and so becomes a setting instead of fields
    #[arg(long = "setting", value_name = "NAME")]
    pub settings: Vec<String>,
}

/// The primary content of a sample message.
struct Sample {
    path: PathBuf,
    root: String,
    xml: String,
}

/// Quotes a text for TOML and for templates, which both read the escapes of JSON.
fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// Writes a new module into the modules' folder and runs its test. Appends a report to `lines`. A draft whose
/// test fails is kept for editing; after any other error nothing is left.
pub fn create(options: &Options, setup: &Setup, lines: &mut Vec<String>) -> Result<(), Error> {
    let code = &options.code;
    let allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '.' | '-' | '_');
    if code.len() > CODE_MAX
        || !code.starts_with(|c: char| c.is_ascii_alphanumeric())
        || !code.chars().all(allowed)
    {
        return Err(Error::Setup(format!(
            "a module's code has 1 to {CODE_MAX} of a-z, 0-9, '.', '-' and '_', and starts with a letter or digit"
        )));
    }
    let folder = setup.modules.join(code);
    if folder.exists() {
        return Err(Error::at(&folder, "it exists already: choose another code, or remove the folder"));
    }
    let (namespace, files) = schemas::bundle(&options.schema)?;
    if namespace.is_empty() {
        return Err(Error::at(
            &options.schema,
            "it has no target namespace, so SMEV cannot carry its messages",
        ));
    }
    let samples = options.samples.iter().map(|path| Sample::read(path, &namespace));
    let samples = samples.collect::<Result<Vec<_>, _>>()?;
    std::fs::create_dir_all(&setup.modules)
        .and_then(|()| std::fs::create_dir(&folder))
        .map_err(|error| Error::at(&folder, error))?;
    let draft = Draft { options, folder: &folder, namespace: &namespace };
    match draft.write(&files, samples) {
        Ok(report) => lines.extend(report),
        Err(error) => {
            // The first error says more than a failure to clean up.
            let _ = std::fs::remove_dir_all(&folder);
            return Err(error);
        }
    }
    testing::run(&[(code.as_str(), folder.as_path())], setup, lines)
}

impl Sample {
    /// Reads the outermost element of `namespace` in a file, with the namespace declarations that it inherits.
    fn read(path: &Path, namespace: &str) -> Result<Self, Error> {
        let text = schemas::read_xml(path)?;
        let document = tree::parse(&text).map_err(|message| Error::at(path, message))?;
        let content = document.descendants().find(|node| node.tag_name().namespace() == Some(namespace));
        let content = content.ok_or_else(|| {
            let found = document.root_element().tag_name().namespace().unwrap_or("no namespace");
            Error::at(path, format!("it is a message of {found}, and the schema defines {namespace}"))
        })?;
        let mut xml = text[content.range()].to_owned();
        let start_tag =
            xml[..xml.find('>').unwrap_or_default()].split_whitespace().collect::<Vec<_>>().join(" ");
        let after_name = start_tag.find([' ', '/']).unwrap_or(start_tag.len());
        for inherited in content.namespaces().filter(|one| one.name() != Some("xml")) {
            let name = inherited.name().map_or("xmlns".to_owned(), |prefix| format!("xmlns:{prefix}"));
            if !start_tag.replace(" =", "=").contains(&format!(" {name}=")) {
                xml.insert_str(
                    after_name,
                    &format!(" {name}=\"{}\"", quick_xml::escape::escape(inherited.uri())),
                );
            }
        }
        Ok(Self { path: path.to_owned(), root: content.tag_name().name().to_owned(), xml })
    }
}

/// Returns true if a root element is named like an answer.
fn is_answer(root: &str) -> bool {
    let name = root.to_lowercase().replace("соответ", "");
    ["response", "answer", "ответ"].iter().any(|word| name.contains(word)) || root.ends_with("Rs")
}

/// Returns true if the two root elements are named like a request and its answer.
fn are_paired(request: &str, answer: &str) -> bool {
    let (request, answer) = (request.to_lowercase(), answer.to_lowercase());
    ROOT_WORDS.iter().any(|(word, others)| {
        request.contains(word) && others.iter().any(|other| request.replace(word, other) == answer)
    })
}

fn only<T>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|_| items.next().is_none())
}

/// Returns the root elements of the request and of the answer.
fn choose_roots<'a>(
    options: &'a Options,
    samples: &'a [Sample],
    roots: &[&'a str],
) -> Result<(&'a str, Option<&'a str>), String> {
    let sampled = || samples.iter().map(|sample| sample.root.as_str());
    let all = || roots.iter().copied();
    let named_answer = options.answer_root.as_deref().or_else(|| sampled().find(|root| is_answer(root)));
    let may_ask = |root: &&str| !is_answer(root) && Some(*root) != named_answer;
    let has_answer = |root: &&str| match named_answer {
        Some(answer) => are_paired(root, answer),
        None => all().any(|answer| are_paired(root, answer)),
    };
    let request = (options.root.as_deref())
        .or_else(|| sampled().find(may_ask))
        .or_else(|| only(all().filter(has_answer)))
        .or_else(|| only(all().filter(may_ask)))
        .ok_or_else(|| {
            format!("name the request's root element with --root; the schema has: {}", roots.join(", "))
        })?;
    let answer = named_answer
        .or_else(|| sampled().find(|root| *root != request))
        .or_else(|| all().find(|root| are_paired(request, root)))
        .or_else(|| only(all().filter(|root| is_answer(root))));
    Ok((request, answer))
}

/// Formats pairs as an inline TOML table.
fn table<'a>(pairs: impl Iterator<Item = (&'a String, &'a String)>) -> String {
    let pairs: Vec<_> = pairs.map(|(name, value)| format!("{name} = {}", quoted(value))).collect();
    format!("{{ {} }}", pairs.join(", "))
}

fn sample_fields(request: &Request) -> String {
    table(request.fields.iter().filter_map(|field| Some((&field.name, field.sample.as_ref()?))))
}

struct Draft<'a> {
    options: &'a Options,
    folder: &'a Path,
    namespace: &'a str,
}

impl Draft<'_> {
    fn kind(&self) -> String {
        format!("{}.request", self.options.code)
    }

    fn put(&self, name: &str, text: &str) -> Result<(), Error> {
        let path = self.folder.join(name);
        let parent = path.parent().unwrap_or(self.folder);
        std::fs::create_dir_all(parent).map_err(|error| Error::at(parent, error))?;
        crate::write_atomically(&path, |out| out.write_all(text.as_bytes()))
    }

    /// Writes all files of the module and returns the report. `files` are the names and texts of the schemas.
    fn write(&self, files: &[(String, String)], samples: Vec<Sample>) -> Result<Vec<String>, Error> {
        let of_schema = |message: String| Error::at(&self.options.schema, message);
        let documents = files.iter().map(|(_, text)| tree::parse(text));
        let documents = documents.collect::<Result<Vec<_>, _>>().map_err(of_schema)?;
        let mut definitions =
            Definitions::new(self.namespace, documents.iter().map(|file| file.root_element()));
        let (root, answer_root) =
            choose_roots(self.options, &samples, &definitions.roots()).map_err(of_schema)?;
        let root = definitions.expand(root).map_err(of_schema)?;
        let answer_root = answer_root.map(|name| definitions.expand(name)).transpose().map_err(of_schema)?;
        if let Some(name) = self.options.settings.iter().find(|name| !root.has_part(name)) {
            return Err(of_schema(format!(
                "--setting {name}: {} has no such element or attribute",
                root.name
            )));
        }
        let (requests, answers): (Vec<_>, Vec<_>) =
            samples.into_iter().partition(|sample| sample.root == root.name);
        if let Some(second) = requests.get(1) {
            return Err(Error::at(&second.path, "it is a second sample request; give only one"));
        }

        files.iter().try_for_each(|(name, text)| self.put(name, text))?;
        let schemas = SchemaSet::of(self.folder, &Setup::default())?;
        schemas.find(self.namespace)?;
        let sample = requests.first();
        let parsed = sample.map(|sample| {
            schemas.check(self.namespace, &sample.xml).map_err(|error| Error::at(&sample.path, error))?;
            tree::parse(&sample.xml).map_err(|message| Error::at(&sample.path, message))
        });
        let parsed = parsed.transpose()?;
        let content = parsed.as_ref().map(|document| document.root_element());
        let request = request::draft(&root, content, &self.options.settings).map_err(of_schema)?;
        self.put("request.xml", &request.template)?;
        self.put("answer.j2", &answer::draft(answer_root.as_ref(), &root))?;
        // A running connector loads the folder as soon as it has this file.
        self.put(module::FILE, &self.manifest(&root, &request))?;
        self.write_tests(&request, sample, &answers)?;

        let names: Vec<_> = request.fields.iter().map(|field| field.name.as_str()).collect();
        let mut report = vec![
            format!("drafted the kind {} in {}", self.kind(), self.folder.display()),
            format!("fields: {}", names.join(", ")),
        ];
        report.extend(request.settings.iter().map(|setting| {
            format!(
                "SET THIS in module.toml: {} = {} ({})",
                setting.name,
                quoted(&setting.value),
                setting.label
            )
        }));
        if !request.omitted.is_empty() {
            let names = request.omitted.iter().cloned().collect::<Vec<_>>().join(", ");
            report.push(format!("left out, unless a sample has them: {names}"));
        }
        report.extend(request.notes.iter().map(|note| format!("CHECK THIS: {note}")));
        if answer_root.is_none() {
            report.push("CHECK THIS: the answer's root element is unknown (--answer-root), so its rows have no labels".to_owned());
        }
        if answers.is_empty() {
            report.push("CHECK THIS: no sample answer was given, so answer.j2 has no test".to_owned());
        }
        Ok(report)
    }

    fn manifest(&self, root: &Item, request: &Request) -> String {
        let given = self.options.title.as_deref().map(|title| crate::error::one_line(title, 300));
        let title = field::bilingual(
            given.as_deref().filter(|title| !title.is_empty()).unwrap_or(root.title()),
            &root.name,
        );
        let mut lines = vec![
            "# Drafted by `okno-smev module new`. Labels come from the schema, and each `fill` is a guess: review them.".to_owned(),
            format!("format = 1\n\n[module]\ncode = \"{}\"\ntitle = {title}\nchannel = \"smev\"", self.options.code),
            "\n[connector]".to_owned(),
        ];
        lines.extend(request.settings.iter().map(|setting| {
            format!("{} = {}   # SET THIS: {}", setting.name, quoted(&setting.value), setting.label)
        }));
        lines.push(format!("\n[[kind]]\ncode = \"{}\"\ntitle = {title}", self.kind()));
        if !request.one_of.is_empty() {
            let names: Vec<_> = request.one_of.iter().map(|name| quoted(name)).collect();
            lines.push(format!("one_of = [{}]", names.join(", ")));
        }
        lines.extend([
            format!(
                "\n[kind.connector]\nnamespace = {}\nroot = {}",
                quoted(self.namespace),
                quoted(&root.name)
            ),
            "request = \"request.xml\"\nanswer = \"answer.j2\"".to_owned(),
            "repeatable = false   # CHECK THIS: true if a request changes nothing at the authority"
                .to_owned(),
            format!("sample = {}", sample_fields(request)),
        ]);
        lines.extend(request.fields.iter().flat_map(field::Field::to_toml));
        lines.join("\n") + "\n"
    }

    /// Writes the samples and the tests. An answer's test expects what the draft reads in it now.
    fn write_tests(
        &self,
        request: &Request,
        sample: Option<&Sample>,
        answers: &[Sample],
    ) -> Result<(), Error> {
        let head = format!("\n[[test]]\nkind = \"{}\"", self.kind());
        let mut lines = vec![
            format!("# Run these with `okno-smev module test {}`.", self.options.code),
            head.clone(),
            format!(
                "settings = {}",
                table(request.settings.iter().map(|setting| (&setting.name, &setting.value)))
            ),
            format!("fields = {}", sample_fields(request)),
        ];
        if let Some(sample) = sample {
            self.put("samples/request.xml", &sample.xml)?;
            lines.push("request = \"samples/request.xml\"".to_owned());
        }
        let kinds = module::read(self.folder, &Setup::default(), &Arc::new(crate::gar::Register::at(None)))?;
        let kind = kinds.first().ok_or_else(|| Error::at(self.folder, "the draft has no kind"))?;
        for (number, sample) in answers.iter().enumerate() {
            let answer = kind.answer(&sample.xml).map_err(|error| Error::at(&sample.path, error))?;
            let name = format!("samples/answer-{}.xml", number + 1);
            self.put(&name, &sample.xml)?;
            lines.extend([
                head.clone(),
                format!("answer = \"{name}\"\noutcome = {}", serde_json::json!(answer.outcome)),
                format!("summary = {}\nrows = [", quoted(&answer.summary)),
            ]);
            let rows = answer.sections.iter().flat_map(|section| &section.rows).take(ROWS_TESTED);
            lines.extend(rows.map(|row| format!("  [{}, {}],", quoted(&row.label), quoted(&row.value))));
            lines.push("]".to_owned());
        }
        self.put(testing::FILE, &(lines.join("\n") + "\n"))
    }
}
