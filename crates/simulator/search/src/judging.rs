//! The judge of a workload, in the form in which an engine takes it.

use splitbrain_checkers::Judge;
use splitbrain_core::{History, Verdict};
use splitbrain_sim::Judging;

/// The judge of a workload, and the writer of its history files.
pub fn judging<W: Judge>() -> Judging<W> {
    let write = |history: &History<W>| {
        let mut file = Vec::new();
        let written = splitbrain_checkers::write(history, &mut file);
        written.map_or_else(|error| error.to_string(), |()| String::from_utf8_lossy(&file).into())
    };
    Judging { judge, write }
}

/// Judges a history by the consistency models with these names, or by the workload's own rules if
/// there are no names. An unknown name makes the verdict unknown.
fn judge<W: Judge>(history: &History<W>, names: &[String]) -> Verdict {
    let mut models = Vec::new();
    for name in names {
        match name.parse() {
            Ok(model) => models.push(model),
            Err(why) => return Verdict { undecided: vec![why], ..Verdict::default() },
        }
    }
    if models.is_empty() { W::judge(history) } else { W::judge_as(history, &models) }
}
