//! The identity of a server: a small file in its folder that says whose data this is.
//!
//! PROBLEM     Operators start a server with the folder of another server or cluster, with an old
//!             copy, or with fewer options than before. Its log alone looks right in all cases.
//! IDEA        The file has the name of the server, the id of its cluster, and the options that a
//!             restart must not lose. It also has the time at which the file system created it. A
//!             copy of the file has another one.
//! CAVEATS     A snapshot of a whole file system keeps this time, and some file systems have none.
//!             Then a copy cannot be told from the original.
//! READ NEXT   net/greeting.rs: how a cluster gets its id

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use serde::{Deserialize, Serialize};
use splitbrain_core::NodeId;

use crate::Address;
use crate::net::ClusterId;

const FILE: &str = "server.json";
const FORMAT: &str = "splitbrain-server";
/// The version of the whole folder. Version 1 has no such file.
const VERSION: u32 = 2;

/// Whose data a folder has.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Identity {
    pub(crate) name: NodeId,
    pub(crate) cluster: ClusterId,
    /// The address on which the server has listened.
    pub(crate) listen: Address,
    /// The folder with its certificate and its users, if it is protected.
    pub(crate) credentials: Option<PathBuf>,
}

/// An identity that was read.
#[derive(Debug)]
pub(crate) struct Found {
    pub(crate) identity: Identity,
    /// Whether the file is a copy of the one that the server has written.
    pub(crate) is_copy: bool,
}

#[derive(Deserialize)]
struct Head {
    format: String,
    version: u32,
}

#[derive(Serialize, Deserialize)]
struct Written {
    format: String,
    version: u32,
    name: String,
    cluster: String,
    listen: String,
    credentials: Option<PathBuf>,
    /// In nanoseconds since 1970.
    created: Option<u64>,
}

impl Identity {
    /// Reads the file in this folder, if there is one.
    ///
    /// # Errors
    /// When it is damaged, or from a later version.
    pub(crate) fn read(folder: &Path) -> io::Result<Option<Found>> {
        let path = folder.join(FILE);
        let bytes = match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            other => other?,
        };
        let (identity, written) =
            parse(&bytes).map_err(|why| io::Error::other(format!("{FILE}: {why}")))?;
        let is_copy = written.zip(created(&fs::metadata(path)?)).is_some_and(|(it, now)| it != now);
        Ok(Some(Found { identity, is_copy }))
    }

    /// Replaces the file in this folder, durably. The folder then counts as the original.
    ///
    /// # Errors
    /// When that fails.
    pub(crate) fn save(&self, folder: &Path) -> io::Result<()> {
        let fresh = folder.join(FILE).with_extension("new");
        _ = fs::remove_file(&fresh); // left by an attempt that has failed
        let mut file = File::create_new(&fresh)?;
        let written = Written {
            format: FORMAT.into(),
            version: VERSION,
            name: self.name.to_string(),
            cluster: self.cluster.to_string(),
            listen: self.listen.to_string(),
            credentials: self.credentials.clone(),
            created: created(&file.metadata()?),
        };
        file.write_all((serde_json::to_string_pretty(&written)? + "\n").as_bytes())?;
        file.sync_all()?;
        fs::rename(fresh, folder.join(FILE))?;
        File::open(folder)?.sync_all()
    }
}

/// The identity in a file, and the time at which the original was created.
pub(crate) fn parse(bytes: &[u8]) -> Result<(Identity, Option<u64>), String> {
    let text = splitbrain_text_file::decode(bytes).map_err(|why| why.to_string())?;
    let Head { format, version } = serde_json::from_str(&text).map_err(|why| why.to_string())?;
    if format != FORMAT {
        return Err(format!("unsupported format {format:?}: expected {FORMAT:?}"));
    }
    if version != VERSION {
        return Err(format!(
            "the data directory uses format version {version}, which requires a newer version of \
             splitbrain"
        ));
    }
    let Written { name, cluster, listen, credentials, created, .. } =
        serde_json::from_str(&text).map_err(|why| why.to_string())?;
    let (name, cluster, listen) = (name.parse()?, cluster.parse()?, listen.parse()?);
    Ok((Identity { name, cluster, listen, credentials }, created))
}

fn created(file: &fs::Metadata) -> Option<u64> {
    u64::try_from(file.created().ok()?.duration_since(UNIX_EPOCH).ok()?.as_nanos()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_of_another_kind_or_version_is_refused() {
        let text = r#"{"format": "splitbrain-server", "version": 2, "name": "n2",
            "cluster": "00000000000000ff", "listen": "db2:7001", "credentials": "/keys"}"#;
        let (identity, _) = parse(format!("\u{feff}{text}").as_bytes()).unwrap();
        assert_eq!((identity.name, identity.cluster), (NodeId(1), ClusterId::Known(255)));
        for (old, new, why) in [
            (": 2", ": 3", "requires a newer version"),
            ("-server", "-recipe", "unsupported format"),
            ("ff", "fg", "not a valid cluster ID"),
            ("}", "", "EOF"),
        ] {
            let said = parse(text.replace(old, new).as_bytes()).unwrap_err();
            assert!(said.contains(why), "{said}");
        }
    }
}
