//! The lab folder as the viewer gets it. The viewer and the course do not know each other.

use splitbrain_course::commands::{exercises_here, node_type};
use splitbrain_viewer::Lab;

pub(crate) const LAB: Lab = Lab { exercises: exercises_here, node_type };
