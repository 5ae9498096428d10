# Each server has a configuration file of its own, and one of them the user interface.
services:
  consul-server1:
    image: hashicorp/consul:1.20
    container_name: consul-server1
    command: agent -ui -bootstrap-expect=3
    volumes:
      - ./consul/server1.json:/consul/config/server1.json:ro
  consul-server2:
    image: hashicorp/consul:1.20
    container_name: consul-server2
    command: agent -bootstrap-expect=3
    volumes:
      - ./consul/server2.json:/consul/config/server2.json:ro
  consul-server3:
    image: hashicorp/consul:1.20
    container_name: consul-server3
    command: agent -bootstrap-expect=3
    volumes:
      - ./consul/server3.json:/consul/config/server3.json:ro
