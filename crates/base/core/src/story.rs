//! Annotations that point a failure timeline to the line of code that made a decision.
//!
//! A failure timeline normally cites the lines that call [`Context`](crate::Context) methods. That
//! does not help with a sans-I/O protocol, which queues its messages in an outbox and sends them
//! all from one loop. Such code can call [`decided`] and [`queued`], which need no context.
//!
//! These functions do nothing unless an engine is replaying a run to build its timeline. They never
//! affect the run, its events or its digest.

use std::cell::{Cell, RefCell};
use std::fmt::Debug;
use std::panic::Location;

use crate::caught::{is_catching, short_path};
use crate::{NodeId, file_of};

// A node cannot read these variables, so they do not affect a run.
std::thread_local! {
    static IS_LISTENING: Cell<bool> = const { Cell::new(false) };
    static HEARD: RefCell<Vec<Heard>> = const { RefCell::new(Vec::new()) };
}

/// Records what the node just decided, and why.
///
/// If a failure timeline includes this handler, it prints the description after the node's name and
/// cites the calling line. `what` is called only when building a timeline, so it must not have side
/// effects.
///
/// ```
/// # use splitbrain_core::story;
/// #[track_caller] // cite the caller, which made the decision
/// fn cut(log: &mut Vec<u64>, length: usize) {
///     story::decided(|| format!("cuts its log from {} entries to {length}", log.len()));
///     log.truncate(length);
/// }
/// ```
#[inline]
#[track_caller]
pub fn decided(what: impl Fn() -> String) {
    report(Deed::Decision, what);
}

/// Records that the calling line adds a message to an outbox.
///
/// When the node sends the message, in this handler or a later one, the failure timeline cites this
/// line instead of the one that drains the outbox. This also works if the message is wrapped in
/// another before it is sent.
///
/// ```
/// # use splitbrain_core::{NodeId, story};
/// #[track_caller]
/// fn post(outbox: &mut Vec<(NodeId, u64)>, to: NodeId, message: u64) {
///     story::queued(to, &message);
///     outbox.push((to, message));
/// }
/// ```
#[inline]
#[track_caller]
pub fn queued(to: NodeId, message: &impl Debug) {
    report(Deed::Queued(to), || format!("{message:?}"));
}

/// Whether an engine wants the lines of this handler.
#[doc(hidden)]
pub fn is_listening() -> bool {
    IS_LISTENING.get()
}

/// Passes on what a library has written to its log, at this line.
#[doc(hidden)]
pub fn logged(file: &str, line: u32, words: String) {
    if is_listening() {
        let source = format!("{}:{line}", short_path(file));
        HEARD.with_borrow_mut(|heard| heard.push(Heard { deed: Deed::Log, source, words }));
    }
}

/// What `println!` and its relatives do in a learner's program. In the simulator, the words become
/// part of the run that is shown. Returns `false` outside of it, where they must be printed.
#[doc(hidden)]
#[track_caller]
pub fn printed(words: std::fmt::Arguments<'_>) -> bool {
    report(Deed::Print, || words.to_string());
    is_catching()
}

/// The words that a function prints.
#[doc(hidden)]
pub fn prints_of(function: impl FnOnce()) -> Vec<String> {
    let heard = listening(function).1.into_iter();
    heard.filter(|it| it.deed == Deed::Print).map(|it| it.words).collect()
}

/// What a line of code has done.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Deed {
    Decision,
    Log,
    Print,
    Queued(NodeId),
    Write,
    Assertion,
    Remark,
}

/// A deed of a handler, with its line and its words.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct Heard {
    pub(crate) deed: Deed,
    /// `file:line`.
    pub(crate) source: String,
    pub(crate) words: String,
}

impl Heard {
    /// The `file:line` and the description, if this is a decision, a message or printed output.
    pub fn action(&self) -> Option<(&str, String)> {
        let description = match self.deed {
            Deed::Decision => self.words.clone(),
            Deed::Queued(to) => format!("sends {to} {}", self.words),
            Deed::Print => format!("prints {}", self.words),
            _ => return None,
        };
        Some((&self.source, description))
    }
}

/// Runs a handler, and returns its deeds with its result. `handler` must catch its panics.
#[doc(hidden)]
pub fn listening<T>(handler: impl FnOnce() -> T) -> (T, Vec<Heard>) {
    IS_LISTENING.set(true);
    let result = handler();
    IS_LISTENING.set(false);
    (result, HEARD.take())
}

#[inline]
#[track_caller]
pub(crate) fn report(deed: Deed, words: impl Fn() -> String) {
    if IS_LISTENING.get() {
        hear(deed, Location::caller(), &words);
    }
}

#[cold]
fn hear(deed: Deed, at: &'static Location<'static>, words: &dyn Fn() -> String) {
    let (source, words) = (format!("{}:{}", file_of(at), at.line()), words());
    HEARD.with_borrow_mut(|heard| heard.push(Heard { deed, source, words }));
}
