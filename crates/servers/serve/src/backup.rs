//! Backups: all keys and values of a running cluster, as they were in one moment, in one file.
//!
//! IDEA        A server copies its values at once (store/values.rs), and hands them out piece by
//!             piece while it goes on.
//! RULES       1. A backup has every write that was acknowledged before it began.
//!             2. The file gets its name only when it is complete and durable.
//!             3. Each piece has a checksum, and the last one counts all keys. So a file that is
//!                cut or damaged is refused.
//! MESSAGES    `BACKUP` is a read, and answers with the index of an entry. `BACKUP INDEX` answers
//!             with the next keys and values of a state that has this entry; with none at the end.

use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use tempfile::NamedTempFile;

use crate::data::{Data, pack, unpack};
use crate::disk::{Folder, contents, frame};
use crate::identity::Identity;
use crate::remote::{Remote, foreign};
use crate::security::client_of;
use crate::store::{Gap, Pair, Store};
use crate::{Address, Reach};

/// The first bytes of a backup, without and with the version.
const KIND: &[u8] = b"splitbrain backup ";
pub(crate) const MAGIC: &[u8] = b"splitbrain backup 1\n";
/// The file number in the checksums of its frames: see disk/frame.rs.
pub(crate) const FILE: u64 = u64::MAX - 1;
/// The longest wait for a server that is behind its leader.
const BEHIND_MAX: Duration = Duration::from_secs(30);

/// The server that makes a backup.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Source {
    /// Its address.
    pub address: Address,
    /// The certificate of the cluster's authority, if it has credentials.
    pub authority: Option<PathBuf>,
    /// The name and the password of a user with the role `admin`.
    pub login: Option<(String, String)>,
}

/// What a backup contains.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Contents {
    /// The number of keys.
    pub keys: u64,
    /// The number of bytes in keys and values.
    pub bytes: u64,
}

/// A frame of the file.
#[derive(Serialize, Deserialize)]
enum Part {
    Pairs(Vec<Pair>),
    End(Contents),
}

impl Source {
    /// A server without credentials.
    pub const fn new(address: Address) -> Self {
        Self { address, authority: None, login: None }
    }

    /// Connects. Returns the index of an entry after all acknowledged writes (rule 1).
    fn begin(&self) -> io::Result<(Remote, String)> {
        let tls = self.authority.as_deref().map(client_of).transpose()?;
        let mut server = Remote::connect(&self.address, tls, Reach::Anywhere)?;
        if let Some((name, password)) = &self.login {
            server.ask(&["AUTH", name, password])?;
        }
        let index = server.ask(&["BACKUP"])?.pop().ok_or_else(foreign)?;
        Ok((server, String::from_utf8_lossy(&index).into_owned()))
    }
}

impl Contents {
    fn add(&mut self, pairs: &[Pair]) {
        self.keys += pairs.len() as u64;
        self.bytes +=
            pairs.iter().map(|(key, value)| (key.len() + value.len()) as u64).sum::<u64>();
    }
}

/// Writes a backup of a running cluster into a file. An earlier backup of that name gets the
/// extension `.previous`, in case the cluster has lost data since.
///
/// # Errors
/// When the cluster has no leader, the server ends, or the file cannot be written.
pub fn back_up(source: &Source, path: &Path) -> io::Result<Contents> {
    let of_file = |error| named(&path.display(), &error);
    let of_server = |error| named(&source.address, &error);
    for path in [path, &previous(path)] {
        ensure_replaceable(path).map_err(|error| named(&path.display(), &error))?;
    }

    let (mut server, index) = source.begin().map_err(of_server)?;
    let mut fresh = Fresh::beside(path).map_err(of_file)?;
    let mut contents = Contents::default();
    loop {
        let pairs = next_piece(&mut server, &index).map_err(of_server)?;
        if pairs.is_empty() {
            return fresh.finish(contents, path).map(|()| contents).map_err(of_file);
        }
        contents.add(&pairs);
        fresh.write(&Part::Pairs(pairs)).map_err(of_file)?;
    }
}

fn previous(path: &Path) -> PathBuf {
    path.with_added_extension("previous")
}

fn ensure_replaceable(path: &Path) -> io::Result<()> {
    let mut first = Vec::new();
    _ = File::open(path).and_then(|file| file.take(KIND.len() as u64).read_to_end(&mut first));

    if path.exists() && first != KIND {
        return Err(io::Error::other("the file exists and is not a backup: choose another name"));
    }
    Ok(())
}

