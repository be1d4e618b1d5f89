//! Sends the clients' steps one at a time, as new users with IDs of their own.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use splitbrain_stack_model::collect::map_of;
use splitbrain_stack_model::config::{Builtin, Request, Target};
use splitbrain_stack_model::ids::{CheckId, ConnectionId, HostId, ProgramId};
use splitbrain_stack_model::messages::http::{CookieJar, Message, expand, placeholders};
use splitbrain_stack_model::protocol::Outcome;
use splitbrain_stack_model::recipe::pair::{Limit, LimitPlace, Pair, Start};
use splitbrain_stack_model::text::bare;
use splitbrain_stack_model::time::MS;

use super::activity::{Activity, BRIEF, service_calls};
use super::database::{Checkpoint, Database, Snapshot};
use super::operations::Operations;
use crate::backend::RawRequest;
use crate::builtin::generated_id;
use crate::check::Failure;
use crate::races::facts::{Fact, FactKind, Ids, Row};
use crate::races::limits::lowered;
use crate::races::plan;
use crate::races::step::{Session, Step};
use crate::races::trial::Sent;
use crate::races::trial::{A, Reply, Trial, Trials};
use crate::record::Call;
use crate::run::coordinator::Run;
use crate::run::result::Halt;

/// IDs have six digits that are unlikely to appear elsewhere. Each user gets a block of them.
const FIRST_ID: u64 = 371_203;
const IDS_PER_USER: u64 = 20;
/// The label of the digits that all of a user's generated IDs share.
const SERIAL: &str = "serial";
/// A webhook may never be accepted, or cause further ones without end.
const DELIVERIES_MAX: usize = 8;
/// Trials treat a GraphQL error as a rejection with this status.
const GRAPHQL_ERROR: u16 = 422;

pub(super) struct Driver<'r, 'a> {
    pub(super) run: &'r mut Run<'a>,
    pub(super) steps: Vec<Step>,
    /// The placeholders of the lists that were recorded from client programs.
    pub(super) recorded_values: BTreeMap<ProgramId, BTreeMap<String, Value>>,
    pub(super) database: Database,
    pub(super) activity: Activity,
    /// The IDs of the current trial.
    pub(super) ids: Ids,
    pub(super) totals: Trials,
    /// The steps that have been in a trial other than a reference.
    pub(super) tried: BTreeSet<usize>,
    /// What each check reported the last time, unless a request has been sent since.
    pub(super) check_results: Option<Vec<Option<String>>>,
    pub(super) operations: Operations,
    /// In a confirmation, the requests of the current trial's users.
    pub(super) sent: Option<Vec<Sent>>,
    pub(super) late_responses: BTreeMap<CheckId, Failure>,
    pub(super) rewinds: Rewinds,
    /// Whether source lines are recorded only during the trials that may be reported.
    pub(super) pauses_hooks: bool,
    /// Whether a trial has left a service failing, so that the next one has to restart it.
    pub(super) is_broken: bool,
    /// A step whose limit the current trial has lowered, and its new request.
    lowered: Option<(usize, Request)>,
    pub(super) requests: u32,
    pub(super) max_requests: u32,
    /// In percent of the trials' share of a time limit.
    pub(super) max_time_used: u128,
    users: u64,
}

/// The states that `rewind` can return to.
#[derive(Default)]
pub(super) struct Rewinds {
    pub(super) is_enabled: bool,
    pub(super) arrivals: Vec<Arrival>,
    pub(super) forbidden: Vec<Pair>,
}

/// The state in which the users were about to send a pair.
pub(super) struct Arrival {
    pub(super) pair: Pair,
    pub(super) data: Checkpoint,
    pub(super) users: [User; 2],
    pub(super) ids: Ids,
    /// How many requests it took to get there.
    pub(super) requests: u32,
}

