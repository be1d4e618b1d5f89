//! A request to try on servers that take JSON: the command that `serve` suggests, and its work.

use anyhow::Result;
use splitbrain_checkers::Judge;
use splitbrain_maelstrom::protocol::first_request;
use splitbrain_term::write_out;

use crate::options::serve::{PORT, Serve};
use crate::workload::{Visit, visit};

struct FirstRequest;

impl Visit for FirstRequest {
    type Output = String;

    fn visit<W: Judge>(self) -> String {
        first_request::<W>()
    }
}

/// The command that sends a request of this workload to the cluster; `None` if it is no workload.
pub(super) fn command(options: &Serve, workload: &str) -> Option<String> {
    let mut command = format!("splitbrain serve --ask '{}'", visit(workload, FirstRequest).ok()?);
    if options.port != PORT {
        command += &format!(" --port {}", options.port);
    }
    command.extend(options.cluster.map(|servers| format!(" --nodes {servers}")));
    Some(command)
}

/// The commands that make a payment, cause a fork and resolve it.
pub(super) fn miner_commands(options: &Serve) -> [String; 3] {
    let port =
        if options.port == PORT { String::new() } else { format!(" --port {}", options.port) };
    [
        (r#"{"type":"pay","coin":1,"to":7}"#, ""),
        (r#"{"type":"disconnect"}"#, "  # n1 forks"),
        (r#"{"type":"reconnect"}"#, "   # one branch wins"),
    ]
    .map(|(request, comment)| format!("splitbrain serve --ask '{request}'{port}{comment}"))
}

/// `splitbrain serve --ask`. The exit status is 1 if the answer is an error.
pub(super) fn ask(options: &Serve, request: &str) -> Result<u8> {
    let answer = splitbrain_serve::ask(options.port, options.cluster.unwrap_or(3), request)?;
    let (Ok(line) | Err(line)) = &answer;
    write_out(&format!("{line}\n"))?;
    Ok(answer.is_err().into())
}
