//! The union of result files, and the verdict on it.
//!
//! PROBLEM     A campaign runs its seeds in units: ranges of seeds, each with a result file. Some
//!             units ran twice, some ran before in a smaller campaign, and some never ran.
//! IDEA        Of two units, one contains the other, or they have no seed in common. So the largest
//!             units cover each seed once. The files are sorted by first seed, and of files with
//!             the same first seed, the one with more seeds comes first. So each unit comes before
//!             the units that it contains, and only one file at a time must be in memory.
//! RULES       The verdict does not depend on the order or the names of the folders. Units that ran
//!             twice must have the same digest.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::PathBuf;

use serde_json::{Value, json};
use splitbrain_core::{SharedSort, Validity};

use super::result_file::{Campaign, Named};
use super::seeds::{count, joined, missing, told};
use super::tally::Tally;
use crate::error::Result;
use crate::program::Typed;

/// The finding if results for the same seeds differ.
pub(super) const NODE_DIGEST: &str = "NODE-DIGEST";
/// The number of ranges, and of differences, that the verdict lists.
const LISTED_MAX: usize = 10;

/// The results of a campaign.
pub(super) struct Union {
    pub(super) campaign: Campaign,
    /// The seeds that must have a result.
    pub(super) wanted: Vec<Range<u64>>,
    /// Those of them that have none.
    pub(super) missing: Vec<Range<u64>>,
    pub(super) tally: Tally,
    pub(super) different: Vec<Different>,
}

/// Seeds whose results differ.
#[derive(Debug)]
pub(super) struct Different {
    pub(super) seeds: Range<u64>,
    pub(super) digests: BTreeSet<u64>,
    /// The files with these results.
    pub(super) files: Vec<PathBuf>,
}

/// A unit that no other unit contains, so its results go into the tally. The smaller units in it
/// are only compared with it.
struct Largest {
    seeds: Range<u64>,
    digest: u64,
    files: Vec<PathBuf>,
    /// The smaller units found so far that follow one another without a gap, from the first seed of
    /// this unit on: the seed where they end, the sum of their digests, and their files.
    within: (u64, u64, Vec<PathBuf>),
}

impl Union {
    /// Reads the files, and combines their results. `wanted` are the seeds that must have a result;
    /// `None` stands for all seeds of the campaign.
    pub(super) fn of(mut files: Vec<Named>, wanted: Option<Vec<Range<u64>>>) -> Result<Self> {
        files.shared_sort();
        let mut campaign: Option<Campaign> = None;
        let mut all = BTreeSet::new();
        let (mut tally, mut different) = (Tally::default(), Vec::new());
        let mut covered: Vec<Range<u64>> = Vec::new();
        let mut largest: Option<Largest> = None;
        for same in files.chunk_by(|one, other| one.seeds() == other.seeds()) {
            let seeds = same.first().map(Named::seeds).unwrap_or_default();
            let mut found: Option<Tally> = None;
            let mut digests = BTreeSet::new();
            for file in same {
                let content = file.read(campaign.as_ref())?;
                campaign.get_or_insert(content.campaign);
                all.insert((content.wanted.start, content.wanted.end));
                digests.insert(content.tally.digest);
                // Any result would do, but the choice must not depend on the order of the folders.
                if found.as_ref().is_none_or(|found| content.tally.digest < found.digest) {
                    found = Some(content.tally);
                }
            }
            let (Some(found), files) = (found, paths(same)) else { continue };
            let digest = found.digest;
            if digests.len() > 1 {
                different.push(Different { seeds: seeds.clone(), digests, files: files.clone() });
            }
            match &mut largest {
                Some(largest) if seeds.end <= largest.seeds.end => {
                    different.extend(largest.contains(&seeds, digest, files));
                }
                _ => {
                    tally.add(found);
                    covered.push(seeds.clone());
                    let within = (seeds.start, 0, Vec::new());
                    largest = Some(Largest { seeds, digest, files, within });
                }
            }
        }
        let wanted =
            wanted.unwrap_or_else(|| joined(all.into_iter().map(|(first, end)| first..end)));
        let missing = missing(&wanted, &joined(covered));
        let campaign = campaign.ok_or("there are no results yet")?;
        Ok(Self { campaign, wanted, missing, tally, different })
    }

    /// Invalid if a cluster (the run of one seed) failed, or if two results for the same seeds
    /// differ. Unknown if results are missing, or are too little evidence.
    pub(super) fn validity(&self) -> Validity {
        let Tally { worlds, undecided, metrics, .. } = &self.tally;
        if self.tally.failed() > 0 || !self.different.is_empty() {
            Validity::Invalid
        } else if !self.missing.is_empty() || !metrics.is_conclusive(*worlds, *undecided) {
            Validity::Unknown
        } else {
            Validity::Valid
        }
    }

