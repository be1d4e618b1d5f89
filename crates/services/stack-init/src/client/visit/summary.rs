//! What `init` prints while it records, and about the list that it has added.

use serde_json::Value;
use splitbrain_stack_lists::body_draft::upload_path;
use splitbrain_stack_lists::client_draft::ClientDraft;
use splitbrain_stack_lists::document::wrap;
use splitbrain_stack_lists::exchange::{Exchange, Visit, data_tables};
use splitbrain_stack_lists::regex;
use splitbrain_stack_lists::replay::{Difference, Replay};
use splitbrain_stack_lists::translate::Translation;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::METHODS;
use splitbrain_stack_model::config::secrets::env_file;
use splitbrain_stack_run::output::redacted;
use splitbrain_term::text::{listed, plural, shown, width};

use crate::project::shell::quote;

const NAMES_MAX: usize = 6;

pub(super) fn exchange_line(exchange: &Exchange) -> String {
    let Exchange { response, tables, .. } = exchange;
    let name = redacted(&exchange.name());
    let writes = match names(data_tables(tables)) {
        tables if tables.is_empty() => tables,
        tables => format!(" wrote to {tables}"),
    };
    let start = shown(&format!("{} {name}", response.status), 76);
    let gap = if !writes.is_empty() && start.len() + writes.len() > 76 { "\n     " } else { "" };
    format!("  {start}{gap}{}\n", shown(&writes, 73))
}

pub(super) fn live_line(exchange: &Exchange) -> String {
    let kind = exchange.live_connection().unwrap_or_default();
    // Socket.IO opens another long poll every few seconds.
    if kind == "Socket.IO" && exchange.request.target.contains("sid=") {
        return String::new();
    }
    let path = shown(&redacted(&exchange.public_path()), 30);
    format!("  {} {kind} {path} works, but is not saved\n", exchange.response.status)
}

pub(super) fn list(translation: &Translation, visit: &Visit, client: &str, file: &str) -> String {
    let Translation { draft, typed, fixed_ids, .. } = translation;
    let captures = draft.requests.iter().filter_map(|it| it["capture"].as_object()).flatten();
    let dropped = visit.dropped.iter().map(|(reason, count)| format!("{reason} ({count})"));
    let explained = |names: String, rest: &str| if names.is_empty() { names } else { names + rest };
    let ignored = format!(" in {}, which Git ignores", env_file(client));
    let uploaded = format!(" in {}. Check them for secrets", upload_path(client, ""));
    let fixed = ", which no response explains. If the visit creates them, add a capture";
    let rows = [
        ("from", names(visit.exchanges.iter().map(|it| &it.origin))),
        ("linked", names(captures.filter_map(|it| it.0.split('_').next()))),
        ("unique", names(typed.iter().filter(|it| it.is_unique).map(|it| &it.name))),
        ("fixed IDs", explained(names(fixed_ids), fixed)),
        ("secrets", explained(names(draft.credentials.keys()), &ignored)),
        ("uploads", explained(names(draft.uploads.keys()), &uploaded)),
        ("not saved", names(&draft.not_recorded)),
        ("left out", names(dropped)),
    ];
    let rows = rows.into_iter().chain(draft.notes.iter().map(|it| ("TODO", it.clone())));
    let count = plural(draft.requests.len() as u64, "request");
    let rows = String::from_iter(rows.map(|(label, text)| row(label, &text)));
    format!("\nSaved {count} as [clients.{client}] in {file}.\n{rows}\n")
}

pub(super) fn success(replay: &Replay, visit: &Visit) -> String {
    let result = match &visit.exchanges[..] {
        [] => "every request succeeded",
        all if all.iter().all(|it| !it.is_write() || data_tables(&it.tables).is_empty()) => {
            "got the recorded statuses"
        }
        _ => "matched the recorded statuses and writes",
    };
    let tables = Some(names(&replay.tables)).filter(|it| !it.is_empty());
    let tables = row("wrote to", tables.as_deref().unwrap_or("no table that splitbrain can see"));
    format!("✓ Replayed the list twice, and {result}.\n{tables}")
}

pub(super) fn incomplete(gaps: &[String]) -> String {
    let gaps: String = gaps.iter().map(|gap| wrap("  ", gap)).collect();
    format!("? The list does not repeat your whole visit.\n{gaps}")
}

/// The typed values that are still in the list, so that the user can spot a secret among them.
pub(super) fn kept_values(translation: &Translation, file: &str) -> String {
    const SHOWN_MAX: usize = 24;
    const WIDTH: usize = 78;
    let kept = &translation.kept;
    if kept.is_empty() {
        return String::new();
    }
    let mut items: Vec<String> = kept
        .iter()
        .take(SHOWN_MAX)
        .map(|(name, value)| format!("{}={}", shown(name, 36), shown(&redacted(value), 36)))
        .collect();
    items.extend((kept.len() > SHOWN_MAX).then(|| format!("and {} more", kept.len() - SHOWN_MAX)));
    let mut lines: Vec<String> = Vec::new();
    for item in items {
        match lines.last_mut().filter(|line| width(line) + width(&item) + 3 <= WIDTH) {
            Some(line) => line.extend(["   ", &item]),
            None => lines.push(format!("  {item}")),
        }
    }
    format!(
        "\nThese values stay in the list, which you will probably commit:\n{}\nIf one is a secret, move it out:\n  splitbrain init {} --secret NAME\n",
        lines.join("\n"),
        quote(file)
    )
}

pub(super) fn difference(difference: &Difference, draft: &ClientDraft, advice: &str) -> String {
    let Difference { pass, request, expected, actual, error, .. } = difference;
    let fields: &Value = &draft.requests[*request];
    let name = METHODS
        .iter()
        .find_map(|it| Some(format!("{} {}", it.to_uppercase(), fields[it].as_str()?)));
    let secrets = draft.secrets();
    let rows = [
        ("request", name.unwrap_or_default()),
        ("expected", expected.clone()),
        ("got", actual.clone()),
        ("error", error.clone().unwrap_or_default()),
    ];
    let rows = rows.map(|(label, mut text)| {
        secrets.hide(&mut text);
        row(label, &shown(&text, 190))
    });
    let pass = if *pass == 1 { "first" } else { "second" };
    format!(
        "? Request {} differs in the {pass} replay.\n{}\n{}",
        request + 1,
        rows.concat(),
        wrap("", advice)
    )
}

pub(super) fn row(label: &str, text: &str) -> String {
    // A no-break space keeps each method on the line of its path.
    let text = regex!(r"\b([A-Z]{3,6}) /").replace_all(text, "$1\u{a0}/");
    let lines = wrap(&" ".repeat(13), &text).replace('\u{a0}', " ");
    lines.get(13..).map(|rest| format!("  {label:11}{rest}")).unwrap_or_default()
}

pub(super) fn names(all: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let all = set_of(all.into_iter().map(|it| shown(&redacted(it.as_ref()), 50)));
    let more = (all.len() > NAMES_MAX).then(|| format!("{} more", all.len() - NAMES_MAX));
    listed(&Vec::from_iter(all.into_iter().take(NAMES_MAX).chain(more)))
}
