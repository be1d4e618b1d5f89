//! [`Context`], the interface between a node and the engine that runs it (such as the simulator),
//! and the effects that a handler requests.

use std::borrow::Cow;
use std::fmt;
use std::ops::{Range, RangeInclusive};
use std::panic::Location;
use std::sync::Arc;
use std::time::Duration;

use crate::consensus::{JUDGED, Status};
use crate::fixed_point::exponential;
use crate::opaque::{OpaqueDisk, OpaqueNode, Response};
use crate::place::{Layout, Meters, Place};
use crate::random::scale;
use crate::story::{Deed, report};
use crate::{ErrorCode, Key, Node, NodeId, RequestId, Time, rule_name};

/// An action requested by a handler. After the handler returns, the engine performs its effects in
/// the order in which they were requested.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Effect<N: OpaqueNode> {
    /// Sends a message to a node, which may be the sender itself.
    Send {
        /// The receiver.
        to: NodeId,
        /// The message.
        message: N::Message,
        /// The source location of the call that sent the message.
        at: &'static Location<'static>,
    },
    /// Replies to a client.
    Reply {
        /// The request being replied to.
        request: RequestId,
        /// The response, or an error code and a human-readable message.
        answer: Result<Response<N>, (ErrorCode, String)>,
        /// The source location of the call that sent the reply.
        at: &'static Location<'static>,
    },
    /// Sets a timer, or resets it if it is already set.
    SetTimer {
        /// The timer.
        timer: N::Timer,
        /// The minimum delay, in nanoseconds.
        low: u64,
        /// The maximum delay (inclusive), in nanoseconds.
        high: u64,
    },
    /// Cancels a timer, if it is set.
    CancelTimer(N::Timer),
    /// Performs one or more disk writes. A write is visible in [`Context::disk`] immediately, but
    /// the engine rolls it back if the node crashes before this effect.
    Write {
        /// The number of writes.
        writes: u32,
    },
    /// Makes unsynced writes durable, oldest first, before any later effect becomes visible.
    Sync {
        /// The number of writes, excluding those covered by an earlier `Sync` in the same handler.
        writes: u32,
    },
    /// Adds a note to the trace.
    Note(Cow<'static, str>),
    /// Sets the node's current role, such as "leader". Diagrams colour nodes by role, and faults
    /// can target a role.
    Role(&'static str),
    /// Reports that the named assertion failed.
    Violated(&'static str),
    /// Reports a value for a cluster-wide assertion. Every node must always report the same value
    /// for a given subject.
    Agree {
        /// The name of the assertion, such as "one leader per term".
        name: &'static str,
        /// The subject, such as the term.
        subject: u64,
        /// The reported value, such as the leader of the term.
        value: u64,
    },
    /// Records that the node reached a coverage point. See [`Context::sometimes`].
    Reached(&'static str),
}

impl<N: OpaqueNode> Effect<N> {
    /// Converts the effect for a node with different message and timer types.
    pub(crate) fn convert<M: OpaqueNode<Api = N::Api>>(
        self,
        as_message: impl FnOnce(N::Message) -> M::Message,
        as_timer: impl FnOnce(N::Timer) -> M::Timer,
    ) -> Effect<M> {
        match self {
            Self::Send { to, message, at } => Effect::Send { to, message: as_message(message), at },
            Self::SetTimer { timer, low, high } => {
                Effect::SetTimer { timer: as_timer(timer), low, high }
            }
            Self::CancelTimer(timer) => Effect::CancelTimer(as_timer(timer)),
            Self::Reply { request, answer, at } => Effect::Reply { request, answer, at },
            Self::Write { writes } => Effect::Write { writes },
            Self::Sync { writes } => Effect::Sync { writes },
            Self::Note(text) => Effect::Note(text),
            Self::Role(name) => Effect::Role(name),
            Self::Violated(name) => Effect::Violated(name),
            Self::Agree { name, subject, value } => Effect::Agree { name, subject, value },
            Self::Reached(name) => Effect::Reached(name),
        }
    }
}

/// The source of the numbers that [`Context::choose`] returns.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Choices {
    /// A random stream, and the number of values taken from it so far.
    Random(Key, u64),
    /// A predetermined list of `(choice, count)` pairs, each with `choice < count`, and the index
    /// of the next pair. When the list runs out, it is extended with choice 0. The explorer uses
    /// this to enumerate every choice.
    Tape(Vec<(u32, u32)>, usize),
}

/// A node's interface to the outside world: the network, timers, clocks, randomness and its disk.
///
/// Methods such as [`send`](Self::send) do not act immediately. They queue [`Effect`]s, which the
/// engine performs in order after the handler returns, and the node may crash between any two of
/// them. Effects queued after a [`sync`](Self::sync) wait until all earlier writes are durable.
pub struct Context<N: OpaqueNode> {
    /// The node's persistent storage. A crash can lose any write that has not been followed by a
    /// completed [`sync`](Self::sync).
    pub disk: N::Disk,
    id: NodeId,
    node_count: u16,
    majority: u16,
    now: Time,
    wall: Time,
    clock_read: bool,
    choices: Choices,
    effects: Vec<Effect<N>>,
    /// The number of unsynced disk writes that need no new [`Effect::Write`]: they already have
    /// one, or an earlier handler made them.
    written: u32,
    syncing: u32,
    /// The factor by which [`work`](Self::work) is slowed down.
    slowdown: u32,
    place: Option<Box<Place>>,
    statuses: Vec<Status>,
}

impl<N: OpaqueNode> Context<N> {
    /// Returns this node's ID.
    pub const fn id(&self) -> NodeId {
        self.id
    }

    /// Returns the number of nodes in the cluster, including this one.
    pub const fn node_count(&self) -> usize {
        self.node_count as usize
    }

    /// Returns the size of a majority quorum, `node_count() / 2 + 1`. Only the playground can
    /// override this value, with a slider.
    pub const fn majority(&self) -> usize {
        self.majority as usize
    }

    /// Returns an iterator over all other nodes, in ascending order. It does not borrow the
    /// context, so you can send messages inside `for peer in cx.peers()`.
    pub const fn peers(&self) -> Peers {
        Peers { next: 0, end: self.node_count, me: self.id.0 }
    }

    /// Sends `message` to node `to`. The network may drop, duplicate, delay or reorder it.
    #[track_caller]
    pub fn send(&mut self, to: NodeId, message: N::Message) {
        self.ask(Effect::Send { to, message, at: Location::caller() });
    }

    /// Sends a separate copy of `message` to every other node.
    #[track_caller]
    #[expect(clippy::needless_pass_by_value, reason = "takes ownership, as `send` does")]
    pub fn broadcast(&mut self, message: N::Message) {
        let at = Location::caller();
        for to in self.peers() {
            self.ask(Effect::Send { to, message: message.clone(), at });
        }
    }

    /// Replies to a client request with a successful response.
    #[track_caller]
    pub fn reply(&mut self, request: RequestId, response: Response<N>) {
        self.ask(Effect::Reply { request, answer: Ok(response), at: Location::caller() });
    }

    /// Replies to a client request with an error.
    ///
    /// Use a [definite](ErrorCode::is_definite) code only if the operation has not taken effect and
    /// never will.
    #[track_caller]
    pub fn reply_error(&mut self, request: RequestId, code: ErrorCode, text: impl Into<String>) {
        self.ask(Effect::Reply {
            request,
            answer: Err((code, text.into())),
            at: Location::caller(),
        });
    }

    /// Sets `timer` to fire once, after either a fixed delay or a random delay within a range.
    ///
    /// Setting a timer that is already set resets it. For a periodic timer, set it again in
    /// [`Node::on_timer`].
    ///
    /// ```
    /// # use splitbrain_core::{Context, Node, ms};
    /// # fn handler<N: Node<Timer = u8>>(cx: &mut Context<N>) {
    /// cx.set_timer(0, ms(50));
    /// cx.set_timer(1, ms(150)..ms(300));
    /// # }
    /// ```
    ///
    /// # Panics
    /// Panics if the start of the range is greater than its end.
    pub fn set_timer(&mut self, timer: N::Timer, after: impl Into<After>) {
        let After { low, high } = after.into();
        self.ask(Effect::SetTimer { timer, low, high });
    }

    /// Cancels `timer`. Does nothing if it is not set.
    pub fn cancel_timer(&mut self, timer: N::Timer) {
        self.ask(Effect::CancelTimer(timer));
    }

    /// Makes all earlier writes to [`disk`](Self::disk) durable, like `fsync`.
    ///
    /// Messages, replies and other effects requested after this call wait for the sync to complete,
    /// and the node handles no other input in the meantime. If the sync fails, the node crashes.
    pub fn sync(&mut self) {
        let writes = self.disk.unsynced_writes() - self.syncing;
        if writes > 0 {
            self.syncing += writes;
            self.ask(Effect::Sync { writes });
        }
    }

    /// Reads the node's monotonic clock, which never goes backward but may drift.
    ///
    /// A simulated crash does not reset this clock, but in a real process it restarts from zero.
    pub const fn now(&mut self) -> Time {
        self.clock_read = true;
        self.now
    }

    /// Like [`now`](Self::now), but doesn't count as reading the clock.
    pub(crate) const fn peek_now(&self) -> Time {
        self.now
    }

    /// Reads the node's wall clock, which may be skewed and may jump forward or backward.
    pub const fn wall(&mut self) -> Time {
        self.clock_read = true;
        self.wall
    }

    /// Returns a number in `0..count`. The simulator picks one at random, while the explorer tries
    /// them all.
    ///
    /// # Panics
    /// Panics if `count` is zero.
    pub fn choose(&mut self, count: u32) -> u32 {
        assert!(count > 0, "choose(0): there is nothing to choose from");
        match &mut self.choices {
            Choices::Random(key, drawn) => {
                *drawn += 1;
                u32::try_from(scale(key.at(*drawn - 1), u64::from(count))).unwrap_or(0)
            }
            Choices::Tape(tape, position) => {
                if *position == tape.len() {
                    tape.push((0, count));
                }
                *position += 1;
                tape[*position - 1].0
            }
        }
    }

    /// Returns an exponentially distributed random duration with the given mean.
    ///
    /// Use it to model the wait for an event that is equally likely at any moment, such as a miner
    /// finding a block. In the explorer, it always returns the mean.
    ///
    /// ```
    /// # use splitbrain_core::{Context, Node, ms};
    /// # fn handler<N: Node<Timer = u8>>(cx: &mut Context<N>) {
    /// let wait = cx.exponential(ms(500));
    /// cx.set_timer(0, wait);
    /// # }
    /// ```
    pub fn exponential(&mut self, mean: Duration) -> Duration {
        let nanos = u64::try_from(mean.as_nanos()).unwrap_or(u64::MAX);
        match &mut self.choices {
            Choices::Random(key, drawn) => {
                *drawn += 1;
                Duration::from_nanos(exponential(nanos, key.at(*drawn - 1)))
            }
            Choices::Tape(..) => Duration::from_nanos(nanos),
        }
    }

    /// Shuffles `items` in place.
    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            let bound = u32::try_from(last + 1).unwrap_or(u32::MAX);
            items.swap(last, self.choose(bound) as usize);
        }
    }

    /// Adds a note to the trace, like a log message.
    #[track_caller]
    pub fn note(&mut self, text: impl Into<Cow<'static, str>>) {
        let text = text.into();
        report(Deed::Remark, || text.to_string());
        self.ask(Effect::Note(text));
    }

    /// Sets the node's current role, such as "leader" or "follower". Diagrams show it, and faults
    /// can target it.
    #[track_caller]
    pub fn role(&mut self, name: &'static str) {
        // The role of an opaque node is reported by its adapter, which has not decided it.
        if N::IS_VALUE {
            report(Deed::Remark, || name.into());
        }
        self.ask(Effect::Role(name));
    }

    /// Asserts that `condition` holds. If it does not, the run fails with `ALWAYS-VIOLATED`.
    #[track_caller]
    pub fn always(&mut self, condition: bool, name: &'static str) {
        if !condition {
            report(Deed::Assertion, || name.into());
            self.ask(Effect::Violated(name));
        }
    }

    /// Asserts a cluster-wide invariant, such as "at most one leader per term".
    ///
    /// All calls with the same `name` and `subject` must pass the same `value`, across all nodes
    /// and restarts. Otherwise, the run fails with `ALWAYS-VIOLATED`.
    ///
    /// For a clearer failure message, follow the name with a colon and a template that uses
    /// `{value}` and `{subject}`. This example reports `n2 leads in term 3` instead of bare
    /// numbers:
    ///
    /// ```
    /// # use splitbrain_core::{Context, Node};
    /// # fn won<N: Node>(cx: &mut Context<N>, term: u64) {
    /// let me = u64::from(cx.id().0) + 1;
    /// cx.agree("one leader per term: n{value} leads in term {subject}", term, me);
    /// # }
    /// ```
    #[track_caller]
    pub fn agree(&mut self, name: &'static str, subject: u64, value: u64) {
        report(Deed::Assertion, || rule_name(name).into());
        self.ask(Effect::Agree { name, subject, value });
    }

    /// Marks a coverage point: a rare case that tests should exercise. Engines count how often each
    /// point is reached, so you can tell when a test misses one.
    pub fn sometimes(&mut self, name: &'static str) {
        self.ask(Effect::Reached(name));
    }
}

