//! Jobs that must be followed, next to similar calls that must not.

use crate::testing::{execute, lost_response, recipe, record_of};
use splitbrain_stack_model::config::parse;
use splitbrain_stack_model::protocol::{Resource, Response, Signature};
use splitbrain_stack_model::time::MS;
use splitbrain_stack_run::backend::scripted::{Input, Script};

use super::*;

/// The app queues each order under a job ID that the client never sees.
fn queue() -> Script {
    let (mut order, mut pending, mut queued, mut taken) = (100, None, 100, 100);
    Box::new(move |io, name, input| match (name, input) {
        ("client", Input::Start | Input::Response(_)) => {
            order += 1;
            io.request("app", &format!("POST /orders/order-{order}"));
        }
        ("app", Input::Request(connection, _)) => {
            pending = Some(connection);
            io.request("db", &format!("POST /push?queue=shard-1&job=job-{order}"));
        }
        ("app", Input::Response(_)) => {
            queued = order;
            io.respond(pending.take().unwrap(), 200);
        }
        ("worker", Input::Start | Input::Timer) => {
            if taken < queued {
                taken += 1;
                io.request("db", &format!("POST /take?queue=shard-1&job=job-{taken}"));
            }
            io.set_timer(10 * MS);
        }
        ("db", Input::Request(connection, _)) => io.respond(connection, 200),
        _ => {}
    })
}

#[test]
fn only_the_fault_that_hit_the_job_is_linked_to_its_request() {
    let file =
        "machines = { db = 'x', app = 'x {db}', worker = 'x {db}' }\nclients.client = 'x {app}'";
    let system = parse(file).unwrap();
    let faults = [2, 3, 4].map(|nth| lost_response("worker → db: POST /take", nth));
    let mut record = execute(&system, queue(), &recipe(faults.into())).ok().unwrap().record;
    let calls = ["order-103", "job-103"]
        .map(|id| record.calls.position(|it| it.text.contains(id)).unwrap());
    let [earlier, hit] =
        ["job-101", "job-103"].map(|id| record.calls.rposition(|it| it.text.contains(id)).unwrap());
    for (named, parent) in [(&calls[..1], None), (&calls, None), (&calls, Some(earlier))] {
        record.calls[hit].parent = parent;
        let trail = JobTrail::new(&system, &record, named);
        let faults = record.entries.iter().filter(|it| matches!(it.kind, EntryKind::Fault { .. }));
        assert_eq!(Vec::from_iter(faults.map(|it| trail.is_hit_by(it))), [false, true, false]);
    }
}

/// Each line has a sender, a table or key, and a call. `+` marks the first request's job.
fn check(lines: &str) {
    let file = "machines = { db = 'x', app = 'x', worker = 'x' }\nclients.client = 'x {app}'";
    let (system, mut record) = (parse(file).unwrap(), record_of(&[(0, "")]));
    let (template, mut request) = (record.calls.pop().unwrap(), None);
    let host = |name| system.hosts.keys().find(|it| system.name(*it) == name).unwrap();
    let lines = Vec::from_iter(lines.lines().map(str::trim));
    for line in &lines {
        let (call, response) = line.split_once(" ⇒ ").unwrap_or((line, "ok"));
        let fields = Vec::from_iter(call.trim_start_matches('+').splitn(3, ' '));
        let [from, name, text] = fields[..] else { panic!("{line}") };
        let verb = text.split(' ').next().unwrap();
        let (class, resource) = match verb {
            "SELECT" | "GET" => (CallClass::Read, Resource::Table(name.into())),
            "INSERT" | "UPDATE" => (CallClass::UncommittedWrite, Resource::Table(name.into())),
            _ => (CallClass::Write, Resource::Key(name.into())),
        };
        let insert_id = response.strip_prefix('#').map(|it| it.parse().unwrap());
        let mut call = Call {
            from: host(from),
            to: host(if from == "db" { "worker" } else { "db" }),
            flow: if from == "db" { Flow::Delivery } else { Flow::RoundTrip },
            text: text.into(),
            response: Some(Response {
                insert_id,
                ..Response::new(response.into(), Outcome::Success)
            }),
            parent: request.filter(|_| from == "app"),
            class,
            resource,
            ..template.clone()
        };
        let commit = (verb == "COMMIT").then_some("COMMIT");
        call.kind.signature = Signature { commit, ..Signature::verb(verb) };
        let id = record.calls.push_and_get_key(call);
        request = (from == "client").then_some(id).or(request);
    }
    let first = [record.calls.position(|it| it.from == host("client")).unwrap()];
    let found = JobTrail::new(&system, &record, &first).job_calls;
    let expected = Vec::from_iter(lines.iter().filter(|it| it.starts_with('+')));
    assert_eq!(Vec::from_iter(found.iter().map(|it| &lines[it.0])), expected);
}

