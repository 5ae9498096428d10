//! Other people's databases and brokers, through their descriptors.

mod etcd;
mod h2;
mod mariadb;
mod mosquitto;
mod nats;
mod patroni;
mod postgres;
mod rabbitmq;
mod redis;
mod seaweedfs;
mod tarantool;
mod tls;
mod valkey;
mod watches;
mod zookeeper;
