//! The files on which the result of a part depends, and whether they have changed.
//!
//! IDEA        A part names its packages and its folders of data. Cargo says which other packages
//!             they use. `--changed` skips a part that has passed with the same files.
//! CAVEATS     The program contains the text of all packages and pages. That alone does not make
//!             them inputs of a part. Neither are the versions of tools other than the compiler.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;

use anyhow::{Context, Result};
use serde_json::Value;

use super::parts::{Extent, Part};
use crate::tree::Tree;

/// The inputs of every part.
const ALWAYS: [&str; 5] = [".cargo/", ".config/", "Cargo.lock", "Cargo.toml", "xtask/"];

/// The state of the project when the gate begins.
pub(super) struct Inputs {
    /// A hash of each file.
    files: BTreeMap<String, u64>,
    /// The folder of each package, with a slash at its end, and the folders of those that it uses.
    packages: BTreeMap<String, Vec<Used>>,
    /// What counts besides files: the compiler, and how much is tested.
    setting: String,
    skipping: Skipping,
}

/// A package that another one uses.
struct Used {
    folder: String,
    is_for_tests: bool,
}

/// Which parts are skipped.
enum Skipping {
    None,
    /// Those that have passed with the same inputs.
    Passed,
    /// Those whose inputs are not among these files.
    Untouched(Vec<String>),
}

impl Inputs {
    /// `changed` is what follows the option `--changed`, if that is given.
    pub(super) fn read(tree: &Tree, changed: Option<&str>, extent: Extent) -> Result<Self> {
        let skipping = match changed.map(|rest| rest.strip_prefix('=')) {
            None => Skipping::None,
            Some(None) => Skipping::Passed,
            Some(Some(commit)) => Skipping::Untouched(tree.changed_since(commit)?),
        };
        let hashed = |file: &String| Ok((file.clone(), hash(fs::read(tree.root.join(file))?)));
        let compiler = tree.program("rustc", &["-vV"]).output().context("start rustc")?.stdout;
        Ok(Self {
            files: tree.files.iter().map(hashed).collect::<Result<_>>()?,
            packages: packages(tree)?,
            setting: format!("{extent:?} {}", String::from_utf8_lossy(&compiler)),
            skipping,
        })
    }

    /// Whether a part need not run. `passed_with` is the hash with which it has passed last.
    pub(super) fn can_skip(&self, part: &Part, passed_with: Option<&str>) -> bool {
        match &self.skipping {
            Skipping::None => false,
            Skipping::Passed => passed_with == Some(&self.hash(part)),
            Skipping::Untouched(files) => !files.iter().map(String::as_str).any(self.reads(part)),
        }
    }

    /// The hash of all inputs of a part.
    pub(super) fn hash(&self, part: &Part) -> String {
        let reads = self.reads(part);
        let files: Vec<_> = self.files.iter().filter(|(file, _)| reads(file)).collect();
        format!("{:016x}", hash((&self.setting, files)))
    }

    /// Tells whether a file is an input of this part. The tests of a package are inputs only if the
    /// part names the package.
    fn reads<'a>(&'a self, part: &'a Part) -> impl Fn(&str) -> bool + 'a {
        let mut used = BTreeSet::new();
        let direct = part.inputs.iter().filter_map(|input| self.packages.get(*input)).flatten();
        let mut open: Vec<&Used> = direct.collect();
        while let Some(Used { folder, .. }) = open.pop() {
            if used.insert(folder.as_str()) {
                open.extend(self.packages[folder].iter().filter(|it| !it.is_for_tests));
            }
        }
        move |file| {
            let mut in_used = used.iter().filter_map(|folder| file.strip_prefix(folder));
            ALWAYS.iter().chain(part.inputs).any(|input| file.starts_with(input))
                || in_used.any(|rest| !rest.starts_with("tests/"))
        }
    }
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

fn packages(tree: &Tree) -> Result<BTreeMap<String, Vec<Used>>> {
    let about = tree.cargo(&["metadata", "--no-deps", "--format-version=1"]).output()?;
    let about: Value = serde_json::from_slice(&about.stdout).context("cargo metadata fails")?;
    let root = about["workspace_root"].as_str().context("cargo names no workspace")?;
    let folder = |path: &Path| Some(format!("{}/", path.strip_prefix(root).ok()?.display()));
    let used = |dependency: &Value| {
        let folder = folder(dependency["path"].as_str()?.as_ref())?;
        Some(Used { folder, is_for_tests: dependency["kind"] == "dev" })
    };
    let package = |package: &Value| {
        let own = folder(Path::new(package["manifest_path"].as_str()?).parent()?)?;
        Some((own, package["dependencies"].as_array()?.iter().filter_map(used).collect()))
    };
    let all = about["packages"].as_array().and_then(|all| all.iter().map(package).collect());
    all.context("cargo's list of packages cannot be read")
}

#[cfg(test)]
mod tests {
    use super::super::parts::PARTS;
    use super::*;

    fn inputs() -> Inputs {
        Inputs::read(&Tree::find().unwrap(), Some(""), Extent::Sample).unwrap()
    }

    #[test]
    fn a_file_is_read_by_the_parts_that_use_it() {
        let inputs = inputs();
        let check = |file: &str, expected: &str| {
            let parts = PARTS.iter().filter(|part| inputs.reads(part)(file));
            let names: Vec<&str> = parts.map(|part| part.name).collect();
            assert_eq!(names.join(" "), expected, "{file}");
        };
        check("crates/core/src/node.rs", &super::super::names().join(" "));
        check("CHANGELOG.md", "lint unit");
        check("libraries/src/raft_rs.rs", "libraries lint unit");
        check("crates/sim/tests/world.rs", "lint unit searches package");
        check("guide/src/raft.md", "layouts lint unit commands web docs course package");
    }

    #[test]
    fn a_part_is_skipped_until_one_of_its_inputs_changes() {
        let mut inputs = inputs();
        let part = PARTS.iter().find(|part| part.name == "nodes").unwrap();
        let passed = inputs.hash(part);
        assert!(!inputs.can_skip(part, None));
        inputs.files.insert("docs/README.md".into(), 0);
        assert!(inputs.can_skip(part, Some(&passed)));
        inputs.files.remove("nodes/abd/node.toml").unwrap();
        assert!(!inputs.can_skip(part, Some(&passed)));
    }

    #[test]
    fn each_input_exists() {
        let inputs = inputs();
        for input in PARTS.iter().flat_map(|part| part.inputs).chain(&ALWAYS) {
            assert!(inputs.files.keys().any(|file| file.starts_with(input)), "{input}");
        }
    }
}
