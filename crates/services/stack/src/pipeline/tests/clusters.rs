//! The search on a scripted cluster, whose first member leads until the second stops hearing it.

use std::collections::BTreeSet;
use std::sync::Mutex;

use splitbrain_stack_model::recipe::fault::FaultTarget;
use splitbrain_stack_run::record::cluster::Cluster;

use super::*;

const FILE: &str = "
    machines.node.run = 'x {port} {data}'
    machines.node.copies = 3
    clients.client = 'x {node}'
    checks.once = { at-least-once = 'charge', run = 'x', within = '1s' }
";

#[derive(Clone, Copy)]
struct Store {
    /// After this long without a heartbeat, the first member's writes no longer count.
    timeout: u64,
    /// Whether it then rejects them.
    steps_down: bool,
    first_election: u64,
    /// Sees each input first, and returns whether it has dealt with it.
    intercept: fn(&mut Io<'_>, &str, &Input) -> bool,
}

const SAFE: Store =
    Store { timeout: 4 * SECOND, steps_down: true, first_election: 0, intercept: |_, _, _| false };

impl Store {
    fn script(self) -> Script {
        let (mut stored, mut id, mut heard, mut is_waiting) = (Vec::new(), 100, 0, false);
        Box::new(move |io, name, input| match (name, input) {
            (_, input) if (self.intercept)(io, name, &input) => {}
            ("node", Input::Start | Input::Timer) if io.host.0 == 0 => {
                io.request("node-2", "GET /heartbeat");
                io.set_timer(SECOND / 2);
            }
            ("node", Input::Request(connection, request)) => {
                let is_replaced = io.now > heard + self.timeout;
                let id = request.strip_prefix("POST /charges/");
                let rejects = io.now < self.first_election || is_replaced && self.steps_down;
                heard = if id.is_none() { io.now } else { heard };
                stored.extend(id.filter(|_| !is_replaced && !rejects).map(String::from));
                io.respond(connection, if id.is_some() && rejects { 503 } else { 200 });
            }
            ("client", Input::Start | Input::Timer) if !is_waiting => {
                (id, is_waiting) = (id + 1, true);
                io.request("node-1", &format!("POST /charges/{id}"));
            }
            ("client", Input::Response(status)) => {
                report(io, if status == Some(200) { "ok" } else { "info" }, id);
                is_waiting = false;
                io.set_timer(200 * MS);
            }
            ("check-once", Input::Start) => {
                io.print(&stored.join("\n"));
                io.exit(0);
            }
            _ => {}
        })
    }

    /// Returns the report, and the faults of all runs that waited for the cluster.
    fn test(self, settings: &str, runs: u64) -> (String, Vec<Fault>) {
        let (system, faults) = (&parse(&format!("{FILE}{settings}")).unwrap(), Mutex::new(vec![]));
        let pipeline = Pipeline {
            system,
            options: &Options { races: crate::options::Races::Off, ..options(0..runs) },
            execute: &|recipe, mode, _| {
                let own = recipe.faults.iter().filter(|_| recipe.awaits_cluster);
                faults.lock().unwrap().extend(own.cloned());
                execute_in(mode, system, self.script(), recipe)
            },
            clock: &|| Clock::Running,
            progress: &|_| {},
        };
        let verdict = pipeline.test(Vec::new(), &SetupResult::default()).ok().unwrap();
        (Screen { columns: 400, ..Screen::plain(&verdict) }.text(), faults.into_inner().unwrap())
    }
}

#[test]
fn a_leader_that_keeps_serving_while_cut_off_loses_writes() {
    for (seconds, runs) in [(4, 2), (60, 6)] {
        let store = Store { timeout: seconds * SECOND, steps_down: false, ..SAFE };
        let (report, _) = store.test("", runs);
        assert!(report.contains("ONCE-LOST"), "{report}");
    }
}

#[test]
fn a_correct_cluster_passes_every_shape() {
    let (report, faults) = SAFE.test("", 7);
    let tested =
        "node: 13 splits, 3 quick restarts, 4 power cuts of several members, 3 long pauses";
    assert!(report.starts_with('✓') && report.contains(tested), "{report}");
    assert!(!report.contains("in the cluster"), "{report}");
    let shapes = BTreeSet::from_iter(faults.iter().filter_map(|it| match &it.target {
        FaultTarget::Between { from, to, both_ways } if !to.is_empty() => {
            assert!(from.iter().chain(to).all(|it| it.starts_with("node")));
            Some((from.len(), to.len(), *both_ways))
        }
        _ => None,
    }));
    assert_eq!(shapes, [(1, 2, true), (1, 1, true), (1, 2, false), (2, 1, false)].into());
}

#[test]
fn the_verdict_names_the_shapes_that_were_left_out() {
    let (report, _) = SAFE.test("", 2);
    assert!(report.contains("bridges") && report.contains("power cut of all"), "{report}");
}

#[test]
fn cluster_faults_obey_the_file() {
    let (report, faults) = SAFE.test("test.longest-fault = '1s'", 7);
    assert_eq!(faults.iter().map(|it| it.duration_ms).max(), Some(1_000));
    assert!(report.contains("splits that outlast a failover"), "{report}");
    let (_, faults) = SAFE.test("machines.node.survives = ['pause']", 7);
    assert_eq!(BTreeSet::from_iter(faults.iter().map(|it| it.kind)), [FaultKind::Pause].into());
    assert_eq!(SAFE.test("test.cluster = []", 3).1, []);
}

#[test]
fn the_clients_wait_for_a_slow_election() {
    let (report, _) = Store { first_election: 9 * SECOND, ..SAFE }.test("", 2);
    assert!(report.starts_with('✓') && report.contains("set `ready`"), "{report}");
    let (report, _) = Store { first_election: u64::MAX, ..SAFE }.test("", 2);
    assert!(report.starts_with('?') && report.contains("`ready`"), "{report}");
}

#[test]
fn a_later_start_does_not_hide_a_crash() {
    let intercept = |io: &mut Io<'_>, _: &str, input: &Input| {
        let crashes = io.host.0 == 0 && io.now < 9 * SECOND && matches!(input, Input::Request(..));
        crashes.then(|| io.exit(1)).is_some()
    };
    for settings in ["", "test.cluster = []"] {
        let (report, _) = Store { intercept, ..SAFE }.test(settings, 2);
        assert!(report.contains("PROTO-EXIT"), "{report}");
    }
}

#[test]
fn cluster_faults_stay_covered_when_calls_are_renamed() {
    let intercept = |io: &mut Io<'_>, _: &str, input: &Input| {
        if matches!(input, Input::Request(_, it) if it.ends_with("/101")) {
            let digits = format!("{:04}", io.seed % 10_000);
            let session = String::from_iter(digits.bytes().map(|it| char::from(it - b'0' + b'k')));
            io.request("node-2", &format!("GET /sessions/{session}"));
        }
        false
    };
    let (report, _) = Store { intercept, ..SAFE }.test("", 4);
    assert!(report.contains("node: 3 splits, 3 quick restarts, 4 power cuts"), "{report}");
}

#[test]
fn a_fault_can_be_moved_to_the_next_member() {
    let system = parse(&format!("{FILE}test.cluster = ['node']")).unwrap();
    let cluster = Cluster::find(&system, &splitbrain_stack_run::record::Record::default()).unwrap();
    let pause = |name| Fault::injected(FaultKind::Pause, name, 0, 0);
    assert_eq!(cluster.rotate(&system, &pause("node-3"), 1), pause("node-1"));
}
