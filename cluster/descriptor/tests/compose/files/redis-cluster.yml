x-node: &node
  image: redis:7-alpine
  command: redis-server --port 6379 --cluster-enabled yes --cluster-node-timeout 5000 --appendonly yes
  healthcheck:
    test: ["CMD", "redis-cli", "ping"]
    interval: 5s
    timeout: 3s
    retries: 5

services:
  redis-1:
    <<: *node
    networks:
      redis: { ipv4_address: 172.30.0.11 }
  redis-2:
    <<: *node
    networks:
      redis: { ipv4_address: 172.30.0.12 }
  redis-3:
    <<: *node
    networks:
      redis: { ipv4_address: 172.30.0.13 }

  redis-cluster-creator:
    image: redis:7-alpine
    command: redis-cli --cluster create 172.30.0.11:6379 172.30.0.12:6379 172.30.0.13:6379 --cluster-yes
    depends_on:
      redis-1: { condition: service_healthy }
      redis-2: { condition: service_healthy }
      redis-3: { condition: service_healthy }
    restart: "no"
    networks: [redis]

networks:
  redis:
    ipam:
      config:
        - subnet: 172.30.0.0/24
