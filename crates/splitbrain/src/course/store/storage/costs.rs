//! The bytes and the syncs of a life without a crash. Those of `open` are free.

use splitbrain_search::task::Thousandths;

use super::disk::Effect;
use super::life::Life;
use super::script::Call;

#[derive(Default, Hash)]
pub(crate) struct Costs {
    /// For `append` and `sync`; only the latter count as calls.
    appending: Work,
    replacing: Work,
    /// The files in the end, with their lengths.
    files: Vec<(String, usize)>,
    /// The bytes of the records in the end.
    live: usize,
}

#[derive(Default, Hash)]
struct Work {
    calls: usize,
    records: usize,
    given: usize,
    written: usize,
    syncs: usize,
}

impl Costs {
    pub(super) fn new(calls: &[Call], life: &Life) -> Self {
        let mut costs = Self::default();
        let ends = life.moments.iter().filter(|it| it.has_returned).map(|it| it.operations);
        for (call, (from, to)) in calls.iter().zip(ends.clone().zip(ends.skip(1))) {
            let (work, records) = match call {
                Call::Append(record) => (&mut costs.appending, std::slice::from_ref(record)),
                Call::AppendCopy | Call::Sync => (&mut costs.appending, &[][..]),
                Call::Replace(records) => (&mut costs.replacing, &records[..]),
            };
            work.calls += usize::from(matches!(call, Call::Sync | Call::Replace(_)));
            work.records += records.len();
            work.given += records.iter().map(Vec::len).sum::<usize>();
            for operation in &life.operations[from..to] {
                match operation.effect {
                    Effect::Reads => {}
                    Effect::Writes(bytes) => work.written += bytes,
                    Effect::Syncs => work.syncs += 1,
                }
            }
        }
        let disk = &life.end().disk;
        let files = disk.names.iter().map(|(name, at)| (name.clone(), disk.files[*at].bytes.len()));
        let live = life.end().promise.records.iter().map(Vec::len).sum();
        Self { files: files.collect(), live, ..costs }
    }

    pub(super) fn named(&self) -> Vec<(&'static str, Thousandths)> {
        let Work { calls, records, given, written, syncs } = self.appending;
        let ratios = [
            ("extra-bytes-per-record", written.saturating_sub(given), records),
            ("syncs-per-batch", syncs, calls),
            ("syncs-per-replace", self.replacing.syncs, self.replacing.calls),
            ("space-percent", 100 * self.space(), self.live),
        ];
        let divided = |(name, sum, count): (_, usize, usize)| {
            Some((name, Thousandths((1_000 * sum as u64).checked_div(count as u64)?)))
        };
        ratios.into_iter().filter_map(divided).collect()
    }

    pub(super) fn lines(&self) -> Vec<String> {
        let mut lines =
            vec![String::new(), format!("{:20}records  their bytes  bytes written  syncs", "")];
        for (name, work) in [("batches", &self.appending), ("replacements", &self.replacing)] {
            let Work { calls, records, given, written, syncs } = work;
            if *calls > 0 {
                lines
                    .push(format!("{calls:2} {name:17}{records:7}{given:13}{written:15}{syncs:7}"));
            }
        }
        let (live, space) = (self.live, self.space());
        lines.push(format!("At the end, {live} bytes of records take {space} bytes on disk:"));
        let files: Vec<_> = self.files.iter().map(|(name, it)| format!("{name} ({it})")).collect();
        lines.push(files.join(", "));
        lines
    }

    fn space(&self) -> usize {
        self.files.iter().map(|(_, length)| length).sum()
    }
}
