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

/// An action that a handler requests. Engines perform effects strictly in the order of the calls,
/// after the handler has returned.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Effect<N: OpaqueNode> {
    /// Send a message to a node (perhaps to itself).
    Send {
        /// The receiver.
        to: NodeId,
        /// The message.
        message: N::Message,
        /// The line of the handler that sends it.
        at: &'static Location<'static>,
    },
    /// Answer a client.
    Reply {
        /// The request.
        request: RequestId,
        /// The response, or an error code and a text for people.
        answer: Result<Response<N>, (ErrorCode, String)>,
        /// The line of the handler that answers.
        at: &'static Location<'static>,
    },
    /// Set a timer, or replace its time if it is already set. It expires after a time between `low`
    /// and `high` (nanoseconds, inclusive).
    SetTimer {
        /// The timer.
        timer: N::Timer,
        /// The shortest time until it expires.
        low: u64,
        /// The longest time until it expires.
        high: u64,
    },
    /// Cancel a timer, if it is set.
    CancelTimer(N::Timer),
    /// Write to the disk, once or several times. [`Context::disk`] contains a write as soon as the
    /// handler makes it, but if the node crashes before this effect, the engine undoes the write.
    Write {
        /// The number of writes.
        writes: u32,
    },
    /// Make unsynced writes durable, the oldest first, before any later effect is visible.
    Sync {
        /// The number of writes. Writes that an earlier `Sync` of the same handler covers do not
        /// count.
        writes: u32,
    },
    /// Leave a remark for readers of the trace.
    Note(Cow<'static, str>),
    /// Set the node's current role, such as "leader". Diagrams colour nodes by role, and faults can
    /// target a role.
    Role(&'static str),
    /// Report a failed assertion, by its name.
    Violated(&'static str),
    /// Report a value for an assertion across the cluster: all nodes, at all times, must report the
    /// same value for this subject.
    Agree {
        /// The name of the assertion, such as "one leader per term".
        name: &'static str,
        /// The subject, such as the term.
        subject: u64,
        /// The reported value, such as the leader of the term.
        value: u64,
    },
    /// Record that the node reached a point that at least one run should reach: see
    /// [`Context::sometimes`].
    Reached(&'static str),
}

impl<N: OpaqueNode> Effect<N> {
    /// The same effect of a node with other messages and timers.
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
    /// Random numbers: their stream, and the number of draws so far.
    Random(Key, u64),
    /// The choices are given by a list of pairs `(choice, count)`, where `choice` is a number from
    /// 0 to `count - 1`. The `usize` is the position of the next pair. If a handler needs more
    /// choices than the list has, the list is extended with the choice 0. The explorer uses such
    /// lists to try every choice.
    Tape(Vec<(u32, u32)>, usize),
}

/// A handler's access to everything outside its node.
///
/// A context records the actions that a handler requests as [`Effect`]s. A crash may fall between
/// any two effects. No effect after a [`sync`](Self::sync) becomes visible before all earlier
/// writes are durable.
pub struct Context<N: OpaqueNode> {
    /// The data that survives a crash, once it is synced.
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
    /// How many times as long work takes.
    slowdown: u32,
    place: Option<Box<Place>>,
    statuses: Vec<Status>,
}

impl<N: OpaqueNode> Context<N> {
    /// The id of this node.
    pub const fn id(&self) -> NodeId {
        self.id
    }

    /// The number of nodes in the cluster, including this one.
    pub const fn node_count(&self) -> usize {
        self.node_count as usize
    }

    /// The smallest number of nodes that is more than half of the cluster. Only on the stage, a
    /// slider can make it another number.
    pub const fn majority(&self) -> usize {
        self.majority as usize
    }

    /// All other nodes, in ascending order. The iterator does not borrow the context, so the loop
    /// `for peer in cx.peers()` can send.
    pub const fn peers(&self) -> Peers {
        Peers { next: 0, end: self.node_count, me: self.id.0 }
    }

    /// Sends `message` to the node `to`. The message may be lost, duplicated, delayed or overtaken.
    #[track_caller]
    pub fn send(&mut self, to: NodeId, message: N::Message) {
        self.ask(Effect::Send { to, message, at: Location::caller() });
    }

    /// Sends `message` to every peer, one message each.
    #[track_caller]
    #[expect(clippy::needless_pass_by_value, reason = "takes ownership, as `send` does")]
    pub fn broadcast(&mut self, message: N::Message) {
        let at = Location::caller();
        for to in self.peers() {
            self.ask(Effect::Send { to, message: message.clone(), at });
        }
    }

    /// Answers the client's request.
    #[track_caller]
    pub fn reply(&mut self, request: RequestId, response: Response<N>) {
        self.ask(Effect::Reply { request, answer: Ok(response), at: Location::caller() });
    }

    /// Answers the client's request with an error. A *definite* code promises that the operation
    /// did not happen and never will.
    #[track_caller]
    pub fn reply_error(&mut self, request: RequestId, code: ErrorCode, text: impl Into<String>) {
        self.ask(Effect::Reply {
            request,
            answer: Err((code, text.into())),
            at: Location::caller(),
        });
    }

    /// Sets `timer` to expire once, after a fixed time or after a random time in a range. If the
    /// timer is already set, this replaces its time. To repeat a timer, set it again when it
    /// expires.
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
    /// If the range ends before it begins.
    pub fn set_timer(&mut self, timer: N::Timer, after: impl Into<After>) {
        let After { low, high } = after.into();
        self.ask(Effect::SetTimer { timer, low, high });
    }

    /// Cancels `timer`. Nothing happens if it is not set.
    pub fn cancel_timer(&mut self, timer: N::Timer) {
        self.ask(Effect::CancelTimer(timer));
    }

    /// Makes all earlier writes to `disk` durable. Effects of later calls become visible only after
    /// that, and the node handles no other input in the meantime. A failed sync crashes the node.
    pub fn sync(&mut self) {
        let writes = self.disk.unsynced_writes() - self.syncing;
        if writes > 0 {
            self.syncing += writes;
            self.ask(Effect::Sync { writes });
        }
    }

    /// The node's monotonic clock. It never goes back, but it may drift. A simulated crash does not
    /// reset it; a real process starts at zero after each restart.
    pub const fn now(&mut self) -> Time {
        self.clock_read = true;
        self.now
    }

    /// The node's wall clock. It may be wrong, and it may jump forward or backward.
    pub const fn wall(&mut self) -> Time {
        self.clock_read = true;
        self.wall
    }

    /// Returns a number from `0..count`. The simulator draws it at random; the explorer tries every
    /// one.
    ///
    /// # Panics
    /// If `count` is zero.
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

    /// Returns a random duration with this mean, from an exponential distribution. Use it for the
    /// time until an event that is equally likely at every moment, however long the node has
    /// waited already. An example is the next block of a miner. In the explorer, the result is
    /// always the mean.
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

    /// Puts `items` in a random order.
    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            let bound = u32::try_from(last + 1).unwrap_or(u32::MAX);
            items.swap(last, self.choose(bound) as usize);
        }
    }

    /// Leaves a remark in the trace.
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

    /// Asserts a rule across the cluster: all calls with the same `name` and `subject` must report
    /// the same `value`, on every node, before and after crashes. If two values differ, the run
    /// fails with `ALWAYS-VIOLATED`. Use it for rules such as "at most one leader per term".
    ///
    /// The name should go on with a sentence about the subject and the value. A finding then says
    /// `n2 leads in term 3`, and not only `the value 2`:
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

    /// Records that a rare but wanted event happened. Engines count these events, so you notice
    /// when a test never reaches one.
    pub fn sometimes(&mut self, name: &'static str) {
        self.ask(Effect::Reached(name));
    }
}

/// Methods for nodes under load, and in clusters whose nodes have different jobs.
impl<N: OpaqueNode> Context<N> {
    /// Begins work that takes this time; `timer` expires when it is done. On a slow machine, it
    /// takes longer. The node handles other inputs in the meantime, so a server with four cores
    /// has at most four such timers, and keeps further jobs in a queue of its own.
    pub fn work(&mut self, timer: N::Timer, takes: Duration) {
        let takes = takes.saturating_mul(self.slowdown);
        if let Some(meters) = self.meters() {
            let nanos = u64::try_from(takes.as_nanos()).unwrap_or(u64::MAX);
            meters.busy_ns = meters.busy_ns.saturating_add(nanos);
        }
        self.set_timer(timer, takes);
    }

    /// Reports a value that goes up and down, such as the length of a queue, for charts and limits.
    pub fn gauge(&mut self, name: &'static str, value: usize) {
        if let Some(meters) = self.meters() {
            meters.gauge(name, value as u64);
        }
    }

    /// Adds to a counter, such as that of the reads of a database, for charts and limits.
    pub fn count(&mut self, name: &'static str, more: u64) {
        if let Some(meters) = self.meters() {
            meters.count(name, more);
        }
    }

    /// The nodes of a part of the cluster, such as `"backend"`, or those of a region. The list is
    /// empty if the cluster has no such part.
    pub fn part(&self, name: &str) -> Vec<NodeId> {
        self.layout().map_or_else(Vec::new, |layout| layout.part(name).into())
    }

    /// Whether this node was out of service at the start, waiting for an operator to add it.
    pub fn is_spare(&self, node: NodeId) -> bool {
        self.layout().is_some_and(|layout| layout.spare.contains(&node))
    }

    /// A number that the deployment sets, such as the number of cores, or that the simulator draws
    /// for this cluster, such as a threshold; `usual` if neither does.
    /// A name such as `backend.cores` is set only for the nodes of the part `backend`.
    pub fn parameter(&self, name: &str, usual: u64) -> u64 {
        let is_mine = |layout: &&Layout| {
            name.split_once('.').is_none_or(|(part, _)| layout.part(part).contains(&self.id))
        };
        let set = self.layout().filter(is_mine).and_then(|layout| layout.parameters.get(name));
        set.copied().unwrap_or(usual)
    }

    /// All numbers that are set for this node.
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

    /// What the node has reported, if it is part of a deployment.
    #[doc(hidden)]
    pub fn meters(&mut self) -> Option<&mut Meters> {
        self.place.as_mut().map(|place| &mut place.meters)
    }

    /// Lets work take so many times as long.
    #[doc(hidden)]
    pub const fn set_slowdown(&mut self, factor: u32) {
        self.slowdown = factor;
    }
}

/// Methods for engines: they create a context, set its clocks and take its effects. Nodes do not
/// need them.
impl<N: OpaqueNode> Context<N> {
    /// Creates the context of node `id` in a cluster of `node_count` nodes. `disk` holds the data
    /// that survived.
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

    /// Changes the result of [`majority`](Self::majority).
    pub const fn set_majority(&mut self, majority: u16) {
        self.majority = majority;
    }

    /// Sets both clocks, and forgets the effects of the last handler.
    pub fn wind(&mut self, now: Time, wall: Time) {
        self.now = now;
        self.wall = wall;
        self.written = self.disk.unsynced_writes();
        self.syncing = 0;
        self.effects.clear();
        self.statuses.clear();
    }

    /// After [`wind`](Self::wind): so many of the unsynced writes need no further sync, because one
    /// is under way in the background.
    #[doc(hidden)]
    pub const fn set_syncing(&mut self, writes: u32) {
        self.syncing = writes;
    }

    /// The effects of the last handler, in the order of its calls. The caller drains them.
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

    /// What the handler has reported about its replicas.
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

    /// The source of choices, including the choices made so far.
    pub const fn choices(&mut self) -> &mut Choices {
        &mut self.choices
    }

    /// Whether any handler has read a clock.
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

/// The time until a timer expires: a fixed time, or a range to draw from.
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

/// All nodes except one, in ascending order. See [`Context::peers`].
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
    /// Whether anybody reads reports. A real server can save the work.
    pub fn is_wanted<N: OpaqueNode>(cx: &Context<N>) -> bool {
        cx.parameter(JUDGED, 1) > 0
    }

    /// Hands it to the judge.
    pub fn report<N: OpaqueNode>(self, cx: &mut Context<N>) {
        cx.statuses().push(self);
    }
}
