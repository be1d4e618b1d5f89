//! Every key of the Compose specification, and what the simulation does with it.
//!
//! `docs/reference/compose-keys.md` is generated from these rows.

use serde_json::Value;

use self::Support::{Depends, Inconclusive, NoEffect, Simulated};
use super::values::{
    are_bind_options, are_plain_capabilities, are_plain_network_options,
    are_plain_security_options, are_plain_sysctls, are_plain_tmpfs_mounts, are_services,
    is_ample_limit, is_ample_shared_memory, is_empty, is_known_network_mode, is_one_of,
    is_own_platform, is_standard_signal, is_true, is_unlimited,
};

pub(super) struct Row {
    pub(super) support: Support,
    /// Paths, separated by spaces. `*` is any name, and `a.{b,c}` is short for `a.b a.c`.
    pub(super) keys: &'static str,
    /// The reason, or a limit of the simulation. A verdict quotes it after a colon.
    pub(super) note: &'static str,
}

/// Except for `Simulated`, this also applies to the keys inside a key.
pub(super) enum Support {
    Simulated,
    /// It cannot affect a test.
    NoEffect,
    /// The test is inconclusive, unless this function accepts the value.
    Depends(fn(&Value) -> bool),
    /// The test is inconclusive, unless the value is empty or false.
    Inconclusive,
}

impl Support {
    pub(super) fn accepts(&self, value: &Value) -> bool {
        match self {
            Simulated | NoEffect => true,
            Depends(is_harmless) => is_harmless(value),
            Inconclusive => is_empty(value),
        }
    }
}

