//! Offers the shortest sessions that may reach each kind of write.
//!
//! A kind is a route together with its effects on the tables, because a checkout with a coupon is
//! not the same as one without. A session has a write of that kind, the requests that it needs,
//! the earlier writes to the same objects, and a read that shows its result.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use splitbrain_core::SharedSort;

use super::coverage::Route;
use super::links::{Linked, Suite};
use super::pairs::{Pair, pair_effect};
use crate::exchange::REQUESTS_MAX;

/// An object with more writes belongs to many tests.
const HISTORY_MAX: usize = 12;
/// State such as a cart is not in any request, so further candidates add the user's last writes.
const FEW_WRITES: usize = 3;
const MANY_WRITES: usize = 30;
/// How many of the following requests may show a write's result.
const READ_WINDOW: usize = 60;
const READS_MAX: usize = 2;
/// A table that more reads change only keeps track of the user, as `last_seen` does.
const WRITING_READS_MAX: usize = 3;

/// Which requests need a session.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kinds {
    /// The writes, and the pairs of them that check a rule.
    Writes,
    WritesAndReads,
}

pub(super) struct Kind {
    pub(super) route: Route,
    pub(super) effects: BTreeSet<String>,
    pub(super) candidates: VecDeque<Candidate>,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) struct Candidate {
    /// The positions of its requests in the suite, in the order in which it sends them.
    pub(super) members: Vec<usize>,
    /// The request that it is about.
    pub(super) target: usize,
    /// The reads that no other member needs.
    pub(super) extras: BTreeSet<usize>,
}

/// Which of its user's earlier writes a lead-up has, besides those that it needs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum UserWrites {
    /// Those to the tables that its target uses, so that the trials can overlap them with it.
    Related,
    Last(usize),
}

struct Cutter<'a> {
    requests: &'a [Linked],
    /// The writes to the objects that each request has created, and those of each user.
    writes_to: BTreeMap<usize, Vec<usize>>,
    writes_by: BTreeMap<Option<usize>, Vec<usize>>,
}

impl Suite<'_> {
    /// The routes that write, and have succeeded.
    pub fn write_routes(&self) -> BTreeSet<&Route> {
        let unusable = self.requests.iter().filter(|it| it.is_write && it.is_beyond_lists);
        let writes = self.writes().map(|position| &self.requests[position]);
        writes.chain(unusable).map(|request| &request.route).collect()
    }

    /// The kinds in the order in which to try them. A long session often covers a short one too.
    pub(super) fn kinds(&self, wanted: Kinds) -> Vec<Kind> {
        let targets: Vec<usize> = match wanted {
            Kinds::Writes => self.writes().collect(),
            Kinds::WritesAndReads => self.usable().collect(),
        };
        let mut groups = BTreeMap::<_, Vec<usize>>::new();
        for target in targets {
            let Linked { route, effects, .. } = &self.requests[target];
            groups.entry((route, effects)).or_default().push(target);
        }

        let mut variants = BTreeMap::<_, Vec<_>>::new();
        for &(route, effects) in groups.keys() {
            variants.entry(route).or_default().push(effects);
        }

        let cutter = Cutter::new(self);
        let kinds = groups.iter().map(|(&(route, effects), targets)| {
            let mut variants = variants[route].iter();
            let is_minor = variants.any(|other| *other != effects && other.is_superset(effects));
            let is_read = !self.requests[targets[0]].is_write;

            let candidates = cutter.candidates(targets);
            let length = candidates.front().map_or(0, |it| it.members.len() - it.extras.len());
            let kind = Kind { route: route.clone(), effects: effects.clone(), candidates };
            ((is_read, is_minor, Reverse(length)), kind)
        });

        let mut kinds = Vec::from_iter(kinds);
        kinds.shared_sort_by_key(|(rank, _)| *rank);
        let pairs = (wanted == Kinds::Writes).then(|| cutter.pairs()).into_iter().flatten();
        kinds.into_iter().map(|(_, kind)| kind).chain(pairs).collect()
    }

    fn usable(&self) -> impl Iterator<Item = usize> {
        (0..self.requests.len()).filter(|position| self.requests[*position].is_usable)
    }

    /// A `GET` counts too if it changes data, as a link that confirms an address does.
    fn writes(&self) -> impl Iterator<Item = usize> {
        let mut readers = BTreeMap::<&String, BTreeSet<&Route>>::new();
        for read in self.requests.iter().filter(|request| !request.is_write) {
            for table in &read.tables {
                readers.entry(table).or_default().insert(&read.route);
            }
        }

        self.usable().filter(move |position| {
            let Linked { is_write, tables, .. } = &self.requests[*position];
            *is_write || tables.iter().any(|table| readers[table].len() <= WRITING_READS_MAX)
        })
    }
}

