//! The table of planted bugs, from the headers of their patches.

use std::io;

use crate::findings;
use crate::project::{Project, invalid};

pub(crate) const PAGE: &str = "bugs.md";
pub(crate) const SOURCE: &str = "nodes/";

const INTRODUCTION: &str = "\
# Planted bugs

Each planted bug adds one realistic mistake to a correct node. For practice, read a description, \
predict how the node will fail and then run it.

- `splitbrain sim NAME` finds most of these bugs with random simulation.
- Bugs marked *explored* need a dozen steps in just the right order, which `splitbrain explore \
NAME` will find.
- Bugs marked *scenario* take even more steps, so we've scripted them. See `splitbrain demo list`.

The *found as* column lists the findings that can reveal each bug. The first run takes a few extra \
seconds while splitbrain compiles the node.
";
const TABLE_HEADER: &str = "| name | mistake | found as |\n|---|---|---|\n";
/// The engines that a patch can name, and what their headings end with.
const ENGINES: [(&str, &str); 3] =
    [("sim", ""), ("explore", " (explored)"), ("scenario", " (scenario)")];

struct Bug<'a> {
    node: &'a str,
    engine: String,
    row: String,
}

pub(crate) fn page(project: &Project) -> io::Result<String> {
    let mut bugs = Vec::new();
    for file in project.files(SOURCE, ".patch") {
        bugs.extend(read(file, &project.text(file)?)?);
    }
    let mut page = String::from(INTRODUCTION);
    for (engine, suffix) in ENGINES {
        let mut node = "";
        for bug in bugs.iter().filter(|bug| bug.engine.starts_with(engine)) {
            if bug.node != node {
                node = bug.node;
                page += &format!("\n## {node}{suffix}\n\n{TABLE_HEADER}");
            }
            page += &bug.row;
        }
    }
    Ok(page)
}

/// Returns `None` if the patch is not a planted bug.
fn read<'a>(file: &'a str, patch: &str) -> io::Result<Option<Bug<'a>>> {
    let path = file[SOURCE.len()..].trim_end_matches(".patch");
    let Some((node, name)) = path.split_once("/bugs/") else { return Ok(None) };
    let field = |key: &str| {
        let prefix = format!("# {key}: ");
        let value = patch.lines().find_map(|line| line.strip_prefix(&prefix));
        value.ok_or_else(|| invalid(file, &format!("no line starts with `{prefix}`")))
    };
    let link = |id: &str| format!("[`{id}`]({})", findings::section(id));
    let links: Vec<String> = field("breaks")?.split_whitespace().map(link).collect();
    let row = format!("| `{node}/{name}` | {} | {} |\n", field("mistake")?, links.join(" "));
    Ok(Some(Bug { node, engine: field("engine")?.into(), row }))
}
