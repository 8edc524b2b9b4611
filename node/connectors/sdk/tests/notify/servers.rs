//! Loopback servers that receive notices: Debian's Exim, which delivers only into a temporary folder, and a
//! fake SMS gateway. The end-to-end tests use them too.

#![allow(dead_code, reason = "three programs of tests take what each needs")]

use std::{
    fs,
    net::Ipv4Addr,
    os::unix::fs::{MetadataExt, PermissionsExt},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
};

pub const PASSWORD: &str = "made-up-password";
const SOON: Duration = Duration::from_secs(60);
/// `nobody`: Exim delivers nothing as root.
const NOBODY: u32 = 65_534;

/// An Exim server that accepts mail for `example.test` and `пример.test` from senders authenticated over TLS.
/// `gone@` and `moved@` are unknown, and `busy@` is deferred. `yandex@` is unknown in the words of Yandex, and
/// `spam@` is refused in those of Mail.ru.
pub struct Exim {
    process: Child,
    folder: tempfile::TempDir,
    pub starttls: u16,
    pub tls: u16,
}

impl Exim {
    pub async fn start() -> Self {
        let program = ["/usr/local/lib/exim4/exim4", "/usr/sbin/exim4"]
            .into_iter()
            .find(|path| Path::new(path).exists());
        let program = program.expect("Exim is there: make setup-test");
        let folder = tempfile::tempdir().expect("a folder");
        let home = folder.path();
        let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate");
        let own = fs::metadata(home).expect("there");
        let (user, group) = if own.uid() == 0 { (NOBODY, NOBODY) } else { (own.uid(), own.gid()) };
        std::os::unix::fs::chown(home, Some(user), Some(group)).expect("its own");
        // These sockets reserve the ports until Exim listens. `SO_REUSEADDR` lets Exim bind them too.
        let reserved = [(); 2].map(|()| {
            let socket = tokio::net::TcpSocket::new_v4().expect("a socket");
            socket.set_reuseaddr(true).expect("a socket option");
            socket.bind((Ipv4Addr::LOCALHOST, 0).into()).expect("a port");
            socket
        });
        let [starttls, tls] = reserved.each_ref().map(|socket| socket.local_addr().expect("bound").port());
        let settings = format!(
            r#"primary_hostname = mail.example.test
exim_path = {program}
exim_user = {user}
exim_group = {group}
deliver_drop_privilege = true
keep_environment =
spool_directory = {home}/spool
log_file_path = {home}/%slog
pid_file_path = {home}/pid
local_interfaces = 127.0.0.1
daemon_smtp_ports = {starttls} : {tls}
tls_on_connect_ports = {tls}
tls_certificate = {home}/server.pem
tls_privatekey = {home}/server.key
auth_advertise_hosts = ${{if def:tls_in_cipher {{*}}}}
acl_smtp_rcpt = recipient
begin acl
recipient:
  require message = relay not permitted
          authenticated = *
  deny    local_parts = gone
          message = no such mailbox
  deny    local_parts = moved
          message = 550 5.1.1 User unknown in relay recipient table
  deny    local_parts = yandex
          message = 550 5.7.1 No such user!
  deny    local_parts = spam
          message = 550 spam message rejected
  defer   local_parts = busy
          message = try later
  accept  domains = example.test : xn--e1afmkfd.test
begin routers
all:
  driver = accept
  transport = folder
begin transports
folder:
  driver = appendfile
  directory = {home}/mail
  maildir_format
  envelope_to_add
  user = {user}
  group = {group}
begin authenticators
PLAIN:
  driver = plaintext
  server_prompts = :
  server_condition = ${{if and {{{{eq{{$auth2}}{{mfc}}}}{{eq{{$auth3}}{{{PASSWORD}}}}}}}}}
"#,
            home = home.display()
        );
        let key = made.signing_key.serialize_pem();
        for (name, text) in [("exim.conf", settings), ("server.pem", made.cert.pem()), ("server.key", key)] {
            fs::write(home.join(name), text).expect("written");
            fs::set_permissions(home.join(name), fs::Permissions::from_mode(0o644)).expect("readable");
        }
        let log = fs::File::create(home.join("stderr")).expect("a file");
        let mut command = Command::new(program);
        command.arg("-C").arg(home.join("exim.conf")).arg("-bdf").stdin(Stdio::null()).stderr(log);
        let exim = Self { process: command.spawn().expect("Exim starts"), folder, starttls, tls };
        let began = Instant::now();
        while TcpStream::connect((Ipv4Addr::LOCALHOST, starttls)).await.is_err() {
            assert!(began.elapsed() < SOON, "Exim does not listen: {}", exim.log());
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        exim
    }

    pub fn certificate(&self) -> PathBuf {
        self.folder.path().join("server.pem")
    }

    pub fn log(&self) -> String {
        let read = |name| fs::read_to_string(self.folder.path().join(name)).unwrap_or_default();
        ["stderr", "mainlog", "paniclog"].map(read).concat()
    }

    /// Waits until at least `count` e-mails are delivered and returns them all.
    pub async fn emails(&self, count: usize) -> Vec<Email> {
        let began = Instant::now();
        loop {
            let files = fs::read_dir(self.folder.path().join("mail/new")).into_iter().flatten().flatten();
            let emails: Vec<_> =
                files.map(|file| Email(fs::read_to_string(file.path()).expect("text"))).collect();
            if emails.len() >= count {
                return emails;
            }
            assert!(began.elapsed() < SOON, "{} of {count} letters: {}", emails.len(), self.log());
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
}

impl Drop for Exim {
    fn drop(&mut self) {
        let _gone = self.process.kill();
        let _gone = self.process.wait();
    }
}

/// A raw e-mail as stored in the mailbox.
#[derive(Debug)]
pub struct Email(pub String);

impl Email {
    /// Returns a header's value, or the text for "", as parsed by Python's independent mail library.
    pub fn read(&self, header: &str) -> String {
        let script = "import email, email.policy, os, sys\n\
            letter = email.message_from_bytes(os.fsencode(sys.argv[1]), policy=email.policy.default)\n\
            assert not letter.defects\n\
            said = '|'.join(letter.get_all(sys.argv[2], [])) if sys.argv[2] else letter.get_content()\n\
            sys.stdout.buffer.write(said.replace('\\r\\n', '\\n').strip().encode('utf-8', 'surrogateescape'))";
        let output = Command::new("python3").args(["-c", script, &self.0, header]).output().expect("Python");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).expect("UTF-8")
    }
}

/// A request as it came.
#[derive(Debug, Clone)]
pub struct ReceivedRequest {
    pub head: String,
    pub body: String,
}

/// A fake SMS gateway with a scripted response.
pub struct Gateway {
    pub port: u16,
    state: Arc<Mutex<(u16, String, Vec<ReceivedRequest>)>>,
}

impl Gateway {
    pub async fn start() -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.expect("a port");
        let port = listener.local_addr().expect("bound").port();
        let state = Arc::new(Mutex::new((200, r#"{"status":"ok"}"#.to_owned(), Vec::new())));
        let shared = state.clone();
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let Some(requests) = request(&mut stream).await else { continue };
                let answer = {
                    let (status, body, all) = &mut *shared.lock().expect("the state");
                    all.push(requests);
                    format!("HTTP/1.1 {status} X\r\nContent-Length: {}\r\n\r\n{body}", body.len())
                };
                let _gone = stream.write_all(answer.as_bytes()).await;
            }
        });
        Self { port, state }
    }

    pub fn answers(&self, status: u16, body: &str) {
        let state = &mut *self.state.lock().expect("the state");
        (state.0, state.1) = (status, body.to_owned());
    }

    pub fn requests(&self) -> Vec<ReceivedRequest> {
        self.state.lock().expect("the state").2.clone()
    }
}

async fn request(stream: &mut TcpStream) -> Option<ReceivedRequest> {
    let mut seen = Vec::new();
    loop {
        stream.read_buf(&mut seen).await.ok().filter(|read| *read > 0)?;
        let text = String::from_utf8_lossy(&seen);
        let Some((head, body)) = text.split_once("\r\n\r\n") else { continue };
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        if body.len() >= length.unwrap_or(0) {
            return Some(ReceivedRequest { head: head.to_owned(), body: body.to_owned() });
        }
    }
}
