//! The options of `splitbrain backup`.

use std::path::PathBuf;

use clap::Args;

use super::values::Address;

#[derive(Args, Debug)]
pub(crate) struct Backup {
    /// The file of the backup. With --check, also a copy of a server's folder
    pub(crate) file: PathBuf,
    /// The address of any server of the cluster
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:7001")]
    pub(crate) from: Address,
    /// Make no backup, but check that this one is whole. No server is needed
    #[arg(long, conflicts_with_all = ["from", "cacert"])]
    pub(crate) check: bool,
    /// For a cluster with credentials: its file ca.pem. The password is read from a line of
    /// standard input
    #[arg(long, value_name = "FILE")]
    pub(crate) cacert: Option<PathBuf>,
    /// The user, who must have the role admin
    #[arg(long, value_name = "NAME", default_value = "default", requires = "cacert")]
    pub(crate) user: String,
}