/// Methods for load tests and for clusters with several kinds of nodes.
impl<N: OpaqueNode> Context<N> {
    /// Simulates work that lasts for `takes`, or longer on a slow machine, and then fires `timer`.
    ///
    /// The node keeps handling other input in the meantime. To model a server with four cores, run
    /// at most four jobs at once and queue the rest yourself.
    pub fn work(&mut self, timer: N::Timer, takes: Duration) {
        let takes = takes.saturating_mul(self.slowdown);
        if let Some(meters) = self.meters() {
            let nanos = u64::try_from(takes.as_nanos()).unwrap_or(u64::MAX);
            meters.busy_ns = meters.busy_ns.saturating_add(nanos);
        }
        self.set_timer(timer, takes);
    }

    /// Sets a gauge, a metric such as queue length that goes up and down. Charts and limits can
    /// refer to it by name.
    pub fn gauge(&mut self, name: &'static str, value: usize) {
        if let Some(meters) = self.meters() {
            meters.gauge(name, value as u64);
        }
    }

    /// Adds `more` to a counter, such as the number of database reads. Charts and limits can refer
    /// to it by name.
    pub fn count(&mut self, name: &'static str, more: u64) {
        if let Some(meters) = self.meters() {
            meters.count(name, more);
        }
    }

    /// Returns the nodes in the named cluster part (such as `"backend"`) or region. The list is
    /// empty if the name is unknown.
    pub fn part(&self, name: &str) -> Vec<NodeId> {
        self.layout().map_or_else(Vec::new, |layout| layout.part(name).into())
    }

