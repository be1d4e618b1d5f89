//! Bugs that need a long run, and tests that continue after a finding.

use splitbrain_stack_model::ids::ConnectionId;

use super::*;
use crate::report::Size;

/// A service that handles one request at a time: it books a seat and then sends a receipt. If the
/// booking fails, it issues a refund.
#[derive(Clone, Copy, Default)]
struct Bugs {
    /// It stops working after this many failed calls, until it is restarted.
    pool: Option<u32>,
    /// It stops working after its calls have failed for a minute.
    gives_up: bool,
    /// The tables in which a retry creates a second row.
    duplicates: &'static [&'static str],
    /// It rejects all requests after this many, and the client then exits.
    stock: Option<u64>,
}

#[derive(Default)]
struct Service {
    request: Option<ConnectionId>,
    table: &'static str,
    failures: u32,
    failing_since: Option<u64>,
    is_dead: bool,
}

impl Bugs {
    fn script(self) -> Script {
        let (mut service, mut rows, mut id) = (Service::default(), Vec::new(), 1_000);
        Box::new(move |io, name, input| match (name, input) {
            ("client", Input::Start | Input::Timer) => io.request("app", "POST /book"),
            ("client", Input::Response(Some(409))) => io.exit(1),
            ("client", Input::Response(_)) => io.set_timer(MS),
            ("app", Input::Start) => service = Service::default(),
            ("app", Input::Request(connection, _))
                if self.stock.is_some_and(|it| id >= 1_000 + it) =>
            {
                io.respond(connection, 409);
            }
            ("app", Input::Request(connection, _))
                if service.is_dead || service.request.is_some() =>
            {
                io.respond(connection, 503);
            }
            ("app", Input::Request(connection, _)) => {
                (service.request, service.table, id) = (Some(connection), "seats", id + 1);
                io.set_timer(MS);
            }
            ("app", Input::Timer) => io.request("db", &format!("POST /{}/{id}", service.table)),
            ("app", Input::Response(status)) => {
                self.on_response(&mut service, io, status == Some(200));
            }
            ("db", Input::Request(connection, row)) => {
                rows.extend(self.duplicates.iter().any(|it| row.contains(it)).then_some(row));
                io.respond(connection, 200);
            }
            ("check-unique", Input::Start) => {
                let duplicate = rows.windows(2).find(|it| it[0] == it[1]);
                io.print(duplicate.map_or("", |it| &it[0]));
                io.exit(u8::from(duplicate.is_some()));
            }
            _ => {}
        })
    }

    fn on_response(self, service: &mut Service, io: &mut Io<'_>, is_ok: bool) {
        service.failures += u32::from(!is_ok);
        service.failing_since = service.failing_since.or(Some(io.now)).filter(|_| !is_ok);
        service.is_dead |= self.pool == Some(service.failures)
            || self.gives_up && service.failing_since.is_some_and(|it| io.now > it + 60 * SECOND);
        service.table = match (service.table, is_ok) {
            ("seats", true) => "receipts",
            ("seats", false) => "refunds",
            (table, false) => table,
            (_, true) => {
                return service.request.take().into_iter().for_each(|it| io.respond(it, 200));
            }
        };
        io.set_timer(if is_ok { MS } else { 100 * MS });
    }

