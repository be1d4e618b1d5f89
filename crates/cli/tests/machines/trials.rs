//! The trials that go beyond two overlapping requests: failed calls, shared limits, bursts, files
//! and days. Each bug is reported, and its fixed version passes.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::races::{Race, check_races, edit, fix};
use super::stack::{ROOT, check, read, write};
use super::{SPLITBRAIN, folder, told};

const TRIALS: &str = "sim system.toml --only-races";
const CLUB: &str = r#"
    env.FIXED = "0"
    test.pool-size = 3

    [machines.app]
    run = "python3 club.py {data}"
    setup = "sqlite3 {data}/club.db < schema.sql"
    sqlite = "{data}/club.db"
"#;
const BANK: &str = r#"
    env.BANK = "{bank}"

    [stubs.bank]
    idempotency-key = true
    "POST /charges".json = { id = "{number}" }
    "POST /transfers".json = { id = "{number}" }
    "POST /statements".json = {}
"#;

/// The club's service, followed by further settings and by its client's requests.
fn club(test: &str, settings: &str, requests: &str) -> PathBuf {
    let here = folder(&format!("trials-{test}"));
    for file in ["club.py", "jobs.py", "schema.sql", "server.py"] {
        write(&here, file, &read(format!("{ROOT}/crates/cli/tests/machines/trials/{file}")));
    }
    let client = format!("[clients.member]\nrequests = [{requests}]");
    write(&here, "system.toml", &[CLUB, settings, &client].join("\n"));
    here
}

