# Placement drivers, stores and an SQL server. They share a directory, but use different parts of it.
x-pd: &pd
  image: pingcap/pd:v8.5.0
  volumes: ["./tikv/data:/data"]
x-store: &store
  image: pingcap/tikv:v8.5.0
  volumes: ["./tikv/data:/data", "./tikv/store.toml:/store.toml:ro"]
  depends_on: [pd0]

services:
  pd0:
    <<: *pd
    command: --name=pd0 --data-dir=/data/pd0
  pd1:
    <<: *pd
    command: --name=pd1 --data-dir=/data/pd1 --join=http://pd0:2379
  pd2:
    <<: *pd
    command: --name=pd2 --data-dir=/data/pd2 --join=http://pd0:2379
  store0:
    <<: *store
    command: --advertise-addr=store0:20160 --data-dir=/data/store0 --pd=pd0:2379 --config=/store.toml
  store1:
    <<: *store
    command: --advertise-addr=store1:20160 --data-dir=/data/store1 --pd=pd0:2379 --config=/store.toml
  store2:
    <<: *store
    command: --advertise-addr=store2:20160 --data-dir=/data/store2 --pd=pd0:2379 --config=/store.toml
  sql:
    image: pingcap/tidb:v8.5.0
    command: --store=tikv --path=pd0:2379
    ports: ["10080:10080", "4000:4000"]
    depends_on: [store0, store1, store2]
  pushgateway:
    image: prom/pushgateway
  grafana:
    image: grafana/grafana
    volumes: ["./missing.ini:/etc/grafana/grafana.ini"]
