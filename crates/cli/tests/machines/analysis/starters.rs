//! The starter tests of Rust libraries, and the way from one of them to a report of a real bug.

use std::path::{Path, PathBuf};

use super::{check, edit, publish, read, sh, start, write};

/// Tests the first promise in rsmq's list, as its hint describes.
const POLLING_WORKER: &str = r#"
async fn poll(options: RsmqOptions, ledger: Ledger) -> Result<()> {
    let mut queue = PooledRsmq::new(options, PoolOptions::default()).await?;
    loop {
        if let Ok(Some(job)) = queue.receive_message::<String>(QUEUE, None).await {
            ledger.record("done", &job.message).await?;
            _ = queue.delete_message(QUEUE, &job.id).await;
        } else {
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    }
}
"#;

/// Checks and lints a library's starter, and returns its lab and its directory.
fn check_starter(name: &str) -> (PathBuf, PathBuf) {
    let (lab, here) = start(name);
    check(&lab, "init analyses", 0, &[&format!("splitbrain init analyses/{name} ")]);
    check(&here, "check .", 1, &["does catch your planted bug", "still the starter test"]);

    // Without a file of its own, clippy would take splitbrain's.
    write(&here, ".clippy.toml", "");
    sh(&here, "cargo clippy --quiet --locked --target-dir target -- -D warnings");
    (lab, here)
}

fn choose_promise(here: &Path) {
    edit(here, "analysis.toml", "promise = \"", "promise = \"Even after a restart: ");
}

#[test]
fn the_pool_starter_passes_but_does_not_count_as_an_analysis() {
    let (lab, here) = &check_starter("bb8");

    let sections = ["Promise", "Test", "Result", "Ruled out", "Limits"]
        .map(|heading| format!("## {heading}\n\nThis is what I found out. See {heading}.\n"));
    write(here, "README.md", &sections.concat());
    check(here, "check .", 1, &["still the starter test"]);
    check(lab, "report", 3, &["unfinished"]);
}

#[test]
fn the_lock_starter_passes() {
    check_starter("distkit");
}

#[test]
fn the_queue_starter_leads_to_a_bug_that_reproduces_without_splitbrain() {
    let (lab, here) = &check_starter("rsmq");

    let polls = "if !is_set(\"WORKAROUND\") { return poll(options, ledger).await; }";
    edit(here, "src/main.rs", "let worker =", &format!("{polls} let worker ="));
    write(here, "src/main.rs", &(read(here.join("src/main.rs")) + POLLING_WORKER));
    choose_promise(here);
    check(here, "check .", 1, &["NOSCRIPT", "reproduces it without splitbrain"]);

    let draft = read(here.join("for-maintainers/issue.md"));
    assert!(draft.contains("Even after a restart") && draft.contains("\nReproduced.\n"), "{draft}");

    let url = "https://example.org/issues/7";
    edit(here, "analysis.toml", "upstream-url = \"", &format!("upstream-url = \"{url}"));
    check(here, "check .", 1, &["hasn't changed since the last check"]);
    publish(lab, here);
    assert!(read(lab.join("report.html")).contains(&format!("href=\"{url}\"")));
}
