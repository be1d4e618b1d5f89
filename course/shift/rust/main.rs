//! The shop's HTTP API, or with the argument `worker`, the worker that ships its orders.

mod catalog;
mod db;
mod error;
mod invoices;
mod orders;
mod partner;
mod server;
mod settings;
mod shop;
mod vat;
mod worker;

use anyhow::Result;

use crate::shop::Shop;

// Each instance has one CPU.
#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let shop = Shop::connect().await?;
    match std::env::args().nth(1).as_deref() {
        Some("worker") => worker::run(shop).await,
        _ => server::run(shop).await,
    }
}