    /// Returns whether `node` started as a spare, out of service until an operator adds it.
    pub fn is_spare(&self, node: NodeId) -> bool {
        self.layout().is_some_and(|layout| layout.spare.contains(&node))
    }

    /// Returns the value of a numeric parameter, or `usual` if it is not set.
    ///
    /// A parameter is either set by the deployment (such as a core count) or randomized by the
    /// simulator for each run (such as a threshold). A prefixed name like `backend.cores` is
    /// visible only to nodes in the `backend` part.
    pub fn parameter(&self, name: &str, usual: u64) -> u64 {
        let is_mine = |layout: &&Layout| {
            name.split_once('.').is_none_or(|(part, _)| layout.part(part).contains(&self.id))
        };
        let set = self.layout().filter(is_mine).and_then(|layout| layout.parameters.get(name));
        set.copied().unwrap_or(usual)
    }

    /// Returns all parameters that are set for this node.
    #[doc(hidden)]
    pub fn parameters(&self) -> Vec<(String, u64)> {
        let all = self.layout().into_iter().flat_map(|layout| &layout.parameters);
        let mine = all.filter(|(name, value)| self.parameter(name, !**value) == **value);
        mine.map(|(name, value)| (name.clone(), *value)).collect()
    }

    pub(crate) fn layout(&self) -> Option<&Layout> {
        self.place.as_ref().map(|place| &*place.layout)
    }

