//! Refutations: answers that are wrong whatever the order of the other operations is.
//!
//! PROBLEM     A search proves an error only after it has tried all orders, and each timeout may
//!             double their number. But a read of a value that nobody wrote is wrong in any order.
//! IDEA        Go through the requests and responses once, and keep only what is certain: which
//!             writes have begun, which have ended, and which have been replaced.
//! RULES       A refutation is a proof: the history up to the refuted response is not linearizable.
//!             It need not be the first such response. A history without a refutation may still be
//!             wrong.
//! READ NEXT   judge.rs; the rules for other objects are in spec/ of `splitbrain-histories`

use std::collections::{BTreeMap, BTreeSet};

use crate::sequential::{Entry, Refutation, Words};
use crate::table::Table;

/// The request or the response of an entry.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Event {
    /// The request of the entry with this index.
    Request(usize),
    /// The response of the entry with this index.
    Response(usize),
}

/// Returns the events of a history in the order in which a search takes them.
pub fn events<Call>(entries: &[Entry<Call>]) -> impl Iterator<Item = Event> + use<Call> {
    let mut events = Vec::with_capacity(2 * entries.len());
    for (number, entry) in entries.iter().enumerate() {
        events.push((entry.invoked, false, number));
        events.extend(entry.returned.map(|place| (place, true, number)));
    }
    events.sort_unstable();
    events.into_iter().map(|(_, is_response, entry)| match is_response {
        true => Event::Response(entry),
        false => Event::Request(entry),
    })
}

/// The contents of a cell: a value, or none.
pub type Content = Option<u64>;

/// What a call does to one cell. A call has at most one touch for each cell.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Touch {
    /// The number of the cell.
    pub cell: u64,
    /// The contents before the call, if the call shows them.
    pub found: Option<Content>,
    /// The contents that the call writes, if it writes.
    pub left: Option<Content>,
}

/// Describes a cell with its contents, so that the text can follow "found".
pub type Describe = fn(&dyn Words, u64, Content) -> String;

/// Refutes a history of cells. `initial` returns the first contents of a cell.
pub fn of_cells<Call>(
    entries: &[Entry<Call>],
    initial: &dyn Fn(u64) -> Content,
    describe: Describe,
    touch: impl Fn(&Call) -> Option<Touch>,
) -> Option<Refutation> {
    let mut cells = Cells::new(initial, describe);
    events(entries).find_map(|event| match event {
        Event::Request(at) => {
            cells.request(at, &entries[at], touch(&entries[at].call));
            None
        }
        Event::Response(at) => cells.response(at),
    })
}

/// An object whose state consists of cells that hold one value each: registers, the elements of a
/// set, the holder of a lock.
///
/// An operation cannot find contents that nobody has begun to write, or whose writes have all been
/// replaced. And one write lets only one operation find the contents and change them.
pub struct Cells<'a> {
    initial: &'a dyn Fn(u64) -> Content,
    describe: Describe,
    sources: Table<(u64, Content), Source>,
    /// By cell: the last request among the operations that have returned, and the last request
    /// among those of them that left other contents.
    latest: Table<u64, [Option<Mark>; 2]>,
    pending: BTreeMap<usize, Pending>,
}

/// The writes that have begun to put certain contents into a cell.
#[derive(Default)]
struct Source {
    /// Their number, including the initial state.
    made: usize,
    /// The operations that found these contents and changed them: their number, and the last one.
    changed: (usize, Option<usize>),
    /// The writes that may still take effect, each with the position of its response.
    running: BTreeSet<(u32, usize)>,
    /// The position by which all others had taken effect, the last of them, and the operation that
    /// proves this.
    ended: Option<(u32, [usize; 2])>,
}

/// An operation that has returned, and the contents after it.
#[derive(Clone, Copy)]
struct Mark {
    entry: usize,
    invoked: u32,
    content: Content,
}

struct Pending {
    invoked: u32,
    returned: u32,
    /// Each touch, with the last operation before the request that left other contents than the
    /// touch found.
    touches: Vec<(Touch, Option<Mark>)>,
}

impl<'a> Cells<'a> {
    /// Cells that begin with their `initial` contents.
    pub fn new(initial: &'a dyn Fn(u64) -> Content, describe: Describe) -> Self {
        let (sources, latest) = (Table::default(), Table::default());
        Self { initial, describe, sources, latest, pending: BTreeMap::new() }
    }

