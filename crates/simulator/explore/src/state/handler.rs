//! Runs the handlers of a node: all possible reactions of a seat to an input.
//!
//! RULES       A handler runs once for every combination of its choices. The node may crash between
//!             any two effects, and lose its unsynced writes in every way that the disk allows. A
//!             liar may withhold or replace any message.

use splitbrain_core::{
    Choices, Context, Disk, Effect, Node, NodeId, Request, RequestId, Start, Time, caught, forged,
    withheld,
};

use super::budgets::Cost;
use super::step::input;
use super::values::{Armed, Content, SETUP, Seat, Values};
use crate::ExploreError;
use crate::bounds::{Budget, Timers};

/// The maximum number of combinations of choices in one handler.
const COMBINATIONS_MAX: usize = 10_000;
/// One in this many calls of a handler is repeated on equal input, to check that the result is the
/// same.
const REPEAT_EVERY: u64 = 7;

/// A handler and its input.
#[derive(Clone)]
enum Call<N: Node> {
    Start,
    Request(RequestId, Request<N>),
    Message(NodeId, N::Message),
    Timer(N::Timer),
}

/// One possible reaction of a seat to an input.
#[derive(Clone, PartialEq)]
pub(crate) struct Reaction<N: Node> {
    pub(crate) seat: Seat<N>,
    /// The effects that took place.
    pub(crate) effects: Vec<Effect<N>>,
    pub(crate) cost: Cost,
    /// The crash during the handler, if there was one.
    pub(crate) crash: Option<Crash>,
    /// The finding's id and a sentence, if there is an error.
    pub(crate) error: Option<(&'static str, String)>,
}

/// A crash during a handler, or between two handlers.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Crash {
    /// The number of effects that had happened.
    pub(crate) after_effects: usize,
    /// The number of unsynced writes that reached the disk.
    pub(crate) kept: u32,
    /// The number of all unsynced writes.
    pub(crate) unsynced: u32,
    /// Whether the next write after these is torn.
    pub(crate) torn: bool,
}

/// The results of one call of a handler.
struct Return<N: Node> {
    up: Option<N>,
    disk: N::Disk,
    effects: Vec<Effect<N>>,
    error: Option<(&'static str, String)>,
    /// The choices of the handler, each with the number of possibilities.
    choices: Vec<(u32, u32)>,
}

impl<N: Node> Values<N> {
    /// All possible reactions of the seat to an [`input`].
    pub(crate) fn reactions(
        &mut self,
        seat: u32,
        input: u32,
    ) -> Result<Vec<Reaction<N>>, ExploreError> {
        let mut seat = self.seats.get(seat).clone();
        let call = match input {
            input::TICK => {
                seat.clock += 1;
                return Ok(vec![Reaction::without_effects(seat)]);
            }
            input::CRASH => return Ok(self.crashes(&seat, &[], &seat.disk, 0..1)),
            input::START => Call::Start,
            _ if seat.up.is_none() => return Ok(vec![Reaction::without_effects(seat)]),
            timer if timer & input::TIMER != 0 => {
                let timer = self.timers.get(timer & !input::TIMER).clone();
                seat.timers.retain(|armed| armed.timer != timer);
                Call::Timer(timer)
            }
            envelope => {
                let envelope = self.envelopes.get(envelope);
                match &envelope.content {
                    Content::Message(message) => {
                        Call::Message(NodeId(envelope.link.from), message.clone())
                    }
                    Content::Request(id, request) => Call::Request(*id, request.clone()),
                    Content::Answer(..) | Content::Fact(_) => return Ok(Vec::new()),
                }
            }
        };
        let mut all = Vec::new();
        for returned in self.call_with_all_choices(&seat, &call)? {
            let complete = self.perform(&seat, &returned);
            let lies = self.lies(&complete);
            let is_wrong = complete.error.is_some();
            all.push(complete);
            all.extend(lies);
            if self.model.bounds.crashes.is_left() && self.care.crashes_in_handlers && !is_wrong {
                let moments = 0..returned.effects.len();
                all.extend(self.crashes(&seat, &returned.effects, &returned.disk, moments));
            }
        }
        Ok(all)
    }

    /// Runs the handler once for every combination of its choices.
    fn call_with_all_choices(
        &mut self,
        seat: &Seat<N>,
        call: &Call<N>,
    ) -> Result<Vec<Return<N>>, ExploreError> {
        let mut all = Vec::new();
        let mut choices = Vec::new();
        loop {
            let returned = self.call(seat, call, choices)?;
            choices = returned.choices.clone();
            all.push(returned);
            if all.len() > COMBINATIONS_MAX {
                return Err(ExploreError::Choices { node: seat.id, call: call.name() });
            }
            while let Some((choice, of)) = choices.pop() {
                if choice + 1 < of {
                    choices.push((choice + 1, of));
                    break;
                }
            }
            if choices.is_empty() {
                return Ok(all);
            }
        }
    }

