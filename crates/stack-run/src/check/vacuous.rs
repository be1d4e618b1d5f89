//! Finds checks that cannot fail, and servers that no program uses.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use litemap::LiteMap;
use regex_lite::Regex;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Check, Role, Rule, System};
use splitbrain_stack_model::ids::{HostId, ProgramId};
use splitbrain_stack_model::protocol::{CallClass, Effect, Resource};

use crate::record::{Call, Record};

const WORDS_MAX: usize = 100_000;
const ID_DIGITS_MIN: usize = 3;

/// What the programs and the checks have touched, over all runs.
#[derive(Default)]
pub struct Usage {
    /// The machines that served or made a call that was not on behalf of a check.
    active: BTreeSet<ProgramId>,
    /// The tables and key patterns that were changed.
    written: BTreeSet<Resource>,
    /// The identifiers in all writes.
    words: BTreeSet<String>,
    /// Whether something was changed through a function, a script or an unknown protocol.
    has_unknown_writes: bool,
    /// What the host of each check read, and from where.
    checked: LiteMap<HostId, BTreeSet<(ProgramId, Resource)>>,
    functions: BTreeSet<String>,
}

impl Usage {
    pub fn add(&mut self, system: &System, record: &Record) {
        for (id, call) in record.calls.iter_enumerated() {
            let is_work = call.class > CallClass::Control;
            if system.role(call.from) == Role::Check {
                let resource = is_work.then(|| call.kind.signature.resource.clone());
                let checked = self.checked.entry(call.from).or_default();
                checked.insert((call.kind.to, resource.unwrap_or_default()));
            } else if system.program(call.from).preset.is_some() {
                // Replicas and cluster members talk to each other even when nobody uses them.
            } else if is_work && call.has_succeeded() && call.ended >= Some(record.begin) {
                self.active.insert(call.kind.from);
                if system.role(record.calls[record.root(id)].from) != Role::Check {
                    self.active.insert(call.kind.to);
                }
                self.add_write(call);
            }
        }
        self.functions.extend(record.operations.iter().map(|it| it.invocation.f.clone()));
    }

    fn add_write(&mut self, call: &Call) {
        let signature = &call.kind.signature;
        let effect = call.effect();
        if call.is_commit() || !matches!(effect, Effect::Changed | Effect::Unknown) {
            return;
        }
        let is_named = matches!(signature.resource, Resource::Table(_) | Resource::Key(_));
        // A script may write to other keys than the one that it is named after.
        let is_known = signature.is_http() || is_named && !signature.verb.starts_with("EVAL");
        self.has_unknown_writes |= !is_known;
        self.written.insert(signature.resource.clone());
        if !signature.is_http() && self.words.len() < WORDS_MAX {
            self.words.extend(words(&call.text));
        }
    }

    /// The presets and checked machines that no program used, each with a check that reads it.
    pub fn unused<'a>(&self, system: &'a System) -> Vec<(&'a str, Option<&'a str>)> {
        let unused = system.programs.iter_enumerated().filter_map(|(id, program)| {
            let is_replica =
                program.preset.is_some() && program.needs.iter().any(|it| self.active.contains(it));
            let reads_it = |check: &&Check| self.reads(check).any(|it| it.0 == id);
            let check = system.checks.iter().find(reads_it).map(|it| &*it.name);
            let is_unused = !self.active.contains(&id) && !is_replica;
            (is_unused && (check.is_some() || program.preset.is_some()))
                .then_some((&*program.name, check))
        });
        unused.collect()
    }

    /// A warning for each check that probably cannot fail.
    pub fn warnings(&self, system: &System) -> Vec<String> {
        let warning = |it: &Check| Some(format!("the check {} {}", it.name, self.weakness(it)?));
        system.checks.iter().filter_map(warning).collect()
    }

    fn weakness(&self, check: &Check) -> Option<String> {
        let reason = match &check.rule {
            Rule::Passes => {
                always_passes(&check.source, check.is_query).or_else(|| self.unwritten(check))?
            }
            Rule::Model(model) => {
                let mut used = Vec::from_iter(self.functions.iter().map(String::as_str));
                used.retain(|f| {
                    model.functions.is_empty() || model.functions.iter().any(|it| it == f)
                });
                matches!(used[..], ["read" | "write" | "add" | "enqueue"])
                    .then_some("the check needs both reads and writes from the clients")?
            }
            Rule::FollowedBy(_) => return None,
            Rule::Once { may_repeat, .. } => {
                let source = check.source.to_lowercase();
                let is_set = ["select distinct ", "sort -u"].iter().any(|it| source.contains(it));
                let text = "cannot detect duplicates, because it deduplicates its results";
                return (is_set && !may_repeat).then(|| text.into());
            }
        };
        Some(format!("probably cannot fail: {reason}"))
    }

    fn reads(&self, check: &Check) -> impl Iterator<Item = &(ProgramId, Resource)> {
        check.host.and_then(|it| self.checked.get(&it)).into_iter().flatten()
    }

    fn unwritten(&self, check: &Check) -> Option<&'static str> {
        let is_written = |resource: &Resource| match resource {
            // A statement or command can write to more than the first name in it.
            Resource::Table(name) | Resource::Key(name) => {
                self.written.contains(resource)
                    || name.starts_with("pg_")
                    || words(name).all(|it| self.words.contains(&it))
            }
            _ => true,
        };
        let source = set_of(words(&check.source));
        let joins_written = self.written.iter().any(|it| match it {
            Resource::Table(name) => words(name).last().is_some_and(|it| source.contains(&it)),
            _ => false,
        });
        let mut read =
            self.reads(check).map(|it| &it.1).filter(|it| **it != Resource::None).peekable();
        let is_static = read.peek().is_some() && !read.any(is_written) && !joins_written;
        (is_static && !self.has_unknown_writes)
            .then_some("no program wrote to the tables or keys that the check reads")
    }
}

