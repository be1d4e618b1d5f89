//! Broadcast: delivering a value from one node to every node. There are four designs for the same
//! workload, and three more with stronger guarantees.
//!
//! "Send it to everyone" does not say what happens if the sender crashes halfway through, or if
//! messages are lost or reordered. Stronger guarantees cost more, so choose the weakest one that is
//! good enough:
//!
//! - *Best-effort* broadcast sends each value once and guarantees nothing after a failure. See the
//!   `hopeful.rs` example.
//! - *Reliable* broadcast has every node relay what it receives. If a node that stays up has a
//!   value, every node eventually gets it.
//! - *Uniform* broadcast guarantees that once any node delivers a value, the others will too, even
//!   if that node fails for good. Ours is also *FIFO*: it preserves each sender's order.
//! - *Causal* broadcast never delivers an effect before its cause.
//! - *Total order* broadcast delivers messages in the same order on every node.
//!
//! Start with the four reliable designs. `flooding.rs` is fast but sends each value over every
//! link. `gossip.rs` is slower but has a constant message rate, and `merkle.rs` improves on it by
//! sending only the differences. `plumtree.rs` is fast and sends each node one copy. Then read
//! `uniform.rs`, `causal.rs` and `total_order.rs`.

pub mod causal;
pub mod flooding;
pub mod gossip;
pub mod merkle;
pub mod plumtree;
pub mod total_order;
pub mod uniform;
