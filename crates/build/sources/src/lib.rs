//! Embeds splitbrain's source code in the executable.
//!
//! splitbrain compiles built-in nodes and the libraries for a learner's node on demand. By then,
//! both the original checkout and Cargo's copy may have been deleted, so it extracts the embedded
//! sources into its build directory. Third-party dependencies still come from a registry or from
//! Cargo's cache.
//!
//! Each file is compressed on its own, and decompressed when its text is first asked for.

pub mod tour;

use std::ops::Range;
use std::path::Path;
use std::sync::OnceLock;
use std::{fs, io};

use miniz_oxide::inflate::decompress_to_vec;

// FILES contains the path of each file in the workspace, and its range in COMPRESSED. FINGERPRINT
// is the hash of all of them but the manual, and LINKED the hash of the packages with which nodes
// are linked. LIBRARY has the directories of `Part::Library`, and BY_PATH the indexes of FILES in
// the order of their paths.
include!(concat!(env!("OUT_DIR"), "/files.rs"));

// The optimizer would copy a `const` into every place that uses it.
static COMPRESSED: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/texts.bin"));

/// The texts that have been decompressed so far, in the order of `FILES`.
static TEXTS: [OnceLock<String>; FILES.len()] = [const { OnceLock::new() }; FILES.len()];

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
    for (index, name) in paths().enumerate().filter(|(_, name)| belongs(part, name)) {
        let (file, text) = (folder.join(name), text_at(index));
        if let Some(parent) = file.parent() {
            fs::create_dir_all(parent)?;
        }
        if name == "Cargo.toml" {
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
    indexes_with(path).next().filter(|index| FILES[*index].0 == path).map(text_at)
}

/// The path of every file.
pub fn paths() -> impl Iterator<Item = &'static str> {
    FILES.iter().map(|(path, _)| *path)
}

/// The files whose paths start with `prefix`: the rest of each path, and its text.
pub fn files_in(prefix: &str) -> impl Iterator<Item = (&'static str, &'static str)> + use<> {
    let mut indexes = Vec::from_iter(indexes_with(prefix));
    indexes.sort_unstable();

    let length = prefix.len();
    indexes.into_iter().map(move |index| (&FILES[index].0[length..], text_at(index)))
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

/// The files whose paths start with `prefix`. Every course command looks up hundreds.
fn indexes_with(prefix: &str) -> impl Iterator<Item = usize> {
    let first = BY_PATH.partition_point(|index| FILES[*index].0 < prefix);
    BY_PATH[first..].iter().copied().take_while(move |index| FILES[*index].0.starts_with(prefix))
}

fn text_at(index: usize) -> &'static str {
    TEXTS[index].get_or_init(|| {
        let (_, range) = &FILES[index];
        let bytes = decompress_to_vec(&COMPRESSED[range.clone()]).expect("build.rs compressed it");
        String::from_utf8(bytes).expect("build.rs read it as a string")
    })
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
    let all = paths().filter_map(|name| name.strip_suffix("/Cargo.toml"));
    all.filter(|folder| folder.starts_with("crates/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_has_its_original_text() {
        let original = include_str!("../Cargo.toml");
        let mut files = files_in("crates/build/sources/");

        assert_eq!(text("crates/build/sources/Cargo.toml"), Some(original));
        assert_eq!(files.next(), Some(("Cargo.toml", original)));
        assert_eq!(text("crates/build/sources/missing.rs"), None);
    }

    #[test]
    fn files_are_found_by_their_path_and_their_prefix() {
        assert!(paths().all(|path| indexes_with(path).any(|index| FILES[index].0 == path)));
        assert_eq!([text(""), text("nodes/raft"), text("~")], [None; 3]);

        // The sibling `raft-basic` starts in the same way.
        let expected = paths().filter_map(|path| path.strip_prefix("nodes/raft/"));
        assert!(files_in("nodes/raft/").map(|(path, _)| path).eq(expected));
    }

    #[test]
    fn the_workspace_has_the_packages_that_are_written() {
        let manifest = text("Cargo.toml").unwrap();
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
            let is_it = |(file, text): (&str, &str)| {
                file.ends_with("/Cargo.toml") && text.contains(&format!("name = {name:?}"))
            };
            assert!(
                files_in("crates/").any(is_it),
                "cargo would warn about the profile for {name}"
            );
        }
    }
}
