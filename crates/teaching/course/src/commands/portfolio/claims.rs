//! The claims of a report, in a form that a program can check.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use serde::{Deserialize, Serialize};
use splitbrain_core::Fingerprint;
use splitbrain_search::grade::{Graded, Medal, Standing};
use splitbrain_sim::measures::Reading;

use super::database::DatabaseClaim;
use super::incidents::Postmortem;
use super::scaling::DesignClaim;
use super::{Lab, commit, sources};
use crate::commands::analysis::Conclusion;
use crate::commands::lab::paths;
use crate::commands::lab::snapshot::{Links, Snapshot, Version};
use crate::commands::shift::ShiftResult;
use crate::folder::Folder;

const FORMAT: &str = "splitbrain-report";
const VERSION: u32 = 1;

/// All claims of a report.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Claims {
    format: String,
    format_version: u32,
    /// The version of splitbrain.
    pub(super) version: String,
    /// The fingerprint of splitbrain's sources, or the commit of its clone.
    pub(super) splitbrain_commit: Option<String>,
    /// The commit of the learner's folder.
    pub(super) commit: Option<String>,
    pub(super) exercises: Vec<Claim>,
    /// The store extensions whose tests passed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) extensions: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) analyses: Vec<Conclusion>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) designs: Vec<DesignClaim>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) shifts: Vec<ShiftResult>,
    /// The learner's own database. It is verified in its own repository, so it isn't counted here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) database: Option<DatabaseClaim>,
}

/// The claim about one exercise.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Claim {
    pub(super) exercise: String,
    /// The fingerprint of the file with the main function.
    pub(super) source: String,
    /// The hash of all files of the program. Earlier versions of splitbrain wrote none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) files: Option<Version>,
    /// Whether this is a step of a stage that the learner has replaced by our version.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) adopted: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) postmortem: Option<Postmortem>,
    pub(super) medals: Vec<Medal>,
    /// The number of clusters that the node survived for the first medal.
    pub(super) worlds: u64,
    /// The digest of the runs: equal for equal nodes, on every machine.
    pub(super) digest: String,
    #[serde(flatten, with = "splitbrain_search::grade::stored::readings")]
    pub(super) readings: Vec<Reading>,
}

impl Claim {
    pub(super) fn new(lab: &Lab, folder: &Folder, graded: &Graded) -> Result<Self> {
        let won = |medal: &Medal| graded.standing(*medal) == Standing::Won;
        Ok(Self {
            exercise: folder.name.into(),
            source: fingerprint(&lab.root.join(paths::main(&lab.root, folder)))?,
            files: Some(Snapshot::of(&lab.root, folder, Links::Skip).version()),
            adopted: folder.stage().is_some_and(|stage| lab.is_ours(stage)),
            postmortem: None,
            medals: Medal::ALL.into_iter().filter(won).collect(),
            worlds: graded.clusters,
            digest: graded.digest.clone(),
            readings: graded.readings.clone(),
        })
    }

    /// Whether its clusters ran in real time. Such runs have no digest.
    pub(super) const fn is_of_real_time(&self) -> bool {
        self.digest.is_empty()
    }

    /// The words after a claim whose code is not the learner's.
    pub(super) const fn whose(&self) -> &'static str {
        if self.adopted { "; adopted from the course" } else { "" }
    }
}

/// The fingerprint of a file. Line endings do not count, because git may change them.
pub(super) fn fingerprint(file: &Path) -> Result<String> {
    let text = fs::read_to_string(file)
        .with_context(|| format!("failed to read {}", file.display()))?
        .replace("\r\n", "\n");
    Ok(format!("{:016x}", Fingerprint::of(&text).0))
}

impl Claims {
    pub(super) fn new(lab: &Path, exercises: Vec<Claim>) -> Self {
        Self {
            format: FORMAT.into(),
            format_version: VERSION,
            version: env!("CARGO_PKG_VERSION").into(),
            splitbrain_commit: Some(sources()),
            commit: commit(lab),
            exercises,
            extensions: Vec::new(),
            analyses: Vec::new(),
            designs: Vec::new(),
            shifts: Vec::new(),
            database: None,
        }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.exercises.is_empty()
            && self.analyses.is_empty()
            && self.designs.is_empty()
            && self.shifts.is_empty()
            && self.database.is_none()
    }

    pub(super) const fn count(&self) -> usize {
        self.exercises.len()
            + self.extensions.len()
            + self.analyses.len()
            + self.designs.len()
            + self.shifts.len()
    }

    pub(super) fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).unwrap_or_default()
    }

    /// Reads the claims out of a report.
    pub(super) fn read(page: &str) -> Result<Self> {
        let text = page
            .split_once("<pre id=\"claims\">")
            .and_then(|(_, rest)| rest.split_once("</pre>"))
            .context("the page has no claims: it was not generated by 'splitbrain report'")?
            .0;
        // In the reverse order of escaping: the ampersand comes last.
        let escapes =
            [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&#39;", "'"), ("&amp;", "&")];
        let text = escapes.iter().fold(text.to_owned(), |text, (to, from)| text.replace(to, from));
        let claims: Self =
            serde_json::from_str(&text).context("failed to parse the report's claims")?;
        ensure!(claims.format == FORMAT, "the claims are not in {FORMAT} format");
        if claims.format_version != VERSION {
            bail!(
                "unsupported report format version {} (expected {VERSION})",
                claims.format_version
            );
        }
        let names: BTreeSet<&str> = claims.exercises.iter().map(|claim| &*claim.exercise).collect();
        ensure!(!claims.is_empty(), "the report contains no claims");
        ensure!(names.len() == claims.exercises.len(), "the report lists an exercise twice");
        let seeds = BTreeSet::from_iter(claims.shifts.iter().map(|shift| shift.seed));
        ensure!(seeds.len() == claims.shifts.len(), "the report lists a shift twice");
        Ok(claims)
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_checkers::show::place::escaped;

    use super::*;

    #[test]
    fn claims_come_back_from_a_page() {
        let claim = Claim {
            exercise: "a <b> & \"c\"".into(),
            source: "0".into(),
            files: None,
            adopted: true,
            postmortem: None,
            medals: vec![Medal::Correct],
            worlds: 200,
            digest: "1".into(),
            readings: Vec::new(),
        };
        let claims = Claims::new(Path::new("/"), vec![claim]);
        let page = format!("<pre id=\"claims\">{}</pre>", escaped(&claims.to_json()));
        assert_eq!(Claims::read(&page).unwrap(), claims);
        assert!(Claims::read("<html>").is_err());
    }

    /// The claims of a report, as release 0.1.0 wrote them.
    const FIRST_RELEASE: &str = r#"{
  "format": "splitbrain-report",
  "format_version": 1,
  "version": "0.1.0",
  "splitbrain_commit": "4b22073",
  "commit": null,
  "exercises": [
    {
      "exercise": "echo",
      "source": "0123456789abcdef",
      "medals": ["correct", "efficient", "proven"],
      "worlds": 200,
      "digest": "d28a4b8a05a3a72d",
      "limits": [
        { "limit": { "measure": "messages-per-operation", "at_most": 0 }, "measured": 0 }
      ]
    }
  ]
}"#;

    #[test]
    fn a_report_of_the_first_release_keeps_its_medals() {
        let page = format!("<pre id=\"claims\">{}</pre>", escaped(FIRST_RELEASE));
        let claims = Claims::read(&page).unwrap();
        assert_eq!(claims.exercises[0].medals, Medal::ALL);
        assert_eq!(
            claims.exercises[0].readings[0].to_string(),
            "messages per operation 0, at most 0"
        );
    }
}
