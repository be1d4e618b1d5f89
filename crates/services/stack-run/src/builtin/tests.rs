//! Tests of request lists, stubs and their configuration, without any processes.

use splitbrain_core::End;
use splitbrain_stack_model::config::{Builtin, config_error, parse};
use splitbrain_stack_model::ids::ConnectionId;

use super::Certificates;
use super::stub::StubServer;
use super::tls::Session;
use crate::backend::scripted::Input;
use crate::backend::{Event, Packet};
use crate::record::Record;
use crate::testing::{execute, recipe};

const PAYMENTS: &str = include_str!("../../../../../demos/payments/system.toml");

/// Runs a request list against a server that returns these statuses, and 200 after them.
/// A status of 0 means that the server does not respond.
fn run(requests: &str, statuses: &'static [u16]) -> Record {
    run_client(&format!("requests = [{requests}]"), statuses)
}

fn run_client(keys: &str, statuses: &'static [u16]) -> Record {
    let text = format!("machines.app = 'x'\nclients.c = {{ timeout = '200ms', {keys} }}");
    let system = parse(&text).unwrap();
    let mut statuses = statuses.iter();
    let result = execute(
        &system,
        Box::new(move |io, _, input| {
            if let Input::Request(connection, _) = input
                && let status @ 1.. = statuses.next().copied().unwrap_or(200)
            {
                io.respond(connection, status);
            }
        }),
        &recipe(Vec::new()),
    );
    result.ok().unwrap().record
}

#[test]
fn an_operation_fails_only_if_no_attempt_can_have_taken_effect() {
    for (statuses, end) in [
        (&[201][..], End::Ok),
        (&[0, 503, 302], End::Ok),
        (&[399], End::Ok),
        (&[400], End::Failed),
        (&[408, 408, 408], End::Unknown),
        (&[409], End::Failed),
        (&[499], End::Failed),
        (&[429, 429, 429], End::Failed),
        (&[0, 409], End::Unknown),
        (&[500, 500, 500], End::Unknown),
    ] {
        let record = run("{ name = 'pay', post = '{app}/{unique}' }", statuses);
        let first = &record.operations.raw[0];
        assert_eq!((first.end(), first.calls.len()), (end, statuses.len()), "{statuses:?}");
        assert!(first.calls.iter().all(|it| record.calls[*it].text == "POST /c-1"));
        assert_eq!(record.operations.raw[1].text(), "pay c-2");
    }
}

#[test]
fn a_login_is_repeated_until_it_works_and_again_after_a_401() {
    let requests = "{ get = '{app}/in', once = true, capture.t = 'header.Content-Length' }, { get = '{app}/{t}' }";
    let record = run(requests, &[400, 200, 200, 401]);
    let sent = Vec::from_iter(record.calls.iter().take(7).map(|it| &it.text[5..]));
    assert_eq!(sent, ["in", "in", "0", "0", "in", "0", "0"]);
}

#[test]
fn only_a_new_session_captures_from_an_expected_error() {
    let requests = "{ get = '{app}/me', expect = 401, capture.t = 'header.Content-Length' }, { get = '{app}/{t}' }";
    for is_new in [true, false] {
        let keys = format!("new-session = {is_new}, requests = [{requests}]");
        let record = run_client(&keys, &[401; 1_000]);
        assert_eq!(record.calls.iter().any(|it| it.text == "GET /0"), is_new);
    }
    let lacking = "{ post = '{app}/a', expect = 409, capture.t = 'id' }";
    assert!(run(lacking, &[409; 1_000]).calls.len() > 1);
}

#[test]
fn routing_parameters_name_a_request() {
    let keys = "requests = [{ post = '{app}/?action=save&id={number}' }, { post = '{app}/', form.op = 'add' }]";
    let calls = run_client(keys, &[]).calls.raw;
    let names = [0, 1].map(|it| calls[it].kind.signature.to_string());
    assert_eq!(names, ["POST /?action=save", "POST /?op=add"]);
}

