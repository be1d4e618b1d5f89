//! `splitbrain convert` for histories: writes one in another format, and says what that drops.

use std::io::{self, Write};
use std::path::Path;

use anyhow::{Context, Result, anyhow, bail};
use splitbrain_core::Validity;
use splitbrain_histories::Format;
use splitbrain_histories::format::{Caveats, write};
use splitbrain_histories::object::{Object, guess, losses};
use splitbrain_runner::columns::COLUMNS;
use splitbrain_search::runs;
use splitbrain_term::text::wrapped;
use splitbrain_term::write_err;

use super::caveats::{assumed, begins_empty, fields, out_of_order};
use super::read::{Keep, Stopped, Whole, history_in, read};
use super::{guessed_object, object};
use crate::options::check::Convert;

const EMPTY_KEYS: &str =
    "warning: keys start as empty strings, so pass --initial '\"\"' when you check the new file";

/// Writes a history in the format with this name.
pub(crate) fn convert(options: &Convert, to: &str) -> Result<u8> {
    let to =
        Format::ALL.into_iter().find(|format| format.name() == to).context("unknown format")?;
    let kept = || runs::find(runs::RUNS.as_ref(), &options.file.to_string_lossy()).ok();
    let is_named = options.file.exists() || options.file == Path::new("-");
    let folder = if is_named { None } else { kept() };
    let file = &history_in(folder.as_ref().unwrap_or(&options.file))?;
    let Whole { workload, held, stopped, caveats, .. } =
        read(file, Keep::Records, &options.reading)?;
    match stopped {
        None => (),
        Some(Stopped::Error(error)) => bail!("{}: {error}", file.display()),
        Some(Stopped::Memory(megabytes)) => {
            bail!("{} needs more than {megabytes} MB: raise --memory", file.display())
        }
    }
    if !caveats.doubts.is_empty() {
        return refuse_ambiguous(&caveats);
    }
    let model = options.model.as_deref().map(object).transpose()?;
    let named = model.or_else(|| workload.as_deref().and_then(Object::named));
    let workload = match (model, workload) {
        (Some(object), _) => object.workload.to_string(),
        (None, Some(workload)) => workload,
        (None, None) if to == Format::Jsonl => {
            guessed_object(file, &held, &caveats)?.workload.to_string()
        }
        (None, None) => String::new(),
    };
    let mut text = Vec::new();
    write(held.records(), to, &workload, &mut text)
        .map_err(|why| anyhow!("{}: {why}", file.display()))?;
    match &options.out {
        Some(out) => std::fs::write(out, &text)
            .with_context(|| format!("failed to write {}", out.display()))?,
        None => io::stdout().lock().write_all(&text)?,
    }
    let object = named.or_else(|| guess(held.records()).ok());
    let begins_empty = object.is_some_and(|it| begins_empty(&caveats, held.records(), it));
    let lost = losses(held.records(), named, &text);
    let notes = assumed(&caveats).into_iter().map(|what| format!("assumed: {what}"));
    let notes =
        notes
            .chain(caveats.disorder.map(|it| {
                format!("assumed: events are in line order, although {}", out_of_order(it))
            }))
            .chain(fields(&caveats).map(|(key, what)| format!("{key}: {what}")))
            .chain(begins_empty.then(|| EMPTY_KEYS.into()))
            .chain(lost.iter().map(|what| format!("warning: --to {} drops {what}", to.name())));
    for note in notes {
        write_err(&format!("{}\n", wrapped(&note, COLUMNS, 6).join("\n")))?;
    }
    Ok(0)
}

/// The new file would not show the doubts, so `check` would give it a verdict that may be wrong.
fn refuse_ambiguous(caveats: &Caveats) -> Result<u8> {
    write_err("Nothing was converted, because the history is ambiguous:\n")?;
    for doubt in &caveats.doubts {
        write_err(&format!("  {}\n", wrapped(&doubt.why, COLUMNS - 2, 6).join("\n  ")))?;
    }

    let options = caveats.proposal.options();
    if !options.is_empty() {
        write_err(&format!("Try: {options}\n"))?;
    }
    Ok(Validity::Unknown.exit_status())
}