/// Returns the messages of the broken version's findings.
fn check_broken_and_fixed(here: &Path, expected: &[Race<'_>]) -> String {
    let verdict = check_races(here, TRIALS, 1, expected);
    check(here, "replay", 1, &[]);
    fix(here);
    check_races(here, TRIALS, 0, &[]);
    verdict["races"].to_string()
}

#[test]
fn a_lost_response_or_a_failed_job_must_not_move_money_twice() {
    let requests = r#"
        { post = "{app}/dues", json.key = "{unique}" },
        { post = "{app}/payout", json.name = "{unique}" },
    "#;
    let races = [
        ["POST /dues", "RACE-RETRY", "repeated side effect"],
        ["POST /payout", "RACE-RETRY", "repeated side effect"],
    ];
    let here = club("money", &format!("env.JOB = 'pay_out'{BANK}"), requests);
    let messages = check_broken_and_fixed(&here, &races);
    assert!(messages.contains("the card is charged twice when POST /dues"), "{messages}");
    assert!(messages.contains("the money is sent twice when the background work"), "{messages}");
}

#[test]
fn a_provider_that_makes_the_id_from_the_request_moves_the_money_once() {
    let request = r#"{ post = "{app}/payout", json.name = "{unique}" }"#;
    let repeated = [["POST /payout", "RACE-RETRY", "repeated side effect"]];

    for (id, status, races) in [("tr_{request.to}", 0, &[][..]), ("{request.to}", 1, &repeated)] {
        let bank = BANK.replace("{number}", id);
        let here = club("derived", &format!("env.JOB = 'pay_out'{bank}"), request);
        check_races(&here, TRIALS, status, races);
    }
}

#[test]
fn an_ignored_key_and_a_swallowed_error_are_reported_but_a_recorded_failure_is_not() {
    let requests = r#"
        { post = "{app}/message", json.text = "hi", headers.Idempotency-Key = "{uuid}" },
        { post = "{app}/rsvp", json.name = "{unique}" },
        { post = "{app}/invite", json.name = "{unique}" },
    "#;
    let races = [
        ["POST /message", "RACE-RETRY", "ignored idempotency key"],
        ["POST /rsvp", "RACE-SUCCESS", "swallowed error"],
    ];
    let mail = "env.MAIL = '{mail.address}'\n[stubs]\nmail = 'smtp'";
    check_broken_and_fixed(&club("keys", mail, requests), &races);
}

#[test]
fn a_job_must_be_finished_after_its_worker_crashes() {
    let request = r#"{ post = "{app}/statement", json.name = "{unique}" }"#;
    let here = club("stuck", &format!("env.JOB = 'print_statements'{BANK}"), request);
    let races = [["POST /statement", "RACE-SUCCESS", "stuck job"]];
    let messages = check_broken_and_fixed(&here, &races);
    assert!(messages.contains("statements.status is running instead of done"), "{messages}");
}

#[test]
fn a_job_that_is_given_up_or_never_crashed_is_not_stuck() {
    let request = r#"{ post = "{app}/statement", json.name = "{unique}" }"#;
    let job = format!("env.JOB = 'print_statements'{BANK}");

    let gives_up = "update statements set status = 'dead' where status = 'running'";
    let here = club("given-up", &format!("env.CLEAN_UP = \"{gives_up}\"\n{job}"), request);
    check(&here, TRIALS, 0, &["POST /statement can fail for good, which statements records"]);

    let here = club("spared", &format!("survives = ['delay']\n{job}"), request);
    check(&here, &format!("{TRIALS} --verbose"), 0, &["a crash during POST /statement"]);
}

#[test]
fn a_job_that_never_ends_is_inconclusive_unless_a_check_or_a_later_request_explains_it() {
    let request = r#"{ post = "{app}/statement", json.name = "{unique}" }"#;
    let job = |status: &str| {
        format!(
            "survives = ['delay']\nenv.JOB = 'print_statements'\nenv.LAST_STATUS = '{status}'{BANK}"
        )
    };

    let other_rule = "[checks]\nknown.sql = 'select name from statements where status is null'";
    for (settings, status) in [
        (job("rendering"), "rendering"),
        (job("FAILED") + other_rule, "FAILED"),
        (String::new(), "queued"),
    ] {
        let reason = format!("statements.status stays {status}");
        check(&club("undone", &settings, request), TRIALS, 2, &[&reason]);
    }

    let query = "select name from statements where status not in ('running', 'processing')";
    let rule = format!("[checks]\nprinted.sql = \"{query}\"");
    check(&club("undone-checked", &(job("processing") + &rule), request), TRIALS, 0, &[]);

    let collect = r#"{ post = "{app}/collection", json.name = "{unique}", pause = "6s" }"#;
    let here = club("undone-collected", &job("processing"), &format!("{request}, {collect}"));
    check(&here, TRIALS, 0, &[]);
}

#[test]
fn a_check_that_the_trials_cannot_apply_is_listed_as_not_tested() {
    let rule = "[checks]\nonce = { exactly-once = 'rsvp', sql = 'select name from guests' }";

    for (retries, is_listed) in [(0, true), (2, false)] {
        let request = format!(
            r#"{{ name = "rsvp", post = "{{app}}/rsvp", json.name = "{{unique}}", retries = {retries} }}"#
        );
        let here = club("unapplied", rule, &request);
        fix(&here);

        let arguments = TRIALS.split(' ').chain(["--verbose"]);
        let (_, text) = told(Command::new(SPLITBRAIN).args(arguments).current_dir(here));
        assert_eq!(text.contains("the check once in the race trials"), is_listed, "{text}");
    }
}

#[test]
fn the_late_work_of_an_earlier_request_is_not_blamed_on_a_trial() {
    let requests = r#"
        { post = "{app}/loan", json.name = "{unique}" },
        { post = "{app}/visit", json.name = "{unique}" },
    "#;
    let here = club("late", "env.JOB = 'remind'", requests);

    let (_, text) = told(Command::new(SPLITBRAIN).args(TRIALS.split(' ')).current_dir(here));
    assert!(!text.contains('✗') && text.contains("trials on"), "{text}");
}

#[test]
fn a_stale_page_and_a_reload_are_reported_but_a_counted_view_is_not() {
    let requests = r#"
        { get = "{app}/seats", capture.seat = "0" },
        { post = "{app}/seat", json = { number = "{seat}", name = "{unique}" } },
        { get = "{app}/card/{unique}" },
    "#;
    let races = [
        ["POST /seat", "RACE-DATA", "stale page"],
        ["GET /card/*", "RACE-RETRY", "read with a side effect"],
    ];
    let messages = check_broken_and_fixed(&club("pages", BANK, requests), &races);
    assert!(messages.contains("two rows get the same seats.number"), "{messages}");
}

#[test]
fn a_response_time_must_hold_while_a_provider_is_silent() {
    let settings = r#"
        env.BANK = "{bank}"

        [stubs.bank]
        "POST /rates".json = { rate = 2 }

        [checks]
        quick = { responds = "GET /rate", within = "1s" }
    "#;
    let here = club("responds", settings, r#"{ get = "{app}/rate" }"#);
    let inject = "sim system.toml --no-races --runs 2 --shrink 0 --inject at=0.2 for=3";
    let test = &format!("{inject} partition between app and bank");

    check(&here, test, 1, &["CHECK-FAILED", "quick: GET /rate must respond within 1"]);
    fix(&here);
    check(&here, test, 0, &["checks quick"]);
    check(&here, &format!("{inject} pause app"), 0, &["checks quick"]);

    edit(&here, "system.toml", "responds = \"GET /rate", "responds = \"GET /typo");
    check(&here, test, 2, &["no client got a response to GET /typo"]);
}

#[test]
fn the_example_rules_can_be_pasted() {
    let request = r#"{ post = "{app}/statement", json.name = "{unique}" }"#;
    let here = club("rules", &format!("env.JOB = 'print_statements'{BANK}"), request);

    let output = Command::new(SPLITBRAIN)
        .args(["init", "system.toml", "--rules"])
        .current_dir(&here)
        .output();
    let text = String::from_utf8(output.unwrap().stdout).unwrap();
    assert!(text.contains("POST /statement: adds to statements; calls POST /statements"), "{text}");

    let rules = &text[text.find("[checks]").unwrap()..text.find("Then try").unwrap()];
    write(&here, "system.toml", &format!("{}\n{rules}", read(here.join("system.toml"))));
    check(&here, "sim system.toml --seed 0", 0, &["statements-end", "no-hang"]);
    check(&here, TRIALS, 1, &["CHECK-FAILED", "statements-end", "status=running"]);
}

#[test]
fn a_failed_payment_must_not_be_recorded_as_done() {
    let here = club("unpaid", BANK, r#"{ post = "{app}/donation", json.name = "{unique}" }"#);
    check_broken_and_fixed(&here, &[["POST /donation", "RACE-SUCCESS", "swallowed error"]]);
}

#[test]
fn other_users_are_sent_to_the_last_place_of_an_object_that_the_visit_creates() {
    let requests = r#"
        { post = "{app}/login", json.name = "{unique}", capture.token = "token" },
        { post = "{app}/coupon", json = { code = "SAVE-{number}", max_uses = 100 } },
        { post = "{app}/redeem/SAVE-{number}", headers.Authorization = "{token}" },
    "#;
    let here = club("coupon", "", requests);
    // The double click has no effect, but both requests succeed.
    let expected = ["two users send POST /redeem/* for the same object", "max_uses is 1"];
    check(&here, TRIALS, 1, &[&expected[..], &["BEGIN IMMEDIATE"]].concat());
    fix(&here);
    check(&here, "replay", 0, &[]);
}

#[test]
fn a_limit_from_the_setup_is_lowered() {
    let here = club("course", "", r#"{ post = "{app}/enrol", json.name = "{unique}" }"#);
    let messages = check_broken_and_fixed(&here, &[["POST /enrol", "RACE-DATA", "check then act"]]);
    assert!(messages.contains("courses.capacity is 6"), "{messages}");
}

#[test]
fn a_race_in_a_file_is_shown_with_its_write() {
    let requests = r#"{ post = "{app}/vote/{unique}" }, { get = "{app}/votes/{unique}" }"#;
    let here = club("file", "", requests);
    let expected =
        ["RACE-DATA", "app → disk replace {data}/votes.json", "draft.replace(", "a lock"];
    check(&here, TRIALS, 1, &expected);
    fix(&here);
    check_races(&here, TRIALS, 0, &[]);
}

#[test]
fn a_file_that_nothing_reads_back_is_inconclusive_despite_an_unrelated_check() {
    let here = club("gaps", "", r#"{ post = "{app}/vote/{unique}" }"#);
    edit(&here, "system.toml", "env.FIXED", "checks.up = 'curl -sf {app}/votes/a'\nenv.FIXED");
    fix(&here);
    check(&here, TRIALS, 2, &["what POST /vote/* writes: it is in the files of app"]);
}

#[test]
fn a_repeated_lookup_and_load_shedding_are_not_bugs() {
    let requests = r#"{ post = "{app}/address", json.name = "{unique}" }, { post = "{app}/sync" }"#;
    let maps = "env.BANK = '{maps}'\n[stubs.maps]\n'POST /geocode'.json = {}";
    let here = club("correct", maps, requests);
    check(&here, "sim system.toml --calm --runs 2", 0, &["POST /geocode is called twice"]);
}

#[test]
fn a_service_that_cannot_survive_a_crash_is_not_restarted_to_lower_a_limit() {
    let request = r#"{ post = "{app}/enrol", json.name = "{unique}" }"#;
    let here = club("fragile", "survives = ['delay']", request);
    check(&here, &format!("{TRIALS} --verbose"), 0, &["any limit that POST /enrol checks"]);
}

#[test]
fn a_burst_finds_a_deadlock_whether_or_not_the_pool_times_out() {
    let request = r#"{ post = "{app}/badge", json.name = "{unique}" }"#;
    let races = [["POST /badge", "RACE-BURST", "pool deadlock"]];
    let test = "sim system.toml --calm --runs 2";
    let here = club("burst", "", request);
    check_races(&here, test, 1, &races);
    check(&here, "replay", 1, &["until it is restarted when 4 POST /badge"]);
    check(&here, TRIALS, 0, &["bursts of requests: run without --only-races"]);
    fix(&here);
    check(&here, "replay 1", 0, &[]);
    check(&here, test, 0, &["1 burst of 4"]);

    let here = club("burst-timeout", "env.POOL_TIMEOUT = '2'", request);
    check(&here, test, 1, &["RACE-BURST", "stalls for"]);
}

fn scheduler(test: &str, settings: &str) -> PathBuf {
    let machine = format!(
        "[machines.jobs]\nrun = 'python3 jobs.py'\nenv.BANK = '{{bank}}'\nenv.INDEX = '{{index}}'\n{settings}"
    );
    let request = r#"{ post = "{app}/login", json = { name = "{unique}", password = "plum-77" } }"#;
    club(test, &[BANK, &machine].join("\n"), request)
}

#[test]
fn a_daily_job_that_misses_a_clock_change_is_reported_but_a_day_off_is_not() {
    let here = scheduler("days", "env.TZ = 'Europe/Berlin'");
    let races = [["scheduled jobs", "DAILY-JOB", "daylight saving time"]];
    let messages = check_broken_and_fixed(&here, &races);
    assert!(messages.contains("POST /statements is skipped on 2024-03-31"), "{messages}");
    let here = scheduler("sundays", "env.TZ = 'Europe/Berlin'\nenv.DAY_OFF = '6'");
    check(&here, TRIALS, 0, &["watched for five days around 2024-03-31 in Europe/Berlin"]);
}

#[test]
fn a_check_that_only_fails_once_days_have_passed_is_reported() {
    let rule = "[checks.licence]\nrun = 'test $(date +%m) != 04'\nwithin = '1s'";
    let here =
        scheduler("expired", &format!("env.TZ = 'Europe/Berlin'\nenv.DAY_OFF = '6'\n{rule}"));
    check(&here, TRIALS, 1, &["CHECK-FAILED", "when days pass", "licence"]);
}

#[test]
fn a_daily_job_that_runs_on_each_instance_is_reported() {
    let races = [["scheduled jobs", "DAILY-JOB", "unclaimed work"]];
    check_broken_and_fixed(&scheduler("twins", "copies = 2"), &races);
}

#[test]
fn the_setup_and_a_run_get_different_random_numbers() {
    let here = club("random", "", "");
    let file = "
        machines.app.setup = 'head -c 16 /dev/urandom > {data}/first'
        machines.app.run = 'head -c 16 /dev/urandom | cmp -s - {data}/first || exec python3 club.py {data}'
        env.FIXED = '1'
        clients.member.requests = [{ post = '{app}/login', json.name = 'ann' }]
    ";
    write(&here, "system.toml", file);
    check(&here, "sim system.toml --seed 0", 0, &[]);
}

#[test]
fn a_rule_that_only_holds_for_one_visit_is_not_suggested() {
    let requests = r#"
        { post = "{app}/login", json = { name = "{unique}", password = "plum-77" }, capture.token = "token" },
        { post = "{app}/note", json.text = "hi", headers.Authorization = "{token}" },
    "#;
    let test = "sim system.toml --runs 2 --no-races --faults lost-answer --shrink 0";
    let here = club("notes", "", requests);
    assert!(!check(&here, test, 0, &[]).contains("suggestion"));

    // Each note now has an ID of its own, which only a retry repeats.
    edit(&here, "system.toml", "\"hi\"", "\"{uuid}\"");
    check(&here, test, 0, &["notes.text is unique"]);
}
