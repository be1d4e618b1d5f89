//! Carries Raft's messages between the servers.
//!
//! Each server opens a connection to every other, and sends its messages there, each after its
//! length. A message arrives at most once. Raft resends what matters, so we drop messages when a
//! peer is slow or unreachable, and never make the node wait.
//!
//! TCP can take minutes to notice that a peer is gone, or that a partition has healed. So the
//! receiver sends keepalive bytes back, and the sender reconnects when they stop.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Result, ensure};
use protobuf::Message as _;
use raft::eraftpb::Message;
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::{self, Receiver, Sender};
use tokio::time::{sleep, timeout};

use crate::node::{Event, Inbox, MAX_BATCH};

/// Enough for the messages that one batch of events causes.
const QUEUE_LENGTH: usize = 2 * MAX_BATCH;

const RETRY_DELAY: Duration = Duration::from_millis(100);
const KEEPALIVE_INTERVAL: Duration = Duration::from_millis(250);
const PEER_TIMEOUT: Duration = Duration::from_millis(1500);

pub struct Transport {
    queues: BTreeMap<u64, Sender<Message>>,
}

impl Transport {
    /// Starts a task for each of the other servers, which keeps a connection to it.
    pub fn connect(own_id: u64, addresses: &[SocketAddr]) -> Self {
        let mut queues = BTreeMap::new();

        for (id, &address) in (1..).zip(addresses) {
            if id != own_id {
                let (queue, messages) = mpsc::channel(QUEUE_LENGTH);
                tokio::spawn(stay_connected(address, messages));
                queues.insert(id, queue);
            }
        }

        Self { queues }
    }

    /// Queues a message, or drops it if the queue is full.
    pub fn send(&self, message: Message) {
        if let Some(queue) = self.queues.get(&message.to) {
            let _ = queue.try_send(message);
        }
    }
}

pub async fn listen(listener: TcpListener, inbox: Inbox) {
    loop {
        tokio::spawn(receive(accept(&listener).await, inbox.clone()));
    }
}

/// Waits for a connection. An error, such as a lack of file descriptors, tends to pass.
pub async fn accept(listener: &TcpListener) -> TcpStream {
    loop {
        match listener.accept().await {
            Ok((stream, _)) => return stream,
            Err(error) => eprintln!("cannot accept a connection: {error}"),
        }

        sleep(RETRY_DELAY).await;
    }
}

async fn stay_connected(address: SocketAddr, mut messages: Receiver<Message>) {
    loop {
        if let Ok(Ok(stream)) = timeout(PEER_TIMEOUT, TcpStream::connect(address)).await
            && let Err(error) = send(stream, &mut messages).await
        {
            eprintln!("lost the connection to {address}: {error}");
        }

        // These would be stale by the time the peer is back.
        while messages.try_recv().is_ok() {}

        sleep(RETRY_DELAY).await;
    }
}

async fn send(mut stream: TcpStream, messages: &mut Receiver<Message>) -> Result<()> {
    stream.set_nodelay(true)?;
    let (reader, writer) = stream.split();

    tokio::try_join!(write_messages(writer, messages), read_keepalives(reader))?;
    Ok(())
}

async fn receive(mut stream: TcpStream, inbox: Inbox) -> Result<()> {
    let (reader, writer) = stream.split();

    tokio::try_join!(read_messages(reader, inbox), write_keepalives(writer))?;
    Ok(())
}

async fn write_messages(mut writer: WriteHalf<'_>, messages: &mut Receiver<Message>) -> Result<()> {
    while let Some(message) = messages.recv().await {
        let mut frame = message.compute_size().to_be_bytes().to_vec();
        message.write_to_vec(&mut frame)?;
        writer.write_all(&frame).await?;
    }

    Ok(())
}

async fn read_messages(reader: ReadHalf<'_>, inbox: Inbox) -> Result<()> {
    let mut reader = BufReader::new(reader);

    loop {
        // The buffer grows as bytes arrive, so a wrong length can't exhaust our memory.
        let length = reader.read_u32().await?;
        let mut frame = Vec::new();
        (&mut reader).take(length.into()).read_to_end(&mut frame).await?;
        ensure!(frame.len() == length as usize, "the connection ended within a message");

        let message = Message::parse_from_bytes(&frame)?;
        inbox.send(Event::Message(Box::new(message))).await?;
    }
}

async fn write_keepalives(mut writer: WriteHalf<'_>) -> Result<()> {
    loop {
        writer.write_u8(0).await?;
        sleep(KEEPALIVE_INTERVAL).await;
    }
}

async fn read_keepalives(mut reader: ReadHalf<'_>) -> Result<()> {
    loop {
        timeout(PEER_TIMEOUT, reader.read_u8()).await??;
    }
}
