//! Both ends of the [shared storage](crate::storage): its process, and a supervisor's client.

mod client;
mod files;
mod link;
mod server;
mod stores;

pub(super) use client::Client;
pub(super) use files::is_data_file;
pub(super) use link::Request;
pub(super) use server::serve;
