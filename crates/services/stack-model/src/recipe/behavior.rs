//! The differences between recipe versions.
//!
//! A saved recipe must replay exactly as it first ran, so any change to how runs unfold needs a
//! field here. No other code compares version numbers. The simulated machines have their own
//! revision, whose differences are named in the `machine` crate.

use crate::messages::http::Style;
use crate::recipe::fault::Recipe;
use crate::recipe::patterns::SEGMENTS;

/// The protocols that were added in a version, or after it.
const SINCE_VERSION_4: &[&str] = &["amqp", "http2", "mysql", "smtp"];
const SINCE_VERSION_6: &[&str] = &["smtp"];

#[derive(Clone, Copy)]
pub struct Behavior {
    /// Whether calls are named and classified by their first words, as in `protocol/v1.rs`.
    pub names_calls_by_spelling: bool,
    /// How many segments of a path or key are part of a call's name.
    pub name_segments: usize,
    /// Whether a host whose connections keep being refused is slowed down.
    pub paces_refused_connections: bool,
    /// Whether a caller that resets a connection also gives up on a request that it has just sent.
    pub reset_ends_all_calls: bool,
    /// The protocols that are not detected, and so are treated as raw bytes.
    pub undetected_protocols: &'static [&'static str],
    /// The protocols in which a setup command or migration may ignore any error.
    pub lenient_protocols: &'static [&'static str],
    /// Whether the secrets in env files are redacted during a run, instead of only afterwards.
    pub redacts_variables_at_once: bool,
    /// Whether experiments decide why a client failed, instead of the words in its output.
    pub tests_client_failures: bool,
    /// Whether a deploy step waits for every kind of call, and is compared with the fault-free run.
    pub deploy_awaits_calls: bool,
    /// Whether a call belongs to the request that the same thread has read.
    pub follows_threads: bool,
    /// Whether a request list can capture values from an expected 4xx response.
    pub captures_from_errors: bool,
    /// Whether routing parameters such as `?action=save` are part of a request's name.
    pub names_actions: bool,
    /// How request lists and stubs send bodies and cookies.
    pub http_style: Style,
    /// Whether encoded secrets and API keys are redacted in call names and logs during a run.
    pub redacts_encodings_at_once: bool,
    /// Whether a race is reported from the first trial that shows it, instead of from a repetition.
    /// The other trials then need no source lines.
    pub reports_first_trial: bool,
    /// Whether presets get their timer slack.
    pub has_timer_slack: bool,
    /// Whether trials also fail every call, share objects, lower limits, send bursts, let days pass
    /// and see files.
    pub has_further_trials: bool,
}

impl Recipe {
    pub const fn behavior(&self) -> Behavior {
        let mut behavior = Behavior::of(self.version);
        // A scenario has no fault-free run to compare with, or to reveal its long polls.
        behavior.deploy_awaits_calls &= !self.ends_with_clients;
        behavior
    }

    /// The same recipe in the latest version that gives its calls the same names.
    pub fn upgraded(&self) -> Self {
        Self { version: if self.version == 4 { 5 } else { self.version }, ..self.clone() }
    }
}

impl Behavior {
    pub const fn of(version: u32) -> Self {
        Self {
            names_calls_by_spelling: version < 2,
            name_segments: if version < 2 { 5 } else { SEGMENTS },
            paces_refused_connections: version >= 2,
            reset_ends_all_calls: version >= 3,
            undetected_protocols: match version {
                ..4 => SINCE_VERSION_4,
                4..6 => SINCE_VERSION_6,
                6.. => &[],
            },
            lenient_protocols: if version < 5 { SINCE_VERSION_4 } else { SINCE_VERSION_6 },
            redacts_variables_at_once: version >= 5,
            tests_client_failures: version >= 5,
            deploy_awaits_calls: version >= 5,
            follows_threads: version >= 5,
            captures_from_errors: version >= 6,
            names_actions: version >= 7,
            http_style: if version < 9 { Style::Sorted } else { Style::Browser },
            redacts_encodings_at_once: version >= 9,
            reports_first_trial: version >= 9,
            has_timer_slack: version >= 9,
            has_further_trials: version >= 9,
        }
    }

    /// The behavior of the setup that precedes a run. Only its protocols depend on the version.
    pub const fn during_setup(self) -> Self {
        let Self { undetected_protocols, lenient_protocols, .. } = self;
        Self { undetected_protocols, lenient_protocols, ..Self::of(Recipe::VERSION) }
    }
}
