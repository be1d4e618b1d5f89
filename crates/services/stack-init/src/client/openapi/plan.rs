//! Chooses the operations to call, and their order.
//!
//! For each resource, the list first creates, updates and deletes a temporary row. It then creates
//! and reads a row that stays, for other resources to refer to and for checks to find. It updates
//! and deletes nothing but its own rows.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;
use splitbrain_core::SharedSort;
use splitbrain_stack_lists::client_draft::ClientDraft;
use splitbrain_stack_lists::document::Names;
use splitbrain_stack_model::collect::{map_of, set_of};
use splitbrain_stack_model::messages::http::placeholders;
use splitbrain_term::text::shown;

use super::description::Description;
use super::login;
use super::names::{is_id, is_identifying, is_one_of, mentions, normalized, split_key};
use super::operation::{Location, Omissions, Operation, read_all};
use super::order::in_dependency_order;
use super::request::List;
use super::rows::{Row, sent_fields};
use super::scalars::Variant;
use super::security::Security;
use super::values::{Generator, Overrides, UPLOAD};

const REQUESTS_MAX: usize = 50;
const REQUESTS_PER_RESOURCE: usize = 6;
const LISTED_MAX: usize = 8;
const UNUSED: &str = "outside the list's create, read, update and delete steps";
const FULL: &str = "the list is limited to 50 requests";
const NO_AUTHENTICATION: &str = "these requests have no credentials, because the description requires none. If the service does, set `env-file` and a header such as headers.Authorization = \"Bearer {env.TOKEN}\", or use --record.";
const DISRUPTIVE: &str = "auth oauth login signin logout signout logoff password token tokens refresh revoke 2fa mfa totp otp deactivate disable close cancel archive delete remove destroy purge wipe clear reset restore shutdown restart";
/// A PNG image with one pixel.
const IMAGE: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\0\x01\0\0\0\x01\x08\x06\0\0\0\x1f\x15\xc4\x89\0\0\0\rIDATx\xdacd\xf8\xcfP\x0f\0\x03\x86\x01\x80Z4}k\0\0\0\0IEND\xaeB`\x82";

struct Planner<'a> {
    list: List<'a>,
    operations: &'a [Operation<'a>],
    omissions: Omissions,
    names: Names,
}

pub(super) fn draft(description: &Description, machine: &str) -> Result<ClientDraft> {
    let (operations, omissions) = read_all(description)?;
    let mut list = List::new(machine, Security::read(description));
    let has_signup = login::add(&mut list, description, &operations)?;
    let login_length = list.requests.len();
    let mut planner = Planner { list, operations: &operations, omissions, names: Names::default() };
    let mut pending = in_dependency_order(&planner.creators());
    // The first round postpones the resources whose foreign keys cannot be linked yet.
    pending.retain(|it| !(planner.is_linked(it) && planner.attempt(it, Planner::add_resource)));
    for create in pending {
        planner.attempt(create, Planner::add_resource);
    }
    if planner.list.requests.len() == login_length {
        for read in operations.iter().filter(|it| it.method == "get" && !is_disruptive(it)) {
            planner.attempt(read, Planner::add_plain);
        }
    }
    if planner.list.requests.len() == login_length {
        let reasons = Some(planner.omitted().join(" ")).filter(|it| !it.is_empty());
        let reasons = reasons.as_deref().unwrap_or("the description has no such operation");
        bail!("cannot create or read any resource: {}", reasons.trim_end_matches('.'));
    }
    for operation in &operations {
        planner.omissions.entry(operation.label()).or_insert(UNUSED.into());
    }
    let omitted = planner.omitted();
    let List { mut requests, notes, .. } = planner.list;
    let (credentials, note) = login::variables(&drop_unused_captures(&mut requests), has_signup);
    let has_upload = requests
        .iter()
        .any(|it| it["file"] == UPLOAD || it["multipart"].to_string().contains(UPLOAD));
    let uploads = map_of(has_upload.then(|| (UPLOAD.into(), IMAGE.into())));
    let is_anonymous =
        login_length == 0 && note.is_none() && operations.iter().all(Operation::is_public);
    let note = note.or(is_anonymous.then(|| NO_AUTHENTICATION.into()));
    let notes = note.into_iter().chain(notes).chain(omitted).collect();
    Ok(ClientDraft { requests, credentials, uploads, notes, ..ClientDraft::default() })
}

impl<'a> Planner<'a> {
    /// The operations that create a row or act on one, starting with complete resources.
    fn creators(&mut self) -> Vec<&'a Operation<'a>> {
        let all = self.operations.iter();
        let posts = all.clone().filter(|it| it.method == "post" && !it.is_on_item());
        let posted = set_of(posts.map(Operation::noun));
        let with_items =
            set_of(all.clone().filter(|it| it.is_on_item()).map(Operation::collection));
        let mut creators = Vec::new();
        for operation in all.filter(|it| !self.list.called.contains(&it.label())) {
            let creates = match operation.method {
                "post" => {
                    !operation.is_on_item()
                        && (operation.body.is_some()
                            || !operation.parameters.is_empty()
                            || with_items.contains(operation.collection())
                            || operation.may_create)
                }
                "put" => {
                    let is_on_collection = with_items.contains(operation.collection())
                        && !operation.is_on_item()
                        && operation.body.is_some();
                    (operation.may_create || is_on_collection)
                        && !posted.contains(&operation.noun())
                }
                _ => false,
            };
            let is_about_account = || {
                is_one_of(&operation.noun(), "me self")
                    || !self.list.requests.is_empty()
                        && (operation.takes_password() || operation.noun() == "user")
            };
            if is_disruptive(operation) || creates && is_about_account() {
                self.omissions
                    .insert(operation.label(), "could affect the login or remove data".into());
            } else if creates {
                creators.push(operation);
            }
        }
        creators.shared_sort_by_key(|it| {
            (!with_items.contains(it.collection()), mentions(it.path, "admin"))
        });
        creators
    }

    fn is_linked(&self, create: &Operation<'_>) -> bool {
        let build =
            || self.list.build(create, Variant::Kept, &self.chosen_key(create, Variant::Kept)?);
        self.has_room() && build().is_ok_and(|it| it.unlinked.is_empty())
    }

    fn has_room(&self) -> bool {
        self.list.requests.len() + REQUESTS_PER_RESOURCE <= REQUESTS_MAX
    }

    /// Runs a step. If that fails, undoes it and records why the operation is left out.
    fn attempt(
        &mut self,
        operation: &Operation<'_>,
        step: impl FnOnce(&mut Self, &Operation<'_>) -> Result<()>,
    ) -> bool {
        let (requests, rows) = (self.list.requests.len(), self.list.rows.created.len());
        let called = self.list.called.clone();
        let Err(why) = step(self, operation) else { return true };
        self.list.requests.truncate(requests);
        self.list.rows.created.truncate(rows);
        self.list.called = called;
        self.omissions.insert(operation.label(), why.to_string());
        false
    }

    fn add_resource(&mut self, create: &Operation<'_>) -> Result<()> {
        ensure!(self.has_room(), FULL);
        self.list.build(create, Variant::Kept, &self.chosen_key(create, Variant::Kept)?)?;
        let (name, related) = (self.names.add(&create.noun()), self.related(create));
        let find =
            |method| related.iter().copied().find(|it| it.method == method && it.is_on_item());
        let has_id = |it: &&Operation<'_>| {
            it.method == "put" && it.body_fields().iter().any(|it| it.path() == "id")
        };
        let by_post = find("post").filter(|it| create.method == "put" && it.body.is_some());
        let others =
            || related.iter().copied().filter(|it| it.label() != create.label() || it.is_on_item());
        let update = find("put").or(find("patch")).or(by_post).or_else(|| others().find(has_id));
        let has_temporary = find("delete").is_some_and(|delete| {
            self.attempt(delete, |planner, delete| {
                planner.add_row(create, update, Variant::Temporary, &format!("temp_{name}"))?;
                planner.add_plain(delete)?;
                planner.list.rows.created.pop();
                Ok(())
            })
        });
        self.add_row(create, update.filter(|_| !has_temporary), Variant::Kept, &name)?;
        for read in related.iter().rev().filter(|it| it.method == "get") {
            self.attempt(read, Self::add_plain);
        }
        Ok(())
    }

    /// The operations on the rows that `create` makes.
    fn related(&self, create: &Operation<'_>) -> Vec<&'a Operation<'a>> {
        let (noun, all) = (create.noun(), self.operations.iter());
        // `POST /projects/{id}/tasks` often goes with `/tasks/{id}`. For people, it usually adds an
        // existing account to a group.
        let is_only_source = !is_one_of(&noun, "user account member profile")
            && all.clone().filter(|it| it.method == "post" && it.noun() == noun).count() == 1;
        let related = all.filter(|it| {
            let is_linked = create.links.iter().any(|link| it.is_target_of(&link.operation));
            let is_shallow = is_only_source && it.is_on_item() && create.shape.contains('{');
            it.collection() == create.collection()
                || is_linked && it.method == "get"
                || (is_linked || is_shallow) && it.noun() == noun
        });
        related.filter(|it| !is_disruptive(it)).collect()
    }

    fn add_row(
        &mut self,
        create: &Operation<'_>,
        update: Option<&Operation<'_>>,
        variant: Variant,
        name: &str,
    ) -> Result<()> {
        let key = self.chosen_key(create, variant)?;
        let mut request = self.list.build(create, variant, &key)?;
        let mut row = Row::new(create, &create.noun(), name, &mut request.entry);
        row.fields.extend(key.iter().map(|(name, value)| (normalized(name), value.clone())));
        let mut sent = sent_fields(&request.entry);
        sent.extend(key);
        sent.retain(|name, value| is_generated(value) && !request.unlinked.contains(name));
        let marker = sent
            .iter()
            .min_by_key(|it| (!is_id(it.0), !is_identifying(it.0)))
            .map(|it| it.0.clone());
        if let Some(marker) = marker.as_ref().filter(|_| variant == Variant::Kept) {
            request.entry["name"] = format!("create-{name}").into();
            request.entry["id"] = sent[marker].clone();
        }
        // An update must not change what checks look for, or a name that the URL depends on.
        let may_rename = variant == Variant::Temporary && update.is_some_and(|it| is_id(it.path));
        sent.retain(|name, _| {
            is_id(name) || !may_rename && (is_identifying(name) || marker.as_ref() == Some(name))
        });
        let fields = update.into_iter().flat_map(Operation::body_fields);
        for field in
            fields.filter(|it| is_id(it.name) && ["", &row.noun].contains(&&*split_key(it.name).0))
        {
            sent.extend(row.key(field.name).map(|it| (field.name.into(), it)));
        }
        self.list.push(request);
        self.list.rows.created.push(row);
        if let Some(update) = update {
            self.attempt(update, |planner, update| planner.add(update, Variant::Edited, &sent));
        }
        Ok(())
    }

    /// The last path parameter of a `PUT` that creates a row, with a new value.
    fn chosen_key(&self, create: &Operation<'_>, variant: Variant) -> Result<Overrides> {
        let mut key = Overrides::new();
        if create.is_on_item() {
            let name = create.path.rsplit(['{', '}']).nth(1).unwrap_or("");
            let input = create.parameters.get(&(Location::Path, name.into()));
            let schema = &input.context("a path parameter is not declared")?.schema;
            let value = Generator::new(&self.list.rows, create.noun(), variant, &key).value(
                "id",
                schema,
                &Value::Null,
            )?;
            ensure!(is_generated(&value), "the path has no room for a generated ID");
            key.insert(name.into(), value);
        }
        Ok(key)
    }

    fn add_plain(&mut self, operation: &Operation<'_>) -> Result<()> {
        self.add(operation, Variant::Kept, &Overrides::new())
    }

    fn add(
        &mut self,
        operation: &Operation<'_>,
        variant: Variant,
        overrides: &Overrides,
    ) -> Result<()> {
        ensure!(self.list.requests.len() < REQUESTS_MAX, FULL);
        self.list.push(self.list.build(operation, variant, overrides)?);
        Ok(())
    }

    /// One note for each reason to leave operations out.
    fn omitted(&self) -> Vec<String> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for (label, why) in self.omissions.iter().filter(|it| !self.list.called.contains(it.0)) {
            let is_listed = groups.len() < LISTED_MAX || groups.contains_key(&**why) || why == FULL;
            groups
                .entry(if is_listed { &**why } else { "other reasons" })
                .or_default()
                .push(shown(label, 80));
        }
        let notes = groups.into_iter().map(|(why, labels)| {
            let (listed, rest) = labels.split_at(labels.len().min(LISTED_MAX));
            let more =
                if rest.is_empty() { String::new() } else { format!(" and {} more", rest.len()) };
            format!("left out {}{more} ({}).", listed.join(", "), shown(why, 200))
        });
        notes.collect()
    }
}

fn is_disruptive(operation: &Operation<'_>) -> bool {
    mentions(&operation.shape, DISRUPTIVE)
        || operation.id.is_some_and(|it| mentions(it, "logout signout"))
}

fn is_generated(value: &Value) -> bool {
    let names = placeholders(value.as_str().unwrap_or(""));
    names.iter().any(|it| is_one_of(it, "unique number uuid") || it.starts_with("uuid-"))
}

/// Returns the placeholders that the requests use.
fn drop_unused_captures(requests: &mut [Value]) -> BTreeSet<String> {
    let used = set_of(requests.iter().flat_map(|it| placeholders(&it.to_string())));
    for request in requests.iter_mut().filter_map(Value::as_object_mut) {
        if let Some(Value::Object(mut captures)) = request.remove("capture") {
            captures.retain(|name, _| used.contains(name));
            request.extend((!captures.is_empty()).then(|| ("capture".into(), captures.into())));
        }
    }
    used
}
