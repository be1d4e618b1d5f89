//! A server: the store on a real network, a real disk and a real clock.
//!
//! PROBLEM     The effects of a node must happen in the order in which it requests them, and
//!             nothing may be seen before the sync that it depends on. With several threads, this
//!             needs care everywhere.
//! IDEA        One thread does one thing after the other. While it waits for the disk, requests
//!             gather, and the next sync serves them all.
//! RULES       1. The messages before a sync are on their way before the disk is busy, so that the
//!                disks of the followers work at the same time.
//!             2. A failed write or sync ends the process: see disk/log.rs.
//! CAVEATS     A slow disk makes the server silent, and its peers may elect another leader.
//! READ NEXT   server/start.rs → server/clients.rs

mod clients;
mod start;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use splitbrain_core::real_time::Timers;
use splitbrain_core::{Context, Effect, NodeId, Rng, Time};
use splitbrain_term::Interrupt;

use crate::client::{About, Client, SharedCursors};
use crate::data::{Data, pack, unpack};
use crate::identity::Identity;
use crate::net::{Event, Net};
use crate::probes::Figures;
use crate::recording::{Input, Recorder};
use crate::security::Door;
use crate::store::{Addresses, Hindrance, Message, State, Store, Timer};
use crate::{Address, Clocks, Settings};
use clients::Backup;

/// The longest time without a look at the interrupt.
const TURN: Duration = Duration::from_millis(200);
/// A server that is asked to end first hands over, and answers the open requests, for at most this
/// time.
const LEAVE_MAX: Duration = Duration::from_secs(4);
/// A sync that takes longer is reported: heartbeats come late then.
const SLOW_SYNC: Duration = Duration::from_millis(100);

/// A running server.
struct Server {
    net: Net,
    data: Data,
    cx: Context<Store>,
    store: Store,
    timers: Timers<Timer>,
    rng: Rng,
    clocks: Clocks,
    /// The messages of the node to itself.
    to_itself: VecDeque<Message>,
    recorder: Option<Recorder>,
    clients: BTreeMap<u32, Client>,
    /// Clients whose requests must wait until some answers are sent.
    held: BTreeSet<u32>,
    cursors: SharedCursors,
    /// The backups that clients are fetching.
    backups: BTreeMap<u32, Backup>,
    /// `None` if everybody may come in.
    door: Option<Door>,
    about: About,
    figures: Arc<Mutex<Figures>>,
    folder: PathBuf,
    identity: Identity,
    /// The addresses that a person has given. They count more than those in the log.
    given: Addresses,
    /// The addresses and the number of members for which [`Self::meet`] last changed the links.
    met: (Addresses, usize),
}

/// Runs a server of the store until it is interrupted, or removed from its cluster.
///
/// # Errors
/// When the folder or an address does not fit the settings, the address is in use, the data cannot
/// be read, or a write fails. The server must then be started again, and reads what is on the disk.
pub fn serve_store(settings: &Settings, interrupt: &Interrupt) -> io::Result<()> {
    Server::start(settings)?.run(interrupt).map_err(start::within(&settings.folder))
}

impl Server {
    /// Works until the end.
    fn run(&mut self, interrupt: &Interrupt) -> io::Result<()> {
        while !interrupt.is_set() && !self.is_removed() {
            self.turn()?;
        }
        self.leave()?;
        self.say_why_it_ends();
        Ok(())
    }

    /// Waits for input, handles all of it, and sends the results.
    fn turn(&mut self) -> io::Result<()> {
        let until = |at| self.clocks.to_true(at - self.now()).min(TURN);
        let patience = self.timers.next().map_or(TURN, until);
        self.net.wait(patience)?;
        self.remember_cluster()?;
        while let Some(event) = self.net.next() {
            match event {
                Event::Message(from, bytes) => match unpack(&bytes) {
                    Ok(message) => self.step(Input::Message(from, message))?,
                    Err(error) => eprintln!("{}: a message from {from}: {error}", self.about.node),
                },
                Event::Client(number) => self.hear(number)?,
                Event::Gone(number) => {
                    self.clients.remove(&number);
                    self.backups.remove(&number);
                }
                Event::Lost(peer) => self.step(Input::Lost(peer))?,
            }
        }
        self.let_in();
        for number in std::mem::take(&mut self.held) {
            self.hear(number)?;
        }
        // A timer of zero expires here, after all inputs.
        let now = self.now();
        while let Some(timer) = self.timers.expire(now) {
            self.step(Input::Timer(timer))?;
        }
        self.net.flush();
        self.recorder.take_if(|recorder| !recorder.flush());
        self.meet();
        let mut figures = self.figures.lock().unwrap_or_else(PoisonError::into_inner);
        figures.turned = Instant::now();
        figures.state = self.state();
        figures.clients = self.clients.len() as u64;
        Ok(())
    }

