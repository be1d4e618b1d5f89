//! The tour's assets that need a Rust compiler: the figures' descriptions and the WebAssembly.
//!
//! Compilers produce different bytes from one version to the next, so these can't be checked by
//! generating them again. Instead, `stamps.json` records a hash of what each was made from.

use std::collections::BTreeMap;
use std::fs;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use super::assets::{data_script, data_value};
use super::{read, wasm, write};
use crate::dist::output;
use crate::tree::{Tree, stamp};

const PIECES: &str = "assets/pieces.js";
const RULES: &str = "assets/rules.js";
const NODES: &str = "assets/nodes.js";
const SCALING: &str = "assets/scaling.js";
const STAMPS: &str = "assets/stamps.json";
pub(super) const FILES: [&str; 5] = [PIECES, RULES, NODES, SCALING, STAMPS];
/// The part of the nodes' module that runs readers' rules. It has a stamp, but no file of its own.
const EVALUATOR: &str = "evaluator";

/// The Cargo workspace that tools/site generates.
const NODES_WORKSPACE: &str = "target/modules";
/// The digests stand in for the simulator's sources, because they only change with its behaviour.
const SIMULATOR: &str = "crates/simulator/sim/tests/golden_digests.txt";
const NODE_SOURCES: [&str; 11] = [
    SIMULATOR,
    "crates/simulator/algorithms/src/",
    "crates/topics/bitcoin/src/",
    "crates/topics/computing/src/",
    "crates/topics/network/src/",
    "crates/topics/replicas/src/",
    "crates/topics/systems/src/",
    "crates/simulator/runner/src/stage",
    "crates/viewer/engine/buffer.rs",
    "crates/viewer/engine/lib.rs",
    "tools/site/",
];
const EVALUATOR_SOURCES: [&str; 3] =
    ["crates/teaching/rules/src/", "crates/viewer/engine/rules.rs", "tools/site/src/bridge.rs"];
const SCALING_SOURCES: [&str; 4] = [
    SIMULATOR,
    "crates/teaching/scaling/src/",
    "crates/viewer/engine/buffer.rs",
    "crates/viewer/engine/scaling.rs",
];

/// The assets whose sources have changed since they were last updated.
pub(super) fn outdated(tree: &Tree) -> Result<Vec<&'static str>> {
    let recorded = recorded_stamps(tree);
    let mut outdated = Vec::new();
    for name in [PIECES, RULES, NODES, SCALING] {
        if read(tree, name).is_none() || recorded.get(name) != Some(&source_stamp(tree, name)?) {
            outdated.push(name);
        }
    }
    Ok(outdated)
}

/// Rebuilds the outdated assets, or all of them if `is_forced`.
pub(super) fn update(tree: &Tree, is_forced: bool) -> Result<()> {
    let needs = |name| Ok::<_, anyhow::Error>(is_forced || outdated(tree)?.contains(&name));
    if needs(PIECES)? || needs(RULES)? || needs(NODES)? {
        write(tree, PIECES, &data_script("pieces", &describe_pieces(tree)?))?;
        record_stamp(tree, PIECES)?;

        let rules = serde_json::from_str(&tree.text(&format!("{NODES_WORKSPACE}/rules.json"))?)?;
        write(tree, RULES, &data_script("rules", &rules))?;
        record_stamp(tree, RULES)?;
    }
    if needs(NODES)? {
        println!("tour: compiling the figures' nodes");
        let module = wasm::build(tree, NODES_WORKSPACE, "nodes")?;
        let script = data_script("nodes", &json!(module));
        // No sample of runs could show that every answer is still treated in the same way.
        let evaluator = source_stamp(tree, EVALUATOR)?;
        let has_new_evaluator = recorded_stamps(tree).get(EVALUATOR) != Some(&evaluator);
        if is_forced || has_new_evaluator || behaves_differently(tree, &script)? {
            write(tree, NODES, &script)?;
        }
        record_stamp(tree, NODES)?;
        record_stamp(tree, EVALUATOR)?;
    }
    if needs(SCALING)? {
        println!("tour: compiling the scaling game");
        write(tree, SCALING, &data_script("scaling", &json!(wasm::build_scaling(tree)?)))?;
        record_stamp(tree, SCALING)?;
    }
    Ok(())
}

/// Runs tools/site, which also writes the workspace of the nodes.
fn describe_pieces(tree: &Tree) -> Result<Value> {
    let mut build = tree.cargo(&["build", "--quiet", "--workspace", "--example=splitbrain-site"]);
    ensure!(build.status().context("start cargo")?.success(), "tools/site does not build");
    let json = output(tree.built("examples/splitbrain-site").arg(NODES_WORKSPACE))?;
    Ok(serde_json::from_str(&json)?)
}

/// Whether a new module plays any figure differently. If not, the repository is spared a new copy.
fn behaves_differently(tree: &Tree, script: &str) -> Result<bool> {
    let candidate = format!("{NODES_WORKSPACE}/nodes.js");
    let committed = format!("{}/{NODES}", super::DIRECTORY);
    if read(tree, NODES).is_none_or(|old| old == script) {
        return Ok(true);
    }
    fs::write(tree.root.join(&candidate), script)?;
    let runs = |module: &str| {
        output(&mut tree.program("node", &["crates/viewer/tests/web/tour-runs.js", module]))
    };
    // The old module fails if it lacks a node or a bug.
    Ok(runs(&committed).ok() != Some(runs(&candidate)?))
}

