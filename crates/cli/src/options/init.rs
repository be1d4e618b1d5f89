//! The options with which `init` adds a client to a `system.toml`.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{ArgGroup, Args};

#[derive(Args, Default, PartialEq, Eq, Debug)]
#[command(next_help_heading = "Add a client to a system.toml", group = ArgGroup::new("source").multiple(true))]
#[command(group = ArgGroup::new("change").multiple(true).args(["record", "har", "openapi", "secret"]))]
pub(crate) struct NewClient {
    /// Start the system, and record the requests that you or your tests send to it
    #[arg(long, group = "source")]
    pub(crate) record: bool,
    /// Fail if the tests have a write that the lists lack, instead of updating them
    #[arg(long, requires = "tests")]
    pub(crate) check: bool,
    /// Read the requests from a browser's HAR export
    #[arg(long, group = "source", conflicts_with_all = ["record", "openapi"], value_name = "FILE")]
    pub(crate) har: Option<PathBuf>,
    /// Generate requests from an OpenAPI file, or a path on your service such as /openapi.json.
    /// With a test command, only list the routes that have no test
    #[arg(long, group = "source", value_name = "PATH")]
    pub(crate) openapi: Option<String>,
    /// Move the values of this field out of the request list, and into the client's env file
    #[arg(long, value_name = "NAME")]
    pub(crate) secret: Vec<String>,
    /// Show the tables and what each request writes, with examples of checks
    #[arg(long, conflicts_with_all = ["change", "host"])]
    pub(crate) rules: bool,
    /// Add a page that teaches coding agents to use splitbrain [default: .agents/skills]
    #[arg(long, conflicts_with_all = ["change", "rules", "host"], value_name = "DIR")]
    pub(crate) skill: Option<Option<PathBuf>>,
    /// Fail if the file names a server outside the test, without changing or running anything
    #[arg(long, hide = true, conflicts_with_all = ["change", "rules", "host"])]
    pub(crate) inspect: bool,
    /// Instead, print this file without the system's secrets
    #[arg(long, hide = true, requires = "inspect", value_name = "FILE")]
    pub(crate) redact: Option<PathBuf>,
    /// The name of the client to add or replace
    #[arg(long, requires = "change", value_name = "NAME")]
    pub(crate) client: Option<String>,
    /// The service that gets the requests, if there are several
    #[arg(long, requires = "source", value_name = "NAME")]
    pub(crate) machine: Option<String>,
    /// The local port to record on
    #[arg(long, requires = "record", conflicts_with = "har")]
    pub(crate) port: Option<u16>,
    /// Your app's address in the HAR file, such as `http://localhost:3000`
    #[arg(long, requires = "source", conflicts_with_all = ["record", "openapi"], value_name = "URL")]
    pub(crate) origin: Option<String>,
    /// Run your programs as ordinary processes, as 'splitbrain chaos' does
    #[arg(long, requires = "source")]
    pub(crate) real_time: bool,
    /// Draft programs that run on this computer, instead of using the Compose file's images
    #[arg(long, help_heading = "Draft a system.toml")]
    pub(crate) host: bool,
    /// With --record, the command that runs your end-to-end tests. It gets the URL in `$BASE_URL`
    #[arg(last = true, requires = "record", value_name = "COMMAND")]
    pub(crate) tests: Vec<OsString>,
}
