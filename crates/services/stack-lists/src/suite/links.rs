//! Connects each request of a suite to the earlier ones that it needs, and names its route.
//!
//! A suite's bodies may not fit into memory, so each exchange is loaded twice instead of being
//! kept. The first pass collects the values that requests send, and the second looks for them in
//! the responses.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use splitbrain_stack_model::messages::http::{Captures, action, url_parts};
use splitbrain_stack_model::text::words;

use super::cookies::Cookies;
use super::coverage::{Coverage, Route};
use super::sent::{Place, Sent, sent_values};
use crate::credentials::{Credentials, SecretFields, last_key};
use crate::exchange::{Exchange, data_tables};
use crate::sources::{self, Interrupted, list_values};
use crate::translate::is_signup;
use crate::values;

/// How far back a read looks for the write that has created what it shows.
const RECENT_WRITES: usize = 8;
/// A title that more requests send is a constant of the tests, and ties none of them together.
const TITLE_USES_MAX: usize = 4;
/// A shorter word in a page is never a token.
const TOKEN_MIN: usize = 16;

pub struct Suite<'a> {
    pub(super) load: &'a dyn Fn(usize) -> Exchange,
    pub(super) requests: Vec<Linked>,
    /// The passwords and keys that any request sends in a field.
    pub(super) credentials: BTreeSet<String>,
    /// The values that each field has had, by its last key.
    pub(super) fields: BTreeMap<String, BTreeSet<String>>,
    /// The inputs that a page declares to be secret, although their names don't say so.
    pub(super) secret_fields: BTreeSet<String>,
    pub(super) stop: &'a AtomicBool,
}

#[derive(Default)]
pub(super) struct Linked {
    pub(super) route: Route,
    pub(super) path: String,
    /// A hash of its method, target and body.
    pub(super) fingerprint: u64,
    pub(super) status: u16,
    pub(super) is_write: bool,
    /// Whether a list can repeat it.
    pub(super) is_usable: bool,
    pub(super) is_reset: bool,
    /// Whether its client has to send it again, to another URL.
    is_moved: bool,
    /// Whether it has succeeded, but has a size or a method that no list supports.
    pub(super) is_beyond_lists: bool,
    pub(super) returns_json: bool,
    pub(super) tables: BTreeSet<String>,
    pub(super) effects: BTreeSet<String>,
    pub(super) read_tables: BTreeSet<String>,
    /// The earlier requests that it cannot do without.
    pub(super) needs: BTreeSet<usize>,
    /// The writes that have created what it refers to.
    pub(super) objects: BTreeSet<usize>,
    /// The position of the request with which its user first appeared, unless it is anonymous.
    pub(super) user: Option<usize>,
    /// The values that it seems to have made up, and that its route never gets again.
    pub(super) new_ids: Vec<String>,
    pub(super) renamed_ids: Vec<RenamedId>,
    /// The names that it has given to something.
    names: Vec<String>,
    /// For a read, the writes whose results it is the first to show.
    news: Vec<usize>,
}

/// An ID that a request has from a response in which it has another name.
pub(super) struct RenamedId {
    pub(super) field: String,
    pub(super) value: String,
    pub(super) creator: usize,
}

/// What the second pass knows about the exchanges so far.
#[derive(Default)]
struct Linker {
    requests: Vec<Linked>,
    cookies: Cookies,
    /// All values that are sent, and those of them that a read may still be the first to have.
    wanted: BTreeSet<String>,
    unexplained: BTreeSet<String>,
    /// How many requests send each value.
    senders: BTreeMap<String, usize>,
    /// The values that are sent as tokens.
    tokens: BTreeSet<String>,
    /// The request that has provided each unmistakable value or name, and each ID of a noun.
    by_value: BTreeMap<String, usize>,
    by_noun: BTreeMap<(String, String), usize>,
    /// The writes that have returned each ID as their own.
    creators: BTreeMap<String, Vec<usize>>,
    /// The first request with each credential that no response has, such as an API key.
    fixed_users: BTreeMap<String, usize>,
    /// The writes whose results no read has shown yet.
    unseen_writes: Vec<usize>,
    /// How many writes of each route have sent a value.
    uses: BTreeMap<(Route, String), usize>,
}

