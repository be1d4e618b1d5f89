//! A blank page for an exercise: the signatures of the handlers, and nothing else.
//!
//! IDEA        The skeleton of the exercise names the workload and the node. The rest of the page
//!             is the same for all exercises. So a new exercise has a blank page at once.
//! RULES       The page compiles without a warning. Its node answers nobody, so it fails.

use std::fmt::Write as _;

use splitbrain_builder::{node_type, topics};
use splitbrain_core::SharedSort;

use crate::commands::grading::encoded_messages::{ENCODED, PLAIN};
use crate::commands::lab::function_exercises::blank_impl;
use crate::folder::Folder;
use crate::kind::Harness;

/// The blank page of an exercise; `None` if the skeleton has no node.
pub(crate) fn page(folder: &Folder) -> Option<String> {
    if folder.kind.harness == Harness::Function {
        return crate::commands::lab::function_exercises::blank_page(folder.skeleton);
    }
    let lines = || folder.skeleton.lines();
    let title = lines().next()?.strip_prefix("//! ")?;
    let node = lines().find_map(|line| line.strip_prefix("impl Node for ")?.strip_suffix(" {"))?;
    let call = if folder.skeleton.contains(ENCODED) { ENCODED } else { PLAIN };
    let page = beside_given(folder, node).or_else(|| alone(folder, node))?;
    let (home, sources) = match topics::of_workload(&folder.exercise.workload) {
        Some(package) => (package.replace('-', "_"), topics::folder(package) + "src"),
        None => ("splitbrain::workload".into(), "crates/base/core/src/workload".into()),
    };
    Some(
        page.replace("HOME", &home)
            .replace("SOURCES", &sources)
            .replace("WORKLOAD", &folder.exercise.workload.replace('-', "_"))
            .replace("TITLE", title)
            .replace(PLAIN, call)
            .replace("NODE_TYPE", node),
    )
}

/// The page for the only type of node in its cluster.
fn alone(folder: &Folder, node: &str) -> Option<String> {
    let lines = || folder.skeleton.lines();
    let api =
        lines().find_map(|line| line.trim().strip_prefix("type Api = ")?.strip_suffix(';'))?;
    // `echo::Echo` needs the module itself, because the node is called `Echo`, too.
    let mut used = [if api.contains("::") { "self" } else { api }, "Request"];
    used.shared_sort_by_key(|name| (*name != "self", *name));
    let page = PAGE.replace("USED", &used.join(", ")).replace("API", api);
    let cluster = node_type(folder.skeleton)?;
    let Some((wrapper, _)) = cluster.split_once('<') else { return Some(page) };
    // A type around the node has a trait for it, which the same line imports.
    let import = lines().find(|line| line.starts_with("use ") && line.contains(wrapper))?;
    let is_its = |line: &&str| {
        let name = line.strip_prefix("impl ").and_then(|it| it.split_once(" for "));
        name.is_some_and(|(name, _)| import.contains(name))
    };
    let handlers = blank_impl(lines().skip_while(|line| !is_its(line)))?;
    Some(
        page.replacen("\n\n#[derive", &format!("\n{import}\n\n#[derive"), 1)
            .replace("fn main()", &format!("{handlers}\nfn main()"))
            .replace("::<NODE_TYPE>", &format!("::<{wrapper}<{node}>>")),
    )
}

/// The page for a node that shares its cluster, its workload and its messages with given nodes;
/// `None` if the exercise has none.
fn beside_given(folder: &Folder, node: &str) -> Option<String> {
    let (exercise, workload) = (&folder.exercise, folder.exercise.workload.replace('-', "_"));
    let (cluster, mut aliases) = (node_type(folder.skeleton)?, String::new());
    let names = || exercise.given.iter().filter_map(|path| path.rsplit("::").next());
    for (name, path) in names().zip(&exercise.given) {
        // The parameter is the type of the learner's own messages.
        let own = if cluster.contains(&format!("{name}<")) { "<()>" } else { "" };
        let [of_workload, other] =
            [format!("HOME::WORKLOAD::{name}"), format!("splitbrain::{path}")];
        let path = if path.starts_with(&workload) { of_workload } else { other };
        _ = writeln!(aliases, "type {name} = {path}{own};");
    }
    let given = names().next()?;
    let imports = format!(
        "use splitbrain::load::Both;\n\
         use splitbrain::{{Context, Node, NodeId, Request, RequestId}};\n\n{aliases}"
    );
    let usual = "use HOME::WORKLOAD::{USED};\n\
                 use splitbrain::{Context, Node, NodeId, RequestId};\n";
    Some(
        PAGE.replace(usual, &imports)
            .replace("API", &format!("<{given} as Node>::Api"))
            .replace("Message = ()", &format!("Message = <{given} as Node>::Message"))
            .replace("_request: Request", "_request: Request<Self>")
            .replace("_message: ()", "_message: Self::Message")
            .replace("::<NODE_TYPE>", &format!("::<{}>", exercise.cluster_of(node))),
    )
}

const PAGE: &str = "\
//! TITLE
//!
//! README.md in this directory describes the task. NODE.md in the lab directory lists the functions
//! that a node can use. The request and response types are in
//! .splitbrain/library/SOURCES/WORKLOAD.rs

use HOME::WORKLOAD::{USED};
use splitbrain::{Context, Node, NodeId, RequestId};

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct NODE_TYPE {}

impl Node for NODE_TYPE {
    type Api = API;
    type Message = ();
    type Timer = ();
    type Disk = ();

    fn start(_cx: &mut Context<Self>) -> Self {
        Self {}
    }

    fn on_request(&mut self, _cx: &mut Context<Self>, _id: RequestId, _request: Request) {}

    fn on_message(&mut self, _cx: &mut Context<Self>, _from: NodeId, _message: ()) {}

    fn on_timer(&mut self, _cx: &mut Context<Self>, _timer: ()) {}
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<NODE_TYPE>()
}
";

#[cfg(test)]
mod tests {
    use crate::folder::exercises;

    use super::*;

    /// `cargo xtask course` compiles all of these pages.
    #[test]
    fn every_exercise_has_a_blank_page() {
        for folder in exercises() {
            let page = page(folder).unwrap();
            for part in ["TITLE", "HOME", "WORKLOAD", "USED", "NODE_TYPE", "API"] {
                assert!(!page.contains(part), "{}: {part} is left\n{page}", folder.name);
            }
            assert!(!page.contains("TODO"), "{}", folder.name);
        }
        let echo = page(&exercises()[0]).unwrap();
        assert!(echo.contains("workload::echo::{self, Request};"), "{echo}");
        assert!(echo.contains("type Api = echo::Echo;"), "{echo}");
    }
}
