services:
  roach1:
    image: cockroachdb/cockroach:v23.2.5
    hostname: roach1
    command: start --insecure --join=roach1,roach2,roach3 --advertise-addr=roach1
    ports: ["26257:26257", "8080:8080"]
    volumes: ["roach1:/cockroach/cockroach-data"]
  roach2:
    image: cockroachdb/cockroach:v23.2.5
    hostname: roach2
    command: start --insecure --join=roach1,roach2,roach3 --advertise-addr=roach2
    volumes: ["roach2:/cockroach/cockroach-data"]
  roach3:
    image: cockroachdb/cockroach:v23.2.5
    hostname: roach3
    command: start --insecure --join=roach1,roach2,roach3 --advertise-addr=roach3
    volumes: ["roach3:/cockroach/cockroach-data"]
  init:
    image: cockroachdb/cockroach:v23.2.5
    command: init --insecure --host=roach1
    depends_on: [roach1, roach2, roach3]

volumes:
  roach1:
  roach2:
  roach3:
