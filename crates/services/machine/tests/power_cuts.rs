//! What a power cut does to mapped files, and what it reports as not tested.

use std::os::unix::fs::{FileExt, MetadataExt};

use splitbrain_core::DiskLoss::{self, KeepAll, KeepPrefix, LoseAll};
use splitbrain_machine::wire::{MAPPED_MIB_MAX, MachineEvent, Order, PowerCutLimit, Setup, What};

use super::clusters::program;
use super::kernel::{boot, scratch, setup, start};

fn running(code: &str) -> Setup {
    setup(&["/usr/bin/python3", "-S", &program("mapped.py"), code])
}

/// Returns the first letter of each page after a crash, and the limits that the crash reports.
fn after_crash(setup: &Setup, undone: u32, loss: DiskLoss) -> (String, Vec<PowerCutLimit>) {
    let mut machine = start(setup);
    boot(&mut machine);
    let effects = machine.ask(&Order::from(What::Crash { undone, loss })).effects;
    let limits = effects.into_iter().filter_map(|effect| match effect {
        MachineEvent::NotTested(limit, _) => Some(limit),
        _ => None,
    });
    (boot(&mut machine).0, limits.collect())
}

#[track_caller]
fn check(code: &str, expected: &str) {
    assert_eq!(after_crash(&running(code), 0, LoseAll), (expected.into(), vec![]), "{code}");
}

#[test]
fn mapped_writes_need_a_sync() {
    for (then, expected) in [
        ("pass", "..."),
        ("memory.close(); sleep(10)", "..."),
        ("os.fsync(os.open('.', 0))", "..."),
        ("memory.flush(PAGE, 1)", ".b."),
        ("sleep(10); memory.flush(PAGE, 1)", ".b."),
        ("mmap.mmap(file, PAGE, offset=2 * PAGE).flush()", "..c"),
        ("memory.flush(); store(b'xyz')", "abc"),
        ("os.fdatasync(file)", "abc"),
        ("memory.close(); sleep(10); os.fsync(os.open('file', 0))", "abc"),
        ("os.sync()", "abc"),
        ("libc.syncfs(file)", "abc"),
        ("sleep(29)", "..."),
        ("sleep(36); store(b'xyz')", "abc"),
    ] {
        check(&format!("store(b'abc'); {then}"), expected);
    }
}

#[test]
fn mapped_writes_mix_with_other_changes() {
    check("store(b'a'); os.write(file, b'b'); store(b'c')", "...");
    check("os.write(file, b'a'); os.fsync(file); store(b'b')", "a..");
    check("os.write(file, b'a'); memory.flush(0, 1); store(b'b')", "a..");
    check("os.write(file, b'a'); memory.flush(PAGE, 1)", "...");
    check("store(b'ab'); os.write(os.open('file', os.O_RDWR | os.O_DSYNC), b'x')", "x..");
    check("store(b'abc'); os.sync(); store(b'xyz'); os.ftruncate(file, 0)", "abc");
    check(
        "store(b'abc'); memory.resize(1); memory.resize(2 * PAGE); os.sync(); store(b'xy')",
        "a.",
    );
    check("store(b'a'); os.sync(); os.rename('file', 'b'); os.remove('b'); store(b'x')", "a..");
}

#[test]
fn mappings_are_followed() {
    check(&format!("store_with_mprotect({})", nix::libc::MS_ASYNC), "...");
    check(&format!("store_with_mprotect({})", nix::libc::MS_SYNC), "a..");
    check("memory.resize(4 * PAGE); store(b'abcd'); memory.flush(3 * PAGE, 1)", "...d");
    let child = "(os.closerange(3, 99), sleep(10), store(b'abc'))";
    check(&format!("(memory.close(), os.wait()) if os.fork() else {child}"), "...");
}

#[test]
fn other_crashes_keep_mapped_writes() {
    let setup = running("os.pwrite(file, b'c', 2 * PAGE); store(b'ab')");
    assert_eq!(after_crash(&setup, 0, KeepAll).0, "abc");
    assert_eq!(after_crash(&setup, 1, KeepAll).0, "abc");
    assert_eq!(after_crash(&setup, 0, KeepPrefix(2)).0, "a.c");
    let mut machine = start(&setup);
    boot(&mut machine);
    for loss in [KeepAll, LoseAll] {
        machine.ask(&Order::from(What::Crash { undone: 0, loss }));
    }
    assert_eq!(boot(&mut machine).0, "...", "a crash is not a sync");
}

#[test]
fn a_huge_initial_file_stays_sparse() {
    let (initial, saved) = (scratch("sparse"), scratch("sparse-saved").join("disk"));
    let file = std::fs::File::create(initial.join("file")).unwrap();
    file.set_len(4 << 30).unwrap();
    file.write_all_at(b"a", 0).unwrap();
    let code = "store(b'xy'); memory[-1] = 1; os.pwrite(file, b'z' * 999_999, 2 * PAGE)";
    for code in [code, "store(b'xy'); os.ftruncate(file, 1)"] {
        let setup = Setup { files: Some(initial.display().to_string()), ..running(code) };
        assert_eq!(after_crash(&setup, 0, LoseAll), ("a...".into(), vec![]));
        _ = std::fs::remove_dir_all(&saved);
        start(&setup).ask(&Order::from(What::Save(saved.clone())));
        assert!(saved.join("file").metadata().unwrap().blocks() < 10_000);
    }
}

#[test]
fn power_cuts_report_what_they_spare() {
    let grow = format!("os.pwrite(file, b'x' * ({MAPPED_MIB_MAX} << 20), 3 * PAGE)");
    let large = running(&format!("store(b'a'); sleep(9); {grow}; store(b'bc')"));
    assert_eq!(after_crash(&large, 0, LoseAll), ("bc.".into(), vec![PowerCutLimit::LargeMapping]));
    let project = scratch("spared");
    std::fs::write(project.join("state"), "0").unwrap();
    let open = format!("os.open('{}/state', os.O_RDWR)", project.display());
    for code in [format!("os.write({open}, b'1')"), format!("mmap.mmap({open}, 0)[0] = 1")] {
        let setup = running(&code);
        assert_eq!(after_crash(&setup, 0, LoseAll).1, [PowerCutLimit::OutsideDisk]);
        assert_eq!(after_crash(&setup, 0, KeepAll).1, []);
    }
}

#[test]
fn a_power_cut_clears_directories_in_shared_memory() {
    let script = "ls /dev/shm; mkdir -p /dev/shm/app; echo > /dev/shm/app/state";
    assert_eq!(after_crash(&setup(&["sh", "-c", script]), 0, LoseAll), (String::new(), vec![]));
}