pub(super) const SERVICE: &[Row] = &[
    Row {
        support: Simulated,
        keys: "image command entrypoint environment user group_add working_dir init scale deploy.replicas",
        note: "",
    },
    Row {
        support: Simulated,
        keys: "env_file.{path,format,required} extends.{service,file} profiles",
        note: "Compose itself resolves them",
    },
    Row {
        support: Simulated,
        keys: "build.{context,dockerfile,dockerfile_inline,target,args,additional_contexts,network,ssh} build.secrets.{source,target}",
        note: "your engine builds the image",
    },
    Row {
        support: Simulated,
        keys: "restart deploy.restart_policy.{condition,max_attempts} depends_on.*.{condition,required,restart} stop_grace_period",
        note: "",
    },
    Row {
        support: Simulated,
        keys: "healthcheck.{test,interval,timeout,retries,start_period,start_interval,disable}",
        note: "the check also runs between its intervals, and no more after its first success",
    },
    Row {
        support: Simulated,
        keys: "{pre_start,post_start,pre_stop}.{command,user,working_dir,environment} pre_start.image",
        note: "",
    },
    Row {
        support: Simulated,
        keys: "volumes.{source,target,read_only} volumes.bind.create_host_path volumes.volume.{nocopy,subpath} read_only",
        note: "a socket or device makes the test inconclusive, because it is never mounted. Neither are `/etc/localtime` and `/etc/timezone`, so that a run is the same on every computer",
    },
    Row {
        support: Simulated,
        keys: "{secrets,configs}.{source,target,mode}",
        note: "as in Compose, `mode` does not apply to a `file`",
    },
    Row {
        support: Simulated,
        keys: "networks.*.{aliases,gw_priority} links extra_hosts dns_search container_name hostname domainname expose ports.{target,published,protocol}",
        note: "",
    },
    Row {
        support: Simulated,
        keys: "stdin_open tty",
        note: "the input stays open, but neither it nor the output is a terminal",
    },
    Row {
        support: Simulated,
        keys: "cap_drop",
        note: "`CHOWN`, `SETGID` and `SETUID` can be dropped. The others concern file permissions, signals to other users, or calls that are always denied",
    },
    Row {
        support: Simulated,
        keys: "ulimits.nofile ulimits.nofile.{soft,hard}",
        note: "the limit is at most 16,384",
    },
    Row {
        support: NoEffect,
        keys: "annotations attach develop labels label_file logging deploy.labels volumes.volume.labels ports.{name,app_protocol}",
        note: "only tools read them",
    },
    Row {
        support: NoEffect,
        keys: "build.{cache_from,cache_to,no_cache,no_cache_filter,pull,labels,tags,provenance,sbom} pull_policy pull_refresh_after",
        note: "they say where an image comes from and goes to. The test uses the one that your engine has",
    },
    Row {
        support: NoEffect,
        keys: "build.{shm_size,ulimits} build.secrets.{uid,gid,mode}",
        note: "a build that needs them fails before the test",
    },
    Row {
        support: NoEffect,
        keys: "cpus cpu_{count,percent,shares,quota,period,rt_period,rt_runtime} blkio_config deploy.resources.limits.cpus deploy.resources.reservations.{cpus,memory} mem_reservation mem_swappiness volumes.consistency",
        note: "they change the speed, which a test does not measure. Every machine has two CPUs",
    },
    Row {
        support: NoEffect,
        keys: "memswap_limit oom_kill_disable oom_score_adj ulimits.core",
        note: "they only apply once memory has run out or the program has crashed",
    },
    Row {
        support: NoEffect,
        keys: "deploy.{endpoint_mode,placement,update_config,rollback_config} deploy.restart_policy.{delay,window} deploy.resources.reservations.generic_resources ports.mode credential_spec isolation build.isolation",
        note: "they are for Swarm or Windows",
    },
    Row {
        support: NoEffect,
        keys: "dns dns_opt ports.host_ip networks.*.priority",
        note: "they concern the real network, which nothing reaches",
    },
    Row {
        support: NoEffect,
        keys: "volumes.bind.{propagation,recursive,selinux}",
        note: "they concern the host's own mounts and labels",
    },
    Row {
        support: NoEffect,
        keys: "{secrets,configs}.{uid,gid} volumes.tmpfs.mode userns_mode",
        note: "every file belongs to whoever uses it, which each verdict points out",
    },
    Row {
        support: Depends(|value| is_one_of(value, &["volume", "bind", "tmpfs"])),
        keys: "volumes.type",
        note: "only volume, bind and tmpfs mounts are simulated",
    },
    Row {
        support: Depends(is_standard_signal),
        keys: "stop_signal",
        note: "SIGTERM takes the place of a real-time signal",
    },
    Row {
        support: Depends(are_services),
        keys: "volumes_from",
        note: "only the volumes of services are simulated, not those of other containers",
    },
    Row {
        support: Depends(are_plain_tmpfs_mounts),
        keys: "tmpfs",
        note: "the mounts are simulated, but options such as size and ro are not. As with other permissions, `noexec` is not enforced",
    },
    Row {
        support: Depends(is_known_network_mode),
        keys: "network_mode",
        note: "only bridge, host, none and service:NAME are simulated",
    },
    Row {
        support: Depends(are_plain_capabilities),
        keys: "cap_add",
        note: "nothing is granted beyond Docker's defaults, IPC_LOCK, SYS_NICE and SYS_RESOURCE",
    },
    Row {
        support: Depends(are_plain_security_options),
        keys: "security_opt",
        note: "only no-new-privileges, label=disable and apparmor=unconfined make no difference",
    },
    Row {
        support: Depends(are_plain_sysctls),
        keys: "sysctls",
        note: "only larger backlogs, SYN cookies and unprivileged ports make no difference",
    },
    Row {
        support: Depends(is_ample_limit),
        keys: "ulimits.{memlock,nproc}",
        note: "a limit below 1,024 is not enforced",
    },
    Row {
        support: Depends(is_unlimited),
        keys: "mem_limit deploy.resources.limits.memory",
        note: "a program that exceeds its memory limit is not killed",
    },
    Row {
        support: Depends(is_unlimited),
        keys: "pids_limit deploy.resources.limits.pids volumes.tmpfs.size ulimits.*",
        note: "this limit is not enforced",
    },
    Row {
        support: Depends(is_ample_shared_memory),
        keys: "shm_size",
        note: "a size below Docker's 64 MB is not enforced",
    },
    Row {
        support: Depends(is_own_platform),
        keys: "platform build.platforms",
        note: "only images for Linux and this computer's CPU can run",
    },
    Row {
        support: Depends(|value| is_one_of(value, &["private", "shareable"])),
        keys: "ipc cgroup pid uts",
        note: "a container shares no namespace other than its network",
    },
    Row {
        support: Depends(|value| is_one_of(value, &["runc", "crun"])),
        keys: "runtime",
        note: "only runc and crun are imitated",
    },
    Row {
        support: Depends(|value| is_one_of(value, &["replicated", "global"])),
        keys: "deploy.mode",
        note: "Swarm's jobs are not simulated",
    },
    Row {
        support: Inconclusive,
        keys: "pre_start.per_replica",
        note: "a step runs once for all instances",
    },
    Row {
        support: Inconclusive,
        keys: "privileged {pre_start,post_start,pre_stop}.privileged build.{privileged,entitlements}",
        note: "nothing gets extra privileges",
    },
    Row {
        support: Inconclusive,
        keys: "devices device_cgroup_rules gpus deploy.resources.reservations.devices",
        note: "a machine has no devices",
    },
    Row {
        support: Inconclusive,
        keys: "external_links models provider use_api_socket",
        note: "nothing outside the test can be reached",
    },
    Row {
        support: Inconclusive,
        keys: "mac_address networks.*.{ipv4_address,ipv6_address,link_local_ips,mac_address,interface_name,driver_opts}",
        note: "each machine has one interface, with an address that splitbrain chooses",
    },
    Row {
        support: Inconclusive,
        keys: "cpuset cgroup_parent storage_opt",
        note: "every machine has the same CPUs, memory and disk",
    },
    Row {
        support: Inconclusive,
        keys: "build.extra_hosts volumes.image",
        note: "splitbrain does not implement this setting",
    },
];

