//! Copies the judges to `OUT_DIR`, with all bugs of `planted/`.
//!
//! The judges are in two packages. In the copy, `splitbrain-checkers` is a module of
//! `splitbrain-histories`, so one compilation has the bugs of both.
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

use std::fmt::Write as _;
use std::path::Path;

use patch::{BUG_LINES_MAX, Patch};
use plant::Planted;
use planting::{Bugs, copy, entries, read, write};

const JUDGES: &str = "../../checkers/src";
const CHECK: &str = "../src";
/// The patches: `planted/<judge>/<bug>.patch`. Each names a file in one of the folders above.
const PATCHES: &str = "planted";
/// What the judges are compared with is computed without bugs.
const WITHOUT_BUGS: &str = "without-bugs.patch";

fn main() {
    planting::run(&[JUDGES, CHECK, PATCHES, WITHOUT_BUGS], build);
}

fn build(out: &Path) -> Result<(), String> {
    let mut list = String::from("const BUGS: &[Bug] = &[\n");
    let mut bugs = Bugs::new();
    let judges = entries(Path::new(PATCHES))?;
    let patches = judges.iter().map(|judge| entries(judge)).collect::<Result<Vec<_>, _>>()?;
    for (number, path) in (1..).zip(patches.iter().flatten()) {
        let said = |why: String| format!("{}: {why}", path.display());
        let patch = Patch::parse(&read(path)?, BUG_LINES_MAX).map_err(said)?;
        let files = [JUDGES, CHECK].map(|source| Path::new(source).join(&patch.file));
        let file = files.into_iter().find(|file| file.exists());
        let file = file.ok_or_else(|| said(format!("there is no {}", patch.file)))?;
        let text = patch.apply(&read(&file)?).map_err(said)?;
        patch.header("mistake").map_err(said)?;
        let test = patch.header("test").map_err(said)?;
        let name = path.strip_prefix(PATCHES).unwrap_or(path).with_extension("");
        let name = name.to_string_lossy().replace('\\', "/");
        _ = writeln!(list, "Bug {{ name: {name:?}, test: {test:?} }},");
        bugs.entry(file).or_default().push(Planted { name, number, text });
    }
    write(&out.join("bugs.rs"), &(list + "];\n"))?;
    copy_judges(&out.join("src"), &bugs)
}

/// Copies both packages, with all bugs.
fn copy_judges(to: &Path, bugs: &Bugs) -> Result<(), String> {
    copy(Path::new(CHECK), to, bugs, &relocate("splitbrain_checkers::"))?;
    let module = to.join("splitbrain_checkers");
    copy(Path::new(JUDGES), &module, bugs, &relocate("crate::"))?;
    let judges = read(&module.join("lib.rs"))?;
    write(&module.with_extension("rs"), &(judges + "\nuse crate::planted;\n"))?;
    let patch = Patch::parse(&read(Path::new(WITHOUT_BUGS))?, usize::MAX)?;
    let file = to.join(&patch.file);
    write(&file, &patch.apply(&read(&file)?)?)?;
    // A file that is included must not begin with the documentation of a crate.
    let root = to.join("lib.rs");
    let text = read(&root)?;
    let items = text.split_once("\n\n").map_or("", |(_, items)| items);
    write(&root, &format!("{items}\npub mod splitbrain_checkers;\n"))
}

/// Redirects the paths that start with `prefix` to the copied module, and includes files in other
/// directories from their original location.
fn relocate(prefix: &str) -> impl Fn(String, &Path) -> String {
    move |text, origin| {
        let outside = format!("include_str!(\"{}/../", origin.display());
        text.replace("include_str!(\"../", &outside).replace(prefix, "crate::splitbrain_checkers::")
    }
}
