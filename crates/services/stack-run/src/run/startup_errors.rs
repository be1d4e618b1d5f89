//! Explains why a program failed to start, with advice for the most common errors.

use splitbrain_stack_model::config::Role;
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::time::duration;
use splitbrain_term::text::shown;

use super::last_calls::last_calls;
use super::result::Halt;
use super::world::{World, startup_timeout_of};
use crate::check::cause;
use crate::record::logs::error_in;

/// The phrases that the output must contain, in lowercase, and the advice.
const HINTS: &[(&[&str], &str)] = &[
    (
        &["sqlalchemy.dialects:postgres\n"],
        "SQLAlchemy rejects postgres:// URLs. Write \"postgresql://{db.location}\" instead of \"{db}\".",
    ),
    (&["role \"", "\" does not exist"], "set `user` on the preset to create that role."),
    (&["database \"", "\" does not exist"], DATABASE),
    (&["unknown database '"], DATABASE),
    (
        &["access denied for user"],
        "set `user` and `password` on the preset to the values that your program uses.",
    ),
    (&["ssl is not enabled on the server"], TLS),
    (
        &["refused", "127.0.0.1"],
        "each server has its own address. Pass it to your program with a placeholder such as {db.host}. If localhost is hard-coded, add `publish = PORT` to the server and use sim.",
    ),
    (&["modulenotfounderror"], INSTALL),
    (&["cannot find module"], INSTALL),
    (&["cannot find package"], INSTALL),
    (&["sh: ", " not found"], INSTALL),
];

const TLS: &str = "presets don't use TLS. Turn it off, for example with ?sslmode=disable.";
const DATABASE: &str = "set `database` on the preset to create that database.";
const INSTALL: &str = "install the project's dependencies and build it first. To use a virtual environment or node_modules/.bin, add it to `path`.";

/// The error for a program that prevents the test from starting.
pub(super) fn startup_error(world: &World<'_>, host: HostId, what: &str) -> Halt {
    let (output, name) = (&world.output[host], world.system.name(host));
    let last = output.last_lines(10);
    let mut lines = vec![format!("{name} {what}")];
    let earlier = error_in(&output.last_lines(usize::MAX)).filter(|it| !last.contains(&&**it));
    lines.extend(earlier.map(|it| format!("It logged: {it}")));
    lines.push(if last.is_empty() { "It printed nothing." } else { "Its last output:" }.into());
    lines.extend(last.iter().map(|line| format!("  {line}")));
    if !matches!(world.system.role(host), Role::Client | Role::Check) {
        let calls = last_calls(world, host);
        lines.extend((!calls.is_empty()).then(|| "Its last calls:".into()));
        lines.extend(calls.iter().map(|line| format!("  {line}")));
    }
    let was_restarted = world.system.role(host) == Role::Machine && world.hosts[host].restarts > 0;
    let advice = world.policy_advice(host).filter(|_| was_restarted);
    lines.extend(advice.map(|advice| format!("note: {advice}")));
    lines.extend(cause::denied(world.system, &world.record, host).map(|it| format!("note: {it}")));
    let differences = &world.system.differences;
    let difference = differences.note().filter(|_| world.container(host).is_some());
    lines.extend(difference.map(|note| format!("note: {note}")));
    let warnings = differences.warnings.iter().chain(world.warnings.values());
    lines.extend(warnings.filter(|text| !text.is_empty()).map(|text| format!("warning: {text}")));
    let hint = match world.system.program(host).container {
        Some(_) => container_hint(world, host),
        None => find_hint(&output.last_lines(usize::MAX)).or_else(|| network_hint(world, host)),
    };
    lines.extend(hint.map(|it| format!("help: {it}")));
    Halt::error(lines.join("\n  "))
}

