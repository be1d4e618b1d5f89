//! Everything that a seed and a language decide: the causes, the shop's code and its runbook.

use std::collections::BTreeMap;

use anyhow::{Context, Error, Result, ensure};
use serde_json::Value;
use splitbrain_builder::Patch;
use splitbrain_core::{Key, Rng};

use super::cause::{Cause, embedded, embedded_files};
use super::code::Code;
use super::seeds;
use super::variation::{Decoy, Names, Replacements, Variations};
use super::weakness::{Edition, Weakness};
use crate::shop::Language;

/// The random streams of a seed's own Rust code.
const DETAILS: u64 = 1;
const NAMES: u64 = 2;
const SHAPES: u64 = 3;

pub(super) struct Scenario {
    pub(super) seed: u64,
    pub(super) language: Language,
    pub(super) causes: Vec<Cause>,
    /// The diagnoses that the learner can choose from, in alphabetical order.
    pub(super) diagnoses: Vec<String>,
    pub(super) decoy: Option<Decoy>,
    /// What is wrong with the Rust shop. The JavaScript shop has every cause built in.
    pub(super) weaknesses: Vec<Weakness>,
    has_own_code: bool,
    replacements: Replacements,
    names: Names,
}

impl Scenario {
    pub(super) fn new(seed: u64, language: Language, edition: Edition) -> Result<Self> {
        let variations = Variations::load()?;
        let is_varied = seeds::is_varied(seed);
        let has_own_code = language == Language::Rust && edition == Edition::Own;
        let rng = &mut Rng::new(seed);
        let stream = |label| Key::new(seed).derive(label).rng();

        let mut replacements =
            if is_varied { variations.choose(rng) } else { Replacements::default() };
        let mut names = Names::default();
        if has_own_code {
            replacements.extend(variations.rust.choose_details(&mut stream(DETAILS)));
            names = variations.rust.choose_names(&mut stream(NAMES));
        }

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

        let shapes = &mut stream(SHAPES);
        let weaknesses = match (language, edition) {
            (Language::JavaScript, _) => Vec::new(),
            (Language::Rust, Edition::Shared) => vec![Weakness::shared()?],
            (Language::Rust, Edition::Own) => {
                causes.iter().map(|cause| Weakness::choose(cause, shapes)).collect::<Result<_>>()?
            }
        };

        Ok(Self {
            seed,
            language,
            causes,
            diagnoses,
            decoy: decoy.transpose()?,
            weaknesses,
            has_own_code,
            replacements,
            names,
        })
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
        let mut patches = Vec::from_iter(self.weaknesses.iter().map(|weakness| weakness.patch));
        if self.language == Language::JavaScript && self.is_varied() {
            patches.push(embedded("offers.patch")?);
        }

        Ok(self.tailor(self.patched(&patches)?))
    }

    /// The release before that.
    pub(super) fn previous(&self) -> Result<Code> {
        let old = self.weaknesses.iter().filter(|weakness| !weakness.is_new);
        let mut patches = Vec::from_iter(old.map(|weakness| weakness.patch));
        patches.push(embedded(match self.language {
            Language::Rust if self.has_own_code => "rust/previous.patch",
            Language::Rust => "rust/shared/previous.patch",
            Language::JavaScript => "previous.patch",
        })?);

        let mut code = self.patched(&patches)?;
        if let Some(decoy) = &self.decoy {
            code = code.map(|text| decoy.undo.apply(text));
        }

        Ok(self.tailor(code))
    }

