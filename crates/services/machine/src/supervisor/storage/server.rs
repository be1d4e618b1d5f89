//! The storage's process. It follows the simulator's orders, and answers the supervisors' requests.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;

use anyhow::{Context, Result};
use rustix::event::{PollFd, PollFlags, poll};
use splitbrain_core::DiskLoss;

use super::files::Files;
use super::link::{self, Reply, Request};
use super::stores::{ROOT, Stores};
use crate::storage::{Order, Plan};
use crate::supervisor::databases::Databases;
use crate::supervisor::descriptor::Descriptor;
use crate::supervisor::fs::{Change, Disk, FileId, Naming};
use crate::supervisor::namespaces;
use crate::supervisor::tracee::procfs::fd_path;
use crate::wire::{self, MachineEvent, Report};

struct Server {
    stores: Stores,
    disk: Disk,
    has_power_cuts: bool,
    /// The disk knows a file by one number, but the stores are on several devices.
    numbers: BTreeMap<FileId, u64>,
    /// The change that the current call is about to make.
    pending: Option<Change>,
    databases: Databases,
    files: Option<Files>,
    now: u64,
}

pub(crate) fn serve() -> Result<()> {
    namespaces::die_with_parent()?;
    namespaces::enter_storage()?;
    namespaces::set_limits()?;

    let mut orders = File::from(io::stdin().as_fd().try_clone_to_owned()?);
    let mut reports = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    let plan: Plan = wire::read(&mut orders)?;
    let listener = listen(&plan.socket).context("failed to create the storage's socket")?;
    let mut server = Server::new(plan)?;
    wire::write(&mut reports, &Report::default())?;

    loop {
        let mut sources =
            [PollFd::new(&listener, PollFlags::IN), PollFd::new(&orders, PollFlags::IN)];
        poll(&mut sources, None)?;

        if sources[0].revents().contains(PollFlags::IN) {
            server.answer(&listener.accept()?.0)?;
        } else if let Ok(order) = wire::read(&mut orders) {
            wire::write(&mut reports, &server.follow(order)?)?;
        } else {
            return Ok(());
        }
    }
}

/// The whole path may be too long for the address of a socket.
fn listen(socket: &Path) -> Result<UnixListener> {
    let (parent, name) = socket.parent().zip(socket.file_name()).context("it has no name")?;
    let directory = File::open(parent)?;
    Ok(UnixListener::bind(fd_path(&directory).join(name))?)
}

impl Server {
    fn new(Plan { setup, stores, has_power_cuts, .. }: Plan) -> Result<Self> {
        let stores = Stores::new(&setup, stores)?;
        let mut disk = Disk::default();
        if has_power_cuts {
            stores.add_backups(&mut disk)?;
        }

        Ok(Self {
            stores,
            disk,
            has_power_cuts,
            numbers: BTreeMap::new(),
            pending: None,
            databases: Databases::default(),
            files: None,
            now: 0,
        })
    }

    fn follow(&mut self, order: Order) -> Result<Report> {
        let mut report = Report::default();
        match order {
            Order::PowerCut { now, loss } => report = self.cut_power(now, loss)?,
            Order::Follow => {
                self.databases = Databases::default();
                self.databases.is_active = true;
                self.files = Some(Files::new(&self.stores.all));
            }
            Order::ReportChanges => {
                report.files = self.files.as_mut().map(Files::take_changes).unwrap_or_default();
                report.databases = self.databases.take_changes();
                for database in &mut report.databases {
                    database.path = place_of(Path::new(&database.path));
                }
            }
            Order::Save => self.stores.save().context("failed to save the shared storage")?,
            Order::CopyDatabase { place, target } => self.stores.copy_database(&place, &target)?,
        }
        Ok(report)
    }

    fn cut_power(&mut self, now: u64, loss: DiskLoss) -> Result<Report> {
        self.advance(now)?;
        let (lost, damage) =
            self.disk.crash(0, loss, now, &place_of).context("failed to undo a shared write")?;

        let untested = self.disk.untested_files();
        let effects = untested.map(|(limit, file)| MachineEvent::NotTested(limit, place_of(file)));
        Ok(Report { lost, damage, effects: effects.collect(), ..Report::default() })
    }

