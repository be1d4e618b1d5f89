//! `splitbrain view`: the guide, the manual and the runs of this folder, in a browser.
//!
//! PROBLEM     Guide and manual are Markdown. Figures need a browser, as the picture of a run does.
//! IDEA        A web server, which answers only this machine, creates each page on request. Nothing
//!             must be installed or built for it.
//! RULES       Pages come from a fixed table or from a directory of runs. A URL is looked up there,
//!             and can otherwise only name a prebuilt module. Pages load nothing from elsewhere.
//!             docs/internals/design/viewer.md lists what the server answers.
//! CAVEATS     This crate is not for users.
//! READ NEXT   view.rs → server.rs → site.rs → api.rs → branches.rs → pages.rs

mod api;
mod branches;
mod builds;
mod guide;
mod incident;
mod lab;
mod manual;
mod markdown;
mod pages;
#[doc(hidden)]
pub mod pieces;
mod prebuilt;
mod references;
mod rust_test;
mod search;
mod server;
mod site;
mod stage;
mod view;
mod web;

pub use lab::Lab;
pub use view::{OpenPage, View, beside, show, show_history, show_piece, view};
pub use web::files_of_a_site;
