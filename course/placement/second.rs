//! Rendezvous hashing: a key belongs to the member with the highest score for it.
//!
//! The only keys that move are those that a new member wins or a departing member owned.

use splitbrain::task::placement::{self, Placement, hash, mix};

struct Rendezvous {
    /// The hash and name of each member.
    members: Vec<(u64, String)>,
}

impl Placement for Rendezvous {
    fn new(members: &[String]) -> Self {
        Self { members: members.iter().map(|member| (hash(member), member.clone())).collect() }
    }

    fn owner(&self, key: &str) -> &str {
        let key = hash(key);
        let best = self.members.iter().max_by_key(|(name_hash, _)| mix(*name_hash, key));
        &best.expect("there is at least one member").1
    }
}

fn main() -> std::process::ExitCode {
    placement::exercise::<Rendezvous>()
}
