//! The course's exercises, and the commands that learners use to work on them.
//!
//! Each exercise is a directory, `course/<name>/`, which contains:
//!
//! - `README.md` and `exercise.toml`: the instructions, requirements and hints.
//! - `solution.rs`, and optionally a different design in `second.rs` or `second.patch`.
//! - `bugs/<bug>.patch`: planted bugs.
//! - `figure.txt`, optionally: how `splitbrain view` draws a failure in the lesson's figure.
//! - `measured.toml`: the solution's recorded behavior and costs.
//! - `unnoticed.toml`: changes by `splitbrain dev mutate` that do not cost a medal.
//! - `wrong/`: solutions that misread the instructions (see `course/WRONG.md`).
//!
//! To keep instructions, graders and hints consistent, the tests build every exercise and check
//! that:
//!
//! 1. The skeleton compiles without warnings and fails with its declared finding.
//! 2. Every reference solution earns all three medals.
//! 3. Each planted bug is detected within 200 runs, by a finding or limit that it declares.
//! 4. Each declared finding has three hints: a question, a pointer and the code to write.
//! 5. The instructions have at most 1,500 words.
//! 6. The solution matches `measured.toml` on every machine.
//! 7. The skeleton is generated from markers in the solution.
//!
//! `course/NODE.md` describes the node API that all exercises share. In this crate, read
//! `folder.rs` first, then `kind.rs`, `layout.rs`, `settings.rs`, `limits.rs`, `measured.rs`,
//! `project.rs`, `shop.rs` and `commands.rs`.

pub mod commands;
pub mod folder;
mod incident;
pub mod kind;
mod language;
mod layout;
mod learning_path;
mod limits;
mod measured;
mod migration;
mod milestones;
pub mod project;
mod settings;
pub mod shop;
mod tracks;
mod trials;

pub use folder::Bug;
pub use measured::recorded;
pub use settings::{Hint, Settings, SettingsError};

/// The functions that a node can use, on one page: for each lab folder.
pub const NODE: &str = include_str!("../../../../course/NODE.md");

/// Makes sure that the page's example compiles.
#[cfg(doctest)]
#[doc = include_str!("../../../../course/NODE.md")]
struct Page;
