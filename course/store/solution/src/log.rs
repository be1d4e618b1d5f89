//! A write-ahead log in one file, which tells a torn tail from damage.
//!
//! PROBLEM     After a crash, the unsynced tail may be anything, and must be dropped. A bad frame
//!             among the synced ones looks the same, but dropping it would lose promised records.
//! IDEA        Each header says how much of the file was synced when it was written. If a header
//!             behind a bad frame says that this frame was synced, no crash has torn it.
//! RULES       A frame is a header and a record. The header has the record's length (4 bytes), the
//!             synced length (8), the record's checksum (4), and a checksum of these three (4).
//! CAVEATS     Damage in the records of the last sync is taken for a torn tail. A record that
//!             imitates a header can make `open` refuse a torn tail, but is never misread.

use std::io;

use splitbrain::store::storage::{Folder, WriteAheadLog, checksum};

const LOG: &str = "log";
/// The next log, until it is complete.
const DRAFT: &str = "log.new";
const HEADER: usize = 20;
/// The length in a frame that has no record, and only vouches for the frames before it. The
/// text of `store-compaction` says what it is good for.
const SEAL: u32 = u32::MAX;

pub struct Log {
    folder: Box<dyn Folder>,
    /// The length of the file. All of it is durable.
    synced: u64,
    /// The frames that the next sync writes.
    batch: Vec<u8>,
}

struct Header {
    length: u32,
    synced: u64,
    sum: u32,
}

impl WriteAheadLog for Log {
    fn open(mut folder: Box<dyn Folder>) -> io::Result<(Self, Vec<Vec<u8>>)> {
        //|compaction // TODO store-compaction: a crash may have left a draft behind.
        //<compaction
        if folder.list()?.iter().any(|name| name == DRAFT) {
            folder.remove(DRAFT)?;
        }
        //>
        // This creates the file if it is missing.
        folder.append(LOG, &[])?;
        let bytes = folder.read(LOG)?;
        let (records, end) = decode(&bytes);
        //|damage // TODO store-damage: return an error if the frame at `end` is damaged, and not
        //|damage // torn.
        //<damage
        if was_synced(&bytes, end) {
            let why = format!("the file {LOG:?} is damaged in the frame at byte {end}");
            return Err(io::Error::new(io::ErrorKind::InvalidData, why));
        }
        //>
        //|log // TODO store-log: drop the torn tail, and make the rest durable.
        //<log
        // New frames behind a torn one would never be found.
        folder.truncate(LOG, end as u64)?;
        // If only the process has died, the bytes and the name may still be in the kernel's memory.
        folder.sync(LOG)?;
        folder.sync_folder()?;
        //>
        Ok((Self { folder, synced: end as u64, batch: Vec::new() }, records))
    }

    fn append(&mut self, record: &[u8]) -> io::Result<()> {
        encode(record, self.synced, &mut self.batch)
    }

    fn sync(&mut self) -> io::Result<()> {
        //|log // TODO store-log: write the batch, and make it durable.
        //|log Ok(())
        //<log
        if !self.batch.is_empty() {
            self.folder.append(LOG, &self.batch)?;
            self.folder.sync(LOG)?;
            self.synced += self.batch.len() as u64;
            self.batch.clear();
        }
        Ok(())
        //>
    }

    fn replace(&mut self, records: &[Vec<u8>]) -> io::Result<()> {
        //|compaction // TODO store-compaction: write the records into `DRAFT`, and let it take the
        //|compaction // place of `LOG`.
        //|compaction Ok(())
        //<compaction
        let mut bytes = Vec::new();
        for record in records {
            encode(record, 0, &mut bytes)?;
        }
        // Without the seal, a damaged snapshot would pass for a torn tail until the next sync.
        Header { length: SEAL, synced: bytes.len() as u64, sum: 0 }.write(&mut bytes);
        self.folder.append(DRAFT, &bytes)?;
        // The bytes must be durable before the name can be.
        self.folder.sync(DRAFT)?;
        self.folder.rename(DRAFT, LOG)?;
        self.folder.sync_folder()?;
        self.synced = bytes.len() as u64;
        self.batch.clear();
        Ok(())
        //>
    }
}

