//! Turns each `pre_start` step into a task that its service waits for.

use splitbrain_images::compose::{Dependency, Hook, Project, Service};

/// Leaves room for the suffix in the name of a machine.
const PREFIX_MAX: usize = 20;

/// Adds the steps of the services that `takes_part` accepts.
pub(super) fn add_tasks(project: &mut Project, takes_part: &dyn Fn(&str, &Service) -> bool) {
    for (name, mut service) in project.services.clone() {
        if !takes_part(&name, &service) {
            continue;
        }

        for hook in std::mem::take(&mut service.pre_start) {
            let prefix = String::from_iter(name.chars().take(PREFIX_MAX));
            let mut number = 1;
            while project.services.contains_key(&format!("{prefix}-pre-start-{number}")) {
                number += 1;
            }

            let step = format!("{prefix}-pre-start-{number}");
            project.services.insert(step.clone(), task(project, &name, &service, hook));

            // Each step inherits the dependencies so far, which keeps the steps in order.
            let condition = "service_completed_successfully".into();
            service.depends_on.insert(step, Dependency { condition, ..Dependency::default() });
        }

        project.services.entry(name).and_modify(|own| own.depends_on = service.depends_on);
    }
}

fn task(project: &Project, name: &str, service: &Service, hook: Hook) -> Service {
    let has_own_image = hook.image.is_some() && hook.image != service.image;
    let same_image = project.services.iter().find(|(_, other)| other.image == hook.image);
    let image_from = if has_own_image { same_image.map(|(other, _)| &**other) } else { Some(name) };

    let mut environment = service.environment.clone();
    environment.extend(hook.environment);

    // Nothing can reach a step under the names of its service.
    let networks = service.networks.keys().map(|network| (network.clone(), None));

    Service {
        pre_start_of: Some(name.into()),
        image_from: image_from.map(String::from),
        user: hook.user.or(service.user.clone().filter(|_| hook.image.is_none())),
        image: hook.image,
        command: hook.command,
        working_dir: hook.working_dir.or(service.working_dir.clone()),
        environment,
        volumes_from: vec![name.into()],
        secrets: service.secrets.clone(),
        configs: service.configs.clone(),
        networks: networks.collect(),
        network_mode: service.network_mode.clone(),
        depends_on: service.depends_on.clone(),
        ..Service::default()
    }
}
