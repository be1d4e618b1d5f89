//! A part of `cargo xtask site`: `splitbrain-site SITE MODULES [FIGURE...]`, in the repository's
//! root.
//!
//! It adds the scripts and the pieces of the stage to the folder SITE, and writes a cargo workspace
//! into MODULES, in which each package is one WebAssembly module. With figures, it has only theirs.
//!
//! READ NEXT   modules.rs, ../engine/lib.rs

mod modules;

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail};
use serde_json::json;
use splitbrain_viewer::pieces::{self, Piece};

fn main() -> Result<()> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let [site, workspace, figures @ ..] = &words[..] else {
        bail!("this program is for `cargo xtask site`")
    };
    let (site, ids) = (Path::new(site), pieces::ids());
    let piece = |id: &String| Piece::built_in(id).context(id.clone());
    let all = ids.iter().map(piece).collect::<Result<Vec<_>>>()?;
    let modules = modules::of(&all)?;
    let is_wanted = |id: &str| {
        figures.is_empty() || figures.iter().any(|name| id.strip_prefix("figure/") == Some(name))
    };
    let wanted = ids.iter().zip(&all).filter(|(id, _)| is_wanted(id));
    let names = wanted.flat_map(|(_, piece)| modules::names(&modules, piece).into_values());
    let names: Vec<&str> = names.collect();
    let built = modules.iter().filter(|module| names.contains(&&*module.name));
    modules::write(Path::new(workspace), &built.collect::<Vec<_>>())?;
    for (id, piece) in ids.iter().zip(&all) {
        let mut described = json!(piece);
        described["modules"] = json!(modules::names(&modules, piece));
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
