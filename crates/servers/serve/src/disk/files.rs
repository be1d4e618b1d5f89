//! Files of a folder, as far as the log needs them.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Sender};
use std::thread;
use std::time::Duration;

use super::frame::MARK_FILE;
use super::trial::Trial;

/// The files of one folder. Only the file that was created last is written to.
///
/// Nothing is durable before a sync: neither bytes ([`sync`](Self::sync)), nor the names of files
/// ([`sync_names`](Self::sync_names)).
pub(crate) trait Files {
    /// The names of all files.
    ///
    /// # Errors
    /// When the folder cannot be read.
    fn names(&self) -> io::Result<Vec<String>>;
    /// The content of a file. Zeros may follow it.
    ///
    /// # Errors
    /// When it cannot be read.
    fn read(&self, name: &str) -> io::Result<Vec<u8>>;
    /// Creates an empty file, which may replace another one.
    ///
    /// # Errors
    /// When that fails.
    fn create(&mut self, name: &str) -> io::Result<()>;
    /// Appends to the file that was created last.
    ///
    /// # Errors
    /// When that fails. Then nobody knows what the file contains.
    fn append(&mut self, bytes: &[u8]) -> io::Result<()>;
    /// Makes the bytes of the file that was created last durable.
    ///
    /// # Errors
    /// When that fails. Then nobody knows what the file contains.
    fn sync(&mut self) -> io::Result<()>;
    /// Renames a file.
    ///
    /// # Errors
    /// When that fails.
    fn rename(&mut self, from: &str, to: &str) -> io::Result<()>;
    /// Deletes a file.
    ///
    /// # Errors
    /// When that fails.
    fn remove(&mut self, name: &str) -> io::Result<()>;
    /// Deletes a file that nobody needs, soon. It may already be gone.
    ///
    /// # Errors
    /// When the thread that deletes files cannot be started, or has ended.
    fn forget(&mut self, name: &str) -> io::Result<()>;
    /// Makes the names of all files durable.
    ///
    /// # Errors
    /// When that fails.
    fn sync_names(&mut self) -> io::Result<()>;
    /// Overwrites the beginning of the file [`MARK_FILE`], without a sync.
    ///
    /// # Errors
    /// When that fails.
    fn mark(&mut self, bytes: &[u8]) -> io::Result<()>;
}

/// A folder of the file system. A lock keeps a second process out.
#[derive(Debug)]
pub(crate) struct Folder {
    path: PathBuf,
    current: Option<Growing>,
    /// Set if the disk fails on request.
    trial: Option<Trial>,
    /// Sends files to the thread that deletes them.
    remover: Option<Sender<PathBuf>>,
    /// The file [`MARK_FILE`], once it was written.
    mark: Option<File>,
    /// It is locked as long as it is open.
    lock: Option<File>,
}

/// A file that only grows.
///
/// If a write makes a file longer, the file system must also sync the new length, which takes as
/// long as the data. So while writes are short, the file has zeros after its end, which later
/// writes replace. On ext4, a sync then takes a third less time.
#[derive(Debug)]
struct Growing {
    file: File,
    end: u64,
    /// The length of the file, zeros included.
    length: u64,
    /// The number of short writes since the last long one.
    short: u32,
}

/// The number of zeros that are written at once.
const ZEROS: usize = 1 << 20;
/// A write of at most this number of bytes is short.
const SHORT: usize = 16 << 10;
/// After this number of short writes, more of them are expected.
const SHORT_MANY: u32 = 8;

impl Growing {
    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        let end = self.end + bytes.len() as u64;
        self.short = if bytes.len() <= SHORT { self.short.saturating_add(1) } else { 0 };
        self.file.write_all_at(bytes, self.end)?;
        if end > self.length {
            self.length = end;
            if self.short >= SHORT_MANY {
                self.file.write_all_at(&vec![0; ZEROS], end)?;
                self.length += ZEROS as u64;
            }
        }
        self.end = end;
        Ok(())
    }
}

const LOCK: &str = "lock";
/// The pause between two files that are forgotten, so that the disk is free for others.
const PAUSE: Duration = Duration::from_millis(100);

/// The number of bytes that are freed at once, and the pause after them.
const FREED: u64 = 4 << 20;
const FREED_PAUSE: Duration = Duration::from_millis(10);

/// Frees the end of a file, step by step, up to its first few megabytes.
fn shorten(file: &Path) {
    let Ok(open) = File::options().write(true).open(file) else { return };
    let mut length = open.metadata().map_or(0, |about| about.len());
    while length > FREED && open.set_len(length - FREED).is_ok() {
        length -= FREED;
        thread::sleep(FREED_PAUSE);
    }
}