    #[track_caller]
    fn check(self, extra: &str, options: &Options, status: u8, expected: &[&str]) -> String {
        // The trials cannot read a scripted database.
        let keys = "checks.unique = 'x'\nraces.ignore = ['POST /book']";
        let system = parse(&format!("{FILE}{keys}\n{extra}")).unwrap();
        let pipeline = Pipeline {
            system: &system,
            options,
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

fn only(kind: FaultKind) -> Options {
    Options { kinds: Some(vec![kind]), ..options(0..12) }
}

#[test]
fn a_correct_service_passes_with_any_number_of_threads() {
    let expected = ["truncated-response", "app kept a silent connection to db open"];
    let [one, four] = [1, 4].map(|threads| {
        Bugs::default().check("", &Options { threads, ..options(0..12) }, 0, &expected)
    });
    assert_eq!(one, four);
    assert!(!one.contains("http-") && !one.contains("clock-jump"), "{one}");
}

#[test]
fn a_leak_is_found_and_shrunk_to_the_size_of_the_pool() {
    let bugs = Bugs { pool: Some(15), ..Bugs::default() };
    bugs.check("", &options(4..5), 1, &["LIVE-NO-PROGRESS", "(15 of 15) the response is lost"]);
    bugs.check("test.pool-size = 2", &options(4..5), 0, &[]);
}

#[test]
fn a_leak_is_found_with_resets_alone() {
    let options = Options { kinds: Some(vec![FaultKind::Reset]), ..options(4..5) };
    let bugs = Bugs { pool: Some(15), ..Bugs::default() };
    bugs.check("", &options, 1, &["(15 of 15) the request is lost"]);
}

#[test]
fn outages_last_minutes_unless_the_file_limits_them() {
    let bugs = Bugs { gives_up: true, ..Bugs::default() };
    bugs.check("", &options(0..12), 1, &["db is killed and stays down for 2 min", " to 1 and "]);
    bugs.check("test.longest-fault = '20s'", &options(0..12), 0, &[]);
    bugs.check("", &only(FaultKind::Reset), 0, &[]);
}

#[test]
fn a_call_that_only_follows_a_fault_gets_faults_too() {
    let bugs = Bugs { duplicates: &["refunds"], ..Bugs::default() };
    bugs.check("", &only(FaultKind::LostResponse), 1, &["POST /refunds", " to 2 and "]);
    bugs.check(
        "",
        &Options { short_runs: true, ..only(FaultKind::LostResponse) },
        0,
        &["long outages and leaks"],
    );
}

#[test]
fn requested_faults_reach_the_service() {
    let bugs = Bugs { pool: Some(1), ..Bugs::default() };
    bugs.check("", &only(FaultKind::Http429), 1, &["rejected with 429"]);
    bugs.check("", &only(FaultKind::Http503), 1, &["rejected with 503"]);
    bugs.check("", &only(FaultKind::TruncatedResponse), 1, &["cut off after 18 of 37 bytes"]);
    Bugs::default().check("", &only(FaultKind::Blackhole), 1, &["the connection goes silent"]);
    Bugs::default().check("test.extra-faults = ['http-503']", &options(5..6), 0, &[" http-503"]);
}

#[test]
fn a_client_that_runs_out_of_stock_only_ends_its_run() {
    Bugs { stock: Some(150), ..Bugs::default() }.check("", &options(7..8), 0, &["gave up"]);
}

#[test]
fn findings_are_grouped_by_cause_and_can_be_accepted() {
    let (bugs, options) = (
        Bugs { duplicates: &["receipts", "refunds"], ..Bugs::default() },
        only(FaultKind::LostResponse),
    );
    let expected =
        ["2 findings", "at \"app → db: POST /receipts/*\"", "at \"app → db: POST /refunds/*\""];
    bugs.check("", &Options { keep_going: true, ..only(FaultKind::LostResponse) }, 1, &expected);
    let accept = |rest| {
        format!("accepted.known = {{ finding = 'check-failed', reason = 'harmless'{rest} }}")
    };
    let receipts = accept(", at = 'app -> db: POST /receipts/*'");
    bugs.check(
        &receipts,
        &options,
        1,
        &["unique: POST /refunds", "known (CHECK-FAILED): harmless"],
    );
    Bugs { duplicates: &["receipts"], ..bugs }.check(
        &receipts,
        &options,
        0,
        &["further faults like"],
    );
    bugs.check(&accept(""), &options, 0, &["other causes of CHECK-FAILED in unique"]);
    Bugs::default().check(&receipts, &options, 0, &["known did not occur"]);
    assert!(
        parse(&format!("{FILE}accepted.x.finding = 'A'")).unwrap_err().contains("x needs a reason")
    );
    assert!(
        parse(&format!("{FILE}{}", accept(", check = 'x'"))).unwrap_err().contains("unknown check")
    );
}

#[test]
fn clients_slow_down_in_a_long_fault() {
    let system = parse(FILE).unwrap();
    let [slow, full] = [false, true].map(|full_load| {
        let fault =
            Fault { episode: 1, full_load, ..Fault::injected(FaultKind::Crash, "db", 0, 120_000) };
        let result = execute_in(
            Mode::default(),
            &system,
            CORRECT.script(),
            &crate::testing::recipe(vec![fault]),
        );
        Size::of(&system, &result.ok().unwrap()).requests
    });
    assert!((30..80).contains(&slow) && full > 2_000, "{slow} {full}");
}
