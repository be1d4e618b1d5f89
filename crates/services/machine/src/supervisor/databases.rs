//! Follows every SQLite database that a machine's programs write to, wherever it is.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use super::descriptor::Descriptor;
use super::tracee::procfs::fd_path;
use crate::sqlite::{self, Database, JOURNAL, WAL};
use crate::wire::SqliteDatabase;

#[derive(Default)]
pub(super) struct Databases {
    pub(super) is_active: bool,
    followed: BTreeMap<PathBuf, Followed>,
    /// What each file that has been written is, by its device and inode.
    roles: BTreeMap<(u64, u64), Role>,
}

struct Followed {
    database: Result<Database, String>,
    /// Whether its rows may have changed since the last report.
    is_stale: bool,
}

enum Role {
    Database(PathBuf),
    Journal(PathBuf),
    Other,
}

impl Databases {
    /// `offset` is `None` for a write at the file's position.
    pub(super) fn before_write(&mut self, file: &Descriptor, offset: Option<u64>, length: u64) {
        if !self.is_active {
            return;
        }

        let identity = (file.stat.st_dev, file.stat.st_ino);
        if !self.roles.contains_key(&identity) {
            self.roles.extend(self.role_of(file).map(|role| (identity, role)));
        }
        let Some(role) = self.roles.get(&identity) else { return };
        let (Role::Database(path) | Role::Journal(path)) = role else { return };

        let followed = self.followed.entry(path.clone()).or_insert_with(|| Followed {
            database: Database::open(path).map_err(|error| error.to_string()),
            is_stale: true,
        });
        followed.is_stale = true;
        if let (Role::Database(_), Ok(database)) = (role, &mut followed.database) {
            let start = offset.or_else(|| rustix::fs::tell(&file.fd).ok()).unwrap_or(0);
            database.note_write(&(start..start.saturating_add(length)));
        }
    }

    /// The databases that may have changed since the last call.
    pub(super) fn take_changes(&mut self) -> Vec<SqliteDatabase> {
        let mut changes = Vec::new();
        for (path, followed) in self.followed.iter_mut().filter(|(_, it)| it.is_stale) {
            // Deleting or truncating a journal commits its transaction without another write.
            let journal = fs::metadata(sqlite::beside(path, JOURNAL));
            followed.is_stale = journal.is_ok_and(|journal| journal.len() > 0);

            let tables = match &mut followed.database {
                Ok(_) if !path.exists() => continue,
                Ok(database) => database.changes().map_err(|error| error.to_string()),
                Err(why) => Err(why.clone()),
            };
            changes.push(SqliteDatabase { path: path.to_string_lossy().into(), tables });
        }
        changes
    }

    /// Returns `None` if it is too early to tell, because the file is empty.
    fn role_of(&self, file: &Descriptor) -> Option<Role> {
        let path = fs::read_link(fd_path(&file.fd)).ok()?;
        // A new database has no header yet, but its journal has been written first.
        if self.followed.contains_key(&path) || sqlite::has_header(&path) {
            return Some(Role::Database(path));
        }

        let name = path.to_str().unwrap_or_default();
        match name.strip_suffix(WAL).or(name.strip_suffix(JOURNAL)).map(Path::new) {
            Some(database) if database.is_file() => Some(Role::Journal(database.into())),
            _ => (file.stat.st_size > 0).then_some(Role::Other),
        }
    }
}
