//! Tests of a single machine, driven directly through the wire protocol.

#[cfg_attr(target_arch = "aarch64", path = "../src/supervisor/arch/aarch64/vdso.rs")]
#[cfg_attr(target_arch = "x86_64", path = "../src/supervisor/arch/x86_64/vdso.rs")]
mod vdso;

use std::env::consts::ARCH;
use std::path::{Path, PathBuf};
use std::process::Command;

use splitbrain_core::DiskLoss;
use splitbrain_machine::Machine;
use splitbrain_machine::wire::{Input, Kind, MachineEvent, Order, Segment, Setup, What};

use super::clusters::program;

const SECOND: u64 = 1_000_000_000;

/// An empty directory for one test.
pub(super) fn scratch(name: &str) -> PathBuf {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("kernel").join(name);
    _ = std::fs::remove_dir_all(&directory);
    std::fs::create_dir_all(&directory).expect("the target directory is writable");
    directory
}

pub(super) fn setup(command: &[&str]) -> Setup {
    Setup {
        names: vec!["app".into(), "peer".into()],
        command: command.iter().map(Into::into).collect(),
        is_server: true,
        ..Setup::default()
    }
}

pub(super) fn start(setup: &Setup) -> Machine {
    super::prepare();
    Machine::new(setup).expect("the machine starts")
}

/// Runs the program until it exits successfully. Returns its output, and all other effects.
pub(super) fn boot(machine: &mut Machine) -> (String, Vec<MachineEvent>) {
    let (mut output, mut effects) = (String::new(), Vec::new());
    let (mut now, mut synced, mut input) = (0, 0, Input::Boot { seed: 1, stdin: Vec::new() });
    loop {
        let report = machine.ask(&Order { synced, ..What::Run { now, wall: now, input }.into() });
        (synced, input) = (0, Input::Wake);
        for effect in report.effects {
            synced += u32::from(matches!(effect, MachineEvent::Sync(_)));
            match effect {
                MachineEvent::Stdout(bytes) | MachineEvent::Stderr(bytes) => {
                    output += &String::from_utf8_lossy(&bytes);
                }
                MachineEvent::Ended(true, _) => return (output, effects),
                MachineEvent::Ended(_, reason)
                | MachineEvent::Broken(reason)
                | MachineEvent::Unsupported(reason)
                | MachineEvent::Spins(reason) => panic!("{reason}\n{output}"),
                other => effects.push(other),
            }
        }
        if synced == 0 {
            now = report.wake.unwrap_or_else(|| panic!("the program hangs\n{output}"));
        }
    }
}

#[test]
fn portable_probes_print_the_same_as_on_real_linux() {
    let command = ["/usr/bin/python3", "-Su", &program("portable.py")];
    let mut native = Command::new(command[0]);
    let native = native.args(&command[1..]).current_dir(scratch("portable")).output().unwrap();
    assert!(native.status.success(), "{}", String::from_utf8_lossy(&native.stderr));
    let native = String::from_utf8(native.stdout).unwrap();
    let simulated = boot(&mut start(&setup(&command))).0;
    let differences: Vec<_> =
        native.lines().zip(simulated.lines()).filter(|(a, b)| a != b).collect();
    assert!(!native.is_empty() && native == simulated, "native, simulated: {differences:#?}");
}

#[test]
fn vdso_code_matches_its_source() {
    let source = &format!("{}/src/supervisor/arch/{ARCH}/vdso.s", env!("CARGO_MANIFEST_DIR"));
    let (script, directory) =
        ("as \"$0\" && objcopy -O binary -j .text a.out code", scratch("vdso"));
    let status = Command::new("sh").args(["-c", script, source]).current_dir(&directory).status();
    assert!(status.unwrap().success());
    let code = std::fs::read(directory.join("code")).unwrap();
    assert!(code == vdso::CODE, "update vdso.rs with {code:#04x?}");
}

/// Runs a probe of probes.py, and returns the machine too.
fn probe(name: &str) -> (Machine, String, Vec<MachineEvent>) {
    let command = ["/usr/bin/python3", "-S", &program("probes.py"), name];
    let mut machine = start(&setup(&command));
    let (output, effects) = boot(&mut machine);
    (machine, output, effects)
}

fn power_cut(machine: &mut Machine) {
    machine.ask(&Order::from(What::Crash { undone: 0, loss: DiskLoss::LoseAll }));
}

