//! The calls that are shown for a program that doesn't start, and for a run that isn't shrunk yet.

use super::folder;
use super::stack::{check, write};

#[test]
fn a_silent_setup_step_shows_that_tls_was_refused() {
    let here = folder("setup-tls");
    let file = r#"
        machines.db = "postgres"
        setup.wait = "psql {db} -c 'select 7'; until PGSSLMODE=require psql {db} 2>/dev/null; do sleep 250; done"
        clients.c = "psql {db}"
    "#;
    write(&here, "system.toml", file);
    let expected = ["select 7 ⇒ 7", "request TLS ⇒ refused (3 times)", "sslmode=disable"];
    check(&here, "sim system.toml", 3, &expected);
}

#[test]
fn a_machine_that_hangs_shows_its_last_calls_without_secrets() {
    let here = folder("startup-calls");
    let file = r#"
        env.API_TOKEN = "s3cr3t-value"
        machines.db = "redis"
        machines.app = "redis-cli -u {db} set a $API_TOKEN; redis-cli -u {db} blpop ready 0; echo {port}"
        clients.c.requests = [{ get = "{app}/" }]
        test.recovery = "3s"
    "#;
    write(&here, "system.toml", file);
    check(&here, "sim system.toml", 3, &["a *** ⇒", "ready 0 ⇒ no response"]);
}

#[test]
fn the_timeline_before_shrinking_follows_one_job_into_the_worker() {
    let here = folder("early-timeline");
    let file = r#"
        machines.db = { preset = "postgres", survives = [] }
        machines.app = { run = "/usr/bin/python3 jobs.py {db} {port}", survives = [] }
        machines.worker = "/usr/bin/python3 jobs.py {db}"
        setup.schema = "psql {db} -c 'create table jobs (id serial, name text, taken bool); create table sent (job int)'"
        clients.c.requests = [{ name = "add", post = "{app}/{unique}?password=sesame-77" }]
        checks.sent = { at-least-once = "add", sql = "select name from jobs join sent on job = id", within = "3s" }
        test.time = "3s"
    "#;
    write(&here, "system.toml", file);
    write(&here, "jobs.py", include_str!("jobs.py"));
    let text = check(&here, "sim system.toml --seed 1 --faults crash --shrink 1", 1, &[]);
    let (_, early) = text.split_once("found ONCE-LOST at seed 1: c's add c-").expect(&text);
    let job = early.split(' ').next().unwrap();
    assert!(early.contains(&format!("update jobs set taken = true where id = {job} ")), "{text}");
    assert_eq!(early.matches("update jobs").count(), 1, "{text}");
    assert!(early.contains("password=***") && !text.contains("sesame"), "{text}");
}
