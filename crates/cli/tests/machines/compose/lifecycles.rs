//! Restart policies, tasks, dependency conditions, health checks and hooks.

use super::Project;

const WEB: &str = "web: { image: box, command: httpd -f -h /etc, expose: [80] }";
const VISITOR: &str = "clients.visitor.requests = [{ get = '{web}/passwd' }]";
const READER: &str = "clients.reader.requests = [{ get = '{web}/page', expect = 200 }]";

/// Each of `services` is an entry of the Compose file. They may mount the volume `site`.
fn project(name: &str, services: &[&str], system: &str) -> Project {
    let names = services.iter().filter_map(|service| service.split(':').next());
    let compose = format!("volumes: {{ site: }}\nservices:\n  {}\n", services.join("\n  "));
    Project::new(&format!("lifecycles-{name}"), &compose, &Vec::from_iter(names), system)
}

impl Project {
    #[track_caller]
    fn inject(&self, fault: &str, status: i32, expected: &[&str]) {
        let words = format!("sim system.toml --threads 1 --seeds 1..2 --shrink 0 --inject {fault}");
        self.run(&words, status, expected);
    }
}

/// A system whose check runs in `/site`.
fn with_check(check: &str) -> String {
    format!("{VISITOR}\nchecks.site = {{ in = 'web', run = 'cd /site; cat * | xargs; {check}' }}")
}

/// Its web service exits with this status whenever its store is down.
fn fragile(name: &str, status: u8, policy: &str) -> Project {
    let store = "store: { image: box, command: httpd -f -h /etc, expose: [80] }";
    let script = "httpd -h /etc; while wget -qO /dev/null store/passwd; do sleep 1; done";
    let web = format!(
        "web: {{ image: box, command: [sh, -c, '{script}; exit {status}'], expose: [80], depends_on: [store], {policy} }}"
    );
    project(name, &[store, &web], VISITOR)
}

#[test]
fn a_service_only_comes_back_if_its_policy_says_so() {
    let outage = "at=1 for=3 crash store";

    let advice = ["web stays down", "Docker's default", "`restart: unless-stopped`"];
    fragile("default", 1, "").inject(outage, 1, &advice);
    fragile("always", 0, "restart: always").inject(outage, 0, &[]);
    fragile("on-failure", 1, "restart: on-failure").inject(outage, 0, &[]);
    fragile("success", 0, "restart: on-failure").inject(outage, 1, &["web stays down"]);
    fragile("limit", 1, "restart: 'on-failure:2'").inject(outage, 1, &["used up", "on-failure:2"]);

    let both = "restart: always, deploy: { restart_policy: { condition: none } }";
    fragile("deploy", 1, both).inject(outage, 1, &["deploy.restart_policy.condition: any"]);
    fragile("invalid", 1, "restart: often").sim("", 3, &["restart policy of web is \"often\""]);
}

#[test]
fn an_operator_starts_a_service_after_a_fault_and_restarts_its_dependents() {
    fragile("crash", 1, "").inject("at=1 for=1 crash web", 0, &[]);
    fragile("group", 1, "").inject("at=1 for=1 crash web,store", 0, &[]);

    let store = "store: { image: box, command: httpd -f -h /etc, expose: [80], init: true }";
    let web = "web: { image: box, command: [sh, -c, 'echo up >> /site/starts; exec httpd -f -h /etc'], expose: [80], init: true, volumes: ['site:/site'], depends_on: { store: { condition: service_started, restart: true } } }";

    // The setup and the run account for two starts.
    let system = with_check("test $(wc -l < starts) = 2");
    let dependent = project("dependent", &[store, web], &system);
    dependent.inject("at=1 for=1 crash store", 0, &[]);
    dependent.inject("at=1 restart store", 1, &["site: up up up"]);
}

#[test]
fn a_service_may_rely_on_restarts_and_keeps_its_files() {
    let web = "web: { image: box, command: [sh, -c, 'echo >> /tries; test $$(wc -l < /tries) -ge 3 && exec httpd -f -h /etc'], expose: [80], restart: on-failure }";
    project("tries", &[web], VISITOR).sim("", 0, &[]);

    let few = web.replace("on-failure", "'on-failure:1'");
    project("few-tries", &[&few], VISITOR).sim("", 3, &["web exited with status 1", "used up"]);
}

