//! Invoices, and the sales tax that is included in their totals.

use anyhow::Result;

use crate::db::Db;

/// This is safe to repeat.
pub async fn issue(db: &Db, order_id: &str, total: i32, country: &str) -> Result<()> {
    let transaction = db.begin().await?;
    let insert = "insert into invoices (order_id, total) values ($1, $2) on conflict do nothing";
    transaction.query(insert, &[&order_id, &total]).await?;

    let select = "select percent from tax_rates where country = $1";
    let rates = transaction.query(select, &[&country]).await?;
    // Exports are tax-free.
    if let Some(rate) = rates.first() {
        let tax = included_tax(total, rate.get("percent"));
        let update = "update invoices set tax = $2 where order_id = $1";
        transaction.query(update, &[&order_id, &tax]).await?;
    }
    transaction.commit().await
}

fn included_tax(total: i32, percent: i32) -> i32 {
    let share = f64::from(percent) / f64::from(100 + percent);
    (f64::from(total) * share).round() as i32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_total_includes_the_tax() {
        assert_eq!(included_tax(11_900, 19), 1_900);
    }
}
