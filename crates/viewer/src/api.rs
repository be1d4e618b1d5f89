//! The data of the pages, as JSON and as trace files: see docs/internals/design/viewer.md.
//!
//! RULES       No answer contains a path of this machine. A request can only read runs that are in
//!             the list of runs.

use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result};
use serde_json::{Value, json};
use splitbrain_core::{EventId, MessageId, Trace};
use splitbrain_report::trace_file::{About, without_bodies};
use splitbrain_run_files::open::Kept;
use splitbrain_run_files::run_formats::RunFormat;

use crate::lesson_figure::LessonFigure;
use crate::server::{Answer, DATA, Request};
use crate::site::{Site, calls, chart, trace, written};
use crate::{branches, incident, references, rust_test, search, stage};

/// The answer to a request for data.
pub(crate) fn answer(site: &Site, request: &Request) -> Answer {
    let rest = request.path.strip_prefix(DATA).unwrap_or_default();
    let parts: Vec<&str> = rest.split('/').collect();
    if let Some(content) = &request.content {
        return change(site, &parts, content);
    }
    let answered = match parts[..] {
        ["runs"] => return Answer::json(&list(site)),
        ["programs"] => branches::programs(site).map(|programs| Answer::json(&programs)),
        ["stage"] => stage::list().map(|pieces| Answer::json(&pieces)),
        ["stage", ref id @ ..] => stage::describe(site, &id.join("/")).map(|it| Answer::json(&it)),
        ["sections"] => return Answer::json(&json!(search::sections())),
        ["findings"] => return Answer::json(&json!(references::findings())),
        ["findings", id] => splitbrain_checkers::explain(id)
            .map(|page| Answer::json(&json!({ "id": id, "page": page })))
            .with_context(|| format!("no finding {id:?}")),
        ["runs", name, ref what @ ..] => match site.path(name) {
            Some(path) => of_run(site, name, &path, what, &request.query),
            None => Err(anyhow::anyhow!("no run {name:?}")),
        },
        _ => Err(anyhow::anyhow!("no such address")),
    };
    // The root cause has no paths; the context of an error may have some.
    answered.unwrap_or_else(|why| Answer::error("404 Not Found", &why.root_cause().to_string()))
}

/// Makes a run or a film, starts a build, or keeps a run. A page can change nothing else.
fn change(site: &Site, parts: &[&str], content: &Value) -> Answer {
    let run = |name: &str| site.path(name).with_context(|| format!("no run {name:?}"));
    let made = match *parts {
        ["stage"] => match stage::film(site, content) {
            Ok(film) => return Answer::scripted("application/octet-stream", film),
            Err(why) => Err(why),
        },
        ["runs"] => branches::start(site, content),
        ["runs", name, "branches"] => {
            run(name).and_then(|path| branches::branch(site, name, &path, content))
        }
        ["runs", name, "replays"] => {
            run(name).and_then(|path| incident::replay(site, &path, content))
        }
        ["runs", name, "keep"] => run(name).and_then(|path| branches::keep(site, &path)),
        _ => return Answer::error("405 Method Not Allowed", "this page is read-only"),
    };
    match made {
        Ok(made) => Answer::created(&made),
        Err(why) => Answer::error("422 Unprocessable Content", &why.root_cause().to_string()),
    }
}