/// Says that a host is not ready, and why.
pub(super) fn not_ready(world: &World<'_>, host: HostId) -> String {
    let program = world.system.program(host);
    let other = world.backend.other_port(host).filter(|_| world.hosts[host].boots == 1);
    let state = &world.hosts[host];
    let has_hooks = world.container(host).is_some_and(|it| !it.hooks.post_start.is_empty());
    let has_been_checked =
        world.backend.health_error(host).is_some() && (state.has_listened || !world.listens(host));
    let reason = match (&program.ready_log, &program.ready_run, other, program.port) {
        _ if !state.is_running || state.restarts > 1 => "it keeps exiting".into(),
        _ if has_hooks && state.restarts == 0 && state.post_start.is_none() => {
            "a post_start hook has not finished".into()
        }
        (Some(text), ..) => format!("it has not printed {text:?}"),
        _ if has_been_checked => failing_check(world, host),
        (.., Some(port)) if program.container.is_some() && world.hosts[host].has_listened => {
            format!("it only listens on 127.0.0.1:{port}, which other containers cannot reach")
        }
        (_, Some(_), ..) => "its `ready` command keeps failing".into(),
        (.., Some(other), _) => format!(
            "it is listening on port {other} instead of {}. Set `port = {other}` for {}",
            program.default_port(),
            program.name
        ),
        (.., Some(port)) => format!("it is not listening on port {port}"),
        _ => format!(
            "it is not listening on $PORT. If it uses another port, set `port` for {}",
            program.name
        ),
    };
    format!("is not ready after {}: {reason}", duration(startup_timeout_of(world.system, program)))
}

/// Says that Docker would call a host unhealthy.
pub(super) fn unhealthy(world: &World<'_>, host: HostId) -> String {
    format!("is unhealthy: {}", failing_check(world, host))
}

fn failing_check(world: &World<'_>, host: HostId) -> String {
    let output = world.backend.health_error(host).unwrap_or_default();
    let line = output.lines().last().map(|line| format!(" with {:?}", shown(line, 200)));
    format!("its health check keeps failing{}", line.unwrap_or_default())
}

/// Attaches the programs' logs to an error.
pub(super) fn with_logs(world: &World<'_>, halt: Halt) -> Halt {
    let Halt::Error(mut message, _) = halt else { return halt };
    world.record.secrets.hide(&mut message);
    Halt::Error(message, world.record.log_files(world.system))
}

fn container_hint(world: &World<'_>, host: HostId) -> Option<&'static str> {
    let mentions =
        |text: &str| world.output[host].last_lines(10).iter().any(|line| line.contains(text));
    if world.system.role(host) != Role::Machine {
        None
    } else if mentions("as pid 1") {
        Some("a container's program is never PID 1 here. Set `run` to the server's own command.")
    } else if world.hosts[host].exit.is_some() && world.lacks_dependency(host) {
        Some(
            "a service that it depends on was not ready yet. To wait for that one, give it a health check and use `condition: service_healthy`. To retry instead, set `restart: on-failure`.",
        )
    } else if world.hosts[host].exit.as_ref().is_some_and(|exit| exit.is_success) {
        Some(
            "if this service is a task that should exit, set `once = true` for it under [machines].",
        )
    } else if !world.is_setup && world.may_be_task(host) {
        Some(
            "the setup stopped this service while it was still running, and this is its second start. If it is a slow task, set `once = true` for it under [machines].",
        )
    } else if world.hosts[host].is_running && world.hosts[host].restarts == 0 {
        Some("to leave out a Compose service, set it to false under [machines].")
    } else {
        Some(
            "to leave out a Compose service, set it to false under [machines]. To create its tables first, add a step under [setup].",
        )
    }
}

/// Advice for a program that does not print why its last connection failed.
fn network_hint(world: &World<'_>, host: HostId) -> Option<&'static str> {
    if world.calls.was_denied_tls(world.calls.opened_by(host).last()?.0) {
        return Some(TLS);
    }
    let call = world.calls_of(host).next_back().filter(|it| !it.has_succeeded())?;
    find_hint(&[call.result_text()]).filter(|_| world.system.program(call.to).preset.is_some())
}

fn find_hint(output: &[&str]) -> Option<&'static str> {
    let lines = Vec::from_iter(output.iter().map(|it| it.to_lowercase() + "\n"));
    let matches =
        |phrases: &[&str]| lines.iter().any(|line| phrases.iter().all(|it| line.contains(it)));
    HINTS.iter().find(|it| matches(it.0)).map(|it| it.1)
}
