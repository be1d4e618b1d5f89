//! A threaded server whose Redis calls name the line that makes them. It deadlocks on an error.

use std::io::{BufRead, BufReader, BufWriter, IoSlice, Read, Result, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Mutex;

static LOCK: Mutex<()> = Mutex::new(());

fn main() -> Result<()> {
    let port = std::env::var("PORT").expect("splitbrain sets it");
    for client in TcpListener::bind(format!("0.0.0.0:{port}"))?.incoming() {
        std::thread::spawn(|| serve(&client?));
    }
    Ok(())
}

fn serve(mut client: &TcpStream) -> Result<()> {
    let lines = BufReader::new(client).lines().map_while(Result::ok);
    lines.take_while(|it| !it.is_empty()).for_each(drop);
    let _first = LOCK.lock(); // waits
    if count().is_err() {
        let _second = LOCK.lock(); // waits
    }
    client.write_all(b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 0\r\n\r\n")
}

fn count() -> Result<()> {
    let mut cache = &TcpStream::connect("cache:6379")?;
    cache.write_all(&tagged(line!()))?;
    receive(cache)?;
    _ = cache.write_vectored(&[IoSlice::new(&tagged(line!()))])?;
    receive(cache)?;
    inlined(cache)?;
    buffered(cache)
}

#[inline(always)]
fn inlined(mut cache: &TcpStream) -> Result<()> {
    cache.write_all(&tagged(line!()))?;
    receive(cache)
}

/// An overflow, a flush and a drop all send what an earlier line wrote.
fn buffered(cache: &TcpStream) -> Result<()> {
    let command = incr("no-line");
    let mut writer = BufWriter::with_capacity(command.len() + 1, cache);
    writer.write_all(&command)?;
    writer.write_all(&command)?;
    receive(cache)?;
    writer.flush()?;
    receive(cache)?;
    writer.write_all(&command)?;
    drop(writer);
    receive(cache)
}

fn tagged(line: u32) -> Vec<u8> {
    incr(&format!("line-{line}"))
}

fn incr(key: &str) -> Vec<u8> {
    format!("*2\r\n$4\r\nINCR\r\n${}\r\n{key}\r\n", key.len()).into()
}

fn receive(mut cache: &TcpStream) -> Result<()> {
    cache.read(&mut [0; 64]).map(drop)
}
