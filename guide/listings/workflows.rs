//! Listings for "Sagas and durable execution".

use std::fmt;

use anyhow::{Result, ensure};

use crate::db::Db;

/// A definite "no", such as a sold-out concert. A timeout is not one.
#[derive(Debug)]
pub struct Declined(pub String);

impl fmt::Display for Declined {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

pub async fn step(
    db: &Db,
    run: i32,
    position: i32,
    name: &str,
    action: impl Future<Output = Result<String>>,
) -> Result<String> {
    let find = "SELECT name, result, status FROM history
                WHERE run = $1 AND step = $2";
    let rows = db.query(find, &[&run, &position]).await?;
    let (result, status) = if let Some(saved) = rows.first() {
        let saved_name: &str = saved.get("name");
        ensure!(saved_name == name, "the workflow has changed");
        (saved.get("result"), saved.get("status"))
    } else {
        let (result, status) = match action.await {
            Ok(result) => (result, "done"),
            Err(e) if e.is::<Declined>() => (e.to_string(), "declined"),
            Err(e) => return Err(e), // We don't know yet.
        };
        let save = "INSERT INTO history VALUES ($1, $2, $3, $4, $5)";
        db.query(save, &[&run, &position, &name, &result, &status]).await?;
        (result, status)
    };
    ensure!(status == "done", Declined(result));
    Ok(result)
}
