//! Does for the command in splitbrain's own container what only the host can do.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::net::TcpStream;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread;

use anyhow::{Context, Result};
use splitbrain_images::host::{Request, read_message, respond, splice};
use splitbrain_images::{Engine, resolve_compose};
use splitbrain_stack_init::Tests;

use super::shares::Shares;

/// The connections that have arrived at a port.
type Backlog = Arc<Mutex<Receiver<TcpStream>>>;

pub(super) struct Server {
    engine: Engine,
    pub(super) shares: Shares,
    advice: Option<String>,
    tests: Vec<OsString>,
    ports: Mutex<BTreeMap<u16, Backlog>>,
    /// The request for the next signal.
    awaits_signal: Mutex<Option<UnixStream>>,
    /// The exit status that the command has reported.
    pub(super) status: OnceLock<u8>,
}

impl Server {
    pub(super) fn new(
        engine: Engine,
        shares: Shares,
        advice: Option<String>,
        tests: Vec<OsString>,
    ) -> Self {
        let (ports, awaits_signal, status) = Default::default();
        Self { engine, shares, advice, tests, ports, awaits_signal, status }
    }

    pub(super) fn serve(self: &Arc<Self>, connection: UnixStream) {
        let server = Arc::clone(self);
        thread::spawn(move || server.handle(connection));
    }

    /// Returns whether the command was there to take it.
    pub(super) fn pass_signal(&self, signal: i32) -> bool {
        let connection = lock(&self.awaits_signal).take();
        connection.is_some_and(|connection| respond(&connection, Ok(signal)).is_ok())
    }

    fn handle(&self, mut connection: UnixStream) -> Result<()> {
        match read_message(&connection)? {
            Request::Fingerprint => respond(&connection, Ok(splitbrain_sources::fingerprint())),
            Request::Advice => respond(&connection, Ok(&self.advice)),
            Request::Compose { files } => respond(&connection, self.compose(&files)),
            Request::Pull { name } => respond(&connection, self.engine.pull(&name)),
            Request::Build { build, tag, secrets } => {
                respond(&connection, self.engine.build(&build, &tag, &secrets))
            }
            Request::Save { id } => match self.engine.archive(&id) {
                Ok(mut archive) => {
                    respond(&connection, Ok(()))?;
                    Ok(io::copy(&mut archive, &mut connection).map(drop)?)
                }
                Err(why) => respond(&connection, Err::<(), _>(why)),
            },
            Request::IsTracked { directory, name } => {
                respond(&connection, splitbrain_stack_init::is_tracked(&directory, &name))
            }
            Request::Listen { port } => respond(&connection, self.listen(port)),
            Request::Accept { port } => {
                let backlog = lock(&self.ports).get(&port).cloned().context("it is not open")?;
                let browser = lock(&backlog).recv()?;
                respond(&connection, Ok(()))?;
                Ok(splice(&connection, &browser)?)
            }
            Request::RunTests { urls } => {
                respond(&connection, Tests::start(&self.tests, &urls).and_then(|mut it| it.wait()))
            }
            Request::Signal => {
                *lock(&self.awaits_signal) = Some(connection);
                Ok(())
            }
            Request::Exit { status } => {
                _ = self.status.set(status);
                respond(&connection, Ok(()))
            }
        }
    }

    /// With `replay --watch`, the file may have changed since the container started.
    fn compose(&self, files: &[PathBuf]) -> Result<Option<String>> {
        let resolved = resolve_compose(files)?;
        if let Some(json) = &resolved {
            self.shares.ensure_complete(json)?;
        }
        Ok(resolved)
    }

    fn listen(&self, port: u16) -> Result<u16> {
        let listeners = splitbrain_stack_init::listen(port)?;
        let port = listeners[0].local_addr()?.port();

        let (sender, backlog) = channel();
        for listener in listeners {
            let sender = sender.clone();
            thread::spawn(move || listener.incoming().flatten().try_for_each(|it| sender.send(it)));
        }

        lock(&self.ports).insert(port, Arc::new(Mutex::new(backlog)));
        Ok(port)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
