//! What differs for an exercise that is a function: it has inputs in place of clusters, and no run.

use std::fmt::Write as _;

use splitbrain_search::grade::Clusters;
use splitbrain_sim::Variety;
use splitbrain_term::text::plural;

use crate::project::lessons;

/// What the exercise with this name is tested in.
pub(crate) fn trial(exercise: &str) -> &'static str {
    let folder = lessons().find(|folder| folder.name == exercise);
    folder.map_or("run", |folder| folder.kind.texts.trial)
}

/// The inputs of these clusters in words.
pub(crate) fn inputs(clusters: &Clusters) -> String {
    let inputs = plural(clusters.count(), "random input");
    if clusters.variety == Variety::Swarm { inputs + ", including edge cases" } else { inputs }
}

/// The skeleton with nothing but the functions of its trait; `None` if it implements none.
pub(crate) fn blank_page(skeleton: &str) -> Option<String> {
    let title = skeleton.lines().next()?;
    let used = skeleton.lines().find(|line| line.starts_with("use splitbrain"))?;
    let lines = skeleton.lines().skip_while(|line| !line.starts_with("impl "));
    let head = lines.clone().next()?;
    let name = head.strip_suffix(" {")?.rsplit(' ').next()?;
    let above = skeleton.split_once(&format!("struct {name} ")).and_then(|it| it.0.lines().last());
    let derives = above.filter(|line| line.starts_with("#[derive")).map(|line| format!("{line}\n"));
    let derives = derives.unwrap_or_default();
    let (functions, (_, main)) = (blank_impl(lines)?, skeleton.split_once("\nfn main()")?);
    Some(format!(
        "{title}\n//!\n//! README.md in this directory describes the \
         task.\n\n{used}\n\n{derives}struct {name} {{}}\n\n{functions}\nfn main(){main}"
    ))
}

/// The `impl` with which these lines begin, without the bodies of its functions.
pub(crate) fn blank_impl<'a>(mut lines: impl Iterator<Item = &'a str>) -> Option<String> {
    let mut page = lines.next()?.to_owned();
    for line in lines.take_while(|line| *line != "}").filter(|line| line.starts_with("    fn ")) {
        let unused = line.replace(", ", ", _").replace('(', "(_").replace("(_&", "(&");
        let unused = unused.replace("__", "_");
        let body = if line.ends_with("-> Self {") { "Self {}" } else { "todo!()" };
        _ = write!(page, "\n{unused}\n        {body}\n    }}\n");
    }
    Some(page + "}\n")
}