impl<'a> Cutter<'a> {
    fn new(suite: &'a Suite<'_>) -> Self {
        let (writes_to, writes_by) = Default::default();
        let mut cutter = Self { requests: &suite.requests, writes_to, writes_by };

        for position in suite.usable().filter(|it| suite.requests[*it].is_write) {
            let Linked { objects, user, .. } = &suite.requests[position];
            cutter.writes_by.entry(*user).or_default().push(position);
            for object in objects {
                cutter.writes_to.entry(*object).or_default().push(position);
            }
        }
        cutter
    }

    /// Tries the shortest session, and then one that gets there another way.
    fn candidates(&self, targets: &[usize]) -> VecDeque<Candidate> {
        let sessions =
            targets.iter().filter_map(|it| Some((self.lead_up(*it, UserWrites::Related)?, *it)));
        let mut sessions = Vec::from_iter(sessions);
        sessions.shared_sort_by_key(|(members, _)| members.len());
        let Some((shortest, first)) = sessions.first() else { return VecDeque::new() };

        let routes = |members: &BTreeSet<usize>| -> Vec<&Route> {
            members.iter().map(|member| &self.requests[*member].route).collect()
        };
        let different = sessions.iter().find(|(members, _)| routes(members) != routes(shortest));
        let second = different.or(sessions.last()).map_or(*first, |(_, target)| *target);

        let mut candidates = VecDeque::new();
        for (target, writes) in [
            (*first, UserWrites::Related),
            (*first, UserWrites::Last(FEW_WRITES)),
            (*first, UserWrites::Last(0)),
            (second, UserWrites::Related),
            (*first, UserWrites::Last(MANY_WRITES)),
        ] {
            let candidate = self.lead_up(target, writes).map(|it| self.with_reads(it, target));
            candidates.extend(candidate.filter(|it| !candidates.contains(it)));
        }
        candidates
    }

    /// A kind for each pair of routes that a test sends to check a rule, and each way to reject it.
    fn pairs(&self) -> Vec<Kind> {
        let mut shortest = BTreeMap::<(Route, String), Vec<Candidate>>::new();

        for pair in (0..self.requests.len()).filter_map(|it| Pair::ending_at(self.requests, it)) {
            // The writes of a user that all tests share only meet by chance.
            let Linked { user, is_usable, objects, status, .. } = &self.requests[pair.second];
            let writes = self.writes_by.get(user).map_or(0, Vec::len);
            let is_shared_user = user.is_some() && writes > MANY_WRITES;
            let guards_object =
                !is_usable && !objects.is_disjoint(&self.requests[pair.first].objects);
            if is_shared_user && !guards_object {
                continue;
            }

            let ways = [UserWrites::Related, UserWrites::Last(MANY_WRITES)].into_iter();
            let mut new = Vec::from_iter(ways.filter_map(|writes| self.pair_session(pair, writes)));
            new.dedup();

            let length = |all: &[Candidate]| all.last().map_or(usize::MAX, |it| it.members.len());
            let old =
                shortest.entry((pair.route(self.requests), pair_effect(*status))).or_default();
            if length(&new) < length(old) {
                *old = new;
            }
        }

        let kinds = shortest.into_iter().map(|((route, effect), all)| Kind {
            route,
            effects: BTreeSet::from([effect]),
            candidates: all.into(),
        });
        kinds.collect()
    }

