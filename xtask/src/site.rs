//! `cargo xtask site`: writes the tour and the manual as static files for any web host.
//!
//! The guide's pages are the committed ones from `tour/`, so this compiles nothing. The site's
//! directory is replaced as a whole, and so it must be empty or an earlier site.

mod manual;
mod preview;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use crate::tour::frame::Frame;
use crate::tour::{self, Files, data_script, highlight, links};
use crate::tree::Tree;
use crate::web;

const DEFAULT_DIRECTORY: &str = "target/site";
/// The files by which a site is recognised, as this release or an earlier one has written it.
const MARKS: [&str; 2] = ["assets/findings.js", "stage/pieces.json"];
/// crates/viewer/web/site/host.js reads this tag.
const NO_HOST: &str = "<meta name=\"host\" content=\"\">";
const HOST: &str = "<meta name=\"host\" content=\"site\">";

/// Builds the site. Returns whether all is well.
pub(crate) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    let value = |name: &str| options.iter().find_map(|option| option.strip_prefix(name));
    let directory =
        value("--out=").map_or_else(|| tree.root.join(DEFAULT_DIRECTORY), PathBuf::from);
    let directory = std::path::absolute(directory)?;
    let url = preview::base_url(value("--url="))?;
    let is_empty = fs::read_dir(&directory).map_or(true, |mut files| files.next().is_none());
    let is_site = MARKS.iter().any(|mark| directory.join(mark).is_file());
    ensure!(is_empty || is_site, "{} has other files", directory.display());

    let mut files = files(tree)?;
    let dead = links::dead(&files)?;
    ensure!(dead.is_empty(), "these links lead nowhere:\n{}", dead.join("\n"));
    for (name, page) in files.iter_mut().filter(|(name, _)| name.ends_with(".html")) {
        *page = preview::with_tags(name, &page.replacen(NO_HOST, HOST, 1), url.as_deref());
    }
    replace(&directory, &files)?;
    preview::copy_image(tree, &directory)?;
    if options.iter().any(|option| option == "--check") {
        return web::test_site(tree, &directory);
    }
    println!(
        "Any web server can show it, such as: python3 -m http.server -d {}",
        directory.display()
    );
    Ok(true)
}

fn files(tree: &Tree) -> Result<Files> {
    web::install(tree)?;
    let frame = Frame::read(tree)?;
    let mut files = highlight::apply(tree, &manual::pages(tree, &frame)?)?;
    for path in &tree.files {
        let name = path.strip_prefix("tour/");
        if let Some(name) = name.filter(|name| name.ends_with(".html") || name.contains('/')) {
            files.insert(name.into(), tree.text(path)?);
        }
    }
    let index = [tour::search_index(tree)?, manual::search_index(tree)?].concat();
    files.insert("assets/search.js".into(), data_script("search", &index.into()));
    files.insert("assets/findings.js".into(), data_script("findings", &manual::findings(tree)?));
    Ok(files)
}

fn replace(directory: &Path, files: &Files) -> Result<()> {
    if directory.exists() {
        fs::remove_dir_all(directory).with_context(|| format!("clear {}", directory.display()))?;
    }
    for (name, text) in files {
        let file = directory.join(name);
        fs::create_dir_all(file.parent().context("a file is in a directory")?)?;
        fs::write(&file, text).with_context(|| format!("write {}", file.display()))?;
    }
    Ok(())
}
