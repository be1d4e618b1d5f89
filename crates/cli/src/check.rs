//! `splitbrain check` judges recorded histories; `splitbrain convert` writes them in another
//! format.

mod caveats;
pub(crate) mod convert;
mod read;
mod tell;
mod view;

use std::path::Path;

use anyhow::{Context, Result, anyhow, bail};
use serde_json::json;
use splitbrain_core::{Validity, Verdict, remark};
use splitbrain_histories::format::{Caveats, Nemesis};
use splitbrain_histories::object::{
    Fact, OBJECTS, Object, Question, guess, judge_guessed, symptom,
};
use splitbrain_histories::{Budget, FileError, Format, Value};
use splitbrain_runner::{COULD_NOT_RUN, columns};
use splitbrain_term::text::{count, wrapped};
use splitbrain_term::{nearest, write_err, write_out};

use crate::options::check::{Check, Reading};
use read::{Held, Keep, Stopped, Whole, history_in, read, read_for_judge};

const UNNAMED: &str =
    "the events have no process ID, so each operation gets its own client: c1, c2, ...";

impl Check {
    /// The limits for a judge: states, memory and threads.
    fn budget(&self, operations: usize) -> Budget {
        let memory_bytes = self.reading.memory.saturating_mul(1 << 20);
        let threads = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
        let states = self.budget.unwrap_or(Budget::of_history(operations).states);
        Budget { states, memory_bytes, threads }
    }
}

/// Judges the files, and prints the verdicts.
pub(crate) fn check(options: &Check) -> Result<u8> {
    if options.list_models {
        return list();
    }
    let model = options.model.as_deref().map(object).transpose()?;
    let initial = Value::parse(&options.initial)
        .map_err(|why| anyhow!("--initial: invalid value {:?}: {}", options.initial, why.why))?;
    if options.view {
        return view::view(options, model, &initial);
    }
    let several = options.files.len() > 1;
    let (mut status, mut table, mut values) = (0, Vec::new(), Vec::new());
    for named in &options.files {
        let found = history_in(named);
        let file = found.as_ref().unwrap_or(named);
        let judged = match &found {
            Ok(file) => judged(file, model, &initial, options),
            Err(why) => Err(anyhow!("{why}")),
        };
        let (of_file, summary) = match &judged {
            Ok(judged) => (judged.verdict.validity().exit_status(), judged.summary()),
            Err(why) => (COULD_NOT_RUN, format!("error    {}", why.root_cause())),
        };
        status = status.max(of_file);
        table.push((file.display().to_string(), summary));
        match &judged {
            Err(why) if options.json => {
                values.push(json!({ "file": file, "error": format!("{why:#}") }));
            }
            Err(why) => write_err(&format!("error: {why:#}\n"))?,
            Ok(judged) if options.json => values.push(judged.json(file)),
            Ok(judged) if several && !options.explain => (),
            Ok(judged) => write_out(&judged.text(several.then_some(file), options.explain))?,
        }
        if let (Ok(judged), Some(out)) = (&judged, &options.out) {
            let is_drawing = out.extension().is_some_and(|end| end == "svg");
            let told = if is_drawing { judged.drawing()? } else { judged.page(file) };
            let written = std::fs::write(out, told);
            written.with_context(|| format!("failed to write {}", out.display()))?;
        }
        if !several {
            // The program ends now. To free a million operations one by one would only take time.
            std::mem::forget(judged);
        }
    }
    if options.json {
        let value = if several { json!(values) } else { values.pop().unwrap_or_default() };
        write_out(&format!("{value:#}\n"))?;
    } else if several {
        write_out(&tell::table(&table))?;
    }
    Ok(status)
}

fn list() -> Result<u8> {
    let line = |object: &Object| columns::entry(object.name, object.about);
    let mut text: String = OBJECTS.iter().map(line).collect();
    for name in ["register", "list-append"] {
        let models = Object::named(name).map(Object::models).unwrap_or_default().join(", ");
        text += &format!("\n--consistency-models for {name} and similar data types:\n");
        text += &tell::indented(&wrapped(&models, 76, 20), "  ");
    }
    write_out(&text)?;
    Ok(0)
}

