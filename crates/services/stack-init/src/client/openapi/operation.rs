//! Reads the operations in a description, keeping what is needed to call them.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use openapiv3::{
    Example, Link, LinkOperation, MediaType, ParameterSchemaOrContent, ReferenceOr, RequestBody,
    SecurityRequirement, Server,
};
use percent_encoding::percent_decode_str;
use serde_json::Value;
use splitbrain_stack_lists::is_login_password;

use super::description::{Description, child, entries, items};
use super::names::{is_one_of, mentions, noun, shape};
use super::schema::{Field, Schema};
use crate::project::regex;

const METHODS: [&str; 5] = ["post", "get", "put", "patch", "delete"];
const PATHS_MAX: usize = 5_000;
const LINKS_MAX: usize = 32;
const PATH_LENGTH_MAX: usize = 500;
pub(super) const JSON: &str = "application/json";
pub(super) const FORM: &str = "application/x-www-form-urlencoded";

#[derive(Default)]
pub(super) struct Operation<'a> {
    pub(super) method: &'static str,
    /// The path in the server's URL, which precedes `path`.
    pub(super) base: String,
    pub(super) path: &'a str,
    pub(super) shape: String,
    pub(super) id: Option<&'a str>,
    /// Only those that need to be sent.
    pub(super) parameters: BTreeMap<(Location, String), Input<'a>>,
    /// The media type and the content.
    pub(super) body: Option<(String, Input<'a>)>,
    /// The JSON body of a successful response.
    pub(super) response: Option<Schema<'a>>,
    pub(super) returns_location: bool,
    /// Whether it can respond with 201 Created.
    pub(super) may_create: bool,
    pub(super) links: Vec<Link>,
    /// Any one of these is enough.
    pub(super) security: Vec<SecurityRequirement>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Location {
    Path,
    Header,
    Query,
    Cookie,
}

pub(super) struct Input<'a> {
    pub(super) schema: Schema<'a>,
    pub(super) example: Value,
}

/// Why each operation is left out, by its label.
pub(super) type Omissions = BTreeMap<String, String>;

pub(super) fn read_all(description: &Description) -> Result<(Vec<Operation<'_>>, Omissions)> {
    let (mut operations, mut omissions) = (Vec::new(), Omissions::new());
    let paths = Vec::from_iter(
        entries(&description.root["paths"]).map(|it| it.0).filter(|it| !it.starts_with("x-")),
    );
    ensure!(!paths.is_empty(), "the description has no paths");
    ensure!(paths.len() <= PATHS_MAX, "the description has more than the limit of 5,000 paths");
    for path in paths {
        let at = child("#/paths", path);
        let found =
            description.follow(&at).map_err(|why| omissions.insert(path.clone(), why.to_string()));
        let Ok((at, item)) = found else { continue };
        for method in METHODS.into_iter().filter(|it| item.get(it).is_some()) {
            let mut operation =
                Operation { method, path, shape: shape(path), ..Operation::default() };
            match operation.read(description, at) {
                Ok(()) => operations.push(operation),
                Err(why) => _ = omissions.insert(operation.label(), why.to_string()),
            }
        }
    }
    Ok((operations, omissions))
}

impl<'a> Operation<'a> {
    pub(super) fn label(&self) -> String {
        format!("{} {}", self.method.to_ascii_uppercase(), self.path)
    }

    /// The shape of the collection that it acts on: `/notes` for `/notes/{id}` or `/notes/create`.
    pub(super) fn collection(&self) -> &str {
        let parent = self.shape.rsplit_once('/').filter(|it| is_one_of(it.1, "{} create add new"));
        parent.map_or(&self.shape, |it| it.0)
    }

    pub(super) fn noun(&self) -> String {
        noun(self.collection())
    }

    pub(super) fn is_on_item(&self) -> bool {
        self.shape.ends_with("{}")
    }

    pub(super) fn is_public(&self) -> bool {
        self.security.is_empty() || self.security.iter().any(SecurityRequirement::is_empty)
    }