#[test]
fn interfaces_have_the_address_of_the_machine() {
    assert_eq!(boot(&mut start(&setup(&["hostname", "-I"]))).0.trim(), "10.0.0.1");
    let counters = boot(&mut start(&setup(&["cat", "/proc/net/dev"]))).0;
    assert!(counters.lines().last().unwrap().contains("eth0:"), "{counters}");
}

#[test]
fn msync_saves_only_the_mapped_file() {
    let mut machine = probe("mapped_file").0;
    power_cut(&mut machine);
    assert_eq!(boot(&mut machine).0, "8 0\n");
}

#[test]
fn denials_are_named_and_retry_loops_are_paced() {
    let (_, output, effects) = probe("denied");
    assert_eq!(output, "True\n".repeat(4));
    for expected in ["family 10", "chroot (EPERM)", "127.0.0.1:81", "10.0.0.9:81", "db.invalid"] {
        let is_named = |effect: &MachineEvent| match effect {
            MachineEvent::Denied(what) => what.contains(expected),
            _ => false,
        };
        assert!(effects.iter().any(is_named), "{expected}");
    }
}

#[test]
fn private_files_survive_restarts_and_travel_in_layers() {
    let (project, saved) = (scratch("project"), scratch("layers"));
    std::fs::create_dir(project.join("dir")).unwrap();
    for name in ["dir/old", "gone", "log"] {
        std::fs::write(project.join(name), "0").unwrap();
    }
    let layers = ["first", "second"].map(|name| saved.join(name));
    let machine = |script: &str, layers: &[PathBuf]| {
        let script = format!("cd \"$0\"; {script}");
        start(&Setup {
            layers: layers.into(),
            paths: vec![saved.clone().into()],
            ..setup(&["sh", "-ec", &script, project.to_str().unwrap()])
        })
    };
    let steps = [
        "rm -rf dir gone; mkdir dir; touch dir/new temp; printf 1 >>log",
        "rm -f temp; printf 2 >>log",
    ];
    for (index, script) in steps.into_iter().enumerate() {
        let mut step = machine(script, &layers[..index]);
        boot(&mut step);
        power_cut(&mut step);
        boot(&mut step);
        step.ask(&Order::from(What::SaveLayer(layers[index].clone())));
    }
    let list = "echo * dir/* $(cat log)";
    assert_eq!(boot(&mut machine(list, &layers)).0, "dir log dir/new 01122\n");
    assert_eq!(boot(&mut machine(list, &[])).0, "dir gone log dir/old 0\n");
    let stat = "echo >x; find . -printf '%p %D %i %T@ %C@\\n'";
    let [mut one, mut other] = [(); 2].map(|()| machine(stat, &layers));
    assert_eq!(boot(&mut one).0, boot(&mut other).0);
}

#[test]
fn full_disk_rejects_growth_until_it_is_freed() {
    let mut machine = probe("disk_space").0;
    for (is_full, errors) in [(true, "28 28 28 28"), (false, "0 0 0 0")] {
        for what in [What::SetDiskFull(is_full), What::Crash { undone: 0, loss: DiskLoss::KeepAll }]
        {
            machine.ask(&Order::from(what));
        }
        assert_eq!(boot(&mut machine).0, format!("{errors}\n0 0 17\n"));
    }
}

/// A running probe whose time and network the test controls.
struct Driver {
    machine: Machine,
    now: u64,
    wake: Option<u64>,
    clock_shift: i64,
    output: String,
    sent: Vec<Segment>,
}

impl Driver {
    /// Runs the probe for one second.
    fn start(name: &str) -> Self {
        let machine = start(&setup(&["/usr/bin/python3", "-S", &program("probes.py"), name]));
        let (output, sent) = Default::default();
        let mut driver = Self { machine, now: 0, wake: None, clock_shift: 0, output, sent };
        driver.input(Input::Boot { seed: 1, stdin: Vec::new() });
        driver.advance(1);
        driver
    }

    fn order(&mut self, order: impl Into<Order>) {
        let report = self.machine.ask(&order.into());
        self.wake = report.wake;
        for effect in report.effects {
            match effect {
                MachineEvent::Stdout(bytes) | MachineEvent::Stderr(bytes) => {
                    self.output += &String::from_utf8_lossy(&bytes);
                }
                MachineEvent::Ended(false, reason) | MachineEvent::Broken(reason) => {
                    self.output += &reason;
                }
                MachineEvent::Segment { segment, .. } => self.sent.push(segment),
                _ => {}
            }
        }
    }

