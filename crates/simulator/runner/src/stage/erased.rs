//! Nodes for the stage of a site. They are [`Erased`], so the engines are compiled to WebAssembly
//! once for each workload, and not for each node.

use splitbrain_checkers::Judge;
use splitbrain_core::{Erased, History, Start, Verdict};
use splitbrain_explore::Shareable;

use crate::error::Result;
use crate::model::{Code, case};
use crate::program::{Program, Typed};
use crate::settings::{Settings, described};

/// A built-in node of the workload `A`.
#[derive(Debug)]
pub struct ErasedNode<'a, A: Judge> {
    /// Its name.
    pub name: &'a str,
    /// The settings of its `node.toml`, as JSON.
    pub settings: &'a str,
    /// Starts it.
    pub start: Start<Erased<A>>,
    /// The explorer's judge, in place of the workload's.
    pub judge: Option<fn(&History<A>) -> Verdict>,
}

impl<A: Judge> ErasedNode<'_, A> {
    /// The node for the simulator.
    ///
    /// # Errors
    /// When its settings are wrong.
    pub fn simulated(&self) -> Result<Program> {
        let hosted = described(self.name, self.settings)?.0.started_by(self.start);
        Ok(Program { subject: Some(Box::new(hosted)), ..Program::new(Typed::built_in(self.name)) })
    }

    /// The node for the simulator and the explorer.
    ///
    /// # Errors
    /// When its settings are wrong.
    pub fn explored(&self) -> Result<Program>
    where
        Erased<A>: Shareable<Api = A>,
    {
        let Settings { explore, promises, is_final, .. } = Settings::from_json(self.settings)?;
        let code = Code { judge: self.judge, sketch: None };
        let case = case(self.name, &explore, (&promises, is_final), &code, self.start)?;
        Ok(Program { case: Some(case), ..self.simulated()? })
    }
}
