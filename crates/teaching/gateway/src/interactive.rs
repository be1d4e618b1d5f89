//! Serves both proxies until Ctrl-C, while the learner sends the load.

use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context as _, Result};
use splitbrain_term::{Interrupt, write_out};

use crate::driver::{self, Gateway};
use crate::naive::Naive;
use crate::proxy::Proxy;
use crate::samples::{LoadTest, MIN_REQUESTS, Outcome};
use crate::settings::Settings;
use crate::verdict::differs;
use crate::{oha, report};

const POLL: Duration = Duration::from_millis(50);
const SECOND: Duration = Duration::from_secs(1);

pub(crate) fn run(settings: &Settings, gateway: Gateway, interrupt: &Interrupt) -> Result<()> {
    let naive_port = settings.port.checked_add(u16::from(settings.port > 0));
    let naive_port = naive_port
        .context("--port must be below 65535, because the naive proxy uses the next one")?;
    let proxies = [
        Proxy::start("yours", gateway, settings.port, settings)?,
        Proxy::start("naive", driver::run::<Naive>, naive_port, settings)?,
    ];
    let timeout = settings.scenario.timeout();
    print_instructions(settings, &proxies)?;
    print_traffic(&proxies, timeout, interrupt)?;
    let (mut tests, mut resources) = (Vec::new(), None);
    for proxy in &proxies {
        if let Some(test) = latest_test(proxy, timeout) {
            resources = resources.or_else(|| proxy.resource_warning(&test));
            tests.push((proxy.name, test));
        }
    }
    if tests.is_empty() {
        return Ok(write_out(&format!(
            "\nStopped. There is no chart, because neither proxy got {MIN_REQUESTS} requests in a row.\n"
        ))?);
    }
    let rows: Vec<_> = tests.iter().map(|(name, test)| report::row(name, &test.total())).collect();
    report::print(settings, &tests, &rows)?;
    for warning in resources.as_deref().into_iter().chain(comparison_warning(&tests)) {
        report::paragraph(&format!("warning: {warning}"))?;
    }
    report::note_if_unsolved(settings)
}

fn print_instructions(settings: &Settings, proxies: &[Proxy; 2]) -> Result<()> {
    let Settings { scenario, exercise, backends, .. } = settings;
    write_out(&format!("Your proxy:   {}\nNaive proxy:  {}\n\n", proxies[0].url, proxies[1].url))?;
    if backends.is_empty() {
        report::paragraph(&scenario.description)?;
    } else {
        let backends: Vec<_> = backends.iter().map(ToString::to_string).collect();
        report::paragraph(&format!(
            "Both forward to {}, so test one proxy at a time. Adjust the rate (-q) and the connections (-c) to suit your service.",
            backends.join(", ")
        ))?;
    }
    report::note_if_unsolved(settings)?;
    write_out("\nSend load to each proxy from another terminal:\n")?;
    let phase = scenario
        .phases
        .iter()
        .max_by_key(|phase| phase.rate)
        .context("proxy.toml has no phases")?;
    for proxy in proxies {
        write_out(&format!("  oha {}\n", oha::arguments(phase, scenario.timeout_ms, &proxy.url)))?;
    }
    if !oha::is_installed() {
        write_out(&format!("Install oha with {}.\n", oha::INSTALL))?;
    }
    if backends.is_empty() {
        write_out(&format!(
            "To do this in one step, run: splitbrain serve {exercise} --compare\n"
        ))?;
    }
    Ok(write_out("\nPress Ctrl-C to stop and see the chart.\n")?)
}

/// Prints a row for each second with traffic, once its requests have finished or timed out.
fn print_traffic(proxies: &[Proxy], timeout: Duration, interrupt: &Interrupt) -> Result<()> {
    let (mut start, mut rows) = (Duration::ZERO, 0_u64);
    while !interrupt.is_set() {
        sleep(POLL);
        proxies.iter().try_for_each(Proxy::check_node)?;
        if proxies.iter().any(|proxy| proxy.recorder.now() < start + SECOND + timeout) {
            continue;
        }
        for proxy in proxies {
            let stats = proxy.recorder.stats(start..start + SECOND);
            if stats.requests > 0 {
                if rows.is_multiple_of(20) {
                    write_out(&format!("\n{}", report::header()))?;
                }
                write_out(&report::row(
                    &format!("{:>5}s  {}", start.as_secs(), proxy.name),
                    &stats,
                ))?;
                rows += 1;
            }
        }
        start += SECOND;
    }
    Ok(())
}

/// Waits for the requests in flight, which would otherwise count as timeouts.
fn latest_test(proxy: &Proxy, timeout: Duration) -> Option<LoadTest> {
    let (recorder, end) = (&proxy.recorder, proxy.recorder.now());
    let recent = || recorder.samples(recorder.now().saturating_sub(timeout).min(end)..end);
    while recent().iter().any(|sample| sample.outcome == Outcome::TimedOut) {
        sleep(POLL);
    }
    LoadTest::latest(&recorder.samples(Duration::ZERO..end), timeout)
}

fn comparison_warning(tests: &[(&str, LoadTest)]) -> Option<&'static str> {
    let [(_, yours), (_, naive)] = tests else {
        return Some("only one proxy received load, so there is nothing to compare it with.");
    };
    let (yours, naive) = (yours.total(), naive.total());
    if differs(yours.load, naive.load) || differs(yours.requests, naive.requests) {
        return Some(
            "the proxies received different loads, so the results are not comparable. Use the same \
             fixed rate (-q) and enough connections (-c) to sustain it.",
        );
    }
    (naive.served == naive.requests)
        .then_some("even the naive proxy served every request. Try a higher rate (-q).")
}
