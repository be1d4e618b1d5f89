//! Tracks the progress of a deploy, and assesses each migration, new instance and step.

use litemap::LiteMap;
use splitbrain_stack_model::config::{Check, DeployStep};
use splitbrain_stack_model::ids::{CallId, HostId};
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::time::{SECOND, duration};

use crate::backend::Packet;
use crate::check::deploy::{Replacement, StepRun};
use crate::check::deploy_coverage::Missing;
use crate::check::{DEPLOY_FAILED, Failure, cause, hidden_errors};
use crate::record::{DeployEvent, EntryKind};
use crate::run::result::{Halt, Warning};
use crate::run::startup_errors::{not_ready, startup_error};
use crate::run::world::{Outgoing, World};

#[derive(Default)]
pub(crate) struct Deploy {
    /// Whether this run includes the deploy.
    is_planned: bool,
    steps_started: usize,
    steps_finished: usize,
    /// When the current step started, and the instances that it has replaced.
    step_start: u64,
    replacements: Vec<Replacement>,
    /// The kinds of call that did not succeed after the last change, and whether each has to.
    missing: LiteMap<String, bool>,
    /// The step's requests that never got a response.
    pub(crate) hung: Vec<CallId>,
}

impl Deploy {
    pub(crate) const MIGRATION_MAX: u64 = 600 * SECOND;

    pub(crate) fn new(recipe: &Recipe) -> Self {
        Self { is_planned: recipe.deploy().is_some(), ..Self::default() }
    }

    /// Whether a check fits the current schema, according to its `before` and `after`.
    pub(crate) fn allows(&self, check: &Check) -> bool {
        check.before.is_none_or(|step| self.steps_started <= step)
            && check.after.is_none_or(|step| self.steps_finished > step)
    }

    /// Makes the caller of a deployed service reconnect after each HTTP response. Our load balancer
    /// only assigns connections, so a keep-alive client would otherwise never see both versions.
    pub(crate) fn on_sending(&self, world: &World<'_>, outgoing: &mut Outgoing) {
        if self.is_planned
            && outgoing.starts_response()
            && !world.system.program(outgoing.host).versions.is_empty()
            && let Packet::Data(bytes) = &mut outgoing.packet
            && let Some(response) = with_connection_close(bytes)
        {
            *bytes = response;
        }
    }

    pub(crate) fn start_step(&mut self, now: u64) {
        self.steps_started += 1;
        self.step_start = now;
        self.replacements.clear();
        self.hung.clear();
    }

