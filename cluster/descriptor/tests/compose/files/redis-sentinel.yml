# One master, two replicas, and three sentinels that watch them.
services:
  redis-master:
    image: redis:7.2
    command: redis-server --appendonly yes
    volumes:
      - master-data:/data

  redis-replica-1:
    image: redis:7.2
    command: redis-server --appendonly yes --replicaof redis-master 6379
    depends_on: [redis-master]
    volumes:
      - replica-1-data:/data

  redis-replica-2:
    image: redis:7.2
    command: redis-server --appendonly yes --replicaof redis-master 6379
    depends_on: [redis-master]
    volumes:
      - replica-2-data:/data

  sentinel-1: &sentinel
    image: redis:7.2
    command: redis-sentinel /etc/redis/sentinel.conf
    depends_on: [redis-master]
    volumes:
      - ./sentinel/sentinel.conf:/etc/redis/sentinel.conf
  sentinel-2: *sentinel
  sentinel-3: *sentinel

  app:
    image: example/app:latest
    environment:
      REDIS_URL: redis://redis-master:6379

volumes:
  master-data:
  replica-1-data:
  replica-2-data:
