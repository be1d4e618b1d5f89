//! Records test suites, keeps their lists fresh, and finds bugs with them.

use std::path::{Path, PathBuf};

use super::shops::{sh, share_target};
use super::stack::{ROOT, check, read, write};
use super::{SPLITBRAIN, folder};

const SYSTEM: &str = r#"
[machines]
db = "postgres"
app = { run = "/usr/bin/python3 app.py", env = { DATABASE_URL = "{db}" } }

[setup]
schema = "psql {db} -f schema.sql"

# The owner's own rule.
[checks]
titled.sql = "select * from notes where title = ''"
"#;
const SCHEMA: &str = "
create table users (id serial primary key, email text unique, password text, challenge text,
                    token text default md5(random()::text));
create table notes (id serial primary key, owner int, title text, updated bigint);
create table comments (note int);
create table bans (owner int primary key);
create table bonuses (owner int, amount int);
insert into users (email, password) values ('admin@example.com', 'Adm1n-first');";
const RECORD: &str = "init system.toml --record --port=0";

fn club(name: &str) -> PathBuf {
    let here = folder(&format!("suite-{name}"));
    write(&here, "app.py", include_str!("suites/app.py"));
    write(&here, "suite.py", include_str!("suites/suite.py"));
    write(&here, "schema.sql", SCHEMA);
    write(&here, "system.toml", SYSTEM);
    here
}

/// Runs these tests under `init`, and returns the file's text.
fn record(here: &Path, flags: &str, tests: &str, status: i32, expected: &[&str]) -> String {
    let words = format!("{RECORD} {flags}-- /usr/bin/python3 suite.py {tests}");
    check(here, &words, status, expected);
    read(here.join("system.toml"))
}

fn edit(here: &Path, old: &str, new: &str) -> String {
    let text = read(here.join("system.toml"));
    assert!(text.contains(old), "{old}: {text}");

    write(here, "system.toml", &text.replacen(old, new, 1));
    read(here.join("system.toml"))
}

#[test]
fn a_parallel_suite_with_a_failing_test_leads_to_its_race() {
    let here = club("race");
    let summary = [
        "The tests exited with 1",
        "covered 4 of 4 write routes: POST /bonus, POST /login, POST /notes and POST /users",
        "no test POST /invitations and POST /notes/{id}/comments, which /openapi.json describes",
        "init system.toml --skill",
    ];
    let list = record(&here, "", "notes notes failing notes bonus notes", 0, &summary);

    assert_eq!(list.matches("session = ").count(), 2, "{list}");
    assert_eq!(list.matches("post = ").count(), 6, "{list}");
    assert!(list.starts_with(SYSTEM) && !list.contains("planted"), "{list}");

    check(&here, "sim system.toml --seed 0", 0, &["POST /bonus", "wrote to bonuses"]);
    let race = ["RACE-DATA", "POST /bonus is sent twice at once"];
    check(&here, "sim system.toml --only-races", 1, &race);
}

#[test]
fn an_update_only_changes_the_sessions_that_need_it() {
    let here = club("update");
    record(&here, "", "notes", 0, &["Saved 1 session with 3 requests"]);
    let additions = "post = \"{app}/notes\" # Mine.\nretries = 0 # Once.";
    let edited = edit(&here, "post = \"{app}/notes\"", additions);

    assert_eq!(record(&here, "", "notes notes", 0, &["are unchanged"]), edited);
    assert_eq!(record(&here, "--check ", "notes", 0, &["have every kind of write"]), edited);
    assert_eq!(record(&here, "--check ", "notes failing", 2, &["may be out of date"]), edited);
    assert_eq!(record(&here, "--check ", "notes bonus", 1, &["lacking POST /bonus"]), edited);

    let longer = record(&here, "", "notes bonus", 0, &["added POST /bonus"]);
    assert!(longer.starts_with(&edited) && longer.len() > edited.len(), "{longer}");

    // Moving a value out is not an edit of the owner's.
    check(&here, "init system.toml --secret title", 0, &[]);
    write(&here, "v2", "");
    let replaced = record(&here, "", "notes bonus", 0, &["replaced POST /notes"]);
    let (start, end) = replaced.split_once("\"kind\"").expect(&replaced);
    assert!(start.contains("/notes\" # Mine.\n"), "{replaced}");
    assert!(end.contains("retries = 0 # Once.\n"), "{replaced}");
    assert!(end.ends_with(&longer[edited.len()..]) && !start.contains("milk"), "{replaced}");

    // A session with other edits is never replaced.
    let broken = edit(&here, "\"kind\"", "\"mine\"");
    let problem = "The saved session POST /notes doesn't work: its request 3 got 422";
    assert!(record(&here, "", "notes bonus", 2, &[problem]).starts_with(&broken));
}

