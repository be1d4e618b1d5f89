//! Types for describing and measuring load tests, and deployments with several kinds of nodes.
//!
#![cfg_attr(doc, doc = include_str!("load.md"))]

pub use crate::course::sessions;
pub use splitbrain_core::{Both, Given};
pub use splitbrain_sim::deployment::{
    Deployment, Incident, Load, Machines, Order, Part, Phase, Region, Trouble,
};
pub use splitbrain_sim::measures::{Amount, Durations, Limit, Measure, Measures, Row, Tally};