impl<'a> Suite<'a> {
    /// `load` returns the exchange at a position. Failed ones are needed too, for their cookies.
    pub fn new(
        count: usize,
        load: &'a dyn Fn(usize) -> Exchange,
        stop: &'a AtomicBool,
    ) -> Result<Self, Interrupted> {
        let next =
            |position| if stop.load(Relaxed) { Err(Interrupted) } else { Ok(load(position)) };
        let (mut credentials, mut secret_fields) = (BTreeSet::new(), BTreeSet::new());
        let mut fields = BTreeMap::<_, BTreeSet<_>>::new();
        let (mut linker, mut sent) = (Linker::default(), Vec::new());

        for position in 0..count {
            let exchange = next(position)?;
            let found = Credentials::of(&exchange.request, &SecretFields::default());
            let values = sent_values(&exchange);

            credentials.extend(found.values().cloned());
            for Sent { name, value, place, .. } in &values {
                *linker.senders.entry(value.clone()).or_default() += 1;
                linker.tokens.extend(values::is_token(name, value).then(|| value.clone()));
                if *place == Place::Field {
                    fields.entry(last_key(name)).or_default().insert(value.clone());
                }
            }
            linker.cookies.count(&exchange);
            sent.push((values, found.has_password()));
        }
        linker.wanted = linker.senders.keys().cloned().collect();
        linker.unexplained = linker.wanted.clone();

        for (position, (values, has_password)) in sent.into_iter().enumerate() {
            let exchange = next(position)?;
            let response = Captures::of(&exchange.response);
            linker.add(&exchange, &response, &values, has_password);

            let inputs = response.elements().iter().filter(|input| input.credential.is_some());
            let names = inputs.flat_map(|input| [&input.name, &input.id]);
            secret_fields.extend(names.filter(|name| !values::is_credential(name)).cloned());
        }

        Ok(Self { load, requests: linker.finish(), credentials, fields, secret_fields, stop })
    }

    /// The routes and tables of the requests that have succeeded.
    pub fn coverage(&self) -> Coverage {
        let mut coverage = Coverage::default();
        for request in self.requests.iter().filter(|request| request.is_usable) {
            coverage.add(&request.route, request.effects.iter().cloned());
        }
        coverage
    }

    /// The routes of the writes that empty the database.
    pub fn resets(&self) -> BTreeSet<&Route> {
        self.requests.iter().filter(|it| it.is_reset).map(|it| &it.route).collect()
    }

    /// The routes of the writes that have never succeeded.
    pub fn rejected(&self) -> BTreeSet<&Route> {
        let coverage = self.coverage();
        let writes = self
            .requests
            .iter()
            .filter(|it| it.is_write && !it.is_reset && !it.is_moved && !it.is_beyond_lists);
        writes.map(|it| &it.route).filter(|route| coverage.effects(route).is_none()).collect()
    }
}

impl Linker {
    fn add(&mut self, exchange: &Exchange, response: &Captures<'_>, sent: &[Sent], is_login: bool) {
        let position = self.requests.len();
        let is_reset = exchange.is_reset && exchange.response.status < 400;
        let is_moved = is_moved(exchange);
        let is_droppable = exchange.reason_to_drop().is_some();
        let has_succeeded = (200..400).contains(&exchange.response.status);
        self.requests.push(Linked {
            path: exchange.request.path().into(),
            fingerprint: exchange.fingerprint(),
            status: exchange.response.status,
            is_write: exchange.is_write(),
            is_usable: !is_droppable && !is_reset && !is_moved,
            is_reset,
            is_moved,
            is_beyond_lists: has_succeeded
                && exchange.reason_to_drop().is_some_and(|it| it != "failed"),
            returns_json: response.json().is_some() && exchange.response.status < 400,
            tables: data_tables(&exchange.tables).into_iter().cloned().collect(),
            effects: exchange.effects(),
            read_tables: exchange.read_tables.clone(),
            ..Linked::default()
        });

        // After a reset, the same numbers belong to other rows.
        if is_reset {
            self.by_noun.clear();
            self.creators.clear();
        }

        let sources = Vec::from_iter(
            sent.iter().map(|value| self.source(value).or_else(|| self.link_renamed_id(value))),
        );
        let provided = self.provided_values(exchange, response);
        self.requests[position].route = self.route(exchange, sent, &provided);

        self.link_user(exchange, sent, &sources, is_login);
        self.link_values(sent, &sources, is_login && !is_signup(&exchange.request));
        self.link_news(response);
        self.note_provided(sent, provided);
    }

    fn source(&self, sent: &Sent) -> Option<usize> {
        if sent.is_title() && self.senders[&sent.value] > TITLE_USES_MAX {
            return None;
        }

        let id = sent.noun.as_ref().map(|noun| (noun.clone(), sent.value.clone()));
        id.and_then(|id| self.by_noun.get(&id)).or(self.by_value.get(&sent.value)).copied()
    }

