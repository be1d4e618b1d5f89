//! Answers the rtnetlink(7) requests that list interfaces, addresses and routes. Performs no I/O.
//!
//! CAVEATS     Only the first request of a datagram is answered.

use nix::libc;
use rustix::io::Errno;

use super::interfaces::Interface;
use crate::supervisor::abi::{Ifinfomsg, Layout, Nlmsghdr};

const NLMSG_ERROR: u16 = 2;
const NLMSG_DONE: u16 = 3;
const NLM_F_MULTI: u16 = 2;
const AF_INET: u8 = 2;
const IF_OPER_UP: u8 = 6;
const IFA_F_PERMANENT: u8 = 0x80;
const ALIGNMENT: usize = 4;
const ATTRIBUTE_HEADER: usize = 4;

pub(crate) struct Response {
    pub(crate) datagrams: Vec<Vec<u8>>,
    /// The request's type, if it is not simulated.
    pub(crate) unsupported: Option<u16>,
}

/// `port` is the socket's netlink address. Like Linux, this ignores a truncated header.
pub(crate) fn respond(request: &[u8], port: u32, interfaces: &[Interface]) -> Option<Response> {
    let (raw_header, body) = request.split_at_checked(Nlmsghdr::SIZE)?;
    let header = Nlmsghdr::decode(raw_header);
    let has_flag = |flag| i32::from(header.nlmsg_flags) & flag != 0;
    let message = |nlmsg_type, nlmsg_flags, body: &[u8]| {
        let nlmsg_len = u32::try_from(Nlmsghdr::SIZE + body.len()).expect("responses are short");
        let header = Nlmsghdr { nlmsg_len, nlmsg_type, nlmsg_flags, nlmsg_pid: port, ..header };
        [&header.to_bytes(), body].concat()
    };
    let status = |code: i32| message(NLMSG_ERROR, 0, &[&(-code).to_bytes(), raw_header].concat());
    let is_dump = has_flag(libc::NLM_F_DUMP);
    let result = query(header.nlmsg_type, is_dump, body, interfaces);
    let datagrams = match &result {
        Ok((kind, items)) => {
            let flags = if is_dump { NLM_F_MULTI } else { 0 };
            let end = match is_dump {
                true => Some(message(NLMSG_DONE, flags, &0_i32.to_bytes())),
                false => has_flag(libc::NLM_F_ACK).then(|| status(0)),
            };
            items.iter().map(|item| message(*kind, flags, item)).chain(end).collect()
        }
        Err(errno) => vec![status(errno.raw_os_error())],
    };
    let unsupported = (result == Err(Errno::OPNOTSUPP)).then_some(header.nlmsg_type);
    Some(Response { datagrams, unsupported })
}

/// Returns the type of the response messages, and their bodies.
fn query(
    kind: u16,
    is_dump: bool,
    body: &[u8],
    interfaces: &[Interface],
) -> Result<(u16, Vec<Vec<u8>>), Errno> {
    let wants_ipv4 = matches!(body.first(), None | Some(&(0 | AF_INET)));
    let with_ipv4 = interfaces.iter().filter(|_| wants_ipv4);
    match (kind, is_dump) {
        (libc::RTM_GETLINK, true) => Ok((libc::RTM_NEWLINK, interfaces.iter().map(link).collect())),
        (libc::RTM_GETADDR, true) => Ok((libc::RTM_NEWADDR, with_ipv4.map(address).collect())),
        (libc::RTM_GETROUTE, true) => {
            Ok((libc::RTM_NEWROUTE, with_ipv4.filter_map(route).collect()))
        }
        (libc::RTM_GETLINK, false) => {
            let (info, attributes) = body.split_at_checked(Ifinfomsg::SIZE).ok_or(Errno::INVAL)?;
            let (index, name) = (Ifinfomsg::decode(info).ifi_index, requested_name(attributes));
            let is_match =
                |link: &&Interface| link.index == index || Some(link.name.as_bytes()) == name;
            let interface = interfaces.iter().find(is_match).ok_or(Errno::NODEV)?;
            Ok((libc::RTM_NEWLINK, vec![link(interface)]))
        }
        _ => Err(Errno::OPNOTSUPP),
    }
}

