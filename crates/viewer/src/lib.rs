//! The web server behind `splitbrain view`, which shows the guide, the manual and saved runs.
//!
//! The server accepts only local connections and serves embedded files, so there is nothing
//! to install or build. A URL can refer only to an entry in a fixed table, a saved run or a
//! file of the tour. Pages load nothing from other sites. See `docs/internals/design/viewer.md` for
//! the design.
//!
//! This crate is internal. Read `view.rs` first, then `server.rs`, `site.rs`, `api.rs`,
//! `branches.rs` and `pages.rs`.

mod api;
mod branches;
mod guide;
mod incident;
mod lab;
mod lesson_figure;
mod manual;
mod markdown;
mod pages;
mod peer;
pub mod pieces;
mod references;
mod rust_test;
mod search;
mod server;
mod site;
mod stage;
mod tour;
mod view;
mod web;

pub use lab::Lab;
pub use view::{OpenPage, View, beside, show, show_history, show_piece, view};
