//! The tests of this package that run many clusters.

mod campaign;