    /// A line that starts with a condition, such as `<!-- rust -->`, is only for those shifts.
    pub(super) fn runbook(&self) -> Result<String> {
        let conditions = [
            ("<!-- rust -->", self.language == Language::Rust),
            ("<!-- javascript -->", self.language == Language::JavaScript),
            ("<!-- varied -->", self.is_varied()),
            ("<!-- plain -->", !self.is_varied()),
            ("<!-- own -->", self.has_own_code),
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

    /// The shop as it is in `course/shift`, after these patches.
    fn patched(&self, patches: &[&str]) -> Result<Code> {
        let is_rust = self.language == Language::Rust;
        let shared = embedded_files("service/").filter(|(name, _)| !is_rust || has(name, "sql"));
        let rust = embedded_files("rust/").filter(|(name, _)| is_rust && has(name, "rs"));
        let files = shared.chain(rust).map(|(name, text)| (name.into(), text.into()));

        let mut code = Code(files.collect());
        patches.iter().try_for_each(|patch| apply_patch(&mut code, patch))?;
        Ok(code)
    }

    /// Gives code this seed's details and identifiers. No patch fits it afterwards.
    fn tailor(&self, Code(mut files): Code) -> Code {
        for (name, text) in &mut files {
            *text = self.vary(text);
            if has(name, "rs") {
                *text = self.names.apply(text);
            }
        }

        Code(files)
    }
}

/// The files of a seed's Rust shop, with these patches instead of its weaknesses. The course's
/// tests make each reference fix and wrong fix this way, so that it suits any seed.
pub fn patched_shift_code(seed: u64, patches: &[&str]) -> Result<BTreeMap<String, String>> {
    let scenario = Scenario::new(seed, Language::Rust, Edition::Own)?;
    let Code(files) = scenario.tailor(scenario.patched(patches)?);
    Ok(files)
}

fn has(name: &str, extension: &str) -> bool {
    name.rsplit('.').next() == Some(extension)
}

fn apply_patch(Code(files): &mut Code, patch: &str) -> Result<()> {
    for patch in Patch::parse_all(patch, usize::MAX).map_err(Error::msg)? {
        let text = files.get_mut(&patch.file);
        let text = text.with_context(|| format!("the shop has no {}", patch.file))?;
        *text = patch.apply(text).map_err(Error::msg)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::fs;
    use std::path::Path;

    use Edition::{Own, Shared};

    use super::*;
    use crate::commands::shift::seeds::FIRST_VARIED;

    #[test]
    fn seeds_vary_the_code_and_its_runbook_together() {
        for language in Language::ALL {
            let seeds = FIRST_VARIED..FIRST_VARIED + 26;
            let mut starters = BTreeSet::new();
            for scenario in seeds.filter_map(|seed| Scenario::new(seed, language, Own).ok()) {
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
                let Ok(mut scenario) = Scenario::new(seed, language, Own) else { continue };
                let previous = scenario.previous().unwrap();
                scenario.decoy = None;
                let changed = previous.changed_since(&scenario.previous().unwrap()).len();
                assert_eq!(changed, 1, "seed {seed}");
            }
        }
    }

    fn rust(seed: u64) -> Scenario {
        Scenario::new(seed, Language::Rust, Own).unwrap()
    }

    fn checksum(Code(files): Code) -> u64 {
        let bytes = files.values().flat_map(|text| text.bytes());
        bytes.fold(0, |sum, byte| sum.wrapping_mul(31).wrapping_add(byte.into()))
    }

    /// A journal replays on the code that its seed and edition select.
    #[test]
    fn seeds_keep_their_code() {
        let shared = Scenario::new(1, Language::Rust, Shared).unwrap();

        assert_eq!(checksum(shared.starter().unwrap()), 0xe58d_2ebf_5d6f_7475);
        assert_eq!(checksum(shared.previous().unwrap()), 0x2da9_3a07_a782_68e8);
        assert_eq!(checksum(rust(1_000_002).starter().unwrap()), 0x9e91_b0bc_1f46_98a4);
    }

    #[test]
    fn every_shape_occurs_and_fits_both_releases() {
        let mut shapes = BTreeSet::new();

        for scenario in (FIRST_VARIED..FIRST_VARIED + 13 * 5).map(rust) {
            assert_ne!(scenario.starter().unwrap(), scenario.previous().unwrap());
            assert_eq!(scenario.weaknesses.len(), scenario.causes.len());
            assert!(scenario.weaknesses.iter().all(|weakness| weakness.location.is_some()));
            shapes.extend(scenario.weaknesses.iter().map(|weakness| weakness.patch));
        }

        let all = embedded_files("causes/").filter(|(path, _)| path.contains("/weaknesses/"));
        assert_eq!(shapes.len(), all.count());
    }

    /// The lines that a seed's fix replaces, with the line before each one that it inserts.
    fn lines_to_fix(scenario: &Scenario) -> Vec<String> {
        let text = |files: BTreeMap<_, String>| String::from_iter(files.into_values());
        let weak = text(scenario.starter().unwrap().0);
        let fixed = text(patched_shift_code(scenario.seed, &[]).unwrap());
        let [lines, fixed_lines] = [&weak, &fixed].map(|text| Vec::from_iter(text.lines()));

        let diff = similar::capture_diff_slices(similar::Algorithm::Myers, &lines, &fixed_lines);
        let changes = diff.iter().filter(|change| change.tag() != similar::DiffTag::Equal);
        let ranges = changes.map(similar::DiffOp::old_range);
        ranges.map(|range| lines[range.start.min(range.end - 1)..range.end].join("\n")).collect()
    }

    #[test]
    fn the_fixes_for_one_round_fit_at_most_one_seed_of_the_next() {
        let round = |first: u64| (first..first + 10).map(rust);
        let fixes = Vec::from_iter(round(FIRST_VARIED).map(|scenario| lines_to_fix(&scenario)));

        let fitting = round(FIRST_VARIED + 13).filter(|next| fixes.contains(&lines_to_fix(next)));

        assert!(fitting.count() <= 1);
    }

    #[test]
    fn the_partner_only_knows_the_account_of_its_own_seed() {
        let account = |seed| rust(seed).vary("-@ACCOUNT@");
        let Code(files) = rust(FIRST_VARIED).starter().unwrap();

        for file in ["orders.rs", "worker.rs"] {
            assert!(files[file].contains(&account(FIRST_VARIED)), "{file}");
            assert!(!files[file].contains(&account(FIRST_VARIED + 1)), "{file}");
        }
        assert!(rust(FIRST_VARIED).runbook().unwrap().contains(&account(FIRST_VARIED)));
    }

    /// Renaming can't change what code means as long as no new name is already in use.
    #[test]
    fn every_patch_applies_and_no_name_clashes() {
        let names = Variations::load().unwrap().rust.names;
        let mut options = BTreeSet::new();
        assert!(names.values().flatten().all(|name| options.insert(name)));

        let mut scenario = rust(1);
        let new_names = options.into_iter().filter(|name| !names.contains_key(*name));
        scenario.names = Names(new_names.map(|name| (name.clone(), "clash".into())).collect());

        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../course/shift");
        for entry in walkdir::WalkDir::new(&root) {
            let entry = entry.unwrap();
            let path = entry.path().strip_prefix(&root).unwrap().to_str().unwrap();
            if !path.contains("rust/") || !has(path, "patch") || path.contains("shared/") {
                continue;
            }

            let patch = fs::read_to_string(entry.path()).unwrap();
            let Code(files) = scenario.tailor(scenario.patched(&[&patch]).expect(path));
            assert!(files.values().all(|text| !text.contains("clash")), "{path}");
        }
    }
}