    /// A `seller_id` is the `id` of a user, unless there is a table of sellers.
    fn link_renamed_id(&mut self, sent: &Sent) -> Option<usize> {
        let (request, earlier) = self.requests.split_last_mut()?;
        let is_reference = matches!(sent.place, Place::Path(_)) || values::is_reference(&sent.name);
        let noun = sent.noun.as_ref().filter(|_| is_reference)?;

        let used = &request.tables | &request.read_tables;
        if used.iter().any(|table| values::noun(table) == *noun) {
            return None;
        }

        let is_related = |creator: &&usize| {
            let tables = &earlier[**creator].tables;
            tables.is_empty() && used.is_empty() || !tables.is_disjoint(&used)
        };
        // An order's own number says nothing about its seller.
        let is_other_route = |creator: &&usize| earlier[**creator].path != request.path;
        let creators = self.creators.get(&sent.value)?.iter().filter(is_related);
        let creator = *creators.rev().find(is_other_route)?;

        let (field, value) = (sent.name.clone(), sent.value.clone());
        request.renamed_ids.push(RenamedId { field, value, creator });
        Some(creator)
    }

    /// The wanted values in a response.
    fn provided_values(&self, exchange: &Exchange, response: &Captures<'_>) -> Vec<Provided> {
        let wanted = if exchange.is_write() { &self.wanted } else { &self.unexplained };
        let mut provided = Vec::new();

        list_values(exchange, response, wanted, &mut |value, place, name, nouns| {
            // The `orders` in a link or a redirect is not the ID of anything.
            let may_be_id = matches!(place, sources::Place::Json)
                || values::may_be_id(&value)
                || self.tokens.contains(&value);
            if may_be_id && wanted.contains(&value) {
                let is_listed = name.split('.').any(|key| key.parse::<usize>().is_ok());
                let is_own_id = ["id", "data.id"].contains(&name);
                provided.push(Provided { value, nouns, is_listed, is_own_id });
            }
        });

        // A token may also be in a script, or inside a URL.
        let is_separator = |it: char| !it.is_ascii_alphanumeric() && !"._-+/=%~".contains(it);
        let words = response.text.split(is_separator).filter(|word| word.len() >= TOKEN_MIN);
        let words = words.flat_map(|word| [word, word.rsplit(['/', '=']).next().unwrap_or(word)]);
        for word in words.filter(|word| self.unexplained.contains(*word)) {
            provided.push(Provided { value: word.into(), is_listed: true, ..Provided::default() });
        }
        provided
    }

    /// A segment that looks like a word is still an ID if some request has created it.
    fn route(&self, exchange: &Exchange, sent: &[Sent], provided: &[Provided]) -> Route {
        let is_own_id = |segment: &Sent| {
            let mut same = provided.iter().filter(|it| it.value == segment.value);
            segment.noun.as_ref().is_some_and(|noun| same.any(|it| it.nouns.contains(noun)))
        };
        let is_id = |segment: &Sent| {
            let Sent { value, .. } = segment;
            let has_id_shape = values::may_be_id(value) || value.contains(['@', ' ']);
            has_id_shape || self.source(segment).is_some() || is_own_id(segment)
        };

        let request = &exchange.request;
        let path = exchange.public_path();
        let segments = url_parts(&path).into_iter().enumerate().map(|(position, part)| {
            let segment = sent.iter().find(|it| it.place == Place::Path(position));
            format!(
                "{}{}",
                part.prefix,
                if segment.is_some_and(is_id) { "*" } else { part.encoded }
            )
        });

        let action = action(&request.target, &String::from_utf8_lossy(&request.body));
        let name = format!("{} {}{action}", request.method, String::from_iter(segments));
        Route { name: exchange.graphql().unwrap_or(name), machine: exchange.machine.clone() }
    }

    fn link_user(
        &mut self,
        exchange: &Exchange,
        sent: &[Sent],
        sources: &[Option<usize>],
        is_login: bool,
    ) {
        let position = self.requests.len() - 1;
        let cookies = self.cookies.follow(position, exchange, is_login);

        let credential = sent.iter().zip(sources).find(|(it, _)| it.place == Place::Credential);
        let credential = credential.map(|(sent, source)| {
            source
                .unwrap_or_else(|| *self.fixed_users.entry(sent.value.clone()).or_insert(position))
        });
        let new_cookie = exchange.response.cookies().next().map(|_| position);
        let origin = credential.or(cookies.iter().max().copied()).or(new_cookie);

        let user = origin.map(|origin| self.requests[origin].user.unwrap_or(origin));
        self.requests[position].user = user;
        self.requests[position].needs.extend(cookies);
    }

