//! The start of a server: its folder, its protection, its address, and its place in a cluster.
//!
//! RULES       1. A server that had credentials keeps them, unless it is told to be insecure.
//!             2. Without credentials, it uses only addresses of this machine, unless it is told so
//!                at this start. That holds for saved addresses, too.
//!             3. A new cluster has its own id on disk before it changes its log. So the cluster
//!                from which the data comes never hears of that change.
//!             4. A copied folder counts as the original only when its log says that it may be old.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use splitbrain_core::real_time::Timers;
use splitbrain_core::{Choices, Context, Disk as _, Key, Node as _, Rng, Time};

use super::Server;
use crate::client::About;
use crate::data::Data;
use crate::disk::Folder;
use crate::identity::{Found, Identity};
use crate::members::{allowed, founders};
use crate::net::{ClusterId, Greeting, Net};
use crate::probes::{Figures, answer_probes};
use crate::recording::Recorder;
use crate::security::{Credentials, Door};
use crate::store::{Addresses, Disk, Gap, Record, Store};
use crate::{Address, Begin, Clocks, Protection, Reach, Settings, TestDisk, backup, join};

/// The folder of a server, after it was opened.
struct Opened {
    data: Data,
    disk: Disk,
    /// `None` if it is new, or of version 1.
    found: Option<Found>,
}

impl Server {
    /// Starts a server, and performs the first effects of its node.
    pub(super) fn start(settings: &Settings) -> io::Result<Self> {
        let Settings { me, ref folder, .. } = *settings;
        let given = given(settings)?;
        let Opened { data, mut disk, found } = open(settings).map_err(within(folder))?;
        let mut rng = Rng::new(entropy());
        let saved = found.as_ref().map(|found| &found.identity);
        let mut identity = Identity {
            name: me,
            cluster: cluster(&settings.begin, saved, &disk, &mut rng),
            listen: listen(settings, &given, saved, &disk),
            credentials: credentials(&settings.protection, saved)?,
        };
        let (net, door) = connect(settings, &mut identity, &given, &disk)?;
        let advertised = given.get(&me).unwrap_or(&identity.listen);
        begin(&mut disk, settings, &given, advertised, &net).map_err(within(folder))?;
        let is_copy = matches!(settings.begin, Begin::Own | Begin::Join(..))
            && found.is_some_and(|found| found.is_copy);
        if is_copy {
            disk.append(Record::Gap(Gap::Copy));
        } else {
            identity.save(folder).map_err(within(folder))?; // rule 3
        }
        let mut server = Self::boot(settings, (net, door), (data, disk), identity, rng)?;
        server.given = given;
        server.meet();
        server.perform().map_err(within(folder))?;
        if is_copy {
            server.identity.save(folder).map_err(within(folder))?; // rule 4
        }
        Ok(server)
    }

    /// Starts the node, and what watches it.
    fn boot(
        settings: &Settings,
        (net, door): (Net, Option<Door>),
        (data, disk): (Data, Disk),
        identity: Identity,
        mut rng: Rng,
    ) -> io::Result<Self> {
        let Settings { me, ref clocks, .. } = *settings;
        let (address, figures) = (net.address()?, Arc::new(Mutex::new(Figures::new())));
        if let Some(port) = settings.probes {
            answer_probes(SocketAddr::new(address.ip(), port), Arc::clone(&figures))?;
        }
        let count = u16::try_from(given(settings)?.len()).unwrap_or(u16::MAX);
        let (seed, wall) = (rng.next_u64(), clocks.wall());
        let record = |to: &PathBuf| Recorder::begin(to, (me, count), &disk, seed, wall);
        let recorder = settings.record.as_ref().map(record).transpose()?;
        let mut cx = Context::boot(me, count, disk, Choices::Random(Key::new(seed), 0));
        cx.wind(Time::ZERO, wall);
        let store = Store::start(&mut cx);
        let nodes = u16::try_from(store.members().count()).unwrap_or(u16::MAX);
        Ok(Self {
            net,
            data,
            cx,
            store,
            timers: Timers::default(),
            cursors: crate::client::Cursors::shared(rng.next_u64()),
            rng,
            clocks: clocks.clone(),
            to_itself: VecDeque::new(),
            recorder,
            clients: BTreeMap::new(),
            held: BTreeSet::new(),
            backups: BTreeMap::new(),
            door,
            about: About { node: me, nodes, port: address.port(), connection: 0 },
            figures,
            folder: settings.folder.clone(),
            identity,
            given: Addresses::new(),
            met: (Addresses::new(), 0),
        })
    }
}

/// Puts the name of a folder before an error.
pub(super) fn within(folder: &Path) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::other(format!("{}: {error}", folder.display()))
}

/// The addresses that a person has given.
fn given(settings: &Settings) -> io::Result<Addresses> {
    if settings.peers.is_empty() {
        return Ok(Addresses::new());
    }
    let all = founders(settings.me, settings.listen.clone(), &settings.peers);
    Ok(all.map_err(io::Error::other)?.into_iter().collect())
}