#[test]
fn a_serial_id_is_not_confused_with_other_numbers() {
    for response in ["4", "4, 'new'", "#4"] {
        check(&format!(
            "client - POST /jobs
             app jobs INSERT INTO jobs (name) VALUES ('a') ⇒ {response}
             worker jobs SELECT count(*) FROM jobs ⇒ 4
             worker jobs SELECT id FROM jobs LIMIT 4 ⇒ 4 rows: 3 …
             worker users UPDATE users SET seen = true WHERE id = 4
             worker - COMMIT
             +worker jobs UPDATE jobs SET state = 'taken' RETURNING * ⇒ 4, 'a'
             +worker sent INSERT INTO sent VALUES (4)
             +worker - COMMIT
             worker jobs SELECT id FROM jobs WHERE id > 4 ⇒ 0 rows
             worker jobs UPDATE jobs SET attempts = 4 WHERE id = 14
             worker sent INSERT INTO sent VALUES (14, 4)
             worker - COMMIT
             +worker steps SELECT * FROM steps WHERE job_id = 4
             +worker jobs UPDATE `jobs` SET done = 1 WHERE `jobs`.`id` IN (3, 4)"
        ));
    }
}

#[test]
fn a_generated_uuid_is_followed_even_if_the_client_polls_it() {
    check(
        "client - POST /jobs sku-1001
         app jobs INSERT INTO jobs VALUES ('sku-1001') ⇒ '9f1c22aa-07b1', '2023-11-14', 'shard-1'
         client - GET /jobs/9f1c22aa-07b1
         client - POST /jobs sku-1001
         app jobs INSERT INTO jobs VALUES ('sku-1001') ⇒ '5e0d13bb-99c2', '2023-11-15', 'shard-1'
         worker sent INSERT INTO sent VALUES ('5e0d13bb-99c2', 'sku-1001', '2023-11-14', 'shard-1')
         +worker sent INSERT INTO sent VALUES ('9f1c22aa-07b1', 'sku-1001')",
    );
}

#[test]
fn a_serial_id_is_followed_through_a_queue() {
    check(
        "+worker todo BRPOP todo 5 ⇒ [todo, 5]
         client - POST /jobs
         app jobs:next INCR jobs:next ⇒ 5
         app todo LPUSH todo 5 ⇒ 6
         +worker done SADD done 5
         worker todo BRPOP todo 5 ⇒ [todo, 6]
         worker job:6 HSET job:6 tries 5
         worker todo LLEN todo ⇒ 5
         +worker job:5 DEL job:5",
    );
    check(
        "client - POST /orders
         app orders INSERT INTO orders DEFAULT VALUES RETURNING id ⇒ 2
         app mail PUBLISH mail (transient) {id: 2, copies: 1}
         db mail DELIVER mail {id: 1, copies: 2}
         worker sent INSERT INTO sent VALUES (1, 2)
         +db mail DELIVER mail (redelivered) {id: 2, copies: 1}
         +worker sent INSERT INTO sent VALUES (2, 1)",
    );
}