    /// Ends with the pair, so that everything else is ready when the trials overlap it.
    fn pair_session(&self, pair: Pair, user_writes: UserWrites) -> Option<Candidate> {
        let Pair { first, second } = pair;
        let mut members =
            &self.lead_up(first, user_writes)? | &self.lead_up(second, user_writes)?;
        members.retain(|member| ![first, second].contains(member));
        if members.iter().any(|member| self.requests[*member].needs.contains(&first)) {
            return None;
        }

        let members = members.into_iter().chain([first, second]).collect();
        Some(Candidate { members, target: second, extras: BTreeSet::new() })
    }

    /// A request with its lead-up. Returns `None` if that is too long for a list.
    fn lead_up(&self, target: usize, user_writes: UserWrites) -> Option<BTreeSet<usize>> {
        let before = |writes: Option<&'_ Vec<usize>>| -> Vec<usize> {
            let writes = writes.map_or(&[][..], Vec::as_slice);
            let earlier = &writes[..writes.partition_point(|write| *write < target)];
            earlier.iter().rev().take(MANY_WRITES).copied().collect()
        };

        let mut members = BTreeSet::new();
        self.add_with_needs(&mut members, target)?;

        let request = &self.requests[target];
        let mut own = before(self.writes_by.get(&request.user));
        let is_thorough = matches!(user_writes, UserWrites::Last(1..));
        if let UserWrites::Last(count) = user_writes {
            for write in own.drain(..).take(count) {
                self.add_with_needs(&mut members, write)?;
            }
        }

        // A user with a long history belongs to many tests too.
        let is_private = request.user.is_some() && own.len() <= HISTORY_MAX;
        own.retain(|write| is_private && may_conflict(&self.requests[*write], request));
        let histories = members.iter().map(|member| before(self.writes_to.get(member)));
        let histories = histories.filter(|history| history.len() <= HISTORY_MAX);

        for write in Vec::from_iter(histories.flatten().chain(own)) {
            let route = &self.requests[write].route;
            let is_new_route = members.iter().all(|it| self.requests[*it].route != *route);
            if is_new_route || is_thorough {
                self.add_with_needs(&mut members, write)?;
            }
        }

        // A rejected form only passes on what it has needed itself.
        members.retain(|member| self.requests[*member].is_usable);
        Some(members)
    }

    fn add_with_needs(&self, members: &mut BTreeSet<usize>, request: usize) -> Option<()> {
        let mut pending = vec![request];
        while let Some(next) = pending.pop() {
            if members.insert(next) {
                pending.extend(&self.requests[next].needs);
            }
            if members.len() > REQUESTS_MAX {
                return None;
            }
        }
        Some(())
    }

    /// Only a read can show what a write does outside of the tables, such as to a cache.
    fn with_reads(&self, mut members: BTreeSet<usize>, target: usize) -> Candidate {
        let mut extras = BTreeSet::new();

        for &position in members.iter().filter(|it| self.requests[**it].is_write) {
            let write = &self.requests[position];
            if position != target && !write.tables.is_empty() {
                continue;
            }

            let end = self.requests.len().min(position + READ_WINDOW);
            let mut routes = BTreeSet::new();
            let reads = (position..end).filter(|read| {
                let read = &self.requests[*read];
                read.needs.is_subset(&members) && shows(read, write) && routes.insert(&read.route)
            });
            extras.extend(reads.take(if position == target { READS_MAX } else { 1 }));
        }

        extras.retain(|read| members.insert(*read));
        Candidate { members: Vec::from_iter(members), target, extras }
    }
}

fn may_conflict(one: &Linked, other: &Linked) -> bool {
    let affects = |write: &Linked, it: &Linked| {
        !write.tables.is_disjoint(&it.tables) || !write.tables.is_disjoint(&it.read_tables)
    };
    let is_unknown = |it: &Linked| it.tables.is_empty() && it.read_tables.is_empty();
    affects(one, other) || affects(other, one) || is_unknown(one) && is_unknown(other)
}

/// Whether a request reads back what a write has done, in a form that the trials compare.
fn shows(read: &Linked, write: &Linked) -> bool {
    let is_related = write.tables.is_empty()
        || !write.tables.is_disjoint(&read.read_tables)
        || !write.objects.is_disjoint(&read.objects)
        || read.path.starts_with(&write.path);
    let is_same_user = read.user == write.user || read.user.is_none();
    read.is_usable && !read.is_write && read.returns_json && is_same_user && is_related
}
