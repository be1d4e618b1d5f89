//! Shows how shuffle sharding limits a bad tenant's blast radius: `cargo example shuffle-shards`.
//!
//! Suppose that one tenant's requests crash every server they reach. With four fixed shards of two
//! servers, a quarter of all tenants go down. Shuffle sharding instead picks a pair for each tenant
//! by rendezvous hashing, so another tenant goes down only if it has exactly the same pair.
//!
//! With *k* of *n* servers per tenant, that affects one tenant in "*n* choose *k*", according to
//! the README of Amazon's route53-infima. The measured results are within 10% of that.
#![expect(clippy::print_stdout, reason = "this program prints its result")]

use std::collections::BTreeMap;

use splitbrain::task::placement::{hash, mix};

const TENANTS: u64 = 20_000;
/// Servers per tenant, total servers, and the number of possible shards.
const CASES: [(usize, u64, u64); 4] = [(1, 8, 8), (2, 8, 28), (2, 16, 120), (4, 16, 1_820)];

fn main() {
    println!("One of {TENANTS} tenants crashes its servers. Which others lose all of theirs?\n");
    println!("  servers  fixed shards  shuffle shards  by the formula");
    for (each, servers, ways) in CASES {
        let fixed = one_in(|tenant| vec![tenant % (servers / each as u64)]);
        let shuffled = one_in(|tenant| shard(tenant, each, servers));
        let [fixed, shuffled, ways] = [fixed, shuffled, 10 * ways]
            .map(|tenths| format!("1 in {}.{}", tenths / 10, tenths % 10));
        println!("  {each} of {servers:>2} {fixed:>13} {shuffled:>15} {ways:>15}");
    }
}

/// Returns a tenant's servers in ascending order, given the tenant's hash.
fn shard(tenant: u64, each: usize, servers: u64) -> Vec<u64> {
    let mut all: Vec<u64> = (0..servers).collect();
    all.sort_by_cached_key(|server| u64::MAX - mix(*server, tenant));
    all.truncate(each);
    all.sort_unstable();
    all
}

/// Returns `n`, in tenths, such that one in `n` pairs of tenants shares a shard.
fn one_in(shard: impl Fn(u64) -> Vec<u64>) -> u64 {
    let mut tenants: BTreeMap<Vec<u64>, u64> = BTreeMap::new();
    for tenant in 0..TENANTS {
        *tenants.entry(shard(hash(&format!("tenant-{tenant}")))).or_default() += 1;
    }
    let pairs = |count: u64| count * (count - 1);
    10 * pairs(TENANTS) / tenants.into_values().map(pairs).sum::<u64>()
}

#[test]
fn as_many_are_down_as_the_formula_says() {
    for (each, servers, ways) in CASES {
        let tenths = one_in(|tenant| shard(tenant, each, servers));
        assert!(tenths.abs_diff(10 * ways) <= ways, "{each} of {servers}: {tenths} tenths");
    }
}