fn source_stamp(tree: &Tree, asset: &str) -> Result<String> {
    let starts_with_any =
        |file: &str, prefixes: &[&str]| prefixes.iter().any(|prefix| file.starts_with(prefix));
    let exercises = exercise_sources(tree)?;
    let is_node = |file: &str| {
        let is_in_exercise = exercises.iter().any(|prefix| file.starts_with(prefix));
        let is_in_nodes = file.starts_with("nodes/") && !file.contains("/recipes/");
        let is_source = is_in_exercise || is_in_nodes || starts_with_any(file, &NODE_SOURCES);
        is_source && !file.ends_with(".md")
    };
    let is_script = |file: &str| {
        starts_with_any(file, &["guide/src/figures/", "demos/scenarios/"]) && file.ends_with(".txt")
    };
    let is_source = |file: &&String| match asset {
        PIECES => is_node(file) || is_script(file) || *file == "crates/viewer/src/pieces.rs",
        RULES => is_node(file) || is_script(file) || file.starts_with("guide/rules/"),
        NODES => is_node(file) || starts_with_any(file, &EVALUATOR_SOURCES),
        EVALUATOR => starts_with_any(file, &EVALUATOR_SOURCES),
        _ => starts_with_any(file, &SCALING_SOURCES),
    };
    let mut sources = String::new();
    for file in tree.files.iter().filter(is_source) {
        sources += file;
        sources += &tree.text(file)?;
    }
    if asset == NODES {
        sources += &required_nodes(tree);
    }
    if [NODES, EVALUATOR].contains(&asset) {
        sources += &required_blanks(tree);
    }
    Ok(stamp(&sources))
}

/// The solutions and the planted bugs of the exercises that are also built-in nodes.
fn exercise_sources(tree: &Tree) -> Result<Vec<String>> {
    let mut prefixes = Vec::new();
    for file in tree.ending("/node.toml").filter(|file| file.starts_with("nodes/")) {
        let settings: toml::Table = tree.text(file)?.parse()?;
        if let Some(exercise) = settings.get("exercise").and_then(toml::Value::as_str) {
            prefixes.push(format!("course/{exercise}/solution.rs"));
            prefixes.push(format!("course/{exercise}/bugs/"));
        }
    }
    Ok(prefixes)
}

/// The nodes and bugs that the figures need, and which of them run in the explorer.
fn required_nodes(tree: &Tree) -> String {
    let pieces = read(tree, PIECES).as_deref().and_then(data_value).unwrap_or_default();
    let mut required = BTreeMap::new();
    for piece in pieces.as_object().into_iter().flat_map(|pieces| pieces.values()) {
        let is_explored = piece["source"].get("scenario").is_some();
        for node in piece["modules"].as_object().into_iter().flat_map(|nodes| nodes.keys()) {
            *required.entry(node).or_insert(false) |= is_explored;
        }
    }
    json!(required).to_string()
}

/// What the module needs to know about each rule.
fn required_blanks(tree: &Tree) -> String {
    let rules = read(tree, RULES).as_deref().and_then(data_value).unwrap_or_default();

    let mut blanks = Vec::new();
    for rule in rules.as_object().into_iter().flat_map(|rules| rules.values()) {
        let inputs = rule["inputs"].as_array().into_iter().flatten();
        let typed_inputs = Vec::from_iter(inputs.map(|input| [&input[0], &input[1]]));
        blanks.push(json!([
            rule["name"],
            rule["node"],
            rule["blank"],
            rule["gives"],
            typed_inputs
        ]));
    }
    json!(blanks).to_string()
}

fn recorded_stamps(tree: &Tree) -> BTreeMap<String, String> {
    read(tree, STAMPS).and_then(|json| serde_json::from_str(&json).ok()).unwrap_or_default()
}

fn record_stamp(tree: &Tree, asset: &str) -> Result<()> {
    let mut stamps = recorded_stamps(tree);
    stamps.insert(asset.into(), source_stamp(tree, asset)?);
    write(tree, STAMPS, &(serde_json::to_string_pretty(&stamps)? + "\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_outdates_only_the_assets_that_are_made_from_it() {
        let tree = Tree::find().unwrap();
        let check = |removed: &str, expected: &[&str]| {
            let files = tree.files.iter().filter(|file| *file != removed).cloned().collect();
            let changed = Tree { root: tree.root.clone(), files };
            assert_ne!(changed.files.len(), tree.files.len(), "there is no {removed}");
            let differs = |name: &&str| {
                source_stamp(&tree, name).unwrap() != source_stamp(&changed, name).unwrap()
            };
            let outdated: Vec<&str> =
                [PIECES, RULES, NODES, SCALING].into_iter().filter(differs).collect();
            assert_eq!(outdated, expected, "{removed}");
        };
        check("guide/src/raft.md", &[]);
        check("guide/src/figures/raft-game.txt", &[PIECES, RULES]);
        check("crates/simulator/algorithms/src/unique_ids.rs", &[PIECES, RULES, NODES]);
        check("course/overload/solution.rs", &[PIECES, RULES, NODES]);
        check("course/overload/README.md", &[]);
        check("nodes/raft-basic/raft_basic.rs", &[PIECES, RULES, NODES]);
        check("nodes/raft-basic/variants/switchable-rules.patch", &[PIECES, RULES, NODES]);
        check("guide/rules/raft-one-vote.toml", &[RULES]);
        check("crates/teaching/rules/src/lib.rs", &[NODES]);
        check("crates/teaching/scaling/src/lib.rs", &[SCALING]);
    }
}
