//! `cargo demo`: runs the first guided demo. For the name of another demo, it starts the
//! `splitbrain` program.

use std::process::{Command, ExitCode};
use std::sync::atomic::AtomicBool;

use splitbrain_demo::{Cast, node, split_brain};
use splitbrain_sim::Tolerance;
use splitbrain_term::write_err;

/// The exit status if the demo cannot run.
const COULD_NOT_RUN: u8 = 3;

fn main() -> ExitCode {
    let named: Vec<_> = std::env::args_os().skip(1).collect();
    let ended = match &*named {
        [] => first_story(),
        [name] if name == "split-brain" => first_story(),
        _ => {
            let mut cargo = Command::new("cargo");
            cargo.args(["splitbrain", "demo"]).args(&named);
            let status = cargo.status();
            status
                .map(|status| status.code().and_then(|code| u8::try_from(code).ok()))
                .map(|code| code.unwrap_or(COULD_NOT_RUN))
                .map_err(|error| format!("failed to start cargo: {error}"))
        }
    };
    ExitCode::from(ended.unwrap_or_else(|error| {
        let _ = write_err(&format!("error: {error}\n"));
        COULD_NOT_RUN
    }))
}

fn first_story() -> Result<u8, String> {
    let node = |name| node(name, Tolerance::default(), None).ok_or("a node is missing");
    let cast = Cast { villain: &*node("primary-backup")?, hero: &*node("abd")? };
    split_brain(&cast, &AtomicBool::new(false)).map_err(|error| error.to_string())
}