    /// Makes the node part of a deployment.
    #[doc(hidden)]
    pub fn deploy(&mut self, layout: Arc<Layout>) {
        self.place.get_or_insert_default().layout = layout;
    }

    /// Returns the node's metrics, if it is part of a deployment.
    #[doc(hidden)]
    pub fn meters(&mut self) -> Option<&mut Meters> {
        self.place.as_mut().map(|place| &mut place.meters)
    }

    /// Multiplies the duration of simulated work by `factor`.
    #[doc(hidden)]
    pub const fn set_slowdown(&mut self, factor: u32) {
        self.slowdown = factor;
    }
}

/// Methods that engines use to create a context, set its clocks and collect its effects. Nodes do
/// not need them.
impl<N: OpaqueNode> Context<N> {
    /// Creates the context for node `id` in a cluster of `node_count` nodes. After a crash, `disk`
    /// holds the data that survived.
    pub fn boot(id: NodeId, node_count: u16, disk: N::Disk, choices: Choices) -> Self {
        Self {
            disk,
            id,
            node_count,
            majority: node_count / 2 + 1,
            now: Time::ZERO,
            wall: Time::ZERO,
            clock_read: false,
            choices,
            effects: Vec::new(),
            written: 0,
            syncing: 0,
            slowdown: 1,
            place: None,
            statuses: Vec::new(),
        }
    }

