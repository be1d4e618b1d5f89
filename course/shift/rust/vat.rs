//! The registry's own client for checking VAT numbers, copied from its documentation.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use anyhow::{Context, Result};
use serde::Deserialize;

const TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone)]
pub struct VatRegistry {
    address: String,
}

#[derive(Deserialize)]
struct Entry {
    valid: bool,
}

impl VatRegistry {
    pub fn new(url: &str) -> Self {
        let address = url.trim_start_matches("http://").to_owned();
        Self { address }
    }

    /// Whether a company with this number exists.
    pub fn is_registered(&self, number: &str) -> Result<bool> {
        let mut stream = TcpStream::connect(&self.address)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        let headers = "Host: registry\r\nConnection: close\r\n";
        let request = format!("GET /vat/{number} HTTP/1.1\r\n{headers}\r\n");
        stream.write_all(request.as_bytes())?;

        let mut response = String::new();
        stream.read_to_string(&mut response)?;
        let (_, body) = response
            .split_once("\r\n\r\n")
            .context("the registry's response is incomplete")?;
        let entry: Entry = serde_json::from_str(body).context("the registry returned an error")?;
        Ok(entry.valid)
    }
}
