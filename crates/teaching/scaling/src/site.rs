//! The node that runs on every machine of the site.
//!
//! A request arrives with the step that it needs next. The machine queues it for the resource that
//! the step uses, performs the step, and forwards the request. Any machine can perform any step,
//! which is how a small site runs its database on its app server. Each tier's steps are in a module
//! of their own.

mod app;
mod cache;
mod database;
mod edge;
mod fan_out;
mod health;
mod queue;
mod replication;
pub(crate) mod resource;
mod routing;
mod traffic;
mod users;

use std::collections::BTreeMap;

use splitbrain_core::{Context, Node, NodeId, RequestId, Rng, us};

use crate::bad_day::{self, BadDay};
use crate::design::{Design, Tier};
use crate::request::{Audit, Error, Hop, Log, Request, Step};
use crate::scenario::{Kind, Scenario};
use crate::service_times::{CONFIRMATION_US, ServiceTimes};
use crate::setup::Setup;
use crate::topology::Machine;
use database::Write;
use resource::{Demand, Load};
pub(crate) use users::USER_TIMEOUT;

type Cx = Context<Site>;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Site {
    me: Machine,
    design: Design,
    scenario: Scenario,
    times: ServiceTimes,
    scale: u64,
    day: Option<BadDay>,
    /// The machines that haven't failed a health check.
    running: Vec<Machine>,
    /// The requests that are queued or being worked on, by timer.
    in_progress: BTreeMap<u64, Box<Request>>,
    next_timer: u64,
    queues: resource::Queues,
    /// When each machine last sent a heartbeat.
    heartbeats: BTreeMap<NodeId, u64>,
    traffic: traffic::Traffic,
    users: users::Users,
    edge: edge::Edge,
    cache: cache::Cache,
    database: database::Database,
    jobs: fan_out::Jobs,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Message {
    Request(Box<Request>),
    Load(Load),
    Fill { key: cache::Key, version: u64 },
    Invalidate(cache::Key),
    Replicate(Write),
    Acknowledge(u64),
    Heartbeat,
    Down(NodeId),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Timer {
    Done(u64),
    Arrival,
    HotArrival,
    Ship(Write),
    Replay(Write),
    Invalidate(Write),
    EmptyCache,
    Tick,
}

/// What happens to a request after a step.
#[derive(Clone, Copy)]
enum Next {
    Go(NodeId, Step),
    Fail(Error),
    /// The step has kept a copy of the request, or nobody is waiting for it.
    Stop,
}

impl Node for Site {
    type Api = Audit;
    type Message = Message;
    type Timer = Timer;
    type Disk = ();

    fn start(cx: &mut Cx) -> Self {
        let setup = Setup::from_parameters(&cx.parameters().into_iter().collect());
        let me = setup.machines[cx.id().index()];
        if me.can_crash() || matches!(me.tier, Tier::Users | Tier::Balancer) {
            cx.set_timer(Timer::Tick, us(0));
        }
        if me.tier == Tier::Users {
            cx.set_timer(Timer::Arrival, us(0));
            cx.set_timer(Timer::HotArrival, us(bad_day::START));
        }
        if me.tier == Tier::Cache && setup.day == Some(BadDay::ColdCache) {
            cx.set_timer(Timer::EmptyCache, us(bad_day::START));
        }
        let mut rng = Rng::new(random_below(cx, u64::MAX));
        Self {
            me,
            design: setup.design,
            scenario: setup.scenario,
            times: setup.times,
            scale: setup.scale(),
            day: setup.day,
            in_progress: BTreeMap::new(),
            next_timer: 0,
            queues: resource::Queues::new(&me, &setup.design, &mut rng),
            heartbeats: BTreeMap::new(),
            traffic: traffic::Traffic::new(&setup),
            users: users::Users::default(),
            edge: edge::Edge::new(cx, me.tier, setup.design.cdn),
            cache: cache::Cache::default(),
            database: database::Database::default(),
            jobs: fan_out::Jobs::default(),
            running: setup.machines,
        }
    }

    fn on_request(&mut self, cx: &mut Cx, id: RequestId, (): ()) {
        let setup = Setup::from_parameters(&cx.parameters().into_iter().collect());
        let phases = setup.phases().iter().map(|phase| (phase.start, phase.end)).collect();
        let requests = self.take_results(cx);
        cx.reply(id, Log { requests, saved: self.database.saved_writes(), phases });
    }

    fn on_message(&mut self, cx: &mut Cx, from: NodeId, message: Message) {
        match message {
            Message::Request(request) => self.arrive(cx, request),
            Message::Load(load) => _ = self.add_load(cx, load),
            Message::Fill { key, version } => self.on_fill(cx, key, version),
            Message::Invalidate(key) => self.cache.invalidate(key),
            Message::Replicate(write) => self.on_replicate(cx, write),
            Message::Acknowledge(job) => self.jobs.acknowledge(job),
            Message::Heartbeat => _ = self.heartbeats.insert(from, now(cx)),
            Message::Down(machine) => self.on_down(cx, machine),
        }
    }

    fn on_timer(&mut self, cx: &mut Cx, timer: Timer) {
        match timer {
            Timer::Done(id) => {
                let request = self.in_progress.remove(&id).expect("each timer has a request");
                self.leave_queue(cx, &request);
                self.perform(cx, request);
            }
            Timer::Arrival => self.on_arrival(cx),
            Timer::HotArrival => self.on_hot_arrival(cx),
            Timer::Ship(write) => self.ship(cx, write),
            Timer::Replay(write) => self.apply(cx, write),
            Timer::Invalidate(write) => self.invalidate(cx, write.key),
            Timer::EmptyCache => self.cache.empty(),
            Timer::Tick => {
                self.check_health(cx);
                self.time_out(cx);
            }
        }
    }
}

impl Site {
    fn arrive(&mut self, cx: &mut Cx, mut request: Box<Request>) {
        let demand = match request.step {
            Step::Send => self.send_demand(cx, &request),
            Step::Balance => self.uplink_demand(&request),
            Step::ReadPhoto => Demand::Delay(edge::STORAGE_LATENCY),
            Step::Render => self.render_demand(),
            Step::Authorize => Demand::Delay(app::PAYMENT_LATENCY),
            Step::CheckCache => self.cache_demand(&request),
            Step::Query | Step::Lock | Step::Commit => self.database_demand(cx, &request),
            Step::Confirm => Demand::Delay(CONFIRMATION_US),
            Step::FanOut | Step::UpdateFeeds => self.fan_out_demand(&request),
            _ => Demand::Delay(0),
        };
        let (wait, work) = self.join_queue(cx, &mut request, demand);
        request.hops.push(Hop { machine: self.me.id.0, at: now(cx), wait, work, note: "".into() });
        if wait + work == 0 {
            return self.perform(cx, request);
        }
        self.next_timer += 1;
        self.in_progress.insert(self.next_timer, request);
        cx.set_timer(Timer::Done(self.next_timer), us(wait + work));
    }

    fn perform(&mut self, cx: &mut Cx, mut request: Box<Request>) {
        let next = match (request.step, request.error) {
            (Step::Receive, _) => return self.receive(cx, *request),
            (_, Some(error)) => Next::Fail(error),
            (Step::Send, _) => self.send(cx, &mut request),
            (Step::CheckCdn, _) => self.check_cdn(cx, &mut request),
            (Step::Balance, _) => self.balance(cx, &mut request),
            (Step::ReadPhoto, _) => self.read_photo(&mut request),
            (Step::FillCdn, _) => self.fill_cdn(&mut request),
            (Step::Render, _) => self.render(&mut request),
            (Step::CheckCache, _) => self.check_cache(cx, &mut request),
            (Step::Authorize | Step::SendQuery, _) => self.send_query(&mut request),
            (Step::Query, _) => self.query(&mut request),
            (Step::Lock, _) => self.lock(&mut request),
            (Step::Commit, _) => self.commit(cx, &mut request),
            (Step::Confirm, _) => replication::confirm(&mut request),
            (Step::Respond, _) => self.respond(cx, &mut request),
            (Step::Enqueue, _) => self.enqueue(cx, &mut request),
            (Step::FanOut, _) => self.fan_out(cx, &mut request),
            (Step::UpdateFeeds, _) => self.reply(&mut request, "updates the followers' feeds"),
        };
        self.forward(cx, request, next);
    }

    fn forward(&mut self, cx: &mut Cx, mut request: Box<Request>, next: Next) {
        match next {
            Next::Go(machine, step) => {
                request.step = step;
                if machine == self.me.id {
                    self.arrive(cx, request);
                } else {
                    cx.send(machine, Message::Request(request));
                }
            }
            Next::Fail(error) => {
                (request.error, request.source) = (Some(error), self.me.id.0);
                let next = self.reply(&mut request, error.message());
                self.forward(cx, request, next);
            }
            Next::Stop => {}
        }
    }

    /// Returns a request to its user.
    fn reply(&self, request: &mut Request, note: &'static str) -> Next {
        request.note(note);
        Next::Go(self.nearest(Tier::Users, request.region), Step::Receive)
    }

    fn is_during(&self, day: BadDay, time: u64) -> bool {
        self.day == Some(day) && day.cause().contains(&time)
    }

    /// Whether a delivery relies on its recipient asking for it.
    fn is_polled(&self, request: &Request) -> bool {
        request.kind == Kind::Delivery && !self.design.fans_out()
    }
}

/// The time in microseconds.
fn now(cx: &mut Cx) -> u64 {
    cx.now().as_nanos() / 1_000
}

fn random_below(cx: &mut Cx, bound: u64) -> u64 {
    cx.choose(u32::try_from(bound).unwrap_or(u32::MAX)).into()
}

/// Picks a rank below `2^bits`. As in Zipf's law, twice the rank is half as popular.
fn zipf(cx: &mut Cx, bits: u32) -> u64 {
    let lowest = 1 << cx.choose(bits);
    lowest + random_below(cx, lowest)
}
