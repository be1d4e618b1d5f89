//! A released name. It forwards to [`Library::pass_to`].

use std::process::Command;

use anyhow::Result;

use crate::Library;

impl Library {
    #[doc(hidden)]
    pub fn link(&self, rustc: &mut Command, packages: &[&str]) -> Result<()> {
        self.pass_to(rustc, packages);
        Ok(())
    }
}
