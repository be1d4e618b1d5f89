//! A disk that fails on request, for `splitbrain chaos`.
//!
//! PROBLEM     `kill -9` tests no sync: what a process has written is in the memory of the
//!             operating system, which outlives the process.
//! IDEA        The server notes in the file `synced` how much of its log is durable. Chaos kills
//!             the server, and then takes the rest away, as a power cut does ([`cut_power`]). While
//!             there is a file `broken`, all writes and syncs fail.
//! RULES       Only a server that was started for such a test looks at these files.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use splitbrain_core::Rng;

use super::frame::MARK_FILE;

const SYNCED: &str = "synced";
const BROKEN: &str = "broken";
/// The bytes that a disk writes at once.
const SECTOR: u64 = 512;

/// The error of a disk that fails on request.
pub(crate) const ON_REQUEST: &str = "injected disk failure";

/// The notes of a server about its current file.
#[derive(Debug)]
pub(super) struct Trial {
    broken: PathBuf,
    synced: File,
    /// The number of the current file, its length, and the length of its synced part.
    file: u64,
    length: u64,
    durable: u64,
}

impl Trial {
    pub(super) fn open(folder: &Path) -> io::Result<Self> {
        let mut options = OpenOptions::new();
        let synced = options.create(true).truncate(false).write(true).open(folder.join(SYNCED))?;
        Ok(Self { broken: folder.join(BROKEN), synced, file: 0, length: 0, durable: 0 })
    }

    pub(super) fn created(&mut self, name: &str) {
        (self.file, self.length, self.durable) = (number(name).unwrap_or(0), 0, 0);
    }

    pub(super) const fn appended(&mut self, bytes: usize) {
        self.length += bytes as u64;
    }

    pub(super) fn synced(&mut self) -> io::Result<()> {
        self.check()?;
        self.durable = self.length;
        self.note()
    }

    /// Notes how much of the current file is durable. A rename needs a new note, too: the last one
    /// may describe the file that was replaced.
    pub(super) fn note(&self) -> io::Result<()> {
        self.synced.write_all_at(format!("{:020} {:020}", self.file, self.durable).as_bytes(), 0)
    }

    /// The error of a disk that fails at the moment.
    pub(super) fn check(&self) -> io::Result<()> {
        if self.broken.exists() { Err(io::Error::other(ON_REQUEST)) } else { Ok(()) }
    }
}

/// The number in the name of a segment: 7 in `7.part` and `7.new`.
fn number(name: &str) -> Option<u64> {
    name.strip_suffix(".part").or_else(|| name.strip_suffix(".new"))?.parse().ok()
}

/// Lets the disk in this folder fail, or ends that.
pub(crate) fn set_broken(folder: &Path, is_broken: bool) -> io::Result<()> {
    let file = folder.join(BROKEN);
    match is_broken {
        true => File::create(file).map(drop),
        false if file.exists() => fs::remove_file(file),
        false => Ok(()),
    }
}

/// Whether a server has noted in this folder what it has synced.
pub(crate) fn has_notes(folder: &Path) -> bool {
    folder.join(SYNCED).is_file()
}

/// Whether a server has written anything to this folder.
pub(crate) fn has_data(folder: &Path) -> bool {
    fs::read_dir(folder).is_ok_and(|all| all.flatten().any(|entry| entry.file_name() != BROKEN))
}

/// Takes away what a killed server had not synced: all of it, or any part.
pub(crate) fn cut_power(folder: &Path, rng: &mut Rng) -> io::Result<()> {
    let Ok(noted) = fs::read_to_string(folder.join(SYNCED)) else { return Ok(()) };
    _ = fs::remove_file(folder.join(MARK_FILE)); // it is not synced; an error: there is none
    let mut noted = noted.split(' ').map(|number| number.parse().unwrap_or(0));
    let (last, length): (u64, u64) = (noted.next().unwrap_or(0), noted.next().unwrap_or(0));
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name();
        let Some(file) = name.to_str().and_then(number).filter(|file| *file >= last) else {
            continue;
        };
        let synced = if file == last { length } else { 0 };
        let mut log = OpenOptions::new().read(true).write(true).open(entry.path())?;
        let mut unsynced = Vec::new();
        log.seek(SeekFrom::Start(synced))?;
        log.read_to_end(&mut unsynced)?;
        // The zeros at the end of a file are no data.
        let Some(last) = unsynced.iter().rposition(|byte| *byte != 0) else { continue };
        let end = synced + if rng.below(3) == 0 { 0 } else { rng.below(last as u64 + 2) };
        log.set_len(end)?;
        for sector in (synced / SECTOR..end.div_ceil(SECTOR)).filter(|_| rng.below(3) == 0) {
            let lost = (sector * SECTOR).max(synced)..((sector + 1) * SECTOR).min(end);
            log.write_all_at(&lost.clone().map(|_| 0).collect::<Vec<u8>>(), lost.start)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use splitbrain_core::Key;

    use super::super::{Folder, Log};
    use super::*;

    #[test]
    fn a_power_cut_takes_only_what_was_not_synced() {
        let temporary = tempfile::tempdir().unwrap();
        let folder = temporary.path().join("n1");
        let open = || {
            let mut frames = 0;
            let files = Folder::open(&folder)?.on_trial()?;
            let log = Log::open(files, &mut |_| {
                frames += 1;
                Ok(())
            })?;
            Ok::<_, io::Error>((log, frames))
        };
        for seed in 0..50 {
            let (mut log, before) = open().unwrap();
            log.write(b"change").unwrap();
            drop(log);
            assert_eq!(before, seed, "seed {seed}");
            let file = folder.join("1.part");
            let whole = fs::read(&file).unwrap();
            fs::write(&file, [&whole[..], &[7; 2_000]].concat()).unwrap();
            cut_power(&folder, &mut Key::new(seed).rng()).unwrap();
            let left = fs::read(&file).unwrap();
            assert!(left.starts_with(&whole) && left.len() <= whole.len() + 2_000, "seed {seed}");
        }
        set_broken(&folder, true).unwrap();
        assert!(open().unwrap_err().to_string().contains(ON_REQUEST));
        set_broken(&folder, false).unwrap();
        assert_eq!(open().unwrap().1, 50);
    }
}
