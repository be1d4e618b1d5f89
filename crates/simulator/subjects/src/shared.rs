//! One simulator for all nodes of a workload, for nodes that run only briefly.

use splitbrain_checkers::Judge;
use splitbrain_core::{Erasable, Erased, Node, Start};
use splitbrain_sim::{Subject, Tolerance};

/// Does the same as [`subject`](crate::subject), for a node that runs only briefly. The node shares
/// one simulator with all other nodes of its workload. This simulator is slower, but is compiled
/// only once.
pub fn erased<N: Erasable + Node<Api: Shared>>(name: &str) -> Box<dyn Subject> {
    N::Api::subject(name, Erased::start_as::<N>, crate::settings::<N::Api>(name).tolerance)
}

/// A workload whose nodes can share a simulator.
pub trait Shared: Judge {
    /// Returns the node that `start` starts, with this name and these claims.
    fn subject(name: &str, start: Start<Erased<Self>>, claims: Tolerance) -> Box<dyn Subject>;
}

macro_rules! shared {
    ($($workload:ty)*) => {$(
        impl Shared for $workload {
            #[inline]
            fn subject(
                name: &str,
                start: Start<Erased<Self>>,
                claims: Tolerance,
            ) -> Box<dyn Subject> {
                let node = crate::settings::<Self>(name).subject::<Erased<Self>>(name);
                Box::new(node.tolerating(claims).started_by(start))
            }
        }
    )*};
}

/// Passes all workloads of built-in nodes to the macro `$visit`.
#[macro_export]
macro_rules! for_each_workload {
    ($visit:ident) => {
        $visit! {
            splitbrain_core::workload::bank::Bank
            splitbrain_core::workload::broadcast::Broadcast
            splitbrain_core::workload::chat::Chat
            splitbrain_core::workload::contracts::Contracts
            splitbrain_core::workload::dht::Dht
            splitbrain_core::workload::echo::Echo
            splitbrain_core::workload::g_counter::GCounter
            splitbrain_core::workload::g_set::GSet
            splitbrain_core::workload::kafka::Kafka
            splitbrain_core::workload::ledger::Ledger
            splitbrain_core::workload::lin_kv::LinKv
            splitbrain_core::workload::pn_counter::PnCounter
            splitbrain_core::workload::txn_list_append::TxnListAppend
            splitbrain_core::workload::txn_rw_register::TxnRwRegister
            splitbrain_core::workload::unique_ids::UniqueIds
        }
    };
}

for_each_workload!(shared);
