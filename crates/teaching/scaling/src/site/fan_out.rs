//! The job queue and its workers, which deliver a write to everyone who follows its author.

use std::collections::BTreeMap;

use splitbrain_core::NodeId;

use super::resource::{Demand, Resource};
use super::{Cx, Message, Next, Site, now};
use crate::design::{Feeds, Tier};
use crate::request::{Error, Hop, Request, Step};
use crate::scenario::{Kind, Product};
use crate::service_times::SOCKET_SEND_US;

/// A celebrity's followers are split into this many jobs, so that all workers can help.
const CELEBRITY_JOBS: u64 = 400;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Jobs {
    unacknowledged: BTreeMap<u64, (NodeId, Request)>,
    assigned: u64,
}

impl Jobs {
    pub(super) fn acknowledge(&mut self, job: u64) {
        self.unacknowledged.remove(&job);
    }
}

impl Site {
    pub(super) fn is_fanned_out(&self, write: &Request) -> bool {
        self.design.fans_out() && !(write.is_celebrity && self.design.feeds == Feeds::Hybrid)
    }

    /// Queues a job in every region. Only the one in this region is followed.
    pub(super) fn publish(&mut self, cx: &mut Cx, write: &Request) {
        let (machine, at) = (self.me.id.0, now(cx));
        let hops = vec![Hop { machine, at, wait: 0, work: 0, note: "queues a job".into() }];
        let (step, version) = (Step::Enqueue, write.version);
        let job = Request { step, version, hops, ..write.follow_up(Kind::Delivery, at) };
        for queue in self.running.iter().filter(|it| it.tier == Tier::Queue) {
            let is_followed = queue.region == self.me.region;
            cx.send(queue.id, Message::Request(Box::new(Request { is_followed, ..job.clone() })));
        }
        if self.design.workers == 0 {
            self.forward(cx, Box::new(job), Next::Fail(Error::NoWorker));
        }
    }

    pub(super) fn enqueue(&mut self, cx: &mut Cx, job: &mut Request) -> Next {
        job.note("hands the job to a worker");
        if job.is_celebrity {
            job.weight = 1;
            for _ in 1..CELEBRITY_JOBS {
                self.assign(cx, Request { is_followed: false, ..job.clone() });
            }
        }
        self.assign(cx, job.clone());
        Next::Stop
    }

    pub(super) fn redeliver(&mut self, cx: &mut Cx, crashed: NodeId) {
        let lost = self.jobs.unacknowledged.extract_if(.., |_, (worker, _)| *worker == crashed);
        for (_, (_, job)) in Vec::from_iter(lost) {
            self.assign(cx, job);
        }
    }

    pub(super) fn fan_out_demand(&self, job: &Request) -> Demand {
        let batch = self.scenario.celebrity_followers / CELEBRITY_JOBS;
        let followers = if job.is_celebrity { batch } else { self.scenario.followers };
        let each_ns = match (job.step, self.scenario.product) {
            (Step::UpdateFeeds, _) => self.times.feed_insert_ns,
            (_, Product::Chat) => 1_000 * SOCKET_SEND_US,
            _ => self.times.fan_out_ns,
        };
        let work_ns = followers * each_ns / self.design.regions();
        if job.step == Step::FanOut {
            return Demand::Work(Resource::Cpu, work_ns);
        }
        let caches = self.machines(Tier::Cache, self.me.region);
        let peers = caches.iter().map(|cache| cache.id).collect();
        Demand::Shared(Resource::Cpu, work_ns / caches.len() as u64, peers)
    }

    pub(super) fn fan_out(&self, cx: &mut Cx, job: &mut Request) -> Next {
        cx.send(self.nearest(Tier::Queue, self.me.region), Message::Acknowledge(job.serial));
        let reply = self.reply(job, "goes through the recipients");
        let cache = self.cache_for(job.serial).filter(|_| self.design.feeds != Feeds::Pull);
        cache.map_or(reply, |cache| Next::Go(cache, Step::UpdateFeeds))
    }

    fn assign(&mut self, cx: &mut Cx, mut job: Request) {
        self.jobs.assigned += 1;
        job.serial = self.jobs.assigned;
        let Some(worker) = self.take_turn(Tier::Worker, job.serial) else {
            return self.forward(cx, Box::new(job), Next::Fail(Error::NoWorker));
        };
        self.jobs.unacknowledged.insert(job.serial, (worker, job.clone()));
        self.forward(cx, Box::new(job), Next::Go(worker, Step::FanOut));
    }
}
