//! Runs request lists and stubs inside splitbrain, on top of any backend.
//!
//! These programs are state machines that exchange packets and print lines, so the rest of the
//! crate treats them like any other host. They need no process, and behave the same in simulated
//! and real time.
//!
//! READ NEXT   builtin/hosts.rs → client.rs → stub.rs → mail_stub.rs → tls.rs → certificates.rs

mod certificates;
mod client;
mod generated;
mod hosts;
mod mail_stub;
mod stub;
#[cfg(test)]
mod tests;
mod tls;

pub use certificates::Certificates;
pub use generated::id as generated_id;
pub use hosts::BuiltinHosts;
pub use mail_stub::smtp_replies;
pub(crate) use stub::ensure_reachable_in_real_time;
