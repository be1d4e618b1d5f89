//! Runs the `block-headers` exercise as a command, on the proof in its instructions.

use std::io::Write as _;
use std::process::{Command, Stdio};
use std::sync::atomic::AtomicBool;

use splitbrain_course::commands::BLOCK_HEADERS;
use splitbrain_course::folder::exercises;

use crate::built::{LIBRARY, Tested, check_each};

#[test]
fn the_learners_code_decides_whether_a_pasted_proof_is_valid() {
    let folder = exercises().iter().find(|it| it.name == BLOCK_HEADERS).unwrap();
    let example = folder.readme.split("```").find(|block| block.contains("block_height")).unwrap();
    let proof = example.trim_start_matches("text");
    let forged = proof.replace("fff2", "fff3");
    for (name, code, input, status, words) in [
        ("solution", folder.solution, proof, 0, "One header does not prove"),
        ("solution", folder.solution, &forged, 1, "does not connect"),
        ("solution", folder.solution, "", 2, "no Merkle proof"),
        ("skeleton", folder.skeleton, proof, 1, "Your `decode` rejects"),
    ] {
        check_each([Tested::new(folder, &format!("verify-{name}"), code)], |tested| {
            let program = tested.program.compile(&LIBRARY, &AtomicBool::new(false));
            let mut command = Command::new(program.unwrap().unwrap());
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
            let mut child = command.arg("verify").spawn().unwrap();
            child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
            let output = child.wait_with_output().unwrap();
            let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
            let is_expected = output.status.code() == Some(status) && text.contains(words);
            if is_expected { Ok(text) } else { Err(text) }
        });
    }
}
