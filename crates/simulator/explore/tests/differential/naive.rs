//! The explorer again, in its simplest form: states are complete values, every handler runs each
//! time, and nothing is cached. It is slow, and was written from `bounds.rs` alone.

#![expect(clippy::disallowed_types, reason = "the iteration order does not affect the result")]

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};

use splitbrain_core::{
    Choices, Context, Disk, Effect, Node, NodeId, Request, RequestId, Response, Time,
};
use splitbrain_explore::{Asking, Budget, Cuts, Model, Order, Says, Timers};

/// The id of the requests that set up nodes. No client waits for the answers.
const SETUP: RequestId = RequestId { client: u32::MAX, sequence: u32::MAX };

type Answer<N> = Result<Response<N>, (splitbrain_core::ErrorCode, String)>;

#[derive(Clone, PartialEq, Eq, Hash)]
struct Seat<N: Node> {
    up: Option<N>,
    disk: N::Disk,
    /// For each timer: the timer, its shortest and its longest duration, and the tick before which
    /// it does not expire.
    timers: Vec<(N::Timer, u64, u64, u64)>,
    ticks: u64,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Content<M, Q, R> {
    Message(M),
    Request(RequestId, Q),
    Answer(RequestId, R),
}

type Packet<N> = (u16, u16, Content<<N as Node>::Message, Request<N>, Answer<N>>);

#[derive(Clone, PartialEq, Eq, Hash)]
enum Fate<R> {
    Open,
    Lost,
    Answered(R),
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct World<N: Node> {
    seats: Vec<Seat<N>>,
    /// Sorted by content, or link by link in the order of sending.
    packets: Vec<Packet<N>>,
    operations: Vec<Vec<Fate<Answer<N>>>>,
    /// The pairs of operations of which the first had ended before the second began.
    precedes: Precedes,
    left: BTreeMap<&'static str, Budget>,
    cut: BTreeSet<(u16, u16)>,
    facts: BTreeSet<Fact>,
}

/// The name, the subject and the value.
type Fact = (&'static str, u64, u64);

/// The result of the search.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Found {
    pub(crate) unique: u64,
    pub(crate) depth: u32,
    /// The fewest steps to an error.
    pub(crate) wrong: Option<usize>,
    /// For each goal, the fewest steps to it.
    pub(crate) goals: Vec<Option<usize>>,
}

/// The pairs of operations of which the first had ended before the second began. An operation is
/// given by its client and its index.
pub(crate) type Precedes = BTreeSet<((usize, usize), (usize, usize))>;

/// Whether the clients' observations have an error, given all answers and the order of the
/// operations.
pub(crate) type Unfair<N> = fn(&[Vec<Option<Response<N>>>], &Precedes) -> bool;

pub(crate) struct Naive<'a, N: Node> {
    pub(crate) model: &'a Model<N>,
    pub(crate) unfair: Option<Unfair<N>>,
    pub(crate) at_most: usize,
}

/// One possible reaction of a seat.
struct Reaction<N: Node> {
    seat: Seat<N>,
    sends: Vec<(u16, N::Message)>,
    answers: Vec<(RequestId, Answer<N>)>,
    facts: Vec<Fact>,
    cost: Option<&'static str>,
    wrong: bool,
}

enum Input<N: Node> {
    Start,
    Message(u16, N::Message),
    Request(RequestId, Request<N>),
    Timer(N::Timer),
}

impl<N: Node> Naive<'_, N> {
    /// Searches all states. Returns `None` if there are too many.
    pub(crate) fn search(&self) -> Option<Found> {
        let mut seen: HashMap<World<N>, usize> = HashMap::new();
        let mut queue: VecDeque<World<N>> = VecDeque::new();
        if self.broken_from_the_start() {
            return Some(Found { unique: 0, depth: 0, wrong: Some(0), goals: Vec::new() });
        }
        for first in self.first() {
            if seen.insert(first.clone(), 0).is_none() {
                queue.push_back(first);
            }
        }
        let goals = self.model.properties.iter().filter(|p| matches!(p.says, Says::Reachable(_)));
        let mut found =
            Found { unique: 0, depth: 0, wrong: None, goals: vec![None; goals.count()] };
        while let Some(world) = queue.pop_front() {
            let steps = seen[&world];
            found.depth = found.depth.max(u32::try_from(steps).unwrap() + 1);
            self.check(&world, steps, &mut found);
            for (next, wrong) in self.next(&world) {
                if wrong {
                    found.wrong = Some(found.wrong.map_or(steps + 1, |least| least.min(steps + 1)));
                    continue;
                }
                if !seen.contains_key(&next) {
                    seen.insert(next.clone(), steps + 1);
                    queue.push_back(next);
                }
            }
            if seen.len() > self.at_most {
                return None;
            }
        }
        found.unique = seen.len() as u64;
        Some(found)
    }

