//! `splitbrain serve overload` and `serve balancer`: compiles a gateway into an HTTP proxy.
//!
//! This works for any exercise with a `proxy.toml`. The proxy itself is in `splitbrain-gateway`,
//! which is compiled on first use.

use std::net::{SocketAddr, TcpStream};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};
use splitbrain_term::write_err;

use super::node::with_main;
use crate::commands::grading::encoded_messages::{ENCODED, PLAIN};
use crate::commands::lab::{Lab, paths};

/// The options for [`serve_proxy`].
#[derive(Debug)]
pub struct ProxyOptions<'a> {
    /// The port for the learner's proxy. The naive proxy uses the next one.
    pub port: u16,
    /// The learner's own backends, if any.
    pub backends: &'a [SocketAddr],
    /// Whether to run the load test and exit.
    pub compare: bool,
    /// The directory for the chart.
    pub data: &'a Path,
}

/// Returns the name of the given exercise, or of the current one, if it runs as a proxy.
pub fn proxy_exercise(name: Option<&str>) -> Option<&str> {
    let name = name.or_else(|| Some(Lab::here().ok()?.current().ok()?.name))?;
    scenario(name).map(|_| name)
}

/// Compiles the learner's gateway and replaces this process with the proxy.
pub fn serve_proxy(name: &str, options: &ProxyOptions<'_>, stop: &AtomicBool) -> Result<u8> {
    let lab = Lab::here()?;
    let folder = lab.named(Some(name))?;
    let scenario: Value = toml::from_str(scenario(name).context("missing proxy.toml")?)?;
    let groups = scenario["backend"].as_array().into_iter().flatten();
    let demo_backends: u64 = groups.filter_map(|group| group["count"].as_u64()).sum();
    ensure!(
        demo_backends > 1 || options.backends.len() <= 1,
        "{name} uses a single backend, so pass only one --backend"
    );
    check_backends(options)?;
    let file = paths::source(folder);
    let source = lab.snapshot(folder).text(&file).replace(ENCODED, PLAIN);
    ensure!(source.contains(PLAIN), "{}: main must call {PLAIN}YourNode>()", file.display());
    let main = source.replace(PLAIN, "splitbrain_gateway::main::<");
    let Some(program) = with_main(&lab, folder, &main, &["splitbrain-gateway"], stop)? else {
        // An interrupted comparison is inconclusive.
        return Ok(if options.compare { 2 } else { 0 });
    };
    let settings = json!({
        "exercise": name,
        "is_unsolved": source == folder.skeleton,
        "compare": options.compare,
        "port": options.port,
        "backends": options.backends,
        "chart": options.data.join(format!("{name}.svg")).to_str().context("--data is not valid UTF-8")?,
        "scenario": scenario,
    });
    Err(Command::new(&program).arg(settings.to_string()).exec())
        .with_context(|| format!("cannot start {}", program.display()))
}

fn scenario(exercise: &str) -> Option<&'static str> {
    splitbrain_sources::text(&format!("course/{exercise}/proxy.toml"))
}

/// Some backends may be down, since a balancer should cope with that, but not all of them.
fn check_backends(ProxyOptions { backends, port, .. }: &ProxyOptions<'_>) -> Result<()> {
    let mut down = Vec::new();
    for backend in *backends {
        ensure!(
            ![*port, port.saturating_add(1)].contains(&backend.port()),
            "the backend {backend} has the same port as a proxy; try another --port"
        );
        if TcpStream::connect_timeout(backend, Duration::from_secs(1)).is_err() {
            down.push(backend.to_string());
        }
    }
    if !down.is_empty() {
        let problem = format!("cannot connect to {}", down.join(", "));
        ensure!(down.len() < backends.len(), "{problem}; start your backend first");
        write_err(&format!("warning: {problem}\n"))?;
    }
    Ok(())
}
