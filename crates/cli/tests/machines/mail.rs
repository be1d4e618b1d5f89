//! The mail stub, and the checks that are suggested for lost side effects.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::stack::{ROOT, check, read, write};
use super::{SPLITBRAIN, folder};

const TEST: &str = "sim system.toml --faults reset --runs 2 --no-races";

fn python(script: &str) -> String {
    format!("/usr/bin/python3 {ROOT}/crates/cli/tests/machines/mail/{script}.py")
}

/// The system of `app.py`, with a client like a recorded one. One user exists from the start.
fn signups(name: &str, mode: &str, paths: &[&str]) -> PathBuf {
    let requests = String::from_iter(paths.iter().map(|path| {
        format!("{{ post = '{{app}}/{path}', json.email = 'ann{{number}}@example.com' }},")
    }));
    let (here, app) = (folder(name), python("app"));
    let text = format!(
        r#"
        env = {{ DB = "{{db}}", MAIL = "{{mail.address}}" }}
        machines.db = {{ preset = "postgres", survives = [] }}
        machines.app = "{app} {mode}"
        stubs.mail = "smtp"
        setup.schema = '''psql {{db}} -c "
            create table users (id serial, email text unique, status text default 'new');
            insert into users (email, status) values ('admin@example.com', 'welcomed')"'''
        clients.visitor = {{ retries = 0, requests = [{requests}] }}
        test.time = "1s"
        "#
    );
    write(&here, "system.toml", &text);
    here
}

fn edit(here: &Path, change: impl Fn(String) -> String) {
    write(here, "system.toml", &change(read(here.join("system.toml"))));
}

fn paste_suggestion(here: &Path, expected: &[&str]) {
    let output = Command::new(SPLITBRAIN)
        .args(TEST.split(' '))
        .current_dir(here)
        .output()
        .expect("it starts");
    let text = String::from_utf8(output.stdout).expect("the output is UTF-8");
    assert!(output.status.success() && expected.iter().all(|it| text.contains(it)), "{text}");
    edit(here, |file| file + &text[text.find("[checks.").expect("a check is suggested")..]);
}

#[test]
fn messages_are_decoded_with_and_without_tls() {
    let (here, server, send) = (folder("mail-tls"), python("server"), python("send"));
    let text = format!(
        "machines.own = '{server}'
         stubs.mail = {{ protocol = 'smtp', host = 'smtp.site.test' }}
         stubs.plain = {{ protocol = 'smtp', starttls = false }}
         clients.client = '{send} {{own.address}} {{plain.address}} {{mail.address}} mail:587 smtp.site.test:465'"
    );
    write(&here, "system.toml", &text);
    check(&here, "sim system.toml --seed 0", 0, &[]);
    let story = read(here.join(".splitbrain/runs/latest/story.txt"));
    for number in 0..5 {
        let socket = if number < 2 { "socket" } else { "SSLSocket" };
        let call = format!("SEND to ann{number}@site.test \"Grüße over {socket}\"");
        assert!(story.contains(&call), "{story}");
    }
    assert!(story.contains("logged in with ***") && !story.contains("hunter2"), "{story}");
}

#[test]
fn a_lost_email_leads_to_a_check_that_an_outbox_passes() {
    let here = signups("mail-lost", "inline", &["signup"]);
    paste_suggestion(&here, &[r#"with = { subject = "Welcome", to = "{}" }"#]);
    check(&here, TEST, 1, &["mail-for-users", "SEND to ann", "to 1 and 1"]);
    edit(&here, |file| file.replace(" inline", " outbox"));
    check(&here, TEST, 0, &["was still failing after"]);
}

#[test]
fn a_lost_job_is_found_by_its_generated_key() {
    let here = signups("mail-job", "job", &["signup"]);
    edit(&here, |file| {
        format!("machines.queue = 'redis'{file}").replace("DB =", "QUEUE = '{queue.address}', DB =")
    });
    paste_suggestion(&here, &[r#"with = { type = "index", user = "{}" }"#, "got no messages"]);
    check(&here, TEST, 1, &["job-for-users", "to 1 and 1"]);
}

#[test]
fn late_cancelled_and_unrequested_emails_are_not_lost() {
    for (mode, paths) in
        [("outbox", &["signup"][..]), ("cancel", &["signup"]), ("confirm", &["signup", "confirm"])]
    {
        let text = check(&signups(&format!("mail-{mode}"), mode, paths), TEST, 0, &[]);
        assert!(!text.contains("suggestion"), "{mode}: {text}");
        assert!(!text.contains("got no messages"), "{mode}: {text}");
    }
}

#[test]
fn received_emails_are_counted_in_both_engines() {
    let here = signups("mail-received", "outbox", &["signup"]);
    edit(&here, |file| {
        file.replace("{ post", "{ name = 'signup', id = 'ann{number}@example.com', post")
            + "checks.once = { exactly-once = 'signup', received = 'SEND', subject = 'Welcome' }\ntest.settle = '25s'"
    });
    check(&here, &TEST.replace("reset", "lost-answer --shrink 0"), 1, &["ONCE-DUPLICATE"]);
    edit(&here, |file| file.replace("'25s'", "'1s'").replace(" outbox", " inline"));
    check(&here, "chaos system.toml --faults delay --runs 2", 0, &["checks once"]);
}

#[test]
fn a_double_click_that_sends_two_emails_is_a_race() {
    let here = signups("mail-race", "confirm", &["signup", "welcome"]);
    check(&here, "sim system.toml --only-races", 1, &["RACE-DATA", "SEND to ann"]);
}
