//! Generates the gRPC adapters' method table from the contract: one `impl Rpc` for each method of `okno.v1`, and one
//! `impl NamesCases` for each message.

use prost::Message;
use prost_types::{
    DescriptorProto, FieldDescriptorProto, FileDescriptorSet,
    field_descriptor_proto::{Label, Type},
};
use std::{collections::BTreeSet, env, error::Error, fmt::Write, fs, path::PathBuf};

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed=build.rs");
    let contract = env::var("DEP_OKNO_PROTO_DESCRIPTORS")?;
    println!("cargo:rerun-if-changed={contract}");
    let descriptors = FileDescriptorSet::decode(fs::read(contract)?.as_slice())?;
    let files = || descriptors.file.iter().filter(|file| file.package() == "okno.v1");
    let has_field = |name: &str, field_name: &str, type_name: &str| {
        let messages = files().flat_map(|file| &file.message_type).filter(|message| message.name() == name);
        messages
            .flat_map(|message| &message.field)
            .any(|field| field.name() == field_name && field.type_name() == type_name)
    };
    let mut code = String::new();
    for service in files().flat_map(|file| &file.service) {
        for method in &service.method {
            let path = format!("/okno.v1.{}/{}", service.name(), method.name());
            let [request, response] =
                [method.input_type(), method.output_type()].map(|name| name.trim_start_matches(".okno.v1."));
            let kind = match (method.client_streaming(), method.server_streaming()) {
                (false, false) => "Unary",
                (false, true) => "ServerStream",
                (true, true) => "Duplex",
                (true, false) => return Err(format!("{path}: client streams have no adapter").into()),
            };
            let name = method.name();
            let call = if has_field(request, "read", ".okno.v1.ReadOptions") { "ReadCall<C>" } else { "C" };
            writeln!(
                code,
                "impl Rpc for v1::{request} {{
    const METHOD: &'static Method = Method::{name};
    type Response = v1::{response};
    type Call<C> = {call};
}}
impl {kind} for v1::{request} {{}}"
            )?;
            if kind == "Unary" && has_field(request, "meta", ".okno.v1.RequestMeta") {
                writeln!(
                    code,
                    "impl Write for v1::{request} {{
    fn take_meta(&mut self) -> Option<v1::RequestMeta> {{
        self.meta.take()
    }}
}}"
                )?;
            }
        }
    }
    let messages: Vec<_> = files().flat_map(|file| &file.message_type).collect();
    names_cases(&messages, &mut code)?;
    fs::write(PathBuf::from(env::var("OUT_DIR")?).join("methods.rs"), code)?;
    Ok(())
}

/// Returns whether a field holds a case's id, or one of the messages in `holders`.
fn names_a_case(field: &FieldDescriptorProto, holders: &BTreeSet<&str>) -> bool {
    match field.r#type() {
        Type::String => matches!(field.name(), "case_id" | "case"),
        // An inquiry into the trail names cases without showing them.
        Type::Message if field.type_name() == ".okno.v1.AuditCase" => false,
        Type::Message => holders.contains(field.type_name().trim_start_matches(".okno.v1.")),
        _ => false,
    }
}

/// Generates the code that finds the case ids in each message, at any depth.
fn names_cases(messages: &[&DescriptorProto], code: &mut String) -> std::fmt::Result {
    let mut holders = BTreeSet::new();
    while let Some(next) = messages.iter().find(|message| {
        !holders.contains(message.name())
            && message.name() != "ListAuditRecordsRequest"
            && message.field.iter().any(|field| names_a_case(field, &holders))
    }) {
        holders.insert(next.name());
    }
    for message in messages {
        let name = message.name();
        if !holders.contains(name) {
            writeln!(code, "impl NamesCases for v1::{name} {{}}")?;
            continue;
        }
        writeln!(code, "impl NamesCases for v1::{name} {{\n    fn cases(&self, found: &mut Vec<Uuid>) {{")?;
        for field in message.field.iter().filter(|field| names_a_case(field, &holders)) {
            let own = field.name();
            let oneof = field.oneof_index.filter(|_| !field.proto3_optional());
            if let Some(oneof) = oneof.and_then(|index| message.oneof_decl.get(usize::try_from(index).ok()?))
            {
                let (module, oneof) = (snake_case(name), oneof.name());
                let variant = format!("v1::{module}::{}::{}", camel_case(oneof), camel_case(own));
                writeln!(
                    code,
                    "        if let Some({variant}(one)) = &self.{oneof} {{ one.cases(found); }}"
                )?;
            } else if field.label() == Label::Repeated {
                writeln!(code, "        for one in &self.{own} {{ one.cases(found); }}")?;
            } else if field.r#type() == Type::Message || field.proto3_optional() {
                writeln!(code, "        if let Some(one) = &self.{own} {{ one.cases(found); }}")?;
            } else {
                writeln!(code, "        self.{own}.cases(found);")?;
            }
        }
        writeln!(code, "    }}\n}}")?;
    }
    Ok(())
}

fn snake_case(name: &str) -> String {
    let mut snake = String::new();
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && !snake.is_empty() {
            snake.push('_');
        }
        snake.push(letter.to_ascii_lowercase());
    }
    snake
}

fn camel_case(name: &str) -> String {
    name.split('_').map(|word| word[..1].to_ascii_uppercase() + &word[1..]).collect()
}
