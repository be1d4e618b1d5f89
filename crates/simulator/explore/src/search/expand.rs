//! Computes all states that may follow a state.
//!
//! IDEA        A step replaces a few numbers of the state: a seat, the record, the budgets, the
//!             messages under way.
//! RULES       If messages arrive in any order, they are sorted, so that equal states are equal
//!             rows. An input that changes nothing is then left out, because it may as well never
//!             arrive. If links keep their order, the messages are grouped by link, and only the
//!             first message of a link can arrive, be lost, or be duplicated.

use super::transition_cache::{Cache, CachedReaction};
use crate::bounds::{Asking, Budget, Clocks, Order, link};
use crate::state::{BudgetedEvent, Cost, Layout, Link, Step, StepKind, input, parts, record_event};

/// Computes successors of states.
pub(crate) struct Expander<'a> {
    pub(crate) cache: Cache<'a>,
    layout: &'a Layout,
    /// The successor that is being built.
    next: Vec<u32>,
}

/// Receives each step and the state after it.
pub(crate) trait Sink {
    fn step(&mut self, step: Step, after: &[u32]);

    /// Whether the outcomes of this step are wanted. If not, its handler need not run.
    #[inline]
    fn wants(&self, _: &Step) -> bool {
        true
    }
}

/// Collects some steps, each with the state after it.
struct Wanted<'a>(&'a dyn Fn(&Step) -> bool, Vec<(Step, Vec<u32>)>);

impl Sink for Wanted<'_> {
    fn step(&mut self, step: Step, after: &[u32]) {
        if self.wants(&step) {
            self.1.push((step, after.to_vec()));
        }
    }

    fn wants(&self, step: &Step) -> bool {
        self.0(step)
    }
}

impl<F: FnMut(Step, &[u32])> Sink for F {
    #[inline]
    fn step(&mut self, step: Step, after: &[u32]) {
        self(step, after);
    }
}

/// The source of a node's input.
#[derive(Clone, Copy)]
enum Source {
    /// The node itself: a timer, a crash, a start or a tick.
    Node,
    /// A client's request that arrives at once, and so was never under way.
    Request,
    /// The message at this place of the state. If it `stays`, it will arrive again.
    Message { at: usize, stays: bool },
}

impl<'a> Expander<'a> {
    pub(crate) fn new(cache: Cache<'a>, layout: &'a Layout) -> Self {
        Self { cache, layout, next: Vec::new() }
    }

    /// Passes to `sink` every step that may happen next.
    pub(crate) fn expand(&mut self, state: &[u32], sink: &mut impl Sink) {
        self.messages(state, sink);
        let bounds = &self.layout.bounds;
        if bounds.expiries.is_left() {
            self.timers(state, sink);
        }
        if self.layout.clients > 0 {
            self.clients(state, sink);
        }
        if bounds.crashes.is_left() || bounds.clocks.is_some() {
            self.nodes(state, sink);
        }
        if bounds.partitions.is_left() {
            self.partitions(state, sink);
        }
    }

    /// All steps, each with the state after it.
    pub(crate) fn successors(&mut self, state: &[u32]) -> Vec<(Step, Vec<u32>)> {
        self.wanted(state, &|_| true)
    }

    /// The same, but only the wanted steps. Their outcomes play no part in this choice.
    pub(crate) fn wanted(
        &mut self,
        state: &[u32],
        is_wanted: &dyn Fn(&Step) -> bool,
    ) -> Vec<(Step, Vec<u32>)> {
        let mut wanted = Wanted(is_wanted, Vec::new());
        self.expand(state, &mut wanted);
        wanted.1
    }

    /// Whether a timer is armed but the budget for expirations is used up, or a clock cannot tick
    /// again.
    pub(crate) fn is_starved(&self, state: &[u32]) -> bool {
        let budgets = self.cache.budgets(state[self.layout.budgets()]);
        let mut seats = state[..self.layout.nodes].iter().map(|seat| self.cache.seat(*seat));
        let has_timers =
            !budgets.expiries.is_left() && seats.clone().any(|s| !self.cache.timers(s).is_empty());
        let at_end = |clocks: Clocks| seats.any(|seat| seat.clock >= clocks.ticks);
        has_timers || self.layout.bounds.clocks.is_some_and(at_end)
    }

