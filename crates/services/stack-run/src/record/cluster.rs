//! Finds the machines that form a cluster.
//!
//! Machines are peers if they run the same program and one connects to the other. An app that
//! calls its database is not a cluster, and neither is a preset with replicas, because it never
//! fails over by itself. It becomes part of one when peers such as Redis Sentinels connect to it.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Command, Placeholder, Program, Role, System, Template};
use splitbrain_stack_model::ids::{HostId, ProgramId};
use splitbrain_stack_model::recipe::fault::{Fault, FaultTarget};

use crate::record::Record;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cluster {
    /// The sets of peers, such as the servers and their sentinels. The set that serves the data
    /// comes first, and each set starts with the member that gets the most writes from outside.
    pub groups: Vec<Vec<HostId>>,
    pub failover: Failover,
}

/// What the clients saw while each member in turn was unreachable.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Failover {
    NotMeasured,
    /// Their requests worked again within this time.
    Takes(u64),
    /// Without one of the members, they still failed after this time.
    Exceeds(u64),
}

impl Cluster {
    pub fn find(system: &System, record: &Record) -> Option<Self> {
        let programs = match &system.cluster {
            Some(declared) => declared_groups(system, declared),
            None => observed_groups(system, record),
        };
        let hosts = |it: &ProgramId| system.programs[*it].hosts.iter().copied();
        let mut groups: Vec<Vec<_>> =
            programs.iter().map(|it| it.iter().flat_map(hosts).collect()).collect();
        let members = groups.concat();
        let outside = || record.calls.iter().filter(|it| !members.contains(&it.from));
        for group in &mut groups {
            group.sort_by_cached_key(|host| {
                let calls = || outside().filter(|it| it.to == *host);
                Reverse((calls().filter(|it| it.may_write()).count(), calls().count()))
            });
        }
        // A client may ask a sentinel before every request, but it always asks the same thing.
        groups.sort_by_cached_key(|group| {
            let calls = || outside().filter(|it| group.contains(&it.to));
            Reverse((set_of(calls().map(|it| &it.text)).len(), calls().count()))
        });
        (members.len() > 1).then_some(Self { groups, failover: Failover::NotMeasured })
    }

    pub fn members(&self) -> impl Iterator<Item = HostId> {
        self.groups.iter().flatten().copied()
    }

    /// The size of the largest group, which is how many rotations bring each member to the front.
    pub fn rotations(&self) -> usize {
        self.groups.iter().map(Vec::len).max().unwrap_or(0)
    }

    /// The same fault, with each member replaced by the peer that is this many places after it.
    pub fn rotate(&self, system: &System, fault: &Fault, steps: usize) -> Fault {
        let mut fault = fault.clone();
        let names: Vec<_> = match &mut fault.target {
            FaultTarget::Machine(name) => vec![name],
            FaultTarget::Group(names) => names.iter_mut().collect(),
            FaultTarget::Between { from, to, .. } => from.iter_mut().chain(to).collect(),
            _ => Vec::new(),
        };
        for name in names {
            let peer = self.groups.iter().find_map(|group| {
                let survives = |it: &&HostId| system.program(**it).survives.contains(&fault.kind);
                let peers = Vec::from_iter(group.iter().filter(survives));
                let position = peers.iter().position(|it| system.name(**it) == name)?;
                Some(*peers[(position + steps) % peers.len()])
            });
            if let Some(peer) = peer {
                system.name(peer).clone_into(name);
            }
        }
        fault
    }
}

/// The instances of a machine are peers, and so are all the machines that have only one.
fn declared_groups(system: &System, declared: &[ProgramId]) -> Vec<BTreeSet<ProgramId>> {
    let (single, several): (BTreeSet<_>, _) =
        declared.iter().partition(|it| system.programs[**it].hosts.len() == 1);
    let groups = several.into_iter().map(|it| set_of([it])).chain([single]);
    groups.filter(|it| !it.is_empty()).collect()
}

fn observed_groups(system: &System, record: &Record) -> Vec<BTreeSet<ProgramId>> {
    let links = record.links.iter().map(|it| it.map(|host| system.hosts[host].program));
    let mut links = set_of(links);
    // Instances that are given each other's addresses may not have used them yet. The addresses in
    // `[env]` don't count, because they may be meant for the clients.
    for (id, program) in system.programs.iter_enumerated().filter(|it| it.1.role == Role::Machine) {
        let is_named = |host: &&HostId| {
            let mut all = program.templates().flat_map(Template::placeholders);
            all.any(|it| matches!(it, Placeholder::Other(name, _) if name == system.name(**host)))
        };
        links.extend((program.hosts.iter().filter(is_named).count() > 1).then_some([id; 2]));
    }
    let mut groups = Vec::new();
    for &pair in links.iter().filter(|it| are_peers(system, record, **it)) {
        join(&mut groups, pair);
    }
    let peers = Vec::from_iter(groups.iter().flatten().copied());
    for replica in &system.replication.replicas {
        let pair = [replica.primary, system.hosts[replica.host].program];
        if links
            .iter()
            .any(|link| link.contains(&pair[0]) && link.iter().any(|it| peers.contains(it)))
        {
            join(&mut groups, pair);
        }
    }
    groups
}

fn join(groups: &mut Vec<BTreeSet<ProgramId>>, pair: [ProgramId; 2]) {
    let existing = groups.extract_if(.., |group| pair.iter().any(|it| group.contains(it)));
    let joined = existing.flatten().chain(pair).collect();
    groups.push(joined);
}

