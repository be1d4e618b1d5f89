//! Records what a test suite sends. The bodies go to a file without a name, because a large suite's
//! would not fit into memory, and nobody else may read them.

use std::fs::File;
use std::io;
use std::ops::{ControlFlow, Range};
use std::os::unix::fs::FileExt as _;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use anyhow::{Context, Result, anyhow, ensure};
use splitbrain_stack_lists::document::wrap;
use splitbrain_stack_lists::exchange::{Exchange, Visit};
use splitbrain_stack_run::output::write_out;
use splitbrain_term::text::plural;

use super::SuiteOptions;
use super::runner::Tests;
use crate::client::visit::bench::{Bench, error, log_directory};
use crate::client::visit::description::{self, Described};
use crate::client::visit::proxy::Event;

const REQUESTS_MAX: usize = 100_000;

pub(super) struct Traffic {
    /// Each exchange without its bodies, and where those are in the file.
    heads: Vec<(Exchange, [Range<u64>; 2])>,
    bodies: File,
    /// What no list can repeat.
    pub(super) visit: Visit,
    pub(super) server_errors: u64,
    pub(super) exit_status: i32,
    pub(super) url: String,
    pub(super) described: Option<Described>,
}

impl Traffic {
    pub(super) fn record(
        bench: &Bench<'_>,
        options: &SuiteOptions,
        stop: &AtomicBool,
    ) -> Result<Self> {
        let system = bench.runner.system;
        let proxy = bench.proxy(options.port)?;
        let urls = proxy.urls.clone();
        let mut traffic = Self {
            heads: Vec::new(),
            bodies: tempfile::tempfile().context("failed to create a temporary file")?,
            visit: Visit::default(),
            server_errors: 0,
            exit_status: 0,
            url: urls[0].1.clone(),
            described: None,
        };

        let recorded = bench.serve(|live| {
            _ = write_out(&format!("Running your tests against {}...\n\n", traffic.url));
            let mut tests = match Tests::start(&options.command, &urls) {
                Ok(tests) => tests,
                Err(why) => return Ok(Err(why)),
            };

            let mut problem = Ok(());
            proxy.record(live, bench.client, &mut |event| {
                if problem.is_ok() {
                    problem = traffic.on_event(event);
                }
                let is_over = problem.is_err() || tests.has_exited();
                if is_over { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
            })?;

            let logs = (traffic.server_errors > 0).then(|| live.logs());
            if problem.is_ok() && options.openapi.is_none() {
                let writes = traffic.heads.iter().filter(|(head, _)| head.is_write());
                let paths = writes.map(|(head, _)| head.request.path()).collect();
                traffic.described = description::find(bench, live, &paths)?;
            }
            Ok(problem.and_then(|()| Ok((tests.wait()?, logs))))
        });
        let (exit_status, logs) = recorded.map_err(|halt| error(halt, system))??;

        // Part of a suite must not pass for all of it.
        ensure!(!stop.load(Relaxed), "interrupted");
        traffic.exit_status =
            exit_status.context("a signal ended the tests, so nothing was saved")?;
        if let Some(logs) = logs {
            splitbrain_stack::report::save_logs(&log_directory(), &logs)?;
        }

        write_out(&format!("\n{}", wrap("", &traffic.describe())))?;
        Ok(traffic)
    }

    pub(super) const fn len(&self) -> usize {
        self.heads.len()
    }

    pub(super) fn load(&self, position: usize) -> Exchange {
        let (head, places) = &self.heads[position];
        let [request, response] = places.each_ref().map(|place| {
            let mut body = vec![0; usize::try_from(place.end - place.start).unwrap_or(0)];
            self.bodies.read_exact_at(&mut body, place.start).expect("no one else has the file");
            body
        });

        let mut exchange = head.clone();
        (exchange.request.body, exchange.response.body) = (request, response);
        exchange
    }

    fn on_event(&mut self, event: Event<'_>) -> Result<()> {
        match event {
            Event::Finished(exchange) => {
                self.visit.add_live_connection(&exchange);
                if exchange.is_asset() || exchange.live_connection().is_some() {
                    return Ok(());
                }
                ensure!(
                    self.heads.len() < REQUESTS_MAX,
                    "the tests sent more than the limit of 100,000 requests; run a part of them at a time"
                );
                self.add(*exchange)
                    .map_err(|why| anyhow!("failed to store the requests: {why}"))?;
            }
            Event::TooLarge => self.visit.add_oversized_request(),
            Event::Opened(_) | Event::Unanswered(_) | Event::Foreign(_) | Event::Idle => {}
        }
        Ok(())
    }

    fn add(&mut self, mut exchange: Exchange) -> io::Result<()> {
        let request = std::mem::take(&mut exchange.request.body);
        let response = std::mem::take(&mut exchange.response.body);

        let start = self.heads.last().map_or(0, |(_, [_, last])| last.end);
        let middle = start + request.len() as u64;
        self.bodies.write_all_at(&request, start)?;
        self.bodies.write_all_at(&response, middle)?;

        self.server_errors += u64::from(exchange.response.status >= 500);
        self.heads.push((exchange, [start..middle, middle..middle + response.len() as u64]));
        Ok(())
    }

    fn describe(&self) -> String {
        let mut text = format!("Recorded {}.", plural(self.len() as u64, "request"));

        if self.len() > 0 && self.exit_status != 0 {
            let status = self.exit_status;
            text += &format!(" The tests exited with {status}, but their requests count.");
        }
        if self.server_errors > 0 {
            let (count, logs) = (self.server_errors, log_directory());
            text += &format!(" {count} got a 5xx, so the logs are in {}.", logs.display());
        }
        text
    }
}
