//! Parses the `[deploy]` table, which lists the steps that lead to the next version.

use splitbrain_machine::container::Source;

use super::compose::Images;
use super::context::Context;
use super::fields::{Entry, Fields, Parsed, choices};
use super::model::{Command, DeployStep, Program, Role, System, Version};
use super::programs::add_command;
use crate::ids::ProgramId;
use crate::time::{MS, SECOND};

const KEYS: [&str; 8] = [
    "migrate",
    "concurrent",
    "rollout",
    "rollback",
    "soak",
    "max-failed",
    "max-blocked",
    "removes",
];
/// Leaves room for the prefix in host names such as `concurrent-NAME`.
const NAME_MAX: usize = 29;

pub(super) fn read(system: &mut System, entry: Entry<'_>, images: &Images) -> Parsed<DeployStep> {
    let name = entry.key;
    let has_step_keys = entry.table().is_ok_and(|it| KEYS.iter().any(|key| it.get(key).is_some()));
    if KEYS.contains(&name) && !has_step_keys {
        return Err(entry.error(format!(
            "`{name}` belongs in a named step; change [deploy] to a heading such as [deploy.v2]"
        )));
    }
    if !(1..=NAME_MAX).contains(&name.len()) || !name.chars().all(super::template::is_in_names) {
        return Err(entry.error(format!(
            "the name of a deploy step must have 1 to {NAME_MAX} letters, digits, hyphens or underscores"
        )));
    }
    let fields = entry.table()?.only("a deploy step", &KEYS)?;
    let services =
        fields.table("rollout")?.0.into_iter().map(|it| add_version(system, name, it, images));
    let services = services.collect::<Parsed<Vec<_>>>()?;
    let mut command = |field: Option<Entry<'_>>| {
        let Some(field) = field else { return Ok(None) };
        let entry = Entry { key: &format!("{}-{name}", field.key), ..field };
        add_command(system, entry, Role::Deploy, "a deploy command").map(Some)
    };
    let rollback = fields.get("rollback").filter(|it| it.value.as_bool() != Some(false));
    let removes = fields.read("removes", Entry::texts)?.unwrap_or_default();
    let step = DeployStep {
        removes: removes.iter().map(|it| it.replacen(" -> ", " → ", 1)).collect(),
        name: name.into(),
        migration: command(fields.get("migrate"))?,
        concurrent: command(fields.get("concurrent"))?,
        down_migration: command(rollback.filter(|it| it.value.as_bool().is_none()))?,
        rolls_back: rollback.is_some(),
        services,
        soak: fields.read("soak", Entry::time)?.unwrap_or(500 * MS),
        max_failed: fields.read("max-failed", count)?.unwrap_or(0),
        max_blocked: fields.read("max-blocked", Entry::time)?.unwrap_or(SECOND),
    };
    validate(&step, entry, &fields).map(|()| step)
}

fn validate(step: &DeployStep, entry: Entry<'_>, fields: &Fields<'_>) -> Parsed<()> {
    let error = |key, why: &str| Err(fields.get(key).unwrap_or(entry).error(why));
    match step.migration {
        None if step.services.is_empty() => error(
            "rollout",
            "this deploy step changes nothing; add migrate = \"...\" or rollout.SERVICE = \"...\"",
        ),
        None if step.concurrent.is_some() => error(
            "concurrent",
            "`concurrent` runs during a migration, but this step has no `migrate`",
        ),
        None if step.down_migration.is_some() => {
            error("rollback", "this step has no migration to undo; use rollback = true")
        }
        _ if step.rolls_back && step.services.is_empty() && step.down_migration.is_none() => error(
            "rollback",
            "this step has no rollout to undo; to undo its migration, set `rollback` to a command",
        ),
        _ => Ok(()),
    }
}

fn add_version(
    system: &mut System,
    step: &str,
    entry: Entry<'_>,
    images: &Images,
) -> Parsed<ProgramId> {
    let Some(id) = system.programs.position(|it| it.name == entry.key && it.is_service()) else {
        let services = system.programs.iter().filter(|it| it.is_service());
        let choices = choices(entry.key, services.map(|it| &*it.name));
        return Err(entry.error(format!(
            "cannot roll out {:?}, because it is not one of your own services under [machines]; {choices}",
            entry.key
        )));
    };
    let fields = match system.programs[id].container {
        Some(_) => entry
            .program()?
            .only("a container's rollout", &["image", "build", "run", "env", "env-file"])?,
        None => entry.program()?.only_with_context("a rollout", &["run", "env"])?,
    };

    let program = &mut system.programs[id];
    let mut version = next_version(program, step, entry, &fields, Some(images))?;
    version.command = fields.read("run", Entry::template)?.map(Command::Shell).or(version.command);
    program.versions.push(version);

    // Compose repeats the `pre_start` steps when it recreates a service.
    for task in system.pre_start_steps(id) {
        let task = &mut system.programs[task];
        let service = task.container.as_ref().map(|container| &container.definition.service);
        let shares_image = service.is_some_and(|step| step.image_from == step.pre_start_of);

        let version = next_version(task, step, entry, &fields, shares_image.then_some(images))?;
        task.versions.push(version);
    }
    Ok(id)
}

/// Applies a rollout to a program. Without `images`, it keeps its image.
fn next_version(
    program: &Program,
    step: &str,
    entry: Entry<'_>,
    fields: &Fields<'_>,
    images: Option<&Images>,
) -> Parsed<Version> {
    let previous = program.container_of(program.versions.len());
    let tag = format!("{}-{step}", entry.key);
    let container = images.map(|images| images.own_container(entry, &tag, previous));
    let mut container = container.transpose()?.flatten();
    // The data must stay where it is.
    if let Some((container, previous)) = container.as_mut().zip(previous) {
        let volumes =
            previous.mounts.iter().filter(|mount| matches!(mount.source, Source::Volume { .. }));
        volumes.for_each(|mount| container.keep_on_disk(&mount.target));
    }
    let has_own_command = matches!(program.command, Command::Shell(_));
    Ok(Version {
        name: step.into(),
        context: Context::read(fields)?,
        command: container.as_ref().filter(|_| !has_own_command).map(Command::of_container),
        container,
        env: fields.read("env", Entry::variables)?.unwrap_or_default(),
    })
}

fn count(entry: Entry<'_>) -> Parsed<u64> {
    entry.integer().ok_or_else(|| entry.expected("a number of requests, such as 0 or 10"))
}

/// The position of the step that a check's `before` or `after` names.
pub(super) fn step_named(system: &System, entry: Entry<'_>) -> Parsed<usize> {
    let (name, names) = (entry.text()?, system.deploy.iter().map(|it| &*it.name));
    names.clone().position(|it| it == name).ok_or_else(|| entry.unknown("deploy step", name, names))
}
