//! Judges jobs: their output must be what one machine counts.
//!
//! RULES       `JOB-WRONG-FILES`  the answer has not exactly one file of each reduce task.
//!             `JOB-WRONG-COUNT`  a word has another count than in the whole text.
//!             The remark `job-ms` is the longest time from a job's first request to its output.
//! CAVEATS     That a job ends at all is checked by the simulator, if the job is an order.

use std::collections::BTreeMap;

use splitbrain_checkers::Judge;
use splitbrain_core::{Finding, History, OperationId, Verdict};

use super::{Counts, File, Job, Request, Response, WordCount, text};

impl Judge for WordCount {
    /// Finds `JOB-WRONG-FILES` and `JOB-WRONG-COUNT`.
    fn judge(history: &History<Self>) -> Verdict {
        let (mut verdict, mut submitted, mut longest) = (Verdict::default(), BTreeMap::new(), None);
        for (at, operation) in (0..).zip(&history.operations) {
            let Request::Count { job } = operation.request;
            // A refusal does not stop the clock.
            let since = *submitted.entry(job).or_insert(operation.invoked.at);
            let Some(Response::CountOk { files }) = operation.response() else { continue };
            submitted.remove(&job);
            longest = longest.max(operation.completed.map(|end| end.at.since(since)));
            let finding = match wrong_files(job, files) {
                Some(why) => Some(Finding::new("JOB-WRONG-FILES", why)),
                None => wrong_count(job, files).map(|why| Finding::new("JOB-WRONG-COUNT", why)),
            };
            verdict.findings.extend(finding.map(|it| it.operations([OperationId(at)])));
        }
        match longest {
            Some(time) => verdict.remarks.push(("job-ms".into(), time.as_millis().to_string())),
            None => verdict.undecided.push("no job finished".into()),
        }
        verdict
    }
}

fn wrong_files(job: Job, files: &[File]) -> Option<String> {
    if let Some(file) = files.iter().find(|it| it.job != job || it.reduce >= job.reduces()) {
        return Some(format!("the output for {job:?} includes {file:?} from {:?}", file.job));
    }
    let (reduce, times) = not_once(job.reduces(), files.iter().map(|file| file.reduce))?;
    Some(format!("the output for {job:?} has {times} files from Reduce({reduce}); expected one"))
}

fn wrong_count(job: Job, files: &[File]) -> Option<String> {
    let (mut expected, mut found) = (Counts::new(), Counts::new());
    let whole: String = (0..job.maps()).map(|number| text::piece(job, number)).collect();
    for word in whole.split_ascii_whitespace() {
        *expected.entry(word.into()).or_default() += 1;
    }
    for file in files {
        text::reduce(&mut found, &file.counts);
    }
    let words = expected.keys().chain(found.keys());
    let wrong = words.filter(|word| expected.get(*word) != found.get(*word));
    let word = wrong.max_by_key(|word| expected.get(*word))?;
    let [expected, found] = [&expected, &found].map(|it| it.get(word).copied().unwrap_or(0));
    let reduce = text::reducer(job, word);
    let maps = files.iter().filter(|it| it.reduce == reduce).flat_map(|it| it.maps.iter().copied());
    let why = match not_once(job.maps(), maps) {
        Some((map, 0)) => format!(": the inputs of Reduce({reduce}) were missing Map({map})"),
        Some((map, times)) => format!(": Reduce({reduce}) added Map({map}) {times} times"),
        None => String::new(),
    };
    Some(format!("{word:?} occurs {expected} times in {job:?}, but the output says {found}{why}"))
}

/// The first number below `count` that does not occur exactly once, and how often it does.
fn not_once(count: u16, numbers: impl Iterator<Item = u16>) -> Option<(u16, usize)> {
    let mut times = vec![0; count.into()];
    numbers.filter(|number| *number < count).for_each(|number| times[usize::from(number)] += 1);
    (0..count).zip(times).find(|(_, times)| *times != 1)
}

#[cfg(test)]
mod tests {
    use splitbrain_core::{ErrorCode, Outcome, Validity};

    use super::*;
    use crate::histories::{finds, history};

    const JOB: Job = Job { text: 1, maps: 3, reduces: 2 };
    const ALL: &[u16] = &[2, 0, 1];

    fn file(job: Job, reduce: u16, maps: &[u16]) -> File {
        let mut counts = Counts::new();
        for map in maps {
            text::reduce(&mut counts, &text::map(job, *map)[usize::from(reduce)]);
        }
        File { job, reduce, maps: maps.into(), counts }
    }

    /// The job is refused once. Then it has this outcome.
    fn judge(outcome: Outcome<Response>) -> Verdict {
        let refused = Outcome::Failed { code: ErrorCode::TEMPORARILY_UNAVAILABLE, text: "".into() };
        let calls = [refused, outcome].map(|it| (0, Request::Count { job: JOB }, it));
        WordCount::judge(&history(calls.into()))
    }

    /// The output is the right file of the second reduce task, and these.
    fn with(files: &[File]) -> Verdict {
        judge(Outcome::Ok(Response::CountOk { files: [&[file(JOB, 1, ALL)], files].concat() }))
    }

    #[test]
    fn the_right_output_passes_and_is_timed_from_the_first_request() {
        let verdict = with(&[file(JOB, 0, ALL)]);
        assert_eq!((verdict.validity(), verdict.count("job-ms")), (Validity::Valid, 3_000));
        assert_eq!(judge(Outcome::Unknown).validity(), Validity::Unknown);
    }

    #[test]
    fn each_reduce_task_has_one_file() {
        finds(&with(&[]), "JOB-WRONG-FILES", "0 files from Reduce(0)");
        finds(&with(&[file(JOB, 0, ALL), file(JOB, 0, ALL)]), "JOB-WRONG-FILES", "2 files");
        finds(&with(&[file(Job { text: 2, ..JOB }, 0, ALL)]), "JOB-WRONG-FILES", "from text 2");
    }

    #[test]
    fn each_word_is_counted_once() {
        finds(&with(&[file(JOB, 0, &[0, 2])]), "JOB-WRONG-COUNT", "were missing Map(1)");
        finds(&with(&[file(JOB, 0, &[0, 1, 2, 2])]), "JOB-WRONG-COUNT", "Map(2) 2 times");
        let mut invented = file(JOB, 0, ALL);
        invented.counts.insert("zebra".into(), u64::MAX);
        finds(&with(&[invented]), "JOB-WRONG-COUNT", "\"zebra\" occurs 0 times");
    }
}
