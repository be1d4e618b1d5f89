//! Simulates two attacks on proof of work: `cargo example mining`.
//!
//! How many confirmations should a payment's recipient wait for, and can a miner profit from
//! withholding blocks? Both depend only on the order in which blocks are found, so a race is a
//! series of coin flips in which the attacker finds the next block with probability *q*.
//!
//! - In a *double spend*, the attacker pays and then secretly mines a chain without the payment.
//!   The recipient waits for *z* blocks, and the attacker wins if the secret chain ever catches up
//!   with the honest one [nakamoto2008 §11].
//! - In *selfish mining*, the attacker withholds blocks until publishing them would orphan the
//!   honest miners' blocks [eyal2014]. To try your own strategy, edit `selfish`.
//!
//! Some attacks succeed only once in a million races, so the example uses importance sampling. It
//! biases the races in the attacker's favour, and weights each result to cancel out the bias.
#![expect(clippy::print_stdout, reason = "this program prints its result")]
#![expect(
    clippy::float_arithmetic,
    reason = "these are probabilities, and nothing depends on them"
)]

use splitbrain_core::Rng;
use splitbrain_core::fixed_point::exponential;

const RACES: u32 = 200_000;
const BLOCKS: u32 = 1_000_000;

fn main() {
    println!("The probability that a payment is reversed after z blocks, if the attacker has");
    println!("10 % or 30 % of the computing power. The receiver waits for the usual time of z");
    println!("blocks, or until there are z blocks.\n");
    println!("   z   10 %, time  10 %, blocks   30 %, time  30 %, blocks");
    for z in 0..=10 {
        let [(a, b), (c, d)] = [0.1, 0.3].map(|q| (reversed(q, z, true), reversed(q, z, false)));
        println!("  {z:>2} {a:>12.7} {b:>13.7} {c:>12.7} {d:>13.7}");
    }
    println!("\nThe attacker's share of the blocks if it hides them, in percent. In a tie, none,");
    println!("half or all of the others mine on the attacker's block.\n");
    println!("  power     none     half      all");
    for power in [10, 20, 24, 26, 32, 35, 40, 45] {
        let share = |helpers| share(f64::from(power) / 100.0, helpers, selfish) * 100.0;
        println!("  {power:>5} {:>8.1} {:>8.1} {:>8.1}", share(0.0), share(0.5), share(1.0));
    }
}

/// Returns the probability that an attacker with a share `q` of the hash rate reverses a payment
/// after `z` blocks. With `by_time`, the recipient waits for the average time that honest miners
/// take to find `z` blocks instead of counting them, as in the Bitcoin paper's calculation.
fn reversed(q: f64, z: u32, by_time: bool) -> f64 {
    const UNIT: u64 = 1 << 32;
    let odds = q / (1.0 - q);
    let mut rng = Rng::new(u64::from(z));
    let mut sum = 0.0;
    for _ in 0..RACES {
        // While the receiver waits, attacker and honest miners are equally fast.
        let (mut hidden, mut weight) = (0, 1.0);
        if by_time {
            let mut time = exponential(UNIT, rng.next_u64());
            while time < u64::from(z) * UNIT {
                hidden += 1;
                time += exponential(UNIT, rng.next_u64());
            }
            weight *= (f64::from(z) * (1.0 - odds)).exp() * odds.powi(hidden);
        } else {
            let mut honest = 0;
            while honest < z {
                let is_hidden = rng.below(2) == 0;
                (hidden, honest) = (hidden + i32::from(is_hidden), honest + u32::from(!is_hidden));
                weight *= 2.0 * if is_hidden { q } else { 1.0 - q };
            }
        }
        // From here on, swap the two hash rates so that the attacker always catches up. The weight
        // shrinks with each block that the attacker had to make up.
        let mut gap = z.cast_signed() - hidden;
        while gap > 0 {
            let is_hidden = chance(&mut rng, 1.0 - q);
            gap += if is_hidden { -1 } else { 1 };
            weight *= if is_hidden { odds } else { 1.0 / odds };
        }
        sum += weight;
    }
    sum / f64::from(RACES)
}

/// What an attacker does after a new block.
enum Move {
    /// Keep mining in secret.
    Wait,
    /// Abandon the secret blocks and mine on the public chain.
    Adopt,
    /// Publish enough blocks to tie with the honest chain.
    Match,
    /// Publish enough blocks to overtake the honest chain, orphaning its blocks.
    Override,
}

/// The selfish mining strategy. `hidden` and `public` count the blocks that the attacker and the
/// honest miners have found since the fork.
fn selfish(hidden: u32, public: u32) -> Move {
    match hidden.checked_sub(public) {
        None => Move::Adopt,
        Some(0) if hidden > 0 => Move::Match,
        Some(1) if public > 0 => Move::Override,
        Some(_) => Move::Wait,
    }
}

/// Returns the attacker's share of the blocks in the final chain. `helpers` is the fraction of
/// honest miners who build on the attacker's chain during a tie.
fn share(q: f64, helpers: f64, strategy: fn(u32, u32) -> Move) -> f64 {
    let mut rng = Rng::new(1);
    let (mut hidden, mut public, mut is_tie) = (0, 0, false);
    let (mut attackers, mut others) = (0, 0);
    for _ in 0..BLOCKS {
        if chance(&mut rng, q) {
            hidden += 1;
        } else if is_tie && chance(&mut rng, helpers) {
            // The attacker's published blocks are in the chain, and the new block is after them.
            (attackers, hidden, public) = (attackers + public, hidden - public, 1);
            is_tie = false;
        } else {
            (public, is_tie) = (public + 1, false);
        }
        match strategy(hidden, public) {
            Move::Adopt => (others, hidden, public, is_tie) = (others + public, 0, 0, false),
            Move::Match => is_tie = hidden >= public,
            Move::Override if hidden > public => {
                (attackers, hidden) = (attackers + public + 1, hidden - public - 1);
                (public, is_tie) = (0, false);
            }
            Move::Wait | Move::Override => {}
        }
    }
    f64::from(attackers) / f64::from(attackers + others)
}

fn chance(rng: &mut Rng, probability: f64) -> bool {
    const PARTS: u32 = 1 << 30;
    (rng.below(u64::from(PARTS)) as f64) < probability * f64::from(PARTS)
}
