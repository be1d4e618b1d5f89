//! Delivers the stubs' webhooks, and retries them until they are accepted.
//!
//! Providers promise neither when nor how often a webhook arrives. So apart from seed 0, a run
//! sends some of them early, late or twice.

use std::collections::BTreeMap;

use splitbrain_core::Key;
use splitbrain_stack_model::ids::ConnectionId;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::time::{MS, SECOND};

use crate::backend::RawRequest;
use crate::record::WebhookId;
use crate::run::world::World;

const USUAL_DELAY: u64 = 100 * MS;
const LATE_DELAY: u64 = 800 * MS;
const TIMEOUT: u64 = 10 * SECOND;
/// The pause between attempts doubles up to a minute, which adds up to about ten minutes.
const ATTEMPTS_MAX: u32 = 16;

pub(crate) struct Webhooks<'a> {
    recipe: &'a Recipe,
    count: u64,
    /// The deliveries by their time and number. For one in flight, the time is its timeout.
    deliveries: BTreeMap<(u64, u64), Delivery>,
    in_flight: BTreeMap<ConnectionId, (u64, u64)>,
    /// Race trials send the webhooks themselves, and take them from here.
    pub kept: Option<Vec<RawRequest>>,
}

struct Delivery {
    webhook: WebhookId,
    request: RawRequest,
    attempts: u32,
    connection: Option<ConnectionId>,
}

impl<'a> Webhooks<'a> {
    pub(crate) fn new(recipe: &'a Recipe) -> Self {
        let (count, deliveries, in_flight, kept) = Default::default();
        Self { recipe, count, deliveries, in_flight, kept }
    }

    pub(crate) fn add(&mut self, world: &World<'_>, webhook: WebhookId, request: RawRequest) {
        if let Some(kept) = &mut self.kept {
            return kept.push(request);
        }
        let delays: &[u64] = match Key::new(self.recipe.seed).at(self.count) % 6 {
            _ if !world.record.has_begun => &[],
            _ if self.recipe.seed == 0 => &[USUAL_DELAY],
            0 => &[0],
            1 => &[LATE_DELAY],
            2 => &[USUAL_DELAY, USUAL_DELAY],
            3 => &[USUAL_DELAY, LATE_DELAY],
            _ => &[USUAL_DELAY],
        };
        for delay in delays {
            self.count += 1;
            let delivery =
                Delivery { webhook, request: request.clone(), attempts: 0, connection: None };
            self.deliveries.insert((world.after(*delay), self.count), delivery);
        }
    }

    pub(crate) fn next_timer(&self) -> Option<u64> {
        self.deliveries.keys().next().map(|it| it.0)
    }

    pub(crate) fn on_timer(&mut self, world: &mut World<'_>) {
        let Some(first) = self.deliveries.first_entry() else { return };
        if let Some(connection) = first.get().connection {
            return self.end_attempt(world, connection);
        }
        let ((_, number), delivery) = first.remove_entry();
        let (id, key) = (world.request(delivery.request.clone()), (world.after(TIMEOUT), number));
        world.record.webhooks.entry(delivery.webhook).or_default();
        self.in_flight.insert(id, key);
        self.deliveries.insert(key, Delivery { connection: Some(id), ..delivery });
    }

    pub(crate) fn on_arrival(&mut self, world: &mut World<'_>, id: ConnectionId) {
        if self.in_flight.contains_key(&id) && world.requests.get(id).response.is_some() {
            self.end_attempt(world, id);
        }
    }

    fn end_attempt(&mut self, world: &mut World<'_>, id: ConnectionId) {
        let entry = self.in_flight.remove(&id).and_then(|key| self.deliveries.remove_entry(&key));
        let Some(((_, number), delivery)) = entry else { return };
        if (200..300).contains(&world.requests.finish(id).status) {
            world.record.webhooks.insert(delivery.webhook, true);
        } else if delivery.attempts < ATTEMPTS_MAX {
            let time = world.after(((SECOND / 2) << delivery.attempts).min(60 * SECOND));
            let retry = Delivery { attempts: delivery.attempts + 1, connection: None, ..delivery };
            self.deliveries.insert((time, number), retry);
        }
    }
}
