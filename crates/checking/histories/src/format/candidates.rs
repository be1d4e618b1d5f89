//! What the unread fields and the strange words of a file probably mean, by their names and values.

use std::collections::BTreeSet;

use splitbrain_core::SharedSort;

use super::fields::{has_any, letters, word};
use super::functions::{ANSWERED, READS};
use super::mapping::{Mapped, Meaning};
use super::outcomes;
use super::usage::{Unread, Usage};
use crate::Value;
use crate::spec::Text;

/// Parts of the names of fields that usually say nothing about the data.
const IDLE: &[&str] = &[
    "laten", "durat", "elaps", "attempt", "retr", "seq", "index", "term", "leader", "trace",
    "time", "node", "server", "addr", "host", "endpoint", "phase", "run", "rev", "seed", "lsn",
];

/// The entries to add next. `values` are those that were understood in requests and answers.
pub(super) fn next(
    usage: &Usage,
    values: &BTreeSet<&Value>,
    is_sound: &dyn Fn(&Mapped) -> bool,
) -> Vec<Mapped> {
    let unread: Vec<_> = usage.varying().collect();
    let candidates = unread.iter().flat_map(|(path, field)| {
        let shared = |value| {
            values.contains(value)
                || unread.iter().any(|(it, other)| {
                    it != path && other.values.contains(value) && other.functions != field.functions
                })
        };
        let is_shared =
            field.values.iter().filter(|value| shared(*value)).count() * 2 >= field.values.len();
        meanings(usage, path, field, is_shared)
    });
    let mut candidates: Vec<_> = candidates.filter(|(score, _)| *score > 0).collect();
    // Values come first, because they show whether a key is one.
    candidates.shared_sort_by_key(|(score, it)| (it.meaning == Meaning::Key && *score < 8, -score));
    if let Some((_, best)) = candidates.into_iter().find(|(_, it)| is_sound(it)) {
        return vec![best];
    }
    let mut all = Vec::new();
    for (path, field) in unread {
        let functions = field.functions.iter().map(|function| Some(&**function));
        let functions = if usage.is_taken(path) { functions.collect() } else { vec![None] };
        all.extend(functions.into_iter().map(|it| Mapped::new(Meaning::Ignore, it, path)));
    }
    let guessed =
        usage.words.iter().filter(|(word, (is_guess, _))| *is_guess && !word.contains(','));
    all.extend(guessed.map(|(word, _)| Mapped::new(outcomes::likely(word), None, word)));
    for (meaning, function, flag, _) in usage.omitted() {
        let function = (meaning == Meaning::Outcome).then_some(&**function);
        all.push(Mapped::new(meaning, function, &flag.path));
    }
    all.extend(
        usage.never_ok().map(|(it, flag)| Mapped::new(Meaning::Ignore, Some(it), &flag.path)),
    );
    all.extend(usage.false_in_read.iter().map(|denied| {
        let mut others =
            usage.flags.iter().filter(|((_, of), _)| of != "cas" && *of != denied.function);
        if !denied.has_errors && others.any(|(_, it)| it.is_ever_false && it.is_ever_true) {
            Mapped::new(Meaning::Outcome, None, &denied.path)
        } else {
            Mapped::new(Meaning::Found, Some(&denied.function), &denied.path)
        }
    }));
    all
}

