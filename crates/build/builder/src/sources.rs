//! The source files of one node.
//!
//! IDEA        The modules of `crates/simulator/algorithms/src` and of the folders in `nodes/` name
//!             one another by the library's full name. A program that gives itself this name can
//!             contain just the modules that its node needs, without a change to their text.

use std::collections::BTreeMap;

use anyhow::{Context, Result, anyhow};

use crate::catalog::Node;
use crate::exercise;
use crate::plant::{Planted, plant};
use crate::topics;

/// The files of some modules, by their paths beside `main.rs`.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Sources {
    /// The text of each file.
    pub files: BTreeMap<String, String>,
    /// The modules at the top, and whether each is from a folder in `nodes/`.
    modules: BTreeMap<String, bool>,
}

/// The name by which modules import one another.
const LIBRARY: &str = "splitbrain_algorithms";
pub(crate) const ALGORITHMS: &str = "crates/simulator/algorithms/src";

impl Sources {
    /// The modules that a node needs, with its patch applied.
    ///
    /// # Errors
    /// When a module is missing, or the patch does not apply.
    pub fn of(node: &Node) -> Result<Self> {
        if let Some(name) = &node.exercise {
            return Self::of_exercise(node, name).with_context(|| node.name.clone());
        }
        let mut sources = Self::default();
        let named = [Some(&node.paths.node), node.paths.judge.as_ref(), node.paths.sketch.as_ref()];
        for module in named.into_iter().flatten().map(|path| first_name(path)) {
            if !module.starts_with("splitbrain_") {
                sources.add(module).with_context(|| format!("nodes/{}", node.original))?;
            }
        }
        if let Some(patch) = &node.patch {
            let said = |why: String| anyhow!("invalid patch for {}: {why}", node.name);
            let text = sources.files.get(&patch.file);
            let text = text.ok_or_else(|| said(format!("the node does not use {}", patch.file)))?;
            sources.replace(&patch.file, patch.apply(text).map_err(said)?)?;
        }
        Ok(sources)
    }

    /// Gives a file another text, and adds the modules that this text needs.
    ///
    /// # Errors
    /// When one of these modules is missing.
    pub fn replace(&mut self, file: &str, text: String) -> Result<()> {
        for module in imports(&text) {
            self.add(module).with_context(|| file.to_owned())?;
        }
        self.files.insert(file.into(), text);
        Ok(())
    }

    /// These sources with every patch that fits behind a switch, and the number of each such copy:
    /// see [`plant`].
    ///
    /// # Errors
    /// When a patch does not apply.
    pub fn switched(&self, family: &[&Node]) -> Result<(Self, BTreeMap<String, usize>)> {
        let mut by_file: BTreeMap<&str, Vec<Planted>> = BTreeMap::new();
        for (number, node) in (1..).zip(family) {
            let Some(patch) = &node.patch else { continue };
            let text = Self::of(node)?.files.remove(&patch.file).context("it has applied")?;
            let planted = [Planted { name: node.name.clone(), number, text }];
            if plant(&self.files[&patch.file], &planted).is_ok() {
                by_file.entry(&patch.file).or_default().extend(planted);
            }
        }
        let (mut sources, mut switches) = (self.clone(), BTreeMap::new());
        for (file, bugs) in by_file {
            sources.replace(file, plant(&self.files[file], &bugs).map_err(|it| anyhow!(it))?)?;
            switches.extend(bugs.into_iter().map(|bug| (bug.name, bug.number)));
        }
        Ok((sources, switches))
    }

    /// Whether a module is from a folder in `nodes/`, where cargo does not see it.
    pub fn has_own_modules(&self) -> bool {
        self.modules.values().any(|is_own| *is_own)
    }

    /// The first lines of a `main.rs` with these modules.
    pub fn declarations(&self) -> String {
        let mut text = format!("extern crate self as {LIBRARY};\n");
        for (module, is_own) in &self.modules {
            // Cargo lints the library. Any module may have parts that only other nodes use.
            let allowed = if *is_own { "dead_code, clippy::allow_attributes" } else { "warnings" };
            text += &format!("#[allow({allowed}, reason = \"unused\")]\nmod {module};\n");
        }
        text
    }

