//! The nodes, exercises and pages that the gate tests without `--wide` or `--full`.
//!
//! PROBLEM     Each of them takes the compiler seconds, and all together take an hour.
//! IDEA        A few of each kind stand for the others, since they share the engines. Whatever
//!             differs from main is tested besides.

use std::collections::BTreeSet;

use crate::tree::Tree;

const NODES: &str = "abd broadcast cache chandy-lamport g-counter paxos primary-backup \
    raft-basic read-committed swim two-phase-commit";
const EXERCISES: &str = "cache echo election framing mapreduce two-phase-commit";
const STEPS: &str = "store-damage store-log store-reads store-replicas store-resp";
const SHOP: &str = "shop-charge";
const CHAPTERS: &str = "preface.md queues.md retries.md";
const PAGES: &str = "start/first-exercise.md start/first-failure.md test/any-language.md \
    test/chaos.md test/compare.md test/load.md test/node.md";

/// The samples of a tree. Each is a list with commas.
pub(super) struct Sample<'a> {
    tree: &'a Tree,
    /// The files that differ from main, and still exist.
    changed: Vec<String>,
}

impl<'a> Sample<'a> {
    /// An archive of the sources has no main, and so no changes.
    pub(super) fn of(tree: &'a Tree) -> Self {
        let bases = ["main", "origin/main"];
        let mut changed = bases.iter().find_map(|it| tree.changed_since(it).ok());
        changed.iter_mut().for_each(|files| files.retain(|file| tree.files.contains(file)));
        Self { tree, changed: changed.unwrap_or_default() }
    }

    pub(super) fn nodes(&self) -> String {
        joined(NODES, self.folders("nodes/"))
    }

    /// The changed modules of nodes, such as `raft/log.rs`.
    pub(super) fn algorithms(&self) -> String {
        joined("", self.below("crates/algorithms/src/"))
    }

    pub(super) fn exercises(&self) -> String {
        joined(EXERCISES, self.folders("course/").filter(|it| !["shop", "store"].contains(it)))
    }

    /// `store` stands for all steps, which share their files.
    pub(super) fn steps(&self) -> String {
        joined(STEPS, self.folders("course/").filter(|it| *it == "store"))
    }

    pub(super) fn shop(&self) -> String {
        let names: Vec<_> = self.folders("course/shop/").map(|it| format!("shop-{it}")).collect();
        joined(SHOP, names.iter().map(String::as_str))
    }

    /// A chapter has changed if one of its figures has.
    pub(super) fn chapters(&self) -> String {
        let figures = self.below("guide/src/figures/").chain(self.below("guide/recordings/"));
        let figures = figures.filter_map(|file| Some(format!("{}.svg)", file.split_once('.')?.0)));
        let figures: Vec<String> = figures.collect();
        let has_changed = |file: &&str| {
            let text = self.tree.text(file).unwrap_or_default();
            self.changed.iter().any(|it| it == file) || figures.iter().any(|it| text.contains(it))
        };
        let changed = self.tree.ending(".md").filter(has_changed);
        joined(CHAPTERS, changed.filter_map(|file| file.strip_prefix("guide/src/")))
    }

    pub(super) fn pages(&self) -> String {
        joined(PAGES, self.below("docs/").filter(|file| file.ends_with(".md")))
    }

    fn below(&self, folder: &'static str) -> impl Iterator<Item = &str> {
        self.changed.iter().filter_map(move |file| file.strip_prefix(folder))
    }

    fn folders(&self, parent: &'static str) -> impl Iterator<Item = &str> {
        self.below(parent).filter_map(|file| Some(file.split_once('/')?.0))
    }
}

fn joined<'a>(usual: &'a str, changed: impl Iterator<Item = &'a str>) -> String {
    Vec::from_iter(usual.split_whitespace().chain(changed).collect::<BTreeSet<_>>()).join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_joins_its_sample() {
        let tree = &Tree::find().unwrap();
        let names = |changed: &[&str]| {
            let it = Sample { tree, changed: changed.iter().map(ToString::to_string).collect() };
            let course = [it.exercises(), it.steps(), it.shop()].join(",");
            let all = [it.nodes(), it.algorithms(), course, it.chapters(), it.pages()].join(",");
            all.split(',').map(String::from).collect::<BTreeSet<_>>()
        };
        let check = |file: &str, expected: &str| {
            let added = Vec::from_iter(&names(&[file]) - &names(&[]));
            assert_eq!(added.join(" "), expected, "{file}");
        };
        check("nodes/pbft/node.toml", "pbft");
        check("crates/algorithms/src/raft/log.rs", "raft/log.rs");
        check("course/tap/solution.rs", "tap");
        check("course/store/project.toml", "store");
        check("course/shop/lock/README.md", "shop-lock");
        check("guide/src/time.md", "time.md");
        check("guide/src/figures/retry-storm.txt", "load.md");
        check("docs/test/stack.md", "test/stack.md");
        check("course/RULES.md", "");
    }

    #[test]
    fn each_name_exists() {
        let tree = Tree::find().unwrap();
        let places = [
            (NODES, "/{}/node.toml"),
            (EXERCISES, "course/{}/exercise.toml"),
            (STEPS, "course/store/steps/{}.toml"),
            (&SHOP.replace("shop-", ""), "course/shop/{}/exercise.toml"),
            (CHAPTERS, "guide/src/{}"),
            (PAGES, "docs/{}"),
        ];
        for (names, place) in places {
            for name in names.split_whitespace() {
                assert!(tree.ending(&place.replace("{}", name)).next().is_some(), "{name}");
            }
        }
    }
}
