//! The map. Each change is in the log before anybody can see it here.

use std::collections::HashMap;
use std::io;
use std::path::Path;

use crate::log::Log;

pub struct Database {
    values: HashMap<Vec<u8>, Vec<u8>>,
    log: Log,
}

impl Database {
    pub fn open(directory: &Path) -> io::Result<Self> {
        let mut values = HashMap::new();
        let log = Log::open(directory, |key, value| {
            match value {
                Some(value) => values.insert(key.to_vec(), value.to_vec()),
                None => values.remove(key),
            };
        })?;

        Ok(Self { values, log })
    }

    pub fn get(&self, key: &[u8]) -> Option<&[u8]> {
        self.values.get(key).map(Vec::as_slice)
    }

    pub fn set(&mut self, key: &[u8], value: &[u8]) {
        self.save(key, Some(value));
        self.values.insert(key.to_vec(), value.to_vec());
    }

    /// Returns whether the key had a value.
    pub fn delete(&mut self, key: &[u8]) -> bool {
        self.save(key, None);
        self.values.remove(key).is_some()
    }

    fn save(&mut self, key: &[u8], value: Option<&[u8]>) {
        // After a failed write or sync, only a restart can tell what is on the disk.
        if let Err(error) = self.log.append(key, value) {
            eprintln!("cannot write the log: {error}");
            std::process::exit(1);
        }
    }
}
