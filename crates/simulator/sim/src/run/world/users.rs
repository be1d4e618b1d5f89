//! The users of a load: they arrive at random times, wait for an answer, and try again.
//!
//! RULES       A user takes a free seat, and leaves it when they are served or give up. A seat is a
//!             process of the history, until one of its tries has an unknown outcome. So there are
//!             only as many processes as needed. In a trace, all users share one lane.
//! READ NEXT   ../deployment/load.rs, clients.rs

use splitbrain_core::fixed_point::exponential;
use splitbrain_core::{EventKind, Key, OperationId, ProcessId, Rng, Stamp, Time};

use super::World;
use super::clients::{Invocation, USER};
use super::event_heap::Due;
use super::meter::Fate;
use crate::recipe::deployment::{Keys, Load};
use crate::recipe::stream;
use crate::run::cluster::{AnswerKind, Input};
use crate::run::recorder::NO_EVENT;
use crate::{Planned, Recipe};

/// In the [`Invocation`] of a user, the number of the plan is that of the seat, with this bit.
const SEATED: u32 = 1 << 31;

pub(super) struct Users<'a> {
    load: &'a Load,
    keys: Keys,
    /// The random values of the arrivals, and the key of those of each user.
    gaps: Rng,
    key: Key,
    arrivals: u64,
    /// The present phase, and its end.
    phase: usize,
    phase_ends: u64,
    seats: Vec<Seat>,
    free: Vec<u32>,
    /// The number of the next request.
    index: u32,
    /// The first process that nobody has had.
    process: u32,
}

struct Seat {
    process: ProcessId,
    arrived: u64,
    tries: u32,
    key: Option<u64>,
    rng: Rng,
}

impl<'a> Users<'a> {
    pub(super) fn new(recipe: &Recipe, load: &'a Load, clients: u16) -> Self {
        let key = Key::new(recipe.seed).derive(stream::USERS);
        let planned = recipe.operations.iter().filter(|it| it.index < Planned::FIRST_ORDER);
        Self {
            load,
            keys: Keys::new(load),
            gaps: key.derive(u64::MAX).rng(),
            key,
            arrivals: 0,
            phase: 0,
            phase_ends: load.phases[0].ms * 1_000_000,
            seats: Vec::new(),
            free: Vec::new(),
            index: planned.map(|planned| planned.index + 1).max().unwrap_or(0),
            process: clients.into(),
        }
    }

    /// Whether all users have arrived and left.
    pub(super) const fn are_gone(&self) -> bool {
        self.phase >= self.load.phases.len() && self.free.len() == self.seats.len()
    }

    pub(super) const fn new_process(&mut self) -> ProcessId {
        self.process += 1;
        ProcessId(self.process - 1)
    }

    /// The time of the first arrival after `now`. An exponential gap has no memory, so a gap that
    /// outlasts its phase is drawn again in the next one.
    fn next_arrival(&mut self, mut now: u64) -> Option<u64> {
        while let Some(phase) = self.load.phases.get(self.phase) {
            let gap =
                exponential(1_000_000_000, self.gaps.next_u64()).checked_div(phase.rate.into());
            if let Some(at) = gap.map(|gap| now + gap).filter(|at| *at < self.phase_ends) {
                return Some(at);
            }
            (now, self.phase) = (self.phase_ends, self.phase + 1);
            self.phase_ends += self.load.phases.get(self.phase).map_or(0, |it| it.ms * 1_000_000);
        }
        None
    }

    /// Seats the user who arrives now.
    fn seat(&mut self, now: u64) -> u32 {
        let mut rng = self.key.derive(self.arrivals).rng();
        self.arrivals += 1;
        let key = self.keys.draw(&mut rng);
        let user = |process| Seat { process, arrived: now, tries: 0, key, rng };
        if let Some(seat) = self.free.pop() {
            self.seats[seat as usize] = user(self.seats[seat as usize].process);
            return seat;
        }
        let process = self.new_process();
        self.seats.push(user(process));
        u32::try_from(self.seats.len() - 1).expect("a load has fewer than 2^31 tries")
    }
}

