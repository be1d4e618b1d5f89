//! Finds checks that the runs gave nothing to find, and servers that no program uses.

use std::collections::BTreeSet;

use litemap::LiteMap;
use splitbrain_core::End;
use splitbrain_core::evidence::Counts;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Check, Model, Role, Rule, System};
use splitbrain_stack_model::ids::{HostId, ProgramId};
use splitbrain_stack_model::protocol::{DataEffect, Resource};
use splitbrain_term::text::shown;

use super::once::checks_of;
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
    /// How the clients' operations have ended, by their function.
    functions: LiteMap<String, Counts>,
}

impl Usage {
    pub fn add(&mut self, system: &System, record: &Record) {
        for (id, call) in record.calls.iter_enumerated() {
            let is_work = call.is_work();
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
        for operation in &record.operations {
            let counts = self.functions.entry(operation.invocation.f.clone()).or_default();
            counts.sent += 1;
            counts.succeeded += u64::from(operation.end() == End::Ok);
        }
    }

    fn add_write(&mut self, call: &Call) {
        let signature = &call.kind.signature;
        let effect = call.effect();
        if call.is_commit() || !matches!(effect, DataEffect::Changed | DataEffect::Unknown) {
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

    /// A warning for each check that probably cannot fail. It may also watch a table that only a
    /// bug would write to.
    pub fn warnings(&self, system: &System) -> Vec<String> {
        let checks = system.checks.iter().filter(|check| matches!(check.rule, Rule::Passes));
        let warning = |check: &Check| {
            let reason = self.unwritten(check)?;
            Some(format!("the check {} probably cannot fail: {reason}", check.name))
        };
        checks.filter_map(warning).collect()
    }

    /// Says which operations a model lacks, if all runs together gave it too little to check.
    pub fn model_gap(&self, system: &System, model: &Model) -> Option<String> {
        let is_checked = |function: &str| match &model.functions[..] {
            [] => checks_of(system, function) == 0,
            listed => listed.iter().any(|name| name == function),
        };
        let functions = Vec::from_iter(self.functions.iter().filter(|(name, _)| is_checked(name)));

        // A `fail` may be a regular result, such as a failed comparison, so any rate will do.
        if let Some((name, counts)) = functions.iter().find(|(_, counts)| counts.succeeded == 0) {
            return Some(counts.describe(&format!("{} operation", shown(name, 40))));
        }
        match functions[..] {
            [(name, _)] if ["read", "write", "add", "enqueue"].contains(&name.as_str()) => {
                Some("it needs both reads and writes from the clients".into())
            }
            _ => None,
        }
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::fixture::{record, system};

    #[test]
    fn a_model_needs_a_success_of_each_function() {
        let system = system("checks.register.model = 'register'");
        let Rule::Model(model) = &system.checks.raw[0].rule else { panic!("it has a model") };
        let gap = |functions: &[(&str, u64)]| {
            let counts = |succeeded| Counts { sent: 9, succeeded, unsupported: 0 };
            let functions = functions.iter().map(|(name, ok)| (name.to_string(), counts(*ok)));
            Usage { functions: functions.collect(), ..Usage::default() }.model_gap(&system, model)
        };
        assert_eq!(gap(&[("read", 9), ("write", 9), ("cas", 1)]), None);
        assert!(gap(&[("read", 9), ("write", 9), ("cas", 0)]).unwrap().contains("9 cas"));
        assert!(gap(&[("write", 9)]).unwrap().contains("both reads and writes"));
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
