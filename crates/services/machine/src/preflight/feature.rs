//! The kernel features that a simulated machine needs.

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Feature {
    Processes,
    Namespaces,
    MountProc,
    Mounts,
    Overlays,
    Hostname,
    Sockets,
    Personality,
    Ptrace,
    Memory,
    Pidfd,
    CycleCounter,
    Seccomp,
}

const NAMES: [(Feature, &str); 13] = [
    (Feature::Processes, "control over child processes"),
    (Feature::Namespaces, "user namespaces"),
    (Feature::MountProc, "a private mount of /proc"),
    (Feature::Mounts, "tmpfs and bind mounts"),
    (Feature::Overlays, "overlayfs in a user namespace"),
    (Feature::Hostname, "sethostname"),
    (Feature::Sockets, "Unix sockets and epoll"),
    (Feature::Personality, "personality(ADDR_NO_RANDOMIZE)"),
    (Feature::Ptrace, "ptrace"),
    (Feature::Memory, "process_vm_readv and process_vm_writev"),
    (Feature::Pidfd, "pidfd_open and pidfd_getfd"),
    (Feature::CycleCounter, "prctl(PR_SET_TSC)"),
    (Feature::Seccomp, "seccomp filters"),
];

impl Feature {
    pub(crate) fn name(self) -> &'static str {
        NAMES.iter().find(|(feature, _)| *feature == self).expect("every feature has a name").1
    }

    pub(super) fn from_name(text: &str) -> Option<Self> {
        NAMES.iter().find(|(_, name)| *name == text).map(|(feature, _)| *feature)
    }
}
