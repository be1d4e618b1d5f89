//! Health checks. The load balancer tells every machine when one stops sending heartbeats.

use splitbrain_core::{NodeId, us};

use super::{Cx, Message, Site, Timer, now};
use crate::design::Tier;
use crate::scenario::MS;

const HEARTBEAT_INTERVAL: u64 = 250 * MS;
/// Real failovers take much longer, but a run only lasts 20 seconds.
const HEARTBEAT_TIMEOUT: u64 = 450 * MS;

impl Site {
    pub(super) fn check_health(&mut self, cx: &mut Cx) {
        cx.set_timer(Timer::Tick, us(HEARTBEAT_INTERVAL));
        if self.me.can_crash() {
            cx.send(self.nearest(Tier::Balancer, 0), Message::Heartbeat);
        }
        let now = now(cx);
        let silent = self.heartbeats.extract_if(.., |_, at| now - *at > HEARTBEAT_TIMEOUT);
        for (machine, _) in Vec::from_iter(silent) {
            cx.broadcast(Message::Down(machine));
            self.on_down(cx, machine);
        }
    }

    pub(super) fn on_down(&mut self, cx: &mut Cx, machine: NodeId) {
        self.running.retain(|it| it.id != machine);
        self.database.reset_connections();
        self.redeliver(cx, machine);
    }
}
