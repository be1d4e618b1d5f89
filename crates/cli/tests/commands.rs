//! Tests of the commands that compile nodes and exercises, or start other programs.

mod campaign;
mod lab;
mod lab_designs;
mod lab_miners;
mod lab_path;
mod lab_portfolio;
mod lab_proxy;
mod lab_servers;
mod lab_upgrade;
mod lockstep;
mod nodes;
mod what_if;
