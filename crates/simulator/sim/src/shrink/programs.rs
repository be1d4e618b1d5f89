//! Keeps the failure of a program in another language the same while its recipe shrinks.
//!
//! PROBLEM     Such a program can fail in many ways that have the same finding. It ends with
//!             another error, or it was never written for a cluster of that size.
//! RULES       1. A smaller recipe must end the program with the same words, apart from numbers.
//!             2. A node is removed only if the smaller cluster is as healthy without faults as the
//!                larger one. One node is never left alone.

use crate::Recipe;

/// The fewest nodes that this recipe may shrink to.
pub(super) fn fewest_nodes(recipe: &Recipe) -> u16 {
    match &recipe.processes {
        None => 1,
        Some(processes) if processes.machines.is_empty() => 2,
        Some(_) => recipe.config.nodes,
    }
}

/// The same recipe without faults and lost messages, if it has any.
pub(super) fn calm(recipe: &Recipe) -> Option<Recipe> {
    let mut calm = recipe.clone();
    calm.faults.clear();
    calm.config.links = recipe.config.clone().calm().links;
    (recipe.processes.is_some() && calm != *recipe).then_some(calm)
}