    /// Creates the same context for another type of node, with that node's disk. Afterwards,
    /// [`take_back`](Self::take_back) returns the results to this context.
    pub(crate) fn with_disk<M: OpaqueNode>(&mut self, disk: M::Disk) -> Context<M> {
        Context {
            disk,
            id: self.id,
            node_count: self.node_count,
            majority: self.majority,
            now: self.now,
            wall: self.wall,
            clock_read: self.clock_read,
            choices: std::mem::replace(&mut self.choices, Choices::Tape(Vec::new(), 0)),
            effects: Vec::new(),
            written: self.written,
            syncing: self.syncing,
            slowdown: self.slowdown,
            place: self.place.take(),
            statuses: Vec::new(),
        }
    }

    /// Continues where the other context ended: takes over its choices and its counts of writes,
    /// and appends `effects`.
    pub(crate) fn take_back<M: OpaqueNode>(
        &mut self,
        other: &mut Context<M>,
        effects: Vec<Effect<N>>,
    ) {
        self.choices = std::mem::replace(&mut other.choices, Choices::Tape(Vec::new(), 0));
        self.clock_read = other.clock_read;
        self.written = other.written;
        self.syncing = other.syncing;
        self.place = other.place.take();
        self.statuses.append(&mut other.statuses);
        self.effects.extend(effects);
    }

    /// Overrides the value that [`majority`](Self::majority) returns.
    pub const fn set_majority(&mut self, majority: u16) {
        self.majority = majority;
    }

    /// Prepares for the next handler by setting both clocks and clearing the queued effects.
    pub fn wind(&mut self, now: Time, wall: Time) {
        self.now = now;
        self.wall = wall;
        self.written = self.disk.unsynced_writes();
        self.syncing = 0;
        self.effects.clear();
        self.statuses.clear();
    }

