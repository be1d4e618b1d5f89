//! Verdicts on scripted systems: broken ones that must not pass, and odd ones that must.

mod clusters;
mod deploys;
mod experiments;
mod injections;
mod long_runs;
mod sabotage;
mod time_limits;

use crate::testing::{execute_in, options, report};
use splitbrain_stack_model::config::parse;
use splitbrain_stack_model::recipe::fault::FaultKind;
use splitbrain_stack_model::time::{MS, SECOND};
use splitbrain_stack_run::backend::scripted::{Input, Io, Script};

use super::*;
use crate::report::Screen;

const FILE: &str = "
    machines.db = 'x'
    machines.app = 'x {db}'
    clients.client = 'x {app}'
    test.recovery = '6s'
";
const ONCE: &str = "checks.once = { at-least-once = 'charge', run = 'x' }";

/// A client that sends charges to `app`, which responds at once and then forwards them to `db`.
#[derive(Clone, Copy)]
struct Shop {
    /// The status of the response, or `None` to hang.
    status: fn(&State) -> Option<u16>,
    forwards: fn(&State) -> bool,
    path: fn(&State, u64) -> String,
    /// What the client prints before it exits with 1, or an empty string to exit with 0.
    exit: fn(&State) -> Option<&'static str>,
    /// Whether the check sees the charges yet.
    is_visible: fn(&State) -> bool,
}

#[derive(Default)]
struct State {
    now: u64,
    requests: u64,
    /// When a call from `app` to `db` first failed.
    broke_at: Option<u64>,
}

const CORRECT: Shop = Shop {
    status: |_| Some(200),
    forwards: |_| true,
    path: |_, _| "/charge".into(),
    exit: |_| None,
    is_visible: |_| true,
};

impl Shop {
    fn script(self) -> Script {
        let (mut state, mut seed) = (State::default(), 0);
        Box::new(move |io, name, input| {
            state.now = io.now;
            if name == "client" && matches!(input, Input::Start) {
                seed = io.seed;
            }
            self.handle(&mut state, seed, io, name, input);
        })
    }

    fn handle(self, state: &mut State, seed: u64, io: &mut Io<'_>, name: &str, input: Input) {
        match (name, input) {
            ("client", Input::Start | Input::Timer) => {
                if let Some(text) = (self.exit)(state) {
                    io.print(text);
                    return io.exit(u8::from(!text.is_empty()));
                }
                state.requests += 1;
                io.request("app", &format!("POST {}", (self.path)(state, seed)));
            }
            ("client", Input::Response(status)) => {
                let outcome = match status {
                    Some(200) => "ok",
                    Some(400..500) => "fail",
                    _ => "info",
                };
                report(io, outcome, state.requests);
                io.set_timer(MS / 10);
            }
            ("poller", Input::Start) => io.request("app", "GET /events"),
            ("app", Input::Request(connection, request)) if request.starts_with("POST") => {
                let Some(status) = (self.status)(state) else { return };
                io.print(if status == 500 { "PoolError: no connection" } else { "" });
                io.respond(connection, status);
                if (self.forwards)(state) {
                    io.request("db", "POST /rows");
                }
            }
            ("app", Input::Response(None)) => _ = state.broke_at.get_or_insert(io.now),
            ("db", Input::Request(connection, _)) => io.respond(connection, 200),
            ("check-once", Input::Start) => {
                (1..=state.requests)
                    .filter(|_| (self.is_visible)(state))
                    .for_each(|it| io.print(&it.to_string()));
                io.exit(0);
            }
            ("check-rows", Input::Start) => io.request("db", "GET /rows"),
            ("check-rows", Input::Response(_)) => io.exit(0),
            _ => {}
        }
    }

    /// Tests it with connection resets. `extra` is added to the file.
    #[track_caller]
    fn check(self, extra: &str, status: u8, expected: &[&str]) -> String {
        let system = parse(&format!("{FILE}{extra}")).unwrap();
        let pipeline = Pipeline {
            system: &system,
            options: &Options {
                kinds: Some(vec![FaultKind::Reset]),
                short_runs: true,
                ..options(0..5)
            },
            execute: &|recipe, mode, _| execute_in(mode, &system, self.script(), recipe),
            clock: &|| Clock::Running,
            progress: &|_| {},
        };
        let verdict = pipeline.test(Vec::new(), &SetupResult::default()).ok().unwrap();
        let text = Screen { columns: 200, ..Screen::plain(&verdict) }.text();
        assert_eq!(verdict.validity().exit_status(), status, "{text}");
        assert!(expected.iter().all(|it| text.contains(it)) && !verdict.differs, "{text}");
        text
    }
}

impl State {
    fn is_broken_for(&self, seconds: u64) -> bool {
        self.broke_at.is_some_and(|it| self.now < it + seconds * SECOND)
    }

    fn once_broken(&self, status: u16) -> u16 {
        self.broke_at.map_or(200, |_| status)
    }
}

#[test]
fn a_correct_system_passes_without_reservations() {
    let text = CORRECT.check(ONCE, 0, &["8 reset"]);
    assert!(!text.contains("warning") && !text.contains("recovery of"), "{text}");
}

