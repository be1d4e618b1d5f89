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

/// Like `with_workers`, but the two instances belong to the services `worker` and `other`.
fn with_two_services(name: &str, work: &str) -> Project {
    let project = with_workers(name, "data", ORDER, work);
    let read = |file| std::fs::read_to_string(project.here.join(file)).expect("it was written");

    let compose = read("compose.yaml")
        .replace("  worker:", "  worker: &worker")
        .replace("scale: 2", "scale: 1")
        .replace("volumes: {", "  other: *worker\nvolumes: {");
    project.write("compose.yaml", &compose);
    project.write("system.toml", &(read("system.toml") + "machines.other.image = 'box.tar'"));
    project
}

/// Leaves only the overlaps, for scripts that don't handle a full disk or a crash.
pub(super) fn without_faults(project: Project) -> Project {
    let system = std::fs::read_to_string(project.here.join("system.toml")).expect("it was written");
    let limits = "machines.app.survives = ['delay']\nmachines.worker.survives = ['delay']\n";

    project.write("system.toml", &(system + limits));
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
    let work =
        format!("echo on > state; for _ in $(seq 230); do sleep 0.1; {reads} done; sleep 9999");

    with_workers("restless", "data", ORDER, &work).run(RACES, 2, &["worker", "too often"]);
}

#[test]
fn too_many_polls_do_not_hide_a_race_between_requests() {
    let count = "read n < count; echo $((n + 1)) > count";
    let burst = "for _ in $(seq 10100); do read line < state; done";
    let work = format!("echo 0 | tee state > count; sleep 5; {burst}; sleep 9999");

    with_workers("restless-race", "data", count, &work).run(RACES, 1, &["RACE-DATA"]);
}

#[test]
fn workers_meet_if_they_sleep_in_several_steps() {
    let work = poll("1; sleep 1; sleep 1", "new/*", SHIP);

    with_workers("steps", "data", ORDER, &work).run(RACES, 1, &[BOTH_PICK_UP]);
}

#[test]
fn workers_meet_if_a_job_is_slow() {
    let ship = SHIP.replace("&& echo", "&& sleep 2 && echo");
    let work = format!("[ $HOSTNAME = worker-2 ] && sleep 9; {}", poll("20", "new/*", &ship));

    with_workers("slow", "data", ORDER, &work).run(RACES, 1, &[BOTH_PICK_UP]);
}

#[test]
fn a_heartbeat_does_not_hide_the_work() {
    for (name, file) in [("beat", "$HOSTNAME.tmp"), ("random-beat", "$HOSTNAME.$RANDOM")] {
        let beat = format!("5; f={file}; echo up > $f; read _ < $f; rm $f");
        let work = poll(&beat, "new/*", SHIP);

        with_workers(name, "data", ORDER, &work).run(RACES, 1, &[BOTH_PICK_UP]);
    }
}

#[test]
fn workers_of_two_services_meet_whichever_fails_to_claim() {
    for careless in ["worker", "other"] {
        let ship = format!("{{ [ $HOSTNAME = {careless} ] || {{ {CLAIM}; }}; }} && {SHIP}");
        let work = format!("[ $HOSTNAME = other ] && sleep 7; {}", poll("20", "new/*", &ship));

        with_two_services(&format!("careless-{careless}"), &work).run(RACES, 1, &[BOTH_PICK_UP]);
    }
}

#[test]
fn workers_may_record_which_of_them_has_done_each_job() {
    let two_jobs = "for n in 1 2; do echo $QUERY_STRING > $$.part && mv $$.part new/$$-$n; done";
    let ship = format!("{CLAIM} && {}", SHIP.replace("echo $id", "echo $id $HOSTNAME"));

    for (name, order, seconds) in [("signed", ORDER, "1"), ("signed-batch", two_jobs, "5")] {
        let project = with_workers(name, "data", order, &poll(seconds, "new/*", &ship));
        without_faults(project).run(RACES, 0, &["passed"]);
    }
}

#[test]
fn a_hold_does_not_outlast_a_claim() {
    let expire = "20; for old in worker-?; do [ -e $old ] || continue
        [ $(($(date +%s) - $(date -r $old +%s))) -gt 10 ] && mv $old new/again; done; true";
    let ship = format!("touch -c $job && {CLAIM} && {SHIP}");

    // Only a fault between shipping and removing a job makes its claim expire.
    let project = with_workers("lease", "data", ORDER, &poll(expire, "new/*", &ship));
    project.run(RACES, 1, &["its remove file fails", "repeated job"]);
    without_faults(project).run(RACES, 0, &["passed"]);
}

#[test]
fn a_hold_that_catches_no_worker_is_listed_as_not_tested() {
    // It only takes a lock after its first two pauses, which are those of the references.
    let lock = "[ $(($(date +%s) - start)) -gt 5 ] && [ $((n += 1)) -le 2 ] && mkdir l && rmdir l";
    let work =
        poll("0; start=$(date +%s); sleep 5", "new/*", &format!("{CLAIM} && {SHIP} && {lock}"));

    with_workers("missed", "data", ORDER, &work).run(RACES, 0, &["could not make them meet"]);
}