    /// Runs the handler with these choices. Now and then, runs it again to check that the result is
    /// the same.
    fn call(
        &mut self,
        seat: &Seat<N>,
        call: &Call<N>,
        choices: Vec<(u32, u32)>,
    ) -> Result<Return<N>, ExploreError> {
        let (returned, reads_clock) = self.call_once(seat, call, choices.clone());
        if reads_clock && self.model.bounds.clocks.is_none() {
            return Err(ExploreError::Clock { node: seat.id, call: call.name() });
        }
        self.until_repeat -= 1;
        if self.until_repeat > 0 {
            return Ok(returned);
        }
        self.until_repeat = REPEAT_EVERY;
        let (again, _) = self.call_once(seat, call, choices);
        let is_same = returned.up == again.up
            && returned.disk == again.disk
            && returned.effects == again.effects;
        if is_same {
            return Ok(returned);
        }
        let sentence = format!(
            "{} of {} is not deterministic: the same input produced different results",
            call.name(),
            seat.id
        );
        Ok(Return { error: Some(("NODE-NONDET", sentence)), ..returned })
    }

    /// Runs the handler once. Also returns whether it read a clock.
    fn call_once(
        &self,
        seat: &Seat<N>,
        call: &Call<N>,
        choices: Vec<(u32, u32)>,
    ) -> (Return<N>, bool) {
        let choices = Choices::Tape(choices, 0);
        let mut cx = Context::boot(seat.id, self.model.nodes, seat.disk.clone(), choices);
        let tick = self.model.bounds.clocks.map_or(std::time::Duration::ZERO, |clock| clock.tick);
        let now = Time::ZERO + tick * u32::from(seat.clock);
        cx.wind(now, now);
        let mut up = seat.up.clone();
        let setup = self.model.setup.and_then(|setup| setup(seat.id, self.model.nodes));
        let outcome = caught(|| call.clone().run(&mut up, &mut cx, setup, self.start));
        let error = outcome
            .err()
            .map(|why| ("NODE-PANIC", format!("{} panicked in {}: {why}", seat.id, call.name())));
        let effects = std::mem::take(cx.effects());
        let choices = match std::mem::replace(cx.choices(), Choices::Tape(Vec::new(), 0)) {
            Choices::Tape(choices, _) => choices,
            Choices::Random(..) => Vec::new(),
        };
        let reads_clock = cx.clock_read();
        (Return { up, disk: cx.disk, effects, error, choices }, reads_clock)
    }

    /// The reaction if the handler runs to its end, so that all its effects take place.
    fn perform(&self, seat: &Seat<N>, returned: &Return<N>) -> Reaction<N> {
        let mut after = Seat {
            id: seat.id,
            up: returned.up.clone(),
            disk: returned.disk.clone(),
            timers: seat.timers.clone(),
            clock: seat.clock,
        };
        let mut error = returned.error.clone();
        for effect in &returned.effects {
            match effect {
                Effect::Sync { writes } => after.disk.sync(*writes),
                Effect::SetTimer { timer, low, high } => {
                    self.arm(&mut after, timer.clone(), *low, *high);
                }
                Effect::CancelTimer(timer) => after.timers.retain(|armed| armed.timer != *timer),
                Effect::Violated(name) => {
                    let sentence = format!("{} breaks {name:?}", seat.id);
                    error.get_or_insert(("ALWAYS-VIOLATED", sentence));
                }
                Effect::Send { .. }
                | Effect::Reply { .. }
                | Effect::Agree { .. }
                | Effect::Write { .. }
                | Effect::Note(_)
                | Effect::Role(_)
                | Effect::Reached(_) => {}
            }
        }
        let effects = returned.effects.clone();
        Reaction { seat: after, effects, cost: Cost::Nothing, crash: None, error }
    }

    /// Arms a timer, and replaces an equal one. If timers never expire, none is stored.
    fn arm(&self, seat: &mut Seat<N>, timer: N::Timer, low: u64, high: u64) {
        let bounds = &self.model.bounds;
        seat.timers.retain(|armed| armed.timer != timer);
        if bounds.expiries == Budget::NONE {
            return;
        }
        let tick = bounds.clocks.map_or(0, |clock| clock.tick.as_nanos());
        let wait = u128::from(low).checked_div(tick).unwrap_or(0);
        let wait = u16::try_from(wait).unwrap_or(u16::MAX);
        let due = seat.clock.saturating_add(wait);
        if bounds.timers == Timers::Ordered {
            seat.timers.push(Armed { timer, low, high, due });
        } else {
            let armed = Armed { timer, low: 0, high: 0, due };
            let at = seat.timers.partition_point(|other| *other < armed);
            seat.timers.insert(at, armed);
        }
    }

