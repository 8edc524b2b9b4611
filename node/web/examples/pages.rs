//! Serves the web pages against a running development cluster. It compiles in seconds, so you can work on the
//! pages without restarting the nodes.
//!
//! Start `okno dev --dir /tmp/dev` once. After every change, run `cargo run -p okno-web --example pages --
//! --dir /tmp/dev --port 8080` and open http://n9.okno.localhost:8080

use anyhow::{Context, Result};
use clap::Parser;
use okno_client::{Client, Settings, TlsFiles};
use std::path::PathBuf;

#[derive(Debug, Parser)]
struct Arguments {
    /// Directory of the cluster (`okno dev --dir`).
    #[arg(long)]
    dir: PathBuf,
    #[arg(long, default_value_t = 8080)]
    port: u16,
}

#[tokio::main]
async fn main() -> Result<()> {
    tracing_subscriber::fmt().with_env_filter("okno=debug,info").init();
    let arguments = Arguments::parse();
    let text = std::fs::read(arguments.dir.join("dev.json")).context("reading dev.json")?;
    let dev: serde_json::Value = serde_json::from_slice(&text)?;
    let path = |place: &str| dev.pointer(place).and_then(|text| text.as_str()).map(PathBuf::from);
    let tls = TlsFiles {
        ca: path("/authorities/clients/certificate").context("no authority")?,
        cert: path("/identities/web~1pages/certificate").context("no certificate for pages")?,
        key: path("/identities/web~1pages/key").context("no key for pages")?,
    };
    let nodes = dev["nodes"].as_array().context("no nodes")?;
    let endpoints = nodes.iter().filter_map(|node| node["clients"].as_str()).map(str::to_owned).collect();
    let client = Client::new(Settings::new(endpoints, tls))?;
    let address = format!("http://n9.okno.localhost:{}", arguments.port);
    println!("{address}");
    let settings = okno_web::Settings {
        addresses: vec![address],
        domain: "okno.localhost".to_owned(),
        ..Default::default()
    };
    let socket = tokio::net::TcpListener::bind(("127.0.0.1", arguments.port)).await?;
    okno_web::serve(settings, client, socket, async { drop(tokio::signal::ctrl_c().await) }).await?;
    Ok(())
}
