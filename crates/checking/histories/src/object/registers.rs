//! Histories of registers, judged by one, several or all models of a shared memory.

use splitbrain_core::{End, Validity, Verdict, remark};

use super::Question;
use super::linearizable::{OfRegisters, Registers, register, register_call};
use super::names::{Call, Names};
use crate::memory::{Access, Model, judge, ladder};
use crate::record::independent;
use crate::spec::RegisterCall;
use crate::{FileError, Value};

/// Judges the history by the requested models, or by linearizability if there are none.
pub(super) fn memory(question: &Question<'_>) -> Result<Verdict, FileError> {
    let models: Vec<Model> = question.models.iter().filter_map(|name| named(name)).collect();
    if models.iter().all(|model| *model == Model::Linearizable) {
        return register(question);
    }
    let Accesses { accesses, names, undecided } = accesses(question)?;
    if let Some(why) = undecided {
        return Ok(Verdict { undecided: vec![why], ..Verdict::NOTHING });
    }
    let mut verdict = Verdict::default();
    for model in models {
        let of_model = judge(&accesses, &names, model, question.budget);
        let validity = of_model.validity();
        for finding in of_model.findings {
            if !verdict.findings.contains(&finding) {
                verdict.findings.push(finding);
            }
        }
        let name = model.name();
        verdict.undecided.extend(of_model.undecided.iter().map(|why| format!("{name}: {why}")));
        verdict.remarks.push((name.into(), validity.to_string()));
    }
    Ok(verdict)
}

/// Returns the model with this name.
fn named(name: &str) -> Option<Model> {
    let name = name.to_lowercase();
    Model::ALL.into_iter().find(|model| model.name() == name)
}

/// Judges the history by all models. The verdict says which of them hold.
pub(super) fn rungs(question: &Question<'_>) -> Result<Verdict, FileError> {
    let Accesses { accesses, names, undecided } = accesses(question)?;
    if let Some(why) = undecided {
        return Ok(Verdict { undecided: vec![why], ..Verdict::NOTHING });
    }
    let ladder = ladder(&accesses, &names, question.budget);
    let mut verdict = Verdict::default();
    for rung in ladder.first_broken() {
        for finding in &rung.verdict.findings {
            if !verdict.findings.contains(finding) {
                verdict.findings.push(finding.clone());
            }
        }
    }
    for rung in &ladder.rungs {
        let validity = rung.verdict.validity();
        verdict.remarks.push((rung.model.name().into(), validity.to_string()));
        if validity == Validity::Unknown && rung.follows_from.is_none() {
            let why = rung.verdict.undecided.join("; ");
            verdict.undecided.push(format!("{}: {why}", rung.model.name()));
        }
    }
    if ladder.strongest().contains(&Model::Linearizable) {
        verdict.undecided.clear();
    }
    let strongest: Vec<&str> = ladder.strongest().into_iter().map(Model::name).collect();
    if !strongest.is_empty() {
        verdict.remarks.push((remark::STRONGEST.into(), strongest.join(", ")));
    }
    verdict.remarks.push((remark::LADDER.into(), ladder.to_string()));
    Ok(verdict)
}

/// Operations in the form that the judges of a shared memory need.
struct Accesses {
    accesses: Vec<Access>,
    names: OfRegisters,
    /// The reason why they are not available.
    undecided: Option<String>,
}

fn accesses(question: &Question<'_>) -> Result<Accesses, FileError> {
    let keyed = independent(question.records);
    let registers = Registers::of(question, keyed);
    let mut names = Names::of_numbers(question.records, question.initial, keyed);
    let mut accesses = Vec::new();
    // These judges assume that a register is empty at first. So reads of the initial value become
    // reads of an empty register. This is impossible if an operation also writes the initial value.
    let initial = registers.held(&mut names, question.initial).flatten();
    let mut written = false;
    for record in question.records {
        let (key, call) = Call::new(record, keyed);
        let refuse = |why| FileError { line: record.invoked.line, column: None, why };
        let meant = register_call(&registers, &mut names, call).map_err(refuse)?;
        let replaced = match meant {
            Some(RegisterCall::Cas { from, .. }) => Some(from),
            _ => None,
        };
        let is_initial = |value: Option<u64>| value.is_some() && value == initial;
        written |= is_initial(meant.and_then(RegisterCall::written)) || is_initial(replaced);
        accesses.push(Access {
            process: record.process,
            key: names.key(key.unwrap_or(&Value::Int(0))),
            // An operation that proves nothing stays in the list, because the number of an
            // operation is its index.
            call: match meant {
                None => RegisterCall::Read(None),
                Some(RegisterCall::Read(value)) if value == initial => RegisterCall::Read(None),
                Some(call) => call,
            },
            invoked: record.invoked.order,
            completed: record.completed.map(|moment| moment.order),
            end: match record.end {
                _ if meant.is_none() => End::Failed,
                End::Failed => End::Ok,
                end => end,
            },
            last: record.last,
        });
    }
    let why =
        "the weaker models cannot be checked because a write reuses or replaces the initial value";
    let names = OfRegisters { names, initial };
    Ok(Accesses { accesses, names, undecided: written.then(|| why.into()) })
}