/// Reads a backup file, or the folder of a server, as a restore would. It changes nothing, and
/// connects to nobody.
///
/// # Errors
/// When something is missing or damaged. The error then has the kind `InvalidData`.
pub fn check_backup(path: &Path) -> io::Result<Contents> {
    fs::metadata(path).map_err(|error| named(&path.display(), &error))?;
    let checked =
        if path.is_dir() { check_folder(path) } else { read(&fs::read(path)?).map(|it| it.1) };
    let damaged = |why| io::Error::new(io::ErrorKind::InvalidData, named(&path.display(), &why));
    checked.map_err(damaged)
}

/// The keys and values in a backup file.
pub(crate) fn pieces(path: &Path) -> io::Result<Vec<Vec<Pair>>> {
    let pieces = fs::read(path).and_then(|bytes| read(&bytes));
    Ok(pieces.map_err(|error| named(&path.display(), &error))?.0)
}

/// Reads the bytes of a backup file (rule 3).
pub(crate) fn read(bytes: &[u8]) -> io::Result<(Vec<Vec<Pair>>, Contents)> {
    let frames = bytes.strip_prefix(MAGIC).ok_or_else(|| {
        let is_later = bytes.starts_with(KIND);
        io::Error::other(if is_later {
            "the backup requires a newer version of splitbrain"
        } else {
            "it is not a backup"
        })
    })?;
    let (mut pieces, mut found) = (Vec::new(), Contents::default());
    for frame in contents(FILE, frames).map_err(|_| io::Error::other("the file is damaged"))? {
        match unpack(frame)? {
            Part::Pairs(pairs) => {
                found.add(&pairs);
                pieces.push(pairs);
            }
            Part::End(counted) if counted == found => return Ok((pieces, found)),
            Part::End(_) => break,
        }
    }
    Err(io::Error::other("the file is truncated, or its end is damaged"))
}

fn check_folder(folder: &Path) -> io::Result<Contents> {
    Identity::read(folder)?;
    let disk = Data::look(Folder::to_read(folder))?;
    let why = match Store::gap_on(&disk) {
        _ if !Store::knows_members(&disk) => {
            "this is not a server's data directory (expected a path such as raft/n1)"
        }
        Some(Gap::All) => "the server had not yet received the data from its peers",
        Some(Gap::End) => "the end of the server's log is missing",
        Some(Gap::Copy) | None => {
            let state = Store::state_on(&disk);
            return Ok(Contents { keys: state.keys(), bytes: state.bytes() });
        }
    };
    Err(io::Error::other(why))
}

fn next_piece(server: &mut Remote, index: &str) -> io::Result<Vec<Pair>> {
    let begun = Instant::now();
    let words = loop {
        match server.ask(&["BACKUP", index]) {
            Err(why) if why.to_string().starts_with("TRYAGAIN") && begun.elapsed() < BEHIND_MAX => {
                std::thread::sleep(Duration::from_millis(20));
            }
            other => break other?,
        }
    };
    let mut words = words.into_iter().map(Into::into);
    Ok(std::iter::from_fn(|| words.next().zip(words.next())).collect())
}

fn named(what: &dyn std::fmt::Display, error: &io::Error) -> io::Error {
    io::Error::other(format!("{what}: {error}"))
}

/// A backup that is being written. It is removed unless it gets its name (rule 2).
struct Fresh {
    file: NamedTempFile,
    frames: u64,
}

impl Fresh {
    fn beside(path: &Path) -> io::Result<Self> {
        let mut file = NamedTempFile::with_suffix_in(".new", path.with_file_name("."))?;
        file.write_all(MAGIC)?;
        Ok(Self { file, frames: 0 })
    }

    fn write(&mut self, part: &Part) -> io::Result<()> {
        self.frames += 1;
        self.file.write_all(&frame(FILE, self.frames - 1, &pack(part)).map_err(io::Error::other)?)
    }

    fn finish(mut self, contents: Contents, path: &Path) -> io::Result<()> {
        self.write(&Part::End(contents))?;
        self.file.as_file().sync_all()?;
        if path.exists() {
            fs::rename(path, previous(path))?;
        }
        self.file.persist(path)?;
        File::open(std::path::absolute(path)?.parent().unwrap_or(path))?.sync_all()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_cut_and_no_flipped_bit_goes_unnoticed() {
        let pairs: Vec<Pair> = vec![(1.into(), 20.into()), (3.into(), 4.into())];
        let parts = [Part::Pairs(pairs.clone()), Part::End(Contents { keys: 2, bytes: 5 })];
        let frames = (0..).zip(parts).flat_map(|(at, part)| frame(FILE, at, &pack(&part)).unwrap());
        let whole: Vec<u8> = MAGIC.iter().copied().chain(frames).collect();
        assert_eq!(read(&whole).unwrap().0, [pairs]);
        for at in 0..whole.len() {
            let mut flipped = whole.clone();
            flipped[at] ^= 2;
            assert!(read(&whole[..at]).is_err() && read(&flipped).is_err(), "byte {at}");
        }
    }
}