#[derive(Clone)]
pub(super) struct User {
    session: Session,
    host: HostId,
    /// The side decides which instance of a service gets the requests.
    pub(super) side: usize,
    /// The first ID and its label, for ordinary requests and for those with `once = true`.
    pub(super) ids: (u64, &'static str),
    login_ids: (u64, &'static str),
    pub(super) values: BTreeMap<String, Value>,
    cookies: CookieJar,
    pub(super) webhooks: Vec<RawRequest>,
}

impl User {
    /// Whether it has gained no values or cookies since an earlier copy was made.
    pub(super) fn knows_only(&self, earlier: &Self) -> bool {
        self.values == earlier.values && !self.has_new_cookie(earlier)
    }

    pub(super) fn has_new_cookie(&self, earlier: &Self) -> bool {
        !self.cookies.has_only_values_of(&earlier.cookies)
    }

    /// Keeps this user's login, but takes over the other one's IDs.
    pub(super) fn join(&mut self, other: &Self, steps: &[Step]) {
        self.ids = other.ids;
        self.host = other.host;
        for step in steps.iter().filter(|it| !it.request.is_once) {
            self.copy_captures(other, &step.request);
        }
    }

    /// Takes the values that another user has captured from a request.
    pub(super) fn copy_captures(&mut self, other: &Self, request: &Request) {
        for (name, _) in &request.captures {
            self.values.extend(other.values.get(name).map(|it| (name.clone(), it.clone())));
        }
    }
}

impl<'r, 'a> Driver<'r, 'a> {
    pub(super) fn new(run: &'r mut Run<'a>) -> Self {
        Self {
            steps: Vec::new(),
            recorded_values: BTreeMap::new(),
            database: Database::default(),
            activity: Activity::default(),
            ids: Ids::default(),
            totals: Trials::default(),
            tried: BTreeSet::new(),
            check_results: None,
            operations: Operations::default(),
            sent: run.recipe.races.suspect().map(|_| Vec::new()),
            late_responses: BTreeMap::new(),
            rewinds: Rewinds::default(),
            pauses_hooks: true,
            is_broken: false,
            lowered: None,
            requests: 0,
            max_requests: run.system.races.max_requests,
            max_time_used: 100,
            users: 0,
            run,
        }
    }

    pub(super) fn has_budget(&self) -> bool {
        self.requests < self.max_requests && self.has_time()
    }

    pub(super) fn has_time(&self) -> bool {
        (self.run.environment.time_used)() < self.max_time_used
    }

    pub(super) fn switch_hooks(&mut self, is_on: bool) {
        if self.pauses_hooks {
            self.run.world.switch_hooks(is_on);
        }
    }

    pub(super) fn names(&self, pair: &Pair) -> [String; 2] {
        plan::names(&self.steps, pair)
    }

    /// Gets the system and its data ready for the users of a new trial.
    pub(super) fn reset(&mut self, pair: &Pair) -> Result<(), Halt> {
        self.wait_for_machines()?;
        self.ids = Ids::default();
        self.sent.iter_mut().for_each(Vec::clear);
        let was_edited =
            std::mem::replace(&mut self.database.is_exhausted, pair.start.edits_rows());
        if was_edited || pair.start.restores() {
            self.restore()?;
            self.settle(&[])?;
        }
        self.lowered = None;
        if let Start::Lowered(Limit { place: LimitPlace::Field { step, pointer }, value }) =
            &pair.start
            && let Some(Step { request, .. }) = self.steps.get(*step)
        {
            self.lowered = Some((*step, lowered(request, pointer, *value)));
        }
        Ok(())
    }

    pub(super) fn wait_for_machines(&mut self) -> Result<(), Halt> {
        if self.is_broken {
            self.restart_services()?;
        }
        self.run.until(self.run.system.recovery, |run| run.world.unready_machine().is_none())?;
        self.run.webhooks.kept = Some(Vec::new());
        Ok(())
    }

    /// Starts the part of the log that a report may show.
    pub(super) fn begin_trial(&mut self) -> Trial {
        let start = self.run.world.record.entries.len();
        self.run.trials += 1;
        self.run.trial_start = Some(start);
        Trial { number: self.run.trials, entries: start..start, ..Trial::default() }
    }

    pub(super) fn end_trial(&mut self, trial: &mut Trial) {
        self.run.trial_start = None;
        trial.entries.end = self.run.world.record.entries.len();
    }

    pub(super) fn sessions(&self) -> BTreeSet<Session> {
        self.steps.iter().map(|step| step.session).collect()
    }

    pub(super) fn new_user(&mut self, session: Session, side: usize) -> User {
        let program = &self.run.system.programs[session.client];
        let host = program.hosts[side % program.hosts.len()];
        let values = match self.recorded_values.get(&session.client) {
            Some(values) => values.clone(),
            None => program.list_values(&self.run.world.arguments(host)),
        };

        self.users += 1;
        let first = FIRST_ID + self.users * IDS_PER_USER;
        let labels = if side == A { ["", " at login"] } else { [" of B", " of B at login"] };
        User {
            session,
            host,
            side,
            ids: (first, labels[0]),
            login_ids: (first + IDS_PER_USER - 2, labels[1]),
            values,
            cookies: CookieJar::default(),
            webhooks: Vec::new(),
        }
    }

    /// Sends a step or a variant of it. Returns `None` if the user lacks one of its values.
    pub(super) fn start(
        &mut self,
        user: &User,
        step: usize,
        request: &Request,
    ) -> Option<ConnectionId> {
        let system = self.run.system;
        let (mut named, mut values) = (None, BTreeMap::new());
        let mut raw = if let Some(position) = self.steps[step].webhook {
            user.webhooks.get(position)?.clone()
        } else {
            for name in &request.uses {
                values.insert(name.clone(), self.value(user, request, name)?);
            }
            let to = system.target(&request.machine)?;
            let port = system.programs[system.program_of(to)].default_port().to_string();
            let sender = system.sender(&port, &user.cookies, self.run.world.now());
            let lookup = &|name: &str| values.get(name).cloned().unwrap_or_default();
            named =
                request.operation.as_ref().map(|(f, id)| (f.clone(), expand(id, lookup).into()));
            let bytes = request.render(sender, lookup);
            RawRequest { from: user.host, to, method: request.method.clone(), bytes }
        };
        let instances = system.hosts_of(raw.to);
        raw.to = Target::Host(instances[user.side % instances.len()]);
        (self.requests, self.check_results) = (self.requests + 1, None);

        let connection = self.run.world.request(raw.clone());
        if let Some(sent) = &mut self.sent {
            let request = self.steps[step].webhook.is_none().then(|| request.clone());
            let (user, captured) = (user.login_ids.0, BTreeMap::new());
            sent.push(Sent { connection, user, request, values, captured, is_rejected: false });
        }

        // Trials repeat requests, which would be unfair to a client that never does.
        if request.retries > 0 {
            self.operations.invoke((system, &mut self.run.world.record), (connection, &raw), named);
        }
        Some(connection)
    }

    /// Waits for a response, and gives the user its cookies and captured values.
    pub(super) fn finish(
        &mut self,
        user: &mut User,
        step: usize,
        id: ConnectionId,
    ) -> Result<(Reply, Message), Halt> {
        let request = &self.steps[step].request.clone();
        let patience = request.patience(self.run.system.recovery);
        self.run.until(patience, |run| run.world.requests.get(id).response.is_some())?;
        let requests = &mut self.run.world.requests;
        if request.is_stream {
            requests.end_stream(id);
        }
        let mut response = requests.finish(id);
        if request.hidden_error(&response).is_some() {
            response.status = GRAPHQL_ERROR;
        }
        let reply = Reply {
            call: requests.get(id).call,
            status: response.status,
            content: Some(Fact::read("", &response, &self.ids)),
            shape: shape(&response),
            is_allowed: request.allows(response.status),
            is_page: response.header("content-type").is_some_and(|it| it.contains("html"))
                && !response.body.is_empty(),
        };
        self.operations.complete(&mut self.run.world.record, id, &reply);

        let uses = request.captures.iter().flat_map(|it| placeholders(&it.1));
        let uses = uses.chain(placeholders(&request.path));
        let ids = map_of(uses.map(|it| (it.clone(), self.value(user, request, &it))));
        let lookup = |name: &str| ids.get(name).cloned().flatten().unwrap_or_default();
        let date = self.run.system.unix_time(self.run.world.now());
        request.keep_cookies(&response, &mut user.cookies, date, &lookup);
        let has_values = reply.is_success()
            || match &self.run.system.programs[self.steps[step].session.client].builtin {
                Some(Builtin::Client(list)) => list.captures_from_error(request, reply.status),
                _ => request.expected == [reply.status],
            };
        for (name, value) in request.capture(&response, &lookup) {
            user.values.remove(name);
            user.values.extend(value.filter(|_| has_values).map(|it| (name.clone(), it)));
        }

        if let Some(sent) = self.sent.iter_mut().flatten().rfind(|sent| sent.connection == id) {
            let names = request.captures.iter().map(|(name, _)| name.clone());
            sent.captured =
                map_of(names.filter_map(|it| Some((it.clone(), user.values.get(&it)?.clone()))));
            sent.is_rejected = !reply.is_success();
        }
        Ok((reply, response))
    }

    /// Sends a request, and waits for its response and its background work.
    pub(super) fn send(
        &mut self,
        user: &mut User,
        step: usize,
        request: &Request,
    ) -> Result<Option<(Reply, Message)>, Halt> {
        self.pause(request.pause)?;
        let Some(id) = self.start(user, step, request) else { return Ok(None) };
        let result = self.finish(user, step, id)?;
        self.settle(&[step])?;
        self.collect_webhooks(user);
        Ok(Some(result))
    }

    /// Waits as long as the visitor did before a request.
    pub(super) fn pause(&mut self, time: u64) -> Result<(), Halt> {
        if time == 0 { Ok(()) } else { self.run.advance(time) }
    }

    /// Sends those of a session's steps that `is_wanted` selects.
    pub(super) fn send_steps(
        &mut self,
        user: &mut User,
        is_wanted: impl Fn(usize, &Step) -> bool,
    ) -> Result<(), Halt> {
        for position in 0..self.steps.len() {
            let step = &self.steps[position];
            if step.session == user.session && !step.is_optional && is_wanted(position, step) {
                let lowered = self.lowered.as_ref().filter(|(step, _)| *step == position);
                let request = lowered.map_or(&step.request, |(_, request)| request).clone();
                self.send(user, position, &request)?;
            }
        }
        Ok(())
    }

    /// Delivers the webhooks that a step has caused, and repeats each that is not accepted.
    pub(super) fn deliver_webhooks(&mut self, user: &User, step: usize) -> Result<(), Halt> {
        let is_webhook = |position: &usize| self.steps[*position].webhook.is_some();
        let handlers = Vec::from_iter((step + 1..self.steps.len()).take_while(is_webhook));

        for _ in 0..DELIVERIES_MAX {
            let pending = self.run.webhooks.kept.get_or_insert_default();
            let Some(handler) = handlers.first().filter(|_| !pending.is_empty()) else { break };
            let webhook = pending.remove(0);

            let id = self.run.world.request(webhook.clone());
            let (reply, _) = self.finish(&mut user.clone(), *handler, id)?;
            self.settle(&handlers)?;
            if !reply.is_success() {
                self.run.webhooks.kept.get_or_insert_default().push(webhook);
            }
        }
        Ok(())
    }

    pub(super) fn collect_webhooks(&mut self, user: &mut User) {
        user.webhooks.append(self.run.webhooks.kept.get_or_insert_default());
    }

    pub(super) fn settle(&mut self, steps: &[usize]) -> Result<(), Halt> {
        let system = self.run.system;
        let replicas = system.replication.replicas.iter();
        let lags = replicas.map(|it| {
            BRIEF + 3 * system.regions.latency([system.programs[it.primary].hosts[0], it.host])
        });
        let work = steps.iter().filter_map(|it| Some(self.steps[*it].background.as_ref()?.quiet));
        self.activity.settle(self.run, lags.chain(work).max().unwrap_or(2 * MS))
    }

    /// The changes to the tables since a snapshot, and the calls to stubs since a position.
    pub(super) fn facts(
        &mut self,
        before: &Snapshot,
        first_call: usize,
        is_thorough: bool,
    ) -> Result<Vec<Fact>, Halt> {
        self.database.snapshot(self.run, is_thorough)?;
        let system = self.run.system;
        let mut facts = self.database.row_changes(self.run, before, &self.ids);
        let mut created = BTreeSet::new();
        for (id, call) in service_calls(self.run, first_call) {
            let is_stub = matches!(system.program(call.to).builtin, Some(Builtin::Stub(_)));
            // A call has its effect even if the response is lost.
            let is_accepted =
                call.response.as_ref().is_some_and(|it| it.outcome == Outcome::Success);
            let is_new = is_accepted && !self.run.world.record.replayed.contains(&id);
            if !(is_stub && call.may_write() && is_new && self.activity.is_work(call)) {
                continue;
            }

            let name = call.kind.signature.to_string();
            if derived_id(call, &self.ids).is_some_and(|id| !created.insert((&call.text, id))) {
                self.totals.not_tested.insert(format!(
                    "a second effect of {name}, which was sent twice: the stub returns the same ID. If your provider would not, use {{number}} in it"
                ));
                continue;
            }

            if !system.races.ignores(&name) {
                let body = sent_fields(call).unwrap_or_default();
                facts.push(Fact::new(FactKind::Called, &name, &body, &self.ids));
            }
        }
        Ok(facts)
    }

    /// A placeholder such as `{unique.2}` stands for one of the user's further IDs.
    fn value(&mut self, user: &User, request: &Request, placeholder: &str) -> Option<Value> {
        if let Some(value) = user.values.get(placeholder) {
            return Some(value.clone());
        }
        let (name, offset) = placeholder.split_once('.').unwrap_or((placeholder, "0"));
        let (first, label) = if request.is_once { user.login_ids } else { user.ids };
        let number = first + offset.parse::<u64>().ok()?;
        let value = generated_id(self.run.system, user.host, number, name)?;
        self.ids.add(bare(&value), &format!("{placeholder}{label}"));
        // The digits survive if the service changes an ID's case or turns it into a slug.
        self.ids.add(number.to_string(), &format!("{}{label}", placeholder.replace(name, SERIAL)));
        Some(value)
    }
}

/// The ID of the object that a call to a stub has created, if the stub makes it from the request,
/// as in `pay_{request.order}`. Such a provider answers the same call with the same object.
fn derived_id(call: &Call, ids: &Ids) -> Option<String> {
    let id = call.response_json()?.get("id")?.as_str()?.to_owned();

    // An ID that was sent names something that already exists, such as the account to charge.
    let is_new = !call.text.contains(&id);
    (is_new && ids.replace(id.clone()) != id).then_some(id)
}

/// The fields of a call to a stub. The body of an email changes too freely to be compared.
fn sent_fields(call: &Call) -> Option<Row> {
    if call.is_mail() {
        let (to, subject) = call.text.split_once(" to ")?.1.split_once(" \"")?;
        let fields = [("to", to), ("subject", subject.trim_end_matches('"'))];
        return Some(Row::from_iter(fields.map(|(name, value)| (name.into(), value.into()))));
    }
    serde_json::from_str(call.text.splitn(3, ' ').nth(2)?).ok()
}

/// The status, the start of a redirect, and the names and flags at the top of a JSON body.
fn shape(response: &Message) -> String {
    let location = response.header("location").unwrap_or("").split(['/', '?']);
    let location =
        location.take_while(|it| !it.contains(|it: char| it.is_ascii_digit() || it == '='));
    let fields = serde_json::from_slice::<Row>(&response.body).unwrap_or_default();
    let fields = fields.iter().map(|(name, value)| format!(" {name}={:?}", value.as_bool()));
    format!("{} {}{}", response.status, String::from_iter(location), String::from_iter(fields))
}
