//! A Tokio server for the client in `store.rs`. It syncs neither its snapshot nor the rename.

use std::io::Result;
use std::path::{Path, PathBuf};

use tokio::fs::{self, File};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, BufWriter};
use tokio::net::{TcpListener, TcpStream};

#[tokio::main]
async fn main() -> Result<()> {
    let args = Vec::from_iter(std::env::args().skip(1));
    let listener = TcpListener::bind(format!("0.0.0.0:{}", args[0])).await?;

    loop {
        let (client, _) = listener.accept().await?;
        tokio::spawn(serve(client, PathBuf::from(&args[1])));
    }
}

async fn serve(client: TcpStream, directory: PathBuf) -> Result<()> {
    let (reader, writer) = client.into_split();
    let (mut lines, mut writer) = (BufReader::new(reader).lines(), BufWriter::new(writer));

    while let Some(header) = lines.next_line().await? {
        let count: usize = header[1..].parse().expect("it is an array");
        let mut last_word = String::new();
        for _ in 0..2 * count {
            last_word = lines.next_line().await?.unwrap_or_default();
        }

        let response = if count == 3 {
            save(&directory, &last_word).await?;
            "+OK\r\n".into()
        } else {
            match &*fs::read_to_string(directory.join("data")).await.unwrap_or_default() {
                "" => "$-1\r\n".into(),
                value => format!("${}\r\n{value}\r\n", value.len()),
            }
        };
        writer.write_all(response.as_bytes()).await?;
        writer.flush().await?; // responds
    }
    Ok(())
}

async fn save(directory: &Path, value: &str) -> Result<()> {
    let draft = directory.join("data.tmp");

    let mut file = File::create(&draft).await?; // creates
    file.write_all(value.as_bytes()).await?; // drafts
    file.flush().await?;
    fs::rename(draft, directory.join("data")).await // renames
}
