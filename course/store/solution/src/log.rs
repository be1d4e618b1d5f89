//! A single-file write-ahead log that can tell a torn write from corruption.
//!
//! After a crash, the unsynced tail of the file may contain anything and has to be dropped. A
//! corrupted frame in the synced part looks the same, but dropping it would lose acknowledged
//! records. Each header therefore says how much of the file had been synced when it was written. If
//! a later header shows that an invalid frame was synced, a crash can't have torn that frame.
//!
//! A frame is a header followed by a record. The header contains the record's length (4 bytes), the
//! synced length (8), the record's checksum (4) and a checksum of those three fields (4).
//!
//! Corruption in the most recently synced records is mistaken for a torn write. A record that looks
//! like a header can make `open` report a torn write as corruption, but it is never misread.

use std::io;

use splitbrain::store::storage::{Folder, WriteAheadLog, checksum};

const LOG: &str = "log";
/// The temporary file that compaction writes before renaming it to `LOG`.
const DRAFT: &str = "log.new";
const HEADER_SIZE: usize = 20;
/// A special length that marks a frame without a record. Such a frame only confirms that the
/// earlier ones were synced. See the instructions for `store-compaction`.
const SEAL: u32 = u32::MAX;

pub struct Log {
    folder: Box<dyn Folder>,
    /// The length of the file, all of which is durable.
    synced: u64,
    /// The frames to write on the next sync.
    batch: Vec<u8>,
}

struct Header {
    length: u32,
    synced: u64,
    crc: u32,
}

impl WriteAheadLog for Log {
    fn open(mut folder: Box<dyn Folder>) -> io::Result<(Self, Vec<Vec<u8>>)> {
        //|compaction // TODO store-compaction: remove the draft if a crash left one behind.
        //<compaction
        if folder.list()?.iter().any(|name| name == DRAFT) {
            folder.remove(DRAFT)?;
        }
        //>
        // This creates the file if it is missing.
        folder.append(LOG, &[])?;
        let bytes = folder.read(LOG)?;
        let (records, end) = decode(&bytes);
        //|damage // TODO store-damage: return an error if the frame at `end` is corrupted rather
        //|damage // than torn.
        //<damage
        if was_synced(&bytes, end) {
            let message = format!("the file {LOG:?} has a corrupted frame at byte {end}");
            return Err(io::Error::new(io::ErrorKind::InvalidData, message));
        }
        //>
        //|log // TODO store-log: truncate the file to remove a torn write, and make the rest
        //|log // durable.
        //<log
        // Recovery would never reach frames that were appended after a torn one.
        folder.truncate(LOG, end as u64)?;
        // After a process crash, the file's contents and name may exist only in the page cache.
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
        //|compaction // TODO store-compaction: write the records to `DRAFT`, then atomically
        //|compaction // replace `LOG` with it.
        //|compaction Ok(())
        //<compaction
        let mut bytes = Vec::new();
        for record in records {
            encode(record, 0, &mut bytes)?;
        }
        // Without the seal, a corrupted snapshot would look like a torn write until the next sync.
        Header { length: SEAL, synced: bytes.len() as u64, crc: 0 }.write(&mut bytes);
        self.folder.append(DRAFT, &bytes)?;
        // The contents must reach the disk before the rename does.
        self.folder.sync(DRAFT)?;
        self.folder.rename(DRAFT, LOG)?;
        self.folder.sync_folder()?;
        self.synced = bytes.len() as u64;
        self.batch.clear();
        Ok(())
        //>
    }
}

/// Appends a frame containing `record` to `out`. `synced` is the durable length of the file.
fn encode(record: &[u8], synced: u64, out: &mut Vec<u8>) -> io::Result<()> {
    //|damage // TODO store-damage: store the record's checksum in the header.
    //|log // TODO store-log: write a `Header` followed by the record. Leave `crc` at 0 until the
    //|log // next step.
    //|log Ok(())
    //<log
    let Some(length) = u32::try_from(record.len()).ok().filter(|length| *length != SEAL) else {
        return Err(io::Error::new(io::ErrorKind::InvalidInput, "a record must be under 4 GiB"));
    };
    //|damage Header { length, synced, crc: 0 }.write(out);
    //<damage
    Header { length, synced, crc: checksum(record) }.write(out);
    //>
    out.extend_from_slice(record);
    Ok(())
    //>
}

/// Returns the records before the first invalid frame, and the offset where the valid frames end.
fn decode(bytes: &[u8]) -> (Vec<Vec<u8>>, usize) {
    //|damage // TODO store-damage: also stop at a record whose checksum doesn't match.
    //|log // TODO store-log: read frames until you reach an incomplete one.
    //|log (Vec::new(), 0)
    //<log
    let (mut records, mut end) = (Vec::new(), 0);
    while let Some(header) = Header::read(&bytes[end..]) {
        //<compaction
        if header.length == SEAL {
            end += HEADER_SIZE;
            continue;
        }
        //>
        let Some(record) = bytes[end + HEADER_SIZE..].get(..header.length as usize) else { break };
        //<damage
        if checksum(record) != header.crc {
            break;
        }
        //>
        records.push(record.to_vec());
        end += HEADER_SIZE + record.len();
    }
    (records, end)
    //>
}

/// Returns whether a later header shows that the frame at offset `bad` was synced. That frame's
/// length can't be trusted, so the next header could start at any offset.
fn was_synced(bytes: &[u8], bad: usize) -> bool {
    //|damage // TODO store-damage: try `Header::read` at every later offset.
    //|damage false
    //<damage
    let mut later = (bad + 1..bytes.len()).filter_map(|at| Header::read(&bytes[at..]));
    later.any(|header| header.synced > bad as u64)
    //>
}

impl Header {
    /// Appends the encoded header to `out`.
    fn write(&self, out: &mut Vec<u8>) {
        //|damage // TODO store-damage: use the last four bytes for a checksum of the other fields.
        //|log // TODO store-log: write the three fields with `to_le_bytes`, followed by four zero
        //|log // bytes for now.
        //<log
        let start = out.len();
        out.extend_from_slice(&self.length.to_le_bytes());
        out.extend_from_slice(&self.synced.to_le_bytes());
        out.extend_from_slice(&self.crc.to_le_bytes());
        //|damage out.extend_from_slice(&[0; 4]);
        //<damage
        out.extend_from_slice(&checksum(&out[start..]).to_le_bytes());
        //>
        //>
    }

    /// Decodes the header at the start of `bytes`, if it is complete and valid. A run of zeros is
    /// not a valid header, because the checksum of sixteen zeros is not 0.
    fn read(bytes: &[u8]) -> Option<Self> {
        //|damage // TODO store-damage: verify the header's own checksum.
        //|log // TODO store-log: decode the fields that `write` encodes.
        //|log None
        //<log
        let (fields, header_crc) = bytes.get(..HEADER_SIZE)?.split_last_chunk::<4>()?;
        //<damage
        if checksum(fields) != u32::from_le_bytes(*header_crc) {
            return None;
        }
        //>
        Some(Self {
            length: u32::from_le_bytes(*fields.first_chunk()?),
            synced: u64::from_le_bytes(*fields[4..].first_chunk()?),
            crc: u32::from_le_bytes(*fields.last_chunk()?),
        })
        //>
    }
}
