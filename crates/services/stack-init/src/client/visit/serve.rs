//! Serves a system on `localhost` through the recorder's proxy, without saving anything.

use std::ops::ControlFlow;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result};
use splitbrain_stack::commands::progress::Heartbeat;
use splitbrain_stack_model::config::{self, Role};
use splitbrain_stack_run::output::write_out;
use splitbrain_stack_run::runner::{NoSimulation, Runner};

use super::bench::error;
use super::proxy::Proxy;

/// Runs the system in `file` without its clients, and forwards `port` to `machine` until `stop` is
/// set. Once the system is up, it prints the text that `greeting` makes from the URL.
pub fn serve(
    file: &Path,
    machine: &str,
    port: u16,
    greeting: &dyn Fn(&str) -> String,
    stop: &AtomicBool,
) -> Result<()> {
    let text = splitbrain_text_file::read_file(file)
        .with_context(|| format!("failed to read {}", file.display()))?;
    let system = config::load(file, &text)?;
    let client = system.hosts_in(Role::Client).next().context("the system has no client")?;
    let proxy = Proxy::bind(&system, &[machine.to_owned()], Some(port))?;
    let greetings = String::from_iter(proxy.urls.iter().map(|(_, url)| greeting(url)));
    let mut runner = match Runner::new(&system, false, stop) {
        Err(why) if why.is::<NoSimulation>() => Runner::new(&system, true, stop)?,
        runner => runner?,
    };
    let heartbeat = Heartbeat::start("starting your system");
    let result = runner.set_up().and_then(|_| {
        runner.interact(0, |live| {
            drop(heartbeat);
            _ = write_out(&greetings);
            proxy.record(live, client, &mut |_| ControlFlow::Continue(()))
        })
    });
    if stop.load(Ordering::Relaxed) {
        return Ok(());
    }
    result.map_err(|halt| error(halt, &system))
}
