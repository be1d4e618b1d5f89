//! A part of `cargo xtask site`: `splitbrain-site SITE MODULES`, in the root of the repository.
//!
//! It adds the scripts and the pieces of the stage to the folder SITE, and writes a cargo workspace
//! into MODULES, in which each package is one WebAssembly module.
//!
//! READ NEXT   modules.rs, ../engine/lib.rs

mod modules;

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail};
use serde_json::json;
use splitbrain_viewer::pieces::{self, Piece};

fn main() -> Result<()> {
    let [_, site, workspace] = &std::env::args().collect::<Vec<_>>()[..] else {
        bail!("this program is for `cargo xtask site`");
    };
    let (site, ids) = (Path::new(site), pieces::ids());
    let piece = |id: &String| Piece::built_in(id).context(id.clone());
    let all = ids.iter().map(piece).collect::<Result<Vec<_>>>()?;
    let modules = modules::write(Path::new(workspace), &all)?;
    for (id, piece) in ids.iter().zip(&all) {
        let mut described = json!(piece);
        for name in piece.bugs.iter().map(|(name, _)| name).chain([&piece.node]) {
            described["modules"][name] = json!(modules[&(modules::engine_of(piece), name.clone())]);
        }
        write(&site.join(format!("stage/{id}.json")), &described.to_string())?;
    }
    let titles: Vec<_> = ids.iter().zip(&all).map(|(id, piece)| [id, &piece.title]).collect();
    write(&site.join("stage/pieces.json"), &json!(titles).to_string())?;
    splitbrain_viewer::files_of_a_site().try_for_each(|(name, text)| write(&site.join(name), &text))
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
