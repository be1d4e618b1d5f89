//! The top of the portfolio: its author, their best piece of work with a picture, and a summary.

use std::cmp::Reverse;
use std::fmt::Write as _;

use splitbrain_term::text::{count, listed, plural};

use super::authorship::Share;
use super::database::Showcase;
use super::highlight::Highlight;
use super::markdown::text;
use super::sections::{ARCHITECTURE, EXERCISES, IMPLEMENTED, Portfolio};
use super::{analyses, charts, incidents, repairs, scaling, shifts};
use crate::commands::lab::paths;
use crate::commands::store::provided::REPLICATION_STEP;
use crate::folder::Folder;
use crate::language::Language;
use crate::project::STORE;

const MECHANISMS_NAMED: usize = 4;
const EXERCISES_NAMED: usize = 4;

/// Names the work that the portfolio opens with, as plain text.
pub(super) fn title(portfolio: &Portfolio<'_>) -> String {
    let database = portfolio.database.as_ref().map(Showcase::title);
    let title = database.or_else(|| Some(highlight(portfolio)?.title));
    title.unwrap_or_else(|| "Distributed systems, built and broken".into())
}

pub(super) fn markdown(portfolio: &Portfolio<'_>) -> String {
    let mut out = format!("# {}\n\n", text(&title(portfolio)));
    out.extend(portfolio.author.iter().map(|author| format!("By **{}**\n\n", text(author))));

    let highlight = highlight(portfolio).map(|it| it.markdown()).unwrap_or_default();
    let summary = investigations(portfolio) + &programs(portfolio);
    let work = format!(
        "{highlight}This work was tested with splitbrain, a course whose deterministic simulator \
         injects faults and checks every response.\n\n{summary}\n"
    );
    let assistants = portfolio.assistants();

    let Some(database) = &portfolio.database else {
        return format!(
            "{out}{work}{assistants}\n\nTo check this work, [give me a 30-minute \
             incident](#interview-me), or run `{}` to repeat all tests on your machine.\n\n",
            portfolio.command()
        );
    };

    let (link, other_work) = match summary.is_empty() {
        true => ("", String::new()),
        false => (" There is [more work](#other-work) below.", format!("## Other work\n\n{work}")),
    };
    format!(
        "{out}{}{assistants}\n\nTo check this work, [interview me on this code](#interview-me), or \
         [repeat the tests](#reproduce-the-results).{link}\n\n{}{other_work}",
        database.summary(),
        database.sections()
    )
}

/// The work that says the most about its author, among those that have a picture.
pub(super) fn highlight(portfolio: &Portfolio<'_>) -> Option<Highlight> {
    let root = &portfolio.lab.root;
    let mut implemented = portfolio.implemented().into_iter();
    if implemented.any(|part| part.is_own && part.mechanism.test == REPLICATION_STEP) {
        return store(portfolio);
    }
    shifts::highlight(&portfolio.shifts)
        .or_else(|| store(portfolio))
        .or_else(|| Some(incidents::highlight(root, written_up(portfolio).first()?)))
        .or_else(|| repairs::highlight(&portfolio.repairs, root))
        .or_else(|| scaling::highlight(&portfolio.designs))
        .or_else(|| exercise(portfolio))
}

/// Returns `None` if no part of the store is the learner's own.
fn store(portfolio: &Portfolio<'_>) -> Option<Highlight> {
    let own = portfolio.implemented().into_iter().filter(|part| part.is_own);
    let own: Vec<_> = own.take(MECHANISMS_NAMED).collect();
    let names: Vec<_> = own.iter().map(|part| mid_sentence(&part.mechanism.name)).collect();
    (!names.is_empty()).then(|| Highlight {
        title: portfolio.title_of_store().into(),
        claim: format!("I implemented {} for a database in Rust.", listed(&names)),
        details: "The blue layers contain my own code.".into(),
        picture: ARCHITECTURE.into(),
        description: "The store's architecture".into(),
        quote: None,
        section: IMPLEMENTED.into(),
    })
}

/// The hardest exercise for which the bug fix journal has a picture of a failure.
fn exercise(portfolio: &Portfolio<'_>) -> Option<Highlight> {
    let root = &portfolio.lab.root;
    hardest_first(portfolio).into_iter().filter(|folder| !folder.is_warm_up()).find_map(|folder| {
        Some(Highlight {
            title: folder.built().into(),
            claim: format!(
                "I solved the exercise “{}” in {}.",
                folder.built(),
                paths::language(root, folder).name()
            ),
            details: "The picture shows a failure that my solution prevents.".into(),
            picture: repairs::last_picture(root, folder)?,
            description: "A run that failed".into(),
            quote: None,
            section: EXERCISES.into(),
        })
    })
}