#[test]
fn a_stub_applies_each_idempotency_key_once() {
    let system = parse(PAYMENTS).unwrap();
    let (host, stub) = system.stubs().next().unwrap();
    let mut server = StubServer::new(&system, host, stub, 0);
    server.on_packet(ConnectionId(0), &Packet::Syn { client_port: 0 });
    for (path, order, key, expected) in [
        ("payment_intents", "a", "1", "pi_20000001"),
        ("payment_intents", "a", "1", "pi_20000001"),
        ("payment_intents", "b", "1", "HTTP/1.1 400"),
        ("payment_intents", "a", "2", "pi_20000002"),
        ("refunds", "c", "3", "HTTP/1.1 404"),
    ] {
        let request = format!(
            "POST /v1/{path}?metadata[order]={order} HTTP/1.1\r\nIdempotency-Key: {key}\r\n\r\n"
        );
        server.on_packet(ConnectionId(0), &Packet::Data(request.into()));
        let Some(Event::Packet { kind: Packet::Data(bytes), .. }) = server.events.pop_back() else {
            panic!("the stub did not respond");
        };
        assert!(String::from_utf8(bytes).unwrap().contains(expected), "{expected}");
    }
    let Some(Builtin::Received(query)) = &system.programs.last().unwrap().builtin else {
        panic!("the last program is the check");
    };
    assert_eq!(server.query(&stub.responses[0].route, &query.field).unwrap(), "a\na\n");
}

#[test]
fn the_same_client_hello_always_gets_the_same_bytes() {
    let certificates = || Certificates::new(&parse(PAYMENTS).unwrap()).unwrap().unwrap();
    let provider = certificates().server.crypto_provider().clone();
    let config = rustls::ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(rustls::RootCertStore::empty())
        .with_no_client_auth();
    let (name, mut hello) = ("api.example.test".try_into().unwrap(), Vec::new());
    rustls::ClientConnection::new(config.into(), name).unwrap().write_tls(&mut hello).unwrap();
    let [first, second] = [certificates(), certificates()].map(|certificates| {
        let mut session = Session::detect(&certificates, &hello).unwrap();
        session.decrypt(&hello).unwrap();
        (session.take_output(), certificates.root)
    });
    assert!(first == second && first.0.len() > 500);
}

#[test]
fn the_examples_in_the_manual_are_valid() {
    let examples = |page: &'static str| {
        Vec::from_iter(page.split("```").filter_map(|it| it.strip_prefix("toml")))
    };
    let clients = examples(include_str!("../../../../../docs/reference/clients.md"));
    let stub = *clients.iter().find(|example| example.contains("[stubs.")).unwrap();
    let machines = "machines = { db = 'postgres', app = 'x' }\n";
    for parts in
        [&[clients[0]][..], &[machines, clients[1], clients[2]], &[machines, clients[1], stub]]
    {
        assert_eq!(config_error(&parts.concat()), None);
    }
}

#[test]
fn mistakes_in_requests_and_stubs_are_explained() {
    for (old, new, expected) in [
        ("{app}/orders", "http://localhost/orders", "must start with one of your machines"),
        ("post =", "psot =", "did you mean post?"),
        ("post =", "get = '{app}', post =", "exactly one method"),
        ("post =", "body = 'x', post =", "only one of json, form and body"),
        ("post =", "retries = -1, post =", "from 0 to 100"),
        ("post =", "capture.id = 'id', post =", "already a placeholder"),
        ("{unique}", "{uniqe}", "did you mean unique?"),
        ("{unique}", "{id}", "has no ID"),
        ("{unique}", "{unique}{uuid}", "contains both"),
        ("name = \"order\",", "", "no request is named \"order\""),
        ("amount = 1000", "amount = nan", "out of range"),
        ("\"api.", "\"https://api.", "without a scheme"),
        ("idempotency-key = true", "survives = ['crash']", "only gets network faults"),
        ("\n\"POST /", "\n\"/", "a method and a path"),
        ("{number}", "{amount}", "request.FIELD"),
        ("intents\", field", "intent\", field", "did you mean POST /v1/payment_intents?"),
        (", field = \"metadata.order\"", "", "name the request field"),
    ] {
        let error = config_error(&PAYMENTS.replace(old, new)).unwrap_or_default();
        assert!(error.contains(expected), "{new}: {error}");
    }
}
