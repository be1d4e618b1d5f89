//! Functions for the tests of real programs: they write small nodes, and look for
//! processes that were left behind.

#![expect(clippy::disallowed_methods, reason = "these tests run real programs")]
#![expect(clippy::unwrap_used, reason = "a test that fails says where")]

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

/// A node from `demos/python`.
pub(crate) fn python(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../demos/python").join(name)
}

/// Writes a shell script to a file that only this test run uses.
///
/// The script begins with a function `init`, which answers the first message as a node must.
pub(crate) fn script(name: &str, body: &str) -> PathBuf {
    const INIT: &str = r##"#!/bin/sh
init() {
    read -r line
    id=${line#*\"msg_id\":}; id=${id%%,*}
    me=${line#*\"node_id\":\"}; me=${me%%\"*}
    say c0 "{\"type\":\"init_ok\",\"in_reply_to\":$id}"
}
say() { printf '{"src":"%s","dest":"%s","body":%s}\n' "$me" "$1" "$2"; }
"##;
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let path = folder.join(format!("{name}-{}", std::process::id()));
    fs::write(&path, format!("{INIT}{body}")).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    path
}

/// Writes a node in Python to a file that only this test run uses. `on` maps the type of a message
/// to its handler; `say` sends a message.
pub(crate) fn python_script(name: &str, body: &str) -> PathBuf {
    const BEGIN: &str = r#"#!/usr/bin/env python3
import json, sys
me, nodes, numbers, waiting = None, [], 0, {}
def say(to, kind, asked=None, end="\n", **fields):
    if asked is not None: fields["in_reply_to"] = asked["msg_id"]
    sys.stdout.write(json.dumps({"src": me, "dest": to, "body": {"type": kind, **fields}}) + end)
    sys.stdout.flush()
def ask(to, kind, then, **fields):
    global numbers
    numbers += 1
    waiting[numbers] = then
    say(to, kind, msg_id=numbers, **fields)
"#;
    const END: &str = r#"
for line in sys.stdin:
    message = json.loads(line)
    who, what = message["src"], message["body"]
    if what["type"] == "init":
        me, nodes = what["node_id"], what["node_ids"]
        say(who, "init_ok", what)
    elif what.get("in_reply_to") in waiting: waiting.pop(what["in_reply_to"])(what)
    else: on[what["type"]](who, what)
"#;
    let path = script(name, "");
    fs::write(&path, format!("{BEGIN}{body}{END}")).unwrap();
    path
}

/// Fails if a process with `mark` among its arguments is still alive after a moment.
pub(crate) fn assert_gone(mark: &str) {
    let alive = || {
        let ps = Command::new("ps").args(["-A", "-o", "stat=,args="]).output().unwrap();
        let text = String::from_utf8_lossy(&ps.stdout).into_owned();
        text.lines()
            .filter(|line| line.contains(mark) && !line.trim_start().starts_with('Z'))
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    for _ in 0..100 {
        if alive().is_empty() {
            return;
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    panic!("left behind: {:?}", alive());
}