    /// Saves what the server has learnt of its cluster's id, before any peer hears of it.
    fn remember_cluster(&mut self) -> io::Result<()> {
        self.net.name_cluster(|| self.rng.next_u64());
        if self.identity.cluster == self.net.cluster() {
            return Ok(());
        }
        self.identity.cluster = self.net.cluster();
        self.identity.save(&self.folder)
    }

    /// The state of the node. To hear a leader is not enough if requests do not reach it.
    fn state(&self) -> State {
        let state = self.store.state();
        let is_cut_off = !state.is_leader && !state.leader.is_some_and(|it| self.net.reaches(it));
        State { hindrance: state.hindrance.or(is_cut_off.then_some(Hindrance::NoLeader)), ..state }
    }

    /// Answers the requests that have already arrived, even if they were not read yet. A leader
    /// hands over first, and then waits until it knows the next one.
    fn leave(&mut self) -> io::Result<()> {
        let (asked, has_led) = (Instant::now(), self.store.state().is_leader);
        loop {
            self.step(Input::HandOver)?;
            self.turn()?;
            let State { is_leader, leader, .. } = self.store.state();
            let is_replaced = !is_leader && (leader.is_some() || !has_led);
            let may_end = is_replaced || self.is_removed() || !self.net.has_peers();
            if may_end && !self.has_open_requests() || asked.elapsed() > LEAVE_MAX {
                return Ok(());
            }
        }
    }

    /// Gives an input to the node, and performs its effects.
    fn step(&mut self, input: Input) -> io::Result<()> {
        self.give(input)?;
        while !self.to_itself.is_empty() {
            self.give(Input::Own)?;
        }
        Ok(())
    }

    fn give(&mut self, input: Input) -> io::Result<()> {
        let (now, wall) = (self.now(), self.clocks.wall());
        if let Some(recorder) = &mut self.recorder {
            recorder.input(now, wall, &input);
        }
        self.cx.wind(now, wall);
        input.give(&mut self.store, &mut self.cx, &mut self.to_itself);
        self.perform()
    }

    fn perform(&mut self) -> io::Result<()> {
        let me = self.about.node;
        for effect in std::mem::take(self.cx.effects()) {
            if let Some(recorder) = &mut self.recorder {
                recorder.effect(&effect, &self.cx.disk);
            }
            match effect {
                Effect::Send { to, message, .. } if to == me => self.to_itself.push_back(message),
                Effect::Send { to, message, .. } => self.net.send(to, &pack(&message)),
                Effect::Reply { request, answer, .. } => self.answer(request, answer),
                Effect::SetTimer { timer, low, high } => {
                    let after = Duration::from_nanos(self.rng.between(low, high));
                    self.timers.arm(timer, self.now() + after);
                }
                Effect::CancelTimer(timer) => self.timers.cancel(&timer),
                Effect::Sync { writes } => self.sync(writes)?,
                Effect::Role("leader") => eprintln!("{me} is the leader"),
                Effect::Note(text) => eprintln!("{me}: {}", crate::wording::for_display(&text)),
                Effect::Violated(name) => {
                    return Err(io::Error::other(format!("this must always hold: {name}")));
                }
                // `Write` needs no action before its sync. `Agree` compares the values of all
                // servers, and a server knows only its own.
                Effect::Write { .. }
                | Effect::Agree { .. }
                | Effect::Role(_)
                | Effect::Reached(_) => {}
            }
        }
        if let Some(recorder) = &mut self.recorder {
            recorder.done();
        }
        Ok(())
    }

    /// Makes the oldest `writes` unsynced writes durable.
    fn sync(&mut self, writes: u32) -> io::Result<()> {
        self.net.flush_links(); // rule 1
        let before = Instant::now();
        self.data.sync(&mut self.cx.disk, writes)?; // rule 2
        let took = before.elapsed();
        self.figures.lock().unwrap_or_else(PoisonError::into_inner).synced(took);
        if took > SLOW_SYNC {
            eprintln!("{}: a disk sync took {} ms", self.about.node, took.as_millis());
        }
        Ok(())
    }

    /// Connects to new members, and turns former ones away.
    fn meet(&mut self) {
        let (addresses, members) = (self.store.addresses(), self.store.members());
        if (addresses, members.count()) == (&self.met.0, self.met.1) {
            return;
        }
        self.met = (addresses.clone(), members.count());
        self.about.nodes = u16::try_from(members.count()).unwrap_or(u16::MAX);
        let given =
            |(node, at): (&NodeId, &Address)| (*node, self.given.get(node).unwrap_or(at).clone());
        self.net.meet(&addresses.iter().map(given).collect(), members.former().collect());
    }

    /// Whether it is no member any more.
    fn is_removed(&self) -> bool {
        self.store.is_removed() || self.net.was_removed()
    }

    fn say_why_it_ends(&self) {
        if self.is_removed() {
            let me = self.about.node;
            eprintln!(
                "{me} was removed from its cluster and is shutting down. Its data can be deleted"
            );
        }
    }

    fn now(&self) -> Time {
        self.clocks.now()
    }
}
