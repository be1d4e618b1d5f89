//! Reads the rules that readers write, which are in guide/rules. docs/internals/rules.md describes
//! their format.

use std::collections::BTreeSet;
use std::fs;
use std::ops::Range;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use splitbrain_builder::Sources;
use splitbrain_viewer::pieces::{Diff, Piece};

use crate::blank::Blank;
use crate::{FIGURES, bridge};

const RULES: &str = "guide/rules";

/// The headers of a figure that belong to its own story, and that a rule doesn't borrow.
const STORY_HEADERS: [&str; 11] = [
    "bugs", "clicks", "finds", "goal", "plant", "predict", "reveal", "slider", "still", "task",
    "then",
];
/// A rule's own lines with these headers are added to the figure's, instead of replacing them.
const ADDED_HEADERS: [&str; 2] = ["names", "say"];

/// One line of a node, and how to test what a reader writes in its place.
pub(crate) struct Rule {
    name: String,
    file: RuleFile,
    headers: String,
    blank: Blank,
    /// The rule's figure, without any steps.
    pub(crate) piece: Piece,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct RuleFile {
    title: String,
    task: String,
    hint: String,
    /// The front page's rules have theirs in the story's text.
    #[serde(default)]
    then: String,
    figure: Option<String>,
    #[serde(default)]
    headers: String,
    blank: String,
    gives: String,
    /// The text, the type and the meaning of each value that the reader may use.
    inputs: Vec<(String, String, String)>,
    #[serde(default)]
    tokens: Vec<String>,
    scene: String,
    #[serde(default)]
    setup: String,
    #[serde(default)]
    progress: Vec<Progress>,
    counterexamples: Vec<String>,
    /// The number of runs that an answer must survive, if not the usual one.
    runs: Option<u32>,
    search: Vec<Search>,
    right: Vec<String>,
    wrong: Vec<String>,
    /// Whether the reader can download the node with all of their rules, once they've written them.
    #[serde(default)]
    download: bool,
}

/// A run in which the reader's rule must achieve as much as the node's own line.
#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Progress {
    run: String,
    harm: String,
    /// The share of the usual successful responses that is enough.
    percent: Option<u32>,
    /// The multiple of the usual number of messages that is too much.
    traffic: Option<u32>,
}

/// How to generate runs.
#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Search {
    #[serde(default)]
    servers: String,
    #[serde(default)]
    first: String,
    #[serde(default)]
    length: u32,
    #[serde(default)]
    steps: Vec<String>,
    #[serde(default)]
    last: String,
}

/// All rules, ordered by name.
pub(crate) fn all() -> Result<Vec<Rule>> {
    let mut rules = Vec::new();
    for entry in fs::read_dir(RULES).context(RULES)? {
        let file_name = entry?.file_name().display().to_string();
        let Some(name) = file_name.strip_suffix(".toml") else { continue };
        rules.push(Rule::read(name).with_context(|| format!("{RULES}/{file_name}"))?);
    }

    rules.sort_by(|left, right| left.name.cmp(&right.name));
    Ok(rules)
}

/// What the page needs to know about each rule, by name.
pub(crate) fn describe(rules: &[Rule]) -> Value {
    rules.iter().map(|rule| (rule.name.clone(), rule.describe(rules))).collect()
}

impl Rule {
    /// Rewrites the rule's line in the node, so that a reader's line can take its place.
    pub(crate) fn open_in(&self, sources: &mut Sources) -> Result<()> {
        let Blank { file, source, statement, .. } = &self.blank;
        let text = sources.files.get_mut(file).context("the blank was found in this file")?;

        // A function with planted bugs has several bodies, and the last one is its own.
        let original = &source[statement.clone()];
        let start = text.rfind(original).context("planting bugs keeps the original line")?;

        let switch =
            bridge::switch(&self.name, &self.typed_inputs(), &self.file.gives, self.blank.answer());
        let rewritten = format!("{} {switch};", self.blank.head());
        text.replace_range(start..start + original.len(), &rewritten);
        Ok(())
    }

    /// Hides the node's own line in a bug's diff, which a lesson may show before the rule.
    pub(crate) fn conceal_in(&self, diff: &mut Diff) {
        if !self.blank.file.ends_with(&diff.file) {
            return;
        }

        let head = self.blank.head();
        for (sign, text) in diff.hunks.iter_mut().flatten() {
            if *sign != '+'
                && let Some((indentation, _)) = text.split_once(head)
            {
                *text = format!("{indentation}{head} /* a rule that you write in the guide */;");
            }
        }
    }

