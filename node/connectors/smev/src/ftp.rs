//! A client for SMEV's FTP file store. Each file uses its own passive session on a blocking thread.

use crate::{Transient, settings::Ftp};
use bytes::Bytes;
use std::{
    io::{self, Read},
    net::{SocketAddr, TcpStream, ToSocketAddrs},
    time::Duration,
};
use suppaftp::{FtpError, FtpResult, FtpStream, Status, types::FileType};

/// Attempts per file, as in the official client.
const ATTEMPTS: usize = 3;

/// The address, credentials and I/O timeout of an FTP session.
#[derive(Clone)]
pub struct Session {
    pub ftp: Ftp,
    pub io_timeout: Duration,
}

fn connect(address: SocketAddr, io_timeout: Duration) -> io::Result<TcpStream> {
    let stream = TcpStream::connect_timeout(&address, io_timeout)?;
    stream.set_read_timeout(Some(io_timeout))?;
    stream.set_write_timeout(Some(io_timeout))?;
    Ok(stream)
}

impl Session {
    fn open(&self) -> FtpResult<FtpStream> {
        let found = self.ftp.address.to_socket_addrs().map_err(FtpError::Io)?.next();
        let address = found.ok_or_else(|| FtpError::Io(io::ErrorKind::NotFound.into()))?;
        let io_timeout = self.io_timeout;
        let control = connect(address, io_timeout).map_err(FtpError::Io)?;
        // Use only the port of the server's data address, so that it cannot redirect us to another host.
        let data = move |named: SocketAddr| {
            connect(SocketAddr::new(address.ip(), named.port()), io_timeout).map_err(FtpError::Io)
        };
        let mut stream = FtpStream::connect_with_stream(control)?.passive_stream_builder(data);
        stream.login(&self.ftp.user, &self.ftp.password)?;
        stream.transfer_type(FileType::Binary)?;
        Ok(stream)
    }

    async fn work<T: Send + 'static>(
        self,
        work: impl Fn(&mut FtpStream) -> FtpResult<T> + Send + 'static,
    ) -> Result<T, Transient> {
        let attempt = move || -> FtpResult<T> {
            let mut stream = self.open()?;
            let done = work(&mut stream)?;
            // The transfer is complete, so a failed QUIT does not matter.
            drop(stream.quit());
            Ok(done)
        };
        let attempts = move || (1..ATTEMPTS).fold(attempt(), |last, _| last.or_else(|_| attempt()));
        let failed = |why: String| Transient(format!("Файловое хранилище СМЭВ недоступно: {why}"));
        let done = tokio::task::spawn_blocking(attempts).await.map_err(|error| failed(error.to_string()))?;
        done.map_err(|error| failed(error.to_string()))
    }

    /// Puts a file into a new folder.
    pub async fn put(self, folder: String, name: String, bytes: Bytes) -> Result<(), Transient> {
        self.work(move |stream| {
            // Ignore the error, because an earlier attempt may have created the folder. If it is really
            // missing, `cwd` fails.
            drop(stream.mkdir(&folder));
            stream.cwd(&folder)?;
            stream.put_file(&name, &mut &bytes[..]).map(|_| ())
        })
        .await
    }

    /// Downloads a file of at most `most` bytes, from its path or from `folder`. The inner error is a
    /// permanent failure.
    pub async fn get(
        self,
        folder: String,
        path: String,
        most: u64,
    ) -> Result<Result<Bytes, &'static str>, Transient> {
        self.work(move |stream| {
            let name = path.rsplit('/').next().unwrap_or_default();
            // Servers differ in a login's initial directory, so try several paths.
            for place in [path.as_str(), &format!("{folder}/{name}"), name] {
                let mut bytes = Vec::new();
                let read = stream
                    .retr(place, |data| data.take(most + 1).read_to_end(&mut bytes).map_err(FtpError::Io));
                match read {
                    _ if bytes.len() as u64 > most => return Ok(Err("файл слишком велик")),
                    Ok(_) => return Ok(Ok(bytes.into())),
                    Err(FtpError::UnexpectedResponse(response))
                        if response.status == Status::FileUnavailable => {}
                    Err(error) => return Err(error),
                }
            }
            Ok(Err("файла нет в хранилище СМЭВ"))
        })
        .await
    }
}
