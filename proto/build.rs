//! Compiles every `.proto` file under `okno/` with protox (no protoc needed). It generates the Rust types and
//! services, the descriptor set for server reflection and JSON encoding, and the list of calls for clients.

use prost::Message;
use prost_types::{
    DescriptorProto, FileDescriptorSet,
    field_descriptor_proto::{Label, Type},
};
use std::{
    collections::BTreeMap,
    env,
    error::Error,
    fmt::Write,
    fs, io,
    path::{Path, PathBuf},
};

/// The stubs of `okno.v1` that this workspace uses. Other calls go through `okno-client` and the node's own router.
const USED_CLIENTS: [&str; 6] =
    ["BlankService", "CaseService", "Connectors", "FileService", "OfficeLineService", "QueueService"];
const USED_SERVERS: [&str; 2] = ["CaseService", "ClusterService"];

/// Every `.proto` below `dir`, sorted so that the generated code does not depend on the file system.
fn protos(dir: &Path, found: &mut Vec<PathBuf>) -> io::Result<()> {
    // The folder itself is watched so that an added or removed file rebuilds the crate.
    println!("cargo:rerun-if-changed={}", dir.display());
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if path.is_dir() {
            protos(&path, found)?;
        } else if path.extension().is_some_and(|e| e == "proto") {
            println!("cargo:rerun-if-changed={}", path.display());
            found.push(path);
        }
    }
    found.sort();
    Ok(())
}

/// Writes the unary methods of `okno.v1` for `src/calls.rs`. A method mutates if its request has a `RequestMeta`.
fn calls(descriptors: &FileDescriptorSet) -> Result<String, std::fmt::Error> {
    let files = || descriptors.file.iter().filter(|file| file.package() == "okno.v1");
    let messages: BTreeMap<String, &DescriptorProto> = files()
        .flat_map(|file| &file.message_type)
        .map(|message| (format!(".okno.v1.{}", message.name()), message))
        .collect();
    let (mut paths, mut calls, mut arms) = (String::new(), String::new(), String::new());
    for service in files().flat_map(|file| &file.service) {
        let unary = |method: &&prost_types::MethodDescriptorProto| {
            !method.client_streaming() && !method.server_streaming()
        };
        for method in service.method.iter().filter(unary) {
            let (request, response) = (messages[method.input_type()], messages[method.output_type()]);
            let path = format!("/okno.v1.{}/{}", service.name(), method.name());
            let mutates =
                request.field.iter().any(|f| f.name() == "meta" && f.type_name() == ".okno.v1.RequestMeta");
            let (effect, meta) = match mutates {
                true => ("Mutates", "Some(self.meta.get_or_insert_default())"),
                false => ("Reads", "None"),
            };
            let [served_by, leader, applied_index] =
                ["served_by", "leader", "applied_index"].map(|name| hint(&messages, response, name));
            writeln!(paths, "    ({path:?}, Effect::{effect}),")?;
            writeln!(arms, "        {path:?} => with.with::<v1::{}>(),", request.name())?;
            writeln!(
                calls,
                "impl Call for v1::{request} {{
    type Response = v1::{response};
    const PATH: &'static str = {path:?};
    const EFFECT: Effect = Effect::{effect};
    const SMALL_RESPONSE: bool = {small};
    const LIST_RESPONSE: bool = {list};
    fn request_meta(&mut self) -> Option<&mut RequestMeta> {{
        {meta}
    }}
    #[allow(unused_variables)]
    fn hints(response: &Self::Response) -> Hints {{
        Hints {{ served_by: {served_by}, leader: {leader}, applied_index: {applied_index} }}
    }}
}}",
                request = request.name(),
                small = !has_large(&messages, response, &mut Vec::new()),
                list = response.field.iter().any(|field| field.label() == Label::Repeated),
                response = response.name(),
            )?;
            paging(request, response, &mut calls)?;
        }
    }
    Ok(format!(
        "/// Every path with its effect.
pub const PATHS: &[(&str, Effect)] = &[\n{paths}];
/// Enters generic code from the path of a method. `None`: there is no such unary method.
pub fn with_call<W: WithCall>(path: &str, with: W) -> Option<W::Output> {{
    Some(match path {{\n{arms}        _ => return None,
    }})
}}
{calls}"
    ))
}

