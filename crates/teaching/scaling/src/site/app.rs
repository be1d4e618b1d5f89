//! The app server, which uses the cache-aside pattern in front of the database.

use super::cache::Key;
use super::resource::{Demand, Resource};
use super::{Cx, Message, Next, Site};
use crate::design::{Checkout, Feeds, Invalidation};
use crate::request::{Error, Request, Step};
use crate::scenario::{Kind, MS, Product};
use crate::service_times::API_CALL_US;

pub(super) const PAYMENT_LATENCY: u64 = 200 * MS;

impl Site {
    pub(super) fn render_demand(&self) -> Demand {
        let is_page = self.scenario.product == Product::Photos;
        Demand::Work(Resource::Cpu, 1_000 * if is_page { self.times.page_us } else { API_CALL_US })
    }

    pub(super) fn render(&self, request: &mut Request) -> Next {
        request.app = self.me.id.0;
        request.note("runs your code");
        if request.kind == Kind::Purchase && self.design.checkout != Checkout::Unlocked {
            return Next::Go(self.me.id, Step::Authorize);
        }
        let is_pulled_feed = request.kind == Kind::Feed && self.design.feeds == Feeds::Pull;
        // A runaway script never makes the same query twice.
        let skips_cache = is_pulled_feed || request.is_hot || self.needs_primary(request);
        match self.cache_for(request.key) {
            Some(cache) if !skips_cache => Next::Go(cache, Step::CheckCache),
            _ => self.ask_database(request),
        }
    }

    pub(super) fn send_query(&self, request: &mut Request) -> Next {
        let is_payment = request.step == Step::Authorize;
        request.note(if is_payment { "authorizes the card" } else { "asks the database" });
        self.ask_database(request)
    }

    pub(super) fn respond(&mut self, cx: &mut Cx, request: &mut Request) -> Next {
        if request.kind.is_write() && request.version > 0 {
            if self.design.invalidation != Invalidation::Expiry {
                self.invalidate(cx, request.key);
            }
            if self.is_fanned_out(request) && !request.is_hot {
                self.publish(cx, request);
            }
        }
        if request.missed_cache
            && let Some(cache) = self.cache_for(request.key)
        {
            cx.send(cache, Message::Fill { key: Key::of(request), version: request.version });
            return self.reply(request, "fills the cache and responds");
        }
        self.reply(request, "responds")
    }

    fn ask_database(&self, request: &Request) -> Next {
        let database = self.database_for(request, self.shard_of(request.key));
        database.map_or(Next::Fail(Error::NoDatabase), |database| Next::Go(database, Step::Query))
    }
}
