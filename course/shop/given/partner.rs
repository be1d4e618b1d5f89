//! A client for third-party JSON APIs.
//!
//! It speaks just enough HTTP for the course's servers, which keeps the first build short. Use a
//! library such as reqwest in production.

use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

pub struct Partner(String);

pub struct Reply {
    pub status: u16,
    pub body: Value,
}

impl Partner {
    pub fn new(url: &str) -> Self {
        Self(url.trim_start_matches("http://").into())
    }

    /// Returns the response whatever its status. Fails if none arrives within two seconds.
    pub async fn post(&self, path: &str, body: Value, headers: &[(&str, &str)]) -> Result<Reply> {
        let headers = headers.iter().map(|(name, value)| format!("{name}: {value}\r\n"));
        let head = format!("POST {path} HTTP/1.1\r\n{}", String::from_iter(headers));
        self.send(&head, &body.to_string()).await
    }

    pub async fn get(&self, path: &str) -> Result<Reply> {
        self.send(&format!("GET {path} HTTP/1.1\r\n"), "").await
    }

    async fn send(&self, head: &str, body: &str) -> Result<Reply> {
        let (address, length) = (&self.0, body.len());
        let request = format!(
            "{head}Host: {address}\r\nConnection: close\r\nContent-Type: application/json\r\n\
             Content-Length: {length}\r\n\r\n{body}"
        );
        let mut response = String::new();
        let exchange = async {
            let mut stream = TcpStream::connect(address).await?;
            stream.write_all(request.as_bytes()).await?;
            stream.read_to_string(&mut response).await
        };
        timeout(Duration::from_secs(2), exchange).await.context("the request timed out")??;
        let (head, body) = response.split_once("\r\n\r\n").context("the connection was closed")?;
        let status = head.split(' ').nth(1).context("the response has no status")?;
        Ok(Reply { status: status.parse()?, body: serde_json::from_str(body)? })
    }
}
