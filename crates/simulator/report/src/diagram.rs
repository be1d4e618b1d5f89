//! The space-time diagram: one line for each participant, time along it, messages across.
//!
//! PROBLEM     Prose gives events an order. It cannot show that two events happened without knowing
//!             of one another. A picture made of lines can [lamport1978 §1].
//! IDEA        One [`scene`] becomes an SVG for files and reports, and text for a terminal. The SVG
//!             is the picture of the viewer, in the same
//!             [`theme`](splitbrain_checkers::show::theme).
//! RULES       The same trace gives the same bytes. Text from nodes is escaped. There are no
//!             scripts and no links, and all colours come from the theme. No information depends on
//!             colour alone.
//! CAVEATS     Made for shrunk runs. Of a long run, only the most important events are drawn.
//! READ NEXT   scene.rs → svg.rs → text.rs; shapes and colours are in `splitbrain-checkers`

mod mermaid;
mod scene;
mod svg;
mod text;

pub use mermaid::mermaid;
pub use svg::{Caption, picture, svg};
pub use text::{Frames, frames, same_as_text, signs, steps, text};
