//! Summarizes a system's data for its owner, with examples of the rules that it could have.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use splitbrain_stack_model::messages::mail::SEND;
use splitbrain_stack_model::text::words;
use splitbrain_stack_run::races::facts::{FactKind, Subject};
use splitbrain_stack_run::races::outline::{Outline, RequestOutline, TableOutline, Write};
use splitbrain_term::text::{listed, shown, wrap};

const WIDTH: usize = 80;
const NAME_MAX: usize = 70;
const TEXT_MAX: usize = 1_000;

pub(crate) fn invitation(outline: &Outline, file: &str) -> String {
    let mut text = String::new();

    let written = BTreeSet::from_iter(writes(outline).map(|(_, (_, table), _)| table));
    let (used, unused): (Vec<_>, Vec<_>) =
        outline.tables.iter().partition(|(name, _)| written.contains(name));

    text += if used.is_empty() { "" } else { "\nTables\n" };
    for (name, table) in used {
        let columns = Vec::from_iter(table.columns.iter().map(|(column, _)| column.as_str()));
        text += &entry(name, &columns.join(", "));
    }
    if !unused.is_empty() {
        let names = Vec::from_iter(unused.into_iter().map(|(name, _)| name));
        text += &entry("not written to", &listed(&names));
    }

    text += "\nRequests\n";
    for request in &outline.requests {
        let writes = Vec::from_iter(request.writes.iter().map(|write| describe(outline, write)));
        let writes = match writes.is_empty() {
            true if request.may_write => "changes only times, or nothing that is compared".into(),
            true => "no writes seen".into(),
            false => writes.join("; "),
        };
        let job = if request.has_job { " (with background work)" } else { "" };
        text += &entry(&request.name, &format!("{writes}{job}"));
    }

    text += "\nsplitbrain cannot know what must never happen in your app. Add three to five\n\
             rules about money, stock and other people's data. These show the form, and\n\
             may not be true of your app:\n\n[checks]\n";
    let examples = [never_negative, one_per_parent, job_ends, one_email, responds_in_time];
    text.extend(examples.into_iter().filter_map(|example| example(outline)));

    _ = write!(text, "\nThen try them without faults:\n  splitbrain sim {file} --seed 0\n");
    text
}

fn entry(name: &str, text: &str) -> String {
    let line = format!("{}: {}", shown(name, NAME_MAX), shown(text, TEXT_MAX));
    wrap(&line, WIDTH, "  ", "      ").join("\n") + "\n"
}

fn describe(outline: &Outline, ((kind, name), write): (&Subject, &Write)) -> String {
    match kind {
        FactKind::Inserted | FactKind::NewFile => format!("adds to {name}"),
        FactKind::Deleted => format!("deletes from {name}"),
        FactKind::Called if name == SEND => "sends an email".into(),
        FactKind::Called => format!("calls {name}"),
        FactKind::Updated => {
            let is_key =
                |column: &str| outline.tables.get(name).is_some_and(|it| it.keys.contains(column));
            let columns = write.columns.iter().map(String::as_str).filter(|column| !is_key(column));
            format!("updates {name} ({})", Vec::from_iter(columns).join(", "))
        }
        _ => format!("changes {name}"),
    }
}

fn writes(
    outline: &Outline,
) -> impl DoubleEndedIterator<Item = (&RequestOutline, &Subject, &Write)> {
    outline.requests.iter().flat_map(|request| {
        request.writes.iter().map(move |(subject, write)| (request, subject, write))
    })
}

/// A table, and the name that one of its columns has in a query.
fn column<'a>(
    outline: &'a Outline,
    table: &str,
    name: &str,
) -> Option<(&'a TableOutline, &'a str)> {
    let table = outline.tables.get(table)?;
    table.columns.iter().find(|(column, _)| column == name).map(|(_, sql)| (table, sql.as_str()))
}

fn query(comment: &str, name: &str, sql: &str) -> String {
    let (comment, name) = (shown(comment, WIDTH - 2), check_name(name));
    format!("# {comment}\n{name}.sql = {}\n", toml::Value::from(sql))
}

fn check_name(text: &str) -> String {
    words(text).join("-").chars().filter(char::is_ascii).collect()
}

fn never_negative(outline: &Outline) -> Option<String> {
    writes(outline).find_map(|(_, (_, name), write)| {
        let lowered = write.lowered.first()?;
        let (table, sql) = column(outline, name, lowered)?;
        let sql = format!("select * from {} where {sql} < 0", table.sql);
        Some(query(
            &format!("{name}.{lowered} is never negative."),
            &format!("enough {lowered}"),
            &sql,
        ))
    })
}

fn one_per_parent(outline: &Outline) -> Option<String> {
    let mut inserts = writes(outline).rev().filter(|(_, (kind, _), _)| *kind == FactKind::Inserted);

    inserts.find_map(|(_, (_, name), write)| {
        let is_reference =
            |column: &&String| matches!(&words(column)[..], [_, .., last] if last == "id");
        let mut unique = write.columns.difference(&outline.tables.get(name)?.repeating);
        let parent = unique.find(is_reference)?;
        let (table, sql) = column(outline, name, parent)?;

        let sql = format!("select {sql} from {} group by 1 having count(*) > 1", table.sql);
        let comment = format!("No two rows of {name} have the same {parent}.");
        Some(query(&comment, &format!("one per {parent}"), &sql))
    })
}

fn job_ends(outline: &Outline) -> Option<String> {
    let mut jobs = writes(outline).filter(|(request, ..)| request.has_job);

    jobs.find_map(|(request, (_, name), write)| {
        let is_status = |name: &str| ["state", "status"].iter().any(|word| name.ends_with(word));
        let (status, word) = write.words.iter().find(|(name, _)| is_status(name))?;
        let (table, sql) = column(outline, name, status)?;

        let sql = format!("select * from {} where {sql} <> '{word}'", table.sql);
        let (comment, name) =
            (format!("The job of {} ends as '{word}'.", request.name), format!("{name} end"));
        Some(format!("{}{}.eventually = true\n", query(&comment, &name, &sql), check_name(&name)))
    })
}

fn one_email(outline: &Outline) -> Option<String> {
    let (.., email) =
        writes(outline).find(|(_, (kind, name), _)| *kind == FactKind::Called && name == SEND)?;

    let (which, subject) = match email.words.get("subject").filter(|subject| !subject.is_empty()) {
        Some(subject) => {
            ("this email", format!(", subject = {}", toml::Value::from(subject.as_str())))
        }
        None => ("an email", String::new()),
    };
    Some(format!(
        "# Nobody gets {which} twice.\n\
         one-email = {{ at-most-once = true, received = \"SEND\"{subject} }}\n"
    ))
}

fn responds_in_time(outline: &Outline) -> Option<String> {
    let is_plain = |request: &&RequestOutline| {
        request.name.split(' ').count() == 2 && !request.name.contains('?') && !request.is_webhook
    };
    let request = outline.requests.iter().filter(is_plain).min_by_key(|it| it.writes.len())?;

    Some(format!(
        "# This request never hangs, even if a server that it needs is down.\n\
         no-hang = {{ responds = {}, within = \"10s\" }}\n",
        toml::Value::from(request.name.as_str())
    ))
}
