//! A supervisor's end of the shared storage.

use std::collections::VecDeque;
use std::fs::File;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::Path;

use anyhow::{Context, Result, bail};
use rustix::fs::{Mode, OFlags};

use super::link::{self, Reply, Request};
use crate::supervisor::clock::SECOND;
use crate::supervisor::fs::{FileId, PendingSync, Scope};
use crate::supervisor::tracee::procfs::fd_path;

pub(crate) struct Client {
    /// The storage's socket file, which is outside the root of a container.
    socket: OwnedFd,
    /// The simulator's time. The machine's own clock stops while it is suspended.
    now: u64,
    /// The devices that it has mounted, each with whether it is a view of the host's files.
    pub(crate) devices: Vec<(u64, bool)>,
    /// Each completes along with the sync of the machine's own disk that has this number.
    syncs: VecDeque<(u64, PendingSync)>,
    pub(crate) has_mappings: bool,
    next_scan: u64,
    /// See [`Notice::Waits`](crate::shared_files::Notice::Waits).
    pub(crate) waits: bool,
}

impl Client {
    pub(crate) fn new(socket: &Path) -> Result<Self> {
        let socket = rustix::fs::open(socket, OFlags::PATH | OFlags::CLOEXEC, Mode::empty());

        Ok(Self {
            socket: socket.context("failed to find the shared storage")?,
            now: 0,
            devices: Vec::new(),
            syncs: VecDeque::new(),
            has_mappings: false,
            next_scan: 0,
            waits: false,
        })
    }

    /// Returns a mount that is not attached anywhere yet.
    pub(crate) fn mount(&mut self, place: &Path) -> Result<File> {
        let (Reply::Mounted { is_view }, Some(mount)) =
            self.ask(&Request::Mount(place.into()), None)?
        else {
            bail!("the shared storage sent no mount");
        };

        self.devices.push((rustix::fs::fstat(&mount)?.st_dev, is_view));
        Ok(mount.into())
    }

    /// Must be called before the machine's threads run.
    pub(crate) fn advance(&mut self, now: u64) -> Result<()> {
        self.now = now;
        if self.has_mappings && self.next_scan <= now {
            self.next_scan = now + SECOND;
            self.tell(&Request::ScheduleScan, None)?;
        }
        Ok(())
    }

    pub(crate) fn start_sync(&mut self, number: u64, scope: Scope<FileId>) -> Result<()> {
        if let (Reply::Syncing(sync), _) = self.ask(&Request::StartSync(scope), None)? {
            self.syncs.push_back((number, sync));
        }
        Ok(())
    }

    pub(crate) fn finish_syncs(&mut self, has_completed: impl Fn(u64) -> bool) -> Result<()> {
        while let Some((_, sync)) = self.syncs.pop_front_if(|(number, _)| has_completed(*number)) {
            self.tell(&Request::FinishSync(sync), None)?;
        }
        Ok(())
    }

    /// The machine's programs are gone, and so are their mappings and unfinished syncs.
    pub(crate) fn forget_programs(&mut self) {
        self.syncs.clear();
        self.has_mappings = false;
    }

    pub(crate) fn tell(&self, request: &Request, file: Option<&File>) -> Result<()> {
        self.ask(request, file).map(drop)
    }

    fn ask(&self, request: &Request, file: Option<&File>) -> Result<(Reply, Option<OwnedFd>)> {
        let exchange = || {
            let stream = UnixStream::connect(fd_path(&self.socket))?;
            link::send(&stream, &(self.now, request), file.map(AsFd::as_fd))?;
            link::receive(&stream)
        };

        match exchange().context("failed to reach the shared storage")? {
            (Reply::Failed(why), _) => bail!(why),
            reply => Ok(reply),
        }
    }
}
