//! The program as a user types it: whole runs, with their verdicts, exit codes and files.
//!
//! Each file begins with its topic. Read next: `place` for the directory of a test, then
//! `verdicts`.

#![expect(clippy::unwrap_used, reason = "a test may panic")]

mod answers;
mod attached;
mod campaign;
mod clients;
mod config;
mod conformance;
mod crashes;
mod documents;
mod earlier;
mod endings;
mod etcd;
mod exports;
mod fail_fast;
mod findings;
mod foreign_files;
mod h2;
mod hosts;
mod images;
mod init;
mod keyless;
mod leaders;
mod left;
mod libraries;
mod maelstrom;
mod mariadb;
mod mosquitto;
mod nats;
mod objects;
mod odd_answers;
mod patroni;
mod place;
mod postgres;
mod proxy;
mod queues_and_locks;
mod rabbitmq;
mod readme;
mod reaper;
mod recorded;
mod redaction;
mod redis;
mod refusals;
mod replay;
mod scenarios;
mod seaweedfs;
mod series;
mod serve;
mod shrink;
mod shrinking;
mod signals;
mod store;
mod stored;
mod streamed;
mod tarantool;
mod terminal;
mod transactions;
mod unanswered;
mod upgrades;
mod valkey;
mod verdicts;
mod watches;
mod zookeeper;
