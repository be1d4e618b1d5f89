//! The demo `retry-storm`: a figure of the guide, with its planted bug and then without.
//!
//! IDEA        The terminal shows the narration and the chart of the films that the stage plays.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use splitbrain_report::chart::Chart;
use splitbrain_runner::Program;
use splitbrain_runner::columns::entry;
use splitbrain_search::Session;
use splitbrain_term::text::wrapped;
use splitbrain_term::write_out;
use splitbrain_viewer::pieces::Piece;

use super::stories::turn_pages;
use crate::lab::LAB;
use crate::linked;
use crate::nodes::{self, Job};

/// The name of the demo, and its title.
pub(super) const NAMED: (&str, &str) = ("retry-storm", "A retry storm outlives its cause");
const PIECE: &str = "figure/retry-storm";

const CURE: &str = "The fix: with the same users and the same incident, the gateway now admits only as many \
     requests as the backend can handle in 200 ms, and rejects the rest immediately. Users still \
     retry, but a rejection costs the backend nothing. The queue stays short, and goodput \
     recovers as soon as the backend does.";

/// The width of the text, and the height of a chart: with both, a page fits a small terminal.
const COLUMNS: usize = 80;
const CHART_LINES: usize = 10;

/// Plays the demo. `node` is a gateway to try in place of the cure.
pub(super) fn play(node: Option<&str>, is_viewed: bool) -> Result<u8> {
    let piece = Piece::built_in(PIECE)?;
    if is_viewed {
        let bug = node.map(|node| if node == piece.node { "" } else { node });
        piece.order(bug.filter(|bug| !bug.is_empty()), &json!({}))?;
        write_out(&format!("{}\n\n", piece.title))?;
        let bug = bug.map(|bug| format!("&bug={bug}")).unwrap_or_default();
        return splitbrain_viewer::show_piece(&format!("{PIECE}{bug}"), LAB);
    }
    let storm =
        header(&piece, piece.plant.as_deref().context("the demo's planted bug is missing")?)?;
    let cure = header(&piece, node.unwrap_or(&piece.node))?;
    let paragraphs = storm["paragraphs"].as_array().context("the demo's narration is missing")?;
    // The last paragraph is about the controls of the stage.
    let told = paragraphs.iter().rev().skip(1).rev().filter_map(|it| it[1].as_str());
    let told = told.collect::<Vec<_>>().join(" ");
    let other =
        node.map(|node| format!("This run repeats the same load and incident with {node}."));
    write_out(&format!("{}\n\n", piece.title))?;
    turn_pages(&[page(&told, &storm)?, page(other.as_deref().unwrap_or(CURE), &cure)?])?;
    let next = [
        ("  splitbrain demo retry-storm --view", "adjust load and retries in a browser"),
        ("  splitbrain view load", "read about load and overload"),
    ];
    write_out(&format!("\n{}", next.map(|(command, what)| entry(command, what)).concat()))?;
    Ok(0)
}

/// A text, and below it the chart of a film with its summary.
fn page(text: &str, header: &Value) -> Result<String> {
    let chart: Chart = serde_json::from_value(header["load"]["chart"].clone())?;
    let summary = header["load"]["summary"].as_str().unwrap_or_default();
    let lines = |text: &str| wrapped(text, COLUMNS, 20).join("\n");
    let chart = chart.text(Session::here(false).style, CHART_LINES);
    Ok(format!("{}\n\n{chart}\n{}\n", lines(text), lines(&format!("{summary}."))))
}

/// The header of the film that this node makes of the piece.
fn header(piece: &Piece, node: &str) -> Result<Value> {
    let order = json!({ "node": node, "source": piece.source, "play": {} }).to_string();
    let film = if let subject @ Some(_) = linked::subject(node)? {
        splitbrain_runner::stage::film(&Program { subject, ..nodes::program(node) }, &order)?
    } else {
        let directory = tempfile::tempdir().context("failed to create a temporary directory")?;
        filmed_by_program(node, &order, &directory.path().join("film"))?
    };
    let (length, rest) = film.split_first_chunk().context("the recording is empty")?;
    let header =
        rest.get(..u32::from_le_bytes(*length) as usize).context("the recording is truncated")?;
    Ok(serde_json::from_slice(header)?)
}

/// The node's program reads the order from the file, and replaces it with the film.
fn filmed_by_program(node: &str, order: &str, file: &Path) -> Result<Vec<u8>> {
    fs::write(file, order)?;
    let mut program = nodes::command(node, Job::Steps)?;
    let output =
        program.arg("play").arg(file).arg(format!("--film={}", file.display())).output()?;
    let why = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{}", why.trim().trim_start_matches("error: "));
    Ok(fs::read(file)?)
}
