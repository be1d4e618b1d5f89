//! Compares the plain files in the shared storage.
//!
//! A text file counts as a bag of lines, so the order of two appends makes no difference. Each word
//! of a line is a field, so a time or a random value only hides itself. A single JSON value, such
//! as a counter, is compared like a row.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use serde_json::{Value, json};
use splitbrain_machine::shared_files::{FileChange, FileContents};
use splitbrain_machine::storage::Contents;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::text::sounds_like_bookkeeping;

use crate::races::facts::{Fact, FactKind, Ids, MASKED, Row};
use crate::races::file_use::{Change, FileUses, Writer};
use crate::races::step::Step;
use crate::run::coordinator::Run;
use crate::run::result::Halt;

/// The column with a file's name.
const NAME: &str = "file";
/// The rest of a longer line is one field.
const WORDS_MAX: usize = 16;
const RECENT_SECONDS: Range<u64> = 1_700_000_000..1_900_000_000;

/// The files that have changed, by their places. A missing file is `None`.
pub(super) type FilesSnapshot = Rc<BTreeMap<PathBuf, Option<Rc<Row>>>>;

#[derive(Default)]
pub(super) struct Files {
    known: BTreeMap<PathBuf, Known>,
    current: FilesSnapshot,
    /// How files change while nobody uses the system, for example with a worker's heartbeat.
    ticks: BTreeMap<PathBuf, Fact>,
    pub(super) uses: FileUses,
    /// Until a whole visit has shown how the files are used, all of them are compared.
    are_uses_known: bool,
    /// The files in the steps' facts, by the names that they have there.
    places: BTreeMap<String, PathBuf>,
}

struct Known {
    /// The name of the facts about it, such as `media/avatars`.
    group: String,
    /// Its path as the user knows it.
    name: String,
    original: Option<Rc<Row>>,
    /// Whether it is ignored, or belongs to a database.
    is_excluded: bool,
    is_included: bool,
}

impl Files {
    pub(super) fn snapshot(&mut self, run: &mut Run<'_>) -> Result<FilesSnapshot, Halt> {
        let changes = run.world.backend.file_changes().map_err(Halt::because)?;

        for FileChange { place, group, original, current } in changes {
            let [group, name] = [&group, &place].map(|place| name_of(run.system, place));
            let is_excluded =
                run.system.races.ignores(&group) || is_of_database(run.system, &place);
            let is_included = run.system.races.includes(&group);

            let original = original.map(row);
            let known = Known { group, name, original, is_excluded, is_included };
            self.known.insert(place.clone(), known);
            Rc::make_mut(&mut self.current).insert(place, current.map(row));
        }
        Ok(Rc::clone(&self.current))
    }

    /// `before` is from before a time without requests.
    pub(super) fn find_ticking(&mut self, before: &FilesSnapshot) {
        let ids = Ids::default();
        let ticks = self.facts(before, &ids).map(|(place, fact)| (place.clone(), fact));
        let ticks = Vec::from_iter(ticks);
        self.ticks.extend(ticks);
    }

    /// Notes what a step has written since a snapshot.
    pub(super) fn note_step(&mut self, before: &FilesSnapshot, step: &Step, ids: &Ids) {
        let writer = if step.is_read { Writer::Read } else { Writer::Write };
        let changed = self.current.iter().filter(|(place, new)| before.get(*place) != Some(new));

        for (place, _) in changed {
            let change = match self.change(place, before) {
                Change::Created if step.sets_cookie => Change::CreatedWithCookie,
                other => other,
            };
            self.uses.note_change(place, writer, change);
            self.places.insert(ids.replace(self.known[place].name.clone()), place.clone());
        }
    }

    /// Stops comparing the logs, caches and sessions.
    pub(super) const fn set_bookkeeping_aside(&mut self) {
        self.are_uses_known = true;
    }

    /// Whether one of a step's facts is about such a file.
    pub(super) fn is_set_aside(&self, fact: &Fact) -> bool {
        let place = fact.file_name(NAME).and_then(|name| self.places.get(name));
        place.is_some_and(|place| !self.is_compared(place))
    }

    /// Whether the steps write to any, so that the whole visit is needed to judge them.
    pub(super) fn are_written(&self) -> bool {
        !self.places.is_empty()
    }

    /// The groups in which the steps write to such files.
    pub(super) fn groups_set_aside(&self) -> BTreeSet<&String> {
        let places = self.places.values().filter(|place| !self.is_compared(place));
        let files = places.map(|place| &self.known[place]).filter(|known| !known.is_excluded);
        files.map(|known| &known.group).collect()
    }

    fn change(&self, place: &Path, before: &FilesSnapshot) -> Change {
        let old = before.get(place).unwrap_or(&self.known[place].original);

        match (old, &self.current[place]) {
            (_, None) => Change::Removed,
            (None, Some(_)) => Change::Created,
            (Some(old), Some(new)) if has_grown(old, new) => Change::Appended,
            (Some(_), Some(_)) => Change::Rewritten,
        }
    }

