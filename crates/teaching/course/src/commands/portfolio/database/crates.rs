//! Finds out which crates do a database's consensus and storage.
//!
//! The evidence is what each crate in Cargo's resolved graph says about itself: its name, keywords,
//! categories and description. That can miss one, so the portfolio also lists every direct
//! dependency, and makes no flat claim if one of them says too little.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;

use crate::project::Files;

const CRATES_IO: &str = "registry+https://github.com/rust-lang/crates.io-index";

const CONSENSUS: &str = "raft,paxos,multipaxos,omnipaxos,consensus,viewstamped,zab,etcd,zookeeper";
const STORAGE: &str = "wal,lsm,rocksdb,leveldb,lmdb,sqlite,bitcask,write ahead,commit log,\
    storage engine,embedded database,key value store,key value database,key value storage";

#[derive(Default)]
pub(super) struct Crates {
    /// The name of the learner's package.
    pub(super) package: String,
    pub(super) direct: Vec<Dependency>,
    /// The directories in the repository that hold other people's crates.
    vendored: Vec<PathBuf>,
}

#[derive(Default)]
pub(super) struct Dependency {
    pub(super) name: String,
    pub(super) version: String,
    pub(super) description: String,
    /// The crate that does consensus, which is this one or one that it depends on.
    pub(super) consensus: Option<String>,
    pub(super) storage: Option<String>,
    /// Whether crates.io lists it with keywords or categories.
    pub(super) is_classified: bool,
}

/// The parts of `cargo metadata` that matter here.
#[derive(Deserialize)]
struct Metadata {
    packages: Vec<Package>,
    workspace_default_members: Vec<String>,
    resolve: Resolve,
}

#[derive(Deserialize)]
struct Package {
    id: String,
    name: String,
    version: String,
    source: Option<String>,
    description: Option<String>,
    keywords: Vec<String>,
    categories: Vec<String>,
    manifest_path: PathBuf,
}

#[derive(Deserialize)]
struct Resolve {
    nodes: Vec<Node>,
}

#[derive(Deserialize)]
struct Node {
    id: String,
    deps: Vec<Edge>,
}

#[derive(Deserialize)]
struct Edge {
    pkg: String,
    dep_kinds: Vec<EdgeKind>,
}

#[derive(Deserialize)]
struct EdgeKind {
    /// It is `None` unless only tests or build scripts use the dependency.
    kind: Option<String>,
}

impl Crates {
    pub(super) fn read(root: &Path) -> Result<Self> {
        let run = |program: &str, arguments: &[&str]| -> Result<String> {
            let output = Command::new(program).args(arguments).current_dir(root).output();
            let output = output.with_context(|| format!("failed to start {program}"))?;
            let errors = String::from_utf8_lossy(&output.stderr);
            ensure!(output.status.success(), "failed to list the dependencies:\n{}", errors.trim());
            Ok(String::from_utf8(output.stdout)?)
        };

        // Without this, Cargo would download the crates for every other platform.
        let platform = format!("--filter-platform={}", run("rustc", &["--print=host-tuple"])?);
        let json = run("cargo", &["metadata", "--format-version=1", "--locked", platform.trim()])?;
        Ok(Self::of(&serde_json::from_str(&json)?, root))
    }

    fn of(metadata: &Metadata, root: &Path) -> Self {
        let members = metadata.workspace_default_members.iter();
        let members = Vec::from_iter(members.filter_map(|id| metadata.package(id)));

        let reached = metadata.reach(members.clone(), &|package| package.is_own(root));
        let direct = reached.iter().filter(|package| !package.is_own(root));
        let mut direct = Vec::from_iter(direct.map(|package| metadata.dependency(package)));
        direct.sort_by(|one, other| one.name.cmp(&other.name));

        let foreign = metadata.packages.iter().filter(|package| !package.is_own(root));
        let vendored = foreign.filter_map(|package| package.directory().strip_prefix(root).ok());

        let package = match members[..] {
            [only] => only.name.clone(),
            _ => root.file_name().unwrap_or_default().to_string_lossy().into_owned(),
        };
        Self { package, direct, vendored: vendored.map(Into::into).collect() }
    }

    /// The lines of Rust that are neither blank, nor comments, nor in a vendored crate.
    pub(super) fn own_lines(&self, files: &Files) -> u64 {
        let is_own = |name: &Path| {
            let is_vendored = self.vendored.iter().any(|directory| name.starts_with(directory));
            name.extension().is_some_and(|extension| extension == "rs") && !is_vendored
        };

        let texts = files.iter().filter(|(name, _)| is_own(name.as_ref()));
        let lines = texts.flat_map(|(_, text)| text.lines().map(str::trim));
        lines.filter(|line| !line.is_empty() && !line.starts_with("//")).count() as u64
    }
}

impl Metadata {
    fn package(&self, id: &str) -> Option<&Package> {
        self.packages.iter().find(|package| package.id == id)
    }

