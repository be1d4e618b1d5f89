//! The tests of this package that run many clusters.

mod adversary;
mod choice;
mod deployment;
mod elections;
mod health;
mod turning_point;