#[test]
fn a_write_that_no_session_repeats_keeps_the_test_from_passing() {
    let here = club("gaps");
    let problems = ["No session repeats POST /verify", "No session repeats POST /password"];
    let list = record(&here, "", "admin_tasks", 2, &problems);

    // The admin's bonus only works once, but it doesn't lock the other sessions out.
    assert!(list.contains("not-repeated = [\"POST /password\", \"POST /verify\"]"), "{list}");
    check(&here, "sim system.toml --only-races", 1, &["POST /bonus is sent twice at once"]);

    // A part of the suite doesn't close those gaps.
    assert!(record(&here, "", "bonus", 0, &[]).contains("not-repeated = [\"POST /password\""));

    let ignored = "[races]\nignore = ['bonuses', 'users.challenge']\n[checks]";
    edit(&here, "[checks]", ignored);
    let gap = "races of POST /password and POST /verify, which your tests send";
    check(&here, "sim system.toml --only-races", 2, &[gap]);

    edit(&here, "['bonuses',", "['POST /password', 'POST /verify', 'bonuses',");
    record(&here, "--check ", "admin_tasks", 0, &["ignored POST /password and POST /verify"]);
}

#[test]
fn a_write_that_a_test_expects_to_be_rejected_is_overlapped_with_its_cause() {
    let here = club("guard");
    let list = record(&here, "", "ban_after_bonus", 0, &[]);
    assert!(list.contains("session = \"POST /ban after POST /bonus\""), "{list}");
    assert_eq!(record(&here, "", "ban_after_bonus", 0, &["are unchanged"]), list);

    check(&here, "sim system.toml --only-races", 1, &["POST /bonus overlaps POST /ban"]);

    // The recorded status is not the owner's, but this comment is.
    let header = "/ban\"\nheaders.Authorization = \"Bearer {token}\"";
    edit(&here, header, "/ban\"\nheaders = { Authorization = \"Bearer {token}\" } # Mine.");
    write(&here, "app.py", &read(here.join("app.py")).replace("409", "422"));
    let replaced = record(&here, "", "ban_after_bonus", 0, &["replaced POST /ban after"]);
    assert!(replaced.contains("expect = 422") && !replaced.contains("409"), "{replaced}");
    assert!(replaced.contains(&format!("{header} # Mine.\n")), "{replaced}");
}

#[test]
fn each_rule_between_two_writes_keeps_its_own_session() {
    let here = club("rules");
    let list = record(&here, "", "ban_after_bonus ban_after_large_bonus", 0, &[]);
    assert_eq!(list.matches("session = \"POST /ban after POST /bonus\"").count(), 2, "{list}");
    assert!(list.contains("expect = 403") && list.contains("expect = 409"), "{list}");

    // The other session still works, but it doesn't test the rule that is broken now.
    write(&here, "app.py", &read(here.join("app.py")).replace("return 403", "return 201"));
    let problem = "POST /ban after POST /bonus doesn't work";
    assert_eq!(record(&here, "", "ban_after_bonus", 2, &[problem]), list);

    // Once both are broken, each is only replaced by a session for its own rule.
    let renamed = |text: &str| text.replace("email=", "mail=").replace("[\"email\"]", "[\"mail\"]");
    write(&here, "app.py", &renamed(include_str!("suites/app.py")));
    write(&here, "suite.py", &renamed(include_str!("suites/suite.py")));
    for (test, kept) in [("ban_after_bonus", "403"), ("ban_after_large_bonus", "409")] {
        write(&here, "system.toml", &list);
        let updated = record(&here, "", test, 2, &[problem, "replaced"]);
        assert_eq!(updated.matches(&format!("expect = {kept}")).count(), 1, "{updated}");
    }
}

