//! Lets a container's programs believe that they have different users.
//!
//! A machine has only one real user, because more would need root. Each thread remembers the IDs
//! that it has asked for, and every file seems to belong to whoever looks at it. Entrypoints can
//! therefore drop root, but a missing permission goes unnoticed.

use rustix::io::Errno;

use super::handler::{Outcome, Result};
use crate::confinement::Capability;
use crate::supervisor::abi::{Ucred, int};
use crate::supervisor::kernel::Kernel;
use crate::supervisor::tracee::{Call, Credentials, Ids, Tid};

#[derive(Clone, Copy)]
pub(super) enum Kind {
    User,
    Group,
}

/// Returns `None` outside a container.
pub(super) fn credentials(kernel: &Kernel, tid: Tid) -> Option<Credentials> {
    kernel.threads.all.get(&tid)?.credentials
}

/// The user to whom every file seems to belong.
pub(super) const fn file_owner(credentials: Credentials) -> u32 {
    match credentials.user {
        // sudo takes these IDs to read its rules, which it rejects unless they belong to root.
        Ids { real: 0, effective: 1, saved: 0 } => 0,
        Ids { effective, .. } => effective,
    }
}

pub(super) fn get_real(kernel: &Kernel, call: &Call, kind: Kind) -> Result {
    Ok(Outcome::count(ids(kernel, call, kind)?.real))
}

pub(super) fn get_effective(kernel: &Kernel, call: &Call, kind: Kind) -> Result {
    Ok(Outcome::count(ids(kernel, call, kind)?.effective))
}

pub(super) fn get_all(kernel: &Kernel, call: &Call, kind: Kind) -> Result {
    let Ids { real, effective, saved } = ids(kernel, call, kind)?;
    for (address, id) in call.args.into_iter().zip([real, effective, saved]) {
        call.memory.store(address, &id)?;
    }
    Ok(Outcome::SUCCESS)
}

/// The supplementary groups are the effective one, and those that the container adds.
pub(super) fn getgroups(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [capacity, list, ..] = call.args;
    let own = credentials(kernel, call.tid).ok_or(Errno::SRCH)?;
    let added = added_groups(kernel, own).iter().filter(|id| **id != own.group.effective);
    let groups = Vec::from_iter([&own.group.effective].into_iter().chain(added));

    if int(capacity) != 0 {
        if !usize::try_from(int(capacity)).is_ok_and(|room| room >= groups.len()) {
            return Err(Errno::INVAL.into());
        }
        call.memory.write(list, &Vec::from_iter(groups.iter().flat_map(|id| id.to_ne_bytes())))?;
    }
    Ok(Outcome::count(groups.len()))
}

/// The new groups would only matter to file permissions, so this just ends the added ones.
pub(super) fn setgroups(kernel: &mut Kernel, call: &mut Call) -> Result {
    if is_dropped(kernel, Capability::SetGid) {
        return Err(Errno::PERM.into());
    }

    let thread = kernel.threads.all.get_mut(&call.tid);
    let credentials = thread.and_then(|thread| thread.credentials.as_mut()).ok_or(Errno::SRCH)?;
    credentials.has_added_groups = false;
    Ok(Outcome::SUCCESS)
}

/// Without the capability, a file can only be given to the caller itself. `first` is the index of
/// the argument with the user, which the group follows.
pub(super) fn may_change_owner(kernel: &Kernel, call: &Call, first: usize) -> bool {
    let Some(own) = credentials(kernel, call.tid) else { return true };
    let is_own_group = |id| id == own.group.effective || added_groups(kernel, own).contains(&id);
    let keeps_user = argument(call, first).is_none_or(|id| id == own.user.effective);
    let keeps_group = argument(call, first + 1).is_none_or(is_own_group);

    keeps_user && keeps_group || !is_dropped(kernel, Capability::Chown)
}

