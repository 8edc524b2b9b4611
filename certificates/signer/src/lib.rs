//! Signs and checks signatures by GOST R 34.10-2012, behind a local socket.
