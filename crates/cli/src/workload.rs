//! From a workload's name to its type.

use anyhow::{Result, bail};
use splitbrain_checkers::Judge;
use splitbrain_core::workload::{
    Workload, bank, broadcast, cache, chat, contracts, dht, echo, g_counter, g_set, kafka, ledger,
    lin_kv, pn_counter, service, txn_list_append, txn_rw_register, unique_ids,
};
use splitbrain_term::nearest;

/// An action for a workload of which only the name is known.
pub(crate) trait Visit {
    /// The result of the action.
    type Output;
    /// Does the action for the workload `W`.
    fn visit<W: Judge>(self) -> Self::Output;
}

macro_rules! workloads {
    ($($workload:path),*) => {
        /// The names of all workloads.
        pub(crate) const NAMES: &[&str] = &[$(<$workload>::NAME),*];

        /// Does the visitor's action for the workload with this name.
        pub(crate) fn visit<V: Visit>(name: &str, visitor: V) -> Result<V::Output> {
            $(if name == <$workload>::NAME {
                return Ok(visitor.visit::<$workload>());
            })*
            match nearest(name, NAMES.iter().copied()) {
                Some(near) => bail!("unknown workload {name:?}; did you mean {near:?}?"),
                None => bail!("unknown workload {name:?}; expected one of {}", NAMES.join(", ")),
            }
        }
    };
}

workloads!(
    echo::Echo,
    unique_ids::UniqueIds,
    broadcast::Broadcast,
    chat::Chat,
    g_set::GSet,
    g_counter::GCounter,
    pn_counter::PnCounter,
    lin_kv::LinKv,
    kafka::Kafka,
    txn_list_append::TxnListAppend,
    txn_rw_register::TxnRwRegister,
    bank::Bank,
    ledger::Ledger,
    dht::Dht,
    cache::Cache,
    service::Service,
    contracts::Contracts
);
