//! Copies the server to `OUT_DIR`, with all bugs of `planted/`, each of them switched off.
//!
//! A patch that does not apply fails the build. `OUT_DIR/bugs.rs` lists the bugs.

#[path = "../../../build/builder/src/patch.rs"]
#[expect(dead_code, unreachable_pub, reason = "the builder exports it")]
mod patch;
#[path = "../../../build/builder/src/plant.rs"]
#[expect(unreachable_pub, reason = "the builder exports it")]
mod plant;
#[path = "../../../build/builder/units/planting.rs"]
mod planting;

use std::path::Path;

use patch::{BUG_LINES_MAX, Patch};
use plant::Planted;
use planting::{Bugs, copy, entries, read, write};

const SERVER: &str = "../src";
const PATCHES: &str = "planted";
/// The simulated clusters of the store, which are otherwise only compiled for its unit tests.
const SIMULATED: &str = "#[cfg(test)]\nmod simulated;\n";

fn main() {
    planting::run(&[SERVER, PATCHES], build);
}

fn build(out: &Path) -> Result<(), String> {
    let (mut names, mut bugs) = (Vec::new(), Bugs::new());
    for (number, path) in (1..).zip(entries(Path::new(PATCHES))?) {
        let said = |why: String| format!("{}: {why}", path.display());
        let patch = Patch::parse(&read(&path)?, BUG_LINES_MAX).map_err(said)?;
        patch.header("mistake").map_err(said)?;
        let file = Path::new(SERVER).join(&patch.file);
        let text = patch.apply(&read(&file)?).map_err(said)?;
        let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        names.push(name.clone());
        bugs.entry(file).or_default().push(Planted { name, number, text });
    }
    write(&out.join("bugs.rs"), &format!("const BUGS: &[&str] = &{names:?};\n"))?;
    copy(Path::new(SERVER), &out.join("src"), &bugs, &|text, _| text)?;
    // A file that is included must not begin with the documentation and the lints of a crate.
    let root = out.join("src/lib.rs");
    let text = read(&root)?;
    let items = text.find("\npub mod ").ok_or("there is no module in lib.rs")?;
    write(&root, &text[items..])?;
    // The bugs are also tested in the simulator.
    let store = out.join("src/store.rs");
    let text = read(&store)?;
    if !text.contains(SIMULATED) {
        return Err("there is no simulation in store.rs".into());
    }
    let public = "#[expect(dead_code, unused_imports, reason = \"tests use the rest\")]\n\
                  pub(crate) mod simulated;\n";
    write(&store, &text.replace(SIMULATED, public))
}
