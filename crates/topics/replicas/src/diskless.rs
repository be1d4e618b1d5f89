//! Runs a node without a disk. It loses all state in a crash, and is told when it has restarted.
//!
//! Without a disk, a restart looks just like the first start, so [`Diskless`] counts restarts as a
//! supervisor would [michael2017 §3].
//!
//! The most dangerous messages for such a node are sent before its crash and delivered afterwards.
//! Random delays rarely produce them, so the wrapper can also redeliver old messages after a
//! restart. Each has its original sender and receiver, so a node that tolerates duplicates and
//! delays also tolerates these.
//!
//! A diskless protocol cannot make progress once a majority is down or recovering, and shrinking
//! tends to make crashes overlap. Either limit crashes to a fixed minority, or set `closes-ms`. The
//! wrapped node cannot see parts or parameters, and its gauges and pending work are not reported.

use std::collections::VecDeque;
use std::fmt;
use std::mem::{replace, take};

use splitbrain_core::{
    Choices, Context, Data, Disk, Effect, ErrorCode, Node, NodeId, Request, RequestId, Shapes,
    Time, ms,
};

/// The parameter that sets how long after a restart the previous incarnation's last messages are
/// resent. Zero disables resending.
const RESENDS_MS: &str = "resends-ms";
/// The maximum number of messages to resend.
const RESENT: usize = 12;
/// The parameter that sets how many of the first messages to the previous incarnation are
/// redelivered.
const REPLAYS: &str = "replays";
/// The parameter that sets the time after which all requests are aborted. A run's final requests
/// then require no progress, so a limit, which is never shrunk, can check progress instead.
const CLOSES_MS: &str = "closes-ms";

/// A node without a disk. Its [`Node::start`] runs only when the cluster is new.
pub trait Restart: Node<Disk = ()> {
    /// Recreates the node after a crash. `boot` counts its restarts, starting at 1.
    fn restart(cx: &mut Context<Self>, boot: u64) -> Self;
}

/// The node `N` on a machine without a disk.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Diskless<N>(N);

/// The state that the supervisor and the network keep about a node. It survives crashes.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Outside<M> {
    starts: u64,
    first_received: Vec<(NodeId, M)>,
    last_sent: VecDeque<(NodeId, M)>,
}

/// One of the node's timers, or a delayed duplicate of a message.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Due<T, M> {
    /// The node's own timer.
    Own(T),
    /// A message that the previous incarnation received, with its sender.
    Received(NodeId, M),
    /// Messages that the previous incarnation sent, with their receivers.
    Sent(VecDeque<(NodeId, M)>),
}

impl<N: Restart> Node for Diskless<N> {
    type Api = N::Api;
    type Message = N::Message;
    type Timer = Due<N::Timer, N::Message>;
    type Disk = Outside<N::Message>;

    fn start(cx: &mut Context<Self>) -> Self {
        let Outside { starts, first_received, last_sent } = take(&mut cx.disk);
        cx.disk.starts = starts + 1;
        if starts == 0 {
            return Self(Self::run(cx, N::start));
        }
        cx.count("restarts", 1);
        for (from, message) in first_received {
            cx.set_timer(Due::Received(from, message), ms(1));
        }
        if !last_sent.is_empty() {
            cx.set_timer(Due::Sent(last_sent), ms(cx.parameter(RESENDS_MS, 0)));
        }
        Self(Self::run(cx, |cx| N::restart(cx, starts)))
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request<Self>) {
        if cx.now().since(Time::ZERO) >= ms(cx.parameter(CLOSES_MS, u64::MAX)) {
            return cx.reply_error(id, ErrorCode::ABORT, "the test is over");
        }
        Self::run(cx, |cx| self.0.on_request(cx, id, request));
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: N::Message) {
        let has_room = (cx.disk.first_received.len() as u64) < cx.parameter(REPLAYS, 0);
        if has_room && from != cx.id() {
            cx.disk.first_received.push((from, message.clone()));
        }
        Self::run(cx, |cx| self.0.on_message(cx, from, message));
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, due: Self::Timer) {
        match due {
            Due::Own(timer) => Self::run(cx, |cx| self.0.on_timer(cx, timer)),
            Due::Received(from, it) => Self::run(cx, |cx| self.0.on_message(cx, from, it)),
            Due::Sent(messages) => {
                for (to, message) in messages {
                    cx.send(to, message);
                }
            }
        }
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        self.0.show_shapes(&(), shapes);
    }
}

impl<N: Restart> Diskless<N> {
    /// Runs a handler of the node with a context that has no disk.
    fn run<R>(cx: &mut Context<Self>, handler: impl FnOnce(&mut Context<N>) -> R) -> R {
        let small = |count| u16::try_from(count).expect("a context counts nodes in 16 bits");
        let mut inner = Context::boot(cx.id(), small(cx.node_count()), (), cx.choices().clone());
        inner.set_majority(small(cx.majority()));
        inner.wind(cx.now(), cx.wall());
        let result = handler(&mut inner);
        *cx.choices() = replace(inner.choices(), Choices::Tape(Vec::new(), 0));
        for effect in take(inner.effects()) {
            Self::pass_on(cx, effect);
        }
        result
    }

