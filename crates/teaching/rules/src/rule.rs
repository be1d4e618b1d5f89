//! A rule: compiled once from the reader's text, and then evaluated many times.

use crate::error::{Error, Panic};
use crate::scope::Scope;
use crate::tree::Program;
use crate::types::Type;
use crate::value::Value;
use crate::{check, constants, evaluate, parse};

/// A checked expression.
#[derive(Clone, Debug)]
pub struct Rule {
    program: Program,
    input_types: Vec<Type>,
}

impl Rule {
    /// Checks `text` as the expression that fills the blank of `scope`.
    ///
    /// This invalidates every `proc_macro2::Span` of the calling thread.
    pub fn compile(text: &str, scope: &Scope) -> Result<Self, Error> {
        let checked = parse::expression(text).and_then(|syntax| check::program(&syntax, scope));

        // Otherwise the thread would keep every text that it has ever parsed.
        proc_macro2::extra::invalidate_current_thread_spans();

        let program = checked?;
        constants::reject_known_panics(&program)?;

        let input_types = scope.inputs.iter().map(|input| input.ty.clone()).collect();
        Ok(Self { program, input_types })
    }

    /// Computes the rule's value from `inputs`, which are in the scope's order.
    pub fn evaluate(&self, inputs: &[Value]) -> Result<Value, Panic> {
        if !Value::all_fit(inputs, &self.input_types) {
            let message = "the inputs do not have the types that the scope declares".to_owned();
            return Err(Panic { place: self.program.root.place.clone(), message });
        }

        evaluate::run(&self.program, inputs)
    }
}
