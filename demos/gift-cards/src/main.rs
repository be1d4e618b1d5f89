//! Serves the gift cards on `$PORT`, with the database at `$DATABASE_URL`.

use std::env;
use std::error::Error;

use sqlx::PgPool;
use tokio::net::TcpListener;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let pool = PgPool::connect_lazy(&env::var("DATABASE_URL")?)?;
    let listener = TcpListener::bind(format!("0.0.0.0:{}", env::var("PORT")?)).await?;

    Ok(axum::serve(listener, gift_cards::router(pool)).await?)
}
