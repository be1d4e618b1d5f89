//! The operator of a deployment, who adds nodes and removes them.
//!
//! RULES       All nodes run from the start, but clients ask only those that are in service. A node
//!             is removed with its disk as soon as the cluster has agreed to that. So the data that
//!             it still had is lost.

use splitbrain_core::{DiskLoss, NodeId};

use super::World;
use crate::recipe::deployment::Order;
use crate::{Planned, Recipe};

/// The nodes that clients ask at the start; none if there is no deployment.
pub(super) fn in_service(recipe: &Recipe) -> Vec<NodeId> {
    let Some(deployment) = &recipe.deployment else { return Vec::new() };
    let spare = deployment.layout(recipe.config.nodes).spare;
    let asked = deployment.asked(recipe.config.nodes).into_iter();
    asked.filter(|node| !spare.contains(node)).collect()
}

impl<'a> World<'a> {
    /// The order that a planned operation stands for, if it does.
    pub(super) fn order_of(&self, planned: &Planned) -> Option<&'a Order> {
        let orders = &self.recipe.deployment.as_ref()?.orders;
        orders.get(planned.index.checked_sub(Planned::FIRST_ORDER)? as usize)
    }

    /// The node that a client asks after so many refusals, if there is a deployment.
    pub(super) fn node_in_service(&self, planned: &Planned, refusals: u16) -> Option<NodeId> {
        if self.order_of(planned).is_some() {
            return Some(planned.node);
        }
        let at = self.in_service.iter().position(|node| *node == planned.node);
        let at = at.unwrap_or(planned.node.index()) + usize::from(refusals);
        Some(self.in_service[at.checked_rem(self.in_service.len())?])
    }

    /// Does what an order that has succeeded allows.
    pub(super) fn carry_out(&mut self, plan: u32) {
        let Some(order) = self.order_of(self.planned(plan)) else { return };
        let nodes = self.recipe.config.nodes;
        let mut asked = self.recipe.deployment.iter().flat_map(|it| it.asked(nodes));
        let added = asked.find(|node| Some(*node) == order.adds);
        self.in_service.extend(added.filter(|node| !self.in_service.contains(node)));
        for gone in order.removes.into_iter().chain(order.dies) {
            if self.in_service != [gone] {
                self.in_service.retain(|node| *node != gone);
            }
            self.crash_forever(gone, DiskLoss::Wipe);
        }
    }
}
