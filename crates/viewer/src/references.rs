//! Where the texts of a run lead: a finding's id to the manual, and a line of code to its file.
//!
//! RULES       Neither a request nor a run chooses a file. A run names its node. The server lists
//!             the files of that node, if it is built in or an exercise of this lab folder, and a
//!             request has a position in this list.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;

use splitbrain_builder::Sources;
use splitbrain_checkers::show::place::escaped;
use splitbrain_run_files::open::Kept;
use splitbrain_run_files::picture;
use splitbrain_term::text::shown;

use crate::pages::document;
use crate::server::{Answer, DATA};
use crate::site::{Site, chart, trace, written};

/// The address of the manual's section on each finding, by its id.
pub(crate) fn findings() -> BTreeMap<&'static str, String> {
    let mut all = BTreeMap::new();
    for (file, text) in splitbrain_sources::files_in("docs/appendix/") {
        let family = file.strip_prefix("findings-").and_then(|it| it.strip_suffix(".md"));
        let Some(family) = family else { continue };
        for id in text.lines().filter_map(|line| line.strip_prefix("## ")) {
            all.insert(id, format!("/manual/appendix/findings-{family}#{}", id.to_lowercase()));
        }
    }
    // An id such as `G0-realtime` has the section of `G0`.
    let section = |id: &'static str| all.get(id).or_else(|| all.get(id.rsplit_once('-')?.0));
    splitbrain_checkers::ids().filter_map(|id| Some((id, section(id)?.clone()))).collect()
}

/// The id of a finding as a link.
pub(crate) fn finding(id: &str) -> String {
    picture::link(id, 40, &|id| findings().remove(id))
}

/// A file of a run's node.
struct File {
    /// The names that a run may have for it; the first one is the title.
    names: Vec<String>,
    text: String,
    /// Why the text may differ from the one that has run.
    doubt: Option<&'static str>,
}

fn files(site: &Site, run: &Path) -> Vec<File> {
    let about = site.about(run).unwrap_or_default();
    let program = about.program.unwrap_or_default();
    let exercise = (site.lab.exercises)().into_iter().find(|(name, _)| *name == program);
    let mut all = Vec::new();
    if let Some((name, _)) = exercise.filter(|_| site.is_here() && run.is_dir()) {
        let path = format!("exercises/{name}/{}.rs", name.replace('-', "_"));
        let is_newer = written(path.as_ref()) > trace(run).ok().and_then(|file| written(&file));
        let doubt = is_newer.then_some("This file has changed since the run");
        let text = std::fs::read_to_string(&path).ok();
        all.extend(text.map(|text| File { names: vec![path], text, doubt }));
    }
    let Ok(Some(node)) = splitbrain_builder::find(&program) else { return all };
    let sources = Sources::of(&node).unwrap_or_default().files;
    let is_ours = about.made_by.is_some_and(|it| it.ends_with(env!("CARGO_PKG_VERSION")));
    let doubt = (!is_ours).then_some("This run was recorded by a different version of splitbrain");
    let last = |path: &str| path.rsplit('/').next().unwrap_or_default().to_owned();
    for (path, text) in &sources {
        // A run of a planted bug has only the last part of each path. It may fit several files.
        let is_clear = sources.keys().filter(|other| last(other) == last(path)).count() == 1;
        let whole = node.patch.is_none().then(|| format!("crates/simulator/algorithms/src/{path}"));
        let names = whole.into_iter().chain(is_clear.then(|| last(path))).collect();
        all.push(File { names, text: text.clone(), doubt });
    }
    all
}

/// The address of each file of a run's node, by the names that the run may have for it.
pub(crate) fn code(site: &Site, name: &str, run: &Path) -> BTreeMap<String, String> {
    let mut all = BTreeMap::new();
    for (number, file) in files(site, run).into_iter().enumerate() {
        all.extend(file.names.into_iter().map(|it| (it, format!("/runs/{name}/code/{number}"))));
    }
    all
}

const CHART: &str = "Load, goodput, latency and queues over time";

/// The content of a run's page without scripts.
pub(crate) fn linked(kept: &Kept, name: &str, site: &Site, run: &Path) -> String {
    let (findings, code) = (findings(), code(site, name, run));
    let body = picture::linked_body(kept, name, &|text| match text.rsplit_once(':') {
        Some((file, line)) => Some(format!("{}#L{}", code.get(file)?, line.parse::<u32>().ok()?)),
        None => findings.get(text).cloned(),
    });
    let picture = format!("</h1>\n<img src=\"{DATA}runs/{name}/chart\" alt=\"{CHART}\">");
    let body = if chart(run).is_some() { body.replacen("</h1>", &picture, 1) } else { body };
    // In a narrower column, the texts of the picture would be too small.
    format!("<style>main{{max-width:1000px}}</style>\n{body}")
}

/// The chosen line is marked, and stands below the lines that lead to it.
const STYLE: &str = "main{max-width:980px}pre{white-space:pre-wrap;overflow-wrap:anywhere}\
pre span{display:block;padding-left:6ch;text-indent:-6ch;scroll-margin-top:40vh}\
pre b{font-weight:400;color:var(--muted);user-select:none}\
pre :target{background:var(--band-1);outline:2px solid var(--client)}";

/// The page of a file, for the address `RUN/code/NUMBER`.
pub(crate) fn page(address: &str, site: &Site) -> Option<Answer> {
    let (run, number) = address.split_once("/code/")?;
    let file = files(site, &site.path(run)?).into_iter().nth(number.parse().ok()?)?;
    let title = escaped(file.names.first()?);
    let doubt = file.doubt.map_or(String::new(), |why| format!(" {why}, so lines may have moved."));
    let mut body = format!(
        "<style>{STYLE}</style>\n<h1>{title}</h1>\n<p>Source code for run <a \
         href=\"/runs/{run}\"><u>{run}</u></a>.{doubt}</p>\n<pre>"
    );
    for (number, line) in (1..).zip(file.text.lines()) {
        let line = escaped(&shown(&line.replace('\t', "    "), 1_000));
        _ = write!(body, "<span id=\"L{number}\"><b>{number:>4}  </b>{line}</span>");
    }
    Some(Answer::page(&document(&title, &(body + "</pre>\n"))))
}
