//! Names the settings of a Compose file that the simulation does not follow.

use splitbrain_images::compose::Service;
use splitbrain_term::text::listed;

/// The keys that change what a container can do, and have no effect here.
const IGNORED_KEYS: [&str; 13] = [
    "cpus",
    "devices",
    "extra_hosts",
    "gpus",
    "ipc",
    "mem_limit",
    "pid",
    "post_start",
    "pre_stop",
    "privileged",
    "read_only",
    "sysctls",
    "ulimits",
];

/// Names the settings of a service that have no effect.
pub(super) fn ignored_settings(name: &str, service: &Service) -> Option<String> {
    let mut keys = IGNORED_KEYS.to_vec();
    keys.retain(|key| service.other_keys.contains_key(*key));
    keys.extend(service.deploy.resources.contains_key("limits").then_some("deploy.resources"));
    let mode = service.network_mode.as_deref();
    keys.extend(
        mode.is_some_and(|mode| !["bridge", "host"].contains(&mode)).then_some("network_mode"),
    );
    let keys = Vec::from_iter(keys.iter().map(|key| format!("`{key}`")));
    (!keys.is_empty())
        .then(|| format!("{name} with {}, which the simulation ignores", listed(&keys)))
}
