//! Emulates SMEV's file store as an in-memory passive FTP server. `anonymous` uploads files; a recipient can
//! read only the folder sent to it.

use parking_lot::Mutex;
use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::timeout;

/// The login for downloads; its password is the name of the folder.
pub const READER: &str = "reader";
const FILE_MAX: u64 = 128 << 20;
/// Limit on the total size of files. Beyond this or `FILES_MAX`, the oldest files are dropped.
const STORE_MAX: usize = 512 << 20;
const FILES_MAX: usize = 4096;
const SESSIONS_MAX: usize = 32;
const LINE_MAX: u64 = 1024;
const IO_TIMEOUT: Duration = Duration::from_secs(60);

/// Files by `folder/name`, oldest first.
#[derive(Default)]
pub struct Store(Mutex<VecDeque<(String, Arc<Vec<u8>>)>>);

impl Store {
    pub fn put(&self, path: &str, bytes: Arc<Vec<u8>>) {
        let mut files = self.0.lock();
        files.retain(|(known, _)| known != path);
        files.push_back((path.into(), bytes));
        while files.len() > FILES_MAX || files.iter().map(|(_, bytes)| bytes.len()).sum::<usize>() > STORE_MAX
        {
            files.pop_front();
        }
    }

    fn get(&self, path: &str) -> Option<Arc<Vec<u8>>> {
        self.0.lock().iter().find(|(known, _)| known == path).map(|(_, bytes)| bytes.clone())
    }

    /// Name and bytes of the file in a folder.
    pub fn file_in(&self, folder: &str) -> Option<(String, Arc<Vec<u8>>)> {
        let files = self.0.lock();
        files.iter().find_map(|(path, bytes)| {
            Some((path.strip_prefix(folder)?.strip_prefix('/')?.into(), bytes.clone()))
        })
    }
}

/// Serves until the listener fails.
pub async fn serve(listener: TcpListener, store: Arc<Store>) -> io::Result<()> {
    let room = Arc::new(Semaphore::new(SESSIONS_MAX));
    loop {
        let (mut stream, _) = listener.accept().await?;
        let (place, store) = (room.clone().try_acquire_owned(), store.clone());
        tokio::spawn(async move {
            let outcome = match place {
                Ok(_place) => Session::new(stream, store).run().await,
                Err(_) => stream.write_all(b"421 Too many sessions\r\n").await,
            };
            if let Err(error) = outcome {
                tracing::debug!(%error, "an FTP session broke");
            }
        });
    }
}

enum Login {
    Nobody,
    Writer,
    /// A reader with access to this folder.
    Reader(String),
}

struct Session {
    stream: BufReader<TcpStream>,
    store: Arc<Store>,
    user: String,
    login: Login,
    folder: String,
    passive: Option<TcpListener>,
    offset: usize,
}

impl Session {
    fn new(stream: TcpStream, store: Arc<Store>) -> Self {
        let (stream, user, folder) = (BufReader::new(stream), String::new(), String::new());
        Self { stream, store, user, login: Login::Nobody, folder, passive: None, offset: 0 }
    }

    async fn send_line(&mut self, line: &str) -> io::Result<()> {
        timeout(IO_TIMEOUT, self.stream.write_all(format!("{line}\r\n").as_bytes())).await?
    }

    async fn run(mut self) -> io::Result<()> {
        self.stream.get_ref().set_nodelay(true)?;
        self.send_line("220 okno-state").await?;
        loop {
            let mut line = String::new();
            timeout(IO_TIMEOUT, (&mut self.stream).take(LINE_MAX).read_line(&mut line)).await??;
            if !line.ends_with('\n') {
                return Ok(());
            }
            let line = line.trim_end();
            let (verb, argument) = line.split_once(' ').unwrap_or((line, ""));
            let reply = self.command(&verb.to_ascii_uppercase(), argument).await?;
            self.send_line(&reply).await?;
        }
    }

    /// Resolves a name to a path from the root, without `.` and `..`.
    fn path(&self, name: &str) -> String {
        let start = if name.starts_with('/') { "" } else { &self.folder };
        let mut parts = Vec::new();
        for part in start.split('/').chain(name.split('/')).filter(|part| !matches!(*part, "" | ".")) {
            if part == ".." { _ = parts.pop() } else { parts.push(part) }
        }
        parts.join("/")
    }