/// The summary's lines about what the learner investigated, decided and explained.
fn investigations(portfolio: &Portfolio<'_>) -> String {
    let Portfolio { claims, designs, repairs, .. } = portfolio;
    let mut out = String::new();
    if let Some(counted) = shifts::counted(&claims.shifts) {
        let used: Vec<_> = claims.shifts.iter().map(|shift| shift.language).collect();
        _ = writeln!(out, "- **{counted}** in {}.", language_names(&used));
    }
    let incidents = written_up(portfolio);
    if !incidents.is_empty() {
        let counted = plural(incidents.len() as u64, "incident post-mortem");
        _ = writeln!(out, "- **{counted}**, with fixes in {}.", languages(portfolio, &incidents));
    }
    out.extend(scaling::counted(designs).map(|counted| format!("- **{counted}**.\n")));
    if !claims.analyses.is_empty() {
        let names: Vec<_> = claims.analyses.iter().map(analyses::title).collect();
        let counted = analyses::counted(String::new(), &claims.analyses);
        _ = writeln!(out, "- **{counted}**: {}.", listed(&names));
    }
    let explained = repairs.iter().filter(|repair| repair.note.is_some()).count();
    if explained > 0 {
        _ = writeln!(out, "- **{}** fixed and explained.", plural(explained as u64, "bug"));
    }
    out
}

/// The summary's lines about the store and the exercises.
fn programs(portfolio: &Portfolio<'_>) -> String {
    let mut out = String::new();
    if portfolio.has_store() {
        _ = writeln!(
            out,
            "- **{}** in Rust, from the course's guided project. [My share](#authorship) of its \
             code is {}%.",
            portfolio.title_of_store(),
            Share::in_store(&portfolio.store, STORE).percent()
        );
    }
    let runs = portfolio.runs();
    if runs > 0 {
        let code = if portfolio.has_store() { "The store" } else { "The exercises' Rust code" };
        _ = writeln!(out, "- {code} has passed **{} simulated runs**.", count(runs));
    }
    if let [(few, base), .., (many, most)] = charts::throughputs(portfolio.claims)[..] {
        let times = charts::factor(most, base);
        _ = writeln!(
            out,
            "- {many} simulated machines serve **{times} times** as many requests as {few}."
        );
    }
    let solved = hardest_first(portfolio);
    if !solved.is_empty() {
        let names: Vec<_> = solved.iter().take(EXERCISES_NAMED).map(|one| one.built()).collect();
        let more = if solved.len() > names.len() { "; and more" } else { "" };
        _ = writeln!(
            out,
            "- **{}** in {}: {}{more}.",
            plural(solved.len() as u64, "exercise"),
            languages(portfolio, &solved),
            names.join("; ")
        );
    }
    out
}

fn hardest_first(portfolio: &Portfolio<'_>) -> Vec<&'static Folder> {
    let claims = portfolio.exercise_claims().into_iter();
    let mut exercises: Vec<_> = claims.map(|(_, folder)| folder).collect();
    exercises.sort_by_key(|folder| Reverse(folder.settings.minutes));
    exercises
}

/// The incidents that have a post-mortem.
fn written_up(portfolio: &Portfolio<'_>) -> Vec<&'static Folder> {
    let claims = portfolio.exercise_claims().into_iter();
    claims.filter(|(claim, _)| claim.postmortem.is_some()).map(|(_, folder)| folder).collect()
}

fn languages(portfolio: &Portfolio<'_>, folders: &[&Folder]) -> String {
    let used = folders.iter().map(|folder| paths::language(&portfolio.lab.root, folder));
    language_names(&used.collect::<Vec<_>>())
}

fn language_names(used: &[Language]) -> String {
    let distinct = Language::ALL.into_iter().filter(|language| used.contains(language));
    listed(&distinct.map(Language::name).collect::<Vec<_>>())
}

/// Adapts a mechanism's name for use inside a sentence.
fn mid_sentence(name: &str) -> String {
    name.to_lowercase().replace("redis", "the Redis").replace("`watch`", "WATCH")
}
