//! Peer connections. Each pair of machines has one per direction, opened by the sender.
//!
//! The node already tolerates lost messages, so a link drops anything that it can't deliver. It
//! needs neither acknowledgements nor a long queue.
//!
//! A connection starts with a handshake and the sender's ID (2 bytes). Each message is prefixed
//! with its length (4 bytes). Any error closes the connection, because the stream may contain a
//! partial frame.

use std::io::{self, BufReader, BufWriter, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::mpsc::{Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

use splitbrain::{NodeId, ms};

use super::input::{Inbox, Input};

const HANDSHAKE: [u8; 8] = *b"store/1\n";
/// A snapshot is sent as one message, so this also limits the size of a shard.
const MAX_MESSAGE_BYTES: u32 = 256 << 20;
/// New messages are dropped once a peer's queue holds this many bytes.
const MAX_QUEUE_BYTES: usize = 4 << 20;
const RECONNECT_DELAY: Duration = ms(50);
/// The timeout for connecting to a peer and for each write.
const IO_TIMEOUT: Duration = ms(2_000);
/// Idle connections must time out, because a machine that loses power never closes them.
const IDLE_TIMEOUT: Duration = ms(60_000);

/// The outgoing connection to one peer.
pub struct Link {
    queue: Sender<Vec<u8>>,
    queued_bytes: Arc<AtomicUsize>,
}

impl Link {
    /// Starts a thread that connects to the peer and writes the queued messages.
    pub fn start(me: NodeId, address: SocketAddr) -> Self {
        let (queue, messages) = channel::<Vec<u8>>();
        let link = Self { queue, queued_bytes: Arc::default() };
        let queued_bytes = Arc::clone(&link.queued_bytes);
        thread::spawn(move || {
            //|cluster // TODO store-cluster: write each message, connecting first if necessary.
            //|cluster // Wait `RECONNECT_DELAY` between attempts, and drop any message that you
            //|cluster // can't deliver.
            //|cluster drop(messages);
            //<cluster
            let (mut stream, mut next_try) = (None, Instant::now());
            for message in messages {
                queued_bytes.fetch_sub(message.len(), Relaxed); //<backpressure
                if stream.is_none() && Instant::now() >= next_try {
                    stream = connect(me, address).ok();
                    next_try = Instant::now() + RECONNECT_DELAY;
                }
                stream.take_if(|stream| write_frame(stream, &message).is_err());
            }
            //>
        });
        link
    }

    /// Queues a message, or drops it if there is no room. Never blocks.
    pub fn send(&self, message: Vec<u8>) {
        //|backpressure // TODO store-backpressure: update `queued_bytes` here and in the writer
        //|backpressure // thread, and enforce the size limits.
        //|backpressure _ = self.queue.send(message);
        //<backpressure
        if message.len() > MAX_MESSAGE_BYTES as usize {
            eprintln!("warning: a message of {} bytes is too long to be sent", message.len());
        } else if self.queued_bytes.load(Relaxed) < MAX_QUEUE_BYTES {
            self.queued_bytes.fetch_add(message.len(), Relaxed);
            _ = self.queue.send(message);
        }
        //>
    }
}

fn connect(me: NodeId, address: SocketAddr) -> io::Result<BufWriter<TcpStream>> {
    //|cluster // TODO store-cluster: connect with timeouts, call `set_nodelay`, and send
    //|cluster // `HANDSHAKE` and this machine's ID.
    //|cluster Err(io::ErrorKind::Unsupported.into())
    //<cluster
    let stream = TcpStream::connect_timeout(&address, IO_TIMEOUT)?;
    stream.set_nodelay(true)?;
    stream.set_write_timeout(Some(IO_TIMEOUT))?;
    let mut stream = BufWriter::new(stream);
    stream.write_all(&HANDSHAKE)?;
    stream.write_all(&me.0.to_le_bytes())?;
    Ok(stream)
    //>
}

fn write_frame(stream: &mut impl Write, message: &[u8]) -> io::Result<()> {
    //|cluster // TODO store-cluster: write the length and the message, and then flush.
    //|cluster Ok(())
    //<cluster
    let length = u32::try_from(message.len()).map_err(io::Error::other)?;
    stream.write_all(&length.to_le_bytes())?;
    stream.write_all(message)?;
    stream.flush()
    //>
}

/// Passes the messages from an incoming connection to the node.
pub fn receive(stream: &TcpStream, inbox: &Inbox) -> io::Result<()> {
    //|cluster // TODO store-cluster: check the handshake, read the sender's ID, and then read
    //|cluster // frames in a loop.
    //|cluster Ok(())
    //<cluster
    stream.set_read_timeout(Some(IDLE_TIMEOUT))?;
    let mut stream = BufReader::new(stream);
    if read_array(&mut stream)? != HANDSHAKE {
        return Err(io::ErrorKind::InvalidData.into());
    }
    let from = NodeId(u16::from_le_bytes(read_array(&mut stream)?));
    loop {
        inbox.send(Input::Message(from, read_frame(&mut stream)?)).map_err(io::Error::other)?;
    }
    //>
}

fn read_frame(stream: &mut impl Read) -> io::Result<Vec<u8>> {
    //|cluster // TODO store-cluster: read one frame in the format that `write_frame` uses.
    //|cluster Err(io::ErrorKind::UnexpectedEof.into())
    //<cluster
    let length = u32::from_le_bytes(read_array(stream)?);
    //<backpressure
    if length > MAX_MESSAGE_BYTES {
        return Err(io::ErrorKind::InvalidData.into());
    }
    //>
    // Grow the buffer as data arrives, instead of trusting the declared length.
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
