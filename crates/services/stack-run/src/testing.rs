//! Scripted systems for unit tests.

#![expect(clippy::unwrap_used, reason = "only tests use this module")]

use splitbrain_stack_model::config::{Installed, System, parse};
use splitbrain_stack_model::ids::ConnectionId;
use splitbrain_stack_model::protocol::Signature;
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, FaultTarget, Recipe, Trigger};
use splitbrain_stack_model::time::MS;

use crate::backend::scripted::{Input, Io, Script, Scripted};
use crate::builtin::BuiltinHosts;
use crate::record::Record;
use crate::run::{self, Environment, Halt, Mode, RunResult};

pub const WALLET: &str = "
    machines.app = 'x'
    clients.client = 'x {app}'
    checks.once = { exactly-once = 'charge', run = 'x' }
";

/// A client that retries each charge until it succeeds.
pub fn wallet(is_idempotent: bool) -> Script {
    let (mut ledger, mut id) = (Vec::<String>::new(), 100);
    Box::new(move |io, name, input| match (name, input) {
        ("client", Input::Start | Input::Timer) => {
            io.request("app", &format!("POST /charges/{id}"));
        }
        ("client", Input::Response(status)) => {
            if status.is_some() {
                report(io, "ok", id);
                id += 1;
            }
            io.set_timer(20 * MS);
        }
        ("app", Input::Request(connection, request)) => {
            let id = request.replace("POST /charges/", "");
            ledger.extend((!is_idempotent || !ledger.contains(&id)).then_some(id));
            io.respond(connection, 200);
        }
        ("check-once", Input::Start) => {
            io.print(&ledger.join("\n"));
            io.exit(0);
        }
        _ => {}
    })
}

/// Prints the outcome of a `charge` operation.
pub fn report(io: &mut Io<'_>, outcome: &str, id: u64) {
    io.print(&serde_json::json!({ "type": outcome, "f": "charge", "value": id }).to_string());
}

pub fn execute(system: &System, script: Script, recipe: &Recipe) -> Result<RunResult, Halt> {
    execute_in(Mode::default(), system, script, recipe)
}

pub fn execute_in(
    mode: Mode,
    system: &System,
    script: Script,
    recipe: &Recipe,
) -> Result<RunResult, Halt> {
    let (installed, is_cancelled) = (&Installed::default(), &|| false);
    let environment = Environment {
        system,
        installed,
        is_real: false,
        mode,
        is_cancelled,
        on_fault: &|| {},
        on_trials: &|_| {},
        time_used: &|| 0,
    };
    run::run(
        environment,
        &mut BuiltinHosts::new(&mut Scripted::new(system, script), system, None),
        recipe,
    )
}

/// A record of successful calls in [`WALLET`], each with this connection number and verb.
pub fn record_of(calls: &[(usize, &'static str)]) -> Record {
    let result = execute(&parse(WALLET).unwrap(), wallet(true), &recipe(Vec::new()));
    let mut record = result.ok().unwrap().record;
    record.calls.truncate(calls.len());
    for (call, &(connection, verb)) in record.calls.iter_mut().zip(calls) {
        (call.connection, call.kind.signature) = (ConnectionId(connection), Signature::verb(verb));
    }
    record
}

pub fn recipe(faults: Vec<Fault>) -> Recipe {
    Recipe { faults, ..Recipe::fault_free("system.toml".into(), 0) }
}

pub fn lost_response(call: &str, nth: u32) -> Fault {
    let trigger = Trigger::Response { call: call.into(), nth };
    Fault::new(FaultKind::LostResponse, trigger, FaultTarget::Link)
}
