//! The log on disk: a sequence of files, the *segments*.
//!
//! PROBLEM     A log must not grow forever. But to replace it by a state of a gigabyte takes
//!             seconds, in which the server must go on.
//! IDEA        The server writes its state into the log as well, piece by piece between other
//!             changes. When the state is complete, all segments before it can go.
//! RULES       1. A segment gets its name only when its first frame is durable, and a new segment
//!                begins only when all frames of the previous one are durable. So only the last
//!                segment may end with half a frame.
//!             2. The first frame of a segment names the oldest segment that is still needed, and
//!                the number of frames in the segment before it. So nothing can be missing
//!                unnoticed.
//!             3. Each start writes the last segment again. What it has read may be in the memory
//!                of the operating system only, left there by a killed process: a power cut could
//!                still take it, after the server has acted on it.
//!             4. After an error, the server must stop. Its next start reads what is on the disk.
//!             5. After each sync, and before anybody hears of it, a second file gets the position
//!                of the end: the *mark*. A log that ends before its mark has lost synced data.
//! CAVEATS     The mark is synced only when the server ends: a second sync would double the time of
//!             each write. So after a power cut it may be old. A loss between an old mark and the
//!             end looks like a write that the power cut has torn.
//! READ NEXT   old.rs: the logs of earlier versions

use std::io;

use super::files::Files;
use super::frame::{self, MARK_FILE, contents, frame};

/// The log of a server, in these files.
#[derive(Debug)]
pub(crate) struct Log<F> {
    files: F,
    /// The number of the current segment.
    segment: u64,
    /// The number of frames in it, and its size.
    frames: u64,
    bytes: usize,
    /// The oldest segment that is needed, and the oldest one that may still be there.
    needed: u64,
    oldest: u64,
    /// The segment in which the newest state begins. It may be incomplete.
    state: u64,
    /// Whether it ends before its mark.
    is_short: bool,
}

/// Gets the content of a frame.
pub(crate) type Each<'a> = &'a mut dyn FnMut(&[u8]) -> io::Result<()>;

/// A segment that is longer than this is followed by another one.
const BYTES_MAX: usize = 64 << 20;

impl<F: Files> Log<F> {
    /// Opens the log, and gives the content of all frames to `each`. It makes all of them durable.
    ///
    /// # Errors
    /// When the files cannot be read or written, or when the disk has lost data before the end.
    pub(crate) fn open(files: F, each: Each<'_>) -> io::Result<Self> {
        let (mut log, bytes) = Self::read(files, each)?;
        let names = log.files.names()?;
        let fresh: Vec<_> = names.iter().filter(|name| name.ends_with(".new")).collect();
        for name in &fresh {
            log.files.remove(name)?;
        }
        if !fresh.is_empty() {
            // Otherwise, a power cut could leave such a file under the name of the next segment.
            log.files.sync_names()?;
        }
        if log.segment == 0 {
            log.begin()?;
            return Ok(log);
        }
        log.replace(&bytes[..log.bytes])?; // rule 3
        Ok(log)
    }

    /// Gives the content of all frames to `each`, and changes nothing. Returns whether the disk has
    /// lost the end of the log.
    ///
    /// # Errors
    /// As [`open`](Self::open).
    pub(crate) fn look(files: F, each: Each<'_>) -> io::Result<bool> {
        Ok(Self::read(files, each)?.0.is_short)
    }

    /// Reads the log. Returns it with the bytes of its last segment.
    fn read(files: F, each: Each<'_>) -> io::Result<(Self, Vec<u8>)> {
        let marked = marked(&files);
        let segments: Vec<u64> = files.names()?.iter().filter_map(|name| number(name)).collect();
        let segment = segments.iter().max().copied().unwrap_or(0);
        let oldest = segments.iter().min().copied().unwrap_or(1);
        let (frames, bytes, needed, state, is_short) = (0, 0, 1, 1, marked > (0, 0));
        let mut log = Self { files, segment, frames, bytes, needed, oldest, state, is_short };
        if segment == 0 {
            return Ok((log, Vec::new()));
        }
        let bytes = log.files.read(&name(segment))?;
        let own = contents(segment, &bytes).map_err(|rot| lost(segment, &rot))?;
        let (needed, counted) = head(segment, &own)?;
        for earlier in needed..segment {
            let bytes = log.files.read(&name(earlier)).map_err(|error| lost(earlier, &error))?;
            let frames = contents(earlier, &bytes).map_err(|rot| lost(earlier, &rot))?;
            let (_, before) = head(earlier, &frames)?;
            if earlier > needed && before != log.frames {
                return Err(lost(earlier - 1, &"its end is missing"));
            }
            log.frames = frames.len() as u64;
            frames[1..].iter().try_for_each(|frame| each(frame))?;
        }
        if needed < segment && counted != log.frames {
            return Err(lost(segment - 1, &"its end is missing"));
        }
        log.is_short = (segment, own.len() as u64) < marked; // rule 5
        own[1..].iter().try_for_each(|frame| each(frame))?;
        (log.needed, log.state) = (needed, needed);
        (log.frames, log.bytes) = (own.len() as u64, frame::length(&own));
        Ok((log, bytes))
    }

