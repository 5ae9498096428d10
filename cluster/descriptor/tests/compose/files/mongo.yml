services:
  mongo1:
    image: mongo:7
    container_name: mongo1
    command: ["--replSet", "rs0", "--bind_ip_all", "--port", "27017"]
    ports: ["27017:27017"]
    volumes: ["mongo1:/data/db"]
  mongo2:
    image: mongo:7
    container_name: mongo2
    command: ["--replSet", "rs0", "--bind_ip_all", "--port", "27017"]
    ports: ["27018:27017"]
    volumes: ["mongo2:/data/db"]
  mongo3:
    image: mongo:7
    container_name: mongo3
    command: ["--replSet", "rs0", "--bind_ip_all", "--port", "27017"]
    ports: ["27019:27017"]
    volumes: ["mongo3:/data/db"]

  mongo-setup:
    image: mongo:7
    depends_on: [mongo1, mongo2, mongo3]
    restart: on-failure
    entrypoint: ["mongosh", "--host", "mongo1", "--quiet", "--eval"]
    command:
      - |
        try { rs.status().ok } catch (error) {
          rs.initiate({
            _id: "rs0",
            members: [
              { _id: 0, host: "mongo1:27017" },
              { _id: 1, host: "mongo2:27017" },
              { _id: 2, host: "mongo3:27017" },
            ],
          })
        }

volumes: { mongo1: , mongo2: , mongo3: }
