//! `cargo xtask tour`: generates `tour/`, the guide as pages that play from disk.
//!
//! The files are committed, so that they work straight after a clone. `splitbrain view` and the
//! static site serve the same files. Each one is only rewritten when its content changes.
//!
//! `pages.rs` lists the pages, `lesson.rs` lays out one of them, `assets.rs` bundles the scripts
//! and styles, and `compiled.rs` maintains the files that need a Rust compiler.

mod assets;
mod cases;
mod compiled;
mod contents;
pub(crate) mod frame;
pub(crate) mod highlight;
mod lesson;
pub(crate) mod links;
pub(crate) mod markdown;
mod migration;
mod pages;
pub(crate) mod search;
mod wasm;

use std::collections::BTreeMap;
use std::fs;

use anyhow::{Context, Result, ensure};

use crate::dist::output;
use crate::tree::Tree;
use crate::web;
pub(crate) use assets::data_script;
pub(crate) use pages::search_index;

pub(crate) const DIRECTORY: &str = "tour";
/// The files in `tour/` that aren't generated from the guide.
const KEPT: [&str; 2] = ["README.md", "game.png"];
/// Everyone who clones the repository downloads the whole tour.
const BYTES_MAX: u64 = 25_000_000;

/// The text of each file, by its path in the tour or the site.
pub(crate) type Files = BTreeMap<String, String>;

/// Generates or tests the tour. Returns whether that succeeded.
pub(crate) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    let has = |name: &str| options.iter().any(|option| option == name);
    if has("--picture") {
        output(&mut tree.program("node", &["crates/viewer/tests/web/tour-picture.js"]))?;
        return Ok(true);
    }
    if has("--check") || has("--play") {
        let is_current = !has("--check") || check(tree)?;
        return Ok(is_current && (!has("--play") || web::test_tour(tree)?));
    }
    if !has("--quick") {
        compiled::update(tree, has("--rebuild"))?;
    }
    let files = generate(tree)?;
    for (name, text) in &files {
        write(tree, name, text)?;
    }
    for name in obsolete_files(tree, &files) {
        fs::remove_file(tree.root.join(DIRECTORY).join(name))?;
        println!("tour: removed {name}");
    }
    check_size(tree)?;
    check_links(&files)
}

/// The files that need no compiler.
fn generate(tree: &Tree) -> Result<Files> {
    web::install(tree)?;
    let mut files = pages::all(tree)?;
    files.extend(assets::all(tree)?);
    Ok(files)
}

/// Checks that every file is up to date. This compiles nothing.
fn check(tree: &Tree) -> Result<bool> {
    let files = generate(tree)?;
    let changed = files.iter().filter(|(name, text)| read(tree, name).as_ref() != Some(text));
    let mut outdated: Vec<&str> = changed.map(|(name, _)| name.as_str()).collect();
    outdated.extend(compiled::outdated(tree)?);
    outdated.extend(obsolete_files(tree, &files));
    for name in &outdated {
        println!("tour: {name} is out of date");
    }
    check_size(tree)?;
    Ok(check_links(&files)? && outdated.is_empty())
}

fn check_links(files: &Files) -> Result<bool> {
    let dead = links::dead(files)?;
    for link in &dead {
        println!("tour: this link leads nowhere: {link}");
    }
    Ok(dead.is_empty())
}

fn check_size(tree: &Tree) -> Result<()> {
    let directory = tree.root.join(DIRECTORY);
    let mut bytes = 0;
    for name in crate::tree::walked(&directory)? {
        bytes += fs::metadata(directory.join(name))?.len();
    }
    ensure!(bytes <= BYTES_MAX, "the tour has {bytes} bytes; the limit is {BYTES_MAX}");
    Ok(())
}

fn obsolete_files<'a>(tree: &'a Tree, files: &Files) -> Vec<&'a str> {
    let present = tree.files.iter().filter_map(|file| file.strip_prefix("tour/"));
    let is_expected = |name: &&str| {
        files.contains_key(*name) || KEPT.contains(name) || compiled::FILES.contains(name)
    };
    present.filter(|name| !is_expected(name)).collect()
}

fn read(tree: &Tree, name: &str) -> Option<String> {
    tree.text(&format!("{DIRECTORY}/{name}")).ok()
}

fn write(tree: &Tree, name: &str, text: &str) -> Result<()> {
    if read(tree, name).as_deref() == Some(text) {
        return Ok(());
    }
    let path = tree.root.join(DIRECTORY).join(name);
    fs::create_dir_all(path.parent().context("a file is in a directory")?)?;
    fs::write(&path, text).with_context(|| format!("write {}", path.display()))?;
    println!("tour: wrote {name} ({} kB)", text.len().div_ceil(1000));
    Ok(())
}
