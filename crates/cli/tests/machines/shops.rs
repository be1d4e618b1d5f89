//! The shops in `demos/shop`: they are linted, they pass, and their planted bugs are found.
//!
//! `SPLITBRAIN_SAMPLE=lost-update,correct` limits the cases. `correct` stands for a longer test of
//! the unmodified shop, which otherwise gets only two runs.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::stack::{ROOT, check};
use super::{folder, told};

/// Each planted bug, and what its verdict says.
const BUGS: [(&str, &str); 5] = [
    ("lost-event", "ONCE-LOST"),
    ("double-charge", "ONCE-DUPLICATE"),
    ("lost-update", "stock-adds-up"),
    ("stale-cache", "LIN-"),
    ("expired-lock", "unique-invoices"),
];

pub(super) fn is_full() -> bool {
    std::env::var_os("SLOW").is_some()
}

pub(super) fn sh(here: &Path, script: &str) {
    let (status, text) = told(Command::new("sh").args(["-ec", script]).current_dir(here));
    assert_eq!(status, 0, "{script}: {text}");
}

/// All shops have the same packages, which are compiled once.
pub(super) fn share_target(shop: &Path) {
    let target = format!("{}/machines/axum-target", env!("CARGO_TARGET_TMPDIR"));
    sh(shop, &format!("mkdir -p '{target}'; ln -s '{target}' target"));
}

/// A copy of the shop in this language.
fn copy(name: &str) -> PathBuf {
    let here = folder(name);
    let left_out = "--exclude node_modules --exclude target --exclude .splitbrain";
    // Fresh file times keep Cargo from reusing a binary that was built with a planted bug.
    sh(&here, &format!("tar -cC {ROOT}/demos/shop {left_out} . | tar -xm"));
    here.join(name)
}

fn is_selected(case: &str) -> bool {
    let sample = std::env::var_os("SPLITBRAIN_SAMPLE");
    sample.is_none_or(|cases| cases.to_string_lossy().split(',').any(|it| it == case))
}

/// Runs the correct shop and the selected bugs, and checks that all other patches still apply.
fn test_shop(shop: &Path, build: &str) {
    let is_known = is_selected("correct") || BUGS.iter().any(|(bug, _)| is_selected(bug));
    assert!(is_known, "SPLITBRAIN_SAMPLE names an unknown bug: add it to `BUGS`");
    let runs = match (is_full(), is_selected("correct")) {
        (true, true) => 36,
        (false, true) => 7,
        (_, false) => 2,
    };
    sh(shop, build);
    check(shop, &format!("sim system.toml --seeds 0..{runs}"), 0, &[]);
    for (bug, expected) in BUGS {
        sh(shop, &format!("patch -p1 --forward < bugs/{bug}.patch"));
        if is_selected(bug) {
            sh(shop, build);
            // The race trials find some of the bugs first, which would end the test.
            check(shop, "sim system.toml --no-races", 1, &[expected, "shrunk from"]);
            if bug == "double-charge" {
                check(shop, "sim system.toml", 1, &["RACE-DATA", "POST /payments"]);
            }
        }
        sh(shop, &format!("patch -p1 -R < bugs/{bug}.patch"));
    }
}

/// Without its checks, the shop gets a suggestion for each bug that shows in PostgreSQL.
#[test]
fn the_shop_gets_suggestions() {
    let shop = &copy("shop-suggestions").with_file_name("express");
    sh(shop, "npm ci --no-audit --no-fund --ignore-scripts");
    sh(shop, "sed -i '/^\\[checks/,$d' system.toml");
    assert!(!check(shop, "sim system.toml", 0, &[]).contains("suggestion"));
    for (bug, name) in [
        ("double-charge", "unique-charges"),
        ("lost-update", "total-stock"),
        ("expired-lock", "unique-invoices"),
    ] {
        sh(shop, &format!("patch -p1 --forward < bugs/{bug}.patch"));
        check(shop, "sim system.toml --runs 6 --no-races", 0, &[name]);
        sh(shop, &format!("patch -p1 -R < bugs/{bug}.patch"));
    }
}

#[test]
fn the_shop_in_javascript() {
    let shop = copy("express");
    // The guide's listings use the shop's modules, so they are type-checked along with it.
    sh(&shop, &format!("cp {ROOT}/guide/listings/*.js ."));
    sh(&shop, "npm ci --no-audit --no-fund --ignore-scripts; npm run check");
    test_shop(&shop, "true");
}

#[test]
fn the_shop_in_rust() {
    let shop = copy("axum");
    share_target(&shop);
    let cargo = "env -u CARGO_TARGET_DIR cargo";
    sh(&shop, &format!("{cargo} fmt --check; {cargo} clippy --examples --locked -- -D warnings"));
    // The guide's listings use the shop's modules, so they are compiled as its library.
    let listings = format!("{ROOT}/guide/listings");
    sh(&shop, &format!("rustfmt --check --edition 2024 {listings}/lib.rs; cp {listings}/*.rs src"));
    sh(&shop, &format!("{cargo} clippy --lib --locked -- -D warnings; rm src/lib.rs"));
    let build = format!("{cargo} build --examples --locked");
    if is_selected("correct") {
        sh(&shop, &build);
        // Calls are attributed to the code that uses the database wrappers.
        check(&shop, "sim system.toml --seed 0 --observe", 0, &[]);
        let calls = check(&shop, "replay", 0, &["stock.rs:", "lock.rs:"]);
        assert!(!calls.contains("db.rs:") && !calls.contains("redis.rs:"), "{calls}");
    }
    test_shop(&shop, &build);
}

/// Checks what the `scripts` job cannot: the fixed Python cases, and the JavaScript ones, which
/// need the shop's packages. Imports of other libraries are untyped.
#[test]
fn the_benchmark_cases_are_typed() {
    let script = r#"
        for case in planted/*/case.toml; do
            patch -p1 --forward -d ${case%/*} -i fix.patch
            mypy --config-file="$root/.ci/mypy.ini" --allow-untyped-calls --ignore-missing-imports \
                ${case%/*}/*.py
        done
        cp shop/express/package*.json .
        npm ci --no-audit --no-fund --ignore-scripts
        rm package.json
        echo 'declare module "*";' > untyped.d.ts
        cp "$root/.ci/tsconfig.json" .
        echo '{ "extends": "./tsconfig.json", "compilerOptions": { "module": "nodenext" },
            "include": ["untyped.d.ts", "releases/*/*.js", "projects/*/*.mjs"] }' > cases.json
        node_modules/.bin/tsc -p cases.json
    "#;
    let here = folder("benchmark-types");
    let sources = format!("-C {ROOT}/demos planted projects releases shop");
    sh(&here, &format!("tar -c --exclude node_modules --exclude target {sources} | tar -x"));
    sh(&here, &format!("root='{ROOT}'\n{script}"));
}