/// What an unread field may be, each with a score. `is_shared`: other fields have its values, too.
pub(super) fn meanings(
    usage: &Usage,
    path: &Text,
    field: &Unread,
    is_shared: bool,
) -> Vec<(i32, Mapped)> {
    let name = letters(path.rsplit('.').next().unwrap_or(path));
    let hint = |parts: &[&str]| 4 * i32::from(has_any(&name, parts));
    let is_idle = has_any(&name, IDLE) || name.ends_with("id") && !name.ends_with("valid");
    let as_ = |score, meaning| (score, Mapped::new(meaning, None, path));
    if field.values.iter().all(|it| matches!(it, Value::Bool(_))) {
        return vec![of_flag(usage, path, &name, field)];
    }
    let is_word = |it: &Value| {
        outcomes::usual(&word(it)).is_some()
            && (it.name().is_some() || hint(&["code", "status"]) > 0)
    };
    let is_few = field.values.len() <= 12;
    let outcome = 12 * i32::from(is_few && field.values.iter().any(is_word))
        + 2 * hint(&["status", "outcome", "err", "state"]);
    let mut all = vec![as_(outcome, Meaning::Outcome)];
    let is_everywhere = usage
        .taken
        .get(&Meaning::Function)
        .into_iter()
        .flatten()
        .flat_map(|it| it.1)
        .all(|it| field.functions.contains(it));
    let base = 1 + 2 * i32::from(is_shared) + i32::from(!is_everywhere) - 6 * i32::from(is_idle);
    if is_everywhere && !usage.taken.contains_key(&Meaning::Client) {
        all.push(as_(
            2 * hint(&[
                "client", "proc", "session", "actor", "worker", "thread", "pid", "cid", "who",
            ]),
            Meaning::Client,
        ));
    }
    if is_everywhere && !usage.taken.contains_key(&Meaning::Key) {
        let repeats = 2 * field.values.len() as u64 <= field.count;
        let named = 2 * hint(&["key", "reg", "obj", "item", "path", "name", "url"]);
        all.push(as_(
            named + 4 * i32::from(repeats) - 6 * i32::from(is_idle && name != "id"),
            Meaning::Key,
        ));
    }
    all.extend(of_values(usage, path, &name, field, base));
    all
}

/// Which of the values of an operation a field may be. `base` is the score without its name.
fn of_values(
    usage: &Usage,
    path: &str,
    name: &str,
    field: &Unread,
    base: i32,
) -> Vec<(i32, Mapped)> {
    let hint = |parts: &[&str]| 4 * i32::from(has_any(name, parts));
    let functions = || field.functions.iter().map(|it| &**it);
    let is_answered = |it: &str| READS.contains(&it) || ANSWERED.contains(&it);
    let as_ = |score, meaning| (score, Mapped::new(meaning, None, path));
    let lacks = |meaning, function: &str| !usage.has(meaning, function);
    let mut all = Vec::new();
    if functions().all(|it| it == "cas") && lacks(Meaning::From, "cas") {
        all.push(as_(
            base + 1 + 2 * hint(&["exp", "old", "prev", "cmp", "compare"])
                - hint(&["new", "next", "got", "actual", "res", "out"]),
            Meaning::From,
        ));
    }
    let is_put = |it: &str| matches!(it, "put" | "write");
    let is_refusal =
        |word: &Text| outcomes::likely(word) == Meaning::Refused || word.contains("ersion");
    let is_conditional =
        usage.is_refused || usage.words.keys().any(is_refusal) || hint(&["exp", "if"]) > 0;
    if name.contains("vers") && functions().any(is_put) && is_conditional {
        all.push(as_(10, Meaning::Version));
    }
    let takes_value = |it: &str| !READS.contains(&it) && it != "delete";
    if functions().any(|it| takes_value(it) && lacks(Meaning::Value, it)) {
        let by_name = hint(&["val", "writ", "data", "arg", "in", "new", "amount", "payload"]);
        all.push(as_(
            base + by_name - 2 * hint(&["res", "out", "incr", "sum", "prev", "ver"]),
            Meaning::Value,
        ));
    }
    for function in functions().filter(|it| is_answered(it) && lacks(Meaning::Result, it)) {
        let by_name =
            hint(&["val", "read", "seen", "got", "obs", "res", "out", "data", "ret", "sum"]);
        let is_alone = !usage.taken.contains_key(&Meaning::Result) && READS.contains(&function);
        let score = base + by_name - 2 * hint(&["ver"]);
        all.push((score, Mapped::new(Meaning::Result, (!is_alone).then_some(function), path)));
    }
    all
}

fn of_flag(usage: &Usage, path: &str, name: &str, field: &Unread) -> (i32, Mapped) {
    let (score, meaning) = match outcomes::likely(name) {
        _ if has_any(name, &["final", "last", "retr", "stale", "dup", "cache"]) => {
            (0, Meaning::Ignore)
        }
        Meaning::Ok if field.functions.iter().all(|it| it == "cas") => (9, Meaning::Swapped),
        Meaning::Ok if field.functions.iter().all(|it| READS.contains(&&**it)) => {
            (9, Meaning::Found)
        }
        Meaning::Ok => (i32::from(field.count * 2 > usage.operations), Meaning::Outcome),
        word => (9, word),
    };
    (score, Mapped::new(meaning, None, path))
}