    pub(crate) fn step<'a>(
        &'a self,
        world: &'a World<'_>,
        recipe: &'a Recipe,
        step: &'a DeployStep,
    ) -> StepRun<'a> {
        let (system, record, start) = (world.system, &world.record, self.step_start);
        StepRun {
            system,
            recipe,
            record,
            step,
            start,
            replacements: &self.replacements,
            hung: &self.hung,
        }
    }

    /// Whether waiting for an optional call was already in vain after the previous change.
    pub(crate) fn has_missed(&self, call: &Missing<'_>) -> bool {
        !call.is_required && self.missing.contains_key(call.name)
    }

    pub(crate) fn on_soaked(&mut self, missing: &[Missing<'_>]) {
        self.missing = missing.iter().map(|it| (it.name.into(), it.is_required)).collect();
    }

    /// Records how the step affected the traffic, and returns its failures.
    pub(crate) fn finish_step(
        &mut self,
        world: &mut World<'_>,
        recipe: &Recipe,
        step: &DeployStep,
    ) -> Vec<Failure> {
        let (mut report, failures) = self.step(world, recipe, step).assess();
        report.not_tested = self.missing.keys().cloned().collect();
        let has_waited = failures.is_empty() && recipe.request_limits.is_empty();
        if let Some((call, _)) = self.missing.iter().find(|it| *it.1 && has_waited) {
            let hint = if world.has_clients() {
                ". If that is intended, list it under `removes`"
            } else {
                "; make the clients run in a loop"
            };
            let text = format!(
                "after the deploy step {}, {call:?} never succeeded again{hint}",
                step.name
            );
            world.warn(Warning::Unproven(self.steps_started - 1), text);
        }
        world.record.deploy.push(report);
        self.steps_finished = self.steps_started;
        failures
    }

    /// Records that an instance was restarted with another version. Fails unless it is ready.
    pub(crate) fn on_replaced(
        &mut self,
        world: &mut World<'_>,
        replacement: Replacement,
    ) -> Result<(), Halt> {
        let Replacement { host, previous, version, .. } = replacement;
        self.replacements.push(replacement);
        let has_hook_failed = world.hosts[host].post_start == Some(false);
        if !world.hosts[host].is_available() || has_hook_failed {
            let (name, reason) = (world.system.name(host), world.output[host].reason());
            let exit = world.hosts[host].exit.as_ref();
            let problem = match exit {
                Some(exit) => exit.to_string(),
                None if has_hook_failed => "has a post_start hook that failed".into(),
                None => not_ready(world, host),
            };
            let label = world.system.program(host).version_label(version);
            let message = format!("{label} failed to start: {name} {problem}{reason}");
            return Err(Failure::new(DEPLOY_FAILED, message).at(host).into());
        }
        if let Some(variable) = world.system.overridden_change(world.system.program(host), version)
        {
            let text = format!(
                "the rollout of {} changes nothing, because `env` overrides {variable} from its \
                 env-file. Set that variable in the rollout's `env` instead",
                world.system.program(host).name
            );
            world.warn(Warning::Unproven(self.steps_started - 1), text);
        }
        let event = DeployEvent::Replaced { version, is_rollback: version < previous };
        world.record.log(host, EntryKind::Deploy(event));
        Ok(())
    }

    pub(crate) fn check_migration(world: &World<'_>, host: HostId) -> Result<(), Halt> {
        let problem = match &world.hosts[host].exit {
            Some(exit) if exit.is_success => {
                let calls = Vec::from_iter(world.calls_of(host));
                let errors = hidden_errors::find(&calls);
                let Some(call) = errors.fatal else { return Ok(()) };
                let error = cause::describe(world.system, call);
                format!("exited with status 0, but ignored an error: {error}")
            }
            Some(exit) if exit.is_not_found() => {
                return Err(startup_error(world, host, "failed to start"));
            }
            Some(exit) => format!("{exit}{}", world.output[host].reason()),
            None => format!("did not finish within {}", duration(Self::MIGRATION_MAX)),
        };
        let failed =
            world.calls.made_by(host).iter().rfind(|it| !world.record.calls[**it].has_succeeded());
        let failure = Failure::new(DEPLOY_FAILED, format!("{} {problem}", world.system.name(host)));
        Err(Failure { calls: Vec::from_iter(failed.copied()), ..failure.at(host) }.into())
    }
}

/// Sets `Connection: close`, if these bytes start with the whole head of a final HTTP response.
fn with_connection_close(bytes: &[u8]) -> Option<Vec<u8>> {
    bytes.strip_prefix(b"HTTP/1.1 ").filter(|status| !status.starts_with(b"1"))?;
    let (head, rest) = bytes.split_at(bytes.windows(4).position(|it| it == b"\r\n\r\n")? + 2);
    let lines = head.split_inclusive(|it| *it == b'\n');
    let kept = lines.filter(|line| !line.to_ascii_lowercase().starts_with(b"connection:"));
    Some(kept.chain([b"Connection: close\r\n", rest]).flatten().copied().collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_connection_header_of_a_final_response_changes() {
        let response = b"HTTP/1.1 200 OK\r\nCONNECTION: keep-alive\r\nA: b\r\n\r\nconnection: x";
        let closed = b"HTTP/1.1 200 OK\r\nA: b\r\nConnection: close\r\n\r\nconnection: x";
        assert_eq!(with_connection_close(response).unwrap(), closed);
        for other in ["HTTP/1.1 101 Switching\r\n\r\n", "HTTP/1.1 200 OK\r\nA:", "+OK\r\n\r\n"] {
            assert_eq!(with_connection_close(other.as_bytes()), None);
        }
    }
}
