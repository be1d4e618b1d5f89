//! The rules of each paper, one test per rule, against the handlers themselves.

mod abd;
mod agreement;
mod broadcast;
mod contracts;
mod crdt;
mod crdts;
mod dynamo;
mod elections;
mod kademlia;
mod locked_store;
mod logs;
mod membership;
mod orders;
mod pbft;
mod primary_backup;
mod proof_of_stake;
mod proof_of_work;
mod raft;
mod simple;
mod stage;
mod time;
mod transactions;
mod uniform;
mod views;