    /// Passes the new state to `sink`.
    #[inline]
    fn emit(&self, before: &[u32], step: Step, sink: &mut impl Sink) {
        let mut step = step;
        let budgets = self.layout.budgets();
        if before[budgets] != self.next[budgets] {
            step.parts |= parts::BUDGETS;
        }
        if self.layout.bounds.alike != Budget::UNLIMITED {
            step.parts |= parts::ALIKE;
        }
        sink.step(step, &self.next);
    }

    /// Begins the new state with a copy of `state`, without the message at this place.
    fn copy_without(&mut self, state: &[u32], message: usize) {
        self.next.clear();
        self.next.extend_from_slice(&state[..message]);
        self.next.extend_from_slice(&state[message + 1..]);
    }

    fn messages(&mut self, state: &[u32], sink: &mut impl Sink) {
        let first = self.layout.messages();
        let any_order = self.layout.bounds.order == Order::Any;
        let loses = self.layout.bounds.losses.is_left();
        let duplicates = self.layout.bounds.duplicates.is_left();
        for at in first..state.len() {
            let envelope = state[at];
            let link = self.cache.link(envelope);
            if at > first {
                let before = state[at - 1];
                let is_hidden =
                    if any_order { before == envelope } else { self.cache.link(before) == link };
                if is_hidden {
                    continue;
                }
            }
            let Link { from, to } = link;
            if usize::from(to) >= self.layout.nodes {
                self.answer(state, at, sink);
                continue;
            }
            let deliver = Step { sender: from, ..Step::new(StepKind::Deliver, to, envelope) };
            let source = Source::Message { at, stays: false };
            self.react(state, deliver, to, envelope, source, sink);
            if from == to || usize::from(from) >= self.layout.nodes {
                continue;
            }
            if duplicates {
                let duplicate = Step { kind: StepKind::Duplicate, ..deliver };
                let source = Source::Message { at, stays: true };
                self.react(state, duplicate, to, envelope, source, sink);
            }
            if loses {
                self.lose(state, at, from, sink);
            }
        }
    }

    fn lose(&mut self, state: &[u32], at: usize, from: u16, sink: &mut impl Sink) {
        let budgets = self.layout.budgets();
        if let Some(left) = self.cache.budgets_after(state[budgets], BudgetedEvent::Lose) {
            self.copy_without(state, at);
            self.next[budgets] = left;
            let lose = Step { sender: from, ..Step::new(StepKind::Lose, from, state[at]) };
            self.emit(state, lose, sink);
        }
    }

    /// An answer arrives at its client, which may then send its next request.
    fn answer(&mut self, state: &[u32], at: usize, sink: &mut impl Sink) {
        let (envelope, record) = (state[at], state[self.layout.record()]);
        let after = self.cache.record_after(record, envelope);
        if after.is_none() && self.layout.bounds.order == Order::Any {
            return;
        }
        let (record, request) = after.unwrap_or((record, None));
        self.copy_without(state, at);
        self.next[self.layout.record()] = record;
        if let Some(request) = request {
            self.send(request);
        }
        let Link { from, to } = self.cache.link(envelope);
        let client = to - index(self.layout.nodes);
        let answer = Step::new(StepKind::Answer, client, envelope);
        self.emit(state, Step { sender: from, parts: parts::RECORD, ..answer }, sink);
    }

    fn timers(&mut self, state: &[u32], sink: &mut impl Sink) {
        for node in 0..self.layout.nodes {
            let seat = self.cache.seat(state[node]);
            for at in self.cache.timers(seat) {
                let timer = self.cache.timer(at);
                let expire = Step::new(StepKind::Expire, index(node), timer);
                self.react_to_itself(state, expire, input::TIMER | timer, sink);
            }
        }
    }

    fn clients(&mut self, state: &[u32], sink: &mut impl Sink) {
        let record = self.cache.record(state[self.layout.record()]);
        let bounds = &self.layout.bounds;
        let (asks, gives_up) = (bounds.asking == Asking::AtOnce, bounds.impatience.is_left());
        for client in 0..self.layout.clients {
            if asks && record.may_ask >> client & 1 == 1 {
                self.ask(state, client, sink);
            }
            if gives_up && record.waiting >> client & 1 == 1 {
                self.give_up(state, client, sink);
            }
        }
    }

