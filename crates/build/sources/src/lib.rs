//! Embeds splitbrain's source code in the executable.
//!
//! splitbrain compiles built-in nodes and the libraries for a learner's node on demand. By then,
//! both the original checkout and Cargo's copy may have been deleted, so it extracts the embedded
//! sources into its build directory. Third-party dependencies still come from a registry or from
//! Cargo's cache.

pub mod tour;

use std::path::Path;
use std::{fs, io};

// FILES contains the path of each file in the workspace, and its text. FINGERPRINT is the hash of
// all of them but the manual, and LINKED the hash of the packages with which nodes are linked.
// LIBRARY has the directories of `Part::Library`.
include!(concat!(env!("OUT_DIR"), "/files.rs"));

/// The packages to write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Part {
    /// The packages that a learner's node needs.
    Library,
    /// All packages of the program, with all built-in nodes.
    Program,
}

/// The packages that are never written, though the workspace has profiles for them.
const MISSING: [&str; 3] = ["splitbrain-benches", "splitbrain-serve-units", "splitbrain-trials"];

/// Writes a workspace with the packages of this part into a folder. Existing files are overwritten.
///
/// # Errors
/// When a file cannot be written.
pub fn write(part: Part, folder: &Path) -> io::Result<()> {
    for (name, text) in FILES.iter().filter(|(name, _)| belongs(part, name)) {
        let file = folder.join(name);
        if let Some(parent) = file.parent() {
            fs::create_dir_all(parent)?;
        }
        if *name == "Cargo.toml" {
            fs::write(file, workspace(text, part))?;
        } else {
            fs::write(file, text)?;
        }
    }
    Ok(())
}

/// The text of `Cargo.lock`, with the versions from which this program was built.
pub fn lock() -> &'static str {
    text("Cargo.lock").unwrap_or_default()
}

/// The text of the file with this path in the workspace. The program takes the guide, the manual
/// and the scripts of its pages from here, so that it contains them only once.
pub fn text(path: &str) -> Option<&'static str> {
    FILES.iter().find(|(name, _)| *name == path).map(|(_, text)| *text)
}

/// The path and the text of every file.
pub fn files() -> impl Iterator<Item = (&'static str, &'static str)> {
    FILES.iter().copied()
}

/// The directory of a package in the workspace: `crates/base/core` for `splitbrain-core`.
///
/// # Panics
/// If splitbrain has no such package.
pub fn directory(package: &str) -> &'static str {
    let name = package.trim_start_matches("splitbrain-");
    let found = packages().find(|directory| Path::new(directory).ends_with(name));
    found.unwrap_or_else(|| panic!("splitbrain has no package {package}"))
}

/// A hash of the packages with which nodes are linked. It does not change with a text or a node.
pub const fn library_fingerprint() -> u64 {
    LINKED
}

/// The name of this state of the sources. Two programs with the same name build the same. It does
/// not change with the manual.
pub fn fingerprint() -> String {
    format!("{FINGERPRINT:016x}")
}

fn belongs(part: Part, name: &str) -> bool {
    let is_in_library = LIBRARY.iter().any(|folder| Path::new(name).starts_with(folder));
    part == Part::Program || name == "Cargo.toml" || is_in_library
}

/// Returns the manifest of the workspace with only the packages that are written.
fn workspace(manifest: &str, part: Part) -> String {
    let mut text = String::new();
    let mut is_list = false;
    for line in manifest.lines() {
        // Cargo warns if there is a profile for a missing package.
        let is_tool = MISSING.iter().any(|name| line.starts_with(&format!("{name}.")));
        let is_begun = ["members = [", "default-members = [", "exclude = ["]
            .iter()
            .any(|begin| line.starts_with(begin));
        if line.starts_with("members = [") {
            let members = packages().filter(|package| belongs(part, package));
            let members: String = members.map(|package| format!("    {package:?},\n")).collect();
            text += &format!("members = [\n{members}]\n");
        }
        is_list |= is_begun;
        if !is_list && !is_tool {
            text += line;
            text.push('\n');
        }
        is_list &= !line.ends_with(']');
    }
    text
}

/// The folders of all packages. The shop is a workspace of its own.
fn packages() -> impl Iterator<Item = &'static str> {
    let all = FILES.iter().filter_map(|(name, _)| name.strip_suffix("/Cargo.toml"));
    all.filter(|folder| folder.starts_with("crates/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_workspace_has_the_packages_that_are_written() {
        let manifest = FILES.iter().find(|(name, _)| *name == "Cargo.toml").unwrap().1;
        let library = workspace(manifest, Part::Library);
        assert!(library.contains("\"crates/base/core\",\n"), "{library}");
        assert!(!library.contains("\"crates/cli\",\n"), "{library}");
        assert!(!library.contains("default-members"), "{library}");
        assert!(library.contains("[workspace.dependencies]"), "{library}");
        let program = workspace(manifest, Part::Program);
        assert!(program.contains("\"crates/cli\",\n"), "{program}");
        assert!(!program.contains("\"xtask\"") && !program.contains("demos/"), "{program}");
        let profiles = program.split_once("[profile.").unwrap().1.lines();
        let names = profiles.filter_map(|line| line.split(['.', ' ']).next());
        for name in names.filter(|name| name.starts_with("splitbrain-")) {
            let is_it = |(file, text): &(&str, &str)| {
                file.ends_with("/Cargo.toml") && text.contains(&format!("name = {name:?}"))
            };
            assert!(FILES.iter().any(is_it), "cargo would warn about the profile for {name}");
        }
    }
}