    fn check(&self, world: &World<N>, steps: usize, found: &mut Found) {
        let up = |seat: usize| world.seats[seat].up.as_ref();
        let mut goal = 0;
        let mut wrong = false;
        for property in &self.model.properties {
            match &property.says {
                Says::Node(holds) => {
                    for (at, seat) in (0..).zip(&world.seats) {
                        let node = seat.up.as_ref();
                        wrong |= node.is_some_and(|node| !holds(NodeId(at), node, &seat.disk));
                    }
                }
                Says::Pair(holds) => {
                    for one in 0..world.seats.len() {
                        for other in (0..world.seats.len()).filter(|other| *other != one) {
                            if let (Some(one), Some(other)) = (up(one), up(other)) {
                                wrong |= !holds(one, other);
                            }
                        }
                    }
                }
                Says::World(holds) => wrong |= !holds(&view(world)),
                Says::Eventually(_) | Says::LeadsTo(..) => {}
                Says::Reachable(holds) => {
                    if holds(&view(world)) {
                        let least = found.goals[goal].get_or_insert(steps);
                        *least = (*least).min(steps);
                    }
                    goal += 1;
                }
            }
        }
        let answer = |fate: &Fate<Answer<N>>| match fate {
            Fate::Answered(Ok(response)) => Some(response.clone()),
            _ => None,
        };
        let answers: Vec<Vec<_>> =
            world.operations.iter().map(|all| all.iter().map(answer).collect()).collect();
        for (name, subject, value) in &world.facts {
            let other = |fact: &&Fact| (fact.0, fact.1) == (*name, *subject);
            wrong |= world.facts.iter().filter(other).any(|fact| fact.2 != *value);
        }
        wrong |= self.unfair.is_some_and(|unfair| unfair(&answers, &world.precedes));
        if wrong {
            found.wrong = Some(found.wrong.map_or(steps, |least| least.min(steps)));
        }
    }

    fn broken_from_the_start(&self) -> bool {
        let disk = N::Disk::default();
        let down = Seat { up: None, disk, timers: Vec::new(), ticks: 0 };
        let wrong =
            |node| self.reactions(node, &down, &Input::Start).iter().any(|reaction| reaction.wrong);
        (0..self.model.nodes).any(wrong)
    }

    fn first(&self) -> Vec<World<N>> {
        let bounds = &self.model.bounds;
        let left = [
            ("expire", bounds.expiries),
            ("lose", bounds.losses),
            ("double", bounds.duplicates),
            ("crash", bounds.crashes),
            ("partition", bounds.partitions),
            ("give up", bounds.impatience),
            ("lie", bounds.lies),
        ];
        let mut worlds = vec![World {
            seats: Vec::new(),
            packets: Vec::new(),
            operations: vec![Vec::new(); self.model.clients.len()],
            precedes: BTreeSet::new(),
            left: left.into(),
            cut: BTreeSet::new(),
            facts: BTreeSet::new(),
        }];
        for node in 0..self.model.nodes {
            let down = Seat { up: None, disk: N::Disk::default(), timers: Vec::new(), ticks: 0 };
            let reactions = self.reactions(node, &down, &Input::Start);
            let mut longer = Vec::new();
            for world in &worlds {
                for reaction in reactions.iter().filter(|reaction| reaction.cost.is_none()) {
                    let mut world = world.clone();
                    world.seats.push(reaction.seat.clone());
                    self.send(&mut world, node, reaction);
                    longer.push(world);
                }
            }
            worlds = longer;
        }
        if bounds.asking == Asking::ByMessage {
            for world in &mut worlds {
                for client in 0..self.model.clients.len() {
                    if let Some(packet) = self.ask(world, client) {
                        self.put(world, packet);
                    }
                }
            }
        }
        worlds
    }

    // Handlers.