    fn ask(&mut self, state: &[u32], client: usize, sink: &mut impl Sink) {
        let record = state[self.layout.record()];
        let client = index(client);
        if !sink.wants(&Step::new(StepKind::Ask, client, 0)) {
            return;
        }
        let after = self.cache.record_after(record, record_event::ASK | u32::from(client));
        let Some((record, Some(request))) = after else { return };
        let to = self.cache.link(request).to;
        // A node that is down never answers. So this request matters only if clients can give up.
        let is_up = self.cache.seat(state[usize::from(to)]).is_up;
        if !is_up && !self.layout.bounds.impatience.is_left() {
            return;
        }
        let mut asked = state.to_vec();
        asked[self.layout.record()] = record;
        let ask = Step { parts: parts::RECORD, ..Step::new(StepKind::Ask, client, request) };
        self.react(&asked, ask, to, request, Source::Request, sink);
    }

    fn give_up(&mut self, state: &[u32], client: usize, sink: &mut impl Sink) {
        let budgets = state[self.layout.budgets()];
        let Some(left) = self.cache.budgets_after(budgets, BudgetedEvent::GiveUp) else { return };
        let record = state[self.layout.record()];
        let client = index(client);
        let after = self.cache.record_after(record, record_event::GIVE_UP | u32::from(client));
        let Some((record, request)) = after else { return };
        self.next.clear();
        self.next.extend_from_slice(state);
        self.next[self.layout.record()] = record;
        self.next[self.layout.budgets()] = left;
        if let Some(request) = request {
            self.send(request);
        }
        let give_up = Step { parts: parts::RECORD, ..Step::new(StepKind::GiveUp, client, 0) };
        self.emit(state, give_up, sink);
    }

    /// The steps of nodes between two handlers: crashes, starts and clock ticks.
    fn nodes(&mut self, state: &[u32], sink: &mut impl Sink) {
        for node in 0..self.layout.nodes {
            let seat = self.cache.seat(state[node]);
            if seat.is_up {
                if self.layout.bounds.crashes.is_left() {
                    let crash = Step::new(StepKind::Crash, index(node), 0);
                    self.react_to_itself(state, crash, input::CRASH, sink);
                }
            } else {
                let start = Step::new(StepKind::Start, index(node), 0);
                self.react_to_itself(state, start, input::START, sink);
            }
            if let Some(clocks) = self.layout.bounds.clocks {
                let clock_of = |seat: &u32| self.cache.seat(*seat).clock;
                let slowest = state[..self.layout.nodes].iter().map(clock_of).min().unwrap_or(0);
                if seat.clock < clocks.ticks && seat.clock - slowest < clocks.skew.max(1) {
                    let tick = Step::new(StepKind::Tick, index(node), 0);
                    let tick = Step { parts: parts::CLOCKS, ..tick };
                    self.react_to_itself(state, tick, input::TICK, sink);
                }
            }
        }
    }

    fn partitions(&mut self, state: &[u32], sink: &mut impl Sink) {
        let at = self.layout.budgets();
        let is_cut = self.cache.budgets(state[at]).cut != 0;
        let partitions = if is_cut { 0..0 } else { 0..index(self.layout.partitions.len()) };
        let heal = is_cut.then_some((StepKind::Heal, BudgetedEvent::Heal, 0));
        let begin =
            partitions.map(|which| (StepKind::Partition, BudgetedEvent::Partition(which), which));
        for (kind, event, which) in heal.into_iter().chain(begin) {
            if let Some(left) = self.cache.budgets_after(state[at], event) {
                self.next.clear();
                self.next.extend_from_slice(state);
                self.next[at] = left;
                let step = Step::new(kind, 0, u32::from(which));
                self.emit(state, Step { parts: parts::NETWORK, ..step }, sink);
            }
        }
    }

    /// All reactions of a node to an input that comes from no other node or client.
    fn react_to_itself(&mut self, state: &[u32], step: Step, input: u32, sink: &mut impl Sink) {
        self.react(state, step, step.actor, input, Source::Node, sink);
    }