fn of_run(site: &Site, name: &str, path: &Path, what: &[&str], query: &str) -> Result<Answer> {
    match what {
        [] => {
            let about = site.about(path)?;
            let mut run = entry(site, name, path, &about);
            run["about"] = json!(about);
            let has_chart = chart(path).is_some();
            run["has_chart"] = json!(has_chart);
            // The events of a run under load are too many to change one of them.
            let has_recipe = path.join("recipe.json").is_file();
            run["can_change"] = json!(site.is_here() && has_recipe && !has_chart);
            Ok(Answer::json(&run))
        }
        ["trace"] => {
            let file = site.trace_file(path)?;
            let is_short = query.split('&').any(|option| option == "bodies=no");
            let file = if is_short { without_bodies(&file) } else { file };
            Ok(Answer::scripted("application/octet-stream", file))
        }
        ["events", number] => {
            let run = site.read(path)?;
            let event = number.parse().ok().and_then(|number| event(&run, EventId(number)));
            event.map(|event| Answer::json(&event)).context("no such event")
        }
        ["recipe"] => {
            let recipe = std::fs::read(path.join("recipe.json")).ok();
            Ok(Answer::scripted("application/json", recipe.context("this run has no recipe")?))
        }
        ["chart"] => Ok(Answer::svg(&chart(path).context("this run has no chart")?.svg())),
        ["figure"] => {
            let figure = LessonFigure::of_run(site, name, path);
            Ok(Answer::json(&json!(figure.context("this run has no figure")?)))
        }
        ["calls"] => {
            let file = calls(path).context("this run has no calls.json")?;
            Ok(Answer::scripted("application/json", std::fs::read(file)?))
        }
        ["dashboard"] => Ok(Answer::json(&incident::dashboard(path)?)),
        ["updates", from, to] => {
            let lines = incident::updates(path, from.parse()?, to.parse()?)?;
            Ok(Answer::scripted("application/jsonl", lines))
        }
        ["code"] => Ok(Answer::json(&json!(references::code(site, name, path)))),
        ["requests"] => Ok(Answer::json(&branches::requests(path))),
        ["branches"] => {
            let entry = |name: &str| {
                let path = site.path(name).unwrap_or_default();
                entry(site, name, &path, &site.about(&path).unwrap_or_default())
            };
            Ok(Answer::json(&branches::tree(site, name, entry)))
        }
        ["test"] => {
            let run = site.read(path)?;
            Ok(Answer::scripted("text/plain; charset=utf-8", rust_test::text(&run, site.lab)?))
        }
        ["export", format] => export(site, name, path, format),
        _ => Err(anyhow::anyhow!("no such address")),
    }
}

fn export(site: &Site, name: &str, path: &Path, format: &str) -> Result<Answer> {
    let format = if format == "jsonl" { "events" } else { format };
    let format = RunFormat::named(format).context("no such format")?;
    let (end, kind) = format.file();
    let name = name.rsplit_once('.').map_or(name, |(name, _)| name);
    let file = format.write(&*site.read(path)?)?;
    Ok(Answer::scripted(kind, file).saved_as(format!("{name}.{end}")))
}

/// All runs, newest first. A run that cannot be read has only its name.
fn list(site: &Site) -> Value {
    let entry = |name: String| {
        let path = site.path_of(&name);
        let about = site.about(&path).unwrap_or_default();
        entry(site, &name, &path, &about)
    };
    json!({ "runs": site.names().into_iter().map(entry).collect::<Vec<_>>() })
}

/// The entry of a run in the list.
fn entry(site: &Site, name: &str, path: &Path, about: &About) -> Value {
    let since = |time: SystemTime| time.duration_since(UNIX_EPOCH).ok();
    let kept = trace(path).ok().and_then(|file| written(&file)).and_then(since);
    let finding = about.findings.first();
    json!({
        "name": name,
        "kept_ms": kept.and_then(|time| u64::try_from(time.as_millis()).ok()),
        "program": about.program,
        "workload": about.workload,
        "seed": about.seed,
        "verdict": about.verdict,
        "finding": finding.map(|it| json!({ "id": it.id, "sentence": it.sentence })),
        "counts": (about.counts.lanes > 0).then_some(about.counts),
        "replay": replay(site, name),
    })
}

/// The command that replays a run of this folder.
fn replay(site: &Site, name: &str) -> Option<String> {
    let is_here = site.is_here() && site.file_name().is_none_or(|it| it != name);
    let number: u32 = name.split('-').next()?.parse().ok()?;
    is_here.then(|| format!("splitbrain replay {number}"))
}

/// An event with its texts in place of their numbers.
fn event(run: &Kept, id: EventId) -> Option<Value> {
    let trace = &run.trace;
    let mut value = json!(trace.events.get(id.index())?);
    for (field, value) in value.as_object_mut()? {
        let number = value.as_u64().and_then(|number| u32::try_from(number).ok());
        if let Some(words) = number.and_then(|number| words(trace, field, number)) {
            *value = words;
        }
    }
    value["number"] = json!(id);
    Some(value)
}

/// The value behind the number in this field of an event; `None` if it is only a number.
fn words(trace: &Trace, field: &str, number: u32) -> Option<Value> {
    Some(match field {
        "lane" | "from" | "to" => json!(trace.lane(u16::try_from(number).ok()?)),
        "source" | "timer" | "why" | "text" | "rule" | "fact" => json!(trace.text(number)),
        "message" => {
            let (label, body) = trace.message(MessageId(number));
            json!({ "number": number, "label": label, "body": body })
        }
        "operation" => {
            let mut operation = json!(trace.operations.get(number as usize)?);
            operation["number"] = json!(number);
            operation
        }
        _ => return None,
    })
}