    /// Whether the disk has lost frames at the end that were synced. The next change must say so,
    /// because the log forgets it then.
    pub(crate) const fn is_short(&self) -> bool {
        self.is_short
    }

    /// Appends a change, and makes it durable.
    ///
    /// # Errors
    /// When that fails (rule 4).
    pub(crate) fn write(&mut self, change: &[u8]) -> io::Result<()> {
        // A short log must not pass its mark before it has the change that tells of the loss.
        if self.bytes > BYTES_MAX && !self.is_short {
            self.begin()?;
        }
        let frame = frame(self.segment, self.frames, change).map_err(io::Error::other)?;
        self.files.append(&frame)?;
        self.files.sync()?;
        self.frames += 1;
        self.bytes += frame.len();
        self.mark()?;
        self.forget_one()
    }

    /// Begins to write a new state. From here on, the log gets everything once more that is still
    /// needed.
    ///
    /// # Errors
    /// When that fails (rule 4).
    pub(crate) fn begin_state(&mut self) -> io::Result<()> {
        self.begin()?;
        self.state = self.segment;
        Ok(())
    }

    /// The state is complete: everything before its first frame is no longer needed.
    ///
    /// # Errors
    /// When that fails (rule 4).
    pub(crate) fn end_state(&mut self) -> io::Result<()> {
        self.needed = self.state;
        self.begin()
    }

    /// Its files.
    pub(super) const fn files(&mut self) -> &mut F {
        &mut self.files
    }

    /// Begins a new segment.
    pub(super) fn begin(&mut self) -> io::Result<()> {
        self.segment += 1;
        let head = [self.needed.to_le_bytes(), self.frames.to_le_bytes()].concat();
        let first = frame(self.segment, 0, &head).map_err(io::Error::other)?;
        self.frames = 1;
        self.replace(&first)
    }

    /// Notes the position of the end (rule 5).
    fn mark(&mut self) -> io::Result<()> {
        self.is_short = false;
        let position = [self.segment.to_le_bytes(), self.frames.to_le_bytes()].concat();
        self.files.mark(&frame(0, 0, &position).map_err(io::Error::other)?)
    }

    /// Writes the whole current segment.
    fn replace(&mut self, bytes: &[u8]) -> io::Result<()> {
        let fresh = format!("{}.new", self.segment);
        self.files.create(&fresh)?;
        self.files.append(bytes)?;
        self.files.sync()?;
        self.files.rename(&fresh, &name(self.segment))?; // rule 1
        self.files.sync_names()?;
        self.bytes = bytes.len();
        Ok(())
    }

    /// Removes one segment that is no longer needed. Many at once would keep the disk busy.
    fn forget_one(&mut self) -> io::Result<()> {
        if self.oldest >= self.needed {
            return Ok(());
        }
        self.oldest += 1;
        self.files.forget(&name(self.oldest - 1))
    }
}

/// The segment and the number of its frames that the mark names; zeros without a readable mark.
fn marked(files: &impl Files) -> (u64, u64) {
    let bytes = files.read(MARK_FILE).unwrap_or_default();
    contents(0, &bytes).ok().and_then(|frames| numbers(&frames)).unwrap_or_default()
}

/// The oldest segment that was needed when this one began, and the number of frames before it.
fn head(segment: u64, frames: &[&[u8]]) -> io::Result<(u64, u64)> {
    numbers(frames).ok_or_else(|| lost(segment, &"its beginning is damaged"))
}

/// The two numbers in the first frame.
fn numbers(frames: &[&[u8]]) -> Option<(u64, u64)> {
    let (first, rest) = frames.first()?.split_first_chunk()?;
    Some((u64::from_le_bytes(*first), u64::from_le_bytes(*rest.first_chunk()?)))
}

/// The error of a server whose disk has lost data.
pub(super) fn lost(segment: u64, why: &dyn std::fmt::Display) -> io::Error {
    io::Error::other(format!(
        "{}: {why}. The disk lost data that this server had acknowledged, so the server cannot \
         safely rejoin with this directory. If all other servers are running, delete the \
         directory and restart the server to fetch the data from them",
        name(segment)
    ))
}

fn name(segment: u64) -> String {
    format!("{segment}.part")
}

pub(crate) fn number(name: &str) -> Option<u64> {
    name.strip_suffix(".part")?.parse().ok()
}

#[cfg(test)]
mod tests {
    use splitbrain_core::{Key, Rng};

    use super::super::forgetful::Forgetful;
    use super::*;

    /// The first byte of a frame with a state, that is, with all values so far: 0, 1, 2, ... Any
    /// other frame contains only the next value.
    const STATE: u8 = 255;

    fn open(disk: &Forgetful) -> io::Result<(Log<Forgetful>, Vec<u8>)> {
        let mut values = Vec::new();
        let log = Log::open(disk.clone(), &mut |frame| {
            match frame.split_first() {
                Some((&STATE, state)) => values = state.to_vec(),
                _ => values.extend(frame),
            }
            Ok(())
        })?;
        Ok((log, values))
    }

