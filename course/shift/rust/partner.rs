//! A client for the partner that takes our payments and ships our parcels.

use std::time::Duration;

use anyhow::{Result, ensure};
use redis::aio::ConnectionManager;
use reqwest::{Client, RequestBuilder, StatusCode};
use serde_json::Value;
use tokio::time::sleep;

use crate::settings::Settings;

#[derive(Clone)]
pub struct Partner {
    client: Client,
    url: String,
    redis: ConnectionManager,
}

pub struct Reply {
    pub status: StatusCode,
    pub body: Value,
}

impl Partner {
    pub fn new(url: &str, redis: ConnectionManager) -> Self {
        Self {
            client: Client::new(),
            url: url.to_owned(),
            redis,
        }
    }

    pub fn get(&self, path: &str) -> RequestBuilder {
        self.client.get(format!("{}{path}", self.url))
    }

    pub fn post(&self, path: &str) -> RequestBuilder {
        self.client.post(format!("{}{path}", self.url))
    }

    /// Sends a request that is safe to repeat. Returns the last response, whatever its status.
    pub async fn send_with_retries(&self, request: RequestBuilder) -> Result<Reply> {
        let settings = Settings::load(self.redis.clone()).await?;
        for failures in 1..settings.attempts {
            if let Ok(reply) = attempt(&request, settings.timeout).await
                && !reply.is_retryable()
            {
                return Ok(reply);
            }
            let longest_ms = 100 << failures.min(4);
            sleep(Duration::from_millis(fastrand::u64(..longest_ms))).await;
        }
        attempt(&request, settings.timeout).await
    }
}

impl Reply {
    /// Returns the body of a successful response, and an error for any other.
    pub fn into_success(self) -> Result<Value> {
        let Self { status, body } = self;
        ensure!(
            status.is_success(),
            "the partner returned {status}: {}",
            body["error"]
        );
        Ok(body)
    }

    /// A 429 asks for fewer requests, so retrying it would prolong the overload.
    fn is_retryable(&self) -> bool {
        self.status.is_server_error()
    }
}

async fn attempt(request: &RequestBuilder, timeout: Duration) -> Result<Reply> {
    let request = request.try_clone().expect("the body is not a stream");
    let response = request.timeout(timeout).send().await?;
    let status = response.status();
    let body = response.json().await?;
    Ok(Reply { status, body })
}
