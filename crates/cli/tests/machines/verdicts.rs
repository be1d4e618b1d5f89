//! Verdicts on a `system.toml` that depend on real programs, files or the terminal.

use std::fs;
use std::process::Command;

use super::stack::{ROOT, check, read, write};
use super::{SPLITBRAIN, folder};

const CALM: &str = "sim system.toml --calm --seed 0 --shrink 0";

#[test]
fn a_failed_start_shows_its_cause_and_leaves_logs_and_a_junit_report() {
    let here = folder("failed-start");
    write(
        &here,
        "system.toml",
        "machines.a = 'echo ERROR: \"<cause>\"; seq 30; exit 1'\nclients.c = 'true {a}'",
    );
    for command in ["sim", "chaos"] {
        check(
            &here,
            &format!("{command} system.toml --junit {command}/r.xml"),
            3,
            &["<cause>", ".splitbrain/logs"],
        );
        let report = read(here.join(command).join("r.xml"));
        assert!(report.contains("errors=\"1\"") && report.contains("&lt;cause&gt;"), "{report}");
        assert_eq!(read(here.join(".splitbrain/logs/a.log")).lines().count(), 31);
    }
}

#[test]
fn database_errors_and_connections_are_shown() {
    let here = folder("database-errors");
    let file = r#"
        machines.db = "postgres"
        setup.schema = "psql {db} -f schema.sql"
        clients.c = "for sql in begin 'insert into t values (1)' commit; do psql {db} -c \"$sql\"; done"
        checks.empty = { sql = "select from t", within = "0s" }
    "#;
    write(&here, "system.toml", file);
    write(&here, "schema.sql", "create table t (n int); insert into typo values (1);");
    check(&here, CALM, 3, &["\"typo\" does not exist", "ON_ERROR_STOP"]);
    write(
        &here,
        "schema.sql",
        "select from t; drop table t; create table t (n int); alter table t owner to ann;",
    );
    check(&here, CALM, 1, &["returns 1 row", "setup ignored an error", "db#3 commit"]);
}

#[test]
fn a_misspelled_column_is_an_error_in_sqlite() {
    let here = folder("sqlite-typo");
    let file = r#"
        machines.app.sqlite = "{data}/db"
        machines.app.run = "sqlite3 {data}/db 'create table if not exists t (n)'; sleep 1000"
        clients.c = "true"
        checks.solvent = { sql = 'select * from t where "m" < 0', within = "0s" }
    "#;
    write(&here, "system.toml", file);
    check(&here, CALM, 3, &["no such column: m"]);
}

#[test]
fn warnings_name_the_date_and_useless_checks() {
    let here = folder("warnings");
    let file = r#"
        machines.db = "redis"
        clients.c = "redis-cli -u {db} set a 1; date -uI | grep 2020-02-29 && echo certificate is not yet valid"
        checks.typo = "test -z $(redis-cli -u {db} get b)"
        test.date = "2020-02-29"
    "#;
    write(&here, "system.toml", file);
    let output = Command::new(SPLITBRAIN)
        .current_dir(&here)
        .args(CALM.split(' '))
        .env("COLUMNS", "150")
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    for expected in ["simulated date is 2020-02-29", "typo probably cannot fail"] {
        assert!(output.status.success() && text.contains(expected), "{text}");
    }
    assert_eq!(text.lines().next().unwrap().chars().count(), 150);
}

#[test]
fn a_version_1_recipe_still_finds_its_call_by_the_old_name() {
    let here = folder("version-1");
    for name in ["app.py", "client.py", "schema.sql", "system.toml"] {
        let text = read(format!("{ROOT}/demos/wallet/{name}"));
        write(&here, name, &text.replace("update accounts", "update only accounts"));
    }
    fs::create_dir(here.join("run")).unwrap();
    write(
        &here,
        "run/verdict.json",
        r#"{"verdict": "invalid", "program": "system.toml", "findings": []}"#,
    );
    let recipe = r#"{
        "format": "splitbrain-system-recipe", "version": 1, "file": "system.toml", "seed": 1,
        "stalls": false, "calls": {"client-1": 2, "client-2": 0}, "waiting": [], "hit": [0],
        "faults": [{
            "kind": "lost-answer", "whom": "link", "lasts_ms": 0,
            "when": {"answer": {"call": "app → db: COMMIT of UPDATE only", "nth": 1}}
        }]
    }"#;
    write(&here, "run/system-recipe.json", recipe);
    let report = ["ONCE-DUPLICATE", "an earlier splitbrain", "moved to app → db: COMMIT"];
    check(&here, "replay ./run", 1, &report);
}