    /// The verdict as JSON. It contains nothing that differs from machine to machine.
    pub(super) fn to_json(&self) -> String {
        let Self { campaign, tally, .. } = self;
        let digest = |digest: &u64| format!("{digest:016x}");
        let ranges = |ranges: &[Range<u64>]| -> Vec<String> {
            ranges.iter().take(LISTED_MAX).map(told).collect()
        };
        let failures = tally.failures.iter().map(|(seed, failure)| {
            json!({
                "seed": seed,
                "finding": failure.finding,
                "sentence": failure.sentence,
                "command": self.command(*seed),
            })
        });
        let different = self.different.iter().take(LISTED_MAX).map(|different| {
            json!({
                "finding": NODE_DIGEST,
                "seeds": told(&different.seeds),
                "digests": different.digests.iter().map(digest).collect::<Vec<_>>(),
            })
        });
        let verdict = json!({
            "verdict": self.validity(),
            "program": campaign.node,
            "workload": campaign.workload,
            "options": campaign.options,
            "seeds": ranges(&self.wanted),
            "seeds_missing": ranges(&self.missing),
            "worlds": tally.worlds,
            "worlds_wanted": count(&self.wanted),
            "worlds_undecided": tally.undecided,
            "worlds_failed": tally.failed(),
            "digest": digest(&tally.digest),
            "findings": tally.findings,
            "failures": failures.collect::<Vec<Value>>(),
            "different": different.collect::<Vec<Value>>(),
            "metrics": tally.metrics,
        });
        format!("{verdict:#}\n")
    }

    /// The command that repeats the run of a seed.
    pub(super) fn command(&self, seed: u64) -> String {
        let Campaign { node, options, workload, .. } = &self.campaign;
        // The path of a program does not say which requests it serves.
        let node = &if node.starts_with(['.', '/']) {
            format!("{node} -w {workload}")
        } else {
            node.clone()
        };
        let space = if options.is_empty() { "" } else { " " };
        let is_own = self.campaign.is_own();
        let typed = if is_own { Typed::alone("cargo run --") } else { Typed::built_in(node) };
        format!("{}{space}{options} --seed {seed}", typed.with_node("sim"))
    }
}

impl Largest {
    /// Adds a smaller unit. Once the smaller units together have all seeds of the large unit,
    /// compares the sum of their digests with the digest of the large unit.
    fn contains(
        &mut self,
        seeds: &Range<u64>,
        digest: u64,
        files: Vec<PathBuf>,
    ) -> Option<Different> {
        let (next, sum, found) = &mut self.within;
        if seeds.start != *next {
            return None; // another unit contains these seeds, or there is a gap before them
        }
        (*next, *sum) = (seeds.end, sum.wrapping_add(digest));
        found.extend(files);
        if *next < self.seeds.end || *sum == self.digest {
            return None;
        }
        let files = self.files.iter().chain(found.iter()).cloned().collect();
        let digests = BTreeSet::from([self.digest, *sum]);
        Some(Different { seeds: self.seeds.clone(), digests, files })
    }
}

