//! Starts the WebDriver server of a headless browser. `OKNO_BROWSER` chooses `chromium` (`make setup-test`) or `firefox`,
//! which must be in the `PATH` with geckodriver (`make firefox`). The default is Chromium's headless shell, if it is
//! installed: it has the same engine without the browser's own interface, and needs a third less time.

use crate::process::Process;
use fantoccini::wd::WebDriverCompatibleCommand;
use serde_json::{Map, Value, json};
use std::{
    io::{self, BufRead, BufReader, Read},
    net::{Ipv4Addr, TcpListener},
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::atomic::{AtomicBool, Ordering::Relaxed},
};
use tempfile::TempDir;

/// Restricts Chromium to this host. Pages need nothing external, and tests must not reach anything else.
const LOCAL_ONLY: &str = "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE *.localhost, EXCLUDE 127.0.0.1";
/// Makes Chromium exit when its pipe to the driver closes, so that it does not outlive a killed test.
const WITH_DRIVER: &str = "--remote-debugging-pipe";
const HEADLESS_SHELL: &str = "/usr/bin/chromium-headless-shell";
/// Keeps the headless shell from starting a renderer process for every page.
const ONE_RENDERER: [&str; 2] = [
    "--disable-features=BackForwardCache,RenderDocument,SpareRendererForSitePerProcess,ProactivelySwapBrowsingInstance",
    "--disable-site-isolation-trials",
];
/// How many free ports are offered to a driver, because another process may take one first.
const PORT_TRIES: usize = 5;

pub fn is_firefox() -> bool {
    match std::env::var("OKNO_BROWSER").unwrap_or_default().as_str() {
        "" | "chromium" => false,
        "firefox" => true,
        other => panic!("OKNO_BROWSER is {other:?}; expected chromium or firefox"),
    }
}

static NEEDS_WHOLE_BROWSER: AtomicBool = AtomicBool::new(false);

/// Keeps this process from using the headless shell, which saves no downloads.
pub fn use_whole_browser() {
    NEEDS_WHOLE_BROWSER.store(true, Relaxed);
}

fn is_headless_shell() -> bool {
    !NEEDS_WHOLE_BROWSER.load(Relaxed)
        && std::env::var("OKNO_BROWSER").unwrap_or_default().is_empty()
        && Path::new(HEADLESS_SHELL).exists()
}

pub struct Driver {
    pub port: u16,
    /// The driver and the browser that it started. Both are killed on drop.
    _process: Process,
    profile: TempDir,
}

impl Driver {
    /// Returns the driver, and the capabilities of a browser with a window of this size.
    pub fn start(width: u32, height: u32) -> (Self, Map<String, Value>) {
        let profile = tempfile::Builder::new().prefix("okno-browser-").tempdir().expect("a temporary folder");
        // Neither driver can choose its port. geckodriver 0.33 then refuses all requests. chromedriver takes a port that is
        // free for IPv6, and exits if it is not free for IPv4.
        let started = (0..PORT_TRIES).find_map(|_| {
            let free = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).and_then(|socket| socket.local_addr());
            let port = format!("--port={}", free.expect("a free port").port());
            if is_firefox() {
                let root = format!("--profile-root={}", profile.path().display());
                launch("geckodriver", &[&port, &root], "Listening on 127.0.0.1:")
            } else {
                launch("chromedriver", &[&port], "started successfully on port ")
            }
        });
        let (process, port) = started.expect("the driver says where it listens");
        let driver = Self { port, _process: process, profile };
        std::fs::create_dir(driver.downloads()).expect("a folder for downloads");
        let capabilities = driver.capabilities(width, height);
        (driver, capabilities)
    }

    pub fn downloads(&self) -> PathBuf {
        self.profile.path().join("downloads")
    }

    fn capabilities(&self, width: u32, height: u32) -> Map<String, Value> {
        let (name, options) = if is_firefox() {
            let options = json!({
                "args": ["-headless", format!("--width={width}"), format!("--height={height}")],
                "prefs": {
                    // Without DNS and proxies, Firefox reaches only this host.
                    "network.dns.disabled": true,
                    "network.proxy.type": 0,
                    "browser.region.network.url": "",
                    "browser.download.folderList": 2,
                    "browser.download.dir": self.downloads(),
                    "browser.download.alwaysOpenPanel": false,
                },
            });
            ("moz:firefoxOptions", options)
        } else {
            let size = format!("--window-size={width},{height}");
            let folder = format!("--user-data-dir={}", self.profile.path().display());
            let mut options = json!({
                "args": ["--headless=new", WITH_DRIVER, "--no-sandbox", "--disable-dev-shm-usage", "--disable-gpu", "--hide-scrollbars", LOCAL_ONLY, size, folder],
                "prefs": {
                    "download.default_directory": self.downloads(),
                    "profile.default_content_setting_values.automatic_downloads": 1,
                },
            });
            if is_headless_shell() {
                options["binary"] = json!(HEADLESS_SHELL);
                options["args"].as_array_mut().expect("a list").extend(ONE_RENDERER.map(Value::from));
            }
            ("goog:chromeOptions", options)
        };
        // Accept the prompt that appears when leaving a page with unsaved input.
        let prompts = ("unhandledPromptBehavior".to_owned(), json!("accept"));
        // Without this name, chromedriver waits for a first page that the shell never opens.
        let shell = is_headless_shell().then(|| ("browserName".to_owned(), json!("chrome-headless-shell")));
        [(name.to_owned(), options), prompts].into_iter().chain(shell).collect()
    }
}

