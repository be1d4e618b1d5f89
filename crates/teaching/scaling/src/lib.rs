//! The model behind the guide's "Grow a site" game.
//!
//! The reader chooses a design for a level. This crate turns it into a deployment for the
//! simulator, in which every machine runs the same configurable node. Requests queue for CPUs,
//! disks and links, and they read and write versioned values. So hit rates, stampedes and stale
//! reads are results of a run, and a checker finds them in its history.
//!
//! The crate has no stable API. Its modules are listed in reading order.

mod design;

mod controls;

mod service_times;

mod scenario;

mod bad_day;

mod levels;

mod topology;

mod setup;

mod request;

mod site;

mod checker;

mod simulation;

mod format;

mod goals;

mod estimates;

mod pricing;

mod growth;

mod board;

mod catalog;

mod report;

mod calibration;

use serde::Deserialize;
use serde_json::json;

use bad_day::BadDay;
use controls::Choices;
use service_times::ServiceTimes;
use setup::Setup;

/// The size limit for an order. A design with every control set takes about 500 bytes.
const ORDER_BYTES_MAX: usize = 4_096;

/// Changes whenever a design that won a run can now lose it. Saved results name it.
pub const MODEL_VERSION: u32 = 2;

#[derive(Deserialize)]
#[serde(tag = "op", rename_all = "lowercase")]
enum Order {
    Catalog,
    Describe { level: String, design: Choices },
    Open { code: String },
    Start { level: String, won: Choices },
    Run { code: String, day: Option<BadDay> },
    Assess { code: String },
    Capacity { design: Choices, times: ServiceTimes },
    Latency { design: Choices, times: ServiceTimes, pages: u64 },
}

/// Responds to an order from the game's page. Both are JSON, as described in
/// `crates/viewer/web/scaling/types.d.ts`.
///
/// # Errors
/// If the order is malformed, or names an unknown level, control or option.
pub fn respond(order: &str) -> Result<String, String> {
    if order.len() > ORDER_BYTES_MAX {
        return Err(format!("the design is longer than {ORDER_BYTES_MAX} bytes"));
    }
    let response = match serde_json::from_str(order).map_err(|error| error.to_string())? {
        Order::Catalog => catalog::catalog()?,
        Order::Describe { level, design } => {
            board::describe(&Setup::new(levels::find(&level)?, &design)?)
        }
        Order::Open { code } => board::describe(&Setup::from_code(&code)?),
        Order::Start { level, won } => {
            board::describe(&growth::carry_forward(levels::find(&level)?, &won)?)
        }
        Order::Run { code, day: None } => report::play(&Setup::from_code(&code)?)?,
        Order::Run { code, day: Some(day) } => report::play(&Setup::from_code(&code)?.on(day)?)?,
        Order::Assess { code } => report::assess(&Setup::from_code(&code)?)?,
        Order::Capacity { design, times } => {
            json!({ "pagesPerSecond": calibration::capacity(Setup::calibrated(&design, times)?)? })
        }
        Order::Latency { design, times, pages } => {
            json!({ "p99": calibration::p99(Setup::calibrated(&design, times)?, pages)? })
        }
    };
    Ok(response.to_string())
}