/// Adds the frame of a record to `out`. `synced` is the durable length of the file.
fn encode(record: &[u8], synced: u64, out: &mut Vec<u8>) -> io::Result<()> {
    //|damage // TODO store-damage: give the header the checksum of the record.
    //|log // TODO store-log: write a `Header`, and the record. Until the next step, `sum` can be 0.
    //|log Ok(())
    //<log
    let Some(length) = u32::try_from(record.len()).ok().filter(|length| *length != SEAL) else {
        return Err(io::Error::new(io::ErrorKind::InvalidInput, "a record must be below 4 GiB"));
    };
    //|damage Header { length, synced, sum: 0 }.write(out);
    //<damage
    Header { length, synced, sum: checksum(record) }.write(out);
    //>
    out.extend_from_slice(record);
    Ok(())
    //>
}

/// The records before the first bad frame, and the offset at which the good frames end.
fn decode(bytes: &[u8]) -> (Vec<Vec<u8>>, usize) {
    //|damage // TODO store-damage: also stop at a record that does not have its checksum.
    //|log // TODO store-log: read headers and records, until one of them is incomplete.
    //|log (Vec::new(), 0)
    //<log
    let (mut records, mut end) = (Vec::new(), 0);
    while let Some(header) = Header::read(&bytes[end..]) {
        //<compaction
        if header.length == SEAL {
            end += HEADER;
            continue;
        }
        //>
        let Some(record) = bytes[end + HEADER..].get(..header.length as usize) else { break };
        //<damage
        if checksum(record) != header.sum {
            break;
        }
        //>
        records.push(record.to_vec());
        end += HEADER + record.len();
    }
    (records, end)
    //>
}

/// Whether a later header says that the frame at `bad` was synced. The length of that frame may be
/// wrong, so a header may begin at any byte.
fn was_synced(bytes: &[u8], bad: usize) -> bool {
    //|damage // TODO store-damage: try `Header::read` at each later byte.
    //|damage false
    //<damage
    let mut later = (bad + 1..bytes.len()).filter_map(|at| Header::read(&bytes[at..]));
    later.any(|header| header.synced > bad as u64)
    //>
}

impl Header {
    /// Adds its `HEADER` bytes to `out`.
    fn write(&self, out: &mut Vec<u8>) {
        //|damage // TODO store-damage: the last four bytes are the checksum of the others.
        //|log // TODO store-log: write the three fields with `to_le_bytes`, and for now four zeros.
        //<log
        let start = out.len();
        out.extend_from_slice(&self.length.to_le_bytes());
        out.extend_from_slice(&self.synced.to_le_bytes());
        out.extend_from_slice(&self.sum.to_le_bytes());
        //|damage out.extend_from_slice(&[0; 4]);
        //<damage
        out.extend_from_slice(&checksum(&out[start..]).to_le_bytes());
        //>
        //>
    }

    /// The header with which these bytes begin, if it is whole. Zeros are none: the checksum of
    /// sixteen zeros is not 0.
    fn read(bytes: &[u8]) -> Option<Self> {
        //|damage // TODO store-damage: check the header's own checksum.
        //|log // TODO store-log: read what `write` has written.
        //|log None
        //<log
        let (fields, own_sum) = bytes.get(..HEADER)?.split_last_chunk::<4>()?;
        //<damage
        if checksum(fields) != u32::from_le_bytes(*own_sum) {
            return None;
        }
        //>
        Some(Self {
            length: u32::from_le_bytes(*fields.first_chunk()?),
            synced: u64::from_le_bytes(*fields[4..].first_chunk()?),
            sum: u32::from_le_bytes(*fields.last_chunk()?),
        })
        //>
    }
}
