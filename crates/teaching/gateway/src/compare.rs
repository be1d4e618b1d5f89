//! `--compare`: sends the same load to the learner's proxy and then to the naive one.

use std::time::Duration;

use anyhow::{Result, ensure};
use splitbrain_term::{Interrupt, write_out};

use crate::driver::{self, Gateway};
use crate::naive::Naive;
use crate::oha::{self, Oha};
use crate::proxy::Proxy;
use crate::samples::LoadTest;
use crate::settings::{Scenario, Settings};
use crate::{report, verdict};

/// How long oha may keep running after the last phase.
const GRACE: Duration = Duration::from_secs(30);
const INCONCLUSIVE: u8 = 2;

/// Returns the exit code.
pub(crate) fn run(settings: &Settings, gateway: Gateway, interrupt: &Interrupt) -> Result<u8> {
    ensure!(
        oha::is_installed(),
        "--compare needs the load generator oha\nInstall it with {}",
        oha::INSTALL
    );
    let scenario = &settings.scenario;
    report::paragraph(&scenario.description)?;
    let (mut tests, mut problems) = (Vec::new(), Vec::new());
    for (name, title, gateway) in
        [("yours", "your", gateway), ("naive", "the naive", driver::run::<Naive>)]
    {
        write_out(&format!("\nTesting {title} proxy for {:?}:\n", scenario.duration()))?;
        let proxy = Proxy::start(name, gateway, 0, settings)?;
        let Some(served) = send_load(&proxy, scenario, interrupt)? else {
            write_out("\nInterrupted before the comparison was complete.\n")?;
            return Ok(INCONCLUSIVE);
        };
        let samples = proxy.recorder.samples(Duration::ZERO..Duration::MAX);
        let test = LoadTest::new(&samples, scenario.timeout());
        let problem = proxy
            .resource_warning(&test)
            .or_else(|| verdict::load_problem(&test, scenario, served));
        problems.extend(problem);
        tests.push((name, LoadTest { duration: scenario.duration(), ..test }));
    }
    let mut rows = Vec::new();
    for (phase, period) in scenario.schedule() {
        for ((name, test), label) in tests.iter().zip([phase.name.as_str(), ""]) {
            rows.push(report::row(&format!("{label:<13}{name}"), &test.stats(period.clone())));
        }
    }
    report::print(settings, &tests, &rows)?;
    if let Some(problem) = problems.first() {
        report::paragraph(&format!("Inconclusive, so don't rely on these results: {problem}"))?;
        return Ok(INCONCLUSIVE);
    }
    let (passed, summary) = verdict::check_targets(&tests[0].1, scenario);
    report::paragraph(&summary)?;
    report::note_if_unsolved(settings)?;
    Ok(u8::from(!passed))
}

/// Runs oha for each phase. Returns the number of successes that it saw, or `None` after Ctrl-C.
fn send_load(proxy: &Proxy, scenario: &Scenario, interrupt: &Interrupt) -> Result<Option<u64>> {
    let mut schedule = scenario.schedule().peekable();
    let mut generators = Vec::new();
    while !interrupt.is_set() {
        proxy.check_node()?;
        let now = proxy.recorder.now();
        // Waiting for the previous phase's last responses would give the backend a rest.
        if let Some((phase, _)) = schedule.next_if(|(_, period)| period.start <= now) {
            let arguments = oha::arguments(phase, scenario.timeout_ms, &proxy.url);
            write_out(&format!("  oha {arguments}\n"))?;
            generators.push(Oha::start(&arguments)?);
        }
        let mut is_finished = schedule.peek().is_none();
        for generator in &mut generators {
            is_finished &= generator.is_finished()?;
        }
        if is_finished || now > scenario.duration() + GRACE {
            return generators.into_iter().map(Oha::served).sum::<Result<_>>().map(Some);
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    Ok(None)
}
