//! Slows the clients down while nothing changes, which makes simulated minutes cheap.
//!
//! Idle servers cost almost nothing to simulate, but clients in a tight loop do, and delaying their
//! requests would only trigger their timeouts. So we suspend a client, together with its monotonic
//! clock, just as it starts a request. The gaps double during a fault, and close again shortly
//! before it ends. All clients wake together, so that their requests overlap.
//!
//! A client that talks to a preset is never suspended, because it may hold a lock.

use splitbrain_stack_model::config::Role;
use splitbrain_stack_model::ids::{HostId, Side};
use splitbrain_stack_model::recipe::fault::Fault;
use splitbrain_stack_model::time::{MS, SECOND};

use crate::backend::{Event, Packet};
use crate::run::world::{TICK, World};

/// Clients wake this long before a tick, which leaves them time to connect.
const HEAD_START: u64 = 5 * MS;
/// For this long, a client with other requests in flight keeps running, so that they can time out.
const CONCURRENT_GRACE: u64 = 3 * SECOND;

#[derive(Default)]
pub(crate) struct Pacer {
    /// The longest gap between two rounds of requests. At 0, the clients are never suspended.
    gap_max: u64,
    /// The gaps grow with the time since this moment.
    since: u64,
    /// No client is suspended before this time.
    open_until: u64,
    /// What the suspended clients were about to do, and when they wake.
    held: Vec<(HostId, Event)>,
    timer: Option<u64>,
    is_off: bool,
    hold: Hold,
}

/// In an experiment, one request is held until further notice.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Hold {
    #[default]
    None,
    Planned(HostId, u64),
    Started,
    Noticed,
}

impl Pacer {
    pub(crate) fn new(is_off: bool) -> Self {
        Self { is_off, ..Self::default() }
    }

    /// Suspends a client at its first request after this time.
    pub(crate) const fn hold(&mut self, client: HostId, after: u64) {
        self.hold = Hold::Planned(client, after);
    }

    /// Returns `true` once, when that has happened.
    pub(crate) fn take_new_hold(&mut self) -> bool {
        let is_new = self.hold == Hold::Started;
        if is_new {
            self.hold = Hold::Noticed;
        }
        is_new
    }

    pub(crate) fn is_holding(&self) -> bool {
        self.hold == Hold::Noticed
    }

    pub(crate) const fn stop_holding(&mut self) {
        self.hold = Hold::None;
    }

    pub(crate) const fn restart(&mut self, now: u64, full_pace: u64, gap_max: u64) {
        (self.since, self.open_until, self.gap_max) = (now, now + full_pace, gap_max);
    }

    pub(crate) const fn set_gap_max(&mut self, gap_max: u64) {
        self.gap_max = gap_max;
    }

    pub(crate) fn gap(&self, now: u64) -> u64 {
        (now - self.since).min(self.gap_max)
    }

    pub(crate) const fn next_timer(&self) -> Option<u64> {
        self.timer
    }

    /// Starts a round of requests. Returns the clients to wake, with the events that were held.
    pub(crate) fn release(&mut self, now: u64) -> Vec<(HostId, Event)> {
        (self.timer, self.open_until) = (None, self.open_until.max(now + HEAD_START));
        std::mem::take(&mut self.held)
    }

    /// Returns the event, unless it is held until its client wakes.
    pub(crate) fn admit<'a>(
        &mut self,
        world: &mut World<'_>,
        event: Event,
        fault_ends: impl Iterator<Item = (u64, &'a Fault)>,
    ) -> Option<Event> {
        let Some(client) = self.client_of(world, &event) else { return Some(event) };
        if matches!(self.hold, Hold::Planned(host, after) if host == client && world.now() >= after)
            && starts_request(&event)
            && world.hosts[client].paused_until.is_none()
        {
            (self.hold, self.timer, self.is_off) = (Hold::Started, None, true);
            world.suspend(client);
        }
        if world.hosts[client].paused_until.is_none() {
            let wake = self.next_round(world.now(), fault_ends);
            if wake.is_none() || !self.can_suspend(world, client, &event) {
                return Some(event);
            }
            self.timer = self.timer.or(wake);
            world.suspend(client);
        }
        self.held.push((client, event));
        None
    }

    fn client_of(&self, world: &World<'_>, event: &Event) -> Option<HostId> {
        let host = match event {
            Event::Connect { from: host, .. }
            | Event::Stdout(host, _)
            | Event::Stderr(host, _)
            | Event::Exited(host, ..) => *host,
            Event::Packet { connection: id, side: Side::Caller, .. } => {
                let opens_it = |it: &Event| match it {
                    Event::Connect { connection, .. } => connection == id,
                    _ => false,
                };
                let held = || self.held.iter().find(|it| opens_it(&it.1)).map(|it| it.0);
                world.network.caller(*id).or_else(held)?
            }
            _ => return None,
        };
        (world.system.role(host) == Role::Client && world.hosts[host].is_running).then_some(host)
    }

    fn can_suspend(&self, world: &mut World<'_>, client: HostId, event: &Event) -> bool {
        let now = world.now();
        starts_request(event)
            && !world.hosts[client].uses_preset
            && (now > self.since + CONCURRENT_GRACE
                || world.calls.in_flight(&world.record, client).is_empty())
    }

    /// When the clients may send again, or `None` if they may now.
    fn next_round<'a>(
        &self,
        now: u64,
        ends: impl Iterator<Item = (u64, &'a Fault)>,
    ) -> Option<u64> {
        if self.is_off || self.gap_max == 0 || now < self.open_until {
            return None;
        }
        let final_stretches = ends.map(|(end, fault)| {
            let length = (fault.duration() / 64).clamp(TICK, SECOND / 2);
            if fault.full_load { 0 } else { end.saturating_sub(length) }
        });
        let tick = final_stretches.fold(now + self.gap(now), u64::min) / TICK * TICK;
        (tick > now + TICK).then(|| tick - HEAD_START)
    }
}

const fn starts_request(event: &Event) -> bool {
    matches!(event, Event::Connect { .. } | Event::Packet { kind: Packet::Data(_), .. })
}
