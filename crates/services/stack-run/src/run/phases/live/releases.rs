//! Restarts, deploys and rolls back machines, one instance at a time.

use std::collections::BTreeMap;

use serde_json::json;
use splitbrain_core::DiskLoss;
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::time::{MS, SECOND, duration};

use super::request::{Deploy, RequestError, Response, fail, find_machine};
use crate::record::{EntryKind, ExitCause};
use crate::run::coordinator::Run;
use crate::run::phases::rollout::finish_requests;
use crate::run::result::Halt;
use crate::run::world::Release;

/// How long an instance gets to finish its requests, and again to exit after SIGTERM.
const GRACE_PERIOD: u64 = SECOND;
const STARTUP_MAX: u64 = 5 * SECOND;
/// How long an instance must stay up. A worker has no other way to show that it has started.
const SOAK: u64 = 250 * MS;

#[derive(Default)]
pub(super) struct Releases {
    count: usize,
    /// For each deploy that is in effect, what its instances ran before.
    history: Vec<Vec<(HostId, Release)>>,
}

impl Releases {
    /// If an instance fails to start, the other instances of its machine are left alone.
    pub(super) fn deploy(&mut self, run: &mut Run<'_>, deploy: &Deploy) -> Response {
        let (system, hosts) = (run.system, validate(run, deploy)?);
        let directory = deploy.directory.as_ref().map(|it| system.directory.join(it));
        let (mut previous, mut failures) = (Vec::new(), BTreeMap::new());
        self.count += 1;
        for &host in &hosts {
            let program = system.hosts[host].program;
            if failures.contains_key(&program) {
                continue;
            }
            let mut release = run.world.hosts[host].release.clone();
            previous.push((host, release.clone()));
            release.number = self.count;
            release.directory = directory.clone().or(release.directory);
            release.env.extend(deploy.env.clone());
            failures.extend(replace(run, host, release)?.map(|why| (program, why)));
        }
        self.history.push(previous);
        report(run, "Deployed to", &hosts, &Vec::from_iter(failures.into_values()))
    }

    pub(super) fn roll_back(&mut self, run: &mut Run<'_>) -> Response {
        let Some(previous) = self.history.pop() else {
            return fail("there is no earlier release to roll back to");
        };
        replace_all(run, "Rolled back", previous)
    }
}

pub(super) fn restart(run: &mut Run<'_>, machine: &str) -> Response {
    let hosts = instances(run, machine)?.into_iter();
    let current = hosts.map(|it| (it, run.world.hosts[it].release.clone())).collect();
    replace_all(run, "Restarted", current)
}

fn instances(run: &Run<'_>, machine: &str) -> Result<Vec<HostId>, RequestError> {
    let hosts = run.system.hosts_of(run.world.resolve(find_machine(run.system, machine)?));
    if hosts.iter().any(|it| run.world.hosts[*it].is_retired) {
        return fail(format!("{machine} has been shut down for a failover"));
    }
    Ok(hosts)
}

/// Returns the instances to deploy to.
fn validate(run: &Run<'_>, deploy: &Deploy) -> Result<Vec<HostId>, RequestError> {
    if let Some(path) = &deploy.directory
        && !run.system.directory.join(path).is_dir()
    {
        return fail(format!("{} is not a directory", path.display()));
    }
    let mut hosts = Vec::new();
    for machine in &deploy.machines {
        for host in instances(run, machine)? {
            if !run.system.program(host).is_service() {
                return fail(format!("cannot deploy to {machine}, which does not run your code"));
            }
            hosts.extend((!hosts.contains(&host)).then_some(host));
        }
    }
    if hosts.is_empty() { fail("a deploy needs at least one machine") } else { Ok(hosts) }
}

fn replace_all(run: &mut Run<'_>, verb: &str, releases: Vec<(HostId, Release)>) -> Response {
    let (mut hosts, mut failures) = (Vec::new(), Vec::new());
    for (host, release) in releases {
        hosts.push(host);
        failures.extend(replace(run, host, release)?);
    }
    report(run, verb, &hosts, &failures)
}

fn report(run: &Run<'_>, verb: &str, hosts: &[HostId], failures: &[String]) -> Response {
    if !failures.is_empty() {
        return fail(failures.join("; "));
    }
    let names = Vec::from_iter(hosts.iter().map(|it| run.system.name(*it)));
    Ok(json!({ "message": format!("{verb} {}.", names.join(", ")) }))
}

/// Restarts an instance with this release. If it does not come up, returns why.
fn replace(run: &mut Run<'_>, host: HostId, release: Release) -> Result<Option<String>, Halt> {
    stop(run, host)?;
    (run.world.hosts[host].release, run.world.hosts[host].backoff) = (release, 0);
    run.world.start(host);
    run.until(STARTUP_MAX, |it| it.world.hosts[host].is_ready || !it.world.hosts[host].is_running)?;
    run.wait_for_exit(host, SOAK)?;
    let (state, name) = (&run.world.hosts[host], run.system.name(host));
    let what = match &state.exit {
        _ if state.is_ready => return Ok(None),
        Some(exit) => format!("started, but then {exit}"),
        None if state.is_running => format!("was not ready within {}", duration(STARTUP_MAX)),
        None => "started, but was killed".into(),
    };
    Ok(Some(format!("{name} {what}{}", run.world.output[host].reason())))
}

fn stop(run: &mut Run<'_>, host: HostId) -> Result<(), Halt> {
    if run.world.hosts[host].is_healthy() && run.system.program(host).hosts.len() > 1 {
        finish_requests(run, host, GRACE_PERIOD)?;
    }
    if run.world.hosts[host].is_running && run.world.hosts[host].paused_until.is_none() {
        run.world.terminate(host);
    }
    if !run.wait_for_exit(host, GRACE_PERIOD)? {
        run.world.record.log(host, EntryKind::Exited(ExitCause::IgnoredSigterm));
        run.world.kill(host, DiskLoss::KeepAll);
    }
    Ok(())
}
