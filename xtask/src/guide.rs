//! `cargo xtask guide`: generates parts of the guide, and checks the rest.
//!
//! PROBLEM     A guide becomes outdated: the code changes, the program prints other texts, a figure
//!             shows an old run.
//! IDEA        Everything that can be generated is generated: the glossary's backlinks, listings
//!             and figures. The written text is checked against the code and the program. `--check`
//!             writes nothing, and fails where this chore would write something.
//! RULES       Generated pages are up to date. Links lead somewhere. Every page is in SUMMARY.md
//!             under its title. Every term of the glossary is introduced once, with
//!             `[**term**](glossary.md#term)`. Console examples show the real output. Commands name
//!             existing nodes. Stills are equal to what the stage draws. Chapters end with two
//!             questions, a case and the next lesson's problem, and their sources are links.
//!             Recorded figures and cases show what the real servers answer now, and each listing
//!             of SQL or Redis is in a figure.
//! CAVEATS     Only people can say whether a page is easy to understand.

mod cases;
pub(crate) mod glossary;
mod lessons;
mod links;
mod predictions;
mod program;
mod recorded;
mod rules;
mod scripts;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use anyhow::{Context, Result, ensure};

use crate::listing;
use crate::tree::Tree;
use crate::web;
pub(crate) use cases::{CASE, RUNS as CASE_RUNS};
pub(crate) use lessons::{BREAK, IDEAS, NEXT, OPENING};
use links::{Chapters, GLOSSARY};
pub(crate) use predictions::PREDICT;
pub(crate) use program::figures;
pub(crate) use rules::{RULE, WRITE};

/// The folder of the guide's pages.
const FOLDER: &str = "guide/src/";

/// A complaint: the page, the line (0 for the whole page), and the problem.
struct Wrong {
    page: String,
    line: usize,
    what: String,
}

/// Generates the pages, or checks them. Returns whether all is well.
pub(crate) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    let is_set = |name: &str| options.iter().any(|option| option == name);
    let (check, quick) = (is_set("--check"), is_set("--quick"));
    let chosen = options.iter().find_map(|option| option.strip_prefix("--program="));
    let only = options.iter().find_map(|option| option.strip_prefix("--only="));
    let is_run = |page: &String| only.is_none_or(|only| only.split(',').any(|it| it == page));
    let program = if quick { None } else { Some(program::Program::find(tree, chosen)?) };

    let mut wrong = Vec::new();
    let mut texts = written(tree)?;
    let glossary = glossary::with_backlinks(&texts)?;
    settle(tree, GLOSSARY, glossary.as_bytes(), check, &mut wrong)?;
    texts.insert(GLOSSARY.into(), glossary);
    if let Some(program) = &program {
        let pages = texts.iter().filter(|(page, _)| is_run(page));
        let own_cases = Vec::from_iter(pages.clone().flat_map(|(_, text)| cases::shown(text)));
        let shown: BTreeSet<_> = pages.flat_map(|(_, text)| figures(text)).collect();
        ensure!(web::is_installed(tree, "node"), "node is missing: install the package nodejs");
        let recordings = shown.iter().filter_map(|name| recorded::name(name));
        wrong.extend(recorded::play(tree, &Vec::from_iter(recordings), check)?);
        wrong.extend(cases::play(tree, only.map(|_| &own_cases[..]), check)?);
        for name in shown {
            let Some(drawn) = scripts::render(tree, program, name)? else { continue };
            settle(tree, &format!("figures/{name}.svg"), &drawn, check, &mut wrong)?;
        }
    }
    wrong.extend(unused_figures(tree, &texts));
    for (page, text) in &mut texts {
        let filled = listing::refill(tree, text).with_context(|| format!("{FOLDER}{page}"))?;
        let filled = lessons::refill(tree, &filled)?;
        let filled = rules::refill(tree, &filled).with_context(|| format!("{FOLDER}{page}"))?;
        if filled != *text {
            settle(tree, page, filled.as_bytes(), check, &mut wrong)?;
            *text = filled;
        }
    }
    wrong.extend(lessons::lacks(&texts));
    wrong.extend(lessons::missing_from_map(&texts));
    wrong.extend(lessons::dead_ends(&texts));
    wrong.extend(cases::check(tree, &texts)?);
    wrong.extend(rules::check(tree, &texts));
    wrong.extend(predictions::check(tree, &texts)?);
    wrong.extend(recorded::never_run(tree, &texts));
    let chapters = Chapters::read(&texts);
    wrong.extend(chapters.links(tree));
    wrong.extend(chapters.summary());
    wrong.extend(chapters.terms(&links::terms(&texts[GLOSSARY])));
    if let Some(program) = &program {
        wrong.extend(program.commands(&chapters.order, &texts)?);
        let pages: Vec<String> = chapters.order.iter().filter(|it| is_run(it)).cloned().collect();
        wrong.extend(program.examples(&pages, &texts)?);
    }
    for Wrong { page, line, what } in &wrong {
        println!("{FOLDER}{page}:{line}: {what}");
    }
    println!("guide: {} pages, {} complaints", texts.len(), wrong.len());
    Ok(wrong.is_empty())
}

/// Stills that no page shows. A script may outlive its still, because shared links refer to it.
fn unused_figures(tree: &Tree, texts: &BTreeMap<String, String>) -> Vec<Wrong> {
    let used: BTreeSet<&str> = texts.values().flat_map(|text| figures(text)).collect();
    let files = tree.ending(".svg").filter_map(|file| file.strip_prefix(FOLDER));
    let name = |file: &&str| Some(file.strip_prefix("figures/")?.rsplit_once('.')?.0.to_owned());
    let unused = files.filter(|file| name(file).is_some_and(|name| !used.contains(&*name)));
    unused.map(|it| Wrong { page: it.into(), line: 0, what: "no page shows it".into() }).collect()
}

/// The pages as they are now, by name.
fn written(tree: &Tree) -> Result<BTreeMap<String, String>> {
    let names = tree.ending(".md").filter_map(|file| file.strip_prefix(FOLDER));
    names.map(|name| Ok((name.to_owned(), tree.text(&format!("{FOLDER}{name}"))?))).collect()
}

/// Writes `bytes` to a file if its content is different. With `check`, adds a complaint instead.
fn settle(
    tree: &Tree,
    name: &str,
    bytes: &[u8],
    check: bool,
    wrong: &mut Vec<Wrong>,
) -> Result<()> {
    let path = tree.root.join(FOLDER).join(name);
    if fs::read(&path).is_ok_and(|held| held == bytes) {
        return Ok(());
    }
    if check {
        let what = "not as it would be made now; run `cargo xtask guide`".to_owned();
        wrong.push(Wrong { page: name.to_owned(), line: 0, what });
        return Ok(());
    }
    let folder = path.parent().context("a file without a folder")?;
    fs::create_dir_all(folder).with_context(|| format!("make {}", folder.display()))?;
    fs::write(&path, bytes).with_context(|| format!("write {}", path.display()))?;
    println!("{FOLDER}{name}: made");
    Ok(())
}
