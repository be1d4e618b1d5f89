//! The recorder: it writes down what a node receives, while the server works.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use splitbrain_core::{Disk as _, Effect, NodeId, Time};

use super::{FILE, Head, Input, MAGIC, Note, bytes};
use crate::data::pack;
use crate::disk::frame;
use crate::store::{Disk, Store};

/// A recording in progress.
#[derive(Debug)]
pub(crate) struct Recorder {
    node: NodeId,
    path: PathBuf,
    /// `None` after its end.
    file: Option<File>,
    frames: u64,
    /// The notes that are not written yet.
    notes: Vec<u8>,
    /// The bytes of all notes.
    bytes: u64,
    /// The checksum of the effects since the last input.
    sum: crc32fast::Hasher,
    last: Time,
}

/// The maximum size of the notes in one recording.
const BYTES_MAX: u64 = 256 << 20;
/// The maximum size of a server's earlier recordings. The oldest ones are removed, because a server
/// that fails at each start must not fill the disk.
const EARLIER_MAX: u64 = 768 << 20;
/// The number of records in a frame.
const RECORDS: usize = 100;

impl Recorder {
    /// Begins a recording in this folder, before the node starts with this disk.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub(crate) fn begin(
        folder: &Path,
        (node, nodes): (NodeId, u16),
        disk: &Disk,
        seed: u64,
        wall: Time,
    ) -> io::Result<Self> {
        let begun = Self::create(folder, node).and_then(|mut recorder| {
            let version = env!("CARGO_PKG_VERSION").into();
            let (register, unsynced) = (disk.get().clone(), disk.unsynced());
            let records = disk.log().len() as u64;
            let head = Head { version, node, nodes, seed, wall, register, records, unsynced };
            recorder.write(&pack(&head))?;
            for records in disk.log().chunks(RECORDS) {
                recorder.write(&pack(&records))?;
            }
            Ok(recorder)
        });
        begun.map_err(|error| io::Error::other(format!("{}: {error}", folder.display())))
    }

    fn create(folder: &Path, node: NodeId) -> io::Result<Self> {
        fs::create_dir_all(folder)?;
        let path = next_file(folder, node)?;
        let mut file = File::options().write(true).create_new(true).mode(0o600).open(&path)?;
        file.write_all(MAGIC)?;
        let (notes, sum) = (Vec::new(), crc32fast::Hasher::new());
        let file = Some(file);
        Ok(Self { node, path, file, frames: 0, notes, bytes: 0, sum, last: Time::ZERO })
    }

    /// The node gets this input next (rule 1).
    pub(crate) fn input(&mut self, now: Time, wall: Time, input: &Input) {
        let after = now.as_nanos().saturating_sub(self.last.as_nanos());
        self.last = now;
        self.notes.extend(pack(&Note::Input(after, wall, input)));
    }

    /// The server performs this effect next (rule 2).
    pub(crate) fn effect(&mut self, effect: &Effect<Store>, disk: &Disk) {
        self.sum.update(&bytes(effect, disk));
    }

    /// All effects of the last input are performed.
    pub(crate) fn done(&mut self) {
        let sum = std::mem::take(&mut self.sum).finalize();
        self.notes.extend(pack(&Note::<&Input>::Done(sum)));
    }

    /// Writes all notes. An error or a full recording ends it (rule 3). Returns whether it goes on.
    pub(crate) fn flush(&mut self) -> bool {
        let notes = std::mem::take(&mut self.notes);
        if notes.is_empty() || self.file.is_none() {
            return self.file.is_some();
        }
        self.bytes += notes.len() as u64;
        let why = match self.write(&notes) {
            Ok(()) if self.bytes <= BYTES_MAX => return true,
            Ok(()) => "the size limit was reached".into(),
            Err(error) => error.to_string(),
        };
        self.file = None;
        eprintln!("{}: stopped recording to {}: {why}", self.node, self.path.display());
        false
    }

    fn write(&mut self, content: &[u8]) -> io::Result<()> {
        let frame = frame(FILE, self.frames, content).map_err(io::Error::other)?;
        self.frames += 1;
        self.file.as_mut().map_or(Ok(()), |file| file.write_all(&frame))
    }
}

/// A handler that panics leaves notes behind.
impl Drop for Recorder {
    fn drop(&mut self) {
        self.flush();
    }
}

/// The name of the next recording of this node. Removes the oldest ones.
fn next_file(folder: &Path, node: NodeId) -> io::Result<PathBuf> {
    let mut earlier = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name();
        let number = name.to_str().and_then(|name| {
            let name = name.strip_prefix(&format!("{node}-"))?;
            name.strip_suffix(".recording")?.parse::<u64>().ok()
        });
        if let Some(number) = number {
            earlier.push((number, entry.metadata()?.len()));
        }
    }
    earlier.sort_unstable();
    let path = |number: u64| folder.join(format!("{node}-{number}.recording"));
    let mut size = 0;
    for (number, bytes) in earlier.iter().rev() {
        size += bytes;
        if size > EARLIER_MAX {
            fs::remove_file(path(*number))?;
        }
    }
    Ok(path(earlier.last().map_or(1, |(last, _)| last + 1)))
}
