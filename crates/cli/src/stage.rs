//! `splitbrain stage`: finds the program that can make a film for the stage. The viewer and the
//! project's tools use this command; people do not.

use std::path::PathBuf;

use anyhow::{Context, Result};
use clap::Args;
use serde_json::{Value, json};
use splitbrain_course::commands as course;
use splitbrain_runner::{outputs, read_text};
use splitbrain_viewer::pieces::Piece;

use crate::nodes::{self, Job};

#[derive(Args, Debug)]
pub(crate) struct Stage {
    /// A playground request as JSON, or a figure script
    order: PathBuf,
    /// The file to write the recording to
    film: PathBuf,
    /// Treat the node as an exercise in this lab directory
    #[arg(long)]
    exercise: bool,
}

/// Writes the film of an order.
pub(crate) fn stage(options: &Stage) -> Result<u8> {
    outputs::check(&options.film, &[&options.order], None)?;

    let (text, mut file) = (read_text(&options.order)?, &options.order);
    let order: Value = match serde_json::from_str(&text) {
        Ok(order) => order,
        Err(_) => {
            let piece = Piece::of_script(&text).with_context(|| file.display().to_string())?;
            let order = piece.order(piece.plant.as_deref(), &json!({}))?;
            // The node reads the order before it writes the film.
            file = &options.film;
            std::fs::write(file, order.to_string())?;
            order
        }
    };
    let node = order["node"].as_str().context("the request does not specify a node")?;
    let words =
        ["play".into(), file.display().to_string(), format!("--film={}", options.film.display())];
    if options.exercise {
        course::approve_lab(course::Consent::default())?;
        return course::run_exercise(node, &words).map(|()| 0);
    }
    nodes::run(node, Job::Steps, &words)
}