    /// The reactions in which a liar withholds or replaces one of the messages it sends.
    fn lies(&self, honest: &Reaction<N>) -> Vec<Reaction<N>> {
        let bounds = &self.model.bounds;
        if !bounds.lies.is_left() || !bounds.liars.contains(&honest.seat.id) {
            return Vec::new();
        }
        let mut lies = Vec::new();
        for (at, effect) in honest.effects.iter().enumerate() {
            let Effect::Send { to, message, at: line } = effect else { continue };
            let lie = |effects: Vec<Effect<N>>| {
                let mut lie = honest.clone();
                lie.cost = Cost::Lie;
                drop(lie.effects.splice(at..=at, effects));
                lie
            };
            lies.push(lie(vec![withheld(*to, message)]));
            let made_up = match (self.model.forge, &honest.seat.up) {
                (Some(forge), _) => forge(message),
                (None, Some(node)) => node.lies(message),
                (None, None) => Vec::new(),
            };
            lies.extend(made_up.into_iter().map(|made_up| {
                let told = forged(*to, message, &made_up);
                lie(vec![told, Effect::Send { to: *to, message: made_up, at: line }])
            }));
        }
        lies
    }

    /// The crashes after each of these numbers of effects, with each possible loss of unsynced
    /// writes. Writes that the handler would have made after the crash never happen.
    fn crashes(
        &self,
        before: &Seat<N>,
        effects: &[Effect<N>],
        disk: &N::Disk,
        moments: std::ops::Range<usize>,
    ) -> Vec<Reaction<N>> {
        let mut all: Vec<Reaction<N>> = Vec::new();
        for after_effects in moments {
            let done = &effects[..after_effects.min(effects.len())];
            let (mut written, mut durable) = (before.disk.unsynced(), 0);
            for effect in done {
                match effect {
                    Effect::Write { writes } => written += writes,
                    Effect::Sync { writes } => durable += writes,
                    _ => {}
                }
            }
            for kept in durable..=written {
                for torn in [false, true] {
                    if torn && !(self.model.bounds.torn && kept < written) {
                        continue;
                    }
                    let mut disk = disk.clone();
                    disk.crash(kept, torn);
                    let (id, clock) = (before.id, before.clock);
                    let seat = Seat { id, up: None, disk, timers: Vec::new(), clock };
                    let (kept, unsynced) = (kept - durable, written - durable);
                    let reaction = Reaction {
                        seat,
                        effects: done.to_vec(),
                        cost: Cost::Crash,
                        crash: Some(Crash { after_effects, kept, unsynced, torn }),
                        error: None,
                    };
                    if !all.iter().any(|other| other.looks_like(&reaction)) {
                        all.push(reaction);
                    }
                }
            }
        }
        all
    }
}

impl<N: Node> Reaction<N> {
    /// The reaction of a node that runs no handler.
    const fn without_effects(seat: Seat<N>) -> Self {
        Self { seat, effects: Vec::new(), cost: Cost::Nothing, crash: None, error: None }
    }

    /// Whether the seats are equal, and other nodes and clients cannot distinguish the reactions.
    fn looks_like(&self, other: &Self) -> bool {
        self.seat == other.seat && self.noticeable().eq(other.noticeable())
    }

    /// The effects that other nodes and clients can notice.
    fn noticeable(&self) -> impl Iterator<Item = &Effect<N>> {
        self.effects.iter().filter(|effect| {
            matches!(effect, Effect::Send { .. } | Effect::Reply { .. } | Effect::Agree { .. })
        })
    }
}

impl<N: Node> Call<N> {
    /// Runs the handler on `node`. `setup` is the request that a node receives after its start.
    fn run(
        self,
        node: &mut Option<N>,
        cx: &mut Context<N>,
        setup: Option<Request<N>>,
        start: Start<N>,
    ) {
        match (self, node) {
            (Self::Start, node) => {
                let mut started = start(cx);
                if let Some(request) = setup {
                    started.on_request(cx, SETUP, request);
                }
                *node = Some(started);
            }
            (_, None) => {}
            (Self::Request(id, request), Some(node)) => node.on_request(cx, id, request),
            (Self::Message(from, message), Some(node)) => node.on_message(cx, from, message),
            (Self::Timer(timer), Some(node)) => node.on_timer(cx, timer),
        }
    }

    fn name(&self) -> String {
        match self {
            Self::Start => "start".into(),
            Self::Request(_, request) => format!("on_request({request:?})"),
            Self::Message(from, message) => format!("on_message({message:?} from {from})"),
            Self::Timer(timer) => format!("on_timer({timer:?})"),
        }
    }
}
