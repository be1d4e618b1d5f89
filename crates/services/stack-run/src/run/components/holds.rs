//! Holds calls back until they are released, which decides how two requests interleave.

use std::collections::VecDeque;

use splitbrain_stack_model::ids::{CallId, HostId, Side};
use splitbrain_stack_model::time::SECOND;

use crate::races::idle::IdleCalls;
use crate::record::{Call, CallKind, EntryKind, TrialEvent};
use crate::run::world::{Endpoint, World};

/// A request that takes longer may be waiting for the next one, like a long poll.
const TURN_MAX: u64 = SECOND;

#[derive(Default)]
pub(crate) struct Holds {
    pub(crate) traps: Vec<Trap>,
    /// The calls that are being held, each with the endpoint that is waiting for it.
    pub(crate) held: Vec<(CallId, Endpoint)>,
    pub(crate) idle: IdleCalls,
    /// If the clients take turns, their requests, of which only the first may proceed.
    queue: Option<VecDeque<(CallId, Endpoint)>>,
    turn_started: u64,
}

/// Catches the requests or the responses of some calls.
pub(crate) struct Trap {
    pub kind: Option<CallKind>,
    pub caller: Option<HostId>,
    pub sender: Side,
    /// How many matching calls pass first.
    pub skip: usize,
    pub action: Action,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Action {
    HoldOne,
    HoldAll,
    Cut,
    /// Like `Cut`, but the trial goes on to kill the caller.
    Crash,
}

impl Holds {
    pub(crate) fn new(takes_turns: bool) -> Self {
        Self { queue: takes_turns.then(VecDeque::new), ..Self::default() }
    }

    pub(crate) fn on_sent(&mut self, world: &mut World<'_>, from: Endpoint, id: CallId) {
        let (call, to) = (&world.record.calls[id], (from.0, from.1.peer()));
        if let Some(queue) = &mut self.queue
            && from.1 == Side::Caller
            && call.is_client_request(world.system)
            && call.is_http1()
        {
            queue.push_back((id, to));
            if queue.len() > 1 {
                world.network.held.insert(to);
            } else {
                self.turn_started = world.now();
            }
        }
        let Some(action) = self.catch(call, from.1) else { return };
        self.held.push((id, to));
        let event = match (action, from.1) {
            (Action::HoldOne | Action::HoldAll, _) => {
                world.network.held.insert(to);
                return;
            }
            (Action::Cut, Side::Caller) => TrialEvent::Cut,
            (Action::Cut, Side::Callee) => TrialEvent::LostResponse,
            (Action::Crash, _) => TrialEvent::Crash,
        };
        world.record.log(call.from, EntryKind::Trial(event));
        world.drop_last(to);
        world.network.sever(world.now(), &world.hosts, to.0, 0);
    }

    pub(crate) fn on_file_operation(&mut self, world: &mut World<'_>, id: CallId) {
        let action = self.catch(&world.record.calls[id], Side::Caller);
        self.held.extend(action.map(|_| (id, (Call::DISK, Side::Callee))));
        if matches!(action, None | Some(Action::Cut)) {
            world.finish_file_operation(id, action.is_some());
        }
    }

    /// What the first trap that matches a request or response does to it.
    fn catch(&mut self, call: &Call, sender: Side) -> Option<Action> {
        // A heartbeat's write has the same kind as the one that a trap is waiting for.
        let is_heartbeat =
            || call.is_file_operation() && call.parent.is_none() && self.idle.contains(call);

        let position = self.traps.iter().position(|trap| {
            trap.sender == sender
                && trap.kind.as_ref().is_none_or(|it| *it == call.kind)
                && trap.caller.is_none_or(|it| it == call.from)
                && (trap.action == Action::HoldAll || !is_heartbeat())
        })?;
        let Trap { ref mut skip, action, .. } = self.traps[position];
        if *skip > 0 {
            *skip -= 1;
            return None;
        }
        if action != Action::HoldAll {
            self.traps.remove(position);
        }
        Some(action)
    }

    pub(crate) fn release(&mut self, world: &mut World<'_>, calls: &[(CallId, Endpoint)]) {
        self.held.retain(|it| !calls.contains(it));
        for (call, to) in calls {
            world.network.held.remove(to);
            world.finish_file_operation(*call, false);
        }
    }

    pub(crate) fn clear(&mut self, world: &mut World<'_>) {
        self.traps.clear();
        for (call, _) in self.held.drain(..) {
            world.finish_file_operation(call, false);
        }
        world.network.held.clear();
    }

    /// Lets the next client request through once the current one has ended.
    pub(crate) fn pass_turn(&mut self, world: &mut World<'_>) {
        while let Some(queue) = &mut self.queue
            && let Some(&(current, _)) = queue.front()
            && (world.record.calls[current].ended.is_some()
                || world.now() > self.turn_started + TURN_MAX)
        {
            queue.pop_front();
            self.turn_started = world.now();
            queue.front().inspect(|(_, to)| _ = world.network.held.remove(to));
        }
    }
}
