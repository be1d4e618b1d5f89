//! Shows how much error budget is spent before an alert fires: `cargo example burn-rates`.
//!
//! Why do alerts use burn rates of 14.4, 6 and 1? This example starts an outage in a service with
//! steady traffic, and counts failures until an alert's window reaches its burn rate. A more severe
//! outage fires the alert sooner, but always after the same share of the monthly budget. The shares
//! match Table 5-8 of the SRE Workbook: 2%, 5% and 10%.
#![expect(clippy::print_stdout, reason = "this program prints its result")]

/// Requests per second.
const REQUESTS: u64 = 10_000;
/// The failures per second that a 99.9% SLO allows.
const ALLOWED: u64 = REQUESTS / 1_000;
const HOUR: u64 = 3_600;
const BUDGET: u64 = 30 * 24 * HOUR * ALLOWED;
/// Each alert's window in hours, burn rate in tenths, and budget percentage from the Workbook.
const ALERTS: [(u64, u64, u64); 3] = [(1, 144, 2), (6, 60, 5), (72, 10, 10)];
/// Failures per second in outages of varying severity.
const OUTAGES: [u64; 4] = [REQUESTS, REQUESTS / 10, REQUESTS / 100, REQUESTS / 500];

fn main() {
    println!("An SLO of 99.9 % in 30 days. When does an alert fire, if this many requests fail?\n");
    println!("  window  burn rate  budget gone     100 %      10 %       1 %     0.2 %");
    for (hours, tenths, _) in ALERTS {
        let gone = gone(hours, tenths, tenths * ALLOWED / 10).unwrap_or(0);
        print!("  {hours:>4} h {:>8}.{}", tenths / 10, tenths % 10);
        print!(" {:>7}.{:02} %", gone / 100, gone % 100);
        for failures in OUTAGES {
            let time = match fires_after(hours, tenths, failures) {
                None => "never".into(),
                Some(seconds @ ..600) => format!("{seconds} s"),
                Some(seconds @ ..36_000) => format!("{} min", seconds / 60),
                Some(seconds) => format!("{} h", seconds / HOUR),
            };
            print!(" {time:>9}");
        }
        println!();
    }
}

/// Returns how many seconds into an outage the alert fires, at `failures` failures per second. The
/// burn rate stops rising once the outage fills the window, so the alert may never fire.
fn fires_after(hours: u64, tenths: u64, failures: u64) -> Option<u64> {
    let window = hours * HOUR;
    (1..=window).find(|seconds| 10 * seconds * failures >= tenths * window * ALLOWED)
}

/// Returns the share of the budget spent when the alert fires, in hundredths of a percent.
fn gone(hours: u64, tenths: u64, failures: u64) -> Option<u64> {
    Some(fires_after(hours, tenths, failures)? * failures * 10_000 / BUDGET)
}

#[test]
fn alerts_fire_at_the_parts_of_the_workbook() {
    for (hours, tenths, percent) in ALERTS {
        let at_the_rate = tenths * ALLOWED / 10;
        assert_eq!(gone(hours, tenths, at_the_rate), Some(100 * percent));
        assert_eq!(gone(hours, tenths, REQUESTS * 8 / 100), Some(100 * percent));
        assert_eq!(gone(hours, tenths, at_the_rate - 1), None);
    }
}
