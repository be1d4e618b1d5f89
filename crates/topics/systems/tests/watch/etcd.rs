//! Three members of real etcd lose their leader under load. The judge must accept their history,
//! and refuse those of clients that misuse them.
#![expect(clippy::disallowed_methods, reason = "real servers run in real time")]
#![expect(clippy::print_stderr, reason = "the test says what it has seen")]

use std::net::TcpListener;
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;
use std::thread;
use std::time::Instant;

use serde_json::json;
use splitbrain_core::workload::{Draw, Progress, Workload};
use splitbrain_core::{Key, Time, ms};
use tempfile::TempDir;

use super::{Call, gateway, request, result, verdict};
use splitbrain_systems::watch::{Request, Response, Watch};

struct Cluster {
    members: Mutex<Vec<Child>>,
    ports: Vec<u16>,
    _directory: TempDir,
    begun: Instant,
    calls: Mutex<Vec<Call>>,
    progress: Mutex<Progress>,
}

#[test]
fn real_etcd_is_accepted_and_its_misuse_is_not() {
    crate::programs::require("etcd");
    let etcd = &Cluster::start();
    etcd.leader();
    let survivor = thread::scope(|scope| {
        let story = scope.spawn(|| lease_across_an_election(etcd));
        thread::scope(|scope| {
            for client in 0..6 {
                let story = &story;
                scope.spawn(move || work(etcd, client, || story.is_finished()));
            }
        });
        story.join().unwrap()
    });
    let [late, blind] = misuses(etcd, survivor);
    let calls = etcd.calls.lock().unwrap().clone();
    let judged = verdict(&calls, &[]);
    assert_eq!(result(&judged), "valid", "{judged:?}");
    for kind in ["written", "listed", "events", "too_old", "compacted", "renewed", "no_lease"] {
        let count = calls.iter().filter(|call| json!(call.3)["type"] == kind).count();
        eprintln!("{count} of {} answers are {kind}", calls.len());
        assert!(count > 0);
    }
    let with = |call| result(&verdict(&[&calls[..], &[call]].concat(), &[]));
    assert_eq!(with(late), "WATCH-GAP");
    assert_eq!(with(blind), "WATCH-ORDER");
    // A client that takes the seconds of its lease for minutes.
    let mut trusting = calls;
    for call in &mut trusting {
        if let Request::Grant { ttl_ms, .. } = &mut call.2 {
            *ttl_ms *= 60;
        }
    }
    assert_eq!(result(&verdict(&trusting, &[])), "LEASE-EARLY");
}

/// Sends the workload's own writes, lists, watches and compactions to all members in turn.
fn work(etcd: &Cluster, client: u32, is_over: impl Fn() -> bool) {
    for (index, node) in (client..).step_by(6).zip((0..3).cycle()).take_while(|_| !is_over()) {
        let planned = Watch::generate(Draw::new(Key::new(1), index));
        let request = Watch::informed(planned, &etcd.progress.lock().unwrap());
        match &request {
            // The lease must end, so only its holder renews it.
            Request::Grant { .. } | Request::Renew { .. } => continue,
            // etcd ignores the lease 0, and that of a deletion.
            Request::Write { changes, lease: Some(lease) }
                if *lease == 0 || changes.iter().all(|change| change.1.is_none()) =>
            {
                continue;
            }
            _ => etcd.ask(node, request),
        };
        thread::sleep(ms(10));
    }
}

/// Renews a lease, kills the leader, and waits for the lease's end. Returns a member that is up.
fn lease_across_an_election(etcd: &Cluster) -> u16 {
    etcd.until(|| (etcd.calls.lock().unwrap().len() > 100).then_some(()));
    let mut lease = 0;
    etcd.until(|| {
        lease += 1;
        let leader = etcd.leader();
        etcd.ask(leader, Request::Grant { lease, ttl_ms: 2_000 })?;
        etcd.ask(leader, request(&format!("attach k20=1 {lease}")))?;
        etcd.ask(leader, Request::Renew { lease }).filter(|it| *it == Response::Renewed)
    });
    let leader = etcd.leader();
    etcd.members.lock().unwrap()[usize::from(leader)].kill().unwrap();
    let survivor = (leader + 1) % 3;
    etcd.until(|| match etcd.ask(survivor, Request::List)? {
        Response::Listed { rows, .. } if !rows.contains(&(20, 1)) => Some(()),
        _ => None,
    });
    etcd.until(|| etcd.ask(survivor, request(&format!("attach k20=2 {lease}"))));
    survivor
}

