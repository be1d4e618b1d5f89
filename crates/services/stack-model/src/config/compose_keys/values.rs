//! The values with which a key makes no difference, as `docker compose config` prints them.

use serde_json::Value;
use splitbrain_images::ARCHITECTURE;

/// Docker grants these anyway.
const DEFAULT_CAPABILITIES: [&str; 14] = [
    "AUDIT_WRITE",
    "CHOWN",
    "DAC_OVERRIDE",
    "FOWNER",
    "FSETID",
    "KILL",
    "MKNOD",
    "NET_BIND_SERVICE",
    "NET_RAW",
    "SETFCAP",
    "SETGID",
    "SETPCAP",
    "SETUID",
    "SYS_CHROOT",
];
const SPEED_CAPABILITIES: [&str; 3] = ["IPC_LOCK", "SYS_NICE", "SYS_RESOURCE"];
/// These are the defaults, or only concern permissions.
const PLAIN_MOUNT_FLAGS: [&str; 11] =
    ["bind", "rbind", "rw", "defaults", "exec", "noexec", "nodev", "nosuid", "mode", "uid", "gid"];
/// Docker's default size of `/dev/shm`.
const SHARED_MEMORY_BYTES: i64 = 64 << 20;
/// No simulated machine gets near this many threads or waiting connections.
const AMPLE: i64 = 1_024;

pub(super) fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(is_set) => !is_set,
        Value::Number(_) => false,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
    }
}

pub(super) fn is_true(value: &Value) -> bool {
    *value == true
}

pub(super) fn is_unlimited(value: &Value) -> bool {
    number(value).is_some_and(|limit| limit <= 0)
}

/// A ulimit is a number, or has a soft and a hard limit.
pub(super) fn is_ample_limit(value: &Value) -> bool {
    number(value.get("soft").unwrap_or(value)).is_some_and(|limit| !(0..AMPLE).contains(&limit))
}

pub(super) fn is_ample_shared_memory(value: &Value) -> bool {
    number(value).is_some_and(|bytes| bytes >= SHARED_MEMORY_BYTES)
}

pub(super) fn are_plain_capabilities(value: &Value) -> bool {
    texts(value).all(|name| {
        let name = name.to_uppercase();
        let name = name.trim_start_matches("CAP_");
        DEFAULT_CAPABILITIES.contains(&name) || SPEED_CAPABILITIES.contains(&name)
    })
}

pub(super) fn are_plain_security_options(value: &Value) -> bool {
    texts(value).map(|option| option.replace(':', "=")).all(|option| {
        option.starts_with("no-new-privileges")
            || ["label=disable", "apparmor=unconfined"].contains(&option.as_str())
    })
}

pub(super) fn are_plain_sysctls(value: &Value) -> bool {
    let mut settings = value.as_object().into_iter().flatten();
    settings.all(|(name, setting)| match name.as_str() {
        "net.core.somaxconn" | "net.ipv4.tcp_max_syn_backlog" => is_ample_limit(setting),
        "net.ipv4.ip_unprivileged_port_start" => number(setting) == Some(0),
        name => name == "net.ipv4.tcp_syncookies",
    })
}

/// Accepts one platform, or a list that includes this computer's.
pub(super) fn is_own_platform(value: &Value) -> bool {
    let own_names = [ARCHITECTURE, std::env::consts::ARCH];
    texts(value).any(|platform| {
        let mut parts = platform.split('/');
        parts.next() == Some("linux") && parts.next().is_none_or(|name| own_names.contains(&name))
    })
}

pub(super) fn is_standard_signal(value: &Value) -> bool {
    const LAST: i64 = 31;
    let is_real_time = texts(value).any(|name| name.to_uppercase().contains("RTM"));
    !is_real_time && number(value).is_none_or(|number| number <= LAST)
}

pub(super) fn is_known_network_mode(value: &Value) -> bool {
    texts(value).all(|mode| {
        ["bridge", "default", "host", "none"].contains(&mode) || mode.starts_with("service:")
    })
}

pub(super) fn are_plain_network_options(value: &Value) -> bool {
    let mut names = value.as_object().into_iter().flatten().map(|(name, _)| name);
    names.all(|name| name.ends_with(".bridge.name") || name.ends_with(".driver.mtu"))
}

pub(super) fn are_bind_options(value: &Value) -> bool {
    let flags = value["o"].as_str().unwrap_or_default();
    let is_bind = flags.split(',').any(|flag| ["bind", "rbind"].contains(&flag));
    is_bind && are_plain_mount_flags(flags)
}

/// Each is a path, which a colon and its options may follow.
pub(super) fn are_plain_tmpfs_mounts(value: &Value) -> bool {
    let mut options = texts(value).filter_map(|mount| mount.split_once(':'));
    options.all(|(_, flags)| are_plain_mount_flags(flags))
}

pub(super) fn are_services(value: &Value) -> bool {
    !texts(value).any(|reference| reference.starts_with("container:"))
}

pub(super) fn is_one_of(value: &Value, choices: &[&str]) -> bool {
    texts(value).all(|text| choices.contains(&text))
}

fn are_plain_mount_flags(flags: &str) -> bool {
    let mut names = flags.split(',').filter_map(|flag| flag.split('=').next());
    names.all(|name| name.is_empty() || PLAIN_MOUNT_FLAGS.contains(&name))
}

/// The strings in a list, or a single string.
fn texts(value: &Value) -> impl Iterator<Item = &str> {
    value.as_array().into_iter().flatten().chain([value]).filter_map(Value::as_str)
}

/// Compose prints sizes as strings.
fn number(value: &Value) -> Option<i64> {
    value.as_i64().or_else(|| value.as_str()?.parse().ok())
}
