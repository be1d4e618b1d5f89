//! The data of the stage: its pieces, and their films. The program of the node makes each film.
//!
//! RULES       A request names a piece, a bug that this piece offers, and moves. It names no file,
//!             and no program other than a built-in node or an exercise of the lab folder.
//! READ NEXT   pieces.rs, ../../simulator/runner/src/stage.rs

use std::fs;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::pieces::{self, Piece};
use crate::site::Site;
use crate::{branches, tour};

/// What the page asks for.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Wanted {
    piece: String,
    bug: Option<String>,
    #[serde(default)]
    play: Value,
}

/// The ids and titles of all figures and demos.
pub(crate) fn list() -> Result<Value> {
    let entry = |id: &String| Ok(json!([id, Piece::built_in(id)?.title]));
    pieces::ids().iter().map(entry).collect()
}

/// A piece as JSON. For a figure or a demo, this includes the names of its modules.
pub(crate) fn describe(site: &Site, id: &str) -> Result<Value> {
    let piece = piece(site, id)?;
    let mut description = json!(piece);
    if !id.starts_with("run/") && tour::has_nodes() {
        description["modules"] = piece.modules();
    }
    Ok(description)
}

/// The piece with this id.
fn piece(site: &Site, id: &str) -> Result<Piece> {
    let piece = match id.split_once('/') {
        Some(("run", name)) => {
            let path = site.path(name).with_context(|| format!("no run {name:?}"))?;
            let about = site.about(&path)?;
            let program = about.program.context("this run doesn't record which node it used")?;
            Piece::of_run(&path, &program)?
        }
        _ => return Piece::built_in(id),
    };
    let is_exercise = (site.lab.exercises)().iter().any(|(name, _)| *name == piece.node);
    let is_known = is_exercise || splitbrain_builder::find(&piece.node)?.is_some();
    ensure!(is_known, "{:?} is neither a built-in node nor an exercise", piece.node);
    // An exercise may have the name of a built-in node, but has none of its bugs.
    let is_own = is_exercise && piece.plant.is_none() && piece.source.get("scenario").is_none();
    Ok(if is_own { Piece { bugs: Vec::new(), is_exercise: true, ..piece } } else { piece })
}

/// The film of a piece.
pub(crate) fn film(site: &Site, content: &Value) -> Result<Vec<u8>> {
    let Wanted { piece: id, bug, play } = Wanted::deserialize(content)?;
    let piece = piece(site, &id)?;
    let order = piece.order(bug.as_deref(), &play)?;
    let _alone = piece.is_exercise.then(|| site.simulating.lock());

    let directory = tempfile::tempdir().context("failed to create a temporary directory")?;
    let [order_file, film_file] = ["order.json", "film"].map(|name| directory.path().join(name));

    fs::write(&order_file, order.to_string())?;

    let mut command = Command::new(&site.program);
    command.arg("stage").arg(&order_file).arg(&film_file);
    branches::wait_for(command.args(piece.is_exercise.then_some("--exercise")))?;

    Ok(fs::read(&film_file)?)
}