    /// Returns a file that the logged-in reader may read. The folder may be omitted, because real servers
    /// differ in the initial directory.
    fn readable(&self, path: &str) -> Option<Arc<Vec<u8>>> {
        let Login::Reader(own) = &self.login else { return None };
        self.store.get(&format!("{own}/{}", path.strip_prefix(&format!("{own}/")).unwrap_or(path)))
    }

    async fn data(&mut self) -> io::Result<Option<TcpStream>> {
        let Some(listener) = self.passive.take() else { return Ok(None) };
        self.send_line("150 Go on").await?;
        Ok(Some(timeout(IO_TIMEOUT, listener.accept()).await??.0))
    }

    async fn command(&mut self, verb: &str, argument: &str) -> io::Result<String> {
        let path = self.path(argument);
        let writer = matches!(self.login, Login::Writer);
        let reply = match verb {
            "USER" => {
                (self.user, self.login) = (argument.into(), Login::Nobody);
                "331 Password"
            }
            "PASS" if self.user == "anonymous" && argument == "smev" => {
                self.login = Login::Writer;
                "230 In"
            }
            "PASS" if self.user == READER && self.store.file_in(argument).is_some() => {
                self.login = Login::Reader(argument.into());
                "230 In"
            }
            "QUIT" => "221 Bye",
            "SYST" => "215 UNIX Type: L8",
            _ if matches!(self.login, Login::Nobody) => "530 Not logged in",
            "TYPE" | "NOOP" | "OPTS" => "200 Yes",
            "PWD" => return Ok(format!("257 \"/{}\"", self.folder)),
            "MKD" if writer => return Ok(format!("257 \"/{path}\"")),
            "CWD" | "CDUP" => {
                self.folder = if verb == "CWD" { path } else { self.path("..") };
                self.folder.truncate(self.folder.floor_char_boundary(256));
                "250 Yes"
            }
            "PASV" | "EPSV" => {
                let address = self.stream.get_ref().local_addr()?.ip();
                let listener = TcpListener::bind((address, 0)).await?;
                let port = listener.local_addr()?.port();
                self.passive = Some(listener);
                let host = address.to_string().replace('.', ",");
                return Ok(match verb {
                    "PASV" => format!("227 Entering Passive Mode ({host},{},{})", port >> 8, port & 255),
                    _ => format!("229 Entering Extended Passive Mode (|||{port}|)"),
                });
            }
            "REST" => match argument.parse() {
                Ok(offset) => {
                    self.offset = offset;
                    "350 From there"
                }
                Err(_) => "501 No number",
            },
            "SIZE" => match if writer { self.store.get(&path) } else { self.readable(&path) } {
                Some(bytes) => return Ok(format!("213 {}", bytes.len())),
                None => "550 No such file",
            },
            "STOR" | "APPE" if writer && path.contains('/') => self.receive(&path, verb == "APPE").await?,
            "RETR" => self.send(&path).await?,
            "STOR" | "APPE" | "MKD" => "550 Not allowed",
            _ => "502 Not implemented",
        };
        Ok(reply.into())
    }

    async fn receive(&mut self, path: &str, append: bool) -> io::Result<&'static str> {
        let offset = std::mem::take(&mut self.offset);
        let Some(data) = self.data().await? else { return Ok("425 PASV first") };
        let mut bytes = self.store.get(path).map(|bytes| bytes.to_vec()).unwrap_or_default();
        bytes.truncate(if append { usize::MAX } else { offset });
        timeout(IO_TIMEOUT, data.take(FILE_MAX + 1).read_to_end(&mut bytes)).await??;
        if bytes.len() as u64 > FILE_MAX {
            return Ok("552 Too large");
        }
        self.store.put(path, Arc::new(bytes));
        Ok("226 Stored")
    }

    async fn send(&mut self, path: &str) -> io::Result<&'static str> {
        let offset = std::mem::take(&mut self.offset);
        let Some(bytes) = self.readable(path) else { return Ok("550 No such file") };
        let Some(mut data) = self.data().await? else { return Ok("425 PASV first") };
        timeout(IO_TIMEOUT, data.write_all(bytes.get(offset..).unwrap_or_default())).await??;
        Ok("226 Sent")
    }
}
