//! Calls the Rust listings the way their lessons do. server.js has the same routes.

use std::env;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant, UNIX_EPOCH};

use anyhow::{Result, bail, ensure};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use redis::cmd;
use shop::db::{Connection, Db};
use shop::redis::Redis;
use shop::workflows::{Declined, step};
use shop::{Response, caching, idempotency, queues, races, replicas, requests};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use uuid::Uuid;

/// The entries of a Redis stream, each with its ID and its only field.
type Entries = Vec<(String, (String, i32))>;

struct App {
    db: Db,
    replica: Db,
    redis: Redis,
    breaker: Mutex<requests::Breaker>,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let primary = env::var("DATABASE_URL")?;
    let app = Arc::new(App {
        db: Db::new(&primary)?,
        replica: Db::new(&env::var("REPLICA_URL").unwrap_or(primary))?,
        redis: Redis::new(&env::var("REDIS_URL")?)?,
        breaker: Mutex::new(requests::Breaker {
            failures: 0,
            next_try: Instant::now(),
        }),
    });
    let router =
        axum::Router::new().route("/{route}/{id}", axum::routing::post(handle));
    let listener =
        TcpListener::bind(("0.0.0.0", env::var("PORT")?.parse()?)).await?;
    Ok(axum::serve(listener, router.with_state(app)).await?)
}

async fn handle(
    app: State<Arc<App>>,
    Path((route, id)): Path<(String, i32)>,
) -> StatusCode {
    let Err(error) = app.route(&route, id).await else { return StatusCode::OK };
    eprintln!("{error:#}");
    StatusCode::INTERNAL_SERVER_ERROR
}

impl App {
    async fn route(&self, route: &str, id: i32) -> Result<()> {
        let (db, key) = (&self.db, &id.to_string());
        match route {
            "charge" => {
                require_outcome(idempotency::charge_once(db, key, 1).await?)
            }
            "pay" => require_outcome(idempotency::pay(db, self, key, 1).await?),
            "ticket" => self.ticket(id).await,
            "buy" => self.buy().await,
            "move" => self.move_house().await,
            "order" => queues::place_order(db, id).await,
            "deliver" => self.deliver().await,
            "invoice" => self.invoice().await,
            "raise" => self.raise().await,
            "price" => self.price().await,
            "limit" => self.limit(id).await,
            "rating" => self.page().await,
            "checkout" => self.checkout(id).await.map(drop),
            "browse" => self.browse(id).await,
            _ => bail!("unknown route `{route}`"),
        }
    }

    async fn ticket(&self, id: i32) -> Result<()> {
        let work = async move |tx: &Connection| {
            tx.query("INSERT INTO tickets VALUES ($1)", &[&id]).await?;
            Ok((201, "booked".into()))
        };
        require_outcome(
            idempotency::once(&self.db, &id.to_string(), "ticket", work).await?,
        )
    }

    async fn buy(&self) -> Result<()> {
        // Requests that arrive together belong to the same buyer.
        let buyer = (UNIX_EPOCH.elapsed()?.as_millis() / 50).to_string();
        require_outcome(races::order_with_retries(&self.db, &buyer).await?)
    }

    async fn move_house(&self) -> Result<()> {
        let user = self.db.query("SELECT nextval('next_user')::int", &[]).await?
            [0]
        .get(0);
        let version = replicas::save_city(&self.db, user, "Rome").await?;
        let city =
            replicas::load_city(&self.db, &self.replica, user, version).await?;
        self.check(city == "Rome", "stale city").await
    }

    async fn deliver(&self) -> Result<()> {
        queues::relay(&self.db, &self.redis).await?;
        // Unacknowledged entries come first, and then new ones.
        for from in ["0", ">"] {
            let read = ["GROUP", "warehouse", "app", "STREAMS", "orders", from];
            let streams: Vec<(String, Entries)> =
                self.redis.run(cmd("XREADGROUP").arg(&read)).await?;
            for (entry, (_, order)) in
                streams.into_iter().flat_map(|stream| stream.1)
            {
                queues::ship(&self.db, &self.redis, &entry, order).await?;
            }
        }
        Ok(())
    }

