//! Checks and evaluates the line of Rust that a reader types into the guide.

mod error;
mod rule;
mod scope;
mod types;
mod value;

pub use error::{Error, ErrorKind, Panic};
pub use rule::Rule;
pub use scope::{Input, Scope};
pub use types::{IntType, Type};
pub use value::{Opaque, Value};
