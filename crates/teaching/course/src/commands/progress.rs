//! Where a learner is in the course, and what comes next.

pub(super) mod overview;
pub(super) mod route;