    async fn invoice(&self) -> Result<()> {
        let owner = Uuid::new_v4().to_string();
        if self
            .redis
            .run(cmd("SET").arg(("lock", &owner, "NX", "PX", 100)))
            .await?
        {
            caching::issue_invoice(&self.db, &owner).await?;
            let is_stolen = caching::unlock(&self.redis, "stranger").await?;
            self.check(!is_stolen, "released another holder's lock").await?;
            caching::unlock(&self.redis, &owner).await?;
        }
        Ok(())
    }

    async fn raise(&self) -> Result<()> {
        let raise = "UPDATE concerts SET price = price + 1 RETURNING price";
        let price: i32 = self.db.query(raise, &[]).await?[0].get(0);
        self.redis.run::<()>(cmd("DEL").arg("price:7")).await?;
        let mark = "UPDATE concerts SET invalidated = greatest(invalidated, $1)";
        self.db.query(mark, &[&price]).await.map(drop)
    }

    async fn price(&self) -> Result<()> {
        let price: i32 =
            self.db.query("SELECT invalidated FROM concerts", &[]).await?[0]
                .get(0);
        let shown = caching::leased_price(&self.db, &self.redis).await?;
        self.check(shown.parse::<i32>()? >= price, "stale price").await
    }

    async fn limit(&self, id: i32) -> Result<()> {
        _ = requests::is_allowed_atomic(&self.redis, &format!("calls:{id}"))
            .await;
        Ok(())
    }

    async fn page(&self) -> Result<()> {
        self.db.query("SELECT name FROM concerts", &[]).await?;
        let start = Instant::now();
        let is_open = self.breaker.lock().is_ok_and(|breaker| {
            breaker.failures >= 2
                && start + Duration::from_millis(500) < breaker.next_try
        });
        let rating = requests::guarded_rating(&self.breaker, self).await;
        self.check(start.elapsed().as_millis() < 1500, "slow page").await?;
        self.check(
            !is_open || rating.is_none(),
            "called through an open breaker",
        )
        .await?;
        // This makes splitbrain check that the breaker closes again.
        ensure!(rating.is_some(), "no rating");
        Ok(())
    }

    async fn checkout(&self, id: i32) -> Result<String> {
        let run = |position, name| {
            step(&self.db, id, position, name, self.partner(id, name))
        };
        run(1, "charge").await?;
        match run(2, "book").await {
            Ok(_) => run(3, "confirm").await,
            Err(error) if error.is::<Declined>() => run(3, "refund").await,
            Err(error) => Err(error),
        }
    }

    async fn partner(&self, id: i32, action: &str) -> Result<String> {
        let rows = self.db.query(&format!("SELECT {action}($1)"), &[&id]).await?;
        ensure!(rows[0].get::<_, bool>(0), Declined("sold out".into()));
        Ok("ok".into())
    }

    async fn browse(&self, id: i32) -> Result<()> {
        let insert = "INSERT INTO orders (id, item) VALUES ($1, 'Tosca')";
        self.db.query(insert, &[&id]).await?;
        self.db.query("SELECT id, item FROM orders LIMIT 1", &[]).await.map(drop)
    }

    /// Saves a broken promise for the checks.
    async fn check(&self, holds: bool, violation: &str) -> Result<()> {
        if !holds {
            self.db
                .query("INSERT INTO violations VALUES ($1)", &[&violation])
                .await?;
        }
        Ok(())
    }
}

impl idempotency::Bank for App {
    async fn charge(&self, key: &str, _: i32) -> Result<u16> {
        let rows = self.db.query("SELECT bank_charge($1)", &[&key]).await?;
        Ok(rows[0].get::<_, i32>(0).try_into()?)
    }
}

impl requests::Reviews for App {
    async fn rating(&self) -> Result<String> {
        let mut stream = TcpStream::connect(env::var("REVIEWS")?).await?;
        let request =
            "GET /rating HTTP/1.1\r\nHost: reviews\r\nConnection: close\r\n\r\n";
        stream.write_all(request.as_bytes()).await?;
        let mut response = String::new();
        stream.read_to_string(&mut response).await?;
        ensure!(response.ends_with("stars"), "incomplete response");
        Ok(response)
    }
}

/// Makes the client retry if the outcome is still unknown.
fn require_outcome((status, body): Response) -> Result<()> {
    ensure!(status < 500, body);
    Ok(())
}