/// Starts a thread that deletes files. A file system may need a tenth of a second to free a long
/// one, and clients would wait for it.
fn remover() -> io::Result<Sender<PathBuf>> {
    let (sender, files) = mpsc::channel::<PathBuf>();
    thread::Builder::new().name("remover".into()).spawn(move || {
        for file in files {
            shorten(&file);
            match fs::remove_file(&file) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => {
                    eprintln!(
                        "{}: {error}; this will be retried at the next start",
                        file.display()
                    );
                }
                _ => thread::sleep(PAUSE),
            }
        }
    })?;
    Ok(sender)
}

impl Folder {
    /// Opens a folder, and creates it if necessary.
    ///
    /// # Errors
    /// When that fails, or when another process uses the folder.
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        let missing = path.ancestors().take_while(|folder| !folder.exists()).count();
        fs::create_dir_all(path)?;
        for parent in path.ancestors().skip(1).take(missing) {
            let parent = if parent.as_os_str().is_empty() { Path::new(".") } else { parent };
            File::open(parent)?.sync_all()?; // the new folder is an entry in its parent
        }
        let lock = File::create(path.join(LOCK))?;
        lock.try_lock().map_err(|error| match error {
            fs::TryLockError::WouldBlock => {
                io::Error::other("another server is using this directory")
            }
            fs::TryLockError::Error(error) => error,
        })?;
        let mut folder = Self::to_read(path);
        folder.lock = Some(lock);
        Ok(folder)
    }

    /// A folder that is only read.
    pub(crate) fn to_read(path: &Path) -> Self {
        let path = path.to_owned();
        Self { path, current: None, trial: None, remover: None, mark: None, lock: None }
    }

    /// Lets the disk fail on request.
    ///
    /// # Errors
    /// When a file for it cannot be created.
    pub(crate) fn on_trial(mut self) -> io::Result<Self> {
        self.trial = Some(Trial::open(&self.path)?);
        Ok(self)
    }

    fn current(&mut self) -> io::Result<&mut Growing> {
        self.current.as_mut().ok_or_else(|| io::Error::other("no file was created"))
    }
}

impl Files for Folder {
    fn names(&self) -> io::Result<Vec<String>> {
        let names = fs::read_dir(&self.path)?.map(|entry| Ok(entry?.file_name()));
        let names: Vec<_> = names.collect::<io::Result<_>>()?;
        Ok(names.into_iter().filter_map(|name| name.into_string().ok()).collect())
    }

    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        fs::read(self.path.join(name))
    }

    fn create(&mut self, name: &str) -> io::Result<()> {
        // Other users must not get around the passwords by reading the log.
        let mut options = File::options();
        options.write(true).create(true).truncate(true).mode(0o600);
        let file = options.open(self.path.join(name))?;

        self.current = Some(Growing { file, end: 0, length: 0, short: 0 });
        if let Some(trial) = &mut self.trial {
            trial.created(name);
        }
        Ok(())
    }

    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        if let Some(trial) = &mut self.trial {
            trial.check()?;
            trial.appended(bytes.len());
        }
        self.current()?.append(bytes)
    }

    fn sync(&mut self) -> io::Result<()> {
        self.current()?.file.sync_data()?;
        self.trial.as_mut().map_or(Ok(()), Trial::synced)
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        fs::rename(self.path.join(from), self.path.join(to))?;
        self.trial.as_ref().map_or(Ok(()), Trial::note)
    }

    fn remove(&mut self, name: &str) -> io::Result<()> {
        fs::remove_file(self.path.join(name))
    }

    fn forget(&mut self, name: &str) -> io::Result<()> {
        let remover = match &self.remover {
            Some(remover) => remover,
            None => self.remover.insert(remover()?),
        };
        remover.send(self.path.join(name)).map_err(io::Error::other)
    }

    fn sync_names(&mut self) -> io::Result<()> {
        File::open(&self.path)?.sync_all()
    }

    fn mark(&mut self, bytes: &[u8]) -> io::Result<()> {
        let file = match &self.mark {
            Some(file) => file,
            None => {
                let mut options = File::options();
                options.write(true).create(true).truncate(false);
                self.mark.insert(options.open(self.path.join(MARK_FILE))?)
            }
        };
        file.write_all_at(bytes, 0)
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        if let Some(mark) = &self.mark {
            _ = mark.sync_data(); // an error: the mark may stay older than it could be
        }
    }
}
