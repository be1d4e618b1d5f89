//! Source lines for Rust programs. A call that contains `line-N` must be attributed to line N, and
//! one that contains `no-line` must not be attributed at all.

use std::path::{Path, PathBuf};

use serde_json::Value;

use super::folder;
use super::shops::{sh, share_target};
use super::stack::{ROOT, check, read, write};

const RUSTC: &str = "rustc --edition 2024 blocking.rs";

fn project(name: &str) -> PathBuf {
    let here = folder(name);
    sh(&here, &format!("cp {ROOT}/crates/cli/tests/machines/rust_lines/* ."));
    here
}

fn serve(here: &Path, client: &str) {
    let system = format!(
        r#"
        machines = {{ cache = "redis", app = "./blocking" }}
        clients.client = {{ run = "{client}", copies = 2 }}
        test = {{ time = "1s", recovery = "2s" }}
        "#
    );
    write(here, "system.toml", &system);
}

fn saved(here: &Path, key: &str) -> Vec<Value> {
    let text = read(here.join(".splitbrain/runs/latest/calls.json"));
    let mut run: Value = serde_json::from_str(&text).expect("it is JSON");
    serde_json::from_value(run[key].take()).expect("it is an array")
}

/// The code at the innermost frame of a call or waiting thread.
fn code_of(here: &Path, item: &Value) -> Option<String> {
    let frame = &item["frames"][0];
    let index = usize::try_from(frame["line"].as_u64()? - 1).ok()?;
    read(here.join(frame["file"].as_str()?)).lines().nth(index).map(Into::into)
}

/// Fails on any wrong line, and returns the percentage of tagged calls that have one.
fn attributed_share(here: &Path) -> usize {
    check(here, "sim system.toml --seed 0 --faults none --observe", 0, &[]);
    let (mut tagged, mut attributed) = (0, 0);
    for call in saved(here, "calls") {
        let request = call["request"].as_str().expect("it is a string").to_lowercase();
        if let Some((_, tag)) = request.split_once("line-") {
            tagged += 1;
            if let Some(line) = call["frames"][0]["line"].as_u64() {
                let tag = String::from_iter(tag.chars().take_while(char::is_ascii_digit));
                assert_eq!(line.to_string(), tag, "{call}");
                attributed += 1;
            }
        } else if let Some(code) = code_of(here, &call) {
            let verb = request.split(' ').next().unwrap_or_default();
            assert!(!request.contains("no-line") && code.contains(verb), "{call}");
        }
    }
    100 * attributed / tagged
}

#[test]
fn blocking_calls_have_lines_if_the_debug_info_is_current() {
    let here = project("rust-blocking");
    serve(&here, "curl -s {app}");
    for (build, share) in [
        (format!("{RUSTC} -O -C debuginfo=line-tables-only"), 100),
        (format!("{RUSTC} -g -C relocation-model=static"), 100),
        ("sed -i '1i //' blocking.rs".into(), 0),
        (RUSTC.into(), 0),
    ] {
        sh(&here, &build);
        assert_eq!(attributed_share(&here), share, "{build}");
    }
}

#[test]
fn a_hang_shows_where_threads_wait() {
    let here = project("rust-hang");
    serve(&here, "curl -s --rate 10/s '{app}/[1-1000]'");
    sh(&here, &format!("{RUSTC} -C debuginfo=line-tables-only"));
    let test = "sim system.toml --faults reset --no-races --observe --shrink 0";
    check(&here, test, 1, &["in serve", "_second = LOCK.lock()"]);
    let waiting = saved(&here, "waiting");
    assert_eq!(waiting.len(), 2, "{waiting:?}");
    assert!(waiting.iter().all(|it| code_of(&here, it).unwrap().ends_with("// waits")));
}

#[test]
fn calls_through_rust_drivers_have_lines() {
    let here = project("rust-drivers");
    let system = r#"
        machines = { cache = "redis", db = "postgres" }
        env = { CACHE = "{cache}", DB = "{db}" }
        setup.schema = "psql {db} -qc 'create table tags (tag text)'"
        clients.client = "target/debug/drivers"
    "#;
    write(&here, "system.toml", system);
    share_target(&here);
    sh(&here, &format!("mv drivers.toml Cargo.toml; cp {ROOT}/demos/shop/axum/Cargo.lock ."));
    sh(&here, "env -u CARGO_TARGET_DIR cargo build");
    assert_eq!(attributed_share(&here), 100);
    sh(&here, "env -u CARGO_TARGET_DIR cargo rustc -- -O");
    assert!(attributed_share(&here) >= 95);
}
