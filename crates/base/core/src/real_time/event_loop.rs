//! Keeps a node's timers, and fires them while it waits for input.

use std::sync::mpsc::{Receiver, RecvTimeoutError};

use super::host::{Action, Clock, Host, Input};
use super::timers::Timers;
use crate::{Node, Time};

/// The part of a program that connects its node to the outside.
pub trait Io<N: Node> {
    /// Why the node cannot go on.
    type Error;

    /// Performs an action. Timers never get here, because the event loop keeps them.
    ///
    /// # Errors
    /// If the node must stop.
    fn perform(&mut self, action: Action<'_, N>) -> Result<(), Self::Error>;

    /// Sends any buffered output, because the event loop is about to wait.
    ///
    /// # Errors
    /// If the node must stop.
    fn flush(&mut self) -> Result<(), Self::Error> {
        Ok(())
    }
}

/// A [`Host`] with its timers. Every method that can fail returns the errors of the [`Io`].
pub struct EventLoop<N: Node> {
    /// The node.
    pub host: Host<N>,
    timers: Timers<N::Timer>,
    slowdown: u32,
}

impl<N: Node> EventLoop<N> {
    /// Performs the initial actions of a node whose timers take `slowdown` times as long as usual.
    pub fn start<I: Io<N>>(host: Host<N>, slowdown: u32, io: &mut I) -> Result<Self, I::Error> {
        let mut started = Self { host, timers: Timers::default(), slowdown };
        started.perform(io)?;

        Ok(started)
    }

    /// Runs a handler, and performs its actions.
    pub fn handle<I: Io<N>>(&mut self, input: Input<N>, io: &mut I) -> Result<(), I::Error> {
        self.host.handle(input);
        self.perform(io)
    }

    /// Fires timers until an event arrives. Returns `None` once the channel is closed.
    ///
    /// Whoever moves a manual clock also decides when its timers fire.
    pub fn next_event<T, I: Io<N>>(
        &mut self,
        events: &Receiver<T>,
        io: &mut I,
    ) -> Result<Option<T>, I::Error> {
        loop {
            if let Clock::Real(..) = self.host.clock() {
                self.fire_timers(io)?;
            }
            io.flush()?;

            // Only an event can move a manual clock.
            let (clock @ Clock::Real(..), Some(deadline)) = (self.host.clock(), self.next_timer())
            else {
                return Ok(events.recv().ok());
            };

            // This polls even if a timer is overdue, so that timers cannot starve events.
            match events.recv_timeout(deadline.since(clock.now())) {
                Ok(event) => return Ok(Some(event)),
                Err(RecvTimeoutError::Disconnected) => return Ok(None),
                Err(RecvTimeoutError::Timeout) => {}
            }
        }
    }

    /// Fires the timers that have expired by now.
    pub fn fire_timers<I: Io<N>>(&mut self, io: &mut I) -> Result<(), I::Error> {
        let now = self.host.clock().now();

        while let Some(timer) = self.timers.expire(now) {
            self.handle(Input::Timer(timer), io)?;
        }

        Ok(())
    }

    /// Returns the time at which the next timer expires.
    pub fn next_timer(&self) -> Option<Time> {
        self.timers.next()
    }

    fn perform<I: Io<N>>(&mut self, io: &mut I) -> Result<(), I::Error> {
        let Self { host, timers, slowdown } = self;
        let clock = host.clock();

        host.perform(|action| {
            match action {
                Action::SetTimer(timer, delay) => {
                    timers.arm(timer, clock.now() + delay * *slowdown);
                }
                Action::CancelTimer(timer) => timers.cancel(&timer),
                other => io.perform(other)?,
            }

            Ok(())
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;
    use crate::workload::echo::Echo;
    use crate::{Choices, Context, Disk as _, Key, NodeId, Request, RequestId, Rng, Wal, ms};

    /// A message sets the timer to that many milliseconds. The timer then repeats without delay on
    /// a real clock.
    #[derive(Clone, PartialEq, Eq, Hash, Debug)]
    struct Alarm;

    impl Node for Alarm {
        type Api = Echo;
        type Message = u64;
        type Timer = u64;
        type Disk = Wal<u64, ()>;

        fn start(_: &mut Context<Self>) -> Self {
            Self
        }

        fn on_request(&mut self, _: &mut Context<Self>, _: RequestId, _: Request<Self>) {}

        fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, delay: u64) {
            cx.set_timer(delay, ms(delay));
        }

        fn on_timer(&mut self, cx: &mut Context<Self>, delay: u64) {
            cx.disk.set(delay);
            cx.sync();
            cx.send(NodeId(0), delay);

            if delay == 0 {
                cx.set_timer(0, ms(0));
            }
        }
    }

    impl Io<Alarm> for Vec<String> {
        type Error = ();

        fn perform(&mut self, action: Action<'_, Alarm>) -> Result<(), ()> {
            match action {
                Action::Sync(disk, writes) => {
                    self.push(format!("sync {writes}/{}", disk.unsynced()));
                }
                Action::Send(_, message) => self.push(format!("send {message}")),
                _ => return Err(()),
            }

            Ok(())
        }
    }

    fn start(clock: Clock, delay: u64, log: &mut Vec<String>) -> EventLoop<Alarm> {
        let cx = Context::boot(NodeId(0), 1, Wal::default(), Choices::Random(Key::new(1), 0));
        let mut node = EventLoop::start(Host::start(cx, clock, Rng::new(1)), 2, log).unwrap();
        node.handle(Input::Message(NodeId(0), delay), log).unwrap();

        node
    }

    #[test]
    fn a_timer_fires_at_its_deadline_and_syncs_before_it_sends() {
        let mut log = Vec::new();
        let mut node = start(Clock::Manual(Time::ZERO), 5, &mut log);

        node.host.set_clock(Clock::Manual(Time::ZERO + ms(9)));
        node.fire_timers(&mut log).unwrap();
        assert_eq!(log, [""; 0]);

        node.host.set_clock(Clock::Manual(Time::ZERO + ms(10)));
        node.fire_timers(&mut log).unwrap();
        assert_eq!(log, ["sync 1/1", "send 5"]);
        assert_eq!(node.host.context().disk.unsynced(), 0);
    }

    #[test]
    fn waiting_fires_no_timer_on_a_manual_clock() {
        let mut log = Vec::new();
        let mut node = start(Clock::Manual(Time::ZERO), 5, &mut log);
        node.host.set_clock(Clock::Manual(Time::ZERO + ms(10)));

        let (_, events) = channel::<()>();

        assert_eq!(node.next_event(&events, &mut log), Ok(None));
        assert_eq!(log, [""; 0]);
    }

    #[test]
    fn a_timer_that_keeps_firing_does_not_starve_events() {
        let mut log = Vec::new();
        let mut node = start(Clock::real(Time::ZERO), 0, &mut log);

        let (sender, events) = channel();
        sender.send("event").unwrap();
        drop(sender);

        assert_eq!(node.next_event(&events, &mut log), Ok(Some("event")));
        assert_eq!(node.next_event(&events, &mut log), Ok(None));
        assert!(log.contains(&"send 0".into()));
    }
}
