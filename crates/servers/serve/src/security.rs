//! Security in a network: certificates for the servers, passwords for their clients.
//!
//! PROBLEM     Whoever reaches the port of a server that trusts everybody can read all data, and
//!             write into the log as if it was the leader.
//! IDEA        A cluster has a certificate authority of its own. Each server has a certificate
//!             with its name, and shows it to the others. Clients encrypt their connections, too,
//!             and have a password. All of this is in one folder of files.
//! RULES       1. What counts is the name of a server in its certificate, never its address.
//!             2. Passwords are compared in constant time, and not by the thread that serves the
//!                clients: a slow hash would keep them waiting.
//!             3. Files that have changed are read again, for new connections. If that fails, the
//!                server goes on with what it knows.
//! READ NEXT   certificates.rs → users.rs → door.rs

mod certificates;
mod door;
mod users;

use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use splitbrain_core::NodeId;
use tempfile::NamedTempFile;

pub use certificates::make_certificates;
pub(crate) use certificates::{Tls, client_of, encrypted, is_of};
pub(crate) use door::{Door, Login};
pub use users::{Role, add_user, has_users};

use users::Users;

/// The time between two looks at the files.
const LOOK: Duration = Duration::from_secs(1);

/// The credentials of a server.
#[derive(Debug)]
pub(crate) struct Credentials {
    folder: PathBuf,
    me: NodeId,
    tls: Tls,
    users: Arc<Users>,
    looked: Instant,
    seen: Vec<Option<SystemTime>>,
}

impl Credentials {
    /// Reads the credentials of the server `me` in this folder.
    ///
    /// # Errors
    /// When a file is missing or wrong.
    pub(crate) fn read(folder: &Path, me: NodeId) -> io::Result<Self> {
        let seen = changes(folder, me); // before the files, so that no change is missed
        let (tls, users) = (Tls::read(folder, me)?, Arc::new(Users::read(folder)?));
        Ok(Self { folder: folder.into(), me, tls, users, looked: Instant::now(), seen })
    }

    /// The settings for encrypted connections.
    pub(crate) const fn tls(&self) -> &Tls {
        &self.tls
    }

    /// Reads the files again, if they have changed. Returns whether they have (rule 3).
    fn renew(&mut self) -> bool {
        if self.looked.elapsed() < LOOK {
            return false;
        }
        self.looked = Instant::now();
        let seen = changes(&self.folder, self.me);
        if seen == self.seen {
            return false;
        }
        self.seen = seen;
        match Self::read(&self.folder, self.me) {
            Ok(new) => *self = new,
            Err(error) => {
                eprintln!(
                    "{}: reload failed, keeping the old certificates and users: {error}",
                    self.me
                );
                return false;
            }
        }
        true
    }
}

/// The last changes of a server's files.
fn changes(folder: &Path, me: NodeId) -> Vec<Option<SystemTime>> {
    let files = [certificates::files(folder, me).to_vec(), vec![folder.join(users::FILE)]].concat();
    let changed = |file| fs::metadata(file).and_then(|file| file.modified()).ok();
    files.into_iter().map(changed).collect()
}

fn in_file(file: &Path, error: impl std::fmt::Display) -> io::Error {
    io::Error::other(format!("{}: {error}", file.display()))
}

/// Writes a file that only its owner can read. Nobody sees a part of it.
fn write_secret(file: &Path, text: &str) -> io::Result<()> {
    let written = || -> io::Result<()> {
        let mut secret = NamedTempFile::new_in(file.with_file_name("."))?;
        secret.write_all(text.as_bytes())?;
        secret.as_file().sync_all()?;
        Ok(secret.into_temp_path().persist(file)?)
    };
    written().map_err(|error| in_file(file, error))
}