/// Checks that histories of the object can be judged by these consistency models.
fn takes(object: &Object, models: &[String]) -> Result<()> {
    let names = object.models();
    let Some(wrong) = models.iter().find(|name| !object.takes(name)) else { return Ok(()) };
    if names.is_empty() {
        bail!("{} does not use consistency models; remove --consistency-models", object.name);
    }
    match nearest(wrong, names.iter().copied()) {
        Some(near) => bail!("unknown consistency model {wrong:?}; did you mean {near:?}?"),
        None => bail!(
            "unknown consistency model {wrong:?}; {} supports {}",
            object.name,
            names.join(", ")
        ),
    }
}

/// The object with this name.
fn object(name: &str) -> Result<&'static Object> {
    let names = OBJECTS.iter().flat_map(|object| [&[object.name], object.aliases].concat());
    Object::named(name).ok_or_else(|| match nearest(name, names) {
        Some(near) => anyhow!("unknown model {name:?}; did you mean {near:?}?"),
        None => anyhow!("unknown model {name:?} (see 'splitbrain check --list-models')"),
    })
}

/// A history with its verdict.
struct Judged {
    object: &'static Object,
    format: Format,
    held: Held,
    caveats: Caveats,
    nemesis: Vec<Nemesis>,
    verdict: Verdict,
}

/// Judges a file. If its times contradict the order of its lines, it is judged in both orders.
fn judged(
    file: &Path,
    model: Option<&'static Object>,
    initial: &Value,
    options: &Check,
) -> Result<Judged> {
    let judge = |reading: &Reading| {
        judged_as_read(file, model, initial, options, reading).map(require_evidence)
    };
    let mut by_lines = judge(&options.reading)?;
    let caveats = by_lines.caveats.clone();
    let is_possible = caveats.disorder.is_some_and(|it| it.has_times) && file.is_file();
    let times = Reading { order: Some("times".into()), ..options.reading.clone() };
    let by_times = is_possible.then(|| judge(&times).ok()).flatten();
    let validity = by_times.as_ref().map(|judged| judged.verdict.validity());
    // If no operations overlap, the files of the clients were joined, and only times give a proof.
    if !caveats.overlaps && validity == Some(by_lines.verdict.validity()) {
        by_lines = by_times.unwrap_or(by_lines);
    }
    caveats::weigh(&mut by_lines.verdict, &caveats, validity);
    if caveats::suspend(&mut by_lines.verdict, &caveats) {
        let mut proposed = options.reading.clone();
        proposed.map.extend(caveats.proposal.mapping.iter().cloned());
        proposed.rename.extend(caveats.proposal.renamed.iter().cloned());
        let then = file.is_file().then(|| judge(&proposed).ok()).flatten();
        caveats::propose(&mut by_lines.verdict, &caveats, then.map(|it| it.verdict.validity()));
    }
    let headline = headline(file, &by_lines, &options.reading);
    by_lines.verdict.remarks.extend(headline.map(|it| (remark::HEADLINE.into(), it)));
    Ok(by_lines)
}

/// Makes a valid history inconclusive if too few of its operations succeeded.
fn require_evidence(mut judged: Judged) -> Judged {
    if judged.verdict.validity() == Validity::Valid {
        judged.verdict.undecided.extend(judged.held.evidence_gap());
    }
    judged
}

/// What has happened, if the id of the first finding does not say it.
fn headline(file: &Path, judged: &Judged, reading: &Reading) -> Option<String> {
    /// A longer history is not read again for this.
    const OPERATIONS: usize = 200_000;
    let finding = judged.verdict.findings.first().filter(|_| judged.held.len() <= OPERATIONS)?;
    let is_stream = matches!(judged.held, Held::Stream(..)) && file.is_file();
    let again = is_stream.then(|| read(file, Keep::ForPicture(Some(judged.object)), reading).ok());
    let again = again.flatten().filter(|it| it.held.len() == judged.held.len());
    let held = again.as_ref().map_or(&judged.held, |it| &it.held);
    let symptom = symptom(judged.object, held.records(), &judged.nemesis, finding)?;
    let told = |at| {
        let shown = held.shown(at);
        format!("{}'s {}", shown.lane, wrapped(&shown.text, 60, 1).concat())
    };
    let is_new = !symptom.is_in(&finding.id) || symptom.fault.is_some();
    is_new.then(|| format!("the system {}: {}", symptom.headline(), symptom.sentence(&told)))
}

