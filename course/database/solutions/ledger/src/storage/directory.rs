//! The data directory, in which files are replaced atomically.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use super::record;
use crate::codec::Codec;

/// All replacements share this name, so crashes leave at most one unfinished file behind.
const TEMPORARY_FILE: &str = "temporary";

pub struct Directory {
    path: PathBuf,
}

impl Directory {
    pub fn open(path: &Path) -> io::Result<Self> {
        let directory = Self { path: path.to_owned() };

        // If we were killed right after a rename, a power cut could still undo it.
        directory.sync()?;
        Ok(directory)
    }

    /// Reads a file with one record. A missing file gives the default value.
    pub fn load<T: Codec + Default>(&self, name: &str) -> io::Result<T> {
        match self.read(name)? {
            Some(bytes) => record::read(&mut bytes.as_slice()).ok_or_else(|| damaged(name)),
            None => Ok(T::default()),
        }
    }

    /// Replaces a file with one record.
    pub fn save(&self, name: &str, value: &impl Codec) -> io::Result<()> {
        self.replace(name, &record::encode(value))?;
        Ok(())
    }

    pub fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        match fs::read(self.path.join(name)) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            result => result.map(Some),
        }
    }

    /// Returns the new file, ready for appending. A crash leaves either all of it or the old one.
    pub fn replace(&self, name: &str, bytes: &[u8]) -> io::Result<File> {
        let temporary = self.path.join(TEMPORARY_FILE);

        let mut file = File::create(&temporary)?;
        file.write_all(bytes)?;
        file.sync_all()?;

        fs::rename(temporary, self.path.join(name))?;
        self.sync()?;

        Ok(file)
    }

    fn sync(&self) -> io::Result<()> {
        File::open(&self.path)?.sync_all()
    }
}

pub fn damaged(name: &str) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, format!("the {name} file is damaged"))
}