/// Generates `impl Paged` and `impl List` for a method that has their fields.
fn paging(request: &DescriptorProto, response: &DescriptorProto, code: &mut String) -> std::fmt::Result {
    let has = |message: &DescriptorProto, name: &str| message.field.iter().any(|field| field.name() == name);
    if !has(response, "next_page_token") {
        return Ok(());
    }
    let name = request.name();
    writeln!(
        code,
        "impl Paged for v1::{name} {{
    fn continue_after(&mut self, page: &Self::Response) -> bool {{
        self.page_token.clone_from(&page.next_page_token);
        !self.page_token.is_empty()
    }}
}}"
    )?;
    let items = response.field.iter().find(|field| field.label() == Label::Repeated);
    let Some(items) = items.filter(|_| has(request, "page_size")) else { return Ok(()) };
    let (item, items) = (items.type_name().trim_start_matches(".okno.v1."), items.name());
    writeln!(
        code,
        "impl List for v1::{name} {{
    type Item = v1::{item};
    fn limit_page_size(&mut self, most: u32) {{
        self.page_size = self.page_size.min(most);
    }}
    fn items(page: &mut Self::Response) -> &mut Vec<Self::Item> {{
        &mut page.{items}
    }}
    fn append(all: &mut Self::Response, page: Self::Response) {{
        all.{items}.extend(page.{items});
        all.meta = page.meta;
        all.next_page_token = page.next_page_token;
    }}
}}"
    )
}

/// Returns true if a message has a field of bytes or a printed sheet at any depth. `seen` ends the search in
/// recursive types.
fn has_large<'a>(
    messages: &BTreeMap<String, &'a DescriptorProto>,
    message: &'a DescriptorProto,
    seen: &mut Vec<&'a str>,
) -> bool {
    message.nested_type.iter().any(|nested| has_large(messages, nested, seen))
        || message.field.iter().any(|field| match messages.get(field.type_name()) {
            Some(inner) if !seen.contains(&field.type_name()) => {
                seen.push(field.type_name());
                has_large(messages, inner, seen)
            }
            _ => field.r#type() == Type::Bytes || field.name() == "sheet",
        })
}

/// Returns the Rust expression that reads the cluster hint `name` from a response: either its own field of
/// that name, or the field of a nested message that has `served_by`.
fn hint(messages: &BTreeMap<String, &DescriptorProto>, response: &DescriptorProto, name: &str) -> String {
    let has = |message: &DescriptorProto, name: &str| {
        message
            .field
            .iter()
            .any(|f| f.name() == name && f.r#type() == Type::Uint64 && f.label() != Label::Repeated)
    };
    // A node's status names the node itself.
    let own = [name, if name == "served_by" { "node_id" } else { name }];
    if let Some(own) = own.into_iter().find(|own| has(response, own)) {
        return format!("response.{own}");
    }
    let within = response.field.iter().filter(|f| f.label() != Label::Repeated).find(|f| {
        messages.get(f.type_name()).is_some_and(|message| has(message, "served_by") && has(message, name))
    });
    within.map_or_else(
        || "0".to_owned(),
        |f| format!("response.{}.as_ref().map_or(0, |within| within.{name})", f.name()),
    )
}

/// Implements `src/fields.rs` for the message `name` and the messages within it, unless they are already in `code`.
fn fields(descriptors: &FileDescriptorSet, name: &str, code: &mut String) -> Result<(), Box<dyn Error>> {
    let head = format!("impl Fields for v1::{name} {{");
    if code.contains(&head) {
        return Ok(());
    }
    let files = descriptors.file.iter().filter(|file| file.package() == "okno.v1");
    let message = files.flat_map(|file| &file.message_type).find(|one| one.name() == name).ok_or(name)?;
    let inner = |field: &prost_types::FieldDescriptorProto| field.type_name().replace(".okno.v1.", "");
    let arms = |borrow: &str, call: &str| {
        let (mut own, mut variants) = (String::new(), String::new());
        for field in &message.field {
            match field.oneof_index.filter(|_| !field.proto3_optional()) {
                None => own += &format!("({0:?}, path) => self.{0}.{call},\n", field.name()),
                // The only oneof is the kind of an applicant, whose variants are named after their types.
                Some(_) => {
                    let variant = format!("Some(v1::applicant::Kind::{}(one))", inner(field));
                    variants += &format!("_ if let {variant} = {borrow}self.kind => one.{call},\n");
                }
            }
        }
        own + &variants
    };
    let (get, set) = (arms("&", "field(path)"), arms("&mut ", "set_field(path, text)"));
    writeln!(
        code,
        "{head}
    fn field(&self, path: &str) -> Option<String> {{ match split(path) {{ {get} _ => path.is_empty().then(String::new) }} }}
    fn set_field(&mut self, path: &str, text: &str) -> bool {{ match split(path) {{ {set} _ => false }} }}
}}"
    )?;
    let mut within = message.field.iter().filter(|field| field.r#type() == Type::Message);
    within.try_for_each(|field| fields(descriptors, &inner(field), code))
}