fn judged_as_read(
    file: &Path,
    model: Option<&'static Object>,
    initial: &Value,
    options: &Check,
    reading: &Reading,
) -> Result<Judged> {
    let Whole { format, workload, held, is_unnamed, caveats, nemesis, stopped } = if options.view {
        read(file, Keep::ForPicture(model), reading)?
    } else {
        read_for_judge(file, model, reading)?
    };
    let named = |error: FileError| anyhow!("{}: {error}", file.display());
    let of_workload = || workload.as_deref().and_then(Object::named);
    let guessed = || match &held {
        Held::Records(_) => guessed_object(file, &held, &caveats),
        Held::Stream(_, object) => Ok(*object),
    };
    let object = match (model.or_else(of_workload).map_or_else(guessed, Ok), &stopped) {
        (Ok(object), _) => object,
        (Err(_), Some(Stopped::Error(error))) => bail!("{}: {error}", file.display()),
        (Err(why), _) => return Err(why),
    };
    takes(object, &options.consistency_models).map_err(|why| match &stopped {
        // The part before the error may be too short to recognise the object.
        Some(Stopped::Error(error)) if model.is_none() => anyhow!("{}: {error}", file.display()),
        _ => why,
    })?;
    if object.is(Fact::Lists) && *initial != Value::Nil {
        bail!("--initial only applies to registers; lists always start empty");
    }
    let is_empty = initial.is_nil() && caveats::begins_empty(&caveats, held.records(), object);
    let question = Question {
        records: held.records(),
        initial: if is_empty { &Value::text("") } else { initial },
        models: &options.consistency_models,
        assumptions: &options.assume,
        budget: options.budget(held.len()),
    };
    let is_guessed = model.is_none() && workload.is_none();
    let mut verdict = match &held {
        Held::Records(_) if is_guessed => judge_guessed(object, &question),
        Held::Stream(stream, _) if is_guessed => Ok(stream.judge_guessed(&question)),
        held => held.judge(object, &question),
    }
    .map_err(|error| named(caveats::advised(error, &caveats)))?;
    verdict.remarks.extend(is_unnamed.then(|| (remark::ASSUMED.into(), UNNAMED.into())));
    caveats::qualify(&mut verdict, &caveats, object, &question);
    let operations = held.len() as u64;
    let verdict = match stopped {
        None => verdict,
        Some(Stopped::Error(error)) if operations == 0 => return Err(named(error)),
        Some(Stopped::Error(error)) => {
            let (file, validity, before) = (file.display(), verdict.validity(), count(operations));
            bail!("{file}: {error}; the {before} operations before that point are {validity}")
        }
        Some(Stopped::Memory(megabytes)) => too_large(operations, megabytes),
    };
    Ok(Judged { object, format, held, caveats, nemesis, verdict })
}

/// The verdict on a history that does not fit into the memory limit.
fn too_large(operations: u64, megabytes: u64) -> Verdict {
    let first = count(operations);
    let why = format!("the first {first} operations already use {megabytes} MB: raise --memory");
    Verdict { undecided: vec![why], ..Verdict::NOTHING }
}

/// The object that the history probably belongs to, if neither the file nor an option names it.
fn guessed_object(file: &Path, held: &Held, caveats: &Caveats) -> Result<&'static Object> {
    guess(held.records()).map_err(|why| {
        let (file, options) = (file.display(), caveats.proposal.options());
        if !options.is_empty() {
            return anyhow!("{file}: {why}. Try: {options}");
        }
        anyhow!(
            "{file}: {why}; specify the data type with -m (see --list-models), or use --skip and \
             --rename for unsupported functions"
        )
    })
}