    /// The rule's entry in the module's list of blanks.
    pub(crate) fn declaration(&self) -> String {
        let lines = self.blank.source.lines();
        let code = lines.map(|line| line.split_once("//").map_or(line, |(code, _)| code));
        let words = code.flat_map(|line| line.split(|c: char| !c.is_alphanumeric() && c != '_'));
        let identifiers = words.filter(|word| word.starts_with(char::is_alphabetic));
        let words = Vec::from_iter(BTreeSet::from_iter(identifiers)).join(" ");

        format!(
            "engine::rules::Blank {{ name: {:?}, inputs: &{:?}, gives: {:?}, words: {words:?} }},\n",
            self.name,
            self.typed_inputs(),
            self.file.gives,
        )
    }

    fn read(name: &str) -> Result<Self> {
        let file: RuleFile = toml::from_str(&fs::read_to_string(format!("{RULES}/{name}.toml"))?)?;

        let mut figure = String::new();
        if let Some(name) = &file.figure {
            figure = fs::read_to_string(format!("{FIGURES}/{name}.txt")).context(name.clone())?;
        }
        let headers = merge_headers(&file.headers, &figure);
        let piece = Piece::of_script(&format!("{}\n\n{headers}", file.title))?;

        let node = splitbrain_builder::find(&piece.node)?.context("there is no such node")?;
        let blank = Blank::find(&Sources::of(&node)?, &file.blank)?;
        Ok(Self { name: name.into(), file, headers, blank, piece })
    }

    fn describe(&self, all: &[Self]) -> Value {
        let Blank { file, source, function, .. } = &self.blank;
        let mut description = json!(self.file);

        description["name"] = json!(self.name);
        description["node"] = json!(self.piece.plant.as_ref().unwrap_or(&self.piece.node));
        description["headers"] = json!(self.headers);
        description["file"] = json!(file);
        description["code"] = self.excerpt(function.clone(), all);
        description["download"] = match self.file.download {
            true => self.excerpt(0..source.len(), all),
            false => Value::Null,
        };
        description
    }

    /// Part of the rule's source file, as strings with a `{"rule": NAME}` for each blank in it.
    fn excerpt(&self, range: Range<usize>, all: &[Self]) -> Value {
        let source = &self.blank.source;
        let is_inside = |rule: &&Self| {
            rule.blank.source == *source && range.contains(&rule.blank.statement.start)
        };
        let mut rules = Vec::from_iter(all.iter().filter(is_inside));
        rules.sort_by_key(|rule| rule.blank.statement.start);

        let mut parts = Vec::new();
        let mut position = range.start;
        for Self { name, blank, .. } in rules {
            let before = &source[position..blank.statement.start];
            parts.push(json!(format!("{before}{} ", blank.head())));
            parts.push(json!({ "rule": name }));
            position = blank.expression.end;
        }
        parts.push(json!(source[position..range.end]));
        parts.into()
    }

    fn typed_inputs(&self) -> Vec<(&str, &str)> {
        self.file.inputs.iter().map(|(text, ty, _)| (text.as_str(), ty.as_str())).collect()
    }
}

/// A rule's own headers, with those that it borrows from a figure's script.
fn merge_headers(own: &str, figure: &str) -> String {
    fn name_of(line: &str) -> &str {
        line.split_once(':').map_or(line, |(name, _)| name)
    }

    let own = Vec::from_iter(own.lines().map(str::trim).filter(|line| !line.is_empty()));
    let is_borrowed = |line: &&str| {
        let name = name_of(line);
        let is_replaced = own.iter().any(|line| name_of(line) == name);
        !STORY_HEADERS.contains(&name) && (!is_replaced || ADDED_HEADERS.contains(&name))
    };
    let borrowed = figure.split("\n\n").nth(1).unwrap_or_default().lines().filter(is_borrowed);

    // The first `say` rule that matches wins, but for every other header, the last line does.
    let (own_says, own_others): (Vec<&str>, _) = own.iter().partition(|it| name_of(it) == "say");
    Vec::from_iter(own_says.into_iter().chain(borrowed).chain(own_others)).join("\n")
}
