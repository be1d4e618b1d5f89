//! The entry point of every compiled node, with commands to simulate, replay and explore it.
//!
//! Users' nodes and built-in nodes share one `main` function, so that they get the same tests. A
//! node and its settings become a type-erased [`Program`], which every command operates on, whether
//! it runs from `splitbrain sim`, an exercise or a user's crate.
//!
//! Each option is defined once, in a table. The `splitbrain` command uses these tables to generate
//! its help and to validate options before compiling a node.
//!
//! This crate is internal, and `splitbrain::Test` is its public interface. Read `settings.rs`
//! first, then `model.rs`, `program.rs`, `options.rs`, `clusters.rs`, `sim.rs` and `command.rs`.

mod error;
mod git_ignore;

// A node and its settings.
mod changes;
mod model;
mod program;
mod settings;

// The command line.
mod clusters;
pub mod columns;
mod deploying;
mod input_files;
pub mod options;
pub mod outputs;
mod progress;
mod setup;

// The commands.
pub mod campaign;
mod command;
pub mod compare;
pub mod explore;
pub mod play;
pub mod replay;
pub mod sim;
pub mod stage;
mod sweep;

pub use changes::Changes;
pub use clusters::{Clusters, consistency_model, cores};
pub use command::{COULD_NOT_RUN, Command, main};
pub use error::{Error, Result};
pub use git_ignore::ignore_in_git;
pub use input_files::{HISTORY, is_history, read_baseline, read_recipe, read_text};
pub use model::{Code, SmallCluster};
pub use program::{Program, Stop, Typed, built_in};
pub use progress::{SHRINK_OF_PROCESSES, watched};
pub use settings::described;
pub use settings::{Settings, Tolerates};
