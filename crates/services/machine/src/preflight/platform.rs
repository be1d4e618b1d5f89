//! Works out what blocks a kernel feature on this system, and how to unblock it.

use std::path::{Path, PathBuf};

use super::feature::Feature;
use crate::stage;

/// The first version with overlayfs in user namespaces.
const KERNEL_MIN: (u32, u32) = (5, 11);

pub(super) const OTHER_SYSTEM: &str = "Run splitbrain in a Linux container or virtual machine.\nFor instructions, see: splitbrain view install";
const EMULATED: &str = "This x86-64 build is being emulated on ARM, where ptrace does not work.\nUse the ARM64 build instead (with Docker: --platform linux/arm64)";
const DOCKER: &str = "Containers block this by default. With Docker, add these options, which weaken isolation:\n  --security-opt seccomp=unconfined --security-opt apparmor=unconfined\n  --security-opt systempaths=unconfined";
const PODMAN: &str = "Podman blocks this by default. Add these options, which weaken isolation:\n  --security-opt seccomp=unconfined --security-opt apparmor=unconfined\n  --security-opt label=disable --security-opt unmask=ALL";
const KUBERNETES: &str = "Kubernetes pods block this by default. Use a virtual machine, or remove the container's\nisolation with `securityContext: { privileged: true }`";
const SECCOMP: &str = "A seccomp filter restricts this process. Run splitbrain outside the sandbox, or allow the\ncall in its profile (systemd: SystemCallFilter, RestrictNamespaces, LockPersonality)";
const UNKNOWN: &str = "Check the kernel's configuration, and look for AppArmor or SELinux denials in `dmesg`.\nFor the requirements, see: splitbrain view test/simulate";

#[derive(Default)]
pub(super) struct Platform {
    executable: PathBuf,
    /// The kernel release, as in `uname -r`.
    release: String,
    /// The advice for the container runtime, if there is one.
    container: Option<&'static str>,
    is_emulated: bool,
    is_traced: bool,
    has_seccomp_filter: bool,
    apparmor_restricts_namespaces: bool,
    /// The sysctl assignment that would enable a disabled kind of namespace.
    namespace_sysctl: Option<String>,
    yama_scope: Option<u32>,
}

impl Platform {
    pub(super) fn detect() -> Self {
        let read = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
        let sysctl = |name: &str| read(&format!("/proc/sys/{}", name.replace('.', "/")));
        let number = |name: &str| sysctl(name).trim().parse::<u32>().ok();
        let status = read("/proc/self/status");
        let is_set = |field: &str| {
            status.lines().any(|line| line.strip_prefix(field).is_some_and(|n| n.trim() != "0"))
        };
        let limits = ["user", "mnt", "pid", "net", "uts", "ipc"]
            .map(|kind| (format!("user.max_{kind}_namespaces"), 15_000));
        let mut switches =
            limits.into_iter().chain([("kernel.unprivileged_userns_clone".into(), 1)]);
        let disabled = switches.find(|(name, _)| number(name) == Some(0));
        let containers = [
            (std::env::var_os("KUBERNETES_SERVICE_HOST").is_some(), KUBERNETES),
            (Path::new("/run/.containerenv").exists(), PODMAN),
            (Path::new("/.dockerenv").exists(), DOCKER),
        ];
        Self {
            executable: stage::executable().unwrap_or_default(),
            release: sysctl("kernel.osrelease").trim().into(),
            container: containers.into_iter().find_map(|(found, fix)| found.then_some(fix)),
            is_emulated: cfg!(target_arch = "x86_64")
                && sysctl("kernel.arch").starts_with("aarch64"),
            is_traced: is_set("TracerPid:"),
            has_seccomp_filter: is_set("Seccomp:"),
            apparmor_restricts_namespaces: number("kernel.apparmor_restrict_unprivileged_userns")
                == Some(1),
            namespace_sysctl: disabled.map(|(name, value)| format!("{name}={value}")),
            yama_scope: number("kernel.yama.ptrace_scope"),
        }
    }