    /// Sets how many unsynced writes a background sync already covers. Call this after
    /// [`wind`](Self::wind).
    #[doc(hidden)]
    pub const fn set_syncing(&mut self, writes: u32) {
        self.syncing = writes;
    }

    /// Returns the last handler's effects, in order, for the caller to drain.
    pub fn effects(&mut self) -> &mut Vec<Effect<N>> {
        self.note_writes();
        &mut self.effects
    }

    /// Requests an effect.
    #[doc(hidden)]
    pub fn ask(&mut self, effect: Effect<N>) {
        self.note_writes();
        self.effects.push(effect);
    }

    /// Returns the replica statuses that the handler reported.
    #[doc(hidden)]
    pub const fn statuses(&mut self) -> &mut Vec<Status> {
        &mut self.statuses
    }

    /// Adds an [`Effect::Write`] for the disk writes since the last effect.
    fn note_writes(&mut self) {
        let unsynced = self.disk.unsynced_writes();
        if unsynced > self.written {
            self.effects.push(Effect::Write { writes: unsynced - self.written });
            self.written = unsynced;
        }
    }

    /// Returns the source of choices, including the choices made so far.
    pub const fn choices(&mut self) -> &mut Choices {
        &mut self.choices
    }

    /// Returns whether any handler has read a clock.
    pub const fn clock_read(&self) -> bool {
        self.clock_read
    }
}

impl<N: Node> Clone for Context<N> {
    fn clone(&self) -> Self {
        Self {
            disk: self.disk.clone(),
            choices: self.choices.clone(),
            effects: self.effects.clone(),
            place: self.place.clone(),
            statuses: self.statuses.clone(),
            ..*self
        }
    }
}

impl<N: OpaqueNode + fmt::Debug> fmt::Debug for Context<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Context")
            .field("id", &self.id)
            .field("now", &self.now)
            .field("disk", &self.disk)
            .field("effects", &self.effects)
            .finish_non_exhaustive()
    }
}

/// A timer's delay: either a fixed duration or a range to pick from at random.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct After {
    low: u64,
    high: u64,
}

impl After {
    fn between(low: Duration, high: Duration) -> Self {
        let nanos = |span: Duration| u64::try_from(span.as_nanos()).unwrap_or(u64::MAX);
        assert!(low <= high, "a timer's range must not be empty: {low:?} to {high:?}");
        Self { low: nanos(low), high: nanos(high) }
    }
}

impl From<Duration> for After {
    fn from(span: Duration) -> Self {
        Self::between(span, span)
    }
}

impl From<Range<Duration>> for After {
    fn from(range: Range<Duration>) -> Self {
        Self::between(range.start, range.end)
    }
}

impl From<RangeInclusive<Duration>> for After {
    fn from(range: RangeInclusive<Duration>) -> Self {
        Self::between(*range.start(), *range.end())
    }
}

/// An iterator over all other nodes, in ascending order. See [`Context::peers`].
#[derive(Clone, Copy, Debug)]
pub struct Peers {
    next: u16,
    end: u16,
    me: u16,
}

impl Iterator for Peers {
    type Item = NodeId;

    fn next(&mut self) -> Option<NodeId> {
        if self.next == self.me {
            self.next += 1;
        }
        if self.next >= self.end {
            return None;
        }
        self.next += 1;
        Some(NodeId(self.next - 1))
    }
}

impl Status {
    /// Returns whether a checker reads status reports. If not, as on a real server, you can skip
    /// building them.
    pub fn is_wanted<N: OpaqueNode>(cx: &Context<N>) -> bool {
        cx.parameter(JUDGED, 1) > 0
    }

    /// Submits this status to the checker.
    pub fn report<N: OpaqueNode>(self, cx: &mut Context<N>) {
        cx.statuses().push(self);
    }
}