/// After a list, one client watches from now on, and another from the list's own revision.
fn misuses(etcd: &Cluster, node: u16) -> [Call; 2] {
    let ask = |words: &str| etcd.until(|| etcd.ask(node, request(words)));
    let compacted = ask("put k21=1").revision().unwrap();
    etcd.ask(node, Request::Compact { revision: compacted });
    ask("watch 0");
    ask("put k21=2");
    let after = ask("list").revision().unwrap();
    ask("put k21=3");
    [None, Some(after)].map(|first| {
        etcd.until(|| {
            let from = etcd.now();
            let stream = gateway::watch(etcd.ports[usize::from(node)], first)?;
            ask("put k21=4");
            let response = gateway::events(stream, 0)?;
            Some((node, [from, etcd.now()], Request::Watch { after }, Some(response)))
        })
    })
}

impl Cluster {
    fn start() -> Self {
        let free = [0; 6].map(|_| TcpListener::bind("127.0.0.1:0").unwrap());
        let ports = free.map(|it| it.local_addr().unwrap().port()).to_vec();
        let url = |at: usize| format!("http://127.0.0.1:{}", ports[at]);
        let directory = TempDir::new().unwrap();
        let all = [0, 1, 2].map(|at| format!("m{at}={}", url(at + 3))).join(",");
        let member = |at| {
            let (clients, peers) = (url(at), url(at + 3));
            Command::new("etcd")
                .args(["--name", &format!("m{at}"), "--initial-cluster", &all])
                .args(["--listen-client-urls", &clients, "--advertise-client-urls", &clients])
                .args(["--listen-peer-urls", &peers, "--initial-advertise-peer-urls", &peers])
                .args(["--heartbeat-interval=50", "--election-timeout=400"])
                .current_dir(&directory)
                .stdout(Stdio::null())
                .stderr(Stdio::null())
                .spawn()
                .unwrap()
        };
        let members = Mutex::new((0..3).map(member).collect());
        let (calls, progress) = Default::default();
        Self { members, ports, _directory: directory, begun: Instant::now(), calls, progress }
    }

    fn leader(&self) -> u16 {
        let leads = |(node, port): (u16, &u16)| {
            let status = gateway::post(*port, "maintenance/status", &json!({}))?.next()?;
            (*status.get("leader")? == status["header"]["member_id"]).then_some(node)
        };
        self.until(|| (0..3).zip(&self.ports).find_map(leads))
    }

    /// Sends a request, and adds it to the history.
    fn ask(&self, node: u16, request: Request) -> Option<Response> {
        let (from, port) = (self.now(), self.ports[usize::from(node)]);
        // Unknown outcomes make the judge lenient, so the dead member is not asked.
        let is_up = self.members.lock().unwrap()[usize::from(node)].try_wait().unwrap().is_none();
        let response = is_up.then(|| gateway::ask(port, &request))?;
        let call = (node, [from, self.now()], request, response.clone());
        self.calls.lock().unwrap().push(call);
        response.inspect(|response| Watch::learn(&mut self.progress.lock().unwrap(), response))
    }

    fn until<T>(&self, mut attempt: impl FnMut() -> Option<T>) -> T {
        loop {
            if let Some(done) = attempt() {
                return done;
            }
            assert!(self.begun.elapsed() < ms(90_000), "etcd makes no progress");
            thread::sleep(ms(40));
        }
    }

    fn now(&self) -> Time {
        Time::ZERO + self.begun.elapsed()
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for member in self.members.get_mut().into_iter().flatten() {
            _ = member.kill();
            _ = member.wait();
        }
    }
}