    fn state(length: u8) -> Vec<u8> {
        (0..length).collect()
    }

    /// One life of a server: it opens the log, and writes until the power fails or it is killed.
    fn live(disk: &Forgetful, promised: &mut u8, rng: &mut Rng) -> io::Result<()> {
        let (mut log, found) = open(disk)?;
        let mut length = u8::try_from(found.len()).expect("a short test");
        assert_eq!(found, state(length), "nothing is out of order");
        assert!(length >= *promised, "{promised} values were promised, {length} are there");
        assert!(!log.is_short(), "a torn write is no loss");
        *promised = length;
        let mut has_state = false;
        for _ in 0..rng.below(10) {
            match rng.below(8) {
                0 => log.begin()?,
                1 => {
                    log.begin_state()?;
                    log.write(&[&[STATE][..], &state(length)].concat())?;
                    has_state = true;
                }
                2 if has_state => {
                    log.end_state()?;
                    has_state = false;
                }
                _ => {
                    log.write(&[length])?;
                    length += 1;
                    *promised = length;
                }
            }
        }
        Ok(())
    }

    /// `SLOW=1` runs 100,000 seeds.
    #[test]
    fn what_was_synced_survives_power_cuts_and_kills() {
        let seeds = if std::env::var_os("SLOW").is_some() { 100_000 } else { 3_000 };
        let (mut lost, mut kept) = (0, 0);
        // The last seed leaves a new file from an earlier life.
        for seed in (0..seeds).chain([56_759]) {
            let mut rng = Key::new(seed).rng();
            let (disk, mut promised) = (Forgetful::default(), 0);
            for _ in 0..6 {
                disk.fail_after(rng.below(60));
                let ended = live(&disk, &mut promised, &mut rng);
                if let Err(error) = ended {
                    assert_eq!(error.to_string(), "no power", "seed {seed}");
                    lost += 1;
                }
                disk.restart(&mut rng);
            }
            disk.fail_after(u64::MAX);
            live(&disk, &mut promised, &mut rng).unwrap();
            kept += u32::from(promised);
        }
        assert!(lost > 5_000 && kept > 10_000, "{lost} lives were cut short, {kept} values kept");
    }

    #[test]
    fn old_segments_go_when_the_state_is_complete() {
        let disk = Forgetful::default();
        disk.fail_after(u64::MAX);
        let (mut log, _) = open(&disk).unwrap();
        for value in 0..9 {
            log.write(&[value]).unwrap();
            log.begin().unwrap();
        }
        log.begin_state().unwrap();
        log.write(&[&[STATE][..], &state(9)].concat()).unwrap();
        assert_eq!(disk.names().unwrap().len(), 11, "they are needed until the end of the state");
        log.end_state().unwrap();
        for value in 9..30 {
            log.write(&[value]).unwrap();
        }
        assert_eq!(disk.names().unwrap(), ["11.part", "12.part"]);
        assert_eq!(open(&disk).unwrap().1, state(30));
    }

    #[test]
    fn a_lost_end_is_noticed_until_the_next_change() {
        let harms: [fn(&mut Forgetful); 3] = [
            |disk| disk.cut("2.part", 57),
            |disk| disk.flip("2.part", 77),
            |disk| disk.remove("2.part").unwrap(),
        ];
        for harm in harms {
            let mut disk = Forgetful::default();
            disk.fail_after(u64::MAX);
            let (mut log, _) = open(&disk).unwrap();
            log.write(&[0]).unwrap();
            log.begin().unwrap();
            (1..3).for_each(|value| log.write(&[value]).unwrap());
            assert!(!open(&disk).unwrap().0.is_short());
            harm(&mut disk);
            assert!(open(&disk).unwrap().0.is_short());
            let (mut log, found) = open(&disk).unwrap();
            assert!(log.is_short() && found.len() < 3, "{found:?}");
            log.write(b"the loss").unwrap();
            assert!(!open(&disk).unwrap().0.is_short());
        }
    }

    #[test]
    fn a_damaged_log_is_refused() {
        let disk = Forgetful::default();
        disk.fail_after(u64::MAX);
        let (mut log, _) = open(&disk).unwrap();
        log.write(b"one").unwrap();
        let refused = || open(&disk).unwrap_err().to_string();
        disk.flip("1.part", 40);
        log.write(b"two").unwrap();
        assert!(refused().contains("1.part: the data at byte 36 is damaged"), "{}", refused());
        disk.flip("1.part", 40);
        log.begin().unwrap();
        disk.flip("1.part", 62);
        assert!(refused().contains("1.part: its end is missing"), "{}", refused());
        disk.flip("1.part", 62);
        assert!(open(&disk).is_ok());
        disk.flip("2.part", 2);
        assert!(refused().contains("cannot safely rejoin"));
        disk.flip("2.part", 2);
        log.files.remove("1.part").unwrap();
        assert!(refused().contains("1.part: "), "{}", refused());
    }
}