fn requested_name(mut attributes: &[u8]) -> Option<&[u8]> {
    loop {
        let [length, kind] = <[u16; 2]>::decode(attributes.get(..ATTRIBUTE_HEADER)?);
        let value = attributes.get(ATTRIBUTE_HEADER..length.into())?;
        if kind == libc::IFLA_IFNAME {
            return value.split(|byte| *byte == 0).next();
        }
        attributes = attributes.get(usize::from(length).next_multiple_of(ALIGNMENT)..)?;
    }
}

fn link(interface: &Interface) -> Vec<u8> {
    let Interface { index, name, flags, mtu, hardware_type, mac, .. } = *interface;
    [
        Ifinfomsg { ifi_type: hardware_type, ifi_index: index, ifi_flags: flags }.to_bytes(),
        attribute(libc::IFLA_IFNAME, format!("{name}\0").as_bytes()),
        attribute(libc::IFLA_MTU, &mtu.to_bytes()),
        attribute(libc::IFLA_OPERSTATE, &[IF_OPER_UP]),
        attribute(libc::IFLA_ADDRESS, &mac),
        attribute(libc::IFLA_BROADCAST, &[interface.broadcast().map_or(0, |_| 0xff); 6]),
    ]
    .concat()
}

/// An `ifaddrmsg` and its attributes.
fn address(interface: &Interface) -> Vec<u8> {
    let Interface { index, name, ip, prefix_length, .. } = *interface;
    let scope = if ip.is_loopback() { libc::RT_SCOPE_HOST } else { libc::RT_SCOPE_UNIVERSE };
    let broadcast = interface.broadcast().map(|ip| attribute(libc::IFA_BROADCAST, &ip.octets()));
    [
        vec![AF_INET, prefix_length, IFA_F_PERMANENT, scope],
        index.to_bytes(),
        attribute(libc::IFA_ADDRESS, &ip.octets()),
        attribute(libc::IFA_LOCAL, &ip.octets()),
        broadcast.unwrap_or_default(),
        attribute(libc::IFA_LABEL, format!("{name}\0").as_bytes()),
    ]
    .concat()
}

/// An `rtmsg` for the interface's subnet. There is no default route.
fn route(interface: &Interface) -> Option<Vec<u8>> {
    let Interface { index, ip, prefix_length, .. } = *interface;
    let parts = [
        vec![AF_INET, prefix_length, 0, 0],
        vec![libc::RT_TABLE_MAIN, libc::RTPROT_KERNEL, libc::RT_SCOPE_LINK, libc::RTN_UNICAST],
        0_u32.to_bytes(),
        attribute(libc::RTA_DST, &(ip & interface.netmask()).octets()),
        attribute(libc::RTA_PREFSRC, &ip.octets()),
        attribute(libc::RTA_OIF, &index.to_bytes()),
    ];
    (!ip.is_loopback()).then(|| parts.concat())
}

fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let length = u16::try_from(ATTRIBUTE_HEADER + value.len()).expect("attributes are short");
    let mut bytes = [&[length, kind].to_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(ALIGNMENT), 0);
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn link_is_found_by_name_and_damaged_requests_do_not_panic() {
        let interfaces = Interface::all([10, 0, 0, 1].into());
        let header = Nlmsghdr { nlmsg_type: libc::RTM_GETLINK, ..Nlmsghdr::default() };
        let name = attribute(libc::IFLA_IFNAME, b"eth0\0");
        let request = [header.to_bytes(), Ifinfomsg::default().to_bytes(), name].concat();
        let response = respond(&request, 1, &interfaces).unwrap().datagrams.concat();
        assert_eq!(Ifinfomsg::decode(&response[Nlmsghdr::SIZE..]).ifi_index, 2);
        for index in 0..request.len() {
            respond(&request[..index], 1, &interfaces);
            for byte in 0..=u8::MAX {
                let mut damaged = request.clone();
                damaged[index] = byte;
                respond(&damaged, 1, &interfaces);
            }
        }
    }
}
