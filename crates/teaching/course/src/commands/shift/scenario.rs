//! Everything that a seed and a language decide: the causes, the shop's code and its runbook.

use anyhow::{Context, Error, Result, ensure};
use serde_json::Value;
use splitbrain_builder::Patch;
use splitbrain_core::Rng;

use super::cause::{Cause, embedded, embedded_files};
use super::code::Code;
use super::seeds;
use super::variation::{Decoy, Replacements, Variations};
use crate::shop::Language;

pub(super) struct Scenario {
    pub(super) seed: u64,
    pub(super) language: Language,
    pub(super) causes: Vec<Cause>,
    /// The diagnoses that the learner can choose from, in alphabetical order.
    pub(super) diagnoses: Vec<String>,
    pub(super) decoy: Option<Decoy>,
    replacements: Replacements,
}

impl Scenario {
    pub(super) fn new(seed: u64, language: Language) -> Result<Self> {
        let variations = Variations::load()?;
        let is_varied = seeds::is_varied(seed);
        let rng = &mut Rng::new(seed);
        let replacements = if is_varied { variations.choose(rng) } else { Replacements::default() };

        let mut all = Cause::all(language, &|text| replacements.apply(text))?;
        let summaries = all.iter().map(|cause| cause.summary.clone());
        let mut diagnoses = Vec::from_iter(summaries.chain(variations.distractors.clone()));
        diagnoses.sort();

        let mut causes = Vec::new();
        for number in seeds::causes(seed) {
            let position = all.iter().position(|cause| cause.number == number);
            let position = position.with_context(|| format!("this build lacks shift {seed}"))?;
            causes.push(all.swap_remove(position));
        }
        ensure!(
            language == Language::Rust || !causes.iter().any(|cause| cause.is_rust_only),
            "shift {seed} only exists in Rust; pass '--language rust', or choose another seed"
        );
        let decoy = is_varied.then(|| variations.decoy(rng.pick::<String>(&causes[0].decoys)));
        Ok(Self { seed, language, causes, diagnoses, decoy: decoy.transpose()?, replacements })
    }

    pub(super) const fn is_varied(&self) -> bool {
        seeds::is_varied(self.seed)
    }

    /// The share of the harm without any action that still earns the medal for mitigation.
    pub(super) const fn harm_percent_max(&self) -> u64 {
        if self.is_varied() { 50 } else { 60 }
    }

    pub(super) fn title(&self) -> String {
        Vec::from_iter(self.causes.iter().map(|cause| cause.title.as_str())).join(". ")
    }

    pub(super) fn hints(&self) -> Vec<String> {
        let mut hints = self.causes[0].hints.clone();
        for cause in &self.causes[1..] {
            hints.push("That isn't the only thing that is wrong. Who else is being harmed?".into());
            hints.extend(cause.hints.clone());
        }
        hints
    }

    pub(super) fn faults(&self) -> Vec<Value> {
        self.causes.iter().flat_map(|cause| cause.faults.clone()).collect()
    }

    /// Gives a text this seed's names and numbers.
    pub(super) fn vary(&self, text: &str) -> String {
        self.replacements.apply(text)
    }

    /// The release that is running when the shift starts.
    pub(super) fn starter(&self) -> Result<Code> {
        let mut code = self.original_code();
        if self.language == Language::JavaScript && self.is_varied() {
            apply_patch(&mut code, "offers.patch")?;
        }
        Ok(code.map(|text| self.vary(text)))
    }

    /// The release before that.
    pub(super) fn previous(&self) -> Result<Code> {
        let mut code = self.original_code();
        let patch = match self.language {
            Language::Rust => "rust/previous.patch",
            Language::JavaScript => "previous.patch",
        };
        apply_patch(&mut code, patch)?;
        if let Some(decoy) = &self.decoy {
            code = code.map(|text| decoy.undo.apply(text));
        }
        Ok(code.map(|text| self.vary(text)))
    }

    /// A line that starts with a condition, such as `<!-- rust -->`, is only for those shifts.
    pub(super) fn runbook(&self) -> Result<String> {
        let conditions = [
            ("<!-- rust -->", self.language == Language::Rust),
            ("<!-- javascript -->", self.language == Language::JavaScript),
            ("<!-- varied -->", self.is_varied()),
            ("<!-- plain -->", !self.is_varied()),
        ];
        let mut text = String::new();
        for line in embedded("README.md")?.split_inclusive('\n') {
            match conditions.iter().find(|(marker, _)| line.starts_with(marker)) {
                Some((marker, true)) => text += &line[marker.len()..],
                Some((_, false)) => {}
                None => text += line,
            }
        }
        let note = self.decoy.as_ref().map_or("", |decoy| &decoy.note);
        Ok(self.vary(&text.replace("@DECOY@", note)))
    }

    fn original_code(&self) -> Code {
        let is_rust = self.language == Language::Rust;
        let shared = embedded_files("service/").filter(|(name, _)| !is_rust || has(name, "sql"));
        let rust = embedded_files("rust/").filter(|(name, _)| is_rust && has(name, "rs"));
        Code(shared.chain(rust).map(|(name, text)| (name.into(), text.into())).collect())
    }
}

fn has(name: &str, extension: &str) -> bool {
    name.rsplit('.').next() == Some(extension)
}

fn apply_patch(Code(files): &mut Code, name: &str) -> Result<()> {
    for patch in Patch::parse_all(embedded(name)?, usize::MAX).map_err(Error::msg)? {
        let text = files.get_mut(&patch.file);
        let text = text.with_context(|| format!("the shop has no {}", patch.file))?;
        *text = patch.apply(text).map_err(Error::msg)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::commands::shift::seeds::FIRST_VARIED;

    #[test]
    fn seeds_vary_the_code_and_its_runbook_together() {
        for language in Language::ALL {
            let seeds = FIRST_VARIED..FIRST_VARIED + 26;
            let mut starters = BTreeSet::new();
            for scenario in seeds.filter_map(|seed| Scenario::new(seed, language).ok()) {
                let code = Vec::from_iter(scenario.starter().unwrap().0.into_values()).concat();
                let runbook = scenario.runbook().unwrap();
                for name in ["partner_attempts", "partner_timeout_ms", "queue:", "partner_charges"]
                {
                    let name = scenario.vary(name);
                    assert!(code.contains(&name) && runbook.contains(&name), "{name}");
                }
                starters.insert(code);
            }
            assert!(starters.len() > 15, "{}", starters.len());
        }
    }

    #[test]
    fn a_rollback_undoes_the_decoy() {
        for language in Language::ALL {
            for seed in FIRST_VARIED..FIRST_VARIED + 26 {
                let Ok(mut scenario) = Scenario::new(seed, language) else { continue };
                let previous = scenario.previous().unwrap();
                scenario.decoy = None;
                let changed = previous.changed_since(&scenario.previous().unwrap()).len();
                assert_eq!(changed, 1, "seed {seed}");
            }
        }
    }
}