    /// Takes the request of entry number `at`.
    pub fn request<Call>(
        &mut self,
        at: usize,
        entry: &Entry<Call>,
        touches: impl IntoIterator<Item = Touch>,
    ) {
        let begin = |touch| self.begin(at, entry.returned.unwrap_or(u32::MAX), touch);
        let touches = touches.into_iter().map(begin).collect();
        if let Some(returned) = entry.returned {
            self.pending.insert(at, Pending { invoked: entry.invoked, returned, touches });
        }
    }

    /// Takes the response of entry number `at`, and refutes it if possible.
    pub fn response(&mut self, at: usize) -> Option<Refutation> {
        let Pending { invoked, returned, touches } = self.pending.remove(&at)?;
        for (touch, other) in touches {
            if let Some(refutation) = self.find(at, returned, touch, other) {
                return Some(refutation);
            }
            if let Some(left) = touch.left {
                let source = self.source(touch.cell, left);
                if source.running.remove(&(returned, at)) {
                    source.ended = Some((returned, [at, at]));
                }
            }
            if let Some(content) = touch.left.or(touch.found) {
                self.mark(touch.cell, Mark { entry: at, invoked, content });
            }
        }
        None
    }

    fn begin(&mut self, at: usize, returned: u32, mut touch: Touch) -> (Touch, Option<Mark>) {
        touch.left = touch.left.filter(|_| touch.left != touch.found);
        if let Some(left) = touch.left {
            let source = self.source(touch.cell, left);
            source.made += 1;
            source.running.insert((returned, at));
        }
        let other = touch.found.and_then(|found| {
            let marks = self.latest.get(&touch.cell)?;
            marks.iter().flatten().find(|mark| mark.content != found).copied()
        });
        (touch, other)
    }

    /// Looks for a write that explains what the touch found.
    fn find(
        &mut self,
        at: usize,
        now: u32,
        touch: Touch,
        other: Option<Mark>,
    ) -> Option<Refutation> {
        let (cell, found, describe) = (touch.cell, touch.found?, self.describe);
        let finds = move |words: &dyn Words| {
            format!("{} found {}", words.operation(at).what, describe(words, cell, found))
        };
        let source = self.source(cell, found);
        if source.made == 0 {
            let why = "but none of the operations started so far could produce that result";
            return Some(Refutation::new(at, [], move |words| format!("{}, {why}", finds(words))));
        }
        let writes = source.ended.into_iter().flat_map(|(_, writes)| writes);
        let other = other.filter(|it| source.ended.is_none_or(|(end, _)| end < it.invoked));
        if other.is_some() || source.made == source.running.len() {
            // One of the running writes has taken effect. Whichever it was, the others can do no
            // more than those that return last.
            let Some((_, write)) = source.running.pop_first() else {
                let other = other?;
                return Some(Refutation::new(at, writes.chain([other.entry]), move |words| {
                    format!(
                        "{}, but {} had already completed with {}, and no other operation could \
                         have restored the value",
                        finds(words),
                        words.operation(other.entry).what,
                        describe(words, cell, other.content)
                    )
                }));
            };
            source.ended = Some((now, [write, at]));
        }
        let (before, last) = source.changed;
        source.changed = if touch.left.is_some() { (before + 1, Some(at)) } else { (before, last) };
        let last = last.filter(|_| source.changed.0 > source.made)?;
        Some(Refutation::new(at, writes.chain([last]), move |words| {
            format!(
                "{} and changed it, but {} changed the same value, and nothing could have \
                 restored it in between",
                finds(words),
                words.operation(last).what
            )
        }))
    }

    fn mark(&mut self, cell: u64, new: Mark) {
        let [first, second] = self.latest.or_insert_with(cell, || [None; 2]);
        let is_later = |old: Option<Mark>| old.is_none_or(|old| old.invoked < new.invoked);
        let differs = first.is_some_and(|first| first.content != new.content);
        if is_later(*first) {
            *second = if differs { *first } else { *second };
            *first = Some(new);
        } else if differs && is_later(*second) {
            *second = Some(new);
        }
    }

    fn source(&mut self, cell: u64, content: Content) -> &mut Source {
        let made = || usize::from((self.initial)(cell) == content);
        self.sources
            .or_insert_with((cell, content), || Source { made: made(), ..Source::default() })
    }
}
