//! The part of `cargo xtask tour` that needs to know the built-in nodes.
//!
//! Run it as `splitbrain-site WORKSPACE` in the repository's root. It prints the description of
//! every figure and demo as JSON, and writes a Cargo workspace that builds their WebAssembly. The
//! descriptions of the rules that readers write go into that workspace, as `rules.json`.

mod blank;
mod bridge;
mod modules;
mod rules;

use std::fs;
use std::io::{self, Write as _};
use std::path::Path;

use anyhow::{Context, Result};
use serde_json::{Map, json};
use splitbrain_viewer::pieces::{self, Piece};

const FIGURES: &str = "guide/src/figures";

fn main() -> Result<()> {
    let workspace = std::env::args().nth(1).context("this program is for `cargo xtask tour`")?;
    let (ids, pieces): (Vec<String>, Vec<Piece>) = all_pieces()?.into_iter().unzip();
    let rules = rules::all()?;
    modules::write(Path::new(&workspace), &pieces, &rules)?;
    write(&Path::new(&workspace).join("rules.json"), &rules::describe(&rules).to_string())?;

    let mut descriptions = Map::new();
    for (id, mut piece) in ids.into_iter().zip(pieces) {
        for (_, _, diff) in &mut piece.bugs {
            rules.iter().for_each(|rule| rule.conceal_in(diff));
        }

        let mut description = json!(piece);
        description["modules"] = piece.modules();
        descriptions.insert(id, description);
    }
    Ok(writeln!(io::stdout(), "{}", json!(descriptions))?)
}

/// The figures in the checkout, and the demos.
fn all_pieces() -> Result<Vec<(String, Piece)>> {
    let mut all = Vec::new();
    for entry in fs::read_dir(FIGURES)? {
        let file_name = entry?.file_name().display().to_string();
        let Some(name) = file_name.strip_suffix(".txt") else { continue };
        let script = fs::read_to_string(format!("{FIGURES}/{file_name}"))?;
        let piece = Piece::of_script(&script).with_context(|| format!("{FIGURES}/{file_name}"))?;
        all.push((format!("figure/{name}"), piece));
    }
    for id in pieces::ids().into_iter().filter(|id| id.starts_with("demo/")) {
        let piece = Piece::built_in(&id).with_context(|| id.clone())?;
        all.push((id, piece));
    }
    all.sort_by(|(left, _), (right, _)| left.cmp(right));
    Ok(all)
}

/// Writes a file, unless it has this text already: cargo looks at its time.
fn write(file: &Path, text: &str) -> Result<()> {
    if fs::read_to_string(file).is_ok_and(|old| old == text) {
        return Ok(());
    }
    let folder = file.parent().context("a file is in a folder")?;
    let written = fs::create_dir_all(folder).and_then(|()| fs::write(file, text));
    written.with_context(|| format!("write {}", file.display()))
}
