//! Describes a failed call to the learner.

use splitbrain::task::Finding;

use super::case::{Case, Output};
use crate::header::{Header, Params, RawHeader};
use crate::oracle::{climb, validate};

pub(super) fn finding(case: &Case) -> Finding {
    let (id, function) = match case {
        Case::Decode(_) => ("SPV-HEADER", "decode"),
        Case::Target(_) => ("SPV-HEADER", "target"),
        Case::NextBits(..) => ("SPV-HEADER", "next_bits"),
        Case::ChainWork(..) => ("SPV-CHAIN", "chain_work"),
        Case::BestChain(..) => ("SPV-CHAIN", "best_chain"),
        Case::IsIncluded { .. } => ("SPV-PROOF", "is_included"),
    };
    Finding::new(id, format!("`{function}` returns the wrong result"))
}

pub(super) fn input(case: &Case) -> Vec<String> {
    match case {
        Case::Decode(raw) => {
            let rows = raw.chunks(32).map(|bytes| row("", &hex::encode(bytes)));
            [row("input", &format!("{} bytes", raw.len()))].into_iter().chain(rows).collect()
        }
        Case::Target(bits) => vec![row("bits", &format!("{bits:#010x}"))],
        Case::NextBits(params, chain) => {
            let header = |height: usize| {
                let Header { time, bits, .. } = chain[height];
                row("header", &format!("height {height}, time {time}, bits {bits:#x}"))
            };
            let tip = chain.len() - 1;
            let mut lines =
                vec![parameters(params), header(tip - tip % params.interval), header(tip)];
            lines.dedup();
            lines.push(row("next", &format!("height {}", chain.len())));
            lines
        }
        Case::ChainWork(params, chain) => {
            vec![parameters(params), row("chain", &summary(params, chain))]
        }
        Case::BestChain(_, chains) if chains.is_empty() => vec![row("chains", "none")],
        Case::BestChain(params, chains) => (0..)
            .zip(chains)
            .map(|(index, chain)| row(&format!("chain {index}"), &summary(params, chain)))
            .collect(),
        Case::IsIncluded { txid, proof, root } => {
            let ((top, rest), count) = (climb(*txid, proof), proof.siblings.len());
            vec![
                row("txid", &txid.to_string()),
                row("position", &format!("{}, and {rest} at the top", proof.position)),
                row("siblings", &count.to_string()),
                row("leads to", &top.to_string()),
                row("root", &root.to_string()),
            ]
        }
    }
}

pub(super) fn output(label: &str, output: &Output) -> Vec<String> {
    let text = match output {
        Output::Header(Some(Header { version, previous, merkle_root, time, bits, nonce })) => {
            return vec![
                row(label, &format!("version {version:#x}, time {time}, bits {bits:#x}")),
                row(
                    "",
                    &format!("nonce {nonce}, previous {previous:?}, merkle_root {merkle_root:?}"),
                ),
            ];
        }
        Output::Header(None) | Output::Target(None) => "None".into(),
        Output::Target(Some(target)) => target.to_string(),
        Output::Bits(bits) => format!("{bits:#010x}"),
        Output::Work(work) => work.map_or("None".into(), |work| format!("{work:?}")),
        Output::Index(index) => format!("{index:?}"),
        Output::Included(is_included) => is_included.to_string(),
    };
    vec![row(label, &text)]
}

fn parameters(Params { interval, timespan, max_target, .. }: &Params) -> String {
    let bits = max_target.to_compact();
    row(
        "params",
        &format!("interval {interval}, timespan {timespan}, max_target with bits {bits:#x}"),
    )
}

fn summary(params: &Params, chain: &[RawHeader]) -> String {
    match validate(params, chain) {
        Ok(work) => format!("length {}, valid, work {work:?}", chain.len()),
        Err(reason) => format!("length {}, but {reason}", chain.len()),
    }
}

fn row(label: &str, text: &str) -> String {
    format!("{label:10}{text}")
}