    fn answer(&mut self, stream: &UnixStream) -> Result<()> {
        let ((now, request), file) = link::receive::<(u64, Request)>(stream)?;
        self.advance(now)?;

        let failed = |error: anyhow::Error| (Reply::Failed(format!("{error:#}")), None);
        let (reply, mount) = self.handle(request, file.as_ref()).unwrap_or_else(failed);
        Ok(link::send(stream, &reply, mount.as_ref().map(AsFd::as_fd))?)
    }

    /// It cannot tell when the last machine unmaps a file, so it keeps tracking all of them.
    fn advance(&mut self, now: u64) -> Result<()> {
        self.now = self.now.max(now);
        let mapped = self.disk.mapped.inodes().collect();
        Ok(self.disk.write_back(self.now, || mapped)?)
    }

    fn handle(
        &mut self,
        request: Request,
        file: Option<&OwnedFd>,
    ) -> Result<(Reply, Option<OwnedFd>)> {
        let attached = || file.map(fd_path).context("the request has no file");

        match request {
            Request::Mount(place) => {
                let (mount, is_view) = self.stores.mount(&place)?;
                return Ok((Reply::Mounted { is_view }, Some(mount)));
            }
            Request::Name(naming) => self.before_naming(naming.map(|it| Path::new(ROOT).join(it))),
            _ if !self.has_power_cuts => {}
            Request::Write { file, place, offset, length } => {
                if let Some(place) = place {
                    self.follow_write(&Path::new(ROOT).join(place), offset, length);
                }
                let (path, inode) = (attached()?, self.number(file));
                self.pending =
                    Some(self.disk.before_write(&path, inode, offset, length, self.now)?);
            }
            Request::Record(files) => {
                let inodes = files.into_iter().map(|file| self.number(file)).collect();
                if let Some(change) = self.pending.take() {
                    self.disk.record(change, inodes, Vec::new(), self.now)?;
                }
            }
            Request::StartSync(scope) => {
                let scope = scope.map(|file| self.number(file));
                self.disk.scan(&scope, self.now)?;
                return Ok((Reply::Syncing(self.disk.plan_sync(scope)), None));
            }
            Request::FinishSync(sync) => self.disk.finish_sync(&sync),
            Request::Map(file) => {
                let inode = self.number(file);
                self.disk.mapped.add(inode, &attached()?)?;
            }
            Request::Track(file) => {
                let inode = self.number(file);
                self.disk.mapped.track(inode)?;
                self.disk.schedule_scan(self.now);
            }
            Request::ScheduleScan => self.disk.schedule_scan(self.now),
        }
        Ok((Reply::Done, None))
    }

    fn before_naming(&mut self, naming: Naming) {
        if let Naming::Rename { from, .. } = &naming {
            self.stores.before_rename(from);
        }

        match (&mut self.files, &naming) {
            (Some(files), Naming::Create(path) | Naming::Remove(path)) => files.before_change(path),
            (Some(files), Naming::Rename { from, to }) => files.before_rename(from, to),
            (None, _) => {}
        }

        if self.has_power_cuts {
            self.pending = self.disk.before_naming(naming);
        }
    }

    fn follow_write(&mut self, path: &Path, offset: u64, length: u64) {
        let Some(files) = &mut self.files else { return };
        files.before_change(path);

        let is_truncation = length == u64::MAX || length == 0;
        let file = File::open(path).ok().and_then(|file| Descriptor::new(file.into()).ok());
        if let Some(file) = file.filter(|_| !is_truncation) {
            self.databases.before_write(&file, Some(offset), length);
        }
    }

    fn number(&mut self, file: FileId) -> u64 {
        let next = self.numbers.len() as u64;
        *self.numbers.entry(file).or_insert(next)
    }
}

fn place_of(path: &Path) -> String {
    path.strip_prefix(ROOT).unwrap_or(path).to_string_lossy().into()
}
