//! Race trials of workers that poll shared storage for jobs.

use super::{Project, RACES, script};

const ORDER: &str = "echo $QUERY_STRING > $$.part && mv $$.part new/$$.job || exit 1";
const SHIP: &str = "read id < $job && echo $id >> shipped.txt && rm $job";
const CLAIM: &str = "mv $job $HOSTNAME && job=$HOSTNAME";
const BOTH_PICK_UP: &str = "two instances pick up";

/// `app` runs `request` for each request, and two instances of `worker` run `work`. They all start
/// in the mount of `source`, which has the directory `new`.
pub(super) fn with_workers(name: &str, source: &str, request: &str, work: &str) -> Project {
    let compose = format!(
        r#"
services:
  app:
    image: box
    command: httpd -f -h /site
    expose: ["80"]
    restart: always
    volumes: ["./site:/site:ro", "{source}:/data"]
  worker:
    image: box
    command: sh -c "mkdir -p /data/new; cd /data; . /site/source"
    restart: always
    scale: 2
    volumes: ["./site:/site:ro", "{source}:/data"]
volumes: {{ data: }}
"#
    );
    let system = r#"
races.days = false
clients.visitor.requests = [{ post = "{app}/cgi-bin/order?{unique}" }]
"#;

    let project = Project::new(name, &compose, &["app", "worker"], system);
    script(&project, "order", &format!("cd /data; {request}"));
    project.write("site/source", work);
    project
}

/// Ships each of `jobs` that exists, with a pause of this many seconds before each round.
fn poll(seconds: &str, jobs: &str, ship: &str) -> String {
    format!("while sleep {seconds}; do for job in {jobs}; do [ -e $job ] && {ship}; done; done")
}

#[test]
fn workers_that_poll_a_directory_must_claim_its_files() {
    let unclaimed = poll("1", "new/*", SHIP);
    with_workers("unclaimed", "data", ORDER, &unclaimed).run(RACES, 1, &[BOTH_PICK_UP]);

    let claimed = poll("1", "new/*", &format!("{CLAIM} && {SHIP}"));
    with_workers("claimed", "data", ORDER, &claimed).run(RACES, 0, &["passed"]);
}

#[test]
fn workers_meet_in_a_directory_that_has_files_of_the_host() {
    let spool = |ship: &str| {
        let project = with_workers("readme", "./spool", ORDER, &poll("1", "new/*.job", ship));
        project.write("spool/new/README", "Jobs go here.");
        project
    };

    spool(SHIP).run(RACES, 1, &[BOTH_PICK_UP]);
    spool(&format!("{CLAIM} && {SHIP}")).run(RACES, 0, &["passed"]);
}

#[test]
fn workers_meet_if_they_only_test_whether_a_file_exists() {
    let order = "echo $QUERY_STRING > $$.part || exit 1
        until ln $$.part new/job; do sleep 0.3; done; rm $$.part";

    let unclaimed = poll("1", "new/job", SHIP);
    with_workers("exists", "data", order, &unclaimed).run(RACES, 1, &[BOTH_PICK_UP]);

    let claimed = poll("1", "new/job", &format!("{CLAIM} && {SHIP}"));
    with_workers("exists-claimed", "data", order, &claimed).run(RACES, 0, &["passed"]);
}

#[test]
fn a_search_of_hundreds_of_directories_does_not_hide_a_slow_timer() {
    let search = "mkdir -p $(seq 400 | sed s,^,old/,); (sleep 10; find old -type f)";
    let work = format!("{search} & {}", poll("30", "new/*", SHIP));

    with_workers("find", "data", ORDER, &work).run(RACES, 1, &[BOTH_PICK_UP]);
}

#[test]
fn frequent_polls_do_not_hide_a_slow_timer() {
    for (name, glance) in [("lists", "echo old/* > /dev/null"), ("reads", "read _ < old/state")] {
        let frequent = format!("for _ in $(seq 700); do sleep 0.1; {glance}; done");
        let slow = poll("30", "new/*", SHIP);
        let work = format!("mkdir -p old; echo on > old/state; {frequent} & {slow}");

        with_workers(name, "data", ORDER, &work).run(RACES, 1, &[BOTH_PICK_UP]);
    }
}

#[test]
fn a_wait_that_too_many_polls_cut_short_is_inconclusive() {
    let reads = "read line < state; ".repeat(50);
    let work = format!("echo on > state; while sleep 0.1; do {reads} done");

    with_workers("restless", "data", ORDER, &work).run(RACES, 2, &["worker", "too often"]);
}
