# A cluster with a port for each node.
services:
  node1:
    image: redis:7
    command: redis-server --port 7001 --cluster-enabled yes
    networks: { redis: { ipv4_address: 172.30.0.11 } }
  node2:
    image: redis:7
    command: redis-server --port 7002 --cluster-enabled yes
    networks: { redis: { ipv4_address: 172.30.0.12 } }
  node3:
    image: redis:7
    command: redis-server --port 7003 --cluster-enabled yes
    networks: { redis: { ipv4_address: 172.30.0.13 } }
  join:
    image: redis:7
    command: redis-cli --cluster create 172.30.0.11:7001 172.30.0.12:7002 172.30.0.13:7003 --cluster-yes
    networks: [redis]

networks: { redis: { ipam: { config: [{ subnet: 172.30.0.0/24 }] } } }
