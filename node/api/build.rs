//! Generates the gRPC adapters' method table from the contract: one `impl Rpc` for each method of `okno.v1`.

use prost::Message;
use prost_types::FileDescriptorSet;
use std::{env, error::Error, fmt::Write, fs, path::PathBuf};

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed=build.rs");
    let contract = env::var("DEP_OKNO_PROTO_DESCRIPTORS")?;
    println!("cargo:rerun-if-changed={contract}");
    let descriptors = FileDescriptorSet::decode(fs::read(contract)?.as_slice())?;
    let files = || descriptors.file.iter().filter(|file| file.package() == "okno.v1");
    let has_request_meta = |name: &str| {
        let messages = files().flat_map(|file| &file.message_type).filter(|message| message.name() == name);
        messages
            .flat_map(|message| &message.field)
            .any(|field| field.name() == "meta" && field.type_name() == ".okno.v1.RequestMeta")
    };
    let (mut paths, mut code) = (String::new(), String::new());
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
            writeln!(paths, "    {path:?},")?;
            writeln!(
                code,
                "impl Rpc for v1::{request} {{
    const PATH: &'static str = {path:?};
    type Response = v1::{response};
}}
impl {kind} for v1::{request} {{}}"
            )?;
            if kind == "Unary" && has_request_meta(request) {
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
    writeln!(code, "/// The path of every method.\npub const PATHS: &[&str] = &[\n{paths}];")?;
    fs::write(PathBuf::from(env::var("OUT_DIR")?).join("methods.rs"), code)?;
    Ok(())
}
