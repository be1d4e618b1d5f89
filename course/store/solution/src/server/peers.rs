//! The connections between machines: one for each direction, opened by the sender.
//!
//! IDEA        The node already survives lost messages. So a link drops what it cannot deliver, and
//!             needs neither acknowledgements nor a long queue.
//! RULES       A connection begins with a greeting and the sender's number (2 bytes). Each message
//!             follows its length (4 bytes). After any error, the connection is closed, because
//!             half a frame may be in it.

use std::io::{self, BufReader, BufWriter, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::mpsc::{Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

use splitbrain::{NodeId, ms};

use super::input::{Inbox, Input};

const GREETING: [u8; 8] = *b"store/1\n";
/// A snapshot of a shard is one message, so this limits the size of a shard.
const MESSAGE_BYTES_MAX: u32 = 256 << 20;
/// A queue with so many bytes takes no further message.
const QUEUE_BYTES_MAX: usize = 4 << 20;
const RECONNECT: Duration = ms(50);
/// How long a peer may take to accept a connection, or further bytes.
const PATIENCE: Duration = ms(2_000);
/// A machine that has lost its power never closes its connections.
const SILENCE_MAX: Duration = ms(60_000);

/// The way to one peer.
pub struct Link {
    queue: Sender<Vec<u8>>,
    queued_bytes: Arc<AtomicUsize>,
}

impl Link {
    /// Starts the thread that connects to a peer, and writes.
    pub fn start(me: NodeId, address: SocketAddr) -> Self {
        let (queue, messages) = channel::<Vec<u8>>();
        let link = Self { queue, queued_bytes: Arc::default() };
        let queued_bytes = Arc::clone(&link.queued_bytes);
        thread::spawn(move || {
            //|cluster // TODO store-cluster: write each message. Without a connection, make one, at
            //|cluster // most once in `RECONNECT`. Drop what you cannot deliver.
            //|cluster drop(messages);
            //<cluster
            let (mut stream, mut next_try) = (None, Instant::now());
            for message in messages {
                queued_bytes.fetch_sub(message.len(), Relaxed); //<backpressure
                if stream.is_none() && Instant::now() >= next_try {
                    stream = connect(me, address).ok();
                    next_try = Instant::now() + RECONNECT;
                }
                stream.take_if(|stream| write_frame(stream, &message).is_err());
            }
            //>
        });
        link
    }

    /// Queues the message, or drops it. It never waits.
    pub fn send(&self, message: Vec<u8>) {
        //|backpressure // TODO store-backpressure: count `queued_bytes`, here and in the thread,
        //|backpressure // and limit them.
        //|backpressure _ = self.queue.send(message);
        //<backpressure
        if message.len() > MESSAGE_BYTES_MAX as usize {
            eprintln!("warning: a message of {} bytes is too long to be sent", message.len());
        } else if self.queued_bytes.load(Relaxed) < QUEUE_BYTES_MAX {
            self.queued_bytes.fetch_add(message.len(), Relaxed);
            _ = self.queue.send(message);
        }
        //>
    }
}

fn connect(me: NodeId, address: SocketAddr) -> io::Result<BufWriter<TcpStream>> {
    //|cluster // TODO store-cluster: connect with timeouts and without delay, and greet.
    //|cluster Err(io::ErrorKind::Unsupported.into())
    //<cluster
    let stream = TcpStream::connect_timeout(&address, PATIENCE)?;
    stream.set_nodelay(true)?;
    stream.set_write_timeout(Some(PATIENCE))?;
    let mut stream = BufWriter::new(stream);
    stream.write_all(&GREETING)?;
    stream.write_all(&me.0.to_le_bytes())?;
    Ok(stream)
    //>
}

fn write_frame(stream: &mut impl Write, message: &[u8]) -> io::Result<()> {
    //|cluster // TODO store-cluster: the length, the bytes, and a flush.
    //|cluster Ok(())
    //<cluster
    let length = u32::try_from(message.len()).map_err(io::Error::other)?;
    stream.write_all(&length.to_le_bytes())?;
    stream.write_all(message)?;
    stream.flush()
    //>
}

/// Hands the messages of one connection to the node.
pub fn receive(stream: &TcpStream, inbox: &Inbox) -> io::Result<()> {
    //|cluster // TODO store-cluster: check the greeting, read the sender, and then frames without
    //|cluster // end.
    //|cluster Ok(())
    //<cluster
    stream.set_read_timeout(Some(SILENCE_MAX))?;
    let mut stream = BufReader::new(stream);
    if read_array(&mut stream)? != GREETING {
        return Err(io::ErrorKind::InvalidData.into());
    }
    let from = NodeId(u16::from_le_bytes(read_array(&mut stream)?));
    loop {
        inbox.send(Input::Message(from, read_frame(&mut stream)?)).map_err(io::Error::other)?;
    }
    //>
}

fn read_frame(stream: &mut impl Read) -> io::Result<Vec<u8>> {
    //|cluster // TODO store-cluster: read what `write_frame` has written.
    //|cluster Err(io::ErrorKind::UnexpectedEof.into())
    //<cluster
    let length = u32::from_le_bytes(read_array(stream)?);
    //<backpressure
    if length > MESSAGE_BYTES_MAX {
        return Err(io::ErrorKind::InvalidData.into());
    }
    //>
    // The buffer grows with the bytes that arrive, not with those that were announced.
    let mut message = Vec::new();
    if stream.take(length.into()).read_to_end(&mut message)? < length as usize {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(message)
    //>
}

fn read_array<const N: usize>(stream: &mut impl Read) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    stream.read_exact(&mut bytes)?;
    Ok(bytes)
}
