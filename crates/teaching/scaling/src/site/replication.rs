//! How a primary's commits reach its replicas.
//!
//! Normally a commit stays on the primary for a moment, so a crash loses the latest ones. With
//! synchronous replication, it is sent at once, and a replica confirms it before the user hears
//! back. Either way, a replica's readers only see it after the same lag.

use splitbrain_core::{NodeId, us};

use super::database::Write;
use super::resource::Resource;
use super::{Cx, Message, Next, Site, Timer};
use crate::design::{Replication, Tier};
use crate::request::{Request, Step};
use crate::scenario::SECOND;
use crate::service_times::REPLICA_LAG_US;

impl Site {
    /// The other running databases of this shard, starting with the nearest.
    pub(super) fn replicas(&self) -> Vec<NodeId> {
        let databases = self.running.iter().filter(|machine| machine.tier == Tier::Database);
        let shard = databases.filter(|machine| machine.shard == self.me.shard);
        shard.map(|machine| machine.id).filter(|id| *id != self.me.id).collect()
    }

    /// Whether a commit would have to wait forever.
    pub(super) fn lacks_replica(&self) -> bool {
        self.design.replication == Replication::Sync && self.replicas().is_empty()
    }

    /// Returns where the request that made the write goes next.
    pub(super) fn replicate(&mut self, cx: &mut Cx, request: &Request, write: Write) -> Next {
        if self.design.replication == Replication::Sync
            && let Some(replica) = self.replicas().first()
        {
            self.ship(cx, write);
            return Next::Go(*replica, Step::Confirm);
        }
        cx.set_timer(Timer::Ship(write), us(REPLICA_LAG_US));
        Next::Go(NodeId(request.app), Step::Respond)
    }

    pub(super) fn ship(&self, cx: &mut Cx, write: Write) {
        for replica in self.replicas() {
            cx.send(replica, Message::Replicate(write));
        }
    }

    pub(super) fn on_replicate(&mut self, cx: &mut Cx, write: Write) {
        self.database.store(write);
        let lag = match self.design.replication {
            Replication::Async => 0,
            Replication::Sync => REPLICA_LAG_US,
        };
        let wait = self.wait_for(cx, Resource::Cpu).unwrap_or(SECOND);
        cx.set_timer(Timer::Replay(write), us(lag + wait));
    }
}

pub(super) fn confirm(request: &mut Request) -> Next {
    request.note("confirms that it has the write");
    Next::Go(NodeId(request.app), Step::Respond)
}
