//! The portfolio as one page that needs no other file. Below its text, it has each medal and cost,
//! and the claims that `verify` reads.

use std::fmt::Write as _;

use splitbrain_checkers::show::place::escaped;
use splitbrain_run_files::page::document;
use splitbrain_search::grade::Medal;
use splitbrain_sim::measures::{Amount, Reading};
use splitbrain_term::text::plural;

use super::claims::{Claim, Claims};
use crate::project::lessons;

/// `text` is HTML.
pub(super) fn page(title: &str, text: &str, claims: &Claims) -> String {
    let mut body = format!("<style>{STYLE}</style>\n{text}");
    let is_warm_up = |claim: &Claim| {
        lessons().any(|folder| folder.name == claim.exercise && folder.is_warm_up())
    };
    let rows: String =
        claims.exercises.iter().filter(|claim| !is_warm_up(claim)).map(row).collect();
    if !rows.is_empty() {
        _ = writeln!(
            body,
            "<details><summary>All medals and costs</summary>\n<table class=\"won\">\n\
             <tr><th>test<th>medals<th>cost and limit\n{rows}</table>\n<p class=\"quiet\"><span \
             class=\"meter\"><i></i></span> this solution, <span class=\"tick\"></span> the \
             course's solution, full width: the limit</p></details>"
        );
    }
    let commit = |commit: &Option<String>| escaped(commit.as_deref().unwrap_or("none"));
    _ = write!(
        body,
        "<details><summary>The claims, in machine-readable form</summary>\n<pre \
         id=\"claims\">{}</pre></details>\n<p class=\"quiet\">splitbrain {} ({}); this \
         repository, commit {}.</p>\n",
        escaped(&claims.to_json()),
        escaped(&claims.version),
        commit(&claims.splitbrain_commit),
        commit(&claims.commit),
    );
    document(&escaped(title), &body).replacen("style-src", "img-src data:; style-src", 1)
}

fn row(claim: &Claim) -> String {
    let folder = lessons().find(|folder| folder.name == claim.exercise);
    let name = folder.map_or(&*claim.exercise, |folder| &*folder.settings.title);
    let medals: String = Medal::ALL
        .iter()
        .map(|medal| {
            let class = if claim.medals.contains(medal) { "medal" } else { "medal open" };
            let name = folder.map(|folder| folder.exercise.name_of(*medal));
            let name = name.map_or_else(|| medal.to_string(), String::from);
            format!("<span class=\"{class}\">{name}</span> ")
        })
        .collect();
    let ours = |it: &Reading| folder.and_then(|folder| folder.cost(&it.limit.name));
    let worst = Reading::worst_of_each(&claim.readings).into_iter();
    let costs: String = worst.map(|reading| cost(reading, ours(reading))).collect();
    format!(
        "<tr><td><b>{}</b><br><span class=\"quiet\">{}, {}{}</span><td>{medals}<td>{costs}\n",
        escaped(name),
        escaped(&claim.exercise),
        plural(claim.worlds, crate::commands::lab::function_exercises::trial(&claim.exercise)),
        claim.whose()
    )
}

/// A measured value as a bar: the full width is the limit, and a tick marks our solution.
fn cost(reading: &Reading, ours: Option<Amount>) -> String {
    let percent = |value| (Reading::new(&reading.limit, value).share() / 10).min(100);
    let words = |it: Amount| if reading.limit.is_cost() { it.brief() } else { it.to_string() };
    let tick = ours.map_or(String::new(), |it| {
        format!(
            "<u style=\"left:{}%\" title=\"course solution: {}\"></u>",
            percent(ours),
            words(it)
        )
    });
    format!(
        "<div class=\"cost\"><span class=\"meter\"><i style=\"width:{}%\"></i>{tick}</span> \
         <span>{}<span class=\"quiet\">{}</span></span></div>",
        percent(reading.value),
        escaped(&reading.to_string()),
        ours.map_or(String::new(), |ours| format!("; course solution: {}", words(ours)))
    )
}

const STYLE: &str = "\
main{max-width:880px}h1{font-size:30px;margin:16px 0 8px}a{color:var(--request)}\
h2{font-size:23px}h3{font-size:18px}h4{margin:16px 0 0}h4+p{margin-top:2px}\
blockquote{margin-left:0;padding-left:16px;border-left:3px solid var(--rule)}\
img{max-width:100%}li code{overflow-wrap:anywhere}ins,del{text-decoration:none}\
ins{color:var(--vote-reply)}del{color:var(--bad)}\
pre code{padding:0}table{display:block;overflow-x:auto}\
table+table{margin-top:24px}\
td,th{padding:6px 16px 6px 0;border-bottom:1px solid var(--rule);text-align:left}\
.won{width:100%;border-collapse:collapse}\
.won td,.won th{padding:10px 16px 10px 0;border-bottom:1px solid var(--rule);text-align:left;\
vertical-align:top}\
.medal{display:inline-block;padding:1px 9px;border-radius:10px;font-size:13px;\
background:var(--vote-reply);color:var(--page)}\
.medal.open{background:none;color:var(--muted);box-shadow:inset 0 0 0 1px var(--rule)}\
.cost{font-size:14px;display:flex;align-items:baseline}.cost .meter{flex:none}\
.meter{display:inline-block;position:relative;width:120px;height:9px;margin-right:8px;\
background:var(--grid);border-radius:2px}\
.meter i{position:absolute;left:0;top:0;bottom:0;width:60%;background:var(--request);border-radius:2px}\
.meter u,.tick{position:absolute;top:-3px;bottom:-3px;width:2px;background:var(--client)}\
.tick{display:inline-block;position:static;height:15px;vertical-align:middle}\
@media(max-width:480px){h1{font-size:24px}table{font-size:14px}td,th{padding-right:10px}}";