    /// A name for this state of the node's sources, of its settings, and of the library.
    pub fn fingerprint(&self, node: &Node) -> String {
        let topics = topics::used(|name| self.mention(name));
        let mut texts: Vec<&str> = topics.into_iter().flat_map(topics::texts).collect();
        texts.extend(self.files.values().map(String::as_str));
        crate::cache::hash(texts.into_iter().chain([&*node.paths.node, &*node.settings()]))
    }

    /// Whether one of the files has this word.
    pub(crate) fn mention(&self, word: &str) -> bool {
        self.files.values().any(|text| text.contains(word))
    }

    fn of_exercise(node: &Node, name: &str) -> Result<Self> {
        let (module, mut text) = (exercise::module(name), exercise::solution(name)?);
        if let Some(patch) = &node.patch {
            text = patch.apply(&text).map_err(|why| anyhow!(why))?;
        }
        Ok(Self {
            files: [(format!("{module}.rs"), exercise::as_module(&text)?)].into(),
            // The course lints it.
            modules: [(module, false)].into(),
        })
    }

    fn add(&mut self, module: &str) -> Result<()> {
        if self.modules.contains_key(module) {
            return Ok(());
        }
        let folder = home(module).with_context(|| format!("{module}.rs does not exist"))?;
        self.modules.insert(module.into(), folder != ALGORITHMS);
        for (file, text) in splitbrain_sources::files_in(&format!("{folder}/")) {
            if first_name(file) == module && file.ends_with(".rs") {
                self.replace(file, text.into())?;
            }
        }
        Ok(())
    }
}

/// The folder that has the file of a module.
fn home(module: &str) -> Option<&'static str> {
    let file = format!("/{module}.rs");
    let folders = splitbrain_sources::paths().filter_map(|path| path.strip_suffix(&file));
    let is_a_node =
        |folder: &str| folder.strip_prefix("nodes/").is_some_and(|it| !it.contains('/'));
    folders.into_iter().find(|folder| *folder == ALGORITHMS || is_a_node(folder))
}

/// The modules of the library that a text names outside its comments.
fn imports(text: &str) -> Vec<&str> {
    let mut modules = Vec::new();
    for (at, _) in text.match_indices(LIBRARY) {
        let line = text[..at].rsplit('\n').next().unwrap_or_default();
        let Some(path) = text[at + LIBRARY.len()..].strip_prefix("::") else { continue };
        if line.contains("//") {
            continue;
        }
        let Some(list) = path.strip_prefix('{') else {
            modules.push(first_name(path));
            continue;
        };
        let mut depth = 0;
        for entry in list.split(';').next().unwrap_or_default().split(',') {
            modules.extend(Some(first_name(entry.trim_start())).filter(|_| depth == 0));
            depth += entry.matches('{').count().cast_signed();
            depth -= entry.matches('}').count().cast_signed();
        }
    }
    modules.retain(|module| !module.is_empty());
    modules
}

fn first_name(path: &str) -> &str {
    path.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn imports_are_found_outside_comments() {
        let text = "use splitbrain_algorithms::a::{B, c};\n// splitbrain_algorithms::d\n\
                    use splitbrain_algorithms::{\n    e::{f, g},\n    h,\n};\n";
        assert_eq!(imports(text), ["a", "e", "h"]);
    }

    #[test]
    fn every_patch_applies_and_changes_one_file() {
        for node in crate::all().unwrap().iter().filter(|node| node.patch.is_some()) {
            let original = Sources::of(&crate::find(&node.original).unwrap().unwrap()).unwrap();
            let copy = Sources::of(node).unwrap();
            let changed = original.files.iter().filter(|(path, text)| copy.files[*path] != **text);
            assert_eq!(changed.count(), 1, "{}", node.name);
        }
    }
}
