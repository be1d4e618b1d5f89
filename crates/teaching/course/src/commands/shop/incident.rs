//! Incidents: shop exercises that show the symptoms of a bug instead of explaining it.
//!
//! `run` executes one scenario. `telemetry` reads what it recorded, `dashboard` turns that into
//! alerts, charts and traces, and `evidence` formats them. `grade` and `replay` are the commands.
//! `monitor` is the live dashboard of a shift. Both dashboards use `metrics` and `traces`.

mod dashboard;
mod evidence;
mod grade;
mod metrics;
mod monitor;
mod replay;
mod run;
mod telemetry;
mod traces;

pub(crate) use dashboard::Dashboard;
pub(crate) use monitor::Monitor;
pub use replay::{IncidentReplay, is_incident, replay_incident};
pub(crate) use run::Runner;
