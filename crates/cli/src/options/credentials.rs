//! The options of `splitbrain credentials`.

use std::path::PathBuf;

use clap::Args;

use super::values::{Peer, Role, peer};

#[derive(Args, Debug)]
pub(crate) struct Credentials {
    /// The folder for the files; it is made if it is missing
    pub(crate) folder: PathBuf,
    /// Make certificates for these servers: n1=10.0.0.1:7001,n2=db2:7001,...
    #[arg(long, value_name = "SERVERS", value_delimiter = ',', value_parser = peer)]
    pub(crate) peers: Vec<Peer>,
    /// Further names or addresses by which clients find these servers
    #[arg(long, value_name = "NAMES", value_delimiter = ',', requires = "peers")]
    pub(crate) hosts: Vec<String>,
    /// Add this user, or replace it. The first user is called 'default', unless you name it
    #[arg(long, value_name = "NAME")]
    pub(crate) user: Option<String>,
    /// What the user may do: read; write, which includes read; or admin, which includes all
    /// commands [default: write; the user 'default': admin]
    #[arg(long, requires = "user")]
    pub(crate) role: Option<Role>,
    /// Read the user's password from a line of standard input, in place of a random one
    #[arg(long, requires = "user")]
    pub(crate) password_stdin: bool,
}
