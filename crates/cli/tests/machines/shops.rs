//! The shops of `demos/shop`: their code is typed and linted, and their planted bugs are found.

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
    sh(&here, &format!("tar -cC {ROOT}/demos/shop {left_out} . | tar -x"));
    here.join(name)
}

/// Plants each bug, and tests the first ones, or with `--full` all and the correct shop.
fn hunt(shop: &Path, build: &str, sample: usize) {
    for (at, (bug, expected)) in BUGS.into_iter().enumerate() {
        sh(shop, &format!("patch -p1 < bugs/{bug}.patch"));
        if at < sample || is_full() {
            sh(shop, build);
            check(shop, "sim system.toml", 1, &[expected, "shrunk from"]);
        }
        sh(shop, &format!("patch -p1 -R < bugs/{bug}.patch"));
    }
    if is_full() {
        sh(shop, build);
        check(shop, "sim system.toml --seeds 0..200", 0, &["no error in 200 clusters"]);
    }
}

#[test]
fn the_shop_in_javascript() {
    let shop = copy("express");
    sh(&shop, "npm ci --no-audit --no-fund --ignore-scripts; npm run check");
    hunt(&shop, "true", usize::from(std::env::var_os("SPLITBRAIN_SAMPLE").is_none()));
}

#[test]
fn the_shop_in_rust() {
    let shop = copy("axum");
    share_target(&shop);
    let cargo = "env -u CARGO_TARGET_DIR cargo";
    sh(&shop, &format!("{cargo} fmt --check; {cargo} clippy --examples --locked -- -D warnings"));
    hunt(&shop, &format!("{cargo} build --examples --locked"), 0);
}

#[test]
fn the_scripts_are_typed() {
    let files = ["shop/customer.py", "wallet/app.py", "wallet/client.py"]
        .map(|it| format!("{ROOT}/demos/{it}"));
    sh(
        &folder("types"),
        &format!("mypy --disallow-untyped-defs --ignore-missing-imports {}", files.join(" ")),
    );
}
