//! An operator: it does to the servers what people do, mistakes included.
//!
//! PROBLEM     Servers that survive kills and power cuts lose data when somebody puts an old folder
//!             back. But that shows only if the folder had the last copy of a write, and a server
//!             that is stuck shows only when another one stops.
//! IDEA        Each action is a script. Before a folder is harmed, a minority may fall behind. Then
//!             this minority and the harmed server run without the others for a while.
//! RULES       1. One action at a time, and only one folder is harmed. So a write that was
//!                acknowledged is always on some disk.
//!             2. After each action, all servers must become ready, as `/readyz` says.
//!             3. Then a minority stops, and the harmed server must answer without it.
//!             4. The run goes on after its time until each action has taken effect, or has missed
//!                a few times. So the verdict does not depend on the speed of the machine.

use std::io::{self, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::path::PathBuf;
use std::time::Duration;

use splitbrain_core::{
    DiskLoss, EventKind, Fault, Finding, Injection, Moment, NodeId, Target, Time, ms,
};
use splitbrain_term::Interrupt;

use super::servers::{Place, Server};
use super::traffic::{Traffic, Typed};
use super::{Action, Chaos, News, Options, SETTLE_MAX, Wiring, evidence, folders};
use crate::Reach;
use crate::disk::has_data;
use crate::remote::Remote;

/// The time in which the clients write between two steps.
const WORK: Duration = ms(400);
/// The time in which a majority could elect a leader and serve clients.
const ELECTION: Duration = ms(2_000);
/// The pause between two questions to a server.
const POLL: Duration = ms(30);
/// The longest wait for the port of the probes, when the servers answer clients already.
const PROBES_MAX: Duration = ms(5_000);
/// After the time limit, an action is given up when it has missed this often.
const MISSES_MAX: usize = 3;

impl<'a> Chaos<'a> {
    /// Starts built-in servers that reach one another directly, and what these actions need.
    pub(super) fn with_operator(
        options: &'a Options,
        actions: &[Action],
        traffic: Box<dyn Traffic>,
        interrupt: &'a Interrupt,
    ) -> io::Result<Self> {
        if options.servers < 3 || actions.is_empty() {
            return Err(io::Error::other(
                "operator tests need an action and at least three servers",
            ));
        }
        let other = Options {
            folder: options.folder.join("data/other"),
            seed: !options.seed,
            ..options.clone()
        };
        if actions.contains(&Action::WrongFolder) {
            let traffic = Box::new(Typed::built_in(other.seed, None));
            Chaos::started(&other, Wiring::Direct, traffic, interrupt)?.work(WORK)?;
        }
        Self::started(options, Wiring::Direct, traffic, interrupt)
    }

    /// Lets an operator work until the time is over, or the history has an error.
    pub(super) fn operate(
        &mut self,
        actions: &[Action],
        tell: &mut dyn FnMut(News<'_>),
    ) -> io::Result<()> {
        let mut round = Vec::new();
        let listens = |it: &Server| it.probes.is_some_and(|at| TcpStream::connect(at).is_ok());
        let has_probes = self.wait(PROBES_MAX, |it| it.servers.iter().any(listens))?;
        for action in actions {
            let otherwise = if has_probes { evidence::TOO_SHORT } else { evidence::NO_PROBES };
            self.tally.expect(action.name(), otherwise);
        }
        let began = self.record.now();
        while has_probes && !self.is_over() {
            let now = self.record.now();
            if self.record.traffic.has_found_error(now) {
                break;
            }
            if self.record.now() >= began + self.options.time_limit {
                let is_owed =
                    |it: &Action| matches!(self.tally.so_far(it.name()), (..MISSES_MAX, 0));
                round = actions.iter().copied().filter(is_owed).collect(); // rule 4
            } else if round.is_empty() {
                round = actions.to_vec();
                self.rng.shuffle(&mut round);
            }
            let at = Time::ZERO + self.record.now().since(began);
            let Some(action) = round.pop() else { break };
            self.act(action, &mut |sentence| tell(News::Action(at, sentence)))?;
        }
        Ok(())
    }
}

/// The actions. A server is named by its place, which a new server takes over.
impl Chaos<'_> {
    fn act(&mut self, action: Action, tell: &mut dyn FnMut(&str)) -> io::Result<()> {
        let mut others: Vec<NodeId> = NodeId::all(self.options.servers).collect();
        self.rng.shuffle(&mut others);
        // The other cluster has a folder only for the first names, so n1 keeps its name.
        let suits = |place: &NodeId| match action {
            Action::WrongFolder => place.0 == 0,
            Action::Replace => place.0 != 0,
            _ => true,
        };
        let victim = others.remove(others.iter().position(suits).unwrap_or(0));
        let number = self.note_begin(action.name(), Some(victim));
        let needs_data = !matches!(action, Action::FewerOptions | Action::Replace);
        if needs_data && !has_data(&self.servers[victim.index()].disk()) {
            self.tally.miss(number, evidence::NO_DATA);
            return self.work(WORK);
        }
        let sentence = action.sentence(self.servers[victim.index()].name);
        tell(&sentence);
        let (at, injection) = (self.record.now(), u32::try_from(self.faults.len()).unwrap_or(0));
        let text = self.record.text(sentence);
        self.record.event(victim, EventKind::FaultBegin { injection, text });
        self.perform(action, number, victim, &others)?;
        if self.servers[victim.index()].outlives {
            self.tally.miss(number, evidence::OUTLIVES);
        }
        self.tally.end(number, self.record.now());
        self.until_ready()?; // rule 2
        self.record.event(victim, EventKind::FaultEnd { injection });
        let loses = matches!(action, Action::Restore | Action::CutLog | Action::Delete);
        let disk = if loses { DiskLoss::Wipe } else { DiskLoss::KeepAll };
        let fault = Fault::Crash { target: Target::Node(victim), moment: Moment::Now, disk };
        self.faults.push(Injection { at, lasts: self.record.now().since(at), fault });
        self.stop(&others[..others.len() / 2])?;
        self.until_answers(victim)?; // rule 3
        self.start_all()?;
        self.until_ready()
    }

    /// Performs an action. `number` is its number in the tally.
    fn perform(
        &mut self,
        action: Action,
        number: usize,
        victim: NodeId,
        others: &[NodeId],
    ) -> io::Result<()> {
        let folder = self.servers[victim.index()].disk();
        match action {
            Action::Restore => {
                let copy = self.copy(victim)?;
                self.harm(victim, others, &|_| folders::copy(&copy, &folder))
            }
            Action::CutLog => self.harm(victim, others, &|chaos| {
                if !folders::damage_end(&folder, &mut chaos.rng)? {
                    chaos.tally.miss(number, "the server's directory had no log records");
                }
                Ok(())
            }),
            Action::Delete => self.harm(victim, others, &|it| it.servers[victim.index()].wipe()),
            Action::WrongFolder => {
                let foreign = self.options.folder.join("data/other/data/raft/n1");
                self.harm(victim, others, &|chaos| {
                    chaos.servers[victim.index()].place = Place::Founder;
                    folders::swap(&folder, &foreign)
                })?;
                self.work(WORK)?;
                self.stop(&[victim])?;
                folders::swap(&folder, &foreign)?;
                self.start_all()
            }
            Action::TryBackup => self.try_backup(victim),
            Action::FewerOptions => {
                self.stop(&[victim])?;
                self.servers[victim.index()].place = Place::Remembered;
                self.start_all()
            }
            Action::Replace => self.replace(victim, others[0]),
        }
    }

    /// Harms the folder of a server. Half of the time, it is the only one of a running majority
    /// that had the last writes.
    fn harm(
        &mut self,
        victim: NodeId,
        others: &[NodeId],
        harm: &dyn Fn(&mut Self) -> io::Result<()>,
    ) -> io::Result<()> {
        let is_alone = self.rng.below(2) == 0;
        let (behind, rest) = others.split_at(if is_alone { others.len() / 2 } else { 0 });
        self.stop(behind)?;
        self.until_answers(victim)?;
        self.work(WORK)?;
        self.stop(&[&[victim][..], if is_alone { rest } else { &[] }].concat())?;
        // A server without data needs the addresses again.
        let is_as_founded = self.servers.iter().all(|server| server.name == server.node);
        let member = Place::Joins(self.clients.address(rest[0]));
        self.servers[victim.index()].place = if is_as_founded { Place::Founder } else { member };
        harm(self)?;
        let has_data = self.servers[victim.index()].disk().join("server.json").exists();
        if is_alone && (is_as_founded || has_data) {
            behind.iter().chain([&victim]).try_for_each(|server| self.start(*server))?;
            self.work(ELECTION)?;
        }
        others.iter().try_for_each(|server| self.start(*server))?;
        self.until_answers(rest[0])?; // `--join` needs a cluster with a leader
        self.start(victim)
    }

    /// Stops a server, copies its folder, and starts it again. Returns the copy.
    fn copy(&mut self, server: NodeId) -> io::Result<PathBuf> {
        self.stop(&[server])?;
        let Server { name, .. } = self.servers[server.index()];
        let copy = self.options.folder.join(format!("data/copy/data/raft/{name}"));
        folders::copy(&self.servers[server.index()].disk(), &copy)?;
        self.start_all()?;
        self.until_ready()?;
        Ok(copy)
    }

    fn try_backup(&mut self, victim: NodeId) -> io::Result<()> {
        self.copy(victim)?;
        let options =
            Options { folder: self.options.folder.join("data/copy"), ..self.options.clone() };
        let (name, address) = (self.servers[victim.index()].name, self.spare);
        let mut trial = Server::new(&options, name, address, &[])?;
        trial.place = Place::Alone;
        trial.start()?;
        let what = format!("failed to start a new cluster from a copy of {name}'s data");
        self.until(&what, &|_| ask(address, &["SET", "0", "0"]).is_ok())?;
        self.work(ELECTION / 2)
    }

    fn replace(&mut self, victim: NodeId, member: NodeId) -> io::Result<()> {
        let (gone, at) = (self.servers[victim.index()].name, self.clients.address(member));
        let count = self.servers.len() - 1;
        let are_voters = |count| {
            let is_voter = |line: &Vec<u8>| line.ends_with(b" voter");
            ask(at, &["MEMBERS"]).is_ok_and(|all| all.len() == count && all.iter().all(is_voter))
        };
        self.until("the last membership change did not finish", &|_| are_voters(count + 1))?;
        self.servers[victim.index()].expect_end();
        let is_removed = |chaos: &Self| {
            _ = ask(at, &["MEMBERS", "REMOVE", &gone.to_string()]); // an error: it is under way
            !chaos.servers[victim.index()].is_running() && are_voters(count)
        };
        self.until(&format!("{gone} was not removed"), &is_removed)?;
        if self.is_over() {
            return Ok(());
        }
        let last = self.servers.iter().map(|server| server.name.0).max().unwrap_or(0);
        for server in &mut self.servers {
            server.place = Place::Remembered;
        }
        self.servers[victim.index()].succeed(NodeId(last + 1), at)?;
        self.start_all()
    }
}

/// The steps of the actions. After a finding, none of them waits.
impl Chaos<'_> {
    fn work(&mut self, time: Duration) -> io::Result<()> {
        self.wait(time, |_| false).map(drop)
    }

    /// Ends these servers, by SIGTERM or by a kill.
    fn stop(&mut self, servers: &[NodeId]) -> io::Result<()> {
        for place in servers {
            if self.rng.below(2) == 0 {
                self.servers[place.index()].stop();
                self.wait(SETTLE_MAX, |chaos| !chaos.servers[place.index()].is_running())?;
            }
            self.servers[place.index()].kill();
            self.servers[place.index()].await_death();
            let why = self.record.text("stopped");
            self.record.event(*place, EventKind::Crash { why, lost: 0 });
        }
        Ok(())
    }

    /// Waits for something that must happen. `otherwise` is the finding if it does not.
    fn until(&mut self, otherwise: &str, holds: &dyn Fn(&Self) -> bool) -> io::Result<()> {
        let end = self.record.now() + SETTLE_MAX;
        while !self.is_over() && !holds(self) {
            if self.record.now() >= end {
                let sentence = format!("{otherwise} within {} s", SETTLE_MAX.as_secs());
                self.findings.push(Finding::new("LIVE-NO-PROGRESS", sentence));
            }
            self.work(POLL)?;
        }
        Ok(())
    }

    fn until_answers(&mut self, server: NodeId) -> io::Result<()> {
        let (since, name) = (self.record.now(), self.servers[server.index()].name);
        let otherwise = format!("a majority is running, but {name} did not respond");
        self.until(&otherwise, &|chaos| chaos.clients.has_answered(server, since))
    }

    fn until_ready(&mut self) -> io::Result<()> {
        for place in 0..self.servers.len() {
            let Server { name, probes, .. } = self.servers[place];
            let otherwise = format!("all servers are running, but {name} did not become ready");
            self.until(&otherwise, &|_| probes.is_some_and(|at| is_ready(at).unwrap_or(false)))?;
        }
        Ok(())
    }
}

fn ask(server: SocketAddr, words: &[&str]) -> io::Result<Vec<Vec<u8>>> {
    Remote::connect(&server.into(), None, Reach::Loopback)?.ask(words)
}

fn is_ready(probes: SocketAddr) -> io::Result<bool> {
    let (mut stream, mut answer) = (TcpStream::connect(probes)?, Vec::new());
    stream.set_read_timeout(Some(ELECTION))?;
    stream.write_all(b"GET /readyz HTTP/1.1\r\n\r\n")?;
    stream.read_to_end(&mut answer)?;
    Ok(answer.starts_with(b"HTTP/1.1 200"))
}
