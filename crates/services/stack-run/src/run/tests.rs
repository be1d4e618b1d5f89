//! Tests of whole runs on the scripted backend.

mod heuristics;
