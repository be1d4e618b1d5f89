//! States of the cluster as rows of numbers, and the values behind the numbers.
//!
//! PROBLEM     A search meets the same node states, messages and histories millions of times. It is
//!             slow if it compares them as values.
//! IDEA        Each value gets a number when it first appears. A state of the whole cluster is a
//!             row of about a dozen numbers. A step from one state to the next, and a whole run,
//!             are numbers, too. Searches and descriptions work with these numbers, and ask
//!             [`Cluster`] about the values behind them.
//! RULES       Only `values.rs`, `handler.rs`, `text.rs` and `cluster.rs` know the types of a node.
//! READ NEXT   layout.rs → step.rs → run.rs → cluster.rs → values.rs → handler.rs

mod budgets;
mod cluster;
mod handler;
mod layout;
mod record;
mod run;
mod step;
mod summary;
mod table;
mod text;
mod values;

pub(crate) use budgets::{BudgetedEvent, Budgets, Cost};
pub(crate) use cluster::{Cluster, NumberedReaction, record_event};
pub(crate) use handler::Crash;
pub(crate) use layout::Layout;
pub(crate) use run::{Run, Violation};
pub(crate) use step::{NOBODY, Step, StepKind, input, parts};
pub(crate) use summary::{Link, RecordSummary, SeatSummary, Summaries};
pub(crate) use table::{Memo, NONE, Numbers, Slots, hash_words, tag};
pub(crate) use text::{AnswerText, ClientOperation, EffectText, ReactionText};
pub(crate) use values::{Care, Content, Values};
