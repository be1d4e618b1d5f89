//! Reads `system.toml`: the programs, the hosts that run their instances, and the checks.
//!
//! Start with `model.rs`, which defines the result. `read.rs` drives the parsing, using `fields.rs`
//! to validate values and a separate module for most tables.

mod accepted;
mod builtin;
mod checks;
mod clients;
mod cluster;
mod compose;
mod compose_keys;
mod confinement;
mod container;
mod content;
mod context;
mod deploy;
mod differences;
pub mod dotenv;
mod dumps;
mod fields;
mod followed_by;
mod granted_files;
mod installed;
mod lifecycle;
mod login;
mod machines;
mod model;
mod mounts;
mod networks;
mod operator;
mod outline;
mod outside;
mod pre_start;
mod presets;
mod programs;
mod queries;
mod races;
mod read;
mod regions;
mod replication;
pub mod secrets;
mod server_commands;
mod server_images;
mod sharing;
mod shell;
mod source;
mod stubs;
mod template;
#[cfg(test)]
mod tests;
mod topology;
pub mod tree;
mod vacuous;

pub use accepted::Damage;
pub use builtin::{
    AS_NUMBER, Builtin, GENERATED_IDS, Received, Request, RequestList, Selector, Stub,
    variable_values,
};
pub use clients::{METHODS, parse_list};
pub use compose::machine_name;
pub use container::Container;
pub use context::read_limited;
pub use differences::Differences;
pub use installed::Installed;
pub use lifecycle::{Condition, Lifecycle, RestartPolicy};
pub use login::Login;
pub use model::{
    Accepted, Check, Command, DeployStep, Model, Program, Role, Rule, System, Target, Times,
    Version,
};
pub use mounts::is_never_mounted;
pub use networks::{Attachment, Namespace, Standing};
pub use outline::Outline;
pub use outside::ensure_no_outside_servers;
pub use presets::Dialect;
pub use queries::{Layout, query_program, session_command, sqlite_command};
pub use read::{Loader, builds_images, config_error, load, parse, read};
pub use shell::{client_scripts, shell_command};
pub use template::{Field, Own, Placeholder, Template};
pub use topology::{Regions, Replica};

/// The file that `splitbrain init system.toml` writes if it finds no project.
pub const STARTER: &str = include_str!("config/starter.toml");
