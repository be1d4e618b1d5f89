//! A part of `cargo xtask site`: `splitbrain-site SITE MODULES [--sample]`, in the root of the
//! repository.
//!
//! It adds the scripts and the pieces of the stage to the folder SITE, and writes a cargo workspace
//! into MODULES, in which each package is one WebAssembly module. With `--sample`, the workspace
//! has only three modules, and a piece that begins with another one names none.
//!
//! READ NEXT   modules.rs, ../engine/lib.rs

mod modules;

use std::fs;
use std::io::{self, Write};
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use serde_json::json;
use splitbrain_viewer::pieces::{self, Piece};

/// The modules of a sample, one for each kind of figure: steps of the explorer, a scripted run of
/// the simulator, and a run under load with sliders and a chart. The tests in
/// crates/viewer/tests/web/site.js name pieces of all three.
const SAMPLE: [&str; 3] =
    ["raft_explored", "raft_basic_simulated", "overload_forwards_everything_simulated"];

fn main() -> Result<()> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let (site, workspace, is_sample) = match &words[..] {
        [site, workspace] => (site, workspace, false),
        [site, workspace, option] if option == "--sample" => (site, workspace, true),
        _ => bail!("this program is for `cargo xtask site`"),
    };
    let (site, ids) = (Path::new(site), pieces::ids());
    let piece = |id: &String| Piece::built_in(id).context(id.clone());
    let all = ids.iter().map(piece).collect::<Result<Vec<_>>>()?;
    let mut modules = modules::of(&all)?;
    let modules_count = modules.len();
    if is_sample {
        modules.retain(|module| SAMPLE.contains(&&*module.name));
        ensure!(modules.len() == SAMPLE.len(), "no piece needs one of the modules {SAMPLE:?}");
    }
    modules::write(Path::new(workspace), &modules)?;
    let mut playable = 0;
    for (id, piece) in ids.iter().zip(&all) {
        let mut described = json!(piece);
        if let Some(names) = modules::names(&modules, piece) {
            described["modules"] = json!(names);
            playable += 1;
        }
        write(&site.join(format!("stage/{id}.json")), &described.to_string())?;
    }
    if is_sample {
        let modules = format!("{} of {modules_count} WebAssembly modules", modules.len());
        let sample = format!("{modules}, {playable} of {} figures\n", all.len());
        write!(io::stdout(), "sampled: {sample}")?;
        // `cargo xtask ci` repeats the lines of this file at its end.
        if let Some(file) = std::env::var_os("SPLITBRAIN_SAMPLED") {
            fs::File::options().append(true).open(file)?.write_all(sample.as_bytes())?;
        }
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
