//! Runs the load generator [oha](https://github.com/hatoo/oha).

use std::collections::BTreeMap;
use std::io;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use serde::Deserialize;
use splitbrain_process::Group;

use crate::settings::Phase;

pub(crate) const INSTALL: &str = "'cargo install --locked oha@1.16.0' or 'brew install oha'";

/// A running oha process, which is killed when dropped.
pub(crate) struct Oha(Group);

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Summary {
    status_code_distribution: BTreeMap<u16, u64>,
}

pub(crate) fn is_installed() -> bool {
    which::which_global("oha").is_ok()
}

/// The arguments for an open-loop test. oha only sends on an idle connection, so it needs enough of
/// them to keep up the rate even if every request times out.
pub(crate) fn arguments(phase: &Phase, timeout_ms: u64, url: &str) -> String {
    let (rate, requests) = (phase.rate, phase.rate * phase.seconds);
    let connections = rate * timeout_ms / 1_000 * 5 / 4;
    let timeout = Duration::from_millis(timeout_ms);
    format!("-q {rate} -n {requests} -c {connections} -t {timeout:?} --latency-correction {url}")
}

impl Oha {
    pub(crate) fn start(arguments: &str) -> Result<Self> {
        let mut command = Command::new("oha");
        command.args(["--no-tui", "--output-format", "json"]).args(arguments.split(' '));
        // oha parses NO_COLOR as an option value, and JSON has no colours anyway.
        command.env_remove("NO_COLOR");
        // Plain HTTP needs no root certificates, and loading them can delay a phase by 300 ms.
        command.env("SSL_CERT_FILE", "/dev/null");
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        Group::spawn(&mut command).map(Self).context("failed to start oha")
    }

    /// Returns whether oha has finished, or an error if it failed.
    pub(crate) fn is_finished(&mut self) -> Result<bool> {
        let Some(status) = self.0.ended() else { return Ok(false) };
        if !status.success() {
            let errors = self.0.child.stderr.take().map(io::read_to_string).transpose()?;
            let errors = errors.unwrap_or_default();
            bail!("oha failed ({status}):\n{}\nTo update it, run {INSTALL}", errors.trim_end());
        }
        Ok(true)
    }

    /// The number of successful responses that oha received in time.
    pub(crate) fn served(mut self) -> Result<u64> {
        ensure!(self.is_finished()?, "oha did not finish in time; is this machine overloaded?");
        let output = self.0.child.stdout.take().expect("standard output is piped");
        let summary: Summary = serde_json::from_str(&io::read_to_string(output)?)
            .context("cannot parse oha's output")?;
        Ok(summary.status_code_distribution.range(200..400).map(|(_, count)| count).sum())
    }
}
