//! The entry point of the WebAssembly module that runs the guide's nodes.

mod buffer;
pub mod rules;

use std::cell::Cell;

use serde_json::{Value, json};
use splitbrain_runner::stage::erased::ErasedNode;
use splitbrain_runner::{Program, Result, stage};

thread_local! {
    static BUG: Cell<usize> = const { Cell::new(0) };
}

/// The planted bug that is switched on.
pub fn number() -> usize {
    BUG.get()
}

/// A node and its planted bugs.
pub struct Family {
    /// The name, the settings and the switch of each.
    pub nodes: &'static [(&'static str, &'static str, usize)],
    /// Creates the program, given a name and settings.
    pub program: fn(&str, &str) -> Result<Program>,
}

/// Plays the order in the buffer. Returns whether there is a response.
///
/// An order with a `trial` gets only the verdict of that script, as JSON. Any other gets its film.
/// In both, a reader's `rule` can take the place of one line of the node.
pub fn play(families: &[Family], blanks: &'static [rules::Blank]) -> bool {
    buffer::respond(|order| {
        let mut order = order.clone();
        let rule = order.as_object_mut().and_then(|fields| fields.remove("rule"));
        if let Some(error) = rules::open(blanks, &rule.unwrap_or_default())? {
            return Ok(json!({ "error": error }).to_string().into());
        }

        let program = program(families, &order["node"])?;
        let response = match order["trial"].as_str() {
            Some(script) => trial(&program, script),
            None => stage::film(&program, &order.to_string()),
        };
        response.map_err(|why| why.to_string())
    })
}

/// Switches on the node or the planted bug with this name.
fn program(families: &[Family], name: &Value) -> Result<Program, String> {
    let found = families.iter().find_map(|family| {
        let node = family.nodes.iter().find(|(known, ..)| name == known)?;
        Some((family, node))
    });
    let (family, (name, settings, switch)) = found.ok_or("the node is not in this module")?;

    BUG.set(*switch);
    (family.program)(name, settings).map_err(|why| why.to_string())
}

fn trial(program: &Program, script: &str) -> Result<Vec<u8>> {
    let mut outcome = stage::trial(program, script)?;
    outcome["rule"] = rules::close();

    Ok(outcome.to_string().into())
}

/// After a handler's panic, a trial needs no second run. This puts its outcome in the buffer.
#[unsafe(no_mangle)]
extern "C" fn end_trial() {
    let outcome = json!({ "findings": ["NODE-PANIC"], "rule": rules::close() });
    buffer::BUFFER.set(outcome.to_string().into());
}