fn paths(files: &[Named]) -> Vec<PathBuf> {
    files.iter().map(|file| file.path.clone()).collect()
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;
    use std::time::Duration;

    use splitbrain_core::Finding;
    use splitbrain_sim::Metrics;
    use tempfile::TempDir;

    use super::super::result_file::{Content, list, write};
    use super::super::units::{Share, units};
    use super::*;

    fn folder(parent: &TempDir, name: &str) -> PathBuf {
        let folder = parent.path().join(name);
        fs::create_dir(&folder).unwrap();
        folder
    }

    fn tested() -> Campaign {
        let [node, workload, options, program] =
            ["abd", "lin-kv", "--nodes 3", "1"].map(String::from);
        Campaign { node, workload, options, program }
    }

    /// Every seventh cluster fails.
    fn tally(seeds: &Range<u64>, twist: u64) -> Tally {
        let mut tally = Tally::default();
        let failed = Finding::new("LIN-STALE-READ", "an old value");
        for seed in seeds.clone() {
            let metrics = Metrics { worlds: 1, ok: seed, ..Metrics::default() };
            let failed = Some(&failed).filter(|_| seed % 7 == 6);
            tally.add(Tally::of(seed, seed ^ twist, metrics, failed, None));
        }
        tally
    }

    /// Writes the results of a part into a folder. `twist` changes its digests.
    fn run(folder: &Path, wanted: &Range<u64>, part: &str, twist: u64) {
        let part: Share = part.parse().unwrap();
        for (_, seeds) in (0..).zip(units(wanted)).filter(|(unit, _)| part.has(*unit)) {
            let tally = tally(&seeds, twist);
            let file = Named::new(folder, &tested(), &seeds);
            let content = Content { campaign: tested(), seeds, wanted: wanted.clone(), tally };
            write(&file.path, &content.to_text(Duration::from_millis(twist)).unwrap()).unwrap();
        }
    }

    fn merged(folders: &[&Path]) -> Union {
        let files = folders.iter().flat_map(|folder| list(folder).unwrap()).collect();
        Union::of(files, None).unwrap()
    }

    #[test]
    fn order_repetition_and_overlaps_do_not_matter() {
        let parent = TempDir::new().unwrap();
        let [whole, one, other, small] =
            ["whole", "one", "other", "small"].map(|name| folder(&parent, name));
        run(&whole, &(3..5_000), "1/1", 0);
        let verdict = merged(&[&whole]).to_json();
        assert!(verdict.contains("\"worlds\": 4997") && verdict.contains("\"3..5000\""));
        run(&one, &(3..5_000), "1/2", 0);
        run(&other, &(3..5_000), "0/2", 0);
        run(&small, &(100..901), "1/1", 0);
        let incomplete = merged(&[&one]);
        assert!(!incomplete.missing.is_empty());
        for folders in [
            &[&*one, &other][..],
            &[&other, &one, &one],
            &[&small, &whole],
            &[&one, &small, &other],
        ] {
            assert_eq!(merged(folders).to_json(), verdict);
        }
    }

    #[test]
    fn two_results_for_the_same_seeds_are_a_finding() {
        let parent = TempDir::new().unwrap();
        let [right, wrong, small] =
            ["right", "wrong", "small-wrong"].map(|name| folder(&parent, name));
        run(&right, &(0..1_024), "1/1", 0);
        run(&wrong, &(0..300), "1/1", 1);
        let different = |folders: &[&Path]| {
            let union = merged(folders);
            assert_eq!(union.validity(), Validity::Invalid);
            let seeds: Vec<String> = union.different.iter().map(|it| told(&it.seeds)).collect();
            (seeds, union.to_json())
        };
        let (seeds, json) = different(&[&right, &wrong]);
        assert_eq!(seeds, ["0..256"], "the rest has no second result for all of its seeds");
        assert_eq!(json, different(&[&wrong, &right]).1);
        assert!(json.contains(NODE_DIGEST));
        // Smaller units are compared as soon as they have all seeds of a larger one.
        run(&small, &(256..384), "1/1", 0);
        run(&small, &(384..512), "1/1", 1);
        let (seeds, _) = different(&[&small, &right]);
        assert_eq!(seeds, ["256..512"]);
    }

    #[test]
    fn damaged_and_foreign_files_are_named() {
        let parent = TempDir::new().unwrap();
        let folder = folder(&parent, "damaged");
        run(&folder, &(0..256), "1/1", 0);
        let file = list(&folder).unwrap().remove(0).path;
        let text = fs::read_to_string(&file).unwrap();
        let check = |path: &Path, text: &str, expected: &str| {
            fs::write(path, text).unwrap();
            let union = list(&folder).and_then(|files| Union::of(files, None));
            let Err(why) = union else { panic!("no error: {expected}") };
            let why = format!("{why:#}");
            assert!(why.contains(expected) && why.contains(path.to_str().unwrap()), "{why}");
        };
        check(&file, &text[..text.len() / 2], "unexpected end of file");
        check(&file, "", "unexpected end of file");
        check(&file, &text.replace("\"worlds\":256", "\"worlds\":255"), "its checksum is wrong");
        check(&file, &text.replace("\"version\":1", "\"version\":2"), "format version 2");
        check(&file, "{\"format\":\"other\",\"version\":1}", "its format is \"other\"");
        fs::write(&file, &text).unwrap();
        let renamed = PathBuf::from(file.to_str().unwrap().replace("/0-256-", "/256-512-"));
        check(&renamed, &text, "the file name does not match the result");
        fs::remove_file(renamed).unwrap();
        check(&folder.join("notes.txt"), "", "is not a 'splitbrain campaign' result");
        fs::remove_file(folder.join("notes.txt")).unwrap();
        let other = Campaign { node: "raft".into(), ..tested() };
        let content = Content {
            campaign: other.clone(),
            seeds: 0..256,
            wanted: 0..256,
            tally: tally(&(0..256), 0),
        };
        let file = Named::new(&folder, &other, &(0..256)).path;
        write(&file, &content.to_text(Duration::ZERO).unwrap()).unwrap();
        let why = Union::of(list(&folder).unwrap(), None).err().unwrap().to_string();
        assert!(why.contains("for the node"), "{why}");
    }
}
