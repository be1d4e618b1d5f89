//! Generates the sources of the guide's WebAssembly module, which contains every figure's node.
//!
//! Each node is a package of its own, with its planted bugs behind a switch. The `engine` package
//! compiles the simulator once per workload, and the `nodes` package links them all together.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::path::Path;

use anyhow::{Context, Result};
use splitbrain_builder::{Node, Sources, topics};
use splitbrain_viewer::pieces::Piece;

use crate::rules::Rule;
use crate::write as write_file;

/// The packages of the repository that the module uses.
const OURS: [&str; 3] = ["splitbrain-checkers", "splitbrain-core", "splitbrain-runner"];

const ENGINE_MODULES: [(&str, &str); 2] = [
    ("buffer.rs", include_str!("../../../crates/viewer/engine/buffer.rs")),
    ("rules.rs", include_str!("../../../crates/viewer/engine/rules.rs")),
];

/// A small module matters more than a fast one, because a run takes milliseconds.
const WORKSPACE: &str = "
[workspace]

[profile.release]
opt-level = 'z'
codegen-units = 1
lto = 'off'
panic = 'abort'
strip = true
overflow-checks = true # a reader's rule can give a node any number

[profile.release.package.'*']
overflow-checks = false
";

/// The package of one node.
struct Package {
    name: String,
    /// The method of `ErasedNode` that creates its program.
    engine: &'static str,
    sources: Sources,
    /// The node and its planted bugs, each with the number of its switch.
    nodes: Vec<(Node, usize)>,
}

/// Writes a workspace that builds the module for these pieces and rules.
pub(crate) fn write(directory: &Path, pieces: &[Piece], rules: &[Rule]) -> Result<()> {
    let packages = packages(pieces, rules)?;
    let mut engines = BTreeSet::new();
    let mut root_manifest = manifest("nodes", "cdylib", &[])? + "engine.path = 'engine'\n";
    let mut families = String::new();
    for package in &packages {
        let name = &package.name;
        write_package(&directory.join(name), package)?;
        engines.insert((package.workload(), package.engine));
        writeln!(root_manifest, "{name}.path = '{name}'")?;
        writeln!(families, "        {name}::FAMILY,")?;
    }
    write_engine(&directory.join("engine"), &engines)?;

    let blanks: String = rules.iter().map(Rule::declaration).collect();
    let root = format!(
        "#[unsafe(no_mangle)]\nextern \"C\" fn play() -> bool {{\n    \
         engine::play(&[\n{families}    ], &[\n{blanks}    ])\n}}\n"
    );
    write_file(&directory.join("lib.rs"), &root)?;
    write_file(&directory.join("Cargo.toml"), &(root_manifest + WORKSPACE))
}

impl Package {
    /// The node without a planted bug, or else a bug that doesn't fit behind a switch.
    fn node(&self) -> &Node {
        let (node, _) = &self.nodes[0];
        node
    }

    fn workload(&self) -> String {
        self.node().workload.replace('-', "_")
    }
}

fn packages(pieces: &[Piece], rules: &[Rule]) -> Result<Vec<Package>> {
    let mut pieces_by_node: BTreeMap<&str, Vec<&Piece>> = BTreeMap::new();
    for piece in pieces.iter().chain(rules.iter().map(|rule| &rule.piece)) {
        pieces_by_node.entry(&piece.node).or_default().push(piece);
    }
    let mut packages = Vec::new();
    for (name, pieces) in pieces_by_node {
        // The explorer's program can simulate, too.
        let has_scenario = pieces.iter().any(|piece| piece.source.get("scenario").is_some());
        let engine = if has_scenario { "explored" } else { "simulated" };
        let offered = pieces.iter().flat_map(|piece| &piece.bugs);
        let bugs: BTreeSet<&str> = offered.map(|(bug, ..)| bug.as_str()).collect();
        let mut own = packages_of_node(name, &bugs, engine)?;

        for rule in rules.iter().filter(|rule| rule.piece.node == name) {
            // A variant that doesn't fit behind a switch has a package of its own.
            let is_its_variant = |package: &Package| {
                rule.piece.plant.as_ref().is_some_and(|variant| *variant == package.node().name)
            };
            let index = own.iter().position(is_its_variant).unwrap_or(0);
            rule.open_in(&mut own[index].sources)?;
        }
        packages.extend(own);
    }
    Ok(packages)
}

