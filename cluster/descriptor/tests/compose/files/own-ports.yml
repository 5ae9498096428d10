# Readiness and clients use each node's own port.
services:
  db1:
    build: .
    command: redis-server --protected-mode no --port 7001
    ports: ["7001:7001"]
  db2:
    build: .
    command: redis-server --protected-mode no --port 7002
    ports: ["7002:7002"]
  db3:
    build: .
    command: redis-server --protected-mode no --port 7003
    ports: ["7003:7003"]