    fn reactions(&self, node: u16, seat: &Seat<N>, input: &Input<N>) -> Vec<Reaction<N>> {
        let mut reactions = Vec::new();
        let mut tapes = vec![Vec::new()];
        while let Some(tape) = tapes.pop() {
            let length = tape.len();
            let (node_after, mut cx) = self.run(node, seat, input, tape);
            let Choices::Tape(taken, _) = cx.choices().clone() else { unreachable!() };
            // Beyond the given tape, every choice was 0. The other choices are still to be tried.
            for at in length..taken.len() {
                for other in 1..taken[at].1 {
                    let mut tape = taken[..at].to_vec();
                    tape.push((other, taken[at].1));
                    tapes.push(tape);
                }
            }
            let effects: Vec<Effect<N>> = cx.effects().drain(..).collect();
            let disk = cx.disk;
            let whole = self.perform(seat, node_after, &disk, &effects);
            reactions.extend(self.lies(node, seat, &whole));
            let crashes = !whole.wrong && self.model.bounds.crashes != Budget::NONE;
            reactions.push(whole);
            if crashes {
                for happened in 0..effects.len() {
                    reactions.extend(self.crashes(seat, &disk, &effects, happened));
                }
            }
        }
        reactions
    }

    fn run(
        &self,
        node: u16,
        seat: &Seat<N>,
        input: &Input<N>,
        tape: Vec<(u32, u32)>,
    ) -> (N, Context<N>) {
        let tape = Choices::Tape(tape, 0);
        let mut cx = Context::boot(NodeId(node), self.model.nodes, seat.disk.clone(), tape);
        let tick = self.model.bounds.clocks.map_or(0, |clocks| clocks.tick.as_nanos());
        let now = Time::from_nanos(u64::try_from(tick).unwrap() * seat.ticks);
        cx.wind(now, now);
        let state = seat.up.clone();
        let state = match (input, state) {
            (Input::Start, _) => {
                let mut node_state = N::start(&mut cx);
                let setup = self.model.setup;
                if let Some(request) = setup.and_then(|setup| setup(NodeId(node), self.model.nodes))
                {
                    node_state.on_request(&mut cx, SETUP, request);
                }
                node_state
            }
            (_, None) => panic!("a node that is down handles nothing"),
            (Input::Message(from, message), Some(mut state)) => {
                state.on_message(&mut cx, NodeId(*from), message.clone());
                state
            }
            (Input::Request(id, request), Some(mut state)) => {
                state.on_request(&mut cx, *id, request.clone());
                state
            }
            (Input::Timer(timer), Some(mut state)) => {
                state.on_timer(&mut cx, timer.clone());
                state
            }
        };
        (state, cx)
    }

    fn perform(&self, seat: &Seat<N>, up: N, disk: &N::Disk, effects: &[Effect<N>]) -> Reaction<N> {
        let bounds = &self.model.bounds;
        let mut after = Seat { up: Some(up), disk: disk.clone(), ..seat.clone() };
        let mut wrong = false;
        for effect in effects {
            match effect {
                Effect::Sync { writes } => after.disk.sync(*writes),
                Effect::SetTimer { timer, low, high } if bounds.expiries != Budget::NONE => {
                    after.timers.retain(|(other, ..)| other != timer);
                    let ticks =
                        bounds.clocks.map_or(0, |clocks| u128::from(*low) / clocks.tick.as_nanos());
                    let due = seat.ticks + u64::try_from(ticks).unwrap();
                    match bounds.timers {
                        Timers::Ordered => after.timers.push((timer.clone(), *low, *high, due)),
                        Timers::Any => after.timers.push((timer.clone(), 0, 0, due)),
                    }
                    if bounds.timers == Timers::Any {
                        after.timers.sort();
                    }
                }
                Effect::CancelTimer(timer) => after.timers.retain(|(other, ..)| other != timer),
                Effect::Violated(_) => wrong = true,
                _ => {}
            }
        }
        let (sends, answers) = sent(effects, self.model.nodes);
        Reaction { seat: after, sends, answers, facts: facts(effects), cost: None, wrong }
    }

    fn lies(&self, node: u16, seat: &Seat<N>, whole: &Reaction<N>) -> Vec<Reaction<N>> {
        let bounds = &self.model.bounds;
        let mut lies = Vec::new();
        if bounds.lies == Budget::NONE || !bounds.liars.contains(&NodeId(node)) {
            return lies;
        }
        let _ = seat;
        let lie = |sends: Vec<(u16, N::Message)>| Reaction {
            seat: whole.seat.clone(),
            sends,
            answers: whole.answers.clone(),
            facts: whole.facts.clone(),
            cost: Some("lie"),
            wrong: whole.wrong,
        };
        for at in 0..whole.sends.len() {
            let mut fewer = whole.sends.clone();
            let (to, message) = fewer.remove(at);
            lies.push(lie(fewer));
            for other in self.model.forge.map_or_else(Vec::new, |forge| forge(&message)) {
                let mut forged = whole.sends.clone();
                forged[at] = (to, other);
                lies.push(lie(forged));
            }
        }
        lies
    }

