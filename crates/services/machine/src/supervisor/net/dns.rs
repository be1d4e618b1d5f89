//! A name server for the simulated hostnames (RFC 1035, section 4.1). Performs no I/O.

use std::net::Ipv4Addr;

const HEADER_SIZE: usize = 12;
const NAME_MAX: usize = 255;
const TYPE_A: u16 = 1;
const TYPE_PTR: u16 = 12;
const TYPE_ANY: u16 = 255;
const CLASS_INTERNET: u16 = 1;
/// The flags of a response from a server that offers recursion.
const RESPONSE: u16 = 0x8180;
const NAME_ERROR: u16 = 3;
/// A compressed name that points to the one in the question.
const QUESTION_NAME: u16 = 0xc00c;
/// The same as in Docker's name server.
const TTL_SECONDS: u16 = 600;
/// With any name, this many addresses fit into a response of 512 bytes.
const RECORDS_MAX: usize = 15;

pub(crate) const PORT: u16 = 53;

/// Returns `None` if the query is malformed, or if only a real name server could respond to it.
/// As in Docker, the order of a name's addresses varies: `first_of` chooses among that many.
pub(crate) fn respond(
    query: &[u8],
    hosts: &[(String, Ipv4Addr)],
    first_of: impl FnOnce(usize) -> usize,
) -> Option<Vec<u8>> {
    let (name, length) = read_name(query)?;
    let name = name.to_ascii_lowercase();
    let question = query.get(HEADER_SIZE..HEADER_SIZE + length + 4)?;
    let kind = u16::from_be_bytes([question[length], question[length + 1]]);

    let mut records = records_for(&name, hosts);
    let code = match records.first() {
        Some(_) => 0,
        // Servers look up their own and their clients' addresses, and don't expect a name.
        None if name.ends_with(".in-addr.arpa") || name.ends_with(".ip6.arpa") => NAME_ERROR,
        None => return None,
    };

    records.retain(|(own_kind, _)| kind == *own_kind || kind == TYPE_ANY);
    if records.len() > 1 {
        let first = first_of(records.len());
        records.rotate_left(first);
        records.truncate(RECORDS_MAX);
    }

    let header = [RESPONSE | code, 1, records.len().try_into().ok()?, 0, 0].map(u16::to_be_bytes);
    let mut response = [&query[..2], header.as_flattened(), question].concat();
    for (kind, data) in records {
        let size = u16::try_from(data.len()).ok()?;
        let fields = [QUESTION_NAME, kind, CLASS_INTERNET, 0, TTL_SECONDS, size];
        response.extend(fields.into_iter().flat_map(u16::to_be_bytes).chain(data));
    }
    Some(response)
}

/// The type and data of each record. An address has only its first name.
fn records_for(name: &str, hosts: &[(String, Ipv4Addr)]) -> Vec<(u16, Vec<u8>)> {
    let is_reverse = |ip: Ipv4Addr| {
        let [a, b, c, d] = ip.octets();
        name == format!("{d}.{c}.{b}.{a}.in-addr.arpa")
    };
    if let Some((host, _)) = hosts.iter().find(|(_, ip)| is_reverse(*ip)) {
        return Vec::from_iter(encode_name(host).map(|data| (TYPE_PTR, data)));
    }

    let matching = hosts.iter().filter(|(host, _)| host.eq_ignore_ascii_case(name));
    matching.map(|(_, ip)| (TYPE_A, ip.octets().into())).collect()
}

pub(crate) fn queried_name(query: &[u8]) -> Option<String> {
    read_name(query).map(|(name, _)| name)
}

/// The name in the first question, and its encoded length.
fn read_name(query: &[u8]) -> Option<(String, usize)> {
    let question = query.get(HEADER_SIZE..)?;
    let question = &question[..question.len().min(NAME_MAX)];
    let (mut rest, mut labels) = (question, Vec::new());
    while let (length @ 1.., tail) = rest.split_first()? {
        let (label, tail) = tail.split_at_checked((*length).into())?;
        labels.push(label.escape_ascii().to_string());
        rest = tail;
    }
    Some((labels.join("."), question.len() - rest.len() + 1))
}

fn encode_name(name: &str) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    for label in name.split('.').chain([""]) {
        bytes.push(label.len().try_into().ok()?);
        bytes.extend(label.bytes());
    }
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_complete_name_is_read() {
        let query = b"id\x01\0\0\x01\0\0\0\0\0\0\x03api\x04test\0";
        assert_eq!(queried_name(query).as_deref(), Some("api.test"));
        assert!((0..query.len()).all(|length| queried_name(&query[..length]).is_none()));
    }

    #[test]
    fn only_an_intact_question_gets_an_address() {
        let hosts = [("db".into(), Ipv4Addr::new(10, 0, 0, 2))];
        let resolves = |query: &[u8]| {
            respond(query, &hosts, |_| 0).is_some_and(|it| it.ends_with(&[10, 0, 0, 2]))
        };
        let query = *b"id\x01\0\0\x01\0\0\0\0\0\0\x02Db\0\0\x01\0\x01";
        assert!((0..query.len()).all(|length| !resolves(&query[..length])));
        for (index, byte) in (12..16).flat_map(|index| (0..=255).map(move |it| (index, it))) {
            let mut changed = query;
            changed[index] = byte;
            assert_eq!(resolves(&changed), changed.eq_ignore_ascii_case(&query));
        }
    }
}