#[test]
fn a_system_that_fails_without_faults_is_not_tested_further() {
    let check = |status, expected: &[&str]| Shop { status, ..CORRECT }.check("", 2, expected);
    check(|it| (it.requests <= 10).then_some(200), &["POST /charge hangs: after 10 responses"]);
    check(
        |it| Some(if it.requests % 4 == 1 { 200 } else { 500 }),
        &["got 500", "app logged: PoolError"],
    );
    check(|it| Some(if it.requests < 30 { 200 } else { 500 }), &["failed the last"]);
    check(|_| Some(400), &["0 of", "got 400"]);
    check(|it| Some(if it.requests < 10 { 200 } else { 403 }), &["was denied in the last"]);
    check(|_| Some(202), &["the charge operation failed"]);
    Shop { exit: |_| Some(""), ..CORRECT }.check(
        "",
        2,
        &["client never reached a server", "{app}"],
    );
    Shop { forwards: |_| false, ..CORRECT }.check(
        "checks.rows = 'x {db}'",
        2,
        &["no program used db"],
    );
}

#[test]
fn warming_up_and_long_polls_are_fine() {
    Shop { status: |it| Some(if it.requests < 25 { 500 } else { 200 }), ..CORRECT }.check(
        "",
        0,
        &["failed 24 of"],
    );
    CORRECT.check("clients.poller = 'x {app}'", 0, &["recovery of GET /events", "long poll"]);
}

#[test]
fn everything_must_work_again_after_the_faults() {
    let check = |status, expected: &[&str]| Shop { status, ..CORRECT }.check("", 1, expected);
    check(|it| Some(it.once_broken(500)), &["app still does not serve POST /charge", "PoolError"]);
    check(|it| it.broke_at.is_none().then_some(200), &["got no response"]);
    check(
        |it| Some(it.once_broken(202)),
        &["the charge operation still fails, according to the client"],
    );
    check(|it| Some(it.once_broken(409)), &["POST /charge is still rejected"]);
    check(
        |it| Some(if it.requests % 4 == 0 { it.once_broken(500) } else { 200 }),
        &["intermittently"],
    );
    Shop { forwards: |it| it.broke_at.is_none(), ..CORRECT }.check(
        "",
        1,
        &["app has sent no POST /rows since"],
    );
}

#[test]
fn slow_or_unobserved_recovery_passes_and_is_reported() {
    Shop { status: |it| Some(if it.is_broken_for(5) { 500 } else { 200 }), ..CORRECT }.check(
        "",
        0,
        &["longest: 4.9"],
    );
    Shop { forwards: |it| !it.is_broken_for(15), ..CORRECT }.check("", 0, &[]);
    let shop = Shop { status: |it| Some(it.once_broken(500)), ..CORRECT };
    Shop { exit: |it| (it.requests == 20).then_some(""), ..shop }.check(
        "",
        0,
        &["recovery of POST /charge", "had exited"],
    );
    Shop { exit: |it| (it.requests == 70).then_some(""), ..shop }.check(
        "",
        0,
        &["still failed after the faults"],
    );
}

#[test]
fn a_fault_is_not_blamed_for_what_happens_anyway() {
    let system = parse(FILE).unwrap();
    let run = |status| {
        let mut recipe =
            crate::testing::recipe(vec![Fault::injected(FaultKind::Delay, "db", 4_000, 100)]);
        let expected = splitbrain_stack_model::recipe::fault::Expected {
            always_succeeded: true,
            is_steady: true,
            ..Default::default()
        };
        recipe.expected.insert("client → app: POST /charge".into(), expected);
        let shop = Shop { status, ..CORRECT };
        let execute = &|it: &Recipe, _| execute_in(Mode::default(), &system, shop.script(), it);
        Lab { system: &system, is_real: false, execute }.run(&recipe).ok().unwrap()
    };
    let sold_out = run(|it| Some(if it.requests < 60 { 200 } else { 409 }));
    assert!(sold_out.failure.is_none() && sold_out.recipe.short_lived.len() == 1);
    let leak = run(|it| Some(if it.requests < 60 { 200 } else { 500 }));
    assert!(
        leak.fired.is_empty()
            && leak.failure.unwrap().finding.sentence.contains("without any fault")
    );
}

#[test]
fn late_stuck_and_lost_work_are_told_apart() {
    let late = Shop { is_visible: |it| !it.is_broken_for(90), ..CORRECT };
    late.check(ONCE, 0, &["late", "but passed after"]);
    late.check(&ONCE.replace(" }", ", within = '20s' }"), 1, &["ONCE-LOST"]);
    let lost = Shop { is_visible: |it| it.broke_at.is_none(), ..CORRECT };
    lost.check(ONCE, 1, &[" lost before shrinking)", "still missing after 6 min"]);
    Shop { forwards: |it| it.broke_at.is_none(), ..lost }.check(
        ONCE,
        1,
        &["ONCE-LOST", "app has sent no POST /rows since"],
    );
}

#[test]
fn faults_reach_calls_whose_ids_look_like_words() {
    fn letters(number: u64) -> String {
        format!(
            "/carts/{}",
            String::from_iter(number.to_string().bytes().map(|it| char::from(it + 49)))
        )
    }
    Shop { path: |it, seed| letters(seed ^ it.requests), ..CORRECT }.check("", 0, &["8 reset"]);
    Shop { path: |_, seed| letters(seed), ..CORRECT }.check("", 0, &["6 reset"]);
}

#[test]
fn refused_connections_are_paced() {
    let system = parse(FILE).unwrap();
    let recipe = crate::testing::recipe(vec![Fault::injected(FaultKind::Crash, "app", 100, 1_000)]);
    let result = execute_in(Mode::default(), &system, CORRECT.script(), &recipe);
    let refused = result.ok().unwrap().record.calls.iter().filter(|it| !it.is_served()).count();
    assert!((1..35).contains(&refused), "{refused}");
}