    /// The reactions in which the node crashes after the first `happened` effects. Later writes
    /// never happen. Writes that a sync among these effects covers are durable. Of the other
    /// writes, any first part may be on the disk.
    fn crashes(
        &self,
        seat: &Seat<N>,
        disk: &N::Disk,
        effects: &[Effect<N>],
        happened: usize,
    ) -> Vec<Reaction<N>> {
        let (mut durable, mut later) = (0, 0);
        for (at, effect) in effects.iter().enumerate() {
            match effect {
                Effect::Sync { writes } if at < happened => durable += writes,
                Effect::Write { writes } if at >= happened => later += writes,
                _ => {}
            }
        }
        let most = disk.unsynced() - later;
        let mut reactions = Vec::new();
        for kept in durable..=most {
            for torn in [false, true] {
                if torn && (!self.model.bounds.torn || kept == most) {
                    continue;
                }
                let mut disk = disk.clone();
                disk.crash(kept, torn);
                let seat = Seat { up: None, disk, timers: Vec::new(), ticks: seat.ticks };
                let (sends, answers) = sent(&effects[..happened], self.model.nodes);
                let facts = facts(&effects[..happened]);
                reactions.push(Reaction {
                    facts,
                    seat,
                    sends,
                    answers,
                    cost: Some("crash"),
                    wrong: false,
                });
            }
        }
        reactions
    }

    // Steps.

    fn next(&self, world: &World<N>) -> Vec<(World<N>, bool)> {
        let mut next = Vec::new();
        self.deliveries(world, &mut next);
        for node in 0..self.model.nodes {
            self.by_node(world, node, &mut next);
        }
        for client in 0..self.model.clients.len() {
            self.by_client(world, client, &mut next);
        }
        if world.cut.is_empty() {
            for cut in self.cuts() {
                next.extend(spend(world, "partition").map(|world| (World { cut, ..world }, false)));
            }
        } else {
            next.push((World { cut: BTreeSet::new(), ..world.clone() }, false));
        }
        next
    }

    fn deliveries(&self, world: &World<N>, next: &mut Vec<(World<N>, bool)>) {
        let fifo = self.model.bounds.order == Order::Fifo;
        for (at, packet) in world.packets.iter().enumerate() {
            let (from, to, content) = packet;
            let earlier = &world.packets[..at];
            let waits = if fifo {
                earlier.iter().any(|(f, t, _)| (f, t) == (from, to))
            } else {
                earlier.contains(packet)
            };
            if waits {
                continue;
            }
            let mut without = world.clone();
            without.packets.remove(at);
            if *to >= self.model.nodes {
                let Content::Answer(id, answer) = content else { unreachable!() };
                let mut after = without.clone();
                if self.answered(&mut after, *id, answer) {
                    if let Some(packet) = self.ask(&mut after, id.client as usize) {
                        self.put(&mut after, packet);
                    }
                    next.push((after, false));
                } else if fifo {
                    next.push((without, false));
                }
                continue;
            }
            let input = match content {
                Content::Message(message) => Input::Message(*from, message.clone()),
                Content::Request(id, request) => Input::Request(*id, request.clone()),
                Content::Answer(..) => unreachable!(),
            };
            self.react(&without, *to, &input, fifo, next);
            let is_between_nodes = *from < self.model.nodes && from != to;
            if is_between_nodes {
                if let Some(world) = spend(world, "double") {
                    self.react(&world, *to, &input, fifo, next);
                }
                next.extend(spend(&without, "lose").map(|world| (world, false)));
            }
        }
    }