    fn input(&mut self, input: Input) {
        let wall = self.now.wrapping_add_signed(self.clock_shift);
        self.order(What::Run { now: self.now, wall, input });
    }

    /// Delivers a segment from a client to port 80.
    fn receive(&mut self, number: u32, kind: Kind) {
        let segment = Segment { number, is_from_client: true, port: 80, kind };
        self.input(Input::Segment { from: 1, segment });
    }

    fn advance(&mut self, seconds: u64) {
        let end = self.now + seconds * SECOND;
        self.input(Input::Wake);
        while let Some(wake) = self.wake.filter(|wake| *wake <= end) {
            self.now = self.now.max(wake);
            self.input(Input::Wake);
        }
        self.now = end;
    }

    fn suspend_for(&mut self, seconds: u64) {
        self.order(What::Suspend(self.now));
        self.advance(seconds);
    }
}

#[test]
fn suspension_stops_timeouts_but_not_the_wall_clock() {
    let mut driver = Driver::start("clocks");
    driver.suspend_for(30);
    driver.suspend_for(30);
    driver.order(What::Unsuspend(driver.now));
    driver.advance(5);
    assert_eq!(driver.output, "0 2 62\n0 3 63\n");
}

#[test]
fn suspended_machine_accepts_packets_and_wakes_for_sigterm() {
    let mut driver = Driver::start("clocks");
    driver.suspend_for(30);
    driver.receive(0, Kind::Syn { client_port: 1 });
    driver.receive(0, Kind::Probe);
    driver.advance(30);
    assert!(driver.sent.iter().map(|segment| &segment.kind).eq(&[Kind::SynAck, Kind::ProbeAck]));
    driver.order(What::Unsuspend(driver.now));
    driver.advance(0);
    driver.suspend_for(30);
    driver.input(Input::Stop);
    assert_eq!(driver.output, "1 1 61\nthe signal SIGTERM");
}

#[test]
fn machine_that_was_killed_while_suspended_restarts() {
    let mut driver = Driver::start("clocks");
    driver.suspend_for(30);
    power_cut(&mut driver.machine);
    driver.input(Input::Boot { seed: 2, stdin: Vec::new() });
    driver.advance(5);
    assert_eq!(driver.output, "0 2 2\n0 3 3\n");
}

#[test]
fn clock_jump_changes_neither_timeouts_nor_file_times() {
    let mut driver = Driver::start("clocks");
    driver.clock_shift = -100 * SECOND.cast_signed();
    driver.advance(5);
    assert_eq!(driver.output, "0 2 -98\n0 3 -97\n");
}

#[test]
fn silent_connections_time_out_as_on_linux() {
    let mut driver = Driver::start("silent_peers");
    (0..4).for_each(|number| driver.receive(number, Kind::Syn { client_port: 1 }));
    // Connections 0 and 1 use keepalive, and 2 has a user timeout. Only 0 and 3 get their data out.
    let delivered = driver.sent.iter().filter(|segment| [0, 3].contains(&segment.number));
    let acks = delivered.filter_map(|segment| segment.ack(1)).collect();
    let what = What::Run { now: driver.now, wall: driver.now, input: Input::Wake };
    driver.order(Order { synced: 0, acks, what });
    driver.advance(10_000);
    assert_eq!(driver.output, "2 110 5\n0 110 12\n1 110 925\n");
}

#[test]
fn closed_sockets_are_forgotten() {
    let growth_kib: i64 = probe("many_sockets").1.trim().parse().unwrap();
    assert!(growth_kib < 1_000, "{growth_kib}");
}

#[test]
fn cycle_counter_counts_simulated_nanoseconds() {
    assert_eq!(probe("cycle_counter").1, "2000\n");
}

#[test]
fn spinning_thread_is_preempted_at_the_same_point() {
    assert_eq!(probe("spin_lock").1, probe("spin_lock").1);
}

#[test]
fn stat_in_the_supervisor_matches_stat_in_the_thread() {
    let output = probe("file_status").1;
    assert!(output.lines().count() == 14 && output.lines().all(|it| it == "True"), "{output}");
}
