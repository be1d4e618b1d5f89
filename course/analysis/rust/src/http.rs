//! A minimal HTTP server, so that a web framework can't be the cause of a failure.

use anyhow::{Context, Result};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use crate::setting;

pub struct Request {
    pub path: String,
    pub body: String,
}

/// Listens on `$PORT`, and handles each request in its own task. An error becomes a 500.
pub async fn serve<H, F>(handle: H) -> Result<()>
where
    H: Fn(Request) -> F + Clone + Send + 'static,
    F: Future<Output = Result<()>> + Send,
{
    let listener = TcpListener::bind(format!("127.0.0.1:{}", setting("PORT")?)).await?;

    loop {
        let (mut stream, _) = listener.accept().await?;
        let handle = handle.clone();

        tokio::spawn(async move {
            let request = read_request(&mut stream).await?;
            let (status, body) = match handle(request).await {
                Ok(()) => ("200 OK", String::new()),
                Err(error) => ("500 Internal Server Error", error.to_string()),
            };

            let length = body.len();
            let response = format!("HTTP/1.0 {status}\r\nContent-Length: {length}\r\n\r\n{body}");
            anyhow::Ok(stream.write_all(response.as_bytes()).await?)
        });
    }
}

async fn read_request(stream: &mut TcpStream) -> Result<Request> {
    let mut lines = BufReader::new(stream).lines();
    let first_line = lines.next_line().await?.unwrap_or_default();
    let path = first_line.split(' ').nth(1).context("the request has no path")?.to_owned();

    let mut length = 0;
    while let Some(header) = lines.next_line().await?.filter(|line| !line.is_empty()) {
        if let Some(value) = header.to_lowercase().strip_prefix("content-length:") {
            length = value.trim().parse()?;
        }
    }

    let mut body = vec![0; length];
    lines.into_inner().read_exact(&mut body).await?;
    Ok(Request { path, body: String::from_utf8(body)? })
}