    /// The advice for a failed probe. Certain causes come before likely ones.
    pub(super) fn fix(&self, feature: Feature) -> String {
        use Feature::{Hostname, Memory, MountProc, Mounts, Namespaces, Pidfd, Ptrace};
        if let Some(fix) = self.unsuitable_kernel() {
            return fix;
        }
        let apparmor_applies = self.apparmor_restricts_namespaces
            && matches!(feature, Namespaces | MountProc | Mounts | Hostname);
        match (feature, &self.namespace_sysctl, self.yama_scope, self.container) {
            (Namespaces, Some(setting), ..) => {
                format!("Namespaces are disabled. Enable them with:\n  sudo sysctl {setting}")
            }
            (Ptrace, ..) if self.is_traced => {
                "A process can only have one tracer. Run splitbrain without strace or a debugger"
                    .into()
            }
            (Ptrace | Memory | Pidfd, _, Some(3), _) => {
                "Yama forbids tracing. Set kernel.yama.ptrace_scope=1 in /etc/sysctl.d and reboot"
                    .into()
            }
            (Ptrace | Memory | Pidfd, _, Some(2), _) if !self.has_seccomp_filter => {
                "Yama restricts tracing. Allow it with:\n  sudo sysctl kernel.yama.ptrace_scope=1"
                    .into()
            }
            (.., Some(fix)) if apparmor_applies => format!(
                "{fix}\nThe host also needs: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0"
            ),
            (.., Some(fix)) => fix.into(),
            _ if apparmor_applies => self.apparmor_fix(),
            _ if self.has_seccomp_filter => format!("{SECCOMP}.\n{DOCKER}"),
            (MountProc, ..) => format!("Parts of /proc may be masked.\n{DOCKER}"),
            _ => UNKNOWN.into(),
        }
    }

    fn unsuitable_kernel(&self) -> Option<String> {
        if self.is_emulated {
            return Some(EMULATED.into());
        }
        if self.release.ends_with("-Microsoft") {
            return Some(
                "WSL 1 has no Linux kernel. Switch with: wsl --set-version DISTRO 2".into(),
            );
        }
        let mut numbers = self.release.split(['.', '-']).map(|number| number.parse().ok());
        let (major, minor) = KERNEL_MIN;
        ((numbers.next()??, numbers.next()??) < KERNEL_MIN)
            .then(|| format!("This is Linux {}. Upgrade to {major}.{minor} or later", self.release))
    }

    fn apparmor_fix(&self) -> String {
        let path = self.executable.display();
        [
            "AppArmor restricts user namespaces, as on Ubuntu 24.04. To allow them for splitbrain,",
            "save this as /etc/apparmor.d/splitbrain and run `sudo systemctl reload apparmor`:",
            "  abi <abi/4.0>,",
            &format!("  profile splitbrain \"{path}\" flags=(unconfined) {{ userns, }}"),
            "Or allow them for all programs, for example on a CI runner:",
            "  sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0",
        ]
        .join("\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(feature: Feature, configure: impl FnOnce(&mut Platform), expected: &str) {
        let (executable, release) = ("/opt/splitbrain".into(), "6.8.0-31-generic".into());
        let mut platform = Platform { executable, release, ..Platform::default() };
        configure(&mut platform);
        let fix = platform.fix(feature);
        assert!(fix.contains(expected), "{fix}");
    }

    #[test]
    fn each_platform_gets_its_own_fix() {
        check(Feature::Namespaces, |p| p.apparmor_restricts_namespaces = true, "/opt/splitbrain");
        check(Feature::Personality, |p| p.container = Some(DOCKER), "seccomp=unconfined");
        check(Feature::Ptrace, |p| p.yama_scope = Some(3), "reboot");
        check(Feature::Ptrace, |p| p.is_traced = true, "strace");
        check(Feature::Ptrace, |p| (p.is_emulated, p.container) = (true, Some(DOCKER)), "ARM");
        check(Feature::Pidfd, |p| p.release = "5.4.0-150-generic".into(), "Upgrade to 5.11");
        check(Feature::Namespaces, |p| p.release = "4.4.0-19041-Microsoft".into(), "WSL 1");
    }

    #[test]
    fn unrelated_settings_are_not_blamed() {
        check(Feature::Ptrace, |p| p.apparmor_restricts_namespaces = true, UNKNOWN);
        check(Feature::Seccomp, |p| p.yama_scope = Some(3), UNKNOWN);
        check(Feature::Pidfd, |p| p.release = "5.15.1-microsoft-standard-WSL2".into(), UNKNOWN);
    }
}
