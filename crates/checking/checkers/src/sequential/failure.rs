//! A failure that a search found, and the words that describe it.

use splitbrain_core::{OperationId, Time};

use super::{Entry, Spec};

/// An operation in words.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OperationText {
    /// The client and its request: `c2's read of x on n3`.
    pub what: String,
    /// The response: `7`. May be empty.
    pub answer: String,
    /// The time of the request, if the history has times.
    pub invoked: Option<Time>,
    /// The time of the response.
    pub completed: Option<Time>,
}

/// The names of operations and values, for the sentences of a finding. The caller of a judge
/// supplies them.
pub trait Words {
    /// The id of an entry's operation: its position in the history.
    fn id(&self, entry: usize) -> OperationId;

    /// The operation of an entry, in words.
    fn operation(&self, entry: usize) -> OperationText;

    /// The name of a value.
    fn value(&self, value: u64) -> String {
        value.to_string()
    }

    /// A text in quotation marks. Of a long text, only the end.
    fn text(&self, text: &str) -> String {
        const LONG: usize = 60;
        let chars = text.chars().count();
        if chars <= LONG {
            return format!("{text:?}");
        }
        let end: String = text.chars().skip(chars - LONG / 2).collect();
        format!("{chars} characters that end in {end:?}")
    }

    /// The name of a key.
    fn key(&self, key: u64) -> String {
        key.to_string()
    }

    /// The name of a lock holder.
    fn holder(&self, holder: u64) -> String {
        format!("holder {holder}")
    }

    /// The name of a part of the object. `part` is its number in the spec. May be empty.
    fn part(&self, part: u64) -> String {
        self.key(part)
    }

    /// An operation on the same object as that of `entry` that would have written this value, but
    /// certainly did not happen.
    fn failed_write(&self, _entry: usize, _value: u64) -> Option<OperationId> {
        None
    }

    /// The same for texts that grow by appends: a failed operation whose text is at the beginning
    /// of `begins`.
    fn failed_text(&self, _entry: usize, _begins: &str) -> Option<OperationId> {
        None
    }
}

impl dyn Words + '_ {
    /// The first few values, and the number of the others.
    pub fn values(&self, values: &[u64]) -> String {
        const SHOWN: usize = 8;
        let shown: Vec<String> =
            values.iter().take(SHOWN).map(|value| self.value(*value)).collect();
        match values.len() {
            0..=SHOWN => shown.join(", "),
            more => format!("{}, and {} more", shown.join(", "), more - SHOWN),
        }
    }
}

/// A history that no order explains: the input for naming the failure.
pub struct Failure<'a, S: Spec> {
    /// The history of one part of the object.
    pub entries: &'a [Entry<S::Call>],
    /// The entries that are all needed for the failure. The other entries may have happened at any
    /// time.
    pub held: &'a [usize],
    /// The entry at whose return no order is left.
    pub at: usize,
    /// The name of that part. May be empty.
    pub part: &'a str,
    /// The names of operations and values. An entry has the same number here as in `entries`.
    pub words: &'a dyn Words,
}

/// A failure with a name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Named {
    /// The id of the finding.
    pub id: &'static str,
    /// One plain sentence.
    pub sentence: String,
    /// The entries that show the failure.
    pub shown: Vec<usize>,
    /// Other operations that show the failure.
    pub more: Vec<OperationId>,
}

/// The proof that a history up to a response is not linearizable, found without a search.
pub struct Refutation {
    /// The entry with this response.
    pub at: usize,
    /// The entries that show the error, in order. `at` is among them.
    pub shown: Vec<usize>,
    why: Box<Why>,
}

/// Puts a reason into words.
type Why = dyn Fn(&dyn Words) -> String + Send + Sync;

impl Refutation {
    /// Refutes the response of `at`. `why` gives the reason.
    pub fn new(
        at: usize,
        others: impl IntoIterator<Item = usize>,
        why: impl Fn(&dyn Words) -> String + Send + Sync + 'static,
    ) -> Self {
        let mut shown: Vec<usize> = others.into_iter().chain([at]).collect();
        shown.sort_unstable();
        shown.dedup();
        Self { at, shown, why: Box::new(why) }
    }
}

impl<S: Spec> Failure<'_, S> {
    /// The operation of an entry, in words.
    pub fn operation(&self, entry: usize) -> OperationText {
        self.words.operation(entry)
    }

    /// Whether `a` returned before the request of `b`.
    pub fn precedes(&self, a: usize, b: usize) -> bool {
        self.entries[a].returned.is_some_and(|end| end < self.entries[b].invoked)
    }

    /// Names a read that lacks a value that was added before the read began. `lacking` returns the
    /// value that a call adds, if the read lacks it and no call removes it.
    pub fn lacks(&self, lacking: impl Fn(&S::Call) -> Option<u64>) -> Option<Named> {
        let before = (0..self.entries.len()).filter(|entry| self.precedes(*entry, self.at));
        let found = |entry: usize| Some((entry, lacking(&self.entries[entry].call)?));
        let (added, value) =
            before.filter_map(found).max_by_key(|(entry, _)| self.held.contains(entry))?;
        let sentence = format!(
            "{} began after {} had returned, but is missing {}",
            self.operation(self.at).what,
            self.operation(added).what,
            self.words.value(value)
        );
        let shown = vec![added, self.at];
        Some(Named { id: "LIN-STALE-READ", sentence, shown, more: Vec::new() })
    }

    /// The general name, for a failure without a more specific one. `before` lists the possible
    /// states of the object before the operations in `held`, if they matter.
    pub(crate) fn no_order(&self, before: &[String]) -> Named {
        const SHOWN: usize = 6;
        let describe = |entry: &usize| {
            let operation = self.operation(*entry);
            let answer = match &*operation.answer {
                "" => String::new(),
                answer => format!(" = {answer}"),
            };
            format!("{}{answer}{}", operation.what, self.when(*entry, &operation))
        };
        // The last operations are those that do not fit.
        let (earlier, last) = self.held.split_at(self.held.len().saturating_sub(SHOWN));
        let mut text: Vec<String> = last.iter().map(describe).collect();
        match earlier {
            [] => (),
            [one] => text.insert(0, describe(one)),
            many => text.insert(0, format!("{} earlier operations", many.len())),
        }
        let before = match before {
            [] => String::new(),
            [one] => format!(": before that, {one}"),
            [one, rest @ ..] => format!(": before that, {one}, or {} other states", rest.len()),
        };
        let sentence = format!("{} explains {}{before}", self.no_order_of(), text.join(", "));
        Named { id: "LIN-NO-ORDER", sentence, shown: self.held.to_vec(), more: Vec::new() }
    }

    /// The general name, with the reason of a refutation.
    pub(crate) fn refuted(&self, refutation: &Refutation) -> Named {
        let why = (refutation.why)(self.words);
        let sentence = format!("{} explains the responses: {why}", self.no_order_of());
        Named { id: "LIN-NO-ORDER", sentence, shown: refutation.shown.clone(), more: Vec::new() }
    }

    fn no_order_of(&self) -> String {
        match self.part {
            "" => "no order".into(),
            part => format!("no order of the operations on {part}"),
        }
    }

    fn when(&self, entry: usize, operation: &OperationText) -> String {
        let Some(begun) = operation.invoked else { return String::new() };
        match (operation.completed, self.entries[entry].returned) {
            (Some(end), Some(_)) => format!(" ({begun} to {end})"),
            _ => format!(" ({begun}, no response)"),
        }
    }
}
