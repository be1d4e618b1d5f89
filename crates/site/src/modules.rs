//! The sources of the site's WebAssembly modules: one for each node, with its planted bugs behind a
//! switch.
//!
//! IDEA        The package `engine` compiles the simulator once for each workload, and the explorer
//!             for those with demos. The linker leaves in a module only what its node needs.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::path::Path;

use anyhow::{Context, Result};
use splitbrain_builder::{Node, Sources};
use splitbrain_viewer::pieces::Piece;

use crate::write as write_file;

/// The packages of the repository that the modules use.
const OURS: [&str; 3] = ["core", "judges", "runner"];

/// A module that is small matters more than one that is fast: a run takes milliseconds.
const WORKSPACE: &str = "
[profile.release]
opt-level = 'z'
codegen-units = 1
lto = 'off'
panic = 'abort'
strip = true
";

/// Writes the workspace. Returns the module of each node and bug of these pieces.
pub(crate) fn write(folder: &Path, pieces: &[Piece]) -> Result<BTreeMap<String, String>> {
    let find = |name: &str| splitbrain_builder::find(name)?.context(format!("no node {name}"));
    let (mut modules, mut engines) = (BTreeMap::new(), BTreeSet::new());
    for name in pieces.iter().map(|piece| &piece.node).collect::<BTreeSet<_>>() {
        let own = || pieces.iter().filter(|piece| piece.node == *name);
        let bugs: BTreeSet<&String> = own().flat_map(|it| &it.bugs).map(|(bug, _)| bug).collect();
        let bugs = bugs.into_iter().map(|bug| find(bug)).collect::<Result<Vec<_>>>()?;
        let has_demo = own().any(|piece| piece.source.get("scenario").is_some());
        let (node, engine) = (find(name)?, if has_demo { "explored" } else { "simulated" });
        engines.insert((node.workload.replace('-', "_"), engine));
        let (sources, switches) = Sources::of(&node)?.switched(&bugs.iter().collect::<Vec<_>>())?;
        let (shared, alone): (Vec<_>, _) =
            bugs.iter().partition(|it| switches.contains_key(&it.name));
        let shared = shared.into_iter().map(|bug| (bug, switches[&bug.name]));
        let mut units = vec![(sources, [(&node, 0)].into_iter().chain(shared).collect::<Vec<_>>())];
        for bug in alone {
            units.push((Sources::of(bug)?, vec![(bug, 0)]));
        }
        for (sources, nodes) in units {
            let module = nodes[0].0.name.replace(['/', '-'], "_");
            package(folder, &module, &sources, &root(&sources, &nodes, engine))?;
            modules.extend(nodes.iter().map(|(node, _)| (node.name.clone(), module.clone())));
        }
    }
    write_file(&folder.join("engine/lib.rs"), &engine(&engines))?;
    write_file(&folder.join("engine/Cargo.toml"), &manifest("engine", "rlib")?)?;
    let members: Vec<&String> = modules.values().collect::<BTreeSet<_>>().into_iter().collect();
    let workspace = format!("[workspace]\nresolver = '3'\nmembers = {members:?}\n{WORKSPACE}");
    write_file(&folder.join("Cargo.toml"), &workspace)?;
    Ok(modules)
}

fn package(folder: &Path, name: &str, sources: &Sources, root: &str) -> Result<()> {
    let folder = folder.join(name);
    sources.files.iter().try_for_each(|(file, text)| write_file(&folder.join(file), text))?;
    write_file(&folder.join("lib.rs"), root)?;
    let manifest = manifest(name, "cdylib")? + "engine.path = '../engine'\n";
    write_file(&folder.join("Cargo.toml"), &manifest)
}

fn manifest(name: &str, kind: &str) -> Result<String> {
    let mut text = format!(
        "[package]\nname = '{name}'\nedition = '2024'\n\n[lib]\npath = 'lib.rs'\n\
         crate-type = ['{kind}']\n\n[lints.rust]\nwarnings = 'allow'\n\n[dependencies]\n\
         litemap = '*'\nserde = '*'\nserde_json = '*'\n"
    );
    for package in OURS {
        let path = Path::new("crates").join(package).canonicalize()?;
        writeln!(text, "splitbrain-{package}.path = {path:?}")?;
    }
    Ok(text)
}

/// The `lib.rs` of a module with these nodes, each with the number of its switch.
fn root(sources: &Sources, nodes: &[(&Node, usize)], engine: &str) -> String {
    let listed = nodes.iter().map(|(node, switch)| (&node.name, node.settings(), switch));
    let (listed, node) = (listed.collect::<Vec<_>>(), nodes[0].0);
    format!(
        "{}use engine as planted;\n\n#[unsafe(no_mangle)]\nextern \"C\" fn play() -> bool {{\n    \
         engine::play(&{listed:?}, |name, settings| engine::{}_{engine}(&{}))\n}}\n",
        sources.declarations(),
        node.workload.replace('-', "_"),
        node.erased(),
    )
}

/// The `lib.rs` of the package `engine`, with a function for each workload and engine.
fn engine(wanted: &BTreeSet<(String, &str)>) -> String {
    let mut text = String::from(include_str!("../engine/lib.rs"));
    for (workload, engine) in wanted {
        let capital = |word: &str| word[..1].to_uppercase() + &word[1..];
        let api: String = workload.split('_').map(capital).collect();
        _ = write!(
            text,
            "\n#[inline(never)]\npub fn {workload}_{engine}(\n    \
             node: &ErasedNode<'_, splitbrain_core::workload::{workload}::{api}>,\n\
             ) -> Result<Program> {{\n    node.{engine}()\n}}\n"
        );
    }
    text
}
