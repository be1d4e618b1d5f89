//! Tests of whole runs on the scripted backend.

mod digests;
mod heuristics;
