//! The three steps of storage as tasks.

use splitbrain_core::Finding;
use splitbrain_search::task::{Draw, Task, Thousandths};

use super::WriteAheadLog;
use super::costs::Costs;
use super::life::Open;
use super::picture;
use super::script::{Purpose, Script, Step};
use super::search::{Failure, search};

/// A step with a log. It has no type parameter, so it is not compiled again after each save.
pub(crate) struct Storage {
    step: Step,
    open: Open,
}

impl Storage {
    pub(crate) fn steps<L: WriteAheadLog + 'static>() -> [Self; 3] {
        let open: Open = |folder| {
            let (log, records) = L::open(folder)?;
            Ok((Box::new(log), records))
        };
        [Step::Log, Step::Damage, Step::Compaction].map(|step| Self { step, open })
    }
}

impl Task for Storage {
    type Input = Script;
    type Output = Result<Option<Costs>, Failure>;

    fn name(&self) -> &str {
        match self.step {
            Step::Log => "store-log",
            Step::Damage => "store-damage",
            Step::Compaction => "store-compaction",
        }
    }

    fn draw(&self, draw: Draw) -> Script {
        Script::draw(self.step, draw)
    }

    fn call(&self, script: &Script) -> Self::Output {
        let life = search(self.open, self.step, script)?;
        Ok((script.purpose == Purpose::Costs).then(|| Costs::new(&script.calls, &life)))
    }

    fn check(&self, _: &Script, output: &Self::Output) -> Option<Finding> {
        let (id, sentence) = output.as_ref().err()?.breach.clone();
        Some(Finding::new(id, sentence))
    }

    fn smaller(&self, script: &Script) -> Vec<Script> {
        script.smaller()
    }

    fn describe(&self, _: &Script, output: Option<&Self::Output>, columns: usize) -> Vec<String> {
        match output {
            Some(Err(failure)) => picture::lines(&failure.scenes, columns),
            Some(Ok(Some(costs))) => costs.lines(),
            Some(Ok(None)) | None => Vec::new(),
        }
    }

    fn costs(&self, _: &Script, output: &Self::Output) -> Vec<(&'static str, Thousandths)> {
        output.iter().flatten().flat_map(Costs::named).collect()
    }
}
