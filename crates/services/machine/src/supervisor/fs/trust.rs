//! Makes a machine's programs trust an extra root certificate.
//!
//! Most TLS libraries take a CA file from an environment variable, but some SDKs insist on a
//! bundle of their own. When a program opens a file with a well-known bundle name, a version that
//! has the certificate is mounted over it. The mount exists only on this machine.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;

use crate::supervisor::namespaces::bind;

const DIRECTORY: &str = "/dev/shm/.trust";
const CA_FILE: &str = "/dev/shm/.trust/root.pem";
const VARIABLES: [&str; 7] = [
    "AWS_CA_BUNDLE",
    "CURL_CA_BUNDLE",
    "DENO_CERT",
    "NODE_EXTRA_CA_CERTS",
    "REQUESTS_CA_BUNDLE",
    "SPLITBRAIN_CA_FILE",
    "SSL_CERT_FILE",
];
const BUNDLES: [&str; 4] = ["ca-bundle.crt", "ca-certificates.crt", "cacert.pem", "cacerts.txt"];
const PACKAGE_DIRECTORIES: [&str; 4] = ["dist-packages", "gems", "node_modules", "site-packages"];

pub(crate) struct Trust {
    certificate: String,
    replaced: BTreeSet<PathBuf>,
    /// The number of replacements that have been written.
    bundles: u32,
}

impl Trust {
    pub(crate) fn install(certificate: String) -> Result<Self> {
        fs::create_dir(DIRECTORY)?;
        fs::write(CA_FILE, &certificate)?;
        Ok(Self { certificate, replaced: BTreeSet::new(), bundles: 0 })
    }

    /// Whether the machine that this process runs on has an extra certificate.
    pub(crate) fn is_installed() -> bool {
        Path::new(CA_FILE).exists()
    }

    pub(crate) fn variables() -> [(&'static str, &'static str); 7] {
        VARIABLES.map(|name| (name, CA_FILE))
    }

    /// Must be called when the root changes.
    pub(crate) fn forget_files(&mut self) {
        self.replaced.clear();
    }

    pub(crate) fn before_read(&mut self, path: &Path) -> Result<()> {
        if BUNDLES.iter().any(|name| path.ends_with(name))
            && let Ok(path) = fs::canonicalize(path)
            && path.is_file()
            && self.replaced.insert(path.clone())
            && let Ok(original) = fs::read_to_string(&path)
        {
            // A package's bundle holds public roots, which are slow to parse and useless here.
            let is_public =
                path.iter().any(|part| PACKAGE_DIRECTORIES.iter().any(|it| part == *it));
            let kept = if is_public { "" } else { &original };

            self.bundles += 1;
            let bundle = Path::new(DIRECTORY).join(format!("bundle-{}", self.bundles));
            fs::write(&bundle, format!("{kept}\n{}", self.certificate))?;
            bind(&bundle, &path)?;
        }
        Ok(())
    }
}
