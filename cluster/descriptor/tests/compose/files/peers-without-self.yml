# The usual shape of a self-written Raft service: each node lists the others.
services:
  kv1:
    image: example.test/kv:1
    environment: { ID: "1", PEERS: "kv2:9090,kv3:9090" }
  kv2:
    image: example.test/kv:1
    environment: { ID: "2", PEERS: "kv1:9090,kv3:9090" }
  kv3:
    image: example.test/kv:1
    environment: { ID: "3", PEERS: "kv1:9090,kv2:9090" }
