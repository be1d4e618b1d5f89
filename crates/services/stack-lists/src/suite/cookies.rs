//! Traces each cookie back to the request that a session needs in order to get it.
//!
//! Some frameworks replace their session cookie in every response. Such a cookie still comes from
//! the first page or from the login, however many requests have renewed it since.

use std::collections::BTreeMap;

use crate::exchange::Exchange;
use crate::translate::sent_cookies;
use crate::values::is_distinctive;

#[derive(Default)]
pub(super) struct Cookies {
    /// For each name, how many requests sent it, and how many of them got a new value.
    renewals: BTreeMap<String, (usize, usize)>,
    /// The position of the request that is behind each name and value.
    sources: BTreeMap<(String, String), usize>,
}

impl Cookies {
    /// Has to see every exchange before the first call of `follow`.
    pub(super) fn count(&mut self, exchange: &Exchange) {
        for (name, value) in sent_cookies(&exchange.request) {
            let is_renewed = exchange.response.cookies().any(|it| it.0 == name && it.1 != value);
            let (sent, renewed) = self.renewals.entry(name.into()).or_default();
            (*sent, *renewed) = (*sent + 1, *renewed + usize::from(is_renewed));
        }
    }

    /// Returns the sources of the cookies that a request sends, and notes those that it gets.
    pub(super) fn follow(
        &mut self,
        position: usize,
        exchange: &Exchange,
        is_login: bool,
    ) -> Vec<usize> {
        let source = |(name, value): (&str, &str)| self.sources.get(&(name.into(), value.into()));
        let sent = sent_cookies(&exchange.request).filter_map(|it| Some((it, *source(it)?)));
        let mut sent = Vec::from_iter(sent);

        for (name, value) in exchange.response.cookies() {
            let is_rolling = self.renewals.get(name).is_some_and(|(all, new)| 2 * new > *all);
            let earlier = sent.iter().find(|((other, _), _)| *other == name);
            let kept = earlier.filter(|((_, old), _)| *old == value || is_rolling && !is_login);
            let source = kept.map_or(position, |(_, source)| *source);
            self.sources.insert((name.into(), value.into()), source);
        }

        // Everyone has the same `locale=en`.
        if sent.iter().any(|((_, value), _)| is_distinctive(value)) {
            sent.retain(|((_, value), _)| is_distinctive(value));
        }
        sent.into_iter().map(|(_, source)| source).collect()
    }
}