    pub(super) fn body_fields(&self) -> Vec<Field<'a>> {
        self.body.iter().flat_map(|it| it.1.schema.fields()).collect()
    }

    pub(super) fn response_fields(&self) -> Vec<Field<'a>> {
        self.response.iter().flat_map(Schema::fields).collect()
    }

    pub(super) fn takes_password(&self) -> bool {
        self.body_fields()
            .iter()
            .any(|it| is_login_password(it.name) && it.schema.kind() != "boolean")
    }

    pub(super) fn is_target_of(&self, link: &LinkOperation) -> bool {
        match link {
            LinkOperation::OperationId(id) => self.id == Some(id),
            LinkOperation::OperationRef(to) => {
                percent_decode_str(to).eq(child(&child("#/paths", self.path), self.method).bytes())
            }
        }
    }

    fn read(&mut self, description: &'a Description, path_item: &str) -> Result<()> {
        let at = child(path_item, self.method);
        let declared = description.target(&at)?;
        ensure!(self.path.starts_with('/'), "a path must start with a slash");
        ensure!(declared["deprecated"] != true, "deprecated");
        self.id = declared["operationId"].as_str();
        // An operation overrides its path, which overrides the whole description.
        for scope in ["#", path_item, &at] {
            let fields = description.target(scope)?;
            if fields["servers"][0].is_object() {
                self.base = base_path(description.parse(&format!("{scope}/servers/0"))?)?;
            }
            if fields["security"].is_array() {
                self.security = description.parse(&child(scope, "security"))?;
            }
            for index in 0..items(&fields["parameters"]).len() {
                self.read_parameter(description, &format!("{scope}/parameters/{index}"))?;
            }
        }
        ensure!(self.base.len() + self.path.len() <= PATH_LENGTH_MAX, "the path is too long");
        if declared["requestBody"].is_object() && self.method != "get" {
            let body: RequestBody = description.parse(&child(&at, "requestBody"))?;
            let rank =
                |it: &str| (it != JSON, !it.contains("json"), it != FORM, !it.contains("form"));
            let best = body.content.into_iter().min_by_key(|it| rank(&it.0));
            self.body = best.map(|(name, content)| (name, Input::new(description, content)));
        }
        self.may_create = declared["responses"].get("201").is_some();
        let mut statuses = entries(&declared["responses"]).map(|it| it.0);
        match statuses.find(|it| it.starts_with(['2', '3']) || *it == "default") {
            Some(status) => {
                self.read_response(description, &child(&child(&at, "responses"), status))
            }
            None => Ok(()),
        }
    }

    fn read_parameter(&mut self, description: &'a Description, at: &str) -> Result<()> {
        use openapiv3::Parameter::{Cookie, Header, Path, Query};
        let (location, data) = match description.parse(at) {
            Ok(Path { parameter_data, .. }) => (Location::Path, parameter_data),
            Ok(Query { parameter_data, .. }) => (Location::Query, parameter_data),
            Ok(Header { parameter_data, .. }) => (Location::Header, parameter_data),
            Ok(Cookie { parameter_data, .. }) => (Location::Cookie, parameter_data),
            Err(why) => {
                let declared = description.follow(at)?.1;
                let is_needed = declared["required"] == true && declared["in"] != "path";
                return if is_needed { Err(why) } else { Ok(()) };
            }
        };
        let content = match data.format {
            ParameterSchemaOrContent::Content(all) => all.into_values().next().unwrap_or_default(),
            ParameterSchemaOrContent::Schema(schema) => {
                let (example, examples) = (data.example, data.examples);
                MediaType { schema: Some(schema), example, examples, ..MediaType::default() }
            }
        };
        if data.required || mentions(&data.name, "idempotency") {
            self.parameters.insert((location, data.name), Input::new(description, content));
        } else {
            self.parameters.remove(&(location, data.name));
        }
        Ok(())
    }

    fn read_response(&mut self, description: &'a Description, at: &str) -> Result<()> {
        let at = description.follow(at)?.0;
        let response = description.target(at)?;
        ensure!(description.spend_on(response), "the response is too large");
        let json = entries(&response["content"]).find(|it| it.0.contains("json") || it.0 == "*/*");
        self.response = json.map(|it| Schema::new(description, vec![&it.1["schema"]]));
        self.returns_location =
            entries(&response["headers"]).any(|it| it.0.eq_ignore_ascii_case("location"));
        let links = entries(&response["links"])
            .map(|it| description.parse(&child(&child(at, "links"), it.0)));
        self.links = links.take(LINKS_MAX).collect::<Result<_>>()?;
        Ok(())
    }
}

impl<'a> Input<'a> {
    fn new(description: &'a Description, content: MediaType) -> Self {
        let schema = match &content.schema {
            Some(ReferenceOr::Reference { reference }) => description.target(reference).ok(),
            _ => None,
        };
        let named = || {
            content
                .examples
                .into_values()
                .find_map(|it| description.resolve::<Example>(it).ok()?.value)
        };
        let example = content.example.or_else(named).unwrap_or_default();
        Self { schema: Schema::new(description, Vec::from_iter(schema)), example }
    }
}

fn base_path(server: Server) -> Result<String> {
    let bounded = |it: String| {
        Some(it).filter(|it| it.len() <= PATH_LENGTH_MAX).context("the server's URL is too long")
    };
    let mut url = bounded(server.url)?;
    for (name, variable) in server.variables.into_iter().flatten() {
        url = bounded(url.replace(&format!("{{{name}}}"), &bounded(variable.default)?))?;
    }
    Ok(path_of(&url))
}

/// The path in an absolute or relative URL, without a trailing slash.
pub(super) fn path_of(url: &str) -> String {
    let path = regex!(r"^[^/]*//[^/]*|^[^/]*[.:{][^/]*|[?#].*").replace_all(url.trim(), "");
    path.split('/').filter(|it| !it.is_empty()).flat_map(|it| ["/", it]).collect()
}
