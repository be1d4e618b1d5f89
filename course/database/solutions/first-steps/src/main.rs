//! A key-value server with one map behind a mutex, and a log that survives a power cut.

mod database;
mod log;
mod resp;

use std::io;
use std::path::Path;
use std::sync::Arc;

use tokio::io::{AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Mutex;

use crate::database::Database;

#[tokio::main]
async fn main() -> io::Result<()> {
    let database = Database::open(Path::new(&option("--data")?))?;
    let database = Arc::new(Mutex::new(database));
    let listener = TcpListener::bind(option("--listen")?).await?;

    loop {
        // An error in this task only closes its connection.
        let (stream, _) = listener.accept().await?;
        tokio::spawn(serve(stream, database.clone()));
    }
}

/// Returns the argument that follows `name`.
fn option(name: &str) -> io::Result<String> {
    let value = std::env::args().skip_while(|argument| argument != name).nth(1);
    value.ok_or_else(|| io::Error::other(format!("{name} is missing")))
}

async fn serve(stream: TcpStream, database: Arc<Mutex<Database>>) -> io::Result<()> {
    let mut stream = BufReader::new(stream);

    loop {
        let words = resp::read_command(&mut stream).await?;
        let response = execute(&words, &database).await;
        stream.write_all(&response).await?;
    }
}

async fn execute(words: &[Vec<u8>], database: &Mutex<Database>) -> Vec<u8> {
    let Some((name, arguments)) = words.split_first() else {
        return resp::error("empty command");
    };

    match (name.to_ascii_uppercase().as_slice(), arguments) {
        (b"PING", []) => resp::status("PONG"),
        (b"GET", [key]) => resp::value(database.lock().await.get(key)),
        (b"SET", [key, value]) => {
            database.lock().await.set(key, value);
            resp::status("OK")
        }
        (b"DEL", [key]) => resp::integer(database.lock().await.delete(key).into()),
        (b"INCR", [key]) => {
            // Nobody else may change the value between our read and our write.
            let mut database = database.lock().await;
            let Some(number) = plus_one(database.get(key)) else {
                return resp::error("value is not an integer or out of range");
            };

            database.set(key, number.to_string().as_bytes());
            resp::integer(number)
        }
        _ => resp::error("unknown command or wrong number of arguments"),
    }
}

fn plus_one(value: Option<&[u8]>) -> Option<i64> {
    let text = str::from_utf8(value.unwrap_or(b"0")).ok()?;
    text.parse::<i64>().ok()?.checked_add(1)
}