/// Starts a driver and reads its port, which follows `marker` in its output. Returns `None` if it exits first.
fn launch(program: &str, arguments: &[&str], marker: &str) -> Option<(Process, u16)> {
    let mut command = Command::new(program);
    // In the default locale, Chromium cannot save a download under a Russian name.
    command.env("LC_ALL", "C.UTF-8");
    command.args(arguments).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut process = Process::start(command, program)
        .unwrap_or_else(|error| panic!("{program}: {error}; see docs/contributor/testing.md"));
    let (stdout, errors) = process.take_output().expect("piped");
    let mut stdout = BufReader::new(stdout);
    let port = stdout
        .by_ref()
        .lines()
        .map_while(Result::ok)
        .inspect(|line| eprintln!("{program}: {line}"))
        .find_map(|line| line.split_once(marker)?.1.trim_end_matches('.').parse().ok())?;
    discard(stdout);
    discard(errors);
    Some((process, port))
}

/// Reads a pipe to its end, so that the browser never blocks on writing to it.
fn discard(mut pipe: impl Read + Send + 'static) {
    std::thread::spawn(move || io::copy(&mut pipe, &mut io::sink()));
}

/// A list of mouse actions in WebDriver's JSON. Fantoccini's own actions write coordinates as fractions, which the
/// geckodriver of old Firefox versions rejects.
#[derive(Debug)]
pub(super) struct Mouse(pub Value);

impl WebDriverCompatibleCommand for Mouse {
    fn endpoint(&self, base: &url::Url, session: Option<&str>) -> Result<url::Url, url::ParseError> {
        base.join(&format!("session/{}/actions", session.unwrap_or_default()))
    }

    fn method_and_body(&self, _: &url::Url) -> (http::Method, Option<String>) {
        let mouse = json!({ "type": "pointer", "id": "mouse", "parameters": { "pointerType": "mouse" }, "actions": self.0 });
        (http::Method::POST, Some(json!({ "actions": [mouse] }).to_string()))
    }
}

/// A command of Chromium's DevTools protocol, with its parameters.
#[derive(Debug)]
pub(super) struct DevTools(pub &'static str, pub Value);

impl WebDriverCompatibleCommand for DevTools {
    fn endpoint(&self, base: &url::Url, session: Option<&str>) -> Result<url::Url, url::ParseError> {
        base.join(&format!("session/{}/goog/cdp/execute", session.unwrap_or_default()))
    }

    fn method_and_body(&self, _: &url::Url) -> (http::Method, Option<String>) {
        (http::Method::POST, Some(json!({ "cmd": self.0, "params": self.1 }).to_string()))
    }
}
