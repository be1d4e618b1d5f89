//! Compares the plain files in the shared storage.
//!
//! A text file counts as a bag of lines, so the order of two appends makes no difference. If it is
//! a single JSON value, such as a counter, it is compared like a row.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use serde_json::{Value, json};
use splitbrain_machine::shared_files::{FileChange, FileContents};
use splitbrain_machine::storage::Contents;
use splitbrain_stack_model::config::System;

use crate::races::facts::{Fact, FactKind, Ids, Row};
use crate::races::tables::is_bookkeeping;
use crate::run::coordinator::Run;
use crate::run::result::Halt;

/// The files that have changed, by their places. A missing file is `None`.
pub(super) type FilesSnapshot = Rc<BTreeMap<PathBuf, Option<Rc<Row>>>>;

#[derive(Default)]
pub(super) struct Files {
    known: BTreeMap<PathBuf, Known>,
    current: FilesSnapshot,
    /// The files that change while nobody uses the system, such as a worker's heartbeat.
    ticking: BTreeSet<PathBuf>,
}

struct Known {
    /// The name of the facts about it, such as `media/avatars`.
    group: String,
    /// Its path as the user knows it.
    name: String,
    original: Option<Rc<Row>>,
    is_compared: bool,
}

impl Files {
    pub(super) fn snapshot(&mut self, run: &mut Run<'_>) -> Result<FilesSnapshot, Halt> {
        let changes = run.world.backend.file_changes().map_err(Halt::because)?;

        for FileChange { place, group, original, current } in changes {
            let [group, name] = [&group, &place].map(|place| name_of(run.system, place));
            let is_compared = is_compared(run.system, &group, &name);

            let known = Known { group, name, original: original.map(row), is_compared };
            self.known.insert(place.clone(), known);
            Rc::make_mut(&mut self.current).insert(place, current.map(row));
        }
        Ok(Rc::clone(&self.current))
    }

    /// `before` is from before a time without requests.
    pub(super) fn find_ticking(&mut self, before: &FilesSnapshot) {
        let changed = Vec::from_iter(self.changed(before).map(|(place, ..)| place.clone()));
        self.ticking.extend(changed);
    }

    /// Starts afresh after the storage has been reset.
    pub(super) fn forget(&mut self) {
        self.current = FilesSnapshot::default();
    }

    pub(super) fn compares(&self, place: &Path) -> bool {
        self.known.get(place).is_some_and(|known| known.is_compared)
            && !self.ticking.contains(place)
    }

    /// The names that `[races]` may refer to.
    pub(super) fn groups(&self) -> impl Iterator<Item = String> {
        self.known.values().map(|known| known.group.clone())
    }

    /// What has happened to the files between a snapshot and the latest one.
    pub(super) fn changes(&self, before: &FilesSnapshot, ids: &Ids) -> Vec<Fact> {
        let mut facts = Vec::new();
        for (place, old, new) in self.changed(before) {
            let Known { group, name, is_compared, .. } = &self.known[place];
            if !is_compared || self.ticking.contains(place) {
                continue;
            }

            let name = Row::from_iter([("file".into(), name.as_str().into())]);
            let with_name = |row: &Row| Row::from_iter(name.clone().into_iter().chain(row.clone()));
            let removed = Row::from_iter([("removed".into(), true.into())]);
            facts.extend(match (old, new) {
                (Some(old), Some(new)) => Fact::update(group, &name, [old, new], ids)
                    .map(|fact| fact.of_kind(FactKind::File)),
                (None, Some(new)) => {
                    Some(Fact::new(FactKind::NewFile, group, &with_name(new), ids))
                }
                (_, None) => Some(Fact::new(FactKind::File, group, &with_name(&removed), ids)),
            });
        }
        facts
    }

    /// Each file that differs from a snapshot, with its old and its new row.
    fn changed<'a>(
        &'a self,
        before: &'a FilesSnapshot,
    ) -> impl Iterator<Item = (&'a PathBuf, Option<&'a Row>, Option<&'a Row>)> {
        self.current.iter().filter_map(|(place, new)| {
            let old = before.get(place).unwrap_or(&self.known[place].original);
            (old != new).then(|| (place, old.as_deref(), new.as_deref()))
        })
    }
}

/// Replaces the name of a place's store with its label.
fn name_of(system: &System, place: &Path) -> String {
    let labelled = system.stores.iter().find_map(|store| {
        let inside = place.strip_prefix(&store.name).ok()?;
        let is_single_file = Path::new(&store.label).ends_with(inside)
            && matches!(store.contents, Contents::File(_));
        let rest = inside.iter().filter(|_| !is_single_file);
        Some(PathBuf::from_iter(Path::new(&store.label).iter().chain(rest)))
    });
    labelled.as_deref().unwrap_or(place).display().to_string()
}

/// As with tables, logs, caches and sessions may rightly differ between two trials.
fn is_compared(system: &System, group: &str, name: &str) -> bool {
    let is_kept_apart = name.split('/').any(is_bookkeeping);
    !system.races.ignores(group) && (!is_kept_apart || system.races.includes(group))
}

fn row(contents: FileContents) -> Rc<Row> {
    let fields = match contents {
        FileContents::Text(text) => match serde_json::from_str::<Value>(&text) {
            Ok(value) => json!({ "value": value }),
            Err(_) => json!({ "lines": Vec::from_iter(text.lines()) }),
        },
        FileContents::Other { bytes, checksum } => {
            json!({ "bytes": bytes, "checksum": format!("#{checksum:x}") })
        }
    };
    Rc::new(fields.as_object().cloned().unwrap_or_default())
}