    fn pass_on(cx: &mut Context<Self>, effect: Effect<N>) {
        let effect = match effect {
            Effect::Send { to, message, at } => {
                if to != cx.id() && cx.parameter(RESENDS_MS, 0) > 0 {
                    if cx.disk.last_sent.len() == RESENT {
                        cx.disk.last_sent.pop_front();
                    }
                    cx.disk.last_sent.push_back((to, message.clone()));
                }
                Effect::Send { to, message, at }
            }
            Effect::SetTimer { timer, low, high } => {
                Effect::SetTimer { timer: Due::Own(timer), low, high }
            }
            Effect::CancelTimer(timer) => Effect::CancelTimer(Due::Own(timer)),
            Effect::Reply { request, answer, at } => Effect::Reply { request, answer, at },
            Effect::Note(text) => Effect::Note(text),
            Effect::Role(name) => Effect::Role(name),
            Effect::Violated(name) => Effect::Violated(name),
            Effect::Agree { name, subject, value } => Effect::Agree { name, subject, value },
            Effect::Reached(name) => Effect::Reached(name),
            Effect::Write { .. } | Effect::Sync { .. } => return,
        };
        cx.ask(effect);
    }
}

impl<M: Data> Disk for Outside<M> {
    fn unsynced(&self) -> u32 {
        0
    }

    fn sync(&mut self, _: u32) {}

    fn crash(&mut self, _: u32, _: bool) {}

    fn rot(&mut self, _: u64) -> bool {
        false
    }
}

impl<M> Default for Outside<M> {
    fn default() -> Self {
        Self { starts: 0, first_received: Vec::new(), last_sent: VecDeque::new() }
    }
}

/// Reports show the wrapped node's disk, which is empty.
impl<M> fmt::Debug for Outside<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        ().fmt(f)
    }
}

impl<N: fmt::Debug> fmt::Debug for Diskless<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<T: fmt::Debug, M: fmt::Debug> fmt::Debug for Due<T, M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Own(timer) => timer.fmt(f),
            Self::Received(from, it) => f.debug_tuple("LateCopy").field(from).field(it).finish(),
            Self::Sent(_) => f.write_str("LateCopies"),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use splitbrain_core::Key;
    use splitbrain_core::place::Layout;

    use super::*;
    use crate::decision::Decision;

    /// Sends each number back, increased by 100 for each restart.
    #[derive(Clone, PartialEq, Eq, Hash, Debug)]
    struct Mirror(u64);

    impl Node for Mirror {
        type Api = Decision;
        type Message = u64;
        type Timer = ();
        type Disk = ();

        fn start(_: &mut Context<Self>) -> Self {
            Self(0)
        }

        fn on_request(&mut self, _: &mut Context<Self>, _: RequestId, _: Request<Self>) {}

        fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, number: u64) {
            cx.send(from, 100 * self.0 + number);
        }
    }

    impl Restart for Mirror {
        fn restart(_: &mut Context<Self>, boot: u64) -> Self {
            Self(boot)
        }
    }

    /// Returns what a node sends after a restart, if its second incarnation received 0 to 19.
    fn sent_after_restart(parameter: &str, value: u64) -> Vec<u64> {
        let choices = Choices::Random(Key::new(0), 0);
        let mut cx = Context::boot(NodeId(0), 2, Outside::default(), choices);
        let mut layout = Layout::default();
        layout.parameters.insert(parameter.into(), value);
        cx.deploy(Arc::new(layout));
        assert_eq!(Diskless::start(&mut cx), Diskless(Mirror(0)));
        let mut node = Diskless::start(&mut cx);
        (0..20).for_each(|number| node.on_message(&mut cx, NodeId(1), number));
        node = Diskless::start(&mut cx);
        for effect in take(cx.effects()) {
            if let Effect::SetTimer { timer, .. } = effect {
                node.on_timer(&mut cx, timer);
            }
        }
        let sent = |effect| match effect {
            Effect::Send { to: NodeId(1), message, .. } => message,
            other => panic!("{other:?}"),
        };
        cx.effects().drain(..).map(sent).collect()
    }

    #[test]
    fn copies_cross_a_crash_only_if_the_deployment_asks_for_them() {
        assert!(sent_after_restart(REPLAYS, 0).is_empty());
        assert_eq!(sent_after_restart(REPLAYS, 2), [200, 201]);
        assert_eq!(sent_after_restart(RESENDS_MS, 5), Vec::from_iter(108..120));
    }
}