/// Databases trust a local user by the result of `SO_PEERCRED`.
pub(super) fn peer_credentials(kernel: &mut Kernel, call: &Call, buffer: u64) -> Result {
    if kernel.threads.execute(call)? == 0 {
        call.memory.update(buffer, |peer: &mut Ucred| {
            if let Some(Credentials { user, group, .. }) = credentials(kernel, peer.pid) {
                peer.uid = user.effective;
                peer.gid = group.effective;
            }
        })?;
    }
    Ok(Outcome::Continue)
}

/// Handles `setuid` and `setgid`.
pub(super) fn set(kernel: &mut Kernel, call: &Call, kind: Kind) -> Result {
    let id = argument(call, 0).ok_or(Errno::INVAL)?;
    let others = (ids(kernel, call, Kind::User)?.effective == 0).then_some(id);
    change(kernel, call, kind, [others, Some(id), others])
}

/// Handles `setreuid` and `setregid`.
pub(super) fn set_two(kernel: &mut Kernel, call: &Call, kind: Kind) -> Result {
    let old = ids(kernel, call, kind)?;
    let [real, effective] = [0, 1].map(|index| argument(call, index));
    let updates_saved = real.is_some() || effective.is_some_and(|id| id != old.real);
    let saved = updates_saved.then(|| effective.unwrap_or(old.effective));
    change(kernel, call, kind, [real, effective, saved])
}

pub(super) fn set_all(kernel: &mut Kernel, call: &Call, kind: Kind) -> Result {
    change(kernel, call, kind, [0, 1, 2].map(|index| argument(call, index)))
}

/// As on Linux, only root can take an ID that it does not have yet.
fn change(kernel: &mut Kernel, call: &Call, kind: Kind, wanted: [Option<u32>; 3]) -> Result {
    let old = ids(kernel, call, kind)?;
    let is_root = ids(kernel, call, Kind::User)?.effective == 0;
    let is_own = |id: &u32| [old.real, old.effective, old.saved].contains(id);
    // setpriv keeps root's capabilities while it changes the user, and changes the group last.
    let has_capability = is_root || old.real == 0 && matches!(kind, Kind::Group);
    let needed = match kind {
        Kind::User => Capability::SetUid,
        Kind::Group => Capability::SetGid,
    };
    let has_capability = has_capability && !is_dropped(kernel, needed);
    if !has_capability && !wanted.iter().flatten().all(is_own) {
        return Err(Errno::PERM.into());
    }
    let [real, effective, saved] = wanted;
    let new = Ids {
        real: real.unwrap_or(old.real),
        effective: effective.unwrap_or(old.effective),
        saved: saved.unwrap_or(old.saved),
    };
    let thread = kernel.threads.all.get_mut(&call.tid);
    let credentials = thread.and_then(|thread| thread.credentials.as_mut()).ok_or(Errno::SRCH)?;
    match kind {
        Kind::User => credentials.user = new,
        Kind::Group => credentials.group = new,
    }
    Ok(Outcome::SUCCESS)
}

fn is_dropped(kernel: &Kernel, capability: Capability) -> bool {
    kernel.roots.current().is_some_and(|root| root.confinement.dropped.contains(&capability))
}

fn added_groups(kernel: &Kernel, credentials: Credentials) -> &[u32] {
    let root = kernel.roots.current().filter(|_| credentials.has_added_groups);
    root.map_or(&[], |root| &root.confinement.groups)
}

fn ids(kernel: &Kernel, call: &Call, kind: Kind) -> Result<Ids> {
    let credentials = credentials(kernel, call.tid).ok_or(Errno::SRCH)?;
    Ok(match kind {
        Kind::User => credentials.user,
        Kind::Group => credentials.group,
    })
}

/// An ID of -1 means "unchanged".
fn argument(call: &Call, index: usize) -> Option<u32> {
    Some(int(call.args[index]).cast_unsigned()).filter(|id| *id != u32::MAX)
}
