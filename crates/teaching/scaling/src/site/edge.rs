//! The way into the site: the CDN, the uplink, the load balancer and photo storage.

use std::collections::BTreeMap;

use splitbrain_core::NodeId;

use super::resource::{Demand, Resource};
use super::{Cx, Next, Site, now, zipf};
use crate::design::{Cdn, State, Tier};
use crate::request::{Error, Request, Step};
use crate::scenario::{Kind, MS, PHOTO_BYTES, SECOND};

/// The sampled traffic covers 2^12 - 1 photos.
pub(super) const PHOTO_BITS: u32 = 12;
pub(super) const STORAGE_LATENCY: u64 = 15 * MS;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Edge {
    /// The photos in a CDN's cache, starting with the most recently used.
    photos: Vec<u64>,
    /// How many pages each cell has had.
    turns: BTreeMap<u64, u64>,
    /// When the waiting room admits its next buyer.
    admits_at: u64,
}

impl Edge {
    /// A CDN starts out with the photos that earlier traffic would have left in it.
    pub(super) fn new(cx: &mut Cx, tier: Tier, cdn: Cdn) -> Self {
        let capacity = match (tier, cdn) {
            (Tier::Cdn, Cdn::Small) => (1 << PHOTO_BITS) / 16,
            (Tier::Cdn, Cdn::Large) => (1 << PHOTO_BITS) / 3,
            _ => 0,
        };
        let mut photos = Vec::new();
        while photos.len() < capacity {
            let photo = zipf(cx, PHOTO_BITS);
            if !photos.contains(&photo) {
                photos.push(photo);
            }
        }
        Self { photos, turns: BTreeMap::new(), admits_at: 0 }
    }

    /// Marks a photo as recently used, and returns whether it is cached.
    fn touch(&mut self, photo: u64) -> bool {
        let position = self.photos.iter().position(|it| *it == photo);
        position.inspect(|position| self.photos[..=*position].rotate_right(1)).is_some()
    }
}

impl Site {
    pub(super) fn check_cdn(&mut self, cx: &mut Cx, request: &mut Request) -> Next {
        cx.count("lookups", 1);
        if self.edge.touch(request.key) {
            cx.count("hits", 1);
            return self.reply(request, "has the photo");
        }
        request.note("doesn't have the photo");
        Next::Go(self.nearest(Tier::Balancer, request.region), Step::Balance)
    }

    pub(super) fn fill_cdn(&mut self, request: &mut Request) -> Next {
        if !self.edge.touch(request.key) {
            self.edge.photos.pop();
            self.edge.photos.insert(0, request.key);
        }
        self.reply(request, "keeps a copy")
    }

    /// Pages are too small to count, but they do wait behind the photos.
    pub(super) fn uplink_demand(&self, request: &Request) -> Demand {
        let bits = if request.kind == Kind::Photo { 8 * PHOTO_BYTES } else { 0 };
        Demand::Work(Resource::Uplink, bits / self.design.uplink)
    }

    pub(super) fn balance(&mut self, cx: &mut Cx, request: &mut Request) -> Next {
        if request.kind == Kind::Purchase && !self.admits_buyer(now(cx)) {
            return self.reply(request, "shows the waiting page");
        }
        request.note("forwards the request");
        let (server, step) = if request.kind == Kind::Photo {
            (self.photo_server(request), Step::ReadPhoto)
        } else {
            (self.app_server(request), Step::Render)
        };
        server.map_or(Next::Fail(Error::NoServer), |server| Next::Go(server, step))
    }

    pub(super) fn read_photo(&self, request: &mut Request) -> Next {
        if self.me.tier == Tier::App && self.me.index != request.key % self.design.servers {
            return Next::Fail(Error::MissingPhoto);
        }
        let reply = self.reply(request, "reads the photo");
        let cdn = self.machines(Tier::Cdn, request.region).first();
        cdn.map_or(reply, |cdn| Next::Go(cdn.id, Step::FillCdn))
    }

    /// The servers of the request's cell take turns.
    fn app_server(&mut self, request: &Request) -> Option<NodeId> {
        let cells = self.design.cell_count();
        let owner = if request.kind == Kind::Popular { request.serial } else { request.key };
        let cell = self.shard_of(owner) % cells;
        let turn = self.edge.turns.entry(cell).or_default();
        *turn += u64::from(request.kind != Kind::Delivery);
        let turn = usize::try_from(*turn).ok()?;
        let all = self.machines(Tier::App, self.me.region).iter();
        let mut servers = all.filter(|server| server.index % cells == cell);
        let position = turn.checked_rem(servers.clone().count())?;
        servers.nth(position).map(|server| server.id)
    }

    fn photo_server(&self, request: &Request) -> Option<NodeId> {
        let mut servers = self.machines(Tier::App, self.me.region).iter();
        let preferred = match self.design.state {
            State::Shared => self.machines(Tier::Storage, self.me.region).first(),
            State::Sticky => servers.find(|it| it.index == request.key % self.design.servers),
            State::Local => None,
        };
        preferred.map(|it| it.id).or_else(|| self.take_turn(Tier::App, request.serial))
    }

    fn admits_buyer(&mut self, now: u64) -> bool {
        let Some(gap) = (SECOND * self.scale).checked_div(self.design.admit) else { return true };
        let is_admitted = now >= self.edge.admits_at;
        if is_admitted {
            self.edge.admits_at = now.max(self.edge.admits_at + gap);
        }
        is_admitted
    }
}
