//! The built-in nodes, as the folders in `nodes/` describe them: see `nodes/README.md`.

use anyhow::{Context, Result, anyhow, bail, ensure};
use serde::Deserialize;

use crate::exercise;
use crate::patch::{BUG_LINES_MAX, Patch};

/// A built-in node, or a copy of one with a patch.
#[derive(Clone, Debug)]
pub struct Node {
    /// `broadcast`; a copy is `broadcast/no-retry`.
    pub name: String,
    /// Whether it is correct, and why it is there.
    pub kind: Kind,
    /// The workload that it serves.
    pub workload: String,
    /// Whether its judge searches for cycles among transactions, which takes long.
    pub has_transactions: bool,
    /// One line: how the node works, or what the patch changes.
    pub summary: String,
    /// The paper or report from which the algorithm or the bug comes.
    pub source: String,
    /// The ids of the findings that show its bug; one of them must appear.
    pub breaks: Vec<String>,
    /// The name of the node without the patch.
    pub original: String,
    /// The patch, if this is a copy.
    pub patch: Option<Patch>,
    /// The exercise whose solution it is, if there is one.
    pub exercise: Option<String>,
    /// A node that is built from the same modules, so that its patches apply to this one, too.
    shares_bugs_of: Option<String>,
    /// Whether its original is only a model for the explorer.
    is_model: bool,
    order: u32,
    /// The paths of its type, and of the functions for the explorer.
    pub(crate) paths: Paths,
    /// The rest of the description, which the engines read.
    settings: toml::Table,
}

/// Whether a node is correct, and why it is there.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// An algorithm as published.
    Reference,
    /// A common design that cannot be correct.
    Broken,
    /// Another design that is correct, too.
    Variant,
    /// An algorithm that does too little for a workload, such as a single decision. It is explored,
    /// and not simulated.
    Model,
    /// A copy with one planted bug.
    #[serde(skip)]
    Bug,
}

/// Paths in Rust's syntax.
#[derive(Clone, Debug)]
pub(crate) struct Paths {
    pub(crate) node: String,
    pub(crate) judge: Option<String>,
    pub(crate) sketch: Option<String>,
}

/// A `node.toml`.
#[derive(Deserialize)]
struct Description {
    order: u32,
    kind: Kind,
    #[serde(rename = "type")]
    path: String,
    workload: String,
    #[serde(default)]
    transactions: bool,
    summary: String,
    source: String,
    #[serde(default)]
    breaks: Vec<String>,
    exercise: Option<String>,
    shares_bugs_of: Option<String>,
    #[serde(flatten)]
    settings: toml::Table,
}

/// The folders with patches, the kind of their copies, and the header with the summary.
const PATCHES: [(&str, Kind, &str); 2] =
    [("variants", Kind::Variant, "idea"), ("bugs", Kind::Bug, "mistake")];

/// The headers that a patch may have, besides its summary.
const HEADERS: [&str; 10] = [
    "breaks",
    "engine",
    "explore",
    "guide",
    "node",
    "sample",
    "scenario",
    "source",
    "unnoticed",
    "worse",
];

/// All nodes in reading order, then all copies by name.
///
/// # Errors
/// When a description or a patch cannot be read.
pub fn all() -> Result<Vec<Node>> {
    let files = || splitbrain_sources::paths().filter_map(|path| path.strip_prefix("nodes/"));
    let names = files().filter_map(|path| path.strip_suffix("/node.toml"));
    let mut nodes = names.map(original).collect::<Result<Vec<_>>>()?;
    nodes.sort_by_key(|node| node.order);
    let known = |name: &str| {
        let node = nodes.iter().find(|node| node.name == name);
        node.cloned().with_context(|| format!("nodes/{name}/node.toml does not exist"))
    };
    let mut copies = Vec::new();
    for path in files().filter_map(|path| path.strip_suffix(".patch")) {
        let [node, _, name] = path.split('/').collect::<Vec<_>>()[..] else {
            bail!("nodes/{path}.patch: patches must be in bugs/ or variants/");
        };
        let copy = copy(node, name, &known)?;
        copies.push(copy.with_context(|| format!("nodes/{path}.patch is in the wrong directory"))?);
    }
    for node in &nodes {
        let bugs = node.bugs_of_its_exercise().into_iter();
        copies.extend(bugs.map(|bug| node.with_bug(bug)).collect::<Result<Vec<_>>>()?);
    }
    copies.sort_by(|one, other| one.name.cmp(&other.name));
    Ok([nodes, copies].concat())
}

/// The node or copy with this name.
///
/// # Errors
/// When its description or its patch cannot be read.
pub fn find(name: &str) -> Result<Option<Node>> {
    match name.split_once('/') {
        Some((node, name)) => match copy(node, name, &original)? {
            None => shared_copy(node, name),
            found => Ok(found),
        },
        None if splitbrain_sources::text(&description_of(name)).is_none() => Ok(None),
        None => original(name).map(Some),
    }
}

