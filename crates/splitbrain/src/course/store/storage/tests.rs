//! Tests of the crashes, and of the judge with designs that differ from the course's solution.

use std::collections::BTreeSet;
use std::io;

use splitbrain_search::task::test;

use super::crash::{Crash, all_cuts, all_damage};
use super::disk::{Disk, Simulated};
use super::{Folder, Storage, WriteAheadLog, checksum};

/// A log without `rename`: one frame for each sync, and generation `n` in the file `n % FILES`.
struct Generations<const FILES: u32, const SYNCS_NAMES: bool> {
    folder: Box<dyn Folder>,
    generation: u32,
    length: usize,
    batch: Vec<Vec<u8>>,
}

fn word(number: usize) -> [u8; 4] {
    u32::try_from(number).unwrap().to_le_bytes()
}

/// The generation, the records and the end of a frame. It begins with its own offset.
fn frame(bytes: &[u8], at: usize) -> Option<(u32, Vec<Vec<u8>>, usize)> {
    let number = |at: usize| Some(u32::from_le_bytes(*bytes.get(at..)?.first_chunk()?));
    number(at).filter(|offset| *offset as usize == at)?;
    let (mut records, mut end) = (Vec::new(), at + 12);
    for _ in 0..number(at + 8)? {
        let length = number(end)? as usize;
        records.push(bytes.get(end + 4..end + 4 + length)?.to_vec());
        end += 4 + length;
    }
    (number(end)? == checksum(&bytes[at..end])).then_some((number(at + 4)?, records, end + 4))
}

impl<const FILES: u32, const SYNCS_NAMES: bool> Generations<FILES, SYNCS_NAMES> {
    fn name(&self) -> String {
        (self.generation % FILES).to_string()
    }

    fn remove_others(&mut self) -> io::Result<()> {
        if SYNCS_NAMES || self.generation <= 1 {
            self.folder.sync_folder()?;
        }
        let own = self.name();
        self.folder
            .list()?
            .iter()
            .filter(|it| **it != own)
            .try_for_each(|it| self.folder.remove(it))
    }
}

impl<const FILES: u32, const SYNCS_NAMES: bool> WriteAheadLog for Generations<FILES, SYNCS_NAMES> {
    fn open(mut folder: Box<dyn Folder>) -> io::Result<(Self, Vec<Vec<u8>>)> {
        let mut best = (0, 0, Vec::new());
        for name in folder.list()? {
            let (bytes, mut found) = (folder.read(&name)?, (0, 0, Vec::new()));
            while let Some((generation, records, end)) = frame(&bytes, found.1) {
                found = (generation, end, [found.2, records].concat());
            }
            if (found.1..bytes.len()).any(|at| frame(&bytes, at).is_some()) {
                return Err(io::ErrorKind::InvalidData.into());
            }
            best = best.max(found);
        }
        let (generation, length, records) = best;
        let mut log = Self { folder, generation, length, batch: Vec::new() };
        if generation > 0 {
            log.folder.truncate(&log.name(), length as u64)?;
            log.folder.sync(&log.name())?;
        }
        log.remove_others()?;
        if generation == 0 {
            log.replace(&[])?;
        }
        Ok((log, records))
    }

    fn append(&mut self, record: &[u8]) -> io::Result<()> {
        self.batch.push(record.into());
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        let mut bytes =
            [self.length, self.generation as usize, self.batch.len()].map(word).concat();
        for record in self.batch.drain(..) {
            bytes.extend(word(record.len()));
            bytes.extend(record);
        }
        bytes.extend(checksum(&bytes).to_le_bytes());
        self.length += bytes.len();
        self.folder.append(&self.name(), &bytes)?;
        self.folder.sync(&self.name())
    }

    fn replace(&mut self, records: &[Vec<u8>]) -> io::Result<()> {
        (self.generation, self.length, self.batch) = (self.generation + 1, 0, records.into());
        self.sync()?;
        self.remove_others()
    }
}

#[test]
fn two_alternating_files_pass() {
    for step in Storage::steps::<Generations<2, true>>() {
        test(&step, 0..4).unwrap();
    }
}

#[test]
fn numbered_files_pass_and_their_costs_are_counted() {
    let [.., compaction] = Storage::steps::<Generations<1_000, true>>();
    let costs: Vec<_> = test(&compaction, 3..4).unwrap().costs.iter().map(|it| it.1.0).collect();
    // A frame of ten records has 16 bytes of its own, and 4 for each record.
    assert_eq!(costs, [5_600, 1_000, 2_000, 105_600]);
}

#[test]
fn a_name_that_is_not_synced_is_found() {
    let [.., compaction] = Storage::steps::<Generations<1_000, false>>();
    let failed = test(&compaction, 0..1).unwrap_err();
    assert!(failed.to_string().contains("the name \"2\" is lost"), "{failed}");
}

/// A folder with the durable file `a`.
fn folder() -> Simulated {
    let mut folder = Simulated::new(Disk::default(), None);
    folder.append("a", b"old").unwrap();
    folder.sync("a").unwrap();
    folder.sync_folder().unwrap();
    folder
}

fn check(folder: &Simulated, expected: &[&str]) {
    let disk = &folder.state().disk;
    let told = |left: Disk| {
        let file =
            |(name, at): (_, &usize)| format!("{name}={}", left.files[*at].bytes.escape_ascii());
        left.names.iter().map(file).collect::<Vec<_>>().join(" ")
    };
    let all: BTreeSet<_> =
        Crash::all(disk, all_cuts).iter().map(|it| told(it.leaves(disk))).collect();
    assert_eq!(Vec::from_iter(all), expected);
}

#[test]
fn a_rename_may_overtake_the_bytes() {
    let mut folder = folder();
    folder.append("b", b"xy").unwrap();
    folder.rename("b", "a").unwrap();
    check(&folder, &["a=", "a=old", "a=old b=", "a=old b=x", "a=old b=xy", "a=x", "a=xy"]);
}

#[test]
fn only_changes_of_different_names_are_reordered() {
    let (mut different, mut same) = (folder(), folder());
    different.append("b", b"").unwrap();
    different.remove("a").unwrap();
    check(&different, &["", "a=old", "a=old b=", "b="]);
    same.rename("a", "b").unwrap();
    same.append("a", b"").unwrap();
    check(&same, &["a= b=old", "a=old", "b=old"]);
}

#[test]
fn no_crash_changes_synced_bytes() {
    let mut folder = folder();
    folder.append("a", &[7; 1_000]).unwrap();
    let disk = &folder.state().disk;
    for crash in Crash::all(disk, all_damage) {
        assert!(crash.leaves(disk).file("a").unwrap().bytes.starts_with(b"old"));
    }
}
