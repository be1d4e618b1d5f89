//! Checks the guide against the program: examples, commands, figures.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};

use super::Wrong;
use crate::examples;
use crate::tree::Tree;

/// The program, and a folder for its runs.
pub(super) struct Program {
    path: PathBuf,
    folder: PathBuf,
}

impl Program {
    /// The chosen program, or one that is built from the tree.
    pub(super) fn find(tree: &Tree, chosen: Option<&str>) -> Result<Self> {
        let folder = tree.root.join("target/guide");
        if let Some(path) = chosen {
            let path = fs::canonicalize(path).with_context(|| format!("find {path}"))?;
            return Ok(Self { path, folder });
        }
        Ok(Self { path: tree.splitbrain()?, folder })
    }

    /// Creates an empty folder in which the program can run.
    fn within(&self, name: &str) -> Result<PathBuf> {
        let folder = self.folder.join(name);
        if folder.exists() {
            fs::remove_dir_all(&folder).with_context(|| format!("empty {}", folder.display()))?;
        }
        fs::create_dir_all(&folder).with_context(|| format!("make {}", folder.display()))?;
        Ok(folder)
    }

    fn command(&self, folder: &PathBuf) -> Command {
        let mut command = Command::new(&self.path);
        command.current_dir(folder);
        command
    }

    /// Plays the script of a figure, and returns its still, as the stage draws it.
    pub(super) fn draw(&self, tree: &Tree, script: &str) -> Result<Vec<u8>> {
        let folder = self.within(&format!("figure-{}", std::process::id()))?;
        let mut program = self.command(&folder);
        program.arg("stage").arg(tree.root.join(script)).arg("film").stdin(Stdio::null());
        let mut node = tree.program("node", &["crates/viewer/tests/web/still.js"]);
        node.arg(folder.join("film"));
        let mut drawn = Vec::new();
        for mut command in [program, node] {
            let output = command.output().with_context(|| format!("play {script}"))?;
            ensure!(
                output.status.success(),
                "{script}: {}",
                String::from_utf8_lossy(&output.stderr)
            );
            drawn = output.stdout;
        }
        fs::remove_dir_all(&folder)?;
        Ok(drawn)
    }

    /// Console examples that do not show the real output. The examples of a page run in the same
    /// folder.
    pub(super) fn examples(
        &self,
        pages: &[String],
        texts: &BTreeMap<String, String>,
    ) -> Result<Vec<Wrong>> {
        let mut wrong = Vec::new();
        for (page, text) in pages.iter().filter_map(|page| texts.get_key_value(page)) {
            let folder = self.within(page)?;
            for example in examples::examples(text).with_context(|| format!("read {page}"))? {
                println!("{page}: $ {}", example.command);
                let line = example.line_in(text);
                match example.command.starts_with("splitbrain ") {
                    true => {
                        let complaint =
                            example.check(self.command(&folder).args(example.arguments()))?;
                        let found = complaint.map(|what| Wrong { page: page.clone(), line, what });
                        wrong.extend(found);
                    }
                    false => wrong.push(Wrong {
                        page: page.clone(),
                        line,
                        what: format!("no command of the program: {}", example.command),
                    }),
                }
            }
        }
        Ok(wrong)
    }

    /// Commands that name a node which does not exist.
    pub(super) fn commands(
        &self,
        pages: &[String],
        texts: &BTreeMap<String, String>,
    ) -> Result<Vec<Wrong>> {
        let simulated = self.first_words("list")?;
        let explored = self.first_words("explore")?;
        let mut wrong = Vec::new();
        for (page, text) in pages.iter().filter_map(|page| texts.get_key_value(page)) {
            for (line, verb, node) in named(text) {
                let known = if verb == "sim" { &simulated } else { &explored };
                if !known.contains(&node) {
                    let what = format!("splitbrain {verb} knows no `{node}`");
                    wrong.push(Wrong { page: page.clone(), line, what });
                }
            }
        }
        Ok(wrong)
    }

    /// The first word of each line that the program prints.
    fn first_words(&self, argument: &str) -> Result<BTreeSet<String>> {
        let output = self.command(&self.within("names")?).arg(argument).output();
        let output = output.with_context(|| format!("start `splitbrain {argument}`"))?;
        let lines = String::from_utf8_lossy(&output.stdout).into_owned();
        let first = lines.lines().filter_map(|line| line.split_whitespace().next());
        Ok(first.map(str::to_owned).collect())
    }
}

/// The names of the figures of a page: `abd` for `![...](figures/abd.svg)`.
pub(crate) fn figures(text: &str) -> impl Iterator<Item = &str> {
    let pictures = text.lines().filter(|line| line.starts_with("!["));
    pictures.filter_map(|line| line.rsplit_once("](figures/")?.1.strip_suffix(".svg)"))
}

/// The nodes in the commands of a text: line, `sim` or `explore`, node.
fn named(text: &str) -> Vec<(usize, &'static str, String)> {
    let mut found = Vec::new();
    for (number, line) in (1..).zip(text.lines()) {
        for (verb, begin) in [("sim", "splitbrain sim "), ("explore", "splitbrain explore ")] {
            for rest in line.split(begin).skip(1) {
                let is_name = |c: char| c.is_ascii_lowercase() || c == '-' || c == '/';
                let end = rest.find(|c| !is_name(c)).unwrap_or(rest.len());
                if end > 0 && !rest.starts_with('-') && !rest[end..].starts_with(".toml") {
                    found.push((number, verb, rest[..end].to_owned()));
                }
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_nodes_that_commands_name() {
        let text = "x\n`splitbrain sim abd/no-sync --seeds 0..9`, `splitbrain explore paxos`\n\
                    `splitbrain sim NAME` `splitbrain explore --help` `splitbrain sim a.toml`\n";
        let expected = [(2, "sim", "abd/no-sync".to_owned()), (2, "explore", "paxos".to_owned())];
        assert_eq!(named(text), expected);
    }
}
