# A service creates certificates, for which the nodes wait.
x-node: &node
  image: elasticsearch:8.17.0
  depends_on:
    setup: { condition: service_healthy }
  volumes:
    - certs:/usr/share/elasticsearch/config/certs

services:
  setup:
    image: elasticsearch:8.17.0
    user: "0"
    command: >
      bash -c '
        if [ ! -f config/certs/ca.zip ]; then
          bin/elasticsearch-certutil ca --silent --pem -out config/certs/ca.zip;
          unzip config/certs/ca.zip -d config/certs;
        fi;
        echo "All done!";
      '
    healthcheck:
      test: ["CMD-SHELL", "[ -f config/certs/ca/ca.crt ]"]
    volumes:
      - certs:/usr/share/elasticsearch/config/certs
  es01:
    <<: *node
    environment: [node.name=es01, "cluster.initial_master_nodes=es01,es02"]
  es02:
    <<: *node
    environment: [node.name=es02, "cluster.initial_master_nodes=es01,es02"]

volumes:
  certs:
