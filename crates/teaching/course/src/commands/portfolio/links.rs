//! Makes every link in the portfolio work in a clone.
//!
//! Git ignores the evidence that splitbrain collects, because it is large and each run replaces it.
//! The files that a learner's notes link to are therefore copied into `portfolio/`. Any other link
//! that would be dead in a clone becomes plain text, and the learner is told why. Nothing else is
//! copied, so a link cannot publish a file that the learner keeps out of Git.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use pulldown_cmark::{Event, LinkType, Tag};
use splitbrain_search::runs::RUNS;
use splitbrain_term::text::shown;
use walkdir::WalkDir;

use super::repository::IgnoreRules;
use super::{PAGE, design_notes, markdown};
use crate::commands::grading::foreign;
use crate::commands::lab::{backups, paths};

/// Where the copies go that no link leads to any more.
const UNUSED: &str = ".splitbrain/unused";
/// Each report replaces this directory.
const COPIES: &str = "portfolio/evidence";
const COPIES_BYTES_MAX: u64 = 16 << 20;

pub(super) struct Published {
    pub(super) markdown: String,
    /// One line for each link that became plain text.
    pub(super) warnings: Vec<String>,
}

/// The evidence to publish. It is read before any earlier copy is deleted.
#[derive(Default)]
struct Copies {
    /// The contents of each copy, by its path in the lab.
    files: BTreeMap<String, Vec<u8>>,
}

/// Copies the evidence that `text` links to, and returns the text with only working links.
pub(super) fn publish(root: &Path, text: &str) -> Result<Published> {
    let mut copies = Copies::default();
    let mut problems = BTreeMap::new();
    let mut moved = BTreeMap::new();
    for address in local_addresses(text) {
        match relocate(root, &address, &mut copies) {
            Ok(new_address) => _ = moved.insert(address, new_address),
            Err(why) => _ = problems.insert(address, why),
        }
    }
    copies.write(root)?;
    let text = design_notes::with_addresses(text, 0..text.len(), &|address| {
        moved.get(address).map_or(address, String::as_str).to_owned()
    });

    let anchors = markdown::anchors(&text);
    let rules = IgnoreRules::of(root)?;
    let mut working = BTreeSet::new();
    for address in local_addresses(&text) {
        if problems.contains_key(&address) {
            continue;
        }
        match check(root, &address, &anchors, &rules) {
            Ok(()) => _ = working.insert(address),
            Err(why) => _ = problems.insert(address, why),
        }
    }
    let markdown = markdown::without_links(text + "\n\n", &|address| {
        is_local(address) && !working.contains(address)
    });
    let warnings = problems.iter().map(|(address, why)| {
        shown(&format!("the link to {address} became plain text: {why:#}"), 300)
    });
    Ok(Published { markdown, warnings: warnings.collect() })
}

fn local_addresses(text: &str) -> BTreeSet<String> {
    let addresses = markdown::parser(text).filter_map(|event| match event {
        Event::Start(Tag::Link { link_type: LinkType::Email, .. }) => None,
        Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => Some(dest_url),
        _ => None,
    });
    addresses.filter(|address| is_local(address)).map(String::from).collect()
}

pub(super) fn is_local(address: &str) -> bool {
    !address.contains(':') && !address.starts_with("//")
}

/// Returns the address to publish. If it leads to evidence, that is added to `copies`.
fn relocate(root: &Path, address: &str, copies: &mut Copies) -> Result<String> {
    let (path, suffix) = address.split_at(address.find(['?', '#']).unwrap_or(address.len()));
    if path.is_empty() {
        return Ok(address.to_owned());
    }
    let path = design_notes::resolved("", path);
    let file = file_in_lab(&path)?;
    if !is_evidence(&file) {
        return Ok(path + suffix);
    }
    let copy = copy_of(&file);
    // A clone has only the copy that an earlier report made.
    let is_clone = !root.join(&file).exists() && root.join(&copy).exists();
    copies.add(root, if is_clone { &copy } else { &file }, &copy)?;
    Ok(copy_of(&path) + suffix)
}

/// Decodes an address, unless it leaves the lab.
pub(super) fn file_in_lab(address: &str) -> Result<String> {
    let file = markdown::file_at(address).context("it is not a valid path")?;
    let is_inside = file.split('/').all(|part| !matches!(part, "" | "." | ".."));
    ensure!(is_inside, "it is not a path inside the repository");
    Ok(file)
}

fn is_evidence(file: &str) -> bool {
    let parts: Vec<&str> = file.split('/').collect();
    matches!(parts[..], ["shifts" | "shop", _, "evidence", ..]) || Path::new(file).starts_with(RUNS)
}

/// Some web hosts don't serve hidden directories, so the path loses its leading dot.
fn copy_of(path: &str) -> String {
    let path = path.trim_start_matches('.').replacen("/evidence", "", 1);
    format!("{COPIES}/{path}")
}

/// Explains why a clone would lack the target of a link.
fn check(root: &Path, address: &str, anchors: &[String], rules: &IgnoreRules<'_>) -> Result<()> {
    if let Some(anchor) = address.strip_prefix('#') {
        let anchor = markdown::file_at(anchor).unwrap_or_default();
        ensure!(anchors.contains(&anchor), "the portfolio has no such heading");
        return Ok(());
    }
    let file = file_in_lab(address)?;
    // The page is written last, because it contains this text.
    if file != PAGE {
        files_at(root, &file)?;
    }
    ensure!(!rules.ignores(&file), "Git ignores it");
    Ok(())
}

/// Lists a file, or all files below a directory. It never follows a symlink.
fn files_at(root: &Path, path: &str) -> Result<Vec<String>> {
    let is_symlink = |ancestor: &Path| ancestor != "" && root.join(ancestor).is_symlink();
    ensure!(!Path::new(path).ancestors().any(is_symlink), "symlinks are not followed");

    let target = root.join(path);
    ensure!(target.is_file() || target.is_dir(), "there is no such file");

    let mut files = Vec::new();
    for entry in WalkDir::new(&target).sort_by_file_name().into_iter().flatten() {
        if entry.file_type().is_file() {
            let below = entry.path().strip_prefix(&target)?.iter();
            files.push(
                below.fold(path.to_owned(), |file, name| format!("{file}/{}", name.display())),
            );
        }
    }

    ensure!(!files.is_empty(), "the directory has no files");
    Ok(files)
}

impl Copies {
    /// Adds a file or a whole directory, or nothing if it doesn't fit.
    fn add(&mut self, root: &Path, source: &str, copy: &str) -> Result<()> {
        let mut total_bytes: u64 = self.files.values().map(|bytes| bytes.len() as u64).sum();
        let mut added = Vec::new();
        for file in files_at(root, source)? {
            let name = file.replacen(source, copy, 1);
            if self.files.contains_key(&name) {
                continue;
            }
            let path = foreign::file(root, file.as_ref())?;
            total_bytes += path.metadata()?.len();
            ensure!(
                total_bytes <= COPIES_BYTES_MAX,
                "a portfolio can have up to {} MB of evidence",
                COPIES_BYTES_MAX >> 20
            );
            added.push((name, fs::read(path)?));
        }
        self.files.extend(added);
        Ok(())
    }

    fn write(&self, root: &Path) -> Result<()> {
        // One of these may be the learner's own file, or the last copy of a run.
        let mut unused = files_at(root, COPIES).unwrap_or_default();
        unused.retain(|file| !self.files.contains_key(file));
        if !unused.is_empty() {
            backups::move_all(root, &root.join(UNUSED), &unused)?;
        }

        match fs::remove_dir_all(root.join(COPIES)) {
            Err(why) if why.kind() == ErrorKind::NotFound => {}
            removed => removed.with_context(|| format!("failed to replace {COPIES}"))?,
        }
        self.files.iter().try_for_each(|(name, bytes)| paths::write(&root.join(name), bytes))
    }
}
