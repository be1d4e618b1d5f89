//! Reproduces known results on queueing, load balancing, tail latency and retries. Run
//! `cargo example load-figures`, or add a group name such as `queues`.
//!
//! To validate the simulator's latencies, each module builds a small cluster and compares its
//! behaviour with a formula or a published result. Start with `figure.rs` and `queues.rs`.
#![expect(clippy::print_stdout, reason = "this program prints its result")]

mod backoff;
mod figure;
mod metastable;
mod queues;
mod tail;
mod two_choices;

use std::process::ExitCode;

use figure::Figure;

/// The name of a group, and the function that measures its figures.
type Group = (&'static str, fn() -> Vec<Figure>);

const GROUPS: [Group; 5] = [
    ("queues", queues::figures),
    ("two-choices", two_choices::figures),
    ("tail", tail::figures),
    ("metastable", metastable::figures),
    ("backoff", backoff::figures),
];

fn main() -> ExitCode {
    let wanted = std::env::args().nth(1);
    let is_wanted = |(name, _): &&Group| wanted.as_ref().is_none_or(|wanted| wanted == name);
    if !GROUPS.iter().any(|group| is_wanted(&group)) {
        println!("The groups are {}.", GROUPS.map(|(name, _)| name).join(", "));
        return ExitCode::from(3);
    }
    println!("{:<49} {:>7} {:>8}  allowed", "", "ours", "expected");
    let figures = GROUPS.iter().filter(is_wanted).flat_map(|(_, figures)| figures());
    let missed = figures.inspect(|figure| println!("{figure}")).filter(|it| !it.holds()).count();
    ExitCode::from(u8::from(missed > 0))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(figures: &[Figure]) {
        assert!(!figures.is_empty());
        for figure in figures {
            assert!(figure.holds(), "{figure}");
        }
    }

    #[test]
    fn queues_follow_their_formulas() {
        check(&queues::figures());
    }

    #[test]
    fn two_choices_are_close_to_the_limit_of_many_queues() {
        check(&two_choices::figures());
    }

    #[test]
    fn fan_out_spreads_slowness_and_hedging_costs_little() {
        check(&tail::figures());
    }

    #[test]
    fn retries_keep_a_failure_alive_above_half_the_capacity() {
        check(&metastable::figures());
    }

    #[test]
    fn jitter_saves_as_many_writes_as_in_the_simulator_of_aws() {
        check(&backoff::figures());
    }
}
