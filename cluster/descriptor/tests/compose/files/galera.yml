# The first node creates the cluster, and the others wait in turn.
x-node: &node
  image: mariadb:11
  environment: { MARIADB_ROOT_PASSWORD: secret }
  healthcheck:
    test: ["CMD", "healthcheck.sh", "--connect"]

services:
  maria1:
    <<: *node
    command: --wsrep-on=ON --wsrep-cluster-address=gcomm://maria1,maria2,maria3 --wsrep-new-cluster
  maria2:
    <<: *node
    command: --wsrep-on=ON --wsrep-cluster-address=gcomm://maria1,maria2,maria3
    depends_on: { maria1: { condition: service_healthy } }
  maria3:
    <<: *node
    command: --wsrep-on=ON --wsrep-cluster-address=gcomm://maria1,maria2,maria3
    depends_on: { maria2: { condition: service_healthy } }