/// Opens the folder, if it belongs to this server. A backup is restored into it first.
fn open(settings: &Settings) -> io::Result<Opened> {
    let files = || {
        let files = Folder::open(&settings.folder)?;
        if settings.disk == TestDisk::Yes { files.on_trial() } else { Ok(files) }
    };
    let (locked, me) = (files()?, settings.me);
    let found = Identity::read(&settings.folder)?;
    if let Some(name) = found.as_ref().map(|it| it.identity.name).filter(|name| *name != me) {
        return Err(io::Error::other(format!(
            "this directory belongs to {name}, not {me}. If {me} lost its directory, restart the \
             server with an empty directory"
        )));
    }
    let (mut data, mut disk) = Data::open(locked)?;
    if let Begin::Restore(file) = &settings.begin {
        if Store::knows_members(&disk) {
            return Err(io::Error::other(
                "--restore needs an empty directory, but this one has data. To use that data, \
                 start without --restore",
            ));
        }
        let sync = |disk: &mut Disk| data.sync(disk, disk.unsynced());
        Store::fill(&mut disk, me, backup::pieces(file)?, sync)?;
        drop(data);
        (data, disk) = Data::open(files()?)?;
    }
    Ok(Opened { data, disk, found })
}

fn cluster(begin: &Begin, saved: Option<&Identity>, disk: &Disk, rng: &mut Rng) -> ClusterId {
    match (begin, saved) {
        (Begin::Alone | Begin::Restore(_), _) => ClusterId::Known(rng.next_u64()),
        (_, Some(saved)) => saved.cluster,
        _ if Store::knows_members(disk) && Store::gap_on(disk) != Some(Gap::All) => ClusterId::Old,
        _ => ClusterId::Open,
    }
}

/// The address on which the server listens. Its port is 0 if any will do.
fn listen(
    settings: &Settings,
    given: &Addresses,
    saved: Option<&Identity>,
    disk: &Disk,
) -> Address {
    let told = settings.listen.as_ref().or_else(|| given.get(&settings.me)).cloned();
    let before = saved.map(|saved| saved.listen.clone());
    let before = before.or_else(|| Store::addresses_on(disk).remove(&settings.me));
    match (told, before) {
        (Some(told), Some(before)) if told.port() == 0 => before,
        (told, before) => {
            told.or(before).unwrap_or_else(|| SocketAddr::from((Ipv4Addr::LOCALHOST, 0)).into())
        }
    }
}

/// The folder with the credentials of the server (rule 1).
fn credentials(protection: &Protection, saved: Option<&Identity>) -> io::Result<Option<PathBuf>> {
    Ok(match protection {
        Protection::Remembered => saved.and_then(|saved| saved.credentials.clone()),
        Protection::Credentials(folder) => Some(std::path::absolute(folder)?),
        Protection::Insecure => None,
    })
}

/// Begins to listen, and notes the port in the identity.
fn connect(
    settings: &Settings,
    identity: &mut Identity,
    given: &Addresses,
    disk: &Disk,
) -> io::Result<(Net, Option<Door>)> {
    let read = |from: &PathBuf| {
        Credentials::read(from, settings.me).map_err(|error| match settings.protection {
            Protection::Remembered => io::Error::other(format!(
                "{error}. The server used these credentials when it last started. If they have \
                 moved, pass their directory with --credentials"
            )),
            _ => error,
        })
    };
    let credentials = identity.credentials.as_ref().map(read).transpose()?;
    let is_told = credentials.is_some() || settings.protection == Protection::Insecure;
    let reach = if is_told { Reach::Anywhere } else { Reach::Loopback };
    let named = |error| io::Error::other(format!("{}: {error}", identity.listen));
    let listen = identity.listen.resolve().map_err(named)?[0];
    // A link checks the addresses of a host when it has them.
    let mut peers = Store::addresses_on(disk);
    peers.retain(|node, _| *node != settings.me && settings.begin != Begin::Alone);
    peers.extend(given.clone());
    let all: Vec<SocketAddr> = peers.values().filter_map(Address::numeric).collect();
    allowed([&listen].into_iter().chain(&all), reach).map_err(io::Error::other)?; // rule 2
    let greeting = Greeting::of_store(settings.me, identity.cluster);
    let mut net = Net::open(greeting, listen, reach).map_err(named)?;
    identity.listen = identity.listen.clone().with_port(net.address()?.port());
    net.protect(credentials.as_ref().map(|credentials| credentials.tls().clone()));
    let waker = net.waker()?;
    Ok((net, credentials.map(|credentials| Door::new(credentials, waker))))
}

/// Writes to the disk what the server must know of its cluster, if it is not there. The others find
/// the server at the address `at`.
fn begin(
    disk: &mut Disk,
    settings: &Settings,
    given: &Addresses,
    at: &Address,
    net: &Net,
) -> io::Result<()> {
    let me = settings.me;
    if settings.begin == Begin::Moved && Store::gap_on(disk) == Some(Gap::Copy) {
        disk.append(Record::Member);
    }
    match &settings.begin {
        Begin::Alone | Begin::Restore(_) => {
            Store::leave_others(disk, me, at).map_err(io::Error::other)?;
        }
        _ if Store::knows_members(disk) || !given.is_empty() => {
            if Store::addresses_on(disk).is_empty() {
                disk.append(Record::Addresses(given.clone()));
            }
        }
        Begin::Join(member, replace) => {
            Store::prepare(disk, join::ask(member, (me, at), *replace, net)?);
        }
        Begin::Own | Begin::Moved => {
            return Err(io::Error::other(format!(
                "{me} has no data. To start a new cluster, list all its servers with --peers. To \
                 add {me} to a running cluster, pass the address of any member: --join \
                 127.0.0.1:7001"
            )));
        }
    }
    Ok(())
}

/// A seed that differs from process to process.
fn entropy() -> u64 {
    Key::new(Clocks::default().wall().as_nanos()).derive(u64::from(std::process::id())).at(0)
}