    /// All reactions of a node to an input.
    #[inline]
    fn react(
        &mut self,
        state: &[u32],
        step: Step,
        node: u16,
        input: u32,
        source: Source,
        sink: &mut impl Sink,
    ) {
        if !sink.wants(&step) {
            return;
        }
        let seat = usize::from(node);
        for (outcome, at) in (0..).zip(self.cache.reactions(state[seat], input)) {
            let reaction = self.cache.reaction(at);
            if reaction.is_idle && !self.is_idle_step(source) {
                continue;
            }
            let Some(budgets) = self.pay(state, step.kind, reaction.cost) else { continue };
            let record = if reaction.has_answers() { parts::RECORD } else { 0 };
            let step = Step {
                outcome,
                error: reaction.error,
                is_free: reaction.cost == Cost::Nothing,
                node,
                parts: step.parts | record,
                ..step
            };
            self.next.clear();
            self.next.extend_from_slice(&state[..self.layout.messages()]);
            self.next[seat] = reaction.seat;
            self.next[self.layout.budgets()] = budgets;
            self.put(state, reaction, source);
            self.emit(state, step, sink);
        }
    }

    /// Whether an input that changes nothing is a step.
    const fn is_idle_step(&self, source: Source) -> bool {
        match source {
            Source::Request => true,
            Source::Node => self.layout.has_idle_steps,
            Source::Message { .. } => {
                self.layout.has_idle_steps || matches!(self.layout.bounds.order, Order::Fifo)
            }
        }
    }

    /// The budgets after a step and its reaction; `None` if a budget is used up.
    #[inline]
    fn pay(&mut self, state: &[u32], kind: StepKind, cost: Cost) -> Option<u32> {
        let mut budgets = state[self.layout.budgets()];
        match kind {
            StepKind::Duplicate => {
                budgets = self.cache.budgets_after(budgets, BudgetedEvent::Duplicate)?;
            }
            StepKind::Expire => {
                budgets = self.cache.budgets_after(budgets, BudgetedEvent::Expire)?;
            }
            _ => {}
        }
        match cost {
            Cost::Nothing => Some(budgets),
            Cost::Crash => self.cache.budgets_after(budgets, BudgetedEvent::Crash),
            Cost::Lie => self.cache.budgets_after(budgets, BudgetedEvent::Lie),
        }
    }

    /// Appends the messages that are under way after a reaction, and delivers answers to clients.
    #[inline]
    fn put(&mut self, state: &[u32], reaction: CachedReaction, source: Source) {
        let first = self.layout.messages();
        let cut = self.cache.budgets(self.next[self.layout.budgets()]).cut;
        let (sent, answers) = self.cache.sent(reaction);
        let answers = answers.len();
        let consumed = match source {
            Source::Message { at, stays: false } => at,
            _ => usize::MAX,
        };
        if self.layout.bounds.order == Order::Any && cut == 0 {
            let mut sent = sent.iter().copied().peekable();
            for (at, envelope) in state.iter().enumerate().skip(first) {
                if at == consumed {
                    continue;
                }
                while let Some(earlier) = sent.next_if(|sent| sent < envelope) {
                    self.next.push(earlier);
                }
                self.next.push(*envelope);
            }
            self.next.extend(sent);
        } else {
            let sent = sent.to_vec();
            for (at, envelope) in state.iter().enumerate().skip(first) {
                if at != consumed {
                    self.next.push(*envelope);
                }
            }
            for envelope in sent {
                if !self.is_cut(cut, envelope) {
                    self.send(envelope);
                }
            }
        }
        self.layout.drop_repeated_messages(&mut self.next);
        for at in 0..answers {
            let answer = self.cache.sent(reaction).1[at];
            let record = self.next[self.layout.record()];
            if let Some((record, _)) = self.cache.record_after(record, answer) {
                self.next[self.layout.record()] = record;
            }
        }
    }

    fn is_cut(&self, cut: u64, envelope: u32) -> bool {
        let Link { from, to } = self.cache.link(envelope);
        let nodes = index(self.layout.nodes);
        from < nodes && to < nodes && cut & link(from, to, nodes) != 0
    }

    /// Adds one message to those under way.
    fn send(&mut self, envelope: u32) {
        let first = self.layout.messages();
        let link = |envelope: u32| {
            let Link { from, to } = self.cache.link(envelope);
            (to, from)
        };
        let under_way = &self.next[first..];
        let at = match self.layout.bounds.order {
            Order::Any => under_way.partition_point(|other| *other < envelope),
            Order::Fifo => under_way.partition_point(|other| link(*other) <= link(envelope)),
        };
        self.next.insert(first + at, envelope);
    }
}

/// Converts the index of a node, a client or a partition to the type that steps use. There are few
/// of each.
#[expect(clippy::cast_possible_truncation, reason = "there are few")]
const fn index(index: usize) -> u16 {
    index as u16
}
