//! Connects a live run to stdin and stdout, with one JSON line per request and per response.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::{RecvTimeoutError, sync_channel};
use std::time::Duration;
use std::{io, thread};

use serde_json::{Value, json};
use splitbrain_stack_run::output::write_json_out;
use splitbrain_stack_run::run::{Halt, LiveRequest, LiveRun};

use crate::report::TelemetryFeed;

/// Responds to requests until stdin ends.
pub(super) fn serve(run: &mut LiveRun<'_>, stop: &AtomicBool) -> Result<(), Halt> {
    // A blocking read on this thread would not notice a signal.
    let (sender, lines) = sync_channel(0);
    thread::spawn(move || io::stdin().lines().try_for_each(|line| sender.send(line)));
    let mut feed = TelemetryFeed::default();
    send(run, json!({}))?;
    while !stop.load(Relaxed) {
        let line = match lines.recv_timeout(Duration::from_millis(100)) {
            Ok(line) => line.map_err(Halt::because)?,
            Err(RecvTimeoutError::Timeout) => continue,
            Err(RecvTimeoutError::Disconnected) => return Ok(()),
        };
        let response = match serde_json::from_str(&line) {
            Ok(request @ LiveRequest::Telemetry) => {
                let mut response = run.respond(request)?;
                [response["calls"], response["logs"]] = feed.read(run.system(), run.record());
                response
            }
            Ok(request) => run.respond(request)?,
            Err(why) => json!({ "error": format!("invalid request: {why}") }),
        };
        send(run, response)?;
    }
    Err(Halt::Cancelled)
}

fn send(run: &LiveRun<'_>, mut response: Value) -> Result<(), Halt> {
    response["now_us"] = ((run.record().now - run.record().begin) / 1_000).into();
    write_json_out(&response.to_string()).map_err(Halt::because)
}
