//! Carries many connections between splitbrain and its container over one pair of pipes.
//!
//! The pipes are the stdin and stdout of the container's first process. They work with every
//! engine, even across the virtual machine on a Mac, so the container needs no network. They also
//! close however splitbrain ends, which stops the container.
//!
//! Only the container opens connections. Each frame has a connection's number, a length and that
//! many bytes. A length of zero ends one direction.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read, Write};
use std::net::Shutdown;
use std::os::unix::net::UnixStream;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;

const FRAME_BYTES_MAX: u32 = 64 << 10;
/// A connection whose reader is this many frames behind delays the others.
const FRAMES_MAX: usize = 1024;
/// In place of a length, this says that nobody reads the connection any more.
const RESET: u32 = u32::MAX;

pub struct Link {
    output: Mutex<Option<Box<dyn Write + Send>>>,
    /// Where the incoming bytes of each connection go.
    connections: Mutex<BTreeMap<u32, SyncSender<Vec<u8>>>>,
    reset: Mutex<BTreeSet<u32>>,
}

impl Link {
    pub fn new(output: impl Write + Send + 'static) -> Arc<Self> {
        let (connections, reset) = Default::default();
        Arc::new(Self { output: Mutex::new(Some(Box::new(output))), connections, reset })
    }

    /// Delivers frames until the input ends. `on_open` gets each connection that the peer opens.
    pub fn receive(
        self: &Arc<Self>,
        input: impl Read,
        on_open: impl Fn(UnixStream),
    ) -> io::Result<()> {
        let result = self.receive_frames(input, on_open);
        lock(&self.connections).clear();
        result
    }

    pub fn close(&self) {
        lock(&self.output).take();
    }

    /// Makes a socket the local end of a connection.
    pub(crate) fn attach(self: &Arc<Self>, number: u32, socket: UnixStream) -> io::Result<()> {
        let (sender, frames) = sync_channel(FRAMES_MAX);
        lock(&self.connections).insert(number, sender);

        let (link, writer) = (Arc::clone(self), socket.try_clone()?);
        thread::spawn(move || link.deliver(number, &frames, writer));

        let link = Arc::clone(self);
        thread::spawn(move || link.collect(number, socket));
        Ok(())
    }

    fn receive_frames(
        self: &Arc<Self>,
        mut input: impl Read,
        on_open: impl Fn(UnixStream),
    ) -> io::Result<()> {
        while let Ok(number) = read_number(&mut input) {
            match read_number(&mut input)? {
                0 => _ = lock(&self.connections).remove(&number),
                RESET => _ = lock(&self.reset).insert(number),
                length @ ..=FRAME_BYTES_MAX => {
                    let mut bytes = vec![0; length as usize];
                    input.read_exact(&mut bytes)?;

                    if !lock(&self.connections).contains_key(&number) {
                        let (own, other) = UnixStream::pair()?;
                        self.attach(number, own)?;
                        on_open(other);
                    }

                    let connection = lock(&self.connections).get(&number).cloned();
                    _ = connection.map(|connection| connection.send(bytes));
                }
                _ => return Err(io::ErrorKind::InvalidData.into()),
            }
        }
        Ok(())
    }

    fn deliver(&self, number: u32, frames: &Receiver<Vec<u8>>, mut socket: UnixStream) {
        if frames.iter().any(|bytes| socket.write_all(&bytes).is_err()) {
            _ = self.send(number, RESET, &[]);
        }
        _ = socket.shutdown(Shutdown::Write);
    }

    fn collect(&self, number: u32, mut socket: UnixStream) -> io::Result<()> {
        let mut buffer = vec![0; FRAME_BYTES_MAX as usize];
        loop {
            let count = match socket.read(&mut buffer) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                result => result.unwrap_or(0),
            };

            if lock(&self.reset).remove(&number) {
                _ = socket.shutdown(Shutdown::Both);
                return self.send(number, 0, &[]);
            }

            let length = u32::try_from(count).expect("it fits into the buffer");
            self.send(number, length, &buffer[..count])?;
            if count == 0 {
                return Ok(());
            }
        }
    }

    fn send(&self, number: u32, length: u32, bytes: &[u8]) -> io::Result<()> {
        let mut output = lock(&self.output);
        let output = output.as_mut().ok_or(io::ErrorKind::BrokenPipe)?;

        output.write_all(&[&number.to_be_bytes()[..], &length.to_be_bytes(), bytes].concat())?;
        output.flush()
    }
}

fn read_number(input: &mut impl Read) -> io::Result<u32> {
    let mut bytes = [0; 4];
    input.read_exact(&mut bytes)?;
    Ok(u32::from_be_bytes(bytes))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A link whose peer runs `serve` for each connection.
    fn link_to(serve: fn(UnixStream)) -> Arc<Link> {
        let (near, far) = UnixStream::pair().expect("it can be made");
        let [link, _] = [near, far].map(|socket| {
            let link = Link::new(socket.try_clone().expect("it can be cloned"));
            let receiver = Arc::clone(&link);
            thread::spawn(move || {
                receiver.receive(socket, |it| _ = thread::spawn(move || serve(it)))
            });
            link
        });
        link
    }

    fn open(link: &Arc<Link>, number: u32) -> UnixStream {
        let (own, other) = UnixStream::pair().expect("it can be made");
        link.attach(number, own).expect("it can be attached");
        other
    }

    #[test]
    fn connections_keep_their_own_bytes_and_end_one_direction_at_a_time() {
        let link = link_to(|mut socket| {
            let mut bytes = Vec::new();
            socket.read_to_end(&mut bytes).unwrap();
            socket.write_all(&bytes).unwrap();
        });

        let mut sockets = [open(&link, 1), open(&link, 2)];
        for _ in 0..3 {
            sockets[0].write_all(&vec![0; 100_000]).unwrap();
            sockets[1].write_all(&vec![1; 100_000]).unwrap();
        }

        for (byte, mut socket) in (0..).zip(sockets) {
            socket.shutdown(Shutdown::Write).unwrap();
            let mut bytes = Vec::new();
            socket.read_to_end(&mut bytes).unwrap();
            assert!(bytes == vec![byte; 300_000]);
        }
    }

    #[test]
    fn a_writer_notices_that_the_reader_has_gone() {
        let mut socket = open(&link_to(drop), 1);

        let chunk = vec![0; FRAME_BYTES_MAX as usize];
        assert!((0..4 * FRAMES_MAX).any(|_| socket.write_all(&chunk).is_err()));
    }
}
