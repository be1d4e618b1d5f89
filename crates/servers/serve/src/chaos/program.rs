//! The description of a program with sockets of its own: how it is asked, and what it promises.

use std::time::Duration;

use splitbrain_core::NodeId;

use super::action::Action;
use super::script::Order;
use crate::Protocol;

/// What is known of the program of the servers, and what is done to them besides faults.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Program {
    /// The protocol of its clients.
    pub protocol: Protocol,
    /// How many of the last servers run, but get no clients until an order adds them.
    pub spare: u16,
    /// The requests of an operator. Each waits for the earlier ones.
    pub orders: Vec<Order>,
    /// In place of faults and orders: this number of rounds of a rolling restart.
    pub rolling_restart: Option<u32>,
    /// Whether all servers but one may refuse requests.
    pub leader_only: bool,
    /// The requests per second of all clients together, if answers come at once.
    pub rate: u32,
    /// The longest wait for an answer.
    pub timeout: Duration,
    /// The longest wait without faults for the servers, for an order, or for a last read.
    pub recovery: Duration,
    /// The time without requests before the last reads, in workloads whose servers may lag.
    pub settle: Duration,
    /// For the built-in server, in place of faults: an operator does these actions, in rounds of
    /// random order. Each is done at least once, even if that takes longer than the time limit.
    pub operator: Option<Vec<Action>>,
    pub(super) is_built_in: bool,
}

impl Program {
    /// The defaults for a program that speaks this protocol.
    pub const fn new(protocol: Protocol) -> Self {
        Self {
            protocol,
            spare: 0,
            orders: Vec::new(),
            rolling_restart: None,
            leader_only: false,
            rate: 200,
            timeout: Duration::from_secs(2),
            recovery: Duration::from_secs(30),
            settle: Duration::from_secs(5),
            operator: None,
            is_built_in: false,
        }
    }

    /// A program that takes the options of `splitbrain serve raft`, for the workload `lin-kv`. Of
    /// its other settings, only `rolling_restart` and `operator` count.
    pub fn built_in() -> Self {
        Self { is_built_in: true, ..Self::new(Protocol::Redis) }
    }

    /// Checks that the orders fit a run with this number of servers.
    pub(super) fn check(&self, servers: u16, time_limit: Duration) -> Result<(), String> {
        if self.spare >= servers || self.rate == 0 {
            return Err("expected at least one non-spare server and a rate above 0".into());
        }
        let mut asked: Vec<NodeId> = NodeId::all(servers - self.spare).collect();
        let mut gone = Vec::new();
        for order in &self.orders {
            let wrong = |why: String| Err(format!("the order {:?}: {why}", order.request));
            for node in [order.to, order.adds, order.removes].into_iter().flatten() {
                if node.0 >= servers {
                    return wrong(format!("unknown server {node}; check --nodes and --spare"));
                }
                if gone.contains(&node) {
                    return wrong(format!("an earlier --order removes {node}"));
                }
            }
            if let Some(node) = order.adds.filter(|node| asked.contains(node)) {
                return wrong(format!("{node} is not a spare"));
            }
            if order.at >= time_limit {
                return wrong("the command is scheduled after the time limit".into());
            }
            asked.extend(order.adds);
            asked.retain(|node| Some(*node) != order.removes);
            gone.extend(order.removes);
            if asked.is_empty() {
                return wrong("the command leaves no server for clients to connect to".into());
            }
        }
        Ok(())
    }
}
