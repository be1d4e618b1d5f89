//! Tests of our judges with the real systems: etcd, and Erlang/OTP.

#[path = "../../../../xtask/shared/programs.rs"]
mod programs;

mod otp;
mod watch;
