//! Brings further users to a pair, either with objects of their own or to those of the first user.

use splitbrain_stack_model::recipe::pair::{Pair, PairKind};

use super::driver::{Driver, User};
use crate::races::objects::{is_login, names_its_object};
use crate::races::trial::B;
use crate::run::result::Halt;

impl Driver<'_, '_> {
    /// A new user who has sent the steps before this one.
    pub(super) fn arrive(&mut self, step: usize, side: usize) -> Result<User, Halt> {
        let mut user = self.new_user(self.steps[step].session, side);
        self.send_steps(&mut user, |position, _| position < step)?;
        Ok(user)
    }

    /// A user other than `first` who is about to send the pair's second request.
    pub(super) fn another_user(
        &mut self,
        pair: &Pair,
        first: &User,
        side: usize,
    ) -> Result<User, Halt> {
        let step = pair.steps[B];
        match pair.kind {
            PairKind::SameObject => {
                let mut user = self.new_user(self.steps[step].session, side);
                self.send_steps(&mut user, |position, it| position < step && it.request.is_once)?;
                user.join(first, &self.steps);
                Ok(user)
            }
            PairKind::SharedObject(creator) => self.join(first, creator, step, side),
            PairKind::StalePage(page) => self.arrive(page, side),
            _ => self.arrive(step, side),
        }
    }

    /// A user who logs in, and takes the owner's results in place of the writes up to `creator`.
    fn join(
        &mut self,
        owner: &User,
        creator: usize,
        step: usize,
        side: usize,
    ) -> Result<User, Halt> {
        let session = self.steps[step].session;
        let mut user = self.new_user(session, side);
        let own_ids = user.ids;
        let shared_ids =
            if names_its_object(&self.steps, creator, step) { owner.ids } else { own_ids };
        for position in 0..step {
            let logs_in = position != creator && is_login(&self.steps, position);
            let earlier = &self.steps[position];
            let is_owners = position <= creator && earlier.writes && !logs_in;
            if earlier.session == session && is_owners {
                user.copy_captures(owner, &earlier.request);
            } else {
                user.ids = if logs_in { own_ids } else { shared_ids };
                self.send_steps(&mut user, |other, _| other == position)?;
            }
        }
        user.ids = shared_ids;
        Ok(user)
    }
}
