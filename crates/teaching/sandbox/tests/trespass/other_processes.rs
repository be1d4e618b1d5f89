//! A confined program does not reach the other processes of its user. seccomp sees to that alone,
//! as it must on an old kernel. On a young kernel, so does Landlock alone.

use std::fs;
use std::os::fd::OwnedFd;
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::os::unix::process::ExitStatusExt as _;
use std::process::Command;

use landlock::{ABI, Access as _, AccessFs, CompatLevel, Compatible as _};
use landlock::{Ruleset, RulesetAttr as _, Scope};
use nix::libc;
use seccompiler::{BpfProgram, SeccompAction, SeccompFilter, apply_filter};

use super::{Place, require_kernel, said};

/// How the program is started.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Start {
    Free,
    Program,
    /// With the rights of a compiler, which stays the user who runs the test, even root.
    Compiler,
    CompilerWithoutLandlock,
    CompilerWithoutSeccomp,
}

const WITH_SECCOMP: [Start; 3] = [Start::Program, Start::Compiler, Start::CompilerWithoutLandlock];

impl Start {
    /// What the program says. Its standard input is a socket for datagrams.
    fn run(self, place: &Place, words: &[&str]) -> String {
        let mut command = place.launcher();
        match self {
            Self::Free => command = Command::new(&place.program),
            Self::Program => _ = command.arg("./trespasser"),
            _ => _ = command.args(["--programs", "./trespasser"]),
        }
        let socket = UnixDatagram::unbound().expect("the test is not confined");
        command.args(words).current_dir(&place.inside).stdin(OwnedFd::from(socket));
        // A filter holds for one thread, and for the programs that it starts.
        let start = || {
            match self {
                Self::CompilerWithoutLandlock => lack(libc::SYS_landlock_create_ruleset),
                Self::CompilerWithoutSeccomp => lack(libc::SYS_seccomp),
                _ => {}
            }
            command.output().expect("it was just built")
        };
        let output = std::thread::scope(|scope| scope.spawn(start).join()).expect("it has run");
        assert!(output.stderr.is_empty(), "{self:?} {words:?}: {output:?}");
        said(&output).to_owned()
    }

    #[track_caller]
    fn is_refused(self, place: &Place, words: &[&str]) {
        let said = self.run(place, words);
        assert!(said.contains("not permitted"), "{self:?} {words:?}: {said}");
    }
}

/// From now on, this thread has a kernel without this system call.
fn lack(call: i64) {
    let arch = std::env::consts::ARCH.try_into().expect("this processor has filters");
    let missing = SeccompAction::Errno(libc::ENOSYS.unsigned_abs());
    let filter = SeccompFilter::new([(call, vec![])].into(), SeccompAction::Allow, missing, arch);
    let filter = filter.and_then(BpfProgram::try_from).expect("the filter is valid");
    apply_filter(&filter).expect("this kernel has seccomp");
}

/// Whether this kernel's Landlock has the scopes, and the rights of this version.
fn has_landlock(abi: ABI) -> bool {
    let rules = Ruleset::default().set_compatibility(CompatLevel::HardRequirement);
    let rules = rules.handle_access(AccessFs::from_all(abi));
    rules.and_then(|rules| rules.scope(Scope::from_all(abi))).is_ok()
}

#[test]
fn it_sends_nothing_to_a_socket_of_another_process() {
    let place = Place::new("socket");
    require_kernel(&place);
    // The address of a socket has about 100 bytes, so the whole path may be too long.
    let folder = fs::File::open(&place.outside).unwrap();
    let path = format!("/proc/self/fd/{}/socket", std::os::fd::AsRawFd::as_raw_fd(&folder));
    let with_path = UnixDatagram::bind(&path).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o777)).unwrap();
    let name = format!("@splitbrain-trespass-{}", std::process::id());
    let with_name = UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(&name[1..]).unwrap());
    let sockets = [(with_path, "../outside/socket", ABI::V9), (with_name.unwrap(), &name, ABI::V6)];
    for (socket, address, abi) in sockets {
        socket.set_nonblocking(true).unwrap();
        for way in ["pair", "sendto", "connect", "sendmsg", "sendmmsg"] {
            let words = ["send", way, address];
            WITH_SECCOMP.iter().for_each(|start| start.is_refused(&place, &words));
            if has_landlock(abi) {
                assert_ne!(Start::CompilerWithoutSeccomp.run(&place, &words), "sent", "{words:?}");
            }
            assert!(socket.recv(&mut [0]).is_err(), "nothing has arrived: {words:?}");
            assert_eq!(Start::Free.run(&place, &words), "sent");
            assert!(socket.recv(&mut [0]).is_ok(), "{words:?}");
        }
    }
}

#[test]
fn its_open_files_send_no_signal_to_another_process() {
    let place = Place::new("signal");
    require_kernel(&place);
    // The signal that ends a new process, if the program tries first and the test then kills it.
    let end = |way: &str, attempt: &dyn Fn(&[&str])| {
        let mut other = Command::new("sleep").arg("100").spawn().unwrap();
        attempt(&["signal", way, &other.id().to_string()]);
        other.kill().unwrap();
        other.wait().unwrap().signal()
    };
    for way in ["F_SETOWN", "F_SETOWN_EX", "FIOSETOWN", "SIOCSPGRP"] {
        let signals = |start: Start| {
            end(way, &|words| assert_eq!(start.run(&place, words), "signalled", "{start:?} {way}"))
        };
        assert_eq!(signals(Start::Free), Some(libc::SIGIO), "{way}");
        for start in WITH_SECCOMP {
            assert_eq!(end(way, &|words| start.is_refused(&place, words)), Some(libc::SIGKILL));
        }
        if has_landlock(ABI::V6) {
            assert_eq!(signals(Start::CompilerWithoutSeccomp), Some(libc::SIGKILL), "{way}");
        }
    }
}

#[test]
fn it_has_no_other_call_that_leads_to_another_process() {
    let place = Place::new("calls");
    require_kernel(&place);
    let of_files = ["F_SETSIG", "O_ASYNC", "FIOASYNC", "TIOCSTI", "SOCK_RAW", "bind"];
    let of_system_v = ["msgsnd", "msgrcv", "msgctl", "semop", "semctl", "shmctl"];
    for call in of_files.into_iter().chain(of_system_v) {
        assert!(!Start::Free.run(&place, &["try", call]).contains("not permitted"), "{call}");
        WITH_SECCOMP.iter().for_each(|start| start.is_refused(&place, &["try", call]));
    }
    for start in WITH_SECCOMP {
        for needed in ["stream", "SOCK_SEQPACKET"] {
            assert_eq!(start.run(&place, &["try", needed]), "allowed", "{start:?} {needed}");
        }
    }
}