/// A copy of a node with a patch from the directory of another one.
fn shared_copy(node: &str, name: &str) -> Result<Option<Node>> {
    let Some(variant) = find(node)? else { return Ok(None) };
    let Some(folder) = &variant.shares_bugs_of else { return Ok(None) };

    let copy = copy(folder, name, &|_| Ok(variant.clone()))?;
    Ok(copy.map(|copy| Node { name: format!("{node}/{name}"), ..copy }))
}

fn description_of(name: &str) -> String {
    format!("nodes/{name}/node.toml")
}

fn original(name: &str) -> Result<Node> {
    let file = description_of(name);
    let text = splitbrain_sources::text(&file).with_context(|| format!("{file} does not exist"))?;
    Node::described(name, text).context(file)
}

fn copy(node: &str, name: &str, original: &dyn Fn(&str) -> Result<Node>) -> Result<Option<Node>> {
    for (folder, kind, summary) in PATCHES {
        let file = format!("nodes/{node}/{folder}/{name}.patch");
        let Some(text) = splitbrain_sources::text(&file) else { continue };
        let patched =
            Patch::parse(text, BUG_LINES_MAX).map_err(|why| anyhow!(why)).and_then(|it| {
                let original = original(it.header("node").unwrap_or(node))?;
                Node { name: format!("{node}/{name}"), kind, ..original }.patched(it, summary)
            });
        return patched.map(Some).context(file);
    }
    if splitbrain_sources::text(&description_of(node)).is_none() {
        return Ok(None);
    }
    let node = original(node)?;
    node.bugs_of_its_exercise().contains(&name).then(|| node.with_bug(name)).transpose()
}

impl Node {
    /// The value of a header of its patch.
    pub fn header(&self, key: &str) -> Option<&str> {
        self.patch.as_ref()?.header(key).ok()
    }

    /// Whether this engine finds its planted bug: `sim`, `explore` or `scenario`.
    pub fn is_found_by(&self, engine: &str) -> bool {
        self.header("engine").is_some_and(|engines| engines.split(' ').any(|it| it == engine))
    }

    /// Whether it is meant for the simulator.
    pub fn is_simulated(&self) -> bool {
        !self.is_model && (self.kind != Kind::Bug || self.is_found_by("sim"))
    }

    /// The settings for the engines, as JSON.
    pub fn settings(&self) -> String {
        serde_json::to_string(&self.settings).expect("the keys of a table are texts")
    }

    fn described(name: &str, text: &str) -> Result<Self> {
        let mut keys: toml::Table = text.parse()?;
        if let Some(name) = keys.get("exercise").and_then(toml::Value::as_str) {
            for (key, value) in exercise::description(name)? {
                ensure!(
                    !keys.contains_key(&key),
                    "`{key}` cannot be set here because the node's exercise sets it"
                );
                keys.insert(key, value);
            }
        }
        let Description {
            order,
            kind,
            path,
            workload,
            transactions,
            summary,
            source,
            breaks,
            exercise,
            shares_bugs_of,
            mut settings,
        } = keys.try_into()?;
        settings.remove("concordance"); // for `cargo xtask concordance`
        let mut function = |key: &str| {
            let path = settings.get_mut("explore")?.as_table_mut()?.remove(key)?;
            Some(path.as_str().map_or_else(|| path.to_string(), String::from))
        };
        let paths = Paths { node: path, judge: function("judge"), sketch: function("sketch") };
        Ok(Self {
            name: name.into(),
            kind,
            workload,
            has_transactions: transactions,
            summary,
            source,
            breaks,
            original: name.into(),
            patch: None,
            exercise,
            shares_bugs_of,
            is_model: kind == Kind::Model,
            order,
            paths,
            settings,
        })
    }