/// The identifiers in a statement or key, without those that look like IDs.
fn words(text: &str) -> impl Iterator<Item = String> {
    let words = text.split(|it: char| !it.is_alphanumeric() && it != '_');
    let is_id = |word: &str| word.matches(char::is_numeric).count() >= ID_DIGITS_MIN;
    words.filter(move |it| it.starts_with(char::is_alphabetic) && !is_id(it)).map(str::to_lowercase)
}

/// Why a query never returns a row, or a command always exits with 0.
fn always_passes(source: &str, is_query: bool) -> Option<&'static str> {
    static PATTERNS: LazyLock<[Regex; 5]> = LazyLock::new(|| {
        [
            r"(?i)\b(limit 0|(where|and) (false|1 ?= ?0|0 ?= ?1)|\w+ ?(=|<>|!=) ?null)\s*;?$",
            r#"'[^']*'|"[^"]*""#,
            r"\bexit [^0]|\bset -\w*e|pipefail|\bcurl\b.* (-\w*f|--fail)[^|]*$",
            r"(^|[;|\n])\s*(true|:|exit 0|(echo|printf|cat|tee|head|tail|wc|sort)\b[^;&|\n]*)$",
            r"^(psql|mysql|mariadb|sqlite3|redis-cli|curl) [^;&|\n]*$",
        ]
        .map(|it| Regex::new(it).expect("the patterns are valid"))
    });
    let [no_rows, quoted, can_fail, ends_well, only_prints] = &*PATTERNS;
    if is_query {
        return no_rows.is_match(source.trim()).then_some("its condition is never true");
    }
    match &*quoted.replace_all(source.trim(), "x") {
        command if can_fail.is_match(command) => None,
        command if ends_well.is_match(command) => Some("its last command always exits with 0"),
        command => only_prints
            .is_match(command)
            .then_some("it prints a result, but only its exit code counts"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::fixture::{record, system};

    #[test]
    fn commands_that_ignore_their_result_are_recognized() {
        for command in [
            "true",
            "./check || true",
            "./check | tee log",
            "x; echo 'a;b'",
            "x || echo bad",
            "curl {app}",
            "psql {db} -c 'select 1;'",
        ] {
            assert!(always_passes(command, false).is_some(), "{command}");
        }
        for command in [
            "./check",
            "./check && echo ok",
            "curl -sf {app}",
            "curl {app} | grep 7",
            "x || exit 1; echo ok",
            "cat a | diff - b",
        ] {
            assert_eq!(always_passes(command, false), None, "{command}");
        }
        assert!(always_passes("select * from t where a = NULL", true).is_some());
        assert_eq!(always_passes("select * from t where a is null", true), None);
    }

    #[test]
    fn a_check_needs_a_program_that_uses_its_server_and_writes_its_tables() {
        let system = system("checks.paid.sql = 'select * from orders join items'");
        for (calls, is_used, is_written) in [
            ("", false, false),
            ("app db connect: ok; app db BEGIN: ok", false, false),
            ("app db INSERT orders: 42P01", false, false),
            ("db db SELECT orders: ok", false, false),
            ("app db SELECT orders: ok", true, false),
            ("app db INSERT users: ok", true, false),
            ("app db INSERT orders: ok", true, true),
            ("app db INSERT items: ok", true, true),
            ("app db TRUNCATE users , orders: ok", true, true),
            ("app db bytes: ok", true, true),
        ] {
            let mut usage = Usage::default();
            usage.add(
                &system,
                &record(&system, 0, &format!("{calls}; check-paid db SELECT orders: ok")),
            );
            assert_eq!(usage.unused(&system).is_empty(), is_used, "{calls}");
            assert_eq!(usage.warnings(&system).is_empty(), is_written, "{calls}");
        }
    }
}
