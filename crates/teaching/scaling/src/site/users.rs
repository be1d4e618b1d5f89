//! The users of one region. They wait for responses, retry, and record the results for the checker.
//!
//! A write is followed by its author's reload, and by its delivery to another user if the design
//! pushes or polls.

use std::collections::{BTreeMap, VecDeque};

use super::resource::Demand;
use super::{Cx, Next, Site, now, random_below};
use crate::bad_day::BadDay;
use crate::design::{Cdn, Retries, Tier};
use crate::request::{Error, Request, Step, Trouble};
use crate::scenario::{FRESHNESS_TARGET, Kind, MS, Product, SECOND};

/// How long a user waits for each attempt, and how long they pause before the next.
pub(crate) const USER_TIMEOUT: u64 = SECOND;
const RETRY_PAUSE: u64 = 200 * MS;
const RETRIES_MAX: u8 = 2;
/// A retry budget allows one retry for this many requests.
const REQUESTS_PER_RETRY: u64 = 10;
/// It saves up for at most this many simulated retries.
const SAVED_RETRIES_MAX: u64 = 50;

type RequestKey = (u64, Kind);

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Users {
    /// The latest attempt of each request that has no result yet.
    pending: BTreeMap<RequestKey, Request>,
    /// When each attempt times out, with the number of retries before it.
    deadlines: VecDeque<(u64, RequestKey, u8)>,
    finished: Vec<Request>,
    /// The responses to first attempts that their users never saw.
    unseen: Vec<Request>,
    /// The requests that have not paid for a retry yet, in real numbers.
    budget: u64,
}

impl Site {
    pub(super) fn start_request(&mut self, cx: &mut Cx, request: Request) {
        let budget_max = SAVED_RETRIES_MAX * REQUESTS_PER_RETRY * self.scale;
        self.users.budget = budget_max.min(self.users.budget + request.weight);
        self.users.pending.insert((request.id, request.kind), request.clone());
        self.arrive(cx, Box::new(request));
        self.time_out(cx);
    }

    pub(super) fn send_demand(&self, cx: &mut Cx, request: &Request) -> Demand {
        Demand::Delay(match self.design.poll_seconds().filter(|_| self.is_polled(request)) {
            Some(seconds) if request.hops.is_empty() => random_below(cx, seconds * SECOND),
            Some(seconds) => (request.sent + seconds * SECOND).saturating_sub(now(cx)),
            None if request.retries > 0 => RETRY_PAUSE,
            None => 0,
        })
    }

    pub(super) fn send(&mut self, cx: &mut Cx, request: &mut Request) -> Next {
        let key = (request.id, request.kind);
        if self.is_polled(request) {
            request.note("waits for the next poll");
            // The traffic mix already includes everyone's polls.
            request.weight = 1;
            request.sent = now(cx);
            request.missed_cache = false;
            self.users.pending.insert(key, request.clone());
        } else {
            request.note("sends the request");
            self.users.deadlines.push_back((now(cx) + USER_TIMEOUT, key, request.retries));
        }
        if request.kind == Kind::Photo && self.design.cdn != Cdn::None {
            return Next::Go(self.nearest(Tier::Cdn, request.region), Step::CheckCdn);
        }
        Next::Go(self.nearest(Tier::Balancer, request.region), Step::Balance)
    }

    pub(super) fn receive(&mut self, cx: &mut Cx, mut response: Request) {
        response.end = now(cx);
        if response.kind == Kind::Delivery {
            return self.receive_delivery(cx, response);
        }
        let key = (response.id, response.kind);
        let is_lost = self.is_during(BadDay::RetryStorm, response.end);
        let is_awaited = |pending: &Request| pending.retries == response.retries;
        if is_lost || !self.users.pending.get(&key).is_some_and(is_awaited) {
            response.note(if is_lost { "never gets the response" } else { "has stopped waiting" });
            if response.retries == 0 {
                self.users.unseen.push(response);
            }
            return;
        }
        response.note(match response.error {
            Some(_) => "gets an error",
            None if response.version < response.expected => "gets an old version",
            None => "gets the response",
        });
        self.end_attempt(cx, response);
    }

