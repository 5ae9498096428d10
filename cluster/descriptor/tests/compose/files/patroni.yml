# One image contains etcd, Patroni and a load balancer.
x-store: &store
  image: example.test/patroni:4
  environment:
    ETCD_INITIAL_CLUSTER: dcs1=http://dcs1:2380,dcs2=http://dcs2:2380,dcs3=http://dcs3:2380
  healthcheck: { test: etcdctl endpoint health, timeout: 2s }
x-settings: &settings
  PATRONI_ETCD3_HOSTS: dcs1:2379,dcs2:2379,dcs3:2379
  PATRONI_SUPERUSER_PASSWORD: secret

services:
  dcs1: { <<: *store, command: etcd --name dcs1 }
  dcs2: { <<: *store, command: etcd --name dcs2 }
  dcs3: { <<: *store, command: etcd --name dcs3 }
  first:
    image: example.test/patroni:4
    hostname: pg1
    environment: { <<: *settings, PATRONI_NAME: pg1 }
    depends_on: { dcs1: { condition: service_healthy } }
  second:
    image: example.test/patroni:4
    hostname: pg2
    environment: { <<: *settings, PATRONI_NAME: pg2 }
    depends_on: [first]
  third:
    image: example.test/patroni:4
    hostname: pg3
    environment: { <<: *settings, PATRONI_NAME: pg3 }
    depends_on: [first]
  entry:
    image: example.test/patroni:4
    command: haproxy
    environment: *settings
    ports: ["5000:5000"]
