//! What a user can say about a history file: its functions, its order, and which run to read.

use crate::Value;
use crate::record::Record;
use crate::spec::Text;

/// How a file is read.
///
/// ```
/// use splitbrain_check::format::ReadOptions;
/// use splitbrain_check::{Limits, Records};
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
    #[doc(hidden)]
    #[must_use]
    pub const fn skip_idle(mut self) -> Self {
        self.skips_idle = true;
        self
    }

    /// The new name of a function, if it has one.
    pub(super) fn new_name(&self, function: &str) -> Option<&Text> {
        let is_it = |(from, _): &&(Text, Text)| from.eq_ignore_ascii_case(function);
        self.renamed.iter().find(is_it).map(|(_, to)| to)
    }

    pub(super) fn skips(&self, record: &Record) -> bool {
        self.skipped.iter().any(|function| function.eq_ignore_ascii_case(&record.function))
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
