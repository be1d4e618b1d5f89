//! Draws a recipe from its settings and its seed: the clients' operations, and the health check.

use std::time::Duration;

use splitbrain_core::{Key, NodeId, SharedSort, Time, ms};

use crate::draw::nemesis;
use crate::recipe::{FORMAT, READ_OFTEN, VERSION, stream};
use crate::{Config, Planned, Recipe};

impl Recipe {
    /// Draws the operations and the faults of the cluster `seed`.
    pub fn draw(program: &str, workload: &str, config: Config, seed: u64) -> Self {
        let key = Key::new(seed);
        let operations = plan(&config, key);
        let faults = nemesis::schedule(&config, &operations, key.derive(stream::NEMESIS));
        Self {
            format: FORMAT.into(),
            version: VERSION,
            program: program.into(),
            arguments: Vec::new(),
            workload: workload.into(),
            learning: false,
            rare_reads: config.operations > READ_OFTEN,
            seed,
            luck: 0,
            gone: Vec::new(),
            health_check: Vec::new(),
            steady_leader: false,
            one_at_a_time: false,
            keeps_asking: false,
            scattered_values: false,
            slow_syncs_recover: true,
            at_once: Vec::new(),
            timed: Vec::new(),
            duties: Vec::new(),
            deployment: None,
            processes: None,
            connected_at_start: false,
            parameters: [].into(),
            mild: false,
            recovers_ms: None,
            rests: false,
            config,
            faults,
            operations,
        }
    }

    /// Returns the same recipe with a health check at its end, unless it already has one or
    /// has a deployment.
    #[must_use]
    pub fn with_health_check(self) -> Self {
        if !self.health_check.is_empty() || self.deployment.is_some() {
            return self;
        }
        Self { health_check: health_check(&self.config, 2, Duration::ZERO), ..self }
    }

    /// Returns the same recipe with a longer health check: each client sends one request after
    /// another, for about a second. So the cluster is always busy.
    #[must_use]
    pub(crate) fn with_busy_health_check(self) -> Self {
        /// The number of requests of each client, and the shortest time between two of them.
        const REQUESTS: u16 = 40;
        const INTERVAL: Duration = ms(10);
        let clients = self.config.clients.min(self.config.nodes);
        let config = Config { clients, ..self.config.clone() };
        let mut health_check = health_check(&config, REQUESTS, INTERVAL);
        // The numbers before `first` are taken, by the ordinary operations and the last phase. The
        // last phase has one operation for each client, or for each node if there are more nodes.
        let first = self.config.operations + u32::from(self.config.clients.max(self.config.nodes));
        (first..).zip(&mut health_check).for_each(|(index, planned)| planned.index = index);
        Self { health_check, ..self }
    }
}

/// Spreads the operations over the clients and the duration. Each client has its own random times.
fn plan(config: &Config, key: Key) -> Vec<Planned> {
    let clients = config.clients.max(1);
    let schedule = key.derive(stream::SCHEDULE);
    let duration = u64::try_from(config.duration.as_nanos()).unwrap_or(u64::MAX);
    let node = |client: u16| NodeId(client % config.nodes);
    let mut planned: Vec<Planned> = (0..config.operations)
        .map(|index| {
            let mut rng = schedule.derive(u64::from(index)).rng();
            let client = u16::try_from(rng.below(u64::from(clients))).unwrap_or(0);
            // The bursts are spread evenly. Within a burst, the times are random.
            let burst = config.burst.max(1);
            let step = duration / u64::from(config.operations);
            let length = step * u64::from(burst);
            let takes = if burst == 1 { length } else { length / 10 };
            let at = length * u64::from(index / burst) + rng.between(0, takes);
            Planned {
                at: Time::from_nanos(at),
                client,
                node: node(client),
                index,
                last: false,
                request: None,
            }
        })
        .collect();
    planned.shared_sort_by_key(|planned| (planned.at, planned.index));
    let last_at = Time::ZERO + config.duration + config.settle;
    // One request at each node in the last phase, even if there are fewer clients than nodes.
    planned.extend((0..clients.max(config.nodes)).map(|client| Planned {
        at: last_at,
        client,
        node: node(client),
        index: config.operations + u32::from(client),
        last: true,
        request: None,
    }));
    planned
}

/// Plans this number of ordinary operations for each client, with at least one client for each
/// node. `interval` is the shortest time between two operations of a client.
fn health_check(config: &Config, each: u16, interval: Duration) -> Vec<Planned> {
    /// More clients would find nothing more.
    const CLIENTS_MAX: u16 = 32;
    let clients = config.clients.max(config.nodes);
    let first = config.operations + u32::from(clients);
    let at = Time::ZERO + config.duration + config.settle;
    let asked = if config.operations == 0 { 0 } else { clients.min(CLIENTS_MAX) };
    let planned = |number: u16| {
        let (client, index) = (number % asked, first + u32::from(number));
        let node = NodeId(client % config.nodes);
        let at = at + interval * u32::from(number / asked);
        Planned { at, client, node, index, last: false, request: None }
    };
    (0..each * asked).map(planned).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn only_long_runs_read_rarely() {
        let long = Config { operations: 10_000, ..Config::standard() };
        let long = Recipe::draw("g-set", "g-set", long, 7);
        assert!(long.rare_reads && Recipe::from_json(&long.to_json()).unwrap().rare_reads);
        let short = Recipe::draw("g-set", "g-set", Config::standard(), 7);
        assert!(!short.rare_reads && !short.to_json().contains("rare_reads"));
    }

    #[test]
    fn every_node_is_asked_at_the_end() {
        let config = Config { clients: 2, nodes: 5, ..Config::standard() };
        let recipe = Recipe::draw("x", "echo", config, 3);
        let asked: BTreeSet<_> =
            recipe.operations.iter().filter(|op| op.last).map(|op| op.node).collect();
        assert_eq!(asked.len(), 5);
    }
}