#[test]
fn a_signup_gets_a_new_name_whatever_its_route_is_called() {
    let here = club("authors");
    for file in ["app.py", "suite.py"] {
        write(&here, file, &read(here.join(file)).replace("/users", "/authors"));
    }
    // A rejected duplicate would give it away.
    write(&here, "schema.sql", &SCHEMA.replace(" unique", ""));

    let list = record(&here, "", "notes notes", 0, &["POST /authors"]);
    assert!(list.contains("{number}@example.com") && !list.contains("LOGIN"), "{list}");
}

#[test]
fn a_pause_between_two_writes_is_kept() {
    let here = club("pause");
    let list = record(&here, "", "slow_comment", 0, &[]);
    assert!(list.contains("pause = \"1s\"\npost = \"{app}/notes/{note}/comments\""), "{list}");

    check(&here, "sim system.toml --seed 0 --observe", 0, &[]);
    let calls = check(&here, "replay", 0, &["insert into comments"]);
    let count = |text: &str| calls.matches(text).count();
    assert_eq!(count("update notes set"), count("insert into comments"), "{calls}");
}

#[test]
fn a_client_programs_last_request_gets_trials() {
    let here = club("program");
    let client =
        "[clients.script]\nrun = '/usr/bin/python3 suite.py late_bonus'\nenv.BASE_URL = '{app}'";
    write(&here, "system.toml", &format!("{SYSTEM}{client}"));

    check(&here, "sim system.toml --only-races", 1, &["POST /bonus is sent twice at once"]);
}

#[test]
fn a_command_that_sends_nothing_changes_nothing() {
    let here = club("nothing");

    check(&here, &format!("{RECORD} -- no-such-runner"), 3, &["cannot find the program"]);
    check(&here, &format!("{RECORD} -- false"), 3, &["exited with 1 before they sent a request"]);
    check(&here, &format!("{RECORD} -- echo {{app}}/x"), 3, &["/x", "sent no request to http://"]);
    assert_eq!(read(here.join("system.toml")), SYSTEM);
}

#[test]
fn the_page_for_agents_is_added_without_a_terminal() {
    let here = club("skill");

    check(&here, "init system.toml --skill", 0, &[".agents/skills/splitbrain/SKILL.md"]);
    check(&here, "init system.toml --skill mine", 0, &[]);
    check(&here, "view reference/clients", 0, &["# Clients and stubs"]);
    assert!(read(here.join("mine/splitbrain/SKILL.md")).starts_with("---\nname: splitbrain\n"));
}

/// Follows docs/test/rust-service.md.
#[test]
fn the_rust_tutorial_finds_its_race_and_the_repair_passes() {
    let here = folder("gift-cards");
    let left_out = "--exclude target --exclude .splitbrain";
    sh(&here, &format!("tar -cC {ROOT}/demos/gift-cards {left_out} . | tar -xm"));
    share_target(&here);

    let page = read(format!("{ROOT}/docs/test/rust-service.md"));
    let blocks = page.split("```").skip(1).step_by(2).filter_map(|it| it.split_once('\n'));
    let blocks = Vec::from_iter(blocks);
    let listings = |language| blocks.iter().filter(move |it| it.0 == language).map(|it| it.1);
    let helper = listings("rust,ignore").next().unwrap();
    assert!(read(here.join("tests/api.rs")).contains(helper), "{helper}");
    assert_eq!(listings("toml").next().unwrap(), read(here.join("system.toml")));

    let cargo = "env -u CARGO_TARGET_DIR cargo";
    let build = format!("{cargo} build --examples --locked");
    sh(
        &here,
        &format!("{cargo} fmt --check; {cargo} clippy --all-targets --locked -- -D warnings"),
    );
    sh(&here, &format!("{build}; {SPLITBRAIN} {RECORD} -- {cargo} test"));
    assert!(read(here.join("system.toml")).contains(listings("toml").nth(1).unwrap()));
    check(&here, "sim system.toml", 1, &["lost update", "src/lib.rs:62 in spend"]);

    let source = read(here.join("src/lib.rs"));
    let (before, spend) = source.split_once("async fn spend").unwrap();
    let spend = spend.replacen("where id = $1", "where id = $1 for update", 1);
    write(&here, "src/lib.rs", &format!("{before}async fn spend{spend}"));
    sh(&here, &build);
    check(&here, "replay", 0, &[]);
}
