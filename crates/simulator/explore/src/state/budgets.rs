//! The events that may still happen: the remaining budgets, and the current partition.

use crate::bounds::{Bounds, Budget};

/// The remaining budgets, and the current partition.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Budgets {
    pub(crate) expiries: Budget,
    losses: Budget,
    duplicates: Budget,
    crashes: Budget,
    partitions: Budget,
    impatience: Budget,
    lies: Budget,
    /// The links that are cut.
    pub(crate) cut: u64,
}

/// The budget that pays for an outcome of a handler.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Cost {
    Nothing,
    Crash,
    Lie,
}

/// An event that needs a budget, or that changes the partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum BudgetedEvent {
    Expire,
    Lose,
    Duplicate,
    Crash,
    GiveUp,
    Lie,
    Heal,
    /// A partition begins: its index among the possible partitions.
    Partition(u16),
}

impl BudgetedEvent {
    /// A different number for each event.
    pub(crate) fn code(self) -> u32 {
        match self {
            Self::Expire => 0,
            Self::Lose => 1,
            Self::Duplicate => 2,
            Self::Crash => 3,
            Self::GiveUp => 4,
            Self::Lie => 5,
            Self::Heal => 6,
            Self::Partition(which) => 7 + u32::from(which),
        }
    }
}

impl Budgets {
    pub(crate) fn new(bounds: &Bounds) -> Self {
        Self {
            expiries: bounds.expiries,
            losses: bounds.losses,
            duplicates: bounds.duplicates,
            crashes: bounds.crashes,
            partitions: bounds.partitions,
            impatience: bounds.impatience,
            lies: bounds.lies,
            cut: 0,
        }
    }

    /// The budgets after an event; `None` if the budget for it is used up. `partitions` are the
    /// sets of links that a partition can cut.
    pub(crate) fn after(self, event: BudgetedEvent, partitions: &[u64]) -> Option<Self> {
        let mut left = self;
        match event {
            BudgetedEvent::Expire => left.expiries = self.expiries.spend()?,
            BudgetedEvent::Lose => left.losses = self.losses.spend()?,
            BudgetedEvent::Duplicate => left.duplicates = self.duplicates.spend()?,
            BudgetedEvent::Crash => left.crashes = self.crashes.spend()?,
            BudgetedEvent::GiveUp => left.impatience = self.impatience.spend()?,
            BudgetedEvent::Lie => left.lies = self.lies.spend()?,
            BudgetedEvent::Heal => left.cut = 0,
            BudgetedEvent::Partition(which) => {
                left.partitions = self.partitions.spend()?;
                left.cut = partitions[usize::from(which)];
            }
        }
        Some(left)
    }
}
