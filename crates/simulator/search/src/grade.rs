//! The medals of an exercise, for a node, a function or real servers.
//!
//! PROBLEM     A single test suits nobody. If it finds rare bugs, beginners never pass it. If it
//!             does not, learners who have passed it learn nothing more.
//! IDEA        There are three medals. *Correct*: the node survives 200 clusters. *Efficient*: its
//!             costs there stay within the limits. *Proven*: it survives many more clusters and,
//!             where that is possible, every run of a small cluster.
//! RULES       The medals are won in this order, because a node that floods the network would take
//!             long to prove. Costs are measured in the same clusters that judge the node: a
//!             shortcut that is cheap because it is wrong wins nothing. The work is limited in
//!             clusters and states, never in seconds: the same node wins the same medals on every
//!             machine.
//! READ NEXT   grade/exercise.rs → graded.rs → grader.rs; then what is graded: node.rs, task.rs,
//!             servers.rs

mod exercise;
mod graded;
mod grader;
mod medal;
mod node;
mod rows;
mod scenario;
pub mod servers;
pub mod stored;
pub mod task;

pub use exercise::{Ask, Clusters, Exercise, FUNCTION, Proof, Runs};
pub use graded::Graded;
pub use grader::{Attempts, Grader, Learner, PROGRESS, SHRINK};
pub use medal::{Medal, Standing};
pub use node::prove::{Prover, prover};
pub use node::what_if::{Without, what_if};
pub use node::{Examinee, GradeError};