/// A bug that doesn't fit behind a switch gets a package of its own.
fn packages_of_node(
    name: &str,
    bugs: &BTreeSet<&str>,
    engine: &'static str,
) -> Result<Vec<Package>> {
    let find = |name: &str| splitbrain_builder::find(name)?.context(format!("no node {name}"));
    let package = |sources, node: Node| Package {
        name: format!("node_{}", node.name.replace(['/', '-'], "_")),
        engine,
        sources,
        nodes: vec![(node, 0)],
    };
    let node = find(name)?;
    let bugs = bugs.iter().map(|bug| find(bug)).collect::<Result<Vec<_>>>()?;
    let (sources, switches) = Sources::of(&node)?.switched(&Vec::from_iter(&bugs))?;
    let mut packages = vec![package(sources, node)];
    for bug in bugs {
        match switches.get(&bug.name) {
            Some(switch) => packages[0].nodes.push((bug, *switch)),
            None => packages.push(package(Sources::of(&bug)?, bug)),
        }
    }
    Ok(packages)
}

fn write_package(directory: &Path, package: &Package) -> Result<()> {
    let files = &package.sources.files;
    let root = package_root(package);
    files.iter().try_for_each(|(file, text)| write_file(&directory.join(file), text))?;
    write_file(&directory.join("lib.rs"), &root)?;
    let texts: Vec<&str> = files.values().map(|text| &**text).chain([&*root]).collect();
    let manifest = manifest(&package.name, "rlib", &texts)? + "engine.path = '../engine'\n";
    write_file(&directory.join("Cargo.toml"), &manifest)
}

fn write_engine(directory: &Path, engines: &BTreeSet<(String, &str)>) -> Result<()> {
    let root = engine(engines);
    write_file(&directory.join("lib.rs"), &root)?;
    for (name, text) in ENGINE_MODULES {
        write_file(&directory.join(name), text)?;
    }

    let evaluator = Path::new("crates/teaching/rules").canonicalize()?;
    let mut manifest = manifest("engine", "rlib", &[&root])?;
    writeln!(manifest, "splitbrain-rules.path = {evaluator:?}")?;
    write_file(&directory.join("Cargo.toml"), &manifest)
}

/// The manifest of a package with these source texts. A topic that none names is not compiled.
fn manifest(name: &str, kind: &str, texts: &[&str]) -> Result<String> {
    let mut text = format!(
        "[package]\nname = '{name}'\nedition = '2024'\n\n[lib]\npath = 'lib.rs'\n\
         crate-type = ['{kind}']\n\n[lints.rust]\nwarnings = 'allow'\n\n[dependencies]\n\
         litemap = '*'\nserde = '*'\nserde_json = '*'\n"
    );
    for package in OURS {
        let path = Path::new(&topics::folder(package)).canonicalize()?;
        writeln!(text, "{package}.path = {path:?}")?;
    }
    for package in topics::used(|topic| texts.iter().any(|text| text.contains(topic))) {
        let path = Path::new(&topics::folder(package)).canonicalize()?;
        writeln!(text, "{package}.path = {path:?}")?;
    }
    // The solutions of exercises use this one.
    let path = Path::new("crates/splitbrain").canonicalize()?;
    writeln!(text, "splitbrain = {{ path = {path:?}, default-features = false }}")?;
    Ok(text)
}

/// The `lib.rs` of a node's package.
fn package_root(package: &Package) -> String {
    let nodes = package.nodes.iter().map(|(node, switch)| (&node.name, node.settings(), switch));
    format!(
        "{}use engine as planted;\n\npub const FAMILY: engine::Family = engine::Family {{\n    \
         nodes: &{:?},\n    program: |name, settings| engine::{}_{}(&{}),\n}};\n",
        package.sources.declarations(),
        Vec::from_iter(nodes),
        package.workload(),
        package.engine,
        package.node().erased(),
    )
}

/// The `lib.rs` of the package `engine`, with a function for each workload and engine.
fn engine(wanted: &BTreeSet<(String, &str)>) -> String {
    let mut text = String::from(include_str!("../../../crates/viewer/engine/lib.rs"));
    for (workload, engine) in wanted {
        let capital = |word: &str| word[..1].to_uppercase() + &word[1..];
        let api: String = workload.split('_').map(capital).collect();
        let home = topics::of_workload(workload).unwrap_or("splitbrain_core::workload");
        let home = home.replace('-', "_");
        _ = write!(
            text,
            "\n#[inline(never)]\npub fn {workload}_{engine}(\n    \
             node: &ErasedNode<'_, {home}::{workload}::{api}>,\n\
             ) -> Result<Program> {{\n    node.{engine}()\n}}\n"
        );
    }
    text
}
