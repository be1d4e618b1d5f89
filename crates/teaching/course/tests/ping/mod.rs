//! The kernel's `ping` against the exercise `tap`, in a network namespace of its own.

#![cfg(target_os = "linux")]

use std::process::Command;
use std::sync::atomic::AtomicBool;

use splitbrain_builder::{BUG_LINES_MAX, Patch};
use splitbrain_course::commands::{TAP, pinged_program};
use splitbrain_course::folder::exercises;

use crate::built::{LIBRARY, Tested, check_each, text};

#[test]
fn the_kernel_accepts_our_host_and_refuses_a_wrong_checksum() {
    let folder = exercises().iter().find(|it| it.name == TAP).expect("the exercise exists");
    let patch = text(folder, "bugs/no-checksum.patch").expect("the bug exists");
    let wrong = Patch::parse(&patch, BUG_LINES_MAX).unwrap().apply(folder.solution).unwrap();
    let live = |name, text| Tested::new(folder, name, &pinged_program(text).unwrap());
    check_each([live("pinged", folder.solution), live("pinged-wrong", &wrong)], |tested| {
        let program = tested.program.compile(&LIBRARY, &AtomicBool::new(false));
        let program = program.map_err(|why| format!("{why:#}"))?.expect("nobody stops it");
        let output = Command::new(program).output().expect("it starts");
        let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        // These are the words of `ping`, not those of our judge.
        let [answered, lost] =
            [" 0% packet loss", "100% packet loss"].map(|it| said.matches(it).count());
        match (&*tested.name, output.status.code(), answered, lost) {
            ("pinged", Some(0), 3, 0) => Ok("3 pings are answered".into()),
            ("pinged-wrong", Some(1), 0, 1) if said.contains("IPv4 checksum is wrong") => {
                Ok("the kernel drops the answer".into())
            }
            _ => Err(said),
        }
    });
}
