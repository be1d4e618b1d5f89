//! What the race trials compare: tables of any size in any database, and the keys in Redis. A write
//! that they cannot compare makes the test inconclusive.

use std::path::PathBuf;

use super::folder;
use super::races::{check_races, edit, fix};
use super::stack::{check, write};

const TRIALS: &str = "sim system.toml --only-races";

/// The service uses another database than the server's login.
const POSTGRES: &str = r#"
    env.DATABASE = "postgres://postgres@{db.address}/venue"
    machines.db = "postgres"
    setup.create = "psql {db} -c 'create database venue'"
"#;
const MARIADB: &str = r#"
    env.DATABASE = "mysql://root@{db.address}/venue"
    env.IDLE = "1"
    machines.db = "mariadb"
    setup.create = "mariadb --no-defaults --skip-ssl -h {db.host} -u root -e 'create database venue'"
"#;
/// The file doesn't declare this database.
const SQLITE: &str = r#"env.DATABASE = "venue.db?wal""#;
const REDIS: &str = r#"
    env.REDIS = "{cache.address}"
    machines.cache = "redis"
"#;

/// The box office with this many rows, and a client for each list of routes.
fn box_office(test: &str, database: &str, rows: u32, clients: &[&[&str]]) -> PathBuf {
    let mut system = format!(
        r#"{database}
        env.FIXED = "0"
        machines.app = "/usr/bin/python3 box_office.py serve"
        setup.seed = "/usr/bin/python3 box_office.py seed {rows}"
        "#
    );
    for (index, routes) in clients.iter().enumerate() {
        let requests = routes.iter().map(|route| format!("{{ post = '{{app}}/{route}' }}"));
        system +=
            &format!("clients.fan{index}.requests = [{}]\n", Vec::from_iter(requests).join(","));
    }

    let here = folder(&format!("databases-{test}"));
    write(&here, "box_office.py", include_str!("databases/box_office.py"));
    write(&here, "system.toml", &system);
    here
}

/// The races need an insert, a lowered counter, and seeded rows that come back after a cascade.
fn check_large_tables(test: &str, database: &str, insert_pattern: &str) {
    let here = box_office(test, database, 6_000, &[&["ticket/{unique}"], &["buy"], &["cancel"]]);
    let verdict = check_races(
        &here,
        TRIALS,
        1,
        &[
            ["POST /ticket/*", "RACE-DATA", insert_pattern],
            ["POST /buy", "RACE-DATA", "check then act"],
            ["POST /cancel", "RACE-DATA", "check then act"],
        ],
    );
    assert!(verdict.to_string().contains("shows.stock allows only one more"), "{verdict}");

    fix(&here);
    check_races(&here, TRIALS, 0, &[]);
}

#[test]
fn large_tables_are_compared_in_postgres() {
    check_large_tables("postgres", POSTGRES, "check then insert");
}

#[test]
fn large_tables_are_compared_in_mariadb() {
    check_large_tables("mariadb", MARIADB, "check then insert");
}

#[test]
fn large_tables_are_compared_in_sqlite() {
    // Its statements cannot be seen, so the pattern is a more general one.
    check_large_tables("sqlite", SQLITE, "check then act");
}

#[test]
fn large_tables_are_rewound_and_need_no_key() {
    let lead_up = ["ticket/{unique}", "rename/{unique}", "ticket/{unique}", "visit/{unique}"];
    let here = box_office("rewound", POSTGRES, 6_000, &[&lead_up]);
    check(&here, &format!("{TRIALS} --keep-going"), 1, &["shows.capacity is"]);

    fix(&here);
    check_races(&here, TRIALS, 0, &[]);
}

#[test]
fn a_table_that_a_request_creates_and_a_log_that_it_consults_are_compared() {
    let here = box_office("late", POSTGRES, 0, &[&["subscribe/{unique}"], &["pay/{unique}"]]);
    let races = [
        ["POST /subscribe/*", "RACE-DATA", "check then insert"],
        ["POST /pay/*", "RACE-DATA", "check then insert"],
    ];
    check_races(&here, TRIALS, 1, &races);
}

#[test]
fn a_member_of_a_large_hash_is_compared() {
    let fill = r#"
        setup.fill = "redis-cli -u {cache} eval \"for n = 1, 6000 do redis.call('hset', 'applause', n, 1) end\" 0"
    "#;
    let database = [POSTGRES, REDIS, fill].concat();
    let here = box_office("key", &database, 0, &[&["applaud/regular"]]);
    check(&here, TRIALS, 1, &["RACE-DATA", "the key applause ends up with a different value"]);

    fix(&here);
    check_races(&here, TRIALS, 0, &[]);
}

#[test]
fn a_write_that_cannot_be_compared_is_inconclusive_until_the_file_ignores_it() {
    let clients: [&[&str]; 3] = [&["ticket/{unique}"], &["hold/{unique}"], &["trace/{unique}"]];
    let here = box_office("blind", &[SQLITE, REDIS].concat(), 0, &clients);
    fix(&here);
    let expected = ["what POST /hold/* writes: it is in cache"];
    check(&here, "sim system.toml --calm --runs 2", 2, &expected);

    let choices = "races.ignore = ['POST /hold/*']\nraces.include = ['payment_logs']\nenv.FIXED";
    edit(&here, "system.toml", "env.FIXED", choices);
    check(&here, TRIALS, 2, &["\"payment_logs\" from `include`"]);
    edit(&here, "system.toml", "payment_logs", "payment_log");
    check(&here, TRIALS, 0, &[]);
}

#[test]
fn every_write_gets_a_trial_whatever_the_budget() {
    let database = format!("{SQLITE}\nraces.max-requests = 1");
    let here = box_office("budget", &database, 0, &[&["rename/{unique}", "ticket/{unique}"]]);
    check(&here, TRIALS, 1, &["RACE-DATA", "POST /ticket/*"]);
}

#[test]
fn a_sqlite_file_that_two_instances_would_share_is_inconclusive() {
    let here = box_office("unshared", SQLITE, 0, &[&["ticket/{unique}"]]);
    edit(&here, "system.toml", "machines.app =", "machines.app.copies = 2\nmachines.app.run =");
    check(&here, TRIALS, 2, &["venue.db: several machines write to it"]);
}

#[test]
fn a_check_sees_the_files_that_a_service_has_written() {
    let command = r#"test \"$(sqlite3 venue.db 'select count(*) from tickets')\" = 0"#;
    let database = format!("{SQLITE}\nchecks.empty = {{ run = \"{command}\", within = '0s' }}");
    let here = box_office("checked", &database, 0, &[&["ticket/{unique}"]]);
    check(&here, "sim system.toml --seed 0 --shrink 0", 1, &["CHECK-FAILED"]);
    assert!(!here.join("venue.db").exists());
}
