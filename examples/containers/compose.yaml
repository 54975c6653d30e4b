# A cluster of three nodes. Each node stores its log in a separate volume. The nodes share one certificate authority,
# which is stored in the `tls` volume. Run `make build`, then:
#
#   docker compose --file examples/containers/compose.yaml up --build --detach
#
# See docs/guides/containers.md for how to connect to the nodes.
name: peerster

x-node: &node
  image: peerster
  build: { context: ../.., dockerfile: examples/containers/Dockerfile }
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  alice:
    <<: *node
    command: [node, -name=alice, "-peers=bob:5000"]
    ports: ["10000:10000", "127.0.0.1:9100:9100"]
    volumes: ["alice:/data", "tls:/data/tls"]
  bob:
    <<: *node
    command: [node, -name=bob, "-peers=carol:5000"]
    ports: ["10001:10000", "127.0.0.1:9101:9100"]
    volumes: ["bob:/data", "tls:/data/tls"]
  carol:
    <<: *node
    command: [node, -name=carol, "-peers=alice:5000"]
    ports: ["10002:10000", "127.0.0.1:9102:9100"]
    volumes: ["carol:/data", "tls:/data/tls"]

volumes: { alice: {}, bob: {}, carol: {}, tls: {} }
