//! Generates the results in the "Bugs found" page from the `project.toml` files.

use std::fs;

use anyhow::{Context, Result};

use super::manifest::{Finding, Origin, Project, Status};
use crate::manual::anchor;
use crate::tree::Tree;

const PAGE: &str = "docs/reference/bugs-found.md";
const MARKER: &str =
    "<!-- `cargo xtask projects --write-page` generates the rest of this page. -->";
const STATUSES: [(Status, &str); 3] = [
    (Status::NoReportFound, "No report found"),
    (Status::AlreadyReported, "Already reported"),
    (Status::Documented, "Documented behaviour"),
];

/// A project, and the name of its directory.
type Entry<'a> = (&'a str, Project);

pub(super) fn write(tree: &Tree) -> Result<()> {
    fs::write(tree.root.join(PAGE), updated(tree)?).context(PAGE)
}

pub(crate) fn is_current(tree: &Tree) -> Result<bool> {
    Ok(tree.text(PAGE)? == updated(tree)?)
}

fn updated(tree: &Tree) -> Result<String> {
    let page = tree.text(PAGE)?;
    let (introduction, _) =
        page.split_once(MARKER).with_context(|| format!("{PAGE} needs the line {MARKER}"))?;
    let read = |name| Ok((name, Project::read(tree, name)?));
    let projects: Vec<Entry<'_>> =
        Project::names(tree).into_iter().map(read).collect::<Result<_>>()?;
    Ok(format!("{introduction}{MARKER}\n{}", results(&projects)))
}

fn results(projects: &[Entry<'_>]) -> String {
    let (mut rows, mut sections) = (String::new(), String::new());
    for (status, label) in STATUSES {
        let findings = Vec::from_iter(findings(projects).filter(|it| it.1.status == status));
        if !findings.is_empty() {
            sections += &format!("\n## {label}\n");
        }
        for ((directory, Project { name, version, .. }), finding) in findings {
            let title = &finding.title;
            let heading = format!("{name} {version}: {title}");
            rows += &format!("| {name} {version} | [{title}](#{}) | {label} |\n", anchor(&heading));
            sections += &format!("\n### {heading}\n\n{}", details(directory, finding));
        }
    }
    let (totals, passes) = (totals(projects), passes(projects));
    let header = "| Project | Finding | Status |\n|---|---|---|";
    format!("\n## Summary\n\n{totals}\n\n{header}\n{rows}{sections}{passes}")
}

fn findings<'a>(projects: &'a [Entry<'_>]) -> impl Iterator<Item = (&'a Entry<'a>, &'a Finding)> {
    projects.iter().flat_map(|entry| entry.1.findings.iter().map(move |it| (entry, it)))
}

fn totals(projects: &[Entry<'_>]) -> String {
    let all = || findings(projects).map(|it| it.1);
    let [new, reported, documented] =
        STATUSES.map(|(status, _)| all().filter(|it| it.status == status).count());
    let documented = match documented {
        0 => String::new(),
        count => format!(" The documentation describes another {count}."),
    };
    format!(
        "We tested {} projects and confirmed {} findings. We found no report for {new} of them, \
         and {reported} were already reported.{documented} In {} cases, the source or an existing \
         report suggested the problem before we ran the test. The others first appeared in a \
         simulation.",
        projects.len(),
        all().count(),
        all().filter(|it| it.found_by == Origin::Reading).count(),
    )
}

fn details(directory: &str, finding: &Finding) -> String {
    let Finding { happens, promise, promise_url, cause, upstream, .. } = finding;
    let mut text =
        format!("{happens}\n\n- Promise: {promise} ([source]({promise_url}))\n- Cause: {cause}\n");
    if !upstream.is_empty() {
        let label = if finding.status == Status::AlreadyReported { "Reports" } else { "Related" };
        let links = Vec::from_iter(upstream.iter().map(|url| format!("<{url}>")));
        text += &format!("- {label}: {}\n", links.join(", "));
    }
    let link = link("test files", directory);
    text + &format!("- Reproduce: `cargo xtask projects --only={directory}` ({link})\n")
}

fn passes(projects: &[Entry<'_>]) -> String {
    let mut text = String::from(
        "\n## Tests that passed\n\n\
         These tests are short, so a pass does not show that a project is free of bugs. The number \
         of runs includes the fault-free one. Some projects also have a finding above, which \
         involves another API, setting or fault.\n\n\
         | Project | Kind | Language | What was checked | Runs | Faults |\n\
         |---|---|---|---|---|---|\n",
    );
    for (directory, Project { name, version, kind, language, passed, .. }) in projects {
        for pass in passed {
            text += &format!(
                "| {} {version} | {kind} | {language} | {} ([source]({})) | {} | {} |\n",
                link(name, directory),
                pass.checks,
                pass.promise_url,
                pass.option("--runs").unwrap_or_default(),
                pass.option("--faults").unwrap_or("default").replace(',', ", "),
            );
        }
    }
    text
}

fn link(text: &str, directory: &str) -> String {
    format!("[{text}](../../demos/projects/{directory}/)")
}

#[cfg(test)]
mod tests {
    use super::super::manifest::EXAMPLE;
    use super::*;

    #[test]
    fn lists_findings_by_status_and_says_how_much_a_pass_covered() {
        let page = results(&[("queue", Project::parse(EXAMPLE).unwrap())]);
        assert!(page.contains("(#queue-10-get-loses-a-job) | No report found |"), "{page}");
        assert!(page.contains("no report for 1 of them, and 0 were"), "{page}");
        assert!(page.contains("| 4 | crash |") && !page.contains("## Already reported"), "{page}");
    }
}
