//! What a user can say about a history file: its functions, its order, and which run to read.

use super::mapping::Mapped;
use super::usage::Usage;
use crate::Value;
use crate::record::Record;
use crate::spec::Text;

/// How a file is read.
///
/// ```
/// use splitbrain_histories::format::ReadOptions;
/// use splitbrain_histories::{Limits, Records};
///
/// let file = "{:process 0, :type :invoke, :f :insert, :value 7}
///             {:process 1, :type :invoke, :f :compact, :value 3}";
/// let options = ReadOptions::default().rename("insert", "add").skip("compact");
/// let records = Records::open(file.as_bytes(), Limits::default()).expect("a history");
/// let functions: Vec<_> = records.with(options).flatten().map(|it| it.function).collect();
/// assert_eq!(functions, ["add"]);
/// ```
#[derive(Clone, Default, Debug)]
pub struct ReadOptions {
    skipped: Vec<Text>,
    renamed: Vec<(Text, Text)>,
    skips_idle: bool,
    pub(super) mapping: Vec<Mapped>,
    pub(super) order: Option<EventOrder>,
    pub(super) run: Option<u32>,
    pub(super) memory_bytes: Option<u64>,
}

/// What decides which of two events came first.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum EventOrder {
    /// The order of the lines.
    Lines,
    /// The times of the events.
    Times,
}

impl ReadOptions {
    /// Leaves out the operations with this function.
    #[must_use]
    pub fn skip(mut self, function: &str) -> Self {
        self.skipped.push(function.trim_start_matches(':').into());
        self
    }

    /// Gives a function another name.
    #[must_use]
    pub fn rename(mut self, from: &str, to: &str) -> Self {
        self.renamed.push((from.trim_start_matches(':').into(), to.trim_start_matches(':').into()));
        self
    }

    /// Sets the order of events. Without it, the lines decide, and a second run is an error.
    #[must_use]
    pub const fn order(mut self, order: EventOrder) -> Self {
        self.order = Some(order);
        self
    }

    /// Reads only this run, counted from 1, of a file with several.
    #[must_use]
    pub const fn run(mut self, run: u32) -> Self {
        self.run = Some(run);
        self
    }

    /// Limits the memory for operations that must all be read before they can be sorted.
    #[must_use]
    pub const fn memory(mut self, bytes: u64) -> Self {
        self.memory_bytes = Some(bytes);
        self
    }

    /// Leaves out requests without a value whose function no data type has, such as `refresh`.
    #[must_use]
    pub const fn skip_idle(mut self) -> Self {
        self.skips_idle = true;
        self
    }

    /// Says what a field holds, or what a word means.
    #[must_use]
    pub fn map(mut self, mapped: Mapped) -> Self {
        self.mapping.push(mapped);
        self
    }

    /// The entries that fit none of the functions and fields of a file.
    pub(super) fn without_effect(&self, usage: &Usage) -> Vec<String> {
        let lacks = |name: &Text| !usage.named.iter().any(|it| it.eq_ignore_ascii_case(name));
        let paths = || usage.taken.values().flat_map(|it| it.keys()).chain(usage.unread.keys());
        let is_idle = |it: &&Mapped| {
            let is_named = |path: &Text| {
                it.names(path) || path.match_indices('.').any(|(dot, _)| it.names(&path[..dot]))
            };
            !it.meaning.is_word() && !paths().any(is_named)
        };
        let skipped = self.skipped.iter().filter(|it| lacks(it)).map(|it| format!("--skip {it}"));
        let renamed = self.renamed.iter().filter(|(old, _)| lacks(old));
        let mapped = self.mapping.iter().filter(is_idle).map(|it| format!("--map {it}"));
        skipped
            .chain(renamed.map(|(old, new)| format!("--rename {old}={new}")))
            .chain(mapped)
            .collect()
    }

    /// Whether an entry names this function.
    pub(super) fn names(&self, function: &str) -> bool {
        self.is_skipped(function) || self.new_name(function).is_some()
    }

    pub(super) fn is_skipped(&self, function: &str) -> bool {
        self.skipped.iter().any(|skipped| skipped.eq_ignore_ascii_case(function))
    }

    /// The new name of a function, if it has one.
    pub(super) fn new_name(&self, function: &str) -> Option<&Text> {
        let is_it = |(from, _): &&(Text, Text)| from.eq_ignore_ascii_case(function);
        self.renamed.iter().find(is_it).map(|(_, to)| to)
    }

    pub(super) fn skips(&self, record: &Record) -> bool {
        self.is_skipped(&record.function)
    }

    /// Whether the operation is left out as idle. A function such as `final-read` is not.
    pub(super) fn is_idle(&self, record: &Record) -> bool {
        let function = &*record.function;
        self.skips_idle
            && (record.asked.is_nil() || matches!(record.asked.list(), Some([_, Value::Nil])))
            && !["read", "get"].iter().any(|word| function.contains(word))
            && !super::forms::is_function(function)
    }
}
