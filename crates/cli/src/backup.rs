//! `splitbrain backup`: makes a backup of running servers, or checks one.

use std::io::{ErrorKind, IsTerminal as _};

use anyhow::Result;
use splitbrain_core::Validity;
use splitbrain_serve::{Contents, Source, back_up, check_backup};
use splitbrain_term::text::plural;
use splitbrain_term::{write_err, write_out};

use crate::credentials::password;
use crate::options::backup::Backup;

pub(crate) fn backup(options: &Backup) -> Result<u8> {
    let file = &options.file;
    let done =
        if options.check { check_backup(file) } else { Ok(back_up(&source(options)?, file)?) };
    match done {
        Ok(Contents { keys, bytes, .. }) => {
            let (keys, bytes) = (plural(keys, "key"), plural(bytes, "byte"));
            write_out(&format!("✓ {}: {keys}, {bytes} in keys and values\n", file.display()))?;
            Ok(0)
        }
        Err(why) if why.kind() == ErrorKind::InvalidData => {
            write_out(&format!("✗ {why}\n"))?;
            Ok(Validity::Invalid.exit_status())
        }
        Err(why) => Err(why.into()),
    }
}

fn source(options: &Backup) -> Result<Source> {
    let mut source = Source::new(options.from.clone());
    source.authority.clone_from(&options.cacert);
    if options.cacert.is_some() {
        if std::io::stdin().is_terminal() {
            write_err(&format!("Password for '{}' (input is not hidden): ", options.user))?;
        }
        source.login = Some((options.user.clone(), password()?));
    }
    Ok(source)
}