    /// These packages and what they link, nearest first. It only looks behind some of them.
    fn reach<'a>(
        &'a self,
        mut reached: Vec<&'a Package>,
        is_followed: &dyn Fn(&Package) -> bool,
    ) -> Vec<&'a Package> {
        let mut seen = BTreeSet::from_iter(reached.iter().map(|package| &package.id));
        let mut next = 0;

        while let Some(&package) = reached.get(next) {
            next += 1;
            let node = self.resolve.nodes.iter().find(|node| node.id == package.id);

            for edge in node.filter(|_| is_followed(package)).iter().flat_map(|node| &node.deps) {
                let is_linked = edge.dep_kinds.iter().any(|usage| usage.kind.is_none());
                if is_linked && seen.insert(&edge.pkg) {
                    reached.extend(self.package(&edge.pkg));
                }
            }
        }
        reached
    }

    fn dependency(&self, package: &Package) -> Dependency {
        let reached = self.reach(vec![package], &|_| true);
        let first = |does: fn(&Package) -> bool| {
            reached.iter().find(|package| does(package)).map(|package| package.name.clone())
        };

        let has_labels = !package.keywords.is_empty() || !package.categories.is_empty();
        let description = package.description.as_deref().unwrap_or_default();
        Dependency {
            name: package.name.clone(),
            version: package.version.clone(),
            description: Vec::from_iter(description.split_whitespace()).join(" "),
            consensus: first(Package::does_consensus),
            storage: first(Package::does_storage),
            is_classified: has_labels && package.source.as_deref() == Some(CRATES_IO),
        }
    }
}

impl Package {
    fn directory(&self) -> &Path {
        self.manifest_path.parent().unwrap_or(&self.manifest_path)
    }

    /// `cargo package` leaves these files in a crate, so they mark a copy of a published one.
    fn is_own(&self, root: &Path) -> bool {
        let marks = ["Cargo.toml.orig", ".cargo_vcs_info.json", ".cargo-checksum.json"];
        let is_copy = marks.iter().any(|file| self.directory().join(file).exists());
        let is_local = self.source.is_none() && self.directory().starts_with(root);

        self.directory() == root || is_local && !is_copy
    }

    fn does_consensus(&self) -> bool {
        self.mentions(CONSENSUS)
    }

    /// Consensus libraries also list themselves as databases, but leave the disk to their user.
    fn does_storage(&self) -> bool {
        let mut labels = self.categories.iter().chain(&self.keywords);
        let is_database = labels.any(|label| label.starts_with("database"));

        self.mentions(STORAGE) || is_database && !self.does_consensus()
    }

    /// Looks for whole words, so that "draft" is not Raft.
    fn mentions(&self, phrases: &str) -> bool {
        let mut texts = [&self.name].into_iter().chain(&self.keywords).chain(&self.description);

        texts.any(|text| {
            let words = text.split(|letter: char| !letter.is_alphanumeric());
            let words = Vec::from_iter(words.filter(|word| !word.is_empty())).join(" ");
            let words = format!(" {} ", words.to_lowercase());
            phrases.split(',').any(|phrase| words.contains(&format!(" {phrase} ")))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A crate from crates.io.
    fn published(name: &str, description: &str, category: &str) -> Package {
        Package {
            id: name.into(),
            name: name.into(),
            version: "1.0.0".into(),
            source: Some(CRATES_IO.into()),
            description: Some(description.into()),
            keywords: Vec::new(),
            categories: category.split_terminator(' ').map(Into::into).collect(),
            manifest_path: format!("/registry/{name}/Cargo.toml").into(),
        }
    }

    fn local(name: &str, directory: &Path) -> Package {
        let manifest_path = directory.join("Cargo.toml");
        Package { source: None, manifest_path, ..published(name, "", "") }
    }

    /// A dependency whose name starts with "dev" is only for tests.
    fn crates(root: &Path, mut packages: Vec<Package>, graph: &[(&str, &str)]) -> Crates {
        let edge = |name: &str| {
            let kind = name.starts_with("dev").then(|| "dev".into());
            Edge { pkg: name.into(), dep_kinds: vec![EdgeKind { kind }] }
        };
        let node = |&(id, names): &(&str, &str)| Node {
            id: id.into(),
            deps: names.split(' ').map(edge).collect(),
        };

        packages.push(local("db", root));
        let resolve = Resolve { nodes: graph.iter().map(node).collect() };
        let workspace_default_members = vec!["db".into()];
        Crates::of(&Metadata { packages, workspace_default_members, resolve }, root)
    }

    #[test]
    fn a_crate_is_known_by_what_it_says_and_by_what_it_uses() {
        let packages = vec![
            published("agree", "The Raft algorithm.", "database-implementations"),
            published("dev-tool", "A write-ahead log", ""),
            published("drafts", "Draft a timezone database", "parsing"),
            published("tree", "Rust Embedded DataBase", ""),
            published("wrapper", "Handy", ""),
        ];
        let graph = [("db", "wrapper agree dev-tool drafts"), ("wrapper", "tree")];
        let crates = crates("/db".as_ref(), packages, &graph);

        let found = Vec::from_iter(crates.direct.iter().map(|it| {
            (it.name.as_str(), it.consensus.as_deref(), it.storage.as_deref(), it.is_classified)
        }));
        let expected = [
            ("agree", Some("agree"), None, true),
            ("drafts", None, None, true),
            ("wrapper", None, Some("tree"), false),
        ];
        assert_eq!(found, expected);
    }

    #[test]
    fn a_local_crate_is_the_learners_unless_it_is_a_copy() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path();
        crate::commands::lab::paths::write(&root.join("raft/Cargo.toml.orig"), "").unwrap();

        let packages = ["my-wal", "raft"].map(|name| local(name, &root.join(name)));
        let crates = crates(root, packages.into(), &[("db", "my-wal"), ("my-wal", "raft")]);
        let [raft] = &crates.direct[..] else { panic!("expected one dependency") };
        assert_eq!((raft.consensus.as_deref(), raft.storage.as_deref()), (Some("raft"), None));

        let files = ["my-wal/lib.rs", "raft/lib.rs", "Cargo.toml"];
        let files = files.map(|name| (name.into(), "// A\n\nfn a() {\n}\n".into()));
        assert_eq!(crates.own_lines(&files.into()), 2);
    }
}
