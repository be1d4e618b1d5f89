//! Calls a node's handlers, and turns their effects into actions.

use std::borrow::Cow;
use std::time::{Duration, Instant, SystemTime};

use crate::{Context, Disk, Effect, ErrorCode, Node, NodeId, Request, RequestId, Response};
use crate::{Rng, Time};

/// A running node. It reads the clocks, but never blocks or touches a socket or file.
pub struct Host<N: Node> {
    node: N,
    cx: Context<N>,
    clock: Clock,
    /// Picks each timer's delay from its range.
    rng: Rng,
}

/// The source of `cx.now()` and `cx.wall()`.
#[derive(Clone, Copy, Debug)]
pub enum Clock {
    /// The operating system's clocks. The monotonic clock showed this time at this instant.
    Real(Instant, Time),
    /// Both clocks stand still at this time, until [`Host::set_clock`] moves them.
    Manual(Time),
}

/// Something that a node handles.
pub enum Input<N: Node> {
    /// A client's request.
    Request(RequestId, Request<N>),
    /// A message from this node.
    Message(NodeId, N::Message),
    /// An expired timer.
    Timer(N::Timer),
}

/// Something that the program must do for its node, before it does the next one.
pub enum Action<'a, N: Node> {
    /// Deliver a message to this node, which may be the sender itself.
    Send(NodeId, N::Message),
    /// Respond to a client.
    Reply(RequestId, Result<Response<N>, (ErrorCode, String)>),
    /// Make the oldest unsynced writes of this disk durable. The number says how many.
    Sync(&'a N::Disk, u32),
    /// Set a timer, or replace its deadline.
    SetTimer(N::Timer, Duration),
    /// Cancel a timer, if it is set.
    CancelTimer(N::Timer),
    /// Log a note.
    Note(Cow<'static, str>),
    /// Log the node's role, which may be unchanged.
    Role(&'static str),
    /// Log that the node has reached a coverage point.
    Reached(&'static str),
    /// Stop the node, because this assertion has failed.
    Violated(&'static str),
}

impl<N: Node> Host<N> {
    /// Starts the node. Call [`perform`](Self::perform) next.
    pub fn start(mut cx: Context<N>, clock: Clock, rng: Rng) -> Self {
        cx.wind(clock.now(), clock.wall());
        let node = N::start(&mut cx);

        Self { node, cx, clock, rng }
    }

    /// Runs a handler. Call [`perform`](Self::perform) next, or its effects are lost.
    pub fn handle(&mut self, input: Input<N>) {
        let Self { node, cx, clock, .. } = self;
        cx.wind(clock.now(), clock.wall());

        match input {
            Input::Request(id, request) => node.on_request(cx, id, request),
            Input::Message(from, message) => node.on_message(cx, from, message),
            Input::Timer(timer) => node.on_timer(cx, timer),
        }
    }

    /// Passes the actions of the last handler to `perform`, in order.
    ///
    /// # Errors
    /// The first error of `perform`. The remaining actions are dropped, as in a crash.
    pub fn perform<E>(
        &mut self,
        mut perform: impl FnMut(Action<'_, N>) -> Result<(), E>,
    ) -> Result<(), E> {
        for effect in std::mem::take(self.cx.effects()) {
            match effect {
                Effect::Send { to, message, .. } => perform(Action::Send(to, message))?,
                Effect::Reply { request, answer, .. } => perform(Action::Reply(request, answer))?,
                Effect::Sync { writes } => {
                    perform(Action::Sync(&self.cx.disk, writes))?;
                    self.cx.disk.sync(writes);
                }
                Effect::SetTimer { timer, low, high } => {
                    let delay = Duration::from_nanos(self.rng.between(low, high));
                    perform(Action::SetTimer(timer, delay))?;
                }
                Effect::CancelTimer(timer) => perform(Action::CancelTimer(timer))?,
                Effect::Note(text) => perform(Action::Note(text))?,
                Effect::Role(role) => perform(Action::Role(role))?,
                Effect::Reached(name) => perform(Action::Reached(name))?,
                Effect::Violated(name) => perform(Action::Violated(name))?,
                // A write needs nothing before its sync. `Agree` compares the values of all nodes,
                // and a host knows only its own.
                Effect::Write { .. } | Effect::Agree { .. } => {}
            }
        }

        Ok(())
    }

    /// Returns the node's in-memory state.
    pub const fn node(&self) -> &N {
        &self.node
    }

    /// Returns the node's context, which has its ID and disk.
    pub const fn context(&self) -> &Context<N> {
        &self.cx
    }

    /// Returns the node's clock.
    pub const fn clock(&self) -> Clock {
        self.clock
    }

    /// Replaces the node's clock.
    pub const fn set_clock(&mut self, clock: Clock) {
        self.clock = clock;
    }
}

impl Clock {
    /// Returns a real clock whose monotonic time starts at `start`.
    #[expect(clippy::disallowed_methods, reason = "a real server has real clocks")]
    pub fn real(start: Time) -> Self {
        Self::Real(Instant::now(), start)
    }

    /// Returns the monotonic time.
    pub fn now(self) -> Time {
        match self {
            Self::Real(started, start) => start + started.elapsed(),
            Self::Manual(time) => time,
        }
    }

    fn wall(self) -> Time {
        match self {
            Self::Real(..) => wall_clock(),
            Self::Manual(time) => time,
        }
    }
}

/// Returns the operating system's time since 1970.
pub fn wall_clock() -> Time {
    Time::ZERO + SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default()
}
