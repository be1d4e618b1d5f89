//! Placement: each key has an owner, and few keys move when a member joins or leaves.
//!
//<
//! This solution uses consistent hashing. A member's points on the ring depend only on its name, so
//! they don't move when other members join or leave.

use splitbrain::task::placement::{self, Placement, hash, mix};

/// The number of virtual nodes per member. With this many, shares vary by about 3%.
const VIRTUAL_NODES: u64 = 1_000;
//>
//| //! Read README.md in this directory first. There are two TODOs.
//|
//| // The `placement` module also provides the `hash` and `mix` functions.
//| use splitbrain::task::placement::{self, Placement};

struct Shards {
    //<
    /// The points on the ring and their members, in ascending order.
    ring: Vec<(u64, String)>,
    //>
    //| members: Vec<String>,
}

impl Placement for Shards {
    fn new(members: &[String]) -> Self {
        //<
        let mut ring = Vec::new();
        for member in members {
            let name_hash = hash(member);
            ring.extend((0..VIRTUAL_NODES).map(|number| (mix(name_hash, number), member.clone())));
        }
        ring.sort_unstable();
        Self { ring }
        //>
        //| // TODO 1: what can you precompute from the member names?
        //| Self { members: members.to_vec() }
    }

    fn owner(&self, key: &str) -> &str {
        //<
        let key_hash = hash(key);
        let next = self.ring.partition_point(|(point, _)| *point < key_hash);
        // The ring wraps around from the last point to the first.
        let (_, member) = &self.ring[next % self.ring.len()];
        member
        //>
        //| // TODO 2: this divides the alphabet among the members, like a phone book.
        //| let letter = key.bytes().next().unwrap_or(b'A').clamp(b'A', b'Z') - b'A';
        //| &self.members[usize::from(letter) * self.members.len() / 26]
    }
}

fn main() -> std::process::ExitCode {
    placement::exercise::<Shards>()
}
