//! Implements the `Folder` trait from stage 1 on a real directory.

use std::fs::{self, File, TryLockError};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use splitbrain::store::storage::Folder;

pub struct Files {
    path: PathBuf,
    /// A handle to the directory, which stays locked until the process exits.
    directory: File,
}

impl Files {
    pub fn open(path: &Path) -> io::Result<Self> {
        let path = std::path::absolute(path)?;
        let new = path.ancestors().take_while(|directory| !directory.exists()).count();
        fs::create_dir_all(&path)?;
        // Like a file, a new directory is only durable once its parent has been synced.
        for parent in path.ancestors().skip(1).take(new.max(1)) {
            File::open(parent)?.sync_all()?;
        }
        let directory = File::open(&path)?;
        match directory.try_lock() {
            Ok(()) => Ok(Self { path, directory }),
            Err(TryLockError::WouldBlock) => Err(io::Error::other("in use by another server")),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }
}

//|files // TODO store-files: also make the engine `replace` the log when it `has_doubled`.
impl Folder for Files {
    fn list(&mut self) -> io::Result<Vec<String>> {
        //|files Ok(Vec::new()) // TODO store-files
        //<files
        let mut names = Vec::new();
        for entry in fs::read_dir(&self.path)? {
            names.extend(entry?.file_name().into_string());
        }
        names.sort();
        Ok(names)
        //>
    }

    fn read(&mut self, name: &str) -> io::Result<Vec<u8>> {
        //|files Ok(Vec::new()) // TODO store-files
        //<files
        fs::read(self.path.join(name))
        //>
    }

    fn append(&mut self, name: &str, bytes: &[u8]) -> io::Result<()> {
        //|files Ok(()) // TODO store-files
        //<files
        File::options().append(true).create(true).open(self.path.join(name))?.write_all(bytes)
        //>
    }

    fn truncate(&mut self, name: &str, length: u64) -> io::Result<()> {
        //|files Ok(()) // TODO store-files
        //<files
        File::options().write(true).open(self.path.join(name))?.set_len(length)
        //>
    }

    fn sync(&mut self, name: &str) -> io::Result<()> {
        //|files Ok(()) // TODO store-files
        //<files
        File::options().write(true).open(self.path.join(name))?.sync_data()
        //>
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        //|files Ok(()) // TODO store-files
        //<files
        fs::rename(self.path.join(from), self.path.join(to))
        //>
    }

    fn remove(&mut self, name: &str) -> io::Result<()> {
        //|files Ok(()) // TODO store-files
        //<files
        fs::remove_file(self.path.join(name))
        //>
    }

    fn sync_folder(&mut self) -> io::Result<()> {
        //|files Ok(()) // TODO store-files
        //<files
        self.directory.sync_all()
        //>
    }
}
