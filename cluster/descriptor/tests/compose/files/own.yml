services:
  mydb:
    build:
      context: .
      dockerfile: docker/Dockerfile
    command: ["/usr/bin/mydb", "--listen", "0.0.0.0:7000", "--join", "shop-mydb-1:7000"]
    environment:
      - MYDB_LOG=info
    deploy:
      replicas: 3
      resources:
        limits: { memory: 512M }
    expose: ["7000"]
    volumes:
      - /var/lib/mydb
    stop_signal: SIGINT
    working_dir: /var/lib/mydb
    privileged: true

  prometheus:
    image: prom/prometheus
    ports: ["9090:9090"]