pub(super) const TOP_LEVEL: &[Row] = &[
    Row {
        support: Simulated,
        keys: "name services include.{path,env_file,project_directory}",
        note: "",
    },
    Row {
        support: Simulated,
        keys: "{networks,volumes}.*.{name,external,external.name}",
        note: "an external network has no other containers, and an external volume starts empty",
    },
    Row {
        support: Simulated,
        keys: "networks.*.internal",
        note: "it decides which network's alias wins. Stubs remain reachable",
    },
    Row {
        support: Simulated,
        keys: "{secrets,configs}.*.{file,environment} configs.*.content",
        note: "",
    },
    Row {
        support: NoEffect,
        keys: "version {networks,volumes,secrets,configs}.*.labels {secrets,configs}.*.name networks.*.attachable",
        note: "only tools read them",
    },
    Row {
        support: Depends(|value| is_one_of(value, &["bridge", "overlay"])),
        keys: "networks.*.driver",
        note: "only the bridge and overlay drivers are simulated",
    },
    Row {
        support: Depends(are_plain_network_options),
        keys: "networks.*.driver_opts",
        note: "only a bridge's name and MTU make no difference",
    },
    Row {
        support: Depends(is_true),
        keys: "networks.*.enable_ipv4",
        note: "machines only have IPv4 addresses",
    },
    Row {
        support: Depends(|value| is_one_of(value, &["default"])),
        keys: "networks.*.ipam.driver",
        note: "splitbrain chooses the addresses",
    },
    Row {
        support: Depends(|value| is_one_of(value, &["local"])),
        keys: "volumes.*.driver",
        note: "only the local driver is simulated",
    },
    Row {
        support: Depends(are_bind_options),
        keys: "volumes.*.driver_opts",
        note: "only a bind mount is simulated, without options such as ro",
    },
    Row {
        support: Inconclusive,
        keys: "networks.*.enable_ipv6 networks.*.ipam.{config,options}",
        note: "each machine has one IPv4 address, which splitbrain chooses",
    },
    Row {
        support: Inconclusive,
        keys: "{secrets,configs}.*.{external,template_driver} secrets.*.{driver,driver_opts} models",
        note: "nothing outside the test can be reached",
    },
];
