//! Pieces: what the stage can play. A piece is a figure of the guide, a demo, or a saved run.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde::Serialize;
use serde_json::{Value, json};
use splitbrain_builder::Node;
use splitbrain_explore::Scenario;
use splitbrain_runner::stage::Script;

/// The file of a saved run that has the scenario from which the run was played.
pub const SCENARIO: &str = "scenario.txt";
/// The folder of the figures' scripts.
const FIGURES: &str = "guide/src/figures/";

/// The tour's module, which has the nodes of all figures and demos.
const MODULE: &str = "nodes";

/// Something that the stage can play.
#[derive(Clone, Debug, Serialize)]
pub struct Piece {
    /// Its title.
    pub title: String,
    /// Its node, without a planted bug.
    pub node: String,
    /// The copies of the node that the reader can choose, each with its summary and its diff.
    pub bugs: Vec<(String, String, Diff)>,
    /// The copy with which the piece begins.
    pub plant: Option<String>,
    /// The texts with which the run begins: see [`splitbrain_runner::stage`].
    pub source: Value,
    /// Whether the node is only a model, which need not answer every request.
    pub is_model: bool,
    /// Whether the node is the learner's.
    pub is_exercise: bool,
}

/// The lines that a planted bug changes.
#[derive(Clone, Debug, Serialize)]
pub struct Diff {
    /// The name of the file that it changes.
    pub file: String,
    /// The lines of each hunk, with their signs: a space, `-` or `+`.
    pub hunks: Vec<Vec<(char, String)>>,
}

/// The ids of all figures and demos, such as `figure/raft-election`.
pub fn ids() -> Vec<String> {
    let id = |path: &str| {
        let path = path.strip_suffix(".txt")?;
        let figure = path.strip_prefix(FIGURES).map(|name| format!("figure/{name}"));
        figure.or_else(|| Some(format!("demo/{}", path.strip_prefix("demos/scenarios/")?)))
    };
    splitbrain_sources::paths().filter_map(id).collect()
}

impl Piece {
    /// The figure or the demo with this id.
    ///
    /// # Errors
    /// When there is none, or its text is wrong.
    pub fn built_in(id: &str) -> Result<Self> {
        let text = |path: String| splitbrain_sources::text(&path).context(format!("no {id:?}"));
        match id.split_once('/') {
            Some(("figure", name)) => Self::of_script(text(format!("{FIGURES}{name}.txt"))?),
            Some(("demo", name)) => {
                let mut piece = Self::of_scenario(text(format!("demos/scenarios/{name}.txt"))?)?;
                let all = splitbrain_builder::all()?.into_iter();
                let shown = all.filter(|it| {
                    it.patch.as_ref().and_then(|patch| patch.header("scenario").ok()) == Some(name)
                });
                shown.into_iter().try_for_each(|bug| piece.offer(&bug.name))?;
                Ok(piece)
            }
            _ => anyhow::bail!("no {id:?}"),
        }
    }

    /// The figure with this script.
    ///
    /// # Errors
    /// When the script is wrong, or names something that does not exist.
    pub fn of_script(text: &str) -> Result<Self> {
        let script = Script::parse(text)?;
        let mut piece = match &script.demo {
            Some(demo) => Self::built_in(&format!("demo/{demo}"))?,
            None => Self::new(script.node.as_deref().unwrap_or_default(), json!({}))?,
        };
        // A copy is named after its folder, which may be that of another node.
        let whole = |bug: &String| match bug.contains('/') {
            true => bug.clone(),
            false => format!("{}/{bug}", piece.node),
        };
        let (bugs, plant): (Vec<String>, _) =
            (script.bugs.iter().map(whole).collect(), script.plant.as_ref().map(whole));
        bugs.iter().chain(&plant).try_for_each(|bug| piece.offer(bug))?;
        piece.source["script"] = json!(text);
        Ok(Self { title: script.title, plant: plant.or(piece.plant), ..piece })
    }

    /// The saved run in this folder, whose node is `program`.
    pub(crate) fn of_run(folder: &Path, program: &str) -> Result<Self> {
        let files =
            [("scenario", SCENARIO), ("schedule", "schedule.json"), ("recipe", "recipe.json")];
        let read =
            |(kind, file)| Some((kind, splitbrain_text_file::read_file(folder.join(file)).ok()?));
        let (kind, text) =
            files.into_iter().find_map(read).context("this run cannot be replayed")?;
        let title = Scenario::parse(&text).map_or_else(|_| program.into(), |it| it.title);
        Self { title, ..Self::new(program, json!({ kind: text }))? }.with_all_bugs()
    }

    /// The order for the engine, with this copy of the node and these moves.
    ///
    /// # Errors
    /// When the piece does not offer the copy.
    pub fn order(&self, bug: Option<&str>, play: &Value) -> Result<Value> {
        let is_offered = |bug: &str| self.bugs.iter().any(|(known, ..)| known == bug);
        ensure!(bug.is_none_or(is_offered), "this bug cannot be planted here");
        Ok(json!({ "node": bug.unwrap_or(&self.node), "source": self.source, "play": play }))
    }

    /// The name of the WebAssembly module for its node and for each of its bugs.
    pub fn modules(&self) -> Value {
        let nodes = self.bugs.iter().map(|(bug, ..)| bug).chain([&self.node]);
        nodes.map(|node| (node.clone(), json!(MODULE))).collect()
    }

    /// A piece with this node, which may have a planted bug, or be an exercise.
    fn new(name: &str, source: Value) -> Result<Self> {
        let found = splitbrain_builder::find(name)?;
        let is_model = found.as_ref().is_some_and(|node| !node.is_simulated());
        let node = found.map_or_else(|| name.into(), |it| it.original);
        let plant = (node != name).then(|| name.to_owned());
        let mut piece = Self {
            title: name.into(),
            node,
            bugs: Vec::new(),
            plant,
            source,
            is_model,
            is_exercise: false,
        };
        piece.plant.clone().map_or(Ok(()), |bug| piece.offer(&bug))?;
        Ok(piece)
    }

    fn of_scenario(text: &str) -> Result<Self> {
        let scenario = Scenario::parse(text)?;
        Ok(Self {
            title: scenario.title,
            ..Self::new(&scenario.node, json!({ "scenario": text }))?
        })
    }

    fn offer(&mut self, bug: &str) -> Result<()> {
        let copy = splitbrain_builder::find(bug)?.with_context(|| format!("no node {bug:?}"))?;
        if copy.original == self.node && !self.bugs.iter().any(|(known, ..)| known == bug) {
            self.bugs.extend(as_bug(copy));
        }
        Ok(())
    }

    fn with_all_bugs(self) -> Result<Self> {
        let all = splitbrain_builder::all()?.into_iter();
        let copies = all.filter(|copy| copy.original == self.node);
        Ok(Self { bugs: copies.filter_map(as_bug).collect(), ..self })
    }
}

/// The entry of [`Piece::bugs`] for a node, if it has a patch.
fn as_bug(node: Node) -> Option<(String, String, Diff)> {
    let patch = node.patch?;
    let diff = Diff { hunks: patch.hunks(), file: patch.file };
    Some((node.name, node.summary, diff))
}
