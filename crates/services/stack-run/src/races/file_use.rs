//! Finds the shared files that may rightly differ between two trials, by how a visit uses them.
//!
//! A file's name plays no part in that, except that its directory and its extension say which of
//! the known files a new one resembles.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use splitbrain_stack_model::collect::set_of;

const NEW_DATA: (Writer, Change) = (Writer::Write, Change::Created);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Writer {
    /// It had a line with a time before the first request, unlike the header of a table.
    Startup,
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

    /// Whether a file holds data, rather than a log, a cache or a session.
    pub(crate) fn is_data(&self, place: &Path) -> bool {
        if self.changes.contains_key(place) {
            return self.is_known_data(place);
        }

        // This one has a generated name, or only appears after an error.
        let known_in = |directory: &Path| {
            let known = self.changes.keys().filter(|known| known.starts_with(directory));
            Some(Vec::from_iter(known)).filter(|known| !known.is_empty())
        };
        let mut directories = place.ancestors().filter(|it| !it.as_os_str().is_empty());
        let mut neighbors = directories.find_map(known_in).unwrap_or_default();
        neighbors.retain(|known| self.is_known_data(known));

        let is_only_created = |it: &&&PathBuf| self.changes[**it].iter().eq([&NEW_DATA]);
        let created = neighbors.iter().filter(is_only_created);
        let has_any_extension = set_of(created.map(|known| known.extension())).len() > 1;
        has_any_extension || neighbors.iter().any(|known| known.extension() == place.extension())
    }

    fn is_known_data(&self, place: &Path) -> bool {
        let changes = &self.changes[place];
        let has_writer = |writer| changes.iter().any(|(own, _)| *own == writer);
        let has_change = |change| changes.iter().any(|(_, own)| *own == change);
        let is_read = self.read.contains(place);

        let only_grows = !has_change(Change::Rewritten) && !has_change(Change::Removed);
        let grows_without_writes = has_writer(Writer::Read) || has_writer(Writer::Startup);
        let is_log = only_grows && !is_read && grows_without_writes;

        // A write removes what is cached, and leaves it to a read to put it back.
        let is_filled_by_write =
            changes.iter().any(|it| it.0 == Writer::Write && it.1 != Change::Removed);
        let is_cache = changes.contains(&(Writer::Read, Change::Created)) && !is_filled_by_write;

        let is_session = has_change(Change::CreatedWithCookie) && is_read;
        !is_log && !is_cache && !is_session
    }
}

#[cfg(test)]
mod tests {
    use super::Change::{Appended, Created, CreatedWithCookie, Removed, Rewritten};
    use super::Writer::{Read, Startup, Write};
    use super::*;

    fn uses(files: &[(&str, &[(Writer, Change)])], read: &[&str]) -> FileUses {
        let mut uses = FileUses::default();
        for (place, changes) in files {
            for (writer, change) in *changes {
                uses.note_change(place.as_ref(), *writer, *change);
            }
        }
        read.iter().for_each(|place| uses.note_read(place.into()));
        uses
    }

    #[test]
    fn a_file_is_judged_by_its_use() {
        let cases: [(&[(Writer, Change)], bool, bool); 9] = [
            (&[(Read, Appended), (Write, Appended)], false, false),
            (&[(Startup, Appended), (Write, Appended)], false, false),
            (&[(Read, Created), (Write, Removed)], true, false),
            (&[(Write, CreatedWithCookie), (Write, Rewritten)], true, false),
            (&[(Write, Appended)], false, true),
            (&[(Startup, Appended), (Write, Rewritten)], false, true),
            (&[(Read, Appended), (Write, Appended)], true, true),
            (&[(Read, Created), (Write, Rewritten)], true, true),
            (&[(Read, Rewritten)], true, true),
        ];

        for (number, (changes, is_read, is_data)) in cases.into_iter().enumerate() {
            let read: &[&str] = if is_read { &["data/file"] } else { &[] };
            let uses = uses(&[("data/file", changes)], read);
            assert_eq!(uses.is_data("data/file".as_ref()), is_data, "case {number}");
        }
    }

    #[test]
    fn a_new_file_is_like_its_nearest_neighbors() {
        let job: &[_] = &[(Write, Created)];
        let uses = uses(&[("data/new/1.job", job), ("data/a/b/c.job", &[(Read, Created)])], &[]);
        let is_data = |place: &str| uses.is_data(place.as_ref());

        assert!(is_data("data/new/2.job") && is_data("data/failed/2.job"));
        assert!(!is_data("data/a/d/e.job") && !is_data("data/errors.txt"));
        assert!(!is_data("other/2.job"));
    }

    #[test]
    fn a_generated_extension_says_nothing() {
        let uses = uses(&[("data/up.x1", &[NEW_DATA]), ("data/up.k7", &[NEW_DATA])], &[]);
        assert!(uses.is_data("data/up.q2".as_ref()));
    }
}
