//! Completes a learner's store with the modules that they haven't written yet.
//!
//! A log alone can't respond to `redis-cli`, so the course provides a node until stage 2 and a
//! server until stage 7. They are added to a copy of the store, in a separate `provided` directory.
//! The learner's own files never change, so their medals stay valid.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use splitbrain_search::grade::Medal;

use crate::commands::lab::Lab;
use crate::commands::lab::snapshot::Snapshot;
use crate::folder::Folder;
use crate::project::{Files, Stage, project};

pub(crate) const MAIN: &str = "store/src/main.rs";
pub(crate) const DIRECTORY: &str = "store/provided";
/// The first step that tests replication in every design.
pub(crate) const REPLICATION_STEP: &str = "store-replicas";
/// Advice for a store that compiles by itself, but not with the provided modules.
pub(crate) const REQUIREMENTS: &str = "The course's server needs the types `log::Log` and \
    `node::Machine`, and a `Wal` disk whose contents implement `Serialize` and `Deserialize`.";

const NODE: &str = "node";
const SERVER: &str = "server";
const CREDIT: &str = "// Provided by the splitbrain course.\n\n";
/// The message in the starter code's `server.rs`, which a lab may have from an earlier release.
const PLACEHOLDERS: [&str; 2] =
    ["the server of stage 7 is not written yet", "the stage 7 server is not implemented yet"];

/// Which modules the course provides.
#[derive(Clone, Copy)]
pub(crate) struct Provided {
    pub(crate) node: bool,
    pub(crate) server: bool,
}

impl Provided {
    /// The modules that the learner hasn't started on.
    pub(crate) fn for_serving(lab: &Lab, store: &Snapshot) -> Self {
        let code = store.text("store/src/server.rs".as_ref());
        let server = PLACEHOLDERS.iter().any(|placeholder| code.contains(placeholder));
        Self { node: server && node_stage(lab).is_none(), server }
    }

    /// The modules that none of these passing steps have tested.
    pub(crate) fn for_export(steps: &[&Folder], has_extensions: bool) -> Self {
        let is_tested =
            |module| steps.iter().filter_map(|step| step.stage()).any(|it| builds(it, module));
        let server = !has_extensions && !is_tested(SERVER);
        Self { node: server && !is_tested(NODE), server }
    }

    /// Returns a copy of the store that uses the provided modules.
    pub(crate) fn add_to(self, store: &Snapshot) -> Result<Snapshot> {
        let mut store = store.clone();
        if self.node {
            replace_node(&mut store, "provided/node.rs")?;
        }
        if self.server {
            let stages = project().stages.iter().filter(|stage| builds(stage, SERVER));
            let files = stages.flat_map(Stage::ours).map(|(file, text)| {
                (file.replace("server.rs", "server/mod.rs").replace("src/", ""), text)
            });
            replace(&mut store, SERVER, "server/mod.rs", files.collect())?;
        }
        Ok(store)
    }
}

/// Replaces the store's node with a file from `course/store`.
pub(crate) fn replace_node(store: &mut Snapshot, source: &str) -> Result<()> {
    let text = crate::project::text(source).map_err(anyhow::Error::msg)?;
    replace(store, NODE, "node.rs", [("node.rs".into(), text.into())].into())
}

/// The latest stage of the node in which the learner has passed or adopted a step.
pub(crate) fn node_stage(lab: &Lab) -> Option<&'static Stage> {
    let mut stages = project().stages.iter().filter(|stage| builds(stage, NODE));
    stages.rfind(|stage| stage.steps.iter().any(|step| has_passed(lab, step)))
}

/// Whether the learner has passed or adopted this step, or a later one in the same module.
pub(crate) fn has_reached(lab: &Lab, name: &str) -> bool {
    let mut steps = project().steps().skip_while(|step| step.name != name).peekable();
    let Some(stage) = steps.peek().and_then(|step| step.stage()) else { return false };
    steps
        .filter(|step| step.stage().is_some_and(|it| it.shares_a_module(stage)))
        .any(|step| has_passed(lab, step))
}

fn has_passed(lab: &Lab, step: &Folder) -> bool {
    lab.has(step, Medal::Correct) || step.stage().is_some_and(|stage| lab.is_ours(stage))
}

fn builds(stage: &Stage, module: &str) -> bool {
    stage.modules.iter().any(|name| name == module)
}

/// Replaces a module with `files`, of which `root` is the one that `main.rs` should load.
fn replace(store: &mut Snapshot, module: &str, root: &str, files: Files) -> Result<()> {
    let declaration = format!("mod {module};");
    let mut lines = Vec::from_iter(store.text(MAIN.as_ref()).lines());
    let declares =
        |line: &&str| line.split("//").next().is_some_and(|it| it.contains(&declaration));
    let at = lines.iter().position(declares).with_context(|| {
        format!("cannot add the course's {module}, because {MAIN} has no `{declaration}` line")
    })?;
    let attribute = format!("#[path = \"../provided/{root}\"]");
    lines.insert(at, &attribute);
    let main = lines.join("\n") + "\n";
    let own = Path::new(MAIN).with_file_name(module);
    store.files.retain(|file, _| !file.with_extension("").starts_with(&own));
    store.files.insert(MAIN.into(), main.into());
    for (file, text) in files {
        store.files.insert(PathBuf::from(DIRECTORY).join(file), format!("{CREDIT}{text}").into());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_placeholder_server_is_recognized() {
        let server = &project().skeleton()["src/server.rs"];
        assert!(PLACEHOLDERS.iter().any(|placeholder| server.contains(placeholder)));
    }
}
