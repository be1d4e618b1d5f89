//! Decides which credentials satisfy each security scheme.

use std::collections::BTreeMap;

use openapiv3::{APIKeyLocation, SecurityRequirement, SecurityScheme};

use splitbrain_stack_model::text::words;

use super::description::{Description, child, entries};
use super::names::mentions;
use super::operation::{Location, Operation};
use crate::project::regex;

const SCHEMES_MAX: usize = 32;
pub(super) const BASIC: &str = "Basic {env.BASIC_AUTH}";

pub(super) struct Security {
    schemes: BTreeMap<String, SecurityScheme>,
    pub(super) session: Session,
}

/// What the requests so far have obtained by logging in.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Session {
    None,
    Cookie,
    Token,
}

pub(super) struct Credential {
    pub(super) location: Location,
    pub(super) name: String,
    pub(super) value: String,
}

impl Security {
    pub(super) fn read(description: &Description) -> Self {
        let names = entries(&description.root["components"]["securitySchemes"]).take(SCHEMES_MAX);
        let parse = |name| description.parse(&child("#/components/securitySchemes", name)).ok();
        let schemes = names.filter_map(|it| Some((it.0.clone(), parse(it.0)?))).collect();
        Self { schemes, session: Session::None }
    }

    /// Where the OAuth2 password flow gets its token.
    pub(super) fn token_url(&self) -> Option<&str> {
        self.schemes.values().find_map(|it| match it {
            SecurityScheme::OAuth2 { flows, .. } => Some(&*flows.password.as_ref()?.token_url),
            _ => None,
        })
    }

    /// Whether any scheme uses an `Authorization` header that starts with `prefix`.
    pub(super) fn accepts(&self, prefix: &str) -> bool {
        self.schemes
            .keys()
            .filter_map(|it| self.credential(it))
            .any(|it| it.value.starts_with(prefix))
    }

    /// Chooses the alternative that needs the least from the user.
    pub(super) fn credentials(&self, operation: &Operation<'_>) -> Vec<Credential> {
        let cost = |it: &Credential| (it.value.contains("{env."), it.value != BASIC, it.location);
        if operation.is_public() {
            // Descriptions often omit that an operation needs the login.
            let declared = self.schemes.keys().filter_map(|it| self.credential(it));
            let token =
                declared.chain(self.credential("")).filter(|it| it.value.ends_with("{token}"));
            return Vec::from_iter(token.min_by_key(cost));
        }
        let all = |it: &SecurityRequirement| {
            Vec::from_iter(it.keys().take(SCHEMES_MAX).filter_map(|it| self.credential(it)))
        };
        let rank = |it: &Vec<_>| {
            (it.is_empty() && self.session == Session::Token, it.iter().map(cost).max())
        };
        operation.security.iter().take(SCHEMES_MAX).map(all).min_by_key(rank).unwrap_or_default()
    }

    /// Returns `None` for a session cookie, which the client sends by itself.
    fn credential(&self, scheme: &str) -> Option<Credential> {
        let token = if self.session == Session::Token { "{token}" } else { "{env.TOKEN}" };
        let value = match self.schemes.get(scheme) {
            Some(SecurityScheme::HTTP { scheme, .. }) if scheme.eq_ignore_ascii_case("basic") => {
                BASIC.into()
            }
            Some(SecurityScheme::APIKey { name, description, .. })
                if name.eq_ignore_ascii_case("authorization") =>
            {
                // Only prose can say which word precedes the token.
                let prose = format!("{scheme} {}", description.as_deref().unwrap_or(""));
                match regex!(r#"\b(Token|JWT|Api-?Key)(["'`]| [<{\[x])"#).captures(&prose) {
                    Some(found) if !mentions(&prose, "bearer") => format!("{} {token}", &found[1]),
                    _ => format!("Bearer {token}"),
                }
            }
            Some(SecurityScheme::APIKey { location, name, .. }) => {
                return self.api_key(location, name);
            }
            _ => format!("Bearer {token}"),
        };
        Some(Credential { location: Location::Header, name: "Authorization".into(), value })
    }

    fn api_key(&self, location: &APIKeyLocation, name: &str) -> Option<Credential> {
        let location = match location {
            APIKeyLocation::Cookie if self.session != Session::None => return None,
            APIKeyLocation::Cookie => Location::Cookie,
            APIKeyLocation::Header => Location::Header,
            APIKeyLocation::Query => Location::Query,
        };
        let is_issued = self.session == Session::Token && mentions(name, "token session jwt");
        let value = if is_issued { "{token}".into() } else { variable(name) };
        Some(Credential { location, name: name.into(), value })
    }
}

/// The placeholder for a secret that the user has to provide.
pub(super) fn variable(name: &str) -> String {
    let name = words(name).join("_").to_ascii_uppercase();
    let is_valid = name.is_ascii() && !name.is_empty();
    format!("{{env.{}}}", if is_valid { name.trim_start_matches("X_") } else { "API_KEY" })
}