    /// Adds all results of an input for a node. With `even_if_idle`, a result counts even if the
    /// only change is that the input is consumed.
    fn react(
        &self,
        world: &World<N>,
        node: u16,
        input: &Input<N>,
        even_if_idle: bool,
        next: &mut Vec<(World<N>, bool)>,
    ) {
        let seat = &world.seats[usize::from(node)];
        if seat.up.is_none() && !matches!(input, Input::Start) {
            if even_if_idle {
                next.push((world.clone(), false));
            }
            return;
        }
        let mut before = seat.clone();
        if let Input::Timer(timer) = input {
            before.timers.retain(|(other, ..)| other != timer);
        }
        for reaction in self.reactions(node, &before, input) {
            let is_idle = reaction.seat == *seat
                && reaction.sends.is_empty()
                && reaction.answers.is_empty()
                && reaction.facts.is_empty();
            if is_idle && !reaction.wrong && !even_if_idle {
                continue;
            }
            let after = match reaction.cost {
                None => Some(world.clone()),
                Some(cost) => spend(world, cost),
            };
            let Some(mut after) = after else { continue };
            after.seats[usize::from(node)] = reaction.seat.clone();
            self.send(&mut after, node, &reaction);
            next.push((after, reaction.wrong));
        }
    }

    fn by_node(&self, world: &World<N>, node: u16, next: &mut Vec<(World<N>, bool)>) {
        let bounds = &self.model.bounds;
        let seat = &world.seats[usize::from(node)];
        for (at, (timer, low, _, due)) in seat.timers.iter().enumerate() {
            let ordered = bounds.timers == Timers::Ordered;
            let waits = ordered && seat.timers[..at].iter().any(|(_, _, high, _)| high <= low);
            if let (false, true, Some(world)) = (waits, *due <= seat.ticks, spend(world, "expire"))
            {
                self.react(&world, node, &Input::Timer(timer.clone()), false, next);
            }
        }
        if seat.up.is_none() {
            self.react(world, node, &Input::Start, true, next);
        } else if let Some(world) = spend(world, "crash") {
            let disk = &seat.disk;
            for reaction in self.crashes(seat, disk, &[], 0) {
                let mut world = world.clone();
                world.seats[usize::from(node)] = reaction.seat;
                next.push((world, false));
            }
        }
        if let Some(clocks) = bounds.clocks {
            let slowest = world.seats.iter().map(|seat| seat.ticks).min().unwrap();
            if seat.ticks < u64::from(clocks.ticks) && seat.ticks < slowest + u64::from(clocks.skew)
            {
                let mut world = world.clone();
                world.seats[usize::from(node)].ticks += 1;
                next.push((world, false));
            }
        }
    }

    fn by_client(&self, world: &World<N>, client: usize, next: &mut Vec<(World<N>, bool)>) {
        let waits = matches!(world.operations[client].last(), Some(Fate::Open));
        if waits {
            if let Some(mut world) = spend(world, "give up") {
                *world.operations[client].last_mut().unwrap() = Fate::Lost;
                if self.model.bounds.asking == Asking::ByMessage
                    && let Some(packet) = self.ask(&mut world, client)
                {
                    self.put(&mut world, packet);
                }
                next.push((world, false));
            }
        } else if self.model.bounds.asking == Asking::AtOnce {
            let mut asked = world.clone();
            if let Some((_, to, Content::Request(id, request))) = self.ask(&mut asked, client) {
                let is_up = world.seats[usize::from(to)].up.is_some();
                if is_up || self.model.bounds.impatience != Budget::NONE {
                    self.react(&asked, to, &Input::Request(id, request), true, next);
                }
            }
        }
    }

    // Clients.

    fn ask(&self, world: &mut World<N>, client: usize) -> Option<Packet<N>> {
        let at = world.operations[client].len();
        let (node, request) = self.model.clients[client].get(at)?.clone();
        for (other, operations) in world.operations.iter().enumerate() {
            for (nth, fate) in operations.iter().enumerate() {
                if over::<N>(fate) {
                    world.precedes.insert(((other, nth), (client, at)));
                }
            }
        }
        world.operations[client].push(Fate::Open);
        let number = |index: usize| u32::try_from(index).unwrap();
        let id = RequestId { client: number(client), sequence: number(at) };
        let from = self.model.nodes + u16::try_from(client).unwrap();
        Some((from, node.0, Content::Request(id, request)))
    }

    fn answered(&self, world: &mut World<N>, id: RequestId, answer: &Answer<N>) -> bool {
        let Some(operations) = world.operations.get_mut(id.client as usize) else { return false };
        let is_last = operations.len() == id.sequence as usize + 1;
        match operations.last_mut() {
            Some(fate @ Fate::Open) if is_last => {
                *fate = Fate::Answered(answer.clone());
                true
            }
            _ => false,
        }
    }

    // The network.

