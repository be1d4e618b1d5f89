//! When a Compose service starts, and what happens when it exits.

use std::collections::BTreeMap;
use std::fmt;

use splitbrain_images::compose::{Project, Service};

/// Host programs and containers without a Compose file have none. They wait until what they need
/// is ready, and are always restarted.
#[derive(Debug)]
pub struct Lifecycle {
    /// Its name in the Compose file.
    pub service: String,
    pub restart: RestartPolicy,
    /// By the name of their machine.
    pub dependencies: BTreeMap<String, Dependency>,
    /// Whether another service waits for it with `service_healthy`.
    pub is_health_awaited: bool,
    /// Whether `system.toml` relies on its port. A port in the Compose file may just be inherited.
    pub must_listen: bool,
    /// Whether it starts in each run, even if it has finished during the setup.
    pub starts_in_each_run: bool,
    /// Whether some services depend on it, and all of them with `required: false`.
    is_only_optional: bool,
}

#[derive(Clone, Copy, Debug)]
pub struct Dependency {
    pub condition: Condition,
    pub is_required: bool,
    /// Whether an operator who restarts the dependency also restarts this service.
    pub restarts: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Condition {
    Started,
    Healthy,
    Completed,
    /// What `system.toml` means by a dependency.
    Ready,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RestartPolicy {
    No,
    /// With the most restarts, if they are limited.
    OnFailure(Option<u32>),
    /// Includes `unless-stopped`, which only differs when Docker itself restarts.
    Always,
}

impl Lifecycle {
    pub(super) fn new(
        project: &Project,
        name: &str,
        machine_name: fn(&str) -> String,
    ) -> Result<Self, String> {
        let service = &project.services[name];
        let dependencies = service.depends_on.iter().map(|(other, dependency)| {
            let condition = Condition::named(&dependency.condition);
            let is_required = dependency.required != Some(false);
            (
                machine_name(other),
                Dependency { condition, is_required, restarts: dependency.restart },
            )
        });

        let waits = project.services.values().filter_map(|other| other.depends_on.get(name));
        let waits = Vec::from_iter(waits);

        Ok(Self {
            service: name.into(),
            restart: RestartPolicy::of(service).map_err(|policy| {
                format!(
                    "the restart policy of {name} is {policy:?}; use \"no\", always, unless-stopped, on-failure or on-failure:3"
                )
            })?,
            dependencies: dependencies.collect(),
            is_health_awaited: waits
                .iter()
                .any(|wait| Condition::named(&wait.condition) == Condition::Healthy),
            must_listen: false,
            starts_in_each_run: false,
            is_only_optional: !waits.is_empty()
                && waits.iter().all(|wait| wait.required == Some(false)),
        })
    }

    /// Whether the system starts without it if it fails.
    pub const fn is_optional(&self) -> bool {
        self.is_only_optional && !self.must_listen
    }

    /// Makes it wait until a machine is ready, where the Compose file only waits for its start.
    pub(super) fn await_readiness_of(&mut self, machine: &str) {
        if let Some(dependency) = self.dependencies.get_mut(machine)
            && dependency.condition == Condition::Started
        {
            dependency.condition = Condition::Ready;
        }
    }
}

impl Condition {
    /// Compose has already rejected any other name.
    fn named(name: &str) -> Self {
        match name {
            "service_healthy" => Self::Healthy,
            "service_completed_successfully" => Self::Completed,
            _ => Self::Started,
        }
    }
}

impl RestartPolicy {
    /// Whether it restarts a container that it has already restarted this many times.
    pub fn restarts(self, has_succeeded: bool, restarts: u32) -> bool {
        match self {
            Self::No => false,
            Self::OnFailure(limit) => !has_succeeded && limit.is_none_or(|limit| restarts < limit),
            Self::Always => true,
        }
    }

    /// The error is the text that is not a policy.
    fn of(service: &Service) -> Result<Self, String> {
        let text = match (&service.deploy.restart_policy, &service.restart) {
            (Some(policy), _) => match policy.max_attempts {
                Some(limit) => format!("{}:{limit}", policy.condition),
                None => policy.condition.clone(),
            },
            (None, restart) => restart.clone().unwrap_or_default(),
        };

        let (name, limit) = text.split_once(':').unwrap_or((&text, "0"));
        match (name, limit.parse::<u32>()) {
            ("" | "no" | "none", Ok(_)) => Ok(Self::No),
            ("always" | "unless-stopped" | "any", Ok(_)) => Ok(Self::Always),
            ("on-failure", Ok(limit)) => Ok(Self::OnFailure((limit > 0).then_some(limit))),
            _ => Err(text.clone()),
        }
    }
}

impl fmt::Display for RestartPolicy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::No => f.write_str("\"no\""),
            Self::OnFailure(None) => f.write_str("on-failure"),
            Self::OnFailure(Some(limit)) => write!(f, "on-failure:{limit}"),
            Self::Always => f.write_str("always"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn policy(service: &str) -> Result<RestartPolicy, String> {
        RestartPolicy::of(&serde_json::from_str(service).expect("it is a service"))
    }

    #[test]
    fn the_policy_under_deploy_wins_and_the_default_is_no_restart() {
        assert_eq!(policy("{}"), Ok(RestartPolicy::No));
        assert_eq!(policy(r#"{"restart": "unless-stopped"}"#), Ok(RestartPolicy::Always));
        assert_eq!(policy(r#"{"restart": "on-failure:0"}"#), Ok(RestartPolicy::OnFailure(None)));
        assert_eq!(policy(r#"{"restart": "on-failure:x"}"#), Err("on-failure:x".into()));

        let both = r#"{"restart": "always",
            "deploy": {"restart_policy": {"condition": "on-failure", "max_attempts": 2}}}"#;
        assert_eq!(policy(both), Ok(RestartPolicy::OnFailure(Some(2))));
    }

    #[test]
    fn on_failure_stops_at_its_limit_and_at_a_success() {
        let policy = RestartPolicy::OnFailure(Some(2));

        assert!(policy.restarts(false, 1));
        assert!(!policy.restarts(false, 2));
        assert!(!policy.restarts(true, 0));
    }
}
