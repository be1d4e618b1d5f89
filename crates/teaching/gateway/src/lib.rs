//! Runs a gateway exercise as an HTTP proxy, for `splitbrain serve overload` and `serve balancer`.
//!
//! The CLI compiles a copy of the learner's file that calls [`main`] instead of
//! `splitbrain::exercise`. Nothing else depends on this crate, so only learners who run a proxy
//! have to compile hyper and Tokio. It is not a public API.
//!
//! The node decides which backend gets each request and when to reject one. It never sees HTTP:
//! `exchanges` holds the real requests and responses, and gives the node the same messages as the
//! simulator does. A naive gateway runs behind the same code for comparison.

#![expect(clippy::disallowed_methods, reason = "a real proxy needs real clocks and threads")]

mod settings;

// The proxy and its backends.
mod demo_backend;
mod driver;
mod exchanges;
mod http;
mod naive;
mod proxy;

// Load tests and their results.
mod compare;
mod interactive;
mod lag;
mod oha;
mod report;
mod samples;
mod verdict;

use std::process::ExitCode;

use anyhow::{Context as _, Result};
use splitbrain_core::Node;
use splitbrain_core::workload::service::{Message, Service};
use splitbrain_term::{Interrupt, write_err};

use driver::NodeFailure;
use settings::Settings;

/// Runs `N` as a proxy, with the JSON settings in the first command-line argument.
pub fn main<N: Node<Api = Service, Message = Message>>() -> ExitCode {
    ExitCode::from(run(driver::run::<N>).unwrap_or_else(|error| {
        _ = write_err(&format!("error: {error:#}\n"));
        if error.is::<NodeFailure>() { 1 } else { 3 }
    }))
}

fn run(gateway: driver::Gateway) -> Result<u8> {
    let settings = std::env::args().nth(1).context("start this program with 'splitbrain serve'")?;
    let settings: Settings = serde_json::from_str(&settings).context("invalid proxy settings")?;
    let interrupt = Interrupt::on_signals()?;
    let _reservation = http::reserve_file_descriptors();
    if settings.compare {
        compare::run(&settings, gateway, &interrupt)
    } else {
        interactive::run(&settings, gateway, &interrupt).map(|()| 0)
    }
}