impl World<'_> {
    pub(super) fn schedule_arrival(&mut self) {
        if let Some(at) = self.users.as_mut().and_then(|users| users.next_arrival(self.now)) {
            self.events.push(at, NO_EVENT, Due::Arrival);
        }
    }

    pub(super) fn on_arrival(&mut self) {
        let Some(seat) = self.users.as_mut().map(|users| users.seat(self.now)) else { return };
        self.schedule_arrival();
        self.send_try(seat);
    }

    /// Sends the next try of a user to one of the nodes in service.
    pub(super) fn send_try(&mut self, seat: u32) {
        let Some(users) = &mut self.users else { return };
        let user = &mut users.seats[seat as usize];
        let node = *user.rng.pick(&self.in_service);
        let (at, index) = (Time::from_nanos(self.now), users.index);
        let planned = Planned { at, client: 0, node, index, last: false, request: None };
        let stamp = Stamp { order: self.order, at };
        let operations = self.cluster.operations_mut();
        let Some(operation) = operations.invoke_for_key(&planned, user.key, user.process, stamp)
        else {
            return users.free.push(seat);
        };
        (self.order, users.index, user.tries) = (self.order + 1, index + 1, user.tries + 1);
        if let Some(meter) = &mut self.meter {
            meter.tries(user.arrived, user.tries == 1);
        }
        let timeout = users.load.timeout_ms * 1_000_000;
        self.count_request(operation);
        let lane = self.recorder.lane_of_users();
        let event = self.recorder.event(self.now, lane, NO_EVENT, EventKind::Invoke { operation });
        let message = self.recorder.request(operation);
        let kind = EventKind::Send { to: node.0, message, source: None };
        let sent = self.recorder.event(self.now, lane, event, kind);
        let (plan, begun) = (SEATED | seat, self.now);
        let (ended, answered) = (None, None);
        self.operations.push(Invocation {
            client: USER,
            node,
            plan,
            begun,
            ended,
            answered,
            event,
            is_evidence: false,
        });
        self.events.push(self.now + timeout, NO_EVENT, Due::TimeOut { operation });
        self.input(node, Input::Request(operation), sent);
    }

    /// Lets a user leave after a try, or try again.
    pub(super) fn end_try(&mut self, operation: OperationId, kind: AnswerKind, fate: Fate) {
        let Invocation { plan, begun, .. } = self.operations[operation.index()];
        let Some(users) = &mut self.users else { return };
        let seat = plan & !SEATED;
        if kind == AnswerKind::Indefinite {
            users.seats[seat as usize].process = users.new_process();
        }
        let user = &mut users.seats[seat as usize];
        if let Some(meter) = &mut self.meter {
            meter.ends(fate, user.arrived, begun, self.now);
        }
        if fate == Fate::Served || user.tries >= users.load.tries {
            users.free.push(seat);
        } else {
            let at = self.now + users.load.pause(user.tries, &mut user.rng);
            self.events.push(at, NO_EVENT, Due::Try { seat });
        }
    }

    /// The tries so far as planned operations, with a client for each seat.
    pub(super) fn tries_as_planned(&self) -> Option<Vec<Planned>> {
        let first = u32::try_from(self.clients.len()).ok()?;
        let tries = (0..).zip(&self.operations).filter(|(_, it)| it.client == USER);
        let planned = |(id, sent): (u32, &Invocation)| {
            Some(Planned {
                at: Time::from_nanos(sent.begun),
                client: u16::try_from(first + (sent.plan & !SEATED)).ok()?,
                node: sent.node,
                index: first + id,
                last: false,
                request: Some(self.cluster.operations().request_as_json(OperationId(id))?),
            })
        };
        tries.map(planned).collect()
    }
}
