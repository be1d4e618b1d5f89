//! The connections between servers.
//!
//! Each server dials every other one, and sends its messages on that connection, each preceded
//! by its length. Messages may be dropped at any time, because Raft resends what matters.
//!
//! After a partition or a power cut, TCP can take minutes to recover or to give up, and writes
//! succeed in the meantime. The receiver therefore sends keepalive bytes in the other direction,
//! and the sender reconnects when they stop.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::sync::mpsc::{self, Receiver, Sender};
use tokio::time::{sleep, timeout};

use crate::codec::Codec;
use crate::config::ServerId;
use crate::raft::{Envelope, Event, Inbox};

const QUEUE_CAPACITY: usize = 64;
const RECONNECT_DELAY: Duration = Duration::from_millis(100);
const KEEPALIVE_INTERVAL: Duration = Duration::from_millis(250);
const SILENCE_TIMEOUT: Duration = Duration::from_secs(1);

/// The queues of messages for the other servers.
pub struct Peers {
    queues: BTreeMap<ServerId, Sender<Envelope>>,
}

impl Peers {
    pub fn connect(addresses: &BTreeMap<ServerId, SocketAddr>) -> Self {
        let mut queues = BTreeMap::new();

        for (&id, &address) in addresses {
            let (sender, queue) = mpsc::channel(QUEUE_CAPACITY);
            tokio::spawn(stay_connected(address, queue));
            queues.insert(id, sender);
        }

        Self { queues }
    }

    pub fn ids(&self) -> Vec<ServerId> {
        self.queues.keys().copied().collect()
    }

    /// Drops the message if the queue is full, so that a slow peer never delays the node.
    pub fn send(&self, to: ServerId, envelope: Envelope) {
        if let Some(queue) = self.queues.get(&to) {
            let _ = queue.try_send(envelope);
        }
    }
}

/// Serves a connection that another server has dialed.
pub async fn serve(mut stream: TcpStream, inbox: Inbox) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let (reader, writer) = stream.split();

    tokio::select! {
        result = receive_messages(reader, inbox) => result,
        result = send_keepalives(writer) => result,
    }
}

async fn receive_messages(reader: ReadHalf<'_>, inbox: Inbox) -> io::Result<()> {
    let mut reader = BufReader::new(reader);

    loop {
        // The buffer grows as bytes arrive, so a false length allocates nothing.
        let length = reader.read_u64().await?;
        let mut bytes = Vec::new();
        (&mut reader).take(length).read_to_end(&mut bytes).await?;

        let envelope = Envelope::decode(&mut bytes.as_slice()).ok_or(ErrorKind::InvalidData)?;
        inbox.send(Event::Message(envelope)).await.map_err(|_| ErrorKind::BrokenPipe)?;
    }
}

async fn send_keepalives(mut writer: WriteHalf<'_>) -> io::Result<()> {
    loop {
        sleep(KEEPALIVE_INTERVAL).await;
        writer.write_u8(0).await?;
    }
}

async fn stay_connected(address: SocketAddr, mut queue: Receiver<Envelope>) {
    while dial(address, &mut queue).await.is_err() {
        // What was queued for a broken connection is out of date.
        while queue.try_recv().is_ok() {}

        sleep(RECONNECT_DELAY).await;
    }
}

/// Sends messages until the connection fails or the node stops.
async fn dial(address: SocketAddr, queue: &mut Receiver<Envelope>) -> io::Result<()> {
    let mut stream = timeout(SILENCE_TIMEOUT, TcpStream::connect(address)).await??;
    stream.set_nodelay(true)?;
    let (reader, writer) = stream.split();

    tokio::select! {
        result = send_messages(writer, queue) => result,
        result = expect_keepalives(reader) => result,
    }
}

async fn send_messages(
    mut writer: WriteHalf<'_>,
    queue: &mut Receiver<Envelope>,
) -> io::Result<()> {
    while let Some(envelope) = queue.recv().await {
        let mut bytes = Vec::new();
        envelope.encode(&mut bytes);

        let length = (bytes.len() as u64).to_be_bytes();
        writer.write_all(&[&length[..], &bytes].concat()).await?;
    }

    Ok(())
}

async fn expect_keepalives(mut reader: ReadHalf<'_>) -> io::Result<()> {
    loop {
        timeout(SILENCE_TIMEOUT, reader.read_u8()).await??;
    }
}
