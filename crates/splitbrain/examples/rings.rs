//! Shows how virtual nodes even out the load on a consistent hash ring: `cargo example rings`.
//!
//! A member's share of the keys is the total length of the arcs that end at its virtual nodes, so
//! it can be computed without placing any keys. The ring uses the same hashes as the `placement`
//! exercise. The standard deviations are within 10% of those in Figure 2 of Lamping and Veach, "A
//! Fast, Minimal Memory, Consistent Hash Algorithm" (2014).
#![expect(clippy::print_stdout, reason = "this program prints its result")]

use splitbrain::task::placement::{hash, mix};

const MEMBERS: usize = 1_000;
/// Virtual nodes per member, and the paper's standard deviation in ten-thousandths.
const PAPER: [(u64, u64); 4] = [(1, 9_979), (10, 3_152), (100, 997), (1_000, 316)];
/// The mean share.
const ONE: u64 = 10_000;

fn main() {
    println!("The shares of {MEMBERS} members of a ring, relative to their mean.\n");
    println!("  points  deviation  in the paper  emptiest  fullest");
    for (points, paper) in PAPER {
        let shares = shares(points);
        let [ours, paper, least, most] =
            [deviation(&shares), paper, shares[0], shares[MEMBERS - 1]]
                .map(|number| format!("{}.{:04}", number / ONE, number % ONE));
        println!("  {points:>6} {ours:>10} {paper:>13} {least:>9} {most:>8}");
    }
}

/// The share of each member, in ascending order.
fn shares(points: u64) -> Vec<u64> {
    let mut ring = Vec::new();
    for member in 0..MEMBERS {
        let name = hash(&format!("db-{member}"));
        ring.extend((0..points).map(|number| (mix(name, number), member)));
    }
    ring.sort_unstable();
    let mut shares = vec![0; MEMBERS];
    let mut before = ring[ring.len() - 1].0;
    for (point, member) in ring {
        shares[member] += point.wrapping_sub(before);
        before = point;
    }
    shares.sort_unstable();
    shares.iter().map(|share| share / (u64::MAX / MEMBERS as u64 / ONE)).collect()
}

/// The standard deviation.
fn deviation(shares: &[u64]) -> u64 {
    (shares.iter().map(|share| share.abs_diff(ONE).pow(2)).sum::<u64>() / MEMBERS as u64).isqrt()
}

#[test]
fn deviations_are_those_of_the_paper() {
    for (points, paper) in PAPER {
        let ours = deviation(&shares(points));
        assert!(ours.abs_diff(paper) <= paper / 10, "{points} points: {ours}, not {paper}");
    }
}
