# Only the master has an append-only file. The cache has the same image, but gets no clients.
services:
  redis-master:
    image: redis:7
    command: redis-server --appendonly yes
  redis-replica:
    image: redis:7
    command: redis-server --replicaof redis-master 6379
  redis-replica-2:
    image: redis:7
    command: redis-server --replicaof redis-master 6379
  cache:
    image: redis:7
    command: redis-server --maxmemory 64mb