/// Whether two connected machines have the same role.
fn are_peers(system: &System, record: &Record, [one, other]: [ProgramId; 2]) -> bool {
    let programs = [one, other].map(|it| &system.programs[it]);
    if one == other {
        return !system.replication.is_replica(programs[0].hosts[0]);
    }
    if !programs.iter().all(|it| it.is_service() && it.listens) {
        return false;
    }
    let signatures = |from, to| {
        let calls = record.calls.iter().filter(|it| it.is_work());
        let kinds = calls.map(|it| &it.kind).filter(|it| (it.from, it.to) == (from, to));
        set_of(kinds.map(|it| &it.signature))
    };
    let mut clients = system.programs.iter_enumerated().filter(|(_, it)| it.role == Role::Client);
    let serve_same_requests =
        clients.any(|(client, _)| !signatures(client, one).is_disjoint(&signatures(client, other)));
    have_same_command(programs, serve_same_requests)
        || !signatures(one, other).is_disjoint(&signatures(other, one))
}

/// Whether two commands differ only in names, numbers and extra options such as `--replicaof`.
fn have_same_command(programs: [&Program; 2], serve_same_requests: bool) -> bool {
    let [one, other] = programs.map(|program| {
        let Command::Shell(line) = &program.command else { return BTreeSet::new() };
        let line = line.fill(&|_| String::new());
        let words = line.split([' ', '\n', '=', ',']);
        // A member is often told its own name, and those of its peers.
        let words = words.filter(|word| programs.iter().all(|member| member.name != *word));
        let words = words.map(|it| it.replace(char::is_numeric, ""));
        words.filter(|it| it.contains(char::is_alphabetic)).collect()
    });
    let [one_name, other_name] = programs.map(|it| it.name.replace(char::is_numeric, ""));
    // `npm start` may be any service, so an identical command also needs a name like its peer's.
    let has_extra_option = one.symmetric_difference(&other).any(|it| it.starts_with('-'));
    programs[0].context.directory == programs[1].context.directory
        && (one.is_subset(&other) || other.is_subset(&one))
        && (one_name == other_name
            || has_extra_option
            || serve_same_requests
            || programs.iter().all(|it| it.has_disk))
}

#[cfg(test)]
mod tests {
    use splitbrain_stack_model::config::parse;

    use super::*;
    use crate::check::fixture;

    /// Each link is written as `caller>callee`.
    fn check(machines: &str, links: &str, expected: &str) {
        let text = format!("clients.c = 'x'\n[machines]\n{}", machines.replace(';', "\n"));
        let system = parse(&text).unwrap();
        let host = |name| system.hosts_of(system.target(name).unwrap())[0];
        let links = links.split(' ').filter_map(|it| it.split_once('>'));
        let links = links.map(|it| [host(it.0), host(it.1)]).collect();
        let cluster = Cluster::find(&system, &Record { links, ..Record::default() });
        let groups = cluster.into_iter().flat_map(|it| it.groups);
        let names = groups.map(|it| Vec::from_iter(it.iter().map(|it| system.name(*it))).join(" "));
        assert_eq!(Vec::from_iter(names).join(", "), expected, "{machines}");
    }

    #[test]
    fn peers_run_the_same_program_and_connect_to_each_other() {
        check("n = { run = 'x {port}', copies = 3 }", "n-2>n-1", "n-1 n-2 n-3");
        check("n = { run = 'x {port}', copies = 3 }", "", "");
        check("n = { run = 'x {n-1} {n-2}', copies = 2 }", "", "n-1 n-2");
        check("n = { run = 'x', copies = 2 }; [env]; URLS = '{n-1} {n-2}'", "", "");
        check("n1 = 'x 1 {port}'; n2 = 'x 2 {port} {n1}'", "n2>n1", "n1 n2");
        check("a = 'x {port}'; b = 'x {port} --replicaof {a}'", "b>a", "a b");
        check("a = 'x {port} a {data}'; b = 'x {port} b {data} {a}'", "b>a", "a b");
        check("web = 'npm run web {port}'; api = 'npm run api {port}'", "web>api", "");
        check("a = 'x bank.py {port}'; b = 'x shop.py {port} {a}'", "b>a a>b", "");
        check("a = 'npm start {port}'; b = 'npm start {port} {a}'", "b>a", "");
    }

    #[test]
    fn replicas_are_a_cluster_only_if_peers_watch_them() {
        let machines = "db = 'redis'; r.replica-of = 'db'; s = { run = 'x {db}', copies = 2 }";
        check(machines, "r>db s-1>db", "");
        check(machines, "r>db s-1>db s-1>s-2", "s-1 s-2, db r");
    }

    #[test]
    fn the_member_that_takes_the_writes_comes_first_even_if_others_are_busier() {
        let system = fixture::system(
            "machines.monitor = { run = 'x', copies = 2 }
            test.cluster = ['monitor', 'worker']",
        );
        let calls = "c monitor-1 SENTINEL: ok*20; c worker-1 GET a: ok*9; c worker-2 SET a: ok*3";
        let cluster = Cluster::find(&system, &fixture::record(&system, 0, calls)).unwrap();
        assert_eq!(system.name(cluster.groups[0][0]), "worker-2");
    }

    #[test]
    fn the_file_can_name_the_members() {
        check("a = 'x'; b = 'y'; [test]; cluster = ['a', 'b']", "", "a b");
        check("n = { run = 'x', copies = 2 }; [test]; cluster = []", "n-1>n-2", "");
    }
}
