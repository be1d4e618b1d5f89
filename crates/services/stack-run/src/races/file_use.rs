//! Finds the shared files that may rightly differ between two trials.
//!
//! The way in which a visit uses a file decides. But an unread ledger is used like a log, and an
//! account like a session, so the file's name breaks those ties.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use splitbrain_stack_model::text::sounds_like_bookkeeping;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Writer {
    /// A request whose method says that it changes nothing.
    Read,
    Write,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Change {
    Created,
    /// It was created by a request that has also set a cookie.
    CreatedWithCookie,
    Appended,
    Rewritten,
    Removed,
}

/// What happens to each shared file while nothing disturbs the system.
#[derive(Default)]
pub(crate) struct FileUses {
    changes: BTreeMap<PathBuf, BTreeSet<(Writer, Change)>>,
    read: BTreeSet<PathBuf>,
}

impl FileUses {
    pub(crate) fn note_change(&mut self, place: &Path, writer: Writer, change: Change) {
        self.changes.entry(place.into()).or_default().insert((writer, change));
    }

    pub(crate) fn note_read(&mut self, place: PathBuf) {
        self.read.insert(place);
    }

    /// Whether a file is a log, a cache or a session.
    pub(crate) fn is_bookkeeping(&self, place: &Path, has_such_name: bool) -> bool {
        if self.changes.contains_key(place) {
            return self.is_filled_by_reads(place) || has_such_name && !self.is_worked_on(place);
        }

        // It has a generated name, so it is like the others in its directory.
        let is_neighbor = |known: &&PathBuf| known.parent() == place.parent();
        let neighbors = Vec::from_iter(self.changes.keys().filter(is_neighbor));
        let is_in_cache = neighbors.len() > 1 && neighbors.iter().all(|it| self.is_cached(it));

        // An error log may first be written in a trial, beside data with other kinds of names.
        let is_alike = |known: &Path| is_named_like_log(known) || !is_named_like_log(place);
        let is_among_data = neighbors.iter().any(|it| self.is_worked_on(it) && is_alike(it));
        has_such_name && !is_among_data || is_in_cache
    }

    fn is_filled_by_reads(&self, place: &Path) -> bool {
        let changes = &self.changes[place];
        let only_grows = changes
            .iter()
            .all(|(_, change)| !matches!(change, Change::Rewritten | Change::Removed));
        let has_read = changes.iter().any(|(writer, _)| *writer == Writer::Read);

        let is_log = only_grows && has_read && !self.read.contains(place);
        is_log || self.is_cached(place)
    }

    /// A write removes what is cached, and leaves it to a read to put it back.
    fn is_cached(&self, place: &Path) -> bool {
        let changes = &self.changes[place];
        let is_filled_by_write =
            changes.iter().any(|it| it.0 == Writer::Write && it.1 != Change::Removed);
        let is_created_by_read = changes.contains(&(Writer::Read, Change::Created))
            || changes.contains(&(Writer::Read, Change::CreatedWithCookie));
        is_created_by_read && !is_filled_by_write
    }

    /// Whether it is read, and changed by writes alone, without being the session of a cookie.
    fn is_worked_on(&self, place: &Path) -> bool {
        let mut changes = self.changes[place].iter();
        self.read.contains(place)
            && changes.all(|it| it.0 == Writer::Write && it.1 != Change::CreatedWithCookie)
    }
}

fn is_named_like_log(place: &Path) -> bool {
    sounds_like_bookkeeping(&place.file_name().unwrap_or_default().to_string_lossy())
}

#[cfg(test)]
mod tests {
    use super::Change::{Appended, Created, CreatedWithCookie, Removed, Rewritten};
    use super::Writer::{Read, Write};
    use super::*;

    type Changes<'a> = &'a [(Writer, Change)];

    fn uses(files: &[(&str, Changes<'_>)]) -> FileUses {
        let mut uses = FileUses::default();
        for (place, changes) in files {
            for (writer, change) in *changes {
                uses.note_change(place.as_ref(), *writer, *change);
            }
        }
        uses
    }

    /// Whether a file is left out with an ordinary name, and with one such as `audit.log`.
    fn is_left_out(changes: Changes<'_>, is_read: bool) -> [bool; 2] {
        let mut uses = uses(&[("data/file", changes)]);
        if is_read {
            uses.note_read("data/file".into());
        }
        [false, true].map(|has_such_name| uses.is_bookkeeping("data/file".as_ref(), has_such_name))
    }

    #[test]
    fn a_clear_use_decides_whatever_the_name() {
        assert_eq!(is_left_out(&[(Read, Appended), (Write, Appended)], false), [true; 2]);
        assert_eq!(is_left_out(&[(Read, Created), (Write, Removed)], true), [true; 2]);
        assert_eq!(is_left_out(&[(Write, Appended)], true), [false; 2]);
        assert_eq!(is_left_out(&[(Write, Created), (Write, Rewritten)], true), [false; 2]);
    }

    #[test]
    fn the_name_breaks_a_tie() {
        let account = [(Write, CreatedWithCookie), (Write, Rewritten)];

        assert_eq!(is_left_out(&[(Write, Appended)], false), [false, true]);
        assert_eq!(is_left_out(&account, true), [false, true]);
        assert_eq!(is_left_out(&[(Read, Created), (Write, Rewritten)], true), [false, true]);
    }

    #[test]
    fn a_new_file_is_worked_on_like_its_neighbors() {
        let mut uses = uses(&[("logs/1.json", &[(Write, Created), (Write, Rewritten)])]);
        assert!(uses.is_bookkeeping("logs/2.json".as_ref(), true));

        uses.note_read("logs/1.json".into());
        assert!(!uses.is_bookkeeping("logs/2.json".as_ref(), true));
        assert!(uses.is_bookkeeping("logs/error.log".as_ref(), true));

        uses.note_change("logs/1.log".as_ref(), Write, Created);
        uses.note_read("logs/1.log".into());
        assert!(!uses.is_bookkeeping("logs/2.log".as_ref(), true));
    }

    #[test]
    fn a_new_file_is_compared_unless_it_is_in_a_cache() {
        let (entry, order): (Changes<'_>, Changes<'_>) = (&[(Read, Created)], &[(Write, Created)]);
        let uses = uses(&[("data/a/1", entry), ("data/a/2", entry), ("data/orders/1.csv", order)]);
        let is_left_out = |place: &str| uses.is_bookkeeping(place.as_ref(), false);

        assert!(is_left_out("data/a/3"));
        assert!(!is_left_out("data/orders/1.refund") && !is_left_out("data/failed/1"));
    }
}
