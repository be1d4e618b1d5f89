//! Checks and evaluates the line of Rust that a reader types into the guide.
//!
//! The line is one expression, which fills the right side of a `let` or an assignment in a real
//! function. It may end in a `//` comment, so a newline must follow it before the `;`. Given that,
//! for edition 2024, in a debug build on a 64-bit machine, this crate promises that:
//!
//! - rustc compiles whatever [`Rule::compile`] accepts, and the compiled code gives the same value
//!   as [`Rule::evaluate`], or panics alike;
//! - rustc rejects whatever is called [`ErrorKind::Invalid`].
//!
//! Everything in doubt is [`ErrorKind::Unsupported`]. Nothing here may panic, because a panic ends
//! the page's WebAssembly instance.
//!
//! Start reading at `rule`. The text passes through `characters`, `parse`, `check` and `constants`
//! to become a `tree`, which `evaluate` runs. `library` has the methods that a rule may call.

mod arithmetic;
mod characters;
mod check;
mod constants;
mod error;
mod evaluate;
mod exhaustive;
mod infer;
mod library;
mod parse;
mod rule;
mod scope;
mod slips;
mod tree;
mod types;
mod value;

pub use error::{Error, ErrorKind, Panic};
pub use rule::Rule;
pub use scope::{Input, Scope};
pub use types::{IntType, Type};
pub use value::{Opaque, Value};
