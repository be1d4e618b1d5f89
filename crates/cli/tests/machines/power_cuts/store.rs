//! A key-value server for Redis clients with a choice of storage bugs, and a client for it.
//!
//! The tests find the lines that a report must name by their comments.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, BufWriter, Result, Write};
use std::net::{TcpListener, TcpStream};
use std::path::PathBuf;
use std::sync::Mutex;
use std::time::Duration;

/// Longer than a sector, so that a power cut can tear it.
const LONG_RECORD: usize = 700;

struct Store {
    bug: String,
    directory: PathBuf,
    values: BTreeMap<String, String>,
}

fn main() -> Result<()> {
    let args = Vec::from_iter(std::env::args().skip(1));
    let [bug, port, directory] = &args[..] else { run_client(&args[0]) };
    let store = Mutex::new(Store::open(bug, directory)?);

    std::thread::scope(|scope| {
        for client in TcpListener::bind(format!("0.0.0.0:{port}"))?.incoming() {
            scope.spawn(|| serve(&store, &client?));
        }
        Ok(())
    })
}

fn serve(store: &Mutex<Store>, client: &TcpStream) -> Result<()> {
    let mut lines = BufReader::new(client).lines().map_while(Result::ok);

    while let Some(header) = lines.next() {
        let count: usize = header[1..].parse().expect("it is an array");
        let words = Vec::from_iter(lines.by_ref().take(2 * count).skip(1).step_by(2));
        let mut store = store.lock().expect("no thread panics");

        if let [_, key, value] = &words[..] {
            store.set(key, value)?;
            respond(client, "+OK")?; // acknowledges
        } else {
            let value = store.values.get(&words[1]).map(|it| format!("${}\r\n{it}", it.len()));
            respond(client, value.as_deref().unwrap_or("$-1"))?; // reads
        }
    }
    Ok(())
}

fn respond(client: &TcpStream, response: &str) -> Result<()> {
    let mut writer = BufWriter::new(client);
    write!(writer, "{response}\r\n")?;
    writer.flush()
}

impl Store {
    fn open(bug: &str, directory: &str) -> Result<Self> {
        let directory = PathBuf::from(directory);
        let path = directory.join("data");
        if !path.exists() {
            fs::write(&path, "version=1\n")?;
            File::open(&path)?.sync_all()?;
        }

        let text = fs::read_to_string(path)?;
        let records = text.strip_suffix('\n').expect("the last record is complete"); // panics
        let pairs = records.lines().filter_map(|record| record.trim_end().split_once('='));
        let values = pairs.map(|(key, value)| (key.into(), value.into())).collect();
        Ok(Self { bug: bug.into(), directory, values })
    }

    fn set(&mut self, key: &str, value: &str) -> Result<()> {
        self.values.insert(key.into(), value.into());

        match &*self.bug {
            "unsynced-log" => self.append(&format!("{key}={value}")),
            "secret-log" => self.append(&format!("{key}={value} password=hunter22 \x1b[2J")),
            "long-log" => self.append(&format!("{:LONG_RECORD$}", format!("{key}={value}"))),
            "in-place" => fs::write(self.directory.join("data"), self.text()),
            _ => self.replace(),
        }
    }

    fn append(&self, record: &str) -> Result<()> {
        let mut log =
            BufWriter::new(File::options().append(true).open(self.directory.join("data"))?);
        writeln!(log, "{record}")?;
        log.flush() // appends
    }

    fn text(&self) -> String {
        self.values.iter().map(|(key, value)| format!("{key}={value}\n")).collect()
    }

    fn replace(&self) -> Result<()> {
        let draft = self.directory.join("data.tmp");

        fs::write(&draft, self.text())?; // drafts
        if self.bug != "unsynced-draft" {
            File::open(&draft)?.sync_all()?;
        }

        fs::rename(draft, self.directory.join("data"))?; // renames
        if self.bug != "unsynced-rename" {
            File::open(&self.directory)?.sync_all()?;
        }
        Ok(())
    }
}

fn run_client(address: &str) -> ! {
    let mut value = 100;
    loop {
        value += 1;
        operate(address, "write", &["SET", "x", &value.to_string()]);
        for _ in 0..3 {
            operate(address, "read", &["GET", "x"]);
        }
    }
}

fn operate(address: &str, function: &str, words: &[&str]) {
    let print = |step: &str, value: &str| {
        println!(r#"{{"type":"{step}","f":"{function}","key":"x","value":{value}}}"#);
    };
    let argument = words.get(2).unwrap_or(&"null");

    std::thread::sleep(Duration::from_millis(100));
    let Ok(server) = TcpStream::connect(address) else { return };
    print("invoke", argument);

    match request(&server, words).as_deref() {
        Some("+OK" | "$-1") => print("ok", argument),
        Some(value) if !value.starts_with('-') => print("ok", value),
        _ => print("info", argument),
    }
}

/// Returns the last line of the response.
fn request(mut server: &TcpStream, words: &[&str]) -> Option<String> {
    let bulks = String::from_iter(words.iter().map(|it| format!("${}\r\n{it}\r\n", it.len())));
    server.set_read_timeout(Some(Duration::from_secs(1))).ok()?;
    server.write_all(format!("*{}\r\n{bulks}", words.len()).as_bytes()).ok()?;

    let mut lines = BufReader::new(server).lines().map_while(Result::ok);
    lines.find(|line| line == "$-1" || !line.starts_with('$'))
}