#[test]
fn a_task_that_nothing_waits_for_runs_once_before_the_clients() {
    let web =
        "web: { image: box, command: httpd -f -h /site, expose: [80], volumes: ['site:/site'] }";
    let task = "task: { image: box, command: [sh, -c, 'sleep 3; mkdir /site/once && echo > /site/page'], expose: [80], volumes: ['site:/site'] }";
    project("task", &[web, task], READER).sim("", 0, &[]);

    let repeated = "task: { image: box, command: 'true', restart: always }";
    project("repeated", &[WEB, repeated], VISITOR).sim("", 0, &[]);
}

#[test]
fn a_task_that_fails_is_reported() {
    let early = "task: { image: box, command: 'false' }";
    project("early", &[WEB, early], VISITOR).sim("", 3, &["task exited with status 1"]);

    let late = "task: { image: box, command: [sh, -c, 'sleep 9; exit 4'] }";
    let report = ["PROTO-EXIT", "task exited with status 4"];
    project("late", &[WEB, late], VISITOR).sim("--shrink 0", 1, &report);
}

#[test]
fn an_awaited_task_follows_its_policy_and_may_be_optional() {
    let web = "web: { image: box, command: httpd -f -h /etc, expose: [80], depends_on: { task: { condition: service_completed_successfully } } }";
    let task = "task: { image: box, command: [sh, -c, 'test -e /tried || ! touch /tried'] }";
    project("awaited", &[web, task], VISITOR).sim("", 3, &["task exited with status 1"]);

    let retried = task.replace("image:", "restart: on-failure, image:");
    project("retried", &[web, &retried], VISITOR).sim("", 0, &[]);

    let optional = web.replace("condition:", "required: false, condition:");
    project("optional", &[&optional, task], VISITOR).sim("", 0, &["the optional service"]);

    let store = "store: { image: box, command: httpd -f -h /etc, expose: [80] }";
    let caller =
        "task: { image: box, command: [sh, -c, 'until wget -qO- store/passwd; do sleep 1; done'] }";
    project("caller", &[web, caller, store], VISITOR).sim("", 0, &[]);
}

#[test]
fn a_port_or_health_check_that_nothing_waits_for_blocks_nothing() {
    let worker = "worker: { image: box, command: sleep 100000, expose: [80], healthcheck: { test: 'false' } }";
    project("inherited", &[WEB, worker], VISITOR).inject("at=1 for=1 crash worker", 0, &[]);

    let web = WEB.replace("image:", "healthcheck: { test: 'false' }, image:");
    project("unhealthy", &[&web], VISITOR).sim("", 0, &["health check of web never passed"]);

    let silent = "web: { image: box, command: sleep 100000, expose: [80] }";
    project("named", &[silent], VISITOR).sim("", 3, &["not listening on port 80"]);
}

#[test]
fn service_started_does_not_wait_for_readiness() {
    let back = "back: { image: box, command: [sh, -c, 'until wget -qO- web/passwd; do sleep 1; done; exec httpd -f'], expose: [80] }";
    let web = WEB.replace("image:", "depends_on: [back], image:");
    project("started", &[&web, back], VISITOR).sim("", 0, &[]);
}

#[test]
fn service_healthy_allows_for_the_retries_and_the_start_period() {
    let web = "web: { image: box, command: [sh, -c, 'test -e /site/up && exec httpd -f -h /etc'], expose: [80], volumes: ['site:/site'], depends_on: { back: { condition: service_healthy } } }";
    let back = "back: { image: box, command: [sh, -c, 'sleep 5; touch /site/up; sleep 100000'], expose: [80], volumes: ['site:/site'], healthcheck: { test: test -e /site/up, interval: 1s } }";
    project("too-slow", &[web, back], VISITOR).sim("", 3, &["back is unhealthy"]);

    let retries = back.replace("interval:", "retries: 8, interval:");
    project("retries", &[web, &retries], VISITOR).sim("", 0, &[]);

    let period = back.replace("interval:", "start_period: 4s, start_interval: 1s, interval:");
    project("period", &[web, &period], VISITOR).sim("", 0, &[]);

    let unchecked = back.replace("interval:", "disable: true, interval:");
    project("unchecked", &[web, &unchecked], VISITOR).sim("", 3, &["back has no health check"]);

    let lenient = "web: { image: box, command: httpd -f -h /etc, expose: [80], depends_on: { back: { condition: service_healthy, required: false } } }";
    project("lenient", &[lenient, back], VISITOR).sim(
        "",
        0,
        &["optional service back is unhealthy"],
    );
}

