//! Translates the keys of a Compose service that restrict or extend what its processes may do.

use std::path::Path;

use anyhow::Result;
use serde_json::Value;
use splitbrain_images::Image;
use splitbrain_images::compose::Service;
use splitbrain_machine::confinement::{Capability, Confinement, ReadOnlyRoot};

const CAPABILITIES: [(&str, Capability); 3] =
    [("CHOWN", Capability::Chown), ("SETGID", Capability::SetGid), ("SETUID", Capability::SetUid)];

/// Fails if the image does not have one of the groups.
pub(super) fn of_service(
    service: &Service,
    image: &Image,
    directory: &Path,
) -> Result<Confinement> {
    let own_user = service.user.as_deref().filter(|user| !user.is_empty());
    let user = own_user.or(image.config.user.as_deref()).unwrap_or_default();

    let mut groups = image.supplementary_groups(user);
    for name in &service.group_add {
        groups.push(image.group(name)?);
    }

    let dropped = CAPABILITIES.into_iter().filter(|(name, _)| is_dropped(service, name));
    let working_directory = directory.into();

    Ok(Confinement {
        groups,
        dropped: dropped.map(|(_, capability)| capability).collect(),
        open_files: service.ulimits.get("nofile").map(soft_and_hard),
        read_only: service.read_only.then_some(ReadOnlyRoot { working_directory }),
    })
}

fn is_dropped(service: &Service, capability: &str) -> bool {
    let has = |list: &[String], wanted: &str| {
        list.iter().any(|name| name.to_uppercase().trim_start_matches("CAP_") == wanted)
    };

    if has(&service.cap_add, "ALL") {
        return has(&service.cap_drop, capability);
    }
    let is_listed = has(&service.cap_drop, capability) || has(&service.cap_drop, "ALL");
    is_listed && !has(&service.cap_add, capability)
}

/// A limit of -1 means that there is none.
fn soft_and_hard(limit: &Value) -> [u64; 2] {
    ["soft", "hard"].map(|kind| limit.get(kind).unwrap_or(limit).as_u64().unwrap_or(u64::MAX))
}