    /// Ends the attempts whose users have stopped waiting.
    pub(super) fn time_out(&mut self, cx: &mut Cx) {
        let end = now(cx);
        while let Some((_, key, retries)) =
            self.users.deadlines.pop_front_if(|(deadline, ..)| *deadline <= end)
        {
            let attempt = self.users.pending.get(&key).filter(|latest| latest.retries == retries);
            if let Some(attempt) = attempt.cloned() {
                self.end_attempt(cx, Request { end, error: Some(Error::NoResponse), ..attempt });
            }
        }
    }

    /// Every request so far. A delivery that is still pending will never arrive.
    pub(super) fn take_results(&mut self, cx: &mut Cx) -> Vec<Request> {
        let Users { pending, finished, unseen, .. } = std::mem::take(&mut self.users);
        let mut results = BTreeMap::new();
        let end = now(cx);
        let missing = |request| Request { end, error: Some(Error::NoResponse), ..request };
        for request in finished.into_iter().chain(pending.into_values().map(missing)) {
            results.entry((request.id, request.kind)).or_insert(request);
        }
        // These show where an attempt that timed out has spent its time.
        for Request { id, kind, error, source, hops, .. } in unseen {
            let error = error.unwrap_or(Error::NoResponse);
            if let Some(request) = results.get_mut(&(id, kind)) {
                request.trouble = Some(Box::new(Trouble { error, source, hops }));
            }
        }
        results.into_values().collect()
    }

    fn end_attempt(&mut self, cx: &mut Cx, mut attempt: Request) {
        let key = (attempt.id, attempt.kind);
        let Some(mut request) = self.users.pending.remove(&key) else { return };
        if let Some(error) = attempt.error {
            if request.trouble.is_none() {
                let hops = std::mem::take(&mut attempt.hops);
                request.trouble = Some(Box::new(Trouble { error, source: attempt.source, hops }));
            }
            if self.may_retry(&request) {
                request.retries += 1;
                let retry = Request { trouble: None, ..request.clone() };
                self.users.pending.insert(key, request);
                return self.arrive(cx, Box::new(retry));
            }
        }
        attempt.trouble = request.trouble;
        if attempt.kind.is_write() && attempt.is_confirmed() && !attempt.is_hot {
            self.follow_up(cx, &attempt);
        }
        self.users.finished.push(attempt);
    }

    fn may_retry(&mut self, request: &Request) -> bool {
        if request.retries == RETRIES_MAX {
            return false;
        }
        let price = REQUESTS_PER_RETRY * request.weight;
        match self.design.retries {
            Retries::Always => true,
            Retries::Budget if self.users.budget < price => false,
            Retries::Budget => {
                self.users.budget -= price;
                true
            }
        }
    }

    fn follow_up(&mut self, cx: &mut Cx, write: &Request) {
        let delivery = write.follow_up(Kind::Delivery, write.end);
        let key = (delivery.id, delivery.kind);
        if self.scenario.product == Product::Chat && self.is_polled(&delivery) {
            self.arrive(cx, Box::new(delivery));
        } else if self.is_fanned_out(write) {
            self.users.pending.insert(key, delivery);
        }
        self.start_request(cx, write.follow_up(Kind::Reload, write.end));
    }

    fn receive_delivery(&mut self, cx: &mut Cx, mut delivery: Request) {
        let is_stale = delivery.error.is_none() && delivery.version < delivery.expected;
        delivery.note(match delivery.error {
            Some(_) => "never sees it",
            None if is_stale => "gets an old version",
            None => "can see it now",
        });
        if is_stale && self.is_polled(&delivery) && delivery.latency() < FRESHNESS_TARGET {
            return self.forward(cx, Box::new(delivery), Next::Go(self.me.id, Step::Send));
        }
        if delivery.is_followed {
            self.users.pending.remove(&(delivery.id, delivery.kind));
            self.users.finished.push(delivery);
        }
    }
}