#[test]
fn pre_start_steps_run_once_and_in_order_with_the_services_volumes() {
    let web = "web: { image: box, command: httpd -f -h /site, expose: [80], volumes: ['site:/site'], environment: { A: page }, pre_start: [{ command: [mkdir, /site/once] }, { command: [sh, -c, 'echo > ../$$A$$B'], working_dir: /site/once, environment: { B: '' } }] }";
    project("pre-start", &[web], READER).inject("at=1 for=1 crash web", 0, &[]);

    let anonymous = web.replace("site:/site", "/site");
    project("anonymous", &[&anonymous], READER).sim("", 0, &[]);

    let failing = web.replace("mkdir", "rmdir");
    project("failing-step", &[&failing], READER).sim("", 3, &["web-pre-start-1 exited"]);
}

#[test]
fn a_deploy_repeats_the_pre_start_steps() {
    let web = "web: { image: box, command: httpd -f -h /etc, expose: [80], scale: 2, volumes: ['site:/site'], pre_start: [{ command: [sh, -c, 'echo > /site/step$$VERSION'] }] }";
    let deploy = "deploy.v2.rollout.web.env.VERSION = '2'
        checks.step = { in = 'web', run = 'test -e /site/step2', after = 'v2' }";
    let system = format!("{VISITOR}\n{deploy}");
    project("deploy-steps", &[web], &system).run(
        "sim system.toml --threads 1 --runs 2 --faults deploy",
        0,
        &["v2"],
    );
}

#[test]
fn hooks_run_in_the_container_when_an_operator_starts_or_stops_it() {
    let web = "web: { image: box, command: httpd -f -h /etc, expose: [80], init: true, volumes: ['site:/site'], post_start: [{ command: [sh, -c, 'echo $$(id -u)$$A >> log'], user: '7', working_dir: /site, environment: { A: a } }], pre_stop: [{ command: [sh, -c, 'sleep 2; wget -qO /dev/null localhost/passwd && echo b >> /site/log'] }], stop_grace_period: 1s }";

    // Without a fault, the setup starts and stops it, and the run starts it.
    let hooks = project("hooks", &[web], &with_check("test $(wc -l < log) = 3"));
    hooks.inject("at=1 restart web", 1, &["site: 7a b 7a b 7a"]);
    hooks.inject("at=1 for=1 crash web", 1, &["site: 7a b 7a 7a"]);

    let failing = WEB.replace("image:", "post_start: [{ command: ls /nothing }], image:");
    let report = ["a post_start hook failed", "/nothing: No such file"];
    project("failing-hook", &[&failing], VISITOR).sim("", 3, &report);
}

#[test]
fn the_stop_signal_needs_a_handler_or_init() {
    let web =
        "web: { image: box, command: httpd -f -h /etc, expose: [80], volumes: ['site:/site'] }";
    let worker = "worker: { image: box, command: [sh, -c, 'echo >> /starts; test $$(wc -l < /starts) = 2 && sleep 6 && touch /site/late; sleep 100000'], volumes: ['site:/site'], restart: always }";

    // Only the run's first start leaves the file, and only if it outlives its stop signal.
    let (system, restart) = (with_check("test -e late"), "at=1 restart worker");
    project("ignored", &[web, worker], &system).inject(restart, 0, &[]);

    let with_init = worker.replace("image:", "init: true, image:");
    project("init", &[web, &with_init], &system).inject(restart, 1, &["CHECK-FAILED at seed 1"]);

    let hasty = worker.replace("image:", "stop_grace_period: 1s, image:");
    project("hasty", &[web, &hasty], &system).inject(restart, 1, &["CHECK-FAILED at seed 1"]);

    let trapping = "worker: { image: box, command: [sh, -c, 'trap \"touch /site/late; exit\" USR1; sleep 100000 & wait'], volumes: ['site:/site'], stop_signal: '10' }";
    project("trapping", &[web, trapping], &system).sim("", 0, &[]);
}

#[test]
fn a_service_that_takes_no_part_in_the_runs_is_named() {
    let quits = "worker: { image: box, command: echo usage }";
    let stuck = "api: { image: box, command: sleep 1000, ports: ['8000:8000'], restart: always }";
    let lines = ["worker, which exited during the setup", "api never listened on port 8000"];
    project("absent", &[WEB, quits, stuck], VISITOR).sim("", 0, &lines);

    let filler = "filler: { image: box, command: wget -qO- web/passwd, depends_on: [web] }";
    project("filler", &[WEB, filler], READER).sim("", 1, &["filler only ran during the setup"]);
}

#[test]
fn a_task_that_sleeps_first_still_runs_to_its_end() {
    let failing = "init: { image: box, command: [sh, -c, 'sleep 30; exit 1'] }";
    project("sleeper", &[WEB, failing], VISITOR).sim("", 1, &["PROTO-EXIT", "init"]);
}