    fn link_values(&mut self, sent: &[Sent], sources: &[Option<usize>], is_login: bool) {
        let position = self.requests.len() - 1;
        let (request, earlier) = self.requests.split_last_mut().expect("it has been added");
        let can_create = request.is_write && request.is_usable;

        for (value, source) in sent.iter().zip(sources) {
            // A route that gets one of its own names again has no need for the first time.
            let is_repeated = |it: &usize| {
                earlier[*it].route == request.route && earlier[*it].names.contains(&value.value)
            };
            if can_create && value.may_be_generated() {
                *self.uses.entry((request.route.clone(), value.value.clone())).or_default() += 1;
                request.new_ids.extend(source.is_none().then(|| value.value.clone()));
            }

            if let Some(source) = source.filter(|it| !is_repeated(it)) {
                request.needs.insert(source);
                if !value.is_token() {
                    request.needs.extend(&earlier[source].news);
                    request.objects.extend(earlier[source].news.iter().chain([&source]));
                }
            } else if can_create && value.may_name_object() {
                // The `admin` of a login is not what `/admin/users` refers to.
                if is_login && value.value.chars().all(char::is_alphabetic) {
                    continue;
                }

                request.names.push(value.value.clone());
                self.by_value.insert(value.value.clone(), position);
                self.unexplained.remove(&value.value);

                // A title often comes back as a slug.
                if value.value.contains(' ') {
                    self.by_value.insert(words(&value.value).join("-"), position);
                }
            }
        }
    }

    /// A write often only redirects, so that its ID first appears in a later read.
    fn link_news(&mut self, response: &Captures<'_>) {
        let position = self.requests.len() - 1;
        let request = &self.requests[position];
        if request.is_write {
            self.unseen_writes.extend(request.is_usable.then_some(position));
            self.unseen_writes.drain(..self.unseen_writes.len().saturating_sub(RECENT_WRITES));
            return;
        }

        let is_shown = |write: &mut usize| {
            self.requests[*write].names.iter().any(|name| response.around(name).is_some())
        };
        let mut news = Vec::from_iter(self.unseen_writes.extract_if(.., is_shown));

        let may_be_shown = |write: &&usize| {
            let Linked { user, tables, .. } = &self.requests[**write];
            let are_tables_unknown = tables.is_empty() && request.read_tables.is_empty();
            *user == request.user
                && (are_tables_unknown || !tables.is_disjoint(&request.read_tables))
        };
        if news.is_empty() {
            news.extend(self.unseen_writes.iter().rfind(may_be_shown));
        }
        self.requests[position].news = news;
    }

    fn note_provided(&mut self, sent: &[Sent], provided: Vec<Provided>) {
        let position = self.requests.len() - 1;
        let request = &self.requests[position];

        for Provided { value, nouns, is_listed, is_own_id } in provided {
            let is_echo = sent.iter().any(|it| it.value == value);
            if is_own_id && request.is_write && request.is_usable && !is_echo {
                self.creators.entry(value.clone()).or_default().push(position);
            }

            // A route that creates the same ID again has done so for a new row.
            let replaces = |old: usize| {
                let is_same_route = self.requests[old].route == request.route;
                request.is_write && request.is_usable && is_same_route && !is_listed && !is_echo
            };
            let note = |source: &mut usize| {
                if replaces(*source) {
                    *source = position;
                }
            };

            if values::is_distinctive(&value) || self.tokens.contains(&value) {
                if !is_echo {
                    note(self.by_value.entry(value.clone()).or_insert(position));
                    self.unexplained.remove(&value);
                }
            } else if request.is_usable && (request.is_write || !is_echo) {
                for noun in nouns {
                    note(self.by_noun.entry((noun, value.clone())).or_insert(position));
                }
            }
        }
    }

    /// A value is only new if its route always gets another one, or if it looks random.
    fn finish(mut self) -> Vec<Linked> {
        let mut counts = BTreeMap::<Route, usize>::new();
        for request in self.requests.iter().filter(|request| request.is_usable) {
            *counts.entry(request.route.clone()).or_default() += 1;
        }

        for Linked { route, new_ids, .. } in &mut self.requests {
            new_ids.retain(|value| {
                let is_used_once = self.uses[&(route.clone(), value.clone())] == 1;
                is_used_once && (counts[route] > 1 || values::is_random(value))
            });
        }
        self.requests
    }
}

/// Whether a response only corrects the URL, for example by adding a prefix or a slash.
fn is_moved(exchange: &Exchange) -> bool {
    let Exchange { request, response, tables, .. } = exchange;
    let location = response.location().and_then(|url| url.split('?').next()).unwrap_or("");
    let is_same_path =
        location.trim_end_matches('/').ends_with(request.path().trim_end_matches('/'));
    [301, 307, 308].contains(&response.status) && is_same_path && tables.is_empty()
}

#[derive(Default)]
struct Provided {
    value: String,
    /// What it is the ID of.
    nouns: Vec<String>,
    /// Whether it is one item among others.
    is_listed: bool,
    is_own_id: bool,
}
