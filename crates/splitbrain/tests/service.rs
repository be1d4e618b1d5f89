//! The workload `service`: histories that its judge accepts and refuses, and its given node.

use splitbrain::load::{Both, Deployment, Limit, Load, Measure, Measures, Part};
use splitbrain::workload::service::{Backend, Message, Request, Response, Service};
use splitbrain::{Config, Context, ErrorCode, History, Judge, Node, NodeId, RequestId, Time, ms};
use splitbrain_core::{Choices, Effect, Key, Operation, Outcome, ProcessId, Stamp, Validity};
use splitbrain_sim::{Detail, Run, Variety, draw_deployed};

const fn read(id: u32) -> Request {
    Request::Read { id, key: 0 }
}

const fn write(id: u32) -> Request {
    Request::Write { id, key: 0 }
}

/// The answer of a backend to the last of these requests.
fn after(requests: &[Request]) -> Outcome<Response> {
    let mut cx = Context::boot(NodeId(1), 2, (), Choices::Random(Key::new(0), 0));
    let mut backend = Backend::start(&mut cx);
    for request in requests {
        backend.on_request(&mut cx, RequestId { client: 0, sequence: 0 }, *request);
        backend.on_timer(&mut cx, 0);
    }
    match cx.effects().pop() {
        Some(Effect::Reply { answer: Ok(response), .. }) => Outcome::Ok(response),
        other => panic!("{other:?} is no answer"),
    }
}

fn failed(code: ErrorCode) -> Outcome<Response> {
    Outcome::Failed { code, text: String::new() }
}

#[track_caller]
fn check(operations: &[(Request, Outcome<Response>)], findings: &[&str]) -> Validity {
    let stamp = |order| Stamp { order, at: Time::ZERO + ms(order.into()) };
    let operation = |(at, (request, outcome)): (u32, &(Request, Outcome<Response>))| Operation {
        process: ProcessId(at),
        node: NodeId(0),
        request: *request,
        invoked: stamp(2 * at),
        completed: Some(stamp(2 * at + 1)),
        outcome: outcome.clone(),
        last: false,
    };
    let operations = (0..).zip(operations).map(operation).collect();
    let verdict = Service::judge(&History { operations });
    assert_eq!(verdict.findings.iter().map(|it| &*it.id).collect::<Vec<_>>(), findings);
    verdict.validity()
}

#[test]
fn an_answer_is_right_only_for_its_own_request() {
    const FORGED: &[&str] = &["SERVICE-FORGED"];
    assert_eq!(check(&[(read(1), after(&[read(1)]))], &[]), Validity::Valid);
    assert_eq!(check(&[(read(1), Outcome::Unknown)], &[]), Validity::Unknown);
    check(&[(read(1), after(&[read(1)])), (read(2), after(&[read(1)]))], FORGED);
    check(&[(read(1), after(&[Request::Read { id: 1, key: 1 }]))], FORGED);
    let Outcome::Ok(Response::ReadOk(receipt)) = after(&[read(1)]) else { panic!() };
    check(&[(write(1), Outcome::Ok(Response::WriteOk(receipt)))], FORGED);
    for code in 20..=22 {
        check(&[(read(1), failed(ErrorCode(code)))], FORGED);
    }
}

#[test]
fn a_write_that_was_always_refused_is_never_executed() {
    let refused = (write(1), failed(ErrorCode::TEMPORARILY_UNAVAILABLE));
    let witness = (read(2), after(&[write(1), read(2)]));
    check(&[refused.clone(), (read(2), after(&[read(2)]))], &[]);
    check(&[refused.clone(), witness.clone()], &["SERVICE-REFUSED-WRITE"]);
    check(&[(write(1), Outcome::Unknown), witness.clone()], &[]);
    check(&[refused, (write(1), after(&[write(1)])), witness], &[]);
}

/// Sends each request to all backends.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Eager;

impl Node for Eager {
    type Api = Service;
    type Message = Message;
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        cx.always(cx.parameter("backend.cores", 0) == 0, "the backend's parameters are its own");
        Self
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        cx.broadcast(Message::Ask { id, request });
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, _: Message) {}
}

/// Ten seconds with 300 users per second, for backends that can each serve 200.
fn run(backends: u16, parameters: &[(&str, u64)]) -> (Run, Measures) {
    let mut deployment = Deployment::default()
        .part(Part::new("gateway", 1))
        .part(Part::new("backend", backends))
        .under(Load::default().phase("busy", ms(10_000), 300));
    for (name, value) in [("backend.cores", 4), ("backend.constant", 1)].iter().chain(parameters) {
        deployment = deployment.parameter(name, *value);
    }
    let subject = splitbrain::subject::<Both<Backend, Eager>>("eager");
    let recipe = draw_deployed(&subject, &deployment, Variety::None, &Config::standard().calm(), 0);
    let ran = splitbrain_sim::run(&subject, &recipe.expect("it is valid"), Detail::Verdict);
    let mut run = ran.expect("it can run");
    let measures = run.measures.take().expect("it has a deployment");
    (run, measures)
}

fn value(measures: &Measures, measure: Measure) -> u64 {
    measures.value(&Limit::new("", measure)).map_or(0, |it| it.thousandths() / 1_000)
}

#[test]
fn two_backends_must_not_execute_one_write() {
    let broken = |backends| {
        let findings = run(backends, &[]).0.verdict.findings;
        findings.into_iter().find(|it| it.id == "ALWAYS-VIOLATED").map(|it| it.sentence)
    };
    assert_eq!(broken(1), None);
    assert!(broken(2).is_some_and(|sentence| sentence.contains("one backend per write")));
}

#[test]
fn a_backend_queues_what_its_cores_cannot_take_and_refuses_as_it_is_told() {
    let queue = || Measure::Gauge("queue".into());
    let refused = || Measure::Count("refused".into());
    let (_, patient) = run(1, &[]);
    assert!((850..1_150).contains(&value(&patient, queue())));
    assert_eq!(value(&patient, refused()), 0);
    let (_, bounded) = run(1, &[("backend.queue", 10)]);
    assert_eq!(value(&bounded, queue()), 10);
    assert!((850..1_150).contains(&value(&bounded, refused())));
    let second =
        [("backend.failing", 1), ("backend.fails-at-ms", 9_000), ("backend.fails-ms", 500)];
    assert!((110..190).contains(&value(&run(1, &second).1, refused())));
}