/// Generates tonic's client and server of each service.
struct Stubs;

impl prost_build::ServiceGenerator for Stubs {
    fn generate(&mut self, service: prost_build::Service, code: &mut String) {
        let is_wanted = |used: &[&str]| {
            !cfg!(feature = "used-stubs-only")
                || service.package != "okno.v1"
                || used.contains(&&*service.name)
        };
        let mut generator = tonic_prost_build::configure()
            .build_client(is_wanted(&USED_CLIENTS))
            .build_server(is_wanted(&USED_SERVERS))
            .service_generator();
        let mut stubs = String::new();
        generator.generate(service, &mut stubs);
        generator.finalize(&mut stubs);
        code.push_str(&with_default_methods(&stubs));
    }
}

/// Gives the unary methods of a server trait a default body, so that a mock server still compiles when its service gains one.
/// tonic's own option for this would remove the associated stream types, which released mocks define.
fn with_default_methods(stubs: &str) -> String {
    let mut methods = stubs.split("async fn ");
    let head = methods.next().unwrap_or_default().to_owned();
    let methods = methods.map(|method| match method.split_once(';') {
        Some((signature, rest)) if !signature.contains('{') && !signature.contains("Self::") => {
            format!("{signature} {{ Err(tonic::Status::unimplemented(\"not implemented\")) }}{rest}")
        }
        _ => method.to_owned(),
    });
    Vec::from_iter(std::iter::once(head).chain(methods)).join("async fn ")
}

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed=build.rs");
    let mut files = Vec::new();
    protos(Path::new("okno"), &mut files)?;
    // Source info carries the comments, which become documentation and reach reflection clients.
    let descriptors = protox::Compiler::new(["."])?
        .include_source_info(true)
        .include_imports(true)
        .open_files(&files)?
        .file_descriptor_set();
    let out = PathBuf::from(env::var("OUT_DIR")?);
    fs::write(out.join("okno.bin"), descriptors.encode_to_vec())?;
    println!("cargo::metadata=descriptors={}", out.join("okno.bin").display());
    fs::write(out.join("calls.rs"), calls(&descriptors)?)?;
    let mut code = String::new();
    for root in ["Applicant", "Service"] {
        fields(&descriptors, root, &mut code)?;
    }
    fs::write(out.join("fields.rs"), code)?;
    let mut config = tonic_prost_build::Config::new();
    // Use `Bytes` to avoid copying bodies, ordered maps for stable printing and hashing, and type names to
    // look up a message's JSON form.
    config.bytes(["."]).btree_map(["."]).enable_type_names();
    config.service_generator(Box::new(Stubs)).compile_fds(descriptors)?;
    Ok(())
}