    fn is_compared(&self, place: &Path) -> bool {
        let Some(known) = self.known.get(place) else { return false };
        let has_such_name = known.name.split('/').any(sounds_like_bookkeeping);
        let is_set_aside = self.are_uses_known && self.uses.is_bookkeeping(place, has_such_name);
        !known.is_excluded && (known.is_included || !is_set_aside)
    }

    /// Starts afresh after the storage has been reset.
    pub(super) fn forget(&mut self) {
        self.current = FilesSnapshot::default();
    }

    pub(super) fn compares(&self, place: &Path) -> bool {
        self.is_compared(place) && !self.ticks.contains_key(place)
    }

    /// The names that `[races]` may refer to.
    pub(super) fn groups(&self) -> impl Iterator<Item = String> {
        self.known.values().map(|known| known.group.clone())
    }

    /// What has happened to the files between a snapshot and the latest one.
    pub(super) fn changes(&self, before: &FilesSnapshot, ids: &Ids) -> Vec<Fact> {
        let facts =
            self.facts(before, ids).filter_map(|(place, fact)| match self.ticks.get(place) {
                Some(tick) if tick.subject == fact.subject => fact.apart_from(tick, NAME),
                Some(_) => None,
                None => Some(fact),
            });
        facts.collect()
    }

    /// A fact for each compared file that differs from a snapshot in more than its times.
    fn facts<'a>(
        &'a self,
        before: &'a FilesSnapshot,
        ids: &'a Ids,
    ) -> impl Iterator<Item = (&'a PathBuf, Fact)> {
        self.current.iter().filter_map(|(place, new)| {
            let Known { group, name, original, .. } = &self.known[place];
            let old = before.get(place).unwrap_or(original);
            if old == new || !self.is_compared(place) {
                return None;
            }

            let name = Row::from_iter([(NAME.into(), name.as_str().into())]);
            let with_name = |row: &Row| Row::from_iter(name.clone().into_iter().chain(row.clone()));
            let removed = Row::from_iter([("removed".into(), true.into())]);

            let fact = match (old.as_deref(), new.as_deref()) {
                (Some(old), Some(new)) => {
                    Fact::update(group, &name, [old, new], ids)?.of_kind(FactKind::File)
                }
                (None, Some(new)) => Fact::new(FactKind::NewFile, group, &with_name(new), ids),
                (_, None) => Fact::new(FactKind::File, group, &with_name(&removed), ids),
            };
            Some((place, fact))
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

/// Whether a file has only gained lines. A single line of JSON is not stored as a line.
fn has_grown(old: &Row, new: &Row) -> bool {
    // Of a large or binary file, only the size is known.
    if let Some(bytes) = new.get("bytes") {
        return old.get("bytes").and_then(Value::as_u64) < bytes.as_u64();
    }

    let Some(Value::Array(lines)) = new.get("lines") else {
        return old.get("lines").is_some_and(|lines| *lines == json!([]));
    };

    match old.get("lines") {
        Some(Value::Array(earlier)) => lines.len() > earlier.len() && lines.starts_with(earlier),
        _ => old.get("value") == lines.first(),
    }
}

/// A database's data is compared through its server, even if a backup service mounts its files.
fn is_of_database(system: &System, place: &Path) -> bool {
    let servers = system.programs.iter().filter(|program| program.preset.is_some());
    let mut containers = servers.filter_map(|server| server.container.as_ref());
    containers.any(|container| container.writable_path_of(place).is_some())
}

fn row(contents: FileContents) -> Rc<Row> {
    let fields = match contents {
        FileContents::Text(text) => match serde_json::from_str::<Value>(&text) {
            Ok(value) => json!({ "value": value }),
            Err(_) => json!({ "lines": Vec::from_iter(text.lines().map(line)) }),
        },
        FileContents::EmptyDirectory => json!({ "directory": "empty" }),
        FileContents::Other { bytes, checksum } => {
            json!({ "bytes": bytes, "checksum": format!("#{checksum:x}") })
        }
    };
    Rc::new(fields.as_object().cloned().unwrap_or_default())
}

/// A line of JSON, or else the line's words by their positions.
fn line(text: &str) -> Value {
    if let Ok(object @ Value::Object(_)) = serde_json::from_str(text) {
        return object;
    }

    let words = text.splitn(WORDS_MAX, [',', ';', '|', '\t', ' ']);
    let words = words.map(|word| if is_time(word) { MASKED } else { word });
    Value::from_iter(
        (1_usize..).zip(words).map(|(position, word)| (format!("word{position}"), word)),
    )
}

/// Whether a word has a time of day, or is a recent Unix time. No column name can tell.
fn is_time(word: &str) -> bool {
    let has_clock = word.as_bytes().windows(5).any(|letters| {
        matches!(letters, [b'0'..=b'2', b'0'..=b'9', b':', b'0'..=b'5', b'0'..=b'9'])
    });
    has_clock || word.parse::<u64>().is_ok_and(|number| RECENT_SECONDS.contains(&number))
}