    fn send(&self, world: &mut World<N>, node: u16, reaction: &Reaction<N>) {
        world.facts.extend(&reaction.facts);
        for (to, message) in &reaction.sends {
            if !world.cut.contains(&(node, *to)) {
                self.put(world, (node, *to, Content::Message(message.clone())));
            }
        }
        for (id, answer) in &reaction.answers {
            if self.model.bounds.asking == Asking::ByMessage {
                let to = self.model.nodes + u16::try_from(id.client).unwrap();
                self.put(world, (node, to, Content::Answer(*id, answer.clone())));
            } else {
                self.answered(world, *id, answer);
            }
        }
    }

    fn put(&self, world: &mut World<N>, packet: Packet<N>) {
        world.packets.push(packet);
        match self.model.bounds.order {
            Order::Any => world.packets.sort(),
            Order::Fifo => world.packets.sort_by_key(|(from, to, _)| (*from, *to)),
        }
        if self.model.bounds.alike == Budget(1) {
            world.packets.dedup();
        }
    }

    fn cuts(&self) -> BTreeSet<BTreeSet<(u16, u16)>> {
        let nodes = self.model.nodes;
        let mut cuts = BTreeSet::new();
        for group in 1..(1_u32 << nodes) - 1 {
            let inside = |node: u16| group & 1 << node != 0;
            let pairs = || (0..nodes).flat_map(|one| (0..nodes).map(move |other| (one, other)));
            let out: BTreeSet<_> =
                pairs().filter(|(one, other)| inside(*one) && !inside(*other)).collect();
            let both: BTreeSet<_> =
                pairs().filter(|(one, other)| inside(*one) != inside(*other)).collect();
            let one_alone = group.count_ones() == 1;
            match self.model.bounds.cuts {
                Cuts::Isolate if !one_alone => {}
                Cuts::Isolate | Cuts::Groups => _ = cuts.insert(both),
                Cuts::OneWay => {
                    cuts.insert(both);
                    cuts.insert(out);
                }
            }
        }
        cuts
    }
}

fn over<N: Node>(fate: &Fate<Answer<N>>) -> bool {
    match fate {
        Fate::Open | Fate::Lost => false,
        Fate::Answered(Ok(_)) => true,
        Fate::Answered(Err((code, _))) => code.is_definite(),
    }
}

#[expect(clippy::type_complexity, reason = "the sent messages, and the answers")]
fn sent<N: Node>(
    effects: &[Effect<N>],
    nodes: u16,
) -> (Vec<(u16, N::Message)>, Vec<(RequestId, Answer<N>)>) {
    let (mut sends, mut answers) = (Vec::new(), Vec::new());
    for effect in effects {
        match effect {
            Effect::Send { to, message, .. } if to.0 < nodes => sends.push((to.0, message.clone())),
            Effect::Reply { request, answer, .. } if *request != SETUP => {
                answers.push((*request, answer.clone()));
            }
            _ => {}
        }
    }
    (sends, answers)
}

fn facts<N: Node>(effects: &[Effect<N>]) -> Vec<Fact> {
    let fact = |effect: &Effect<N>| match effect {
        Effect::Agree { name, subject, value } => Some((*name, *subject, *value)),
        _ => None,
    };
    effects.iter().filter_map(fact).collect()
}

fn spend<N: Node>(world: &World<N>, what: &'static str) -> Option<World<N>> {
    let mut world = world.clone();
    match world.left.get_mut(what).expect("every budget is there") {
        Budget(0) => return None,
        &mut Budget::UNLIMITED => {}
        Budget(left) => *left -= 1,
    }
    Some(world)
}

fn view<N: Node>(world: &World<N>) -> splitbrain_explore::View<'_, N> {
    let message = |packet: &'_ Packet<N>| match packet {
        (from, to, Content::Message(_)) => Some((NodeId(*from), NodeId(*to))),
        _ => None,
    };
    let messages = world.packets.iter().filter_map(|packet| {
        let (from, to) = message(packet)?;
        let Content::Message(message) = &packet.2 else { return None };
        Some((from, to, message))
    });
    let answered = |fate: &&Fate<Answer<N>>| matches!(fate, Fate::Answered(_));
    splitbrain_explore::View {
        nodes: world.seats.iter().map(|seat| seat.up.as_ref()).collect(),
        disks: world.seats.iter().map(|seat| &seat.disk).collect(),
        messages: messages.collect(),
        answered: world.operations.iter().map(|all| all.iter().filter(answered).count()).collect(),
    }
}
