//! Clusters for `processes` recipes: the probes run in them, and the benchmark measures real
//! servers with a `g-set` client. Fault tests for these servers are in `cli/tests/machines`.

#![allow(dead_code, reason = "the tests and the benchmark each use their part")]

use std::path::{Path, PathBuf};
use std::process::Command;

use splitbrain_core::workload::g_set::GSet;
use splitbrain_core::{DiskLoss, Fault, FaultKind, Injection, Moment, NodeId, Target, Time, ms};
use splitbrain_machine::Simulated;
use splitbrain_sim::{Config, Installed, Latency, Links, Processes, Recipe, Subject};

pub(crate) struct Servers {
    pub(crate) subject: Simulated<GSet>,
    pub(crate) nodes: u16,
}

/// The names of the clusters that [`named`] knows, and that lose nothing in a power cut.
pub(crate) const ALL: [&str; 7] = ["redis", "postgres", "python", "node", "go", "java", "etcd"];

pub(crate) fn program(name: &str) -> String {
    format!("{}/tests/programs/{name}", env!("CARGO_MANIFEST_DIR"))
}

/// The command of a script in Python. A version manager's launcher would take most of the time.
pub(crate) fn python(script: &str, args: &str) -> String {
    format!("/usr/bin/python3 -S {} {args}", program(script))
}

/// A machine with the name and the command of each pair. One called `client` takes the requests.
pub(crate) fn servers(machines: &[(&str, String)], files: Option<&Path>) -> Servers {
    let mut processes = Processes::default();
    for (name, command) in machines {
        let mut installed = Installed::default();
        installed.command = match command.contains(';') {
            true => ["sh", "-c", command].map(String::from).into(),
            false => command.split_whitespace().map(String::from).collect(),
        };
        installed.takes_requests = *name == "client";
        installed.files = files.filter(|_| *name != "client").map(|it| it.display().to_string());
        processes.names.push((*name).into());
        processes.machines.push(installed);
    }
    let subject =
        Simulated::new(Path::new(machines[0].0), &[], splitbrain_search::judging(), processes);
    Servers {
        subject: subject.expect("the programs are installed"),
        nodes: machines.len().try_into().expect("few"),
    }
}

/// The cluster with this name.
pub(crate) fn named(name: &str) -> Servers {
    let client = |args: &str| ("client", python("client.py", args));
    let web = |command: String| servers(&[("web", command), client("http web")], None);
    let redis = "redis-server --protected-mode no --repl-diskless-sync-delay 0 --loglevel warning";
    let replica = ("replica", format!("{redis} --replicaof primary 6379"));
    match name {
        "redis" => {
            let primary = format!("{redis} --appendonly yes --appendfsync always");
            servers(&[("primary", primary), replica, client("redis primary")], None)
        }
        "postgres" => {
            let command = format!("{}/postgres -D data", postgres());
            servers(&[("db", command), client("postgres db")], Some(&database()))
        }
        "etcd" => {
            let peers = "a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380";
            let member = |name, number| {
                let [clients, own] =
                    [2379, 2380].map(|port| format!("http://10.0.0.{number}:{port}"));
                let urls = format!(
                    "--listen-client-urls {clients} --advertise-client-urls {clients} --listen-peer-urls {own} --initial-advertise-peer-urls {own}"
                );
                (
                    name,
                    format!(
                        "etcd --name {name} --logger zap --log-level error {urls} --initial-cluster {peers}"
                    ),
                )
            };
            servers(&[member("a", 1), member("b", 2), member("c", 3), client("etcd a b c")], None)
        }
        "python" => web(python("service.py", "")),
        "node" => {
            let front = ("front", format!("node {}", program("service.js")));
            servers(&[front, ("back", python("service.py", "")), client("http front")], None)
        }
        "go" => web(format!(
            "{}/service",
            built("go", &format!("CGO_ENABLED=0 go build -o service {}", program("service.go")))
                .display()
        )),
        "java" => web(format!(
            "java -cp {} Service",
            built("java", &format!("javac -d . {}", program("Service.java"))).display()
        )),
        _ => panic!("there is no cluster {name}"),
    }
}

/// The folder of PostgreSQL's programs, which Debian keeps out of the PATH.
fn postgres() -> String {
    let versions = std::fs::read_dir("/usr/lib/postgresql").expect("postgresql is installed");
    versions
        .flatten()
        .map(|it| format!("{}/bin", it.path().display()))
        .max()
        .expect("it has a version")
}

/// The files of a new database with the table of the set.
fn database() -> PathBuf {
    let (user, bin) = ("unshare --map-user=1000 --map-group=1000", postgres());
    let settings = "listen_addresses='*'\\nunix_socket_directories=''\\nshared_buffers=2MB\\nmax_connections=30\\nlog_min_messages=fatal";
    built(
        "postgres",
        &format!(
            "{user} {bin}/initdb -U postgres -A trust --no-sync --no-locale --wal-segsize=1 data &&
         echo 'create table s (e bigint)' | {user} {bin}/postgres --single -D data postgres &&
         rm -r data/base/1 data/base/4 && echo 'host all all all trust' >> data/pg_hba.conf &&
         printf \"{settings}\" >> data/postgresql.conf"
        ),
    )
}

/// A folder in which this script has run. It is made once, even if several tests ask at once.
fn built(name: &str, script: &str) -> PathBuf {
    let sources = ["service.go", "Service.java"].map(|it| std::fs::read(program(it)).ok());
    let print = splitbrain_core::Fingerprint::of(&(script, sources)).0;
    let folder = std::env::temp_dir().join(format!("splitbrain-{name}-{print:x}"));
    if !folder.exists() {
        let draft = folder.with_extension(std::process::id().to_string());
        std::fs::create_dir_all(&draft).expect("the folder can be made");
        let done = Command::new("sh")
            .args(["-c", script])
            .current_dir(&draft)
            .output()
            .expect("sh starts");
        assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
        _ = std::fs::rename(&draft, &folder).or_else(|_| std::fs::remove_dir_all(&draft));
    }
    folder
}

impl Servers {
    /// Requests at this rate for so many seconds, with partitions and power cuts.
    pub(crate) fn config(&self, seconds: u32, rate: u32) -> Config {
        Config {
            nodes: self.nodes,
            clients: 4,
            operations: seconds * rate,
            duration: ms(1_000) * seconds,
            settle: ms(500),
            links: Links::perfect(Latency::Uniform { low: 200_000, high: 1_200_000 }),
            faults: [FaultKind::Partition, FaultKind::Crash].into(),
            power_failures: true,
            ..Config::standard().calm()
        }
    }

    /// The same with these faults only.
    pub(crate) fn recipe(
        &self,
        seconds: u32,
        rate: u32,
        seed: u64,
        faults: &[Injection],
    ) -> Recipe {
        let mut recipe =
            Recipe::draw(self.subject.name(), "g-set", self.config(seconds, rate), seed);
        recipe.faults = faults.into();
        self.subject.adapt(recipe)
    }
}

pub(crate) fn fault(at: u64, lasts: u64, fault: Fault) -> Injection {
    Injection { at: Time::ZERO + ms(at), lasts: ms(lasts), fault }
}

/// A crash of the first machine.
pub(crate) const fn crash(disk: DiskLoss) -> Fault {
    Fault::Crash { target: Target::Node(NodeId(0)), moment: Moment::Now, disk }
}