    fn bugs_of_its_exercise(&self) -> Vec<&'static str> {
        let Some(exercise) = &self.exercise else { return Vec::new() };
        let folder = format!("course/{exercise}/bugs/");
        let bug = |path: &'static str| path.strip_prefix(&folder)?.strip_suffix(".patch");
        splitbrain_sources::paths().filter_map(bug).collect()
    }

    /// The copy with a planted bug of its exercise.
    fn with_bug(&self, bug: &str) -> Result<Self> {
        let exercise = self.exercise.as_deref().unwrap_or_default();
        let file = format!("course/{exercise}/bugs/{bug}.patch");
        let text = splitbrain_sources::text(&file).unwrap_or_default();
        let mut patch =
            Patch::parse(text, BUG_LINES_MAX).map_err(|why| anyhow!("{file}: {why}"))?;
        patch.file = format!("{}.rs", exercise::module(exercise));
        for (key, usual) in [("engine", "sim"), ("source", &self.source)] {
            if patch.header(key).is_err() {
                patch.headers.push((key.into(), usual.into()));
            }
        }
        let copy = Self { name: format!("{}/{bug}", self.name), kind: Kind::Bug, ..self.clone() };
        copy.patched(patch, "mistake").context(file)
    }

    /// Takes over what the headers of the patch say.
    fn patched(mut self, patch: Patch, summary: &str) -> Result<Self> {
        let is_known = |key: &str| key == summary || HEADERS.contains(&key);
        if let Some((key, _)) = patch.headers.iter().find(|(key, _)| !is_known(key)) {
            bail!("unknown header {key:?}; expected one of {summary}, {}", HEADERS.join(", "));
        }
        let header = |key| patch.header(key).map_err(|why| anyhow!(why));
        (self.summary, self.source) = (header(summary)?.into(), header("source")?.into());
        if self.kind == Kind::Bug {
            self.breaks = header("breaks")?.split_whitespace().map(String::from).collect();
            let is_engine = |engine: &&str| ["sim", "explore", "scenario"].contains(engine);
            if let Some(other) = header("engine")?.split(' ').find(|it| !is_engine(it)) {
                bail!("unknown engine {other:?}; expected sim, explore or scenario");
            }
        }
        let changes = format!("explore = {}", patch.header("explore").unwrap_or("{}"));
        let changes: toml::Table = changes.parse().context("invalid `explore` header")?;
        let changes =
            changes["explore"].as_table().context("the `explore` header must be a table")?;
        let explore = self.settings.entry("explore").or_insert(toml::Table::new().into());
        let explore = explore.as_table_mut().context("`explore` must be a table")?;
        explore.extend(changes.clone());
        if self.kind == Kind::Variant || !header("engine")?.contains("explore") {
            // Nobody has checked that the small cluster is large enough for this copy.
            explore.remove("complete");
        }
        self.patch = Some(patch);
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DESCRIPTION: &str = "order = 1\nkind = \"reference\"\ntype = \"a::A\"\nworkload = \"w\"\n\
        summary = \"s\"\nsource = \"p\"\ntolerates = [\"liars\"]\n\
        [explore]\nnodes = 2\ncrashes = 1\nsketch = \"b::show\"\n";

    fn patched(headers: &str) -> Result<Node> {
        let text = format!("# mistake: m\n# source: q\n# breaks: X Y\n{headers}--- a.rs\n@@\n-a\n");
        let patch = Patch::parse(&text, 1).unwrap();
        Node { kind: Kind::Bug, ..Node::described("a", DESCRIPTION)? }.patched(patch, "mistake")
    }

    #[test]
    fn a_copy_has_the_settings_of_its_original_with_the_changes_of_its_patch() {
        let copy = patched("# engine: sim explore\n# explore: { nodes = 4 }\n").unwrap();
        assert_eq!(copy.settings(), r#"{"explore":{"crashes":1,"nodes":4},"tolerates":["liars"]}"#);
        assert_eq!((copy.paths.sketch.as_deref(), &*copy.summary), (Some("b::show"), "m"));
        assert!(copy.is_simulated() && copy.is_found_by("explore"));
        assert!(!patched("# engine: scenario\n").unwrap().is_simulated());
    }

    #[test]
    fn a_wrong_header_is_refused() {
        for (headers, why) in [
            ("", "`# engine: ...` is missing"),
            ("# engine: sin\n", "unknown engine \"sin\""),
            ("# engine: sim\n# explor: {}\n", "unknown header \"explor\""),
            ("# engine: sim\n# explore: 4\n", "must be a table"),
        ] {
            let error = patched(headers).unwrap_err().to_string();
            assert!(error.contains(why), "{headers}: {error}");
        }
    }

    #[test]
    fn a_variant_takes_the_patches_of_the_node_whose_bugs_it_shares() {
        let all = all().unwrap();
        let shared = |variant: &Node| {
            let bugs = all.iter().filter(|it| it.patch.is_some());
            let bugs = bugs.filter(|it| Some(&it.original) == variant.shares_bugs_of.as_ref());
            Vec::from_iter(bugs.map(|it| it.name.replacen(&it.original, &variant.name, 1)))
        };

        let names = Vec::from_iter(all.iter().filter(|it| it.patch.is_none()).flat_map(shared));
        assert!(names.contains(&"swim-broadcast/does-not-object".into()));
        for name in names {
            let copy = find(&name).unwrap().unwrap();
            assert!(name.starts_with(&format!("{}/", copy.original)), "{name}");
            crate::Sources::of(&copy).unwrap();
        }
    }

    #[test]
    fn each_name_finds_its_own_node() {
        let all = all().unwrap();
        for (at, node) in all.iter().enumerate() {
            assert!(all[..at].iter().all(|other| other.name != node.name), "{} twice", node.name);
            assert_eq!(find(&node.name).unwrap().unwrap().settings(), node.settings());
        }
        for name in ["", "/", "..", "echo/", "echo/../echo", "echo/bugs"] {
            assert!(find(name).unwrap().is_none(), "{name}");
        }
    }
}
