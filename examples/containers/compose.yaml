# An encrypted cluster of three nodes that join through the seed nodes alice and bob. Each node stores its log in a
# separate volume. The nodes share a cluster key, which is generated in the `keys` volume on the first start, and one
# certificate authority, which is stored in the `tls` volume. Run `make build`, then:
#
#   docker compose --file examples/containers/compose.yaml up --build --detach
#
# See docs/guides/containers.md for how to connect to the nodes.
name: peerster

x-node: &node
  image: peerster
  build: &build { context: ../.., dockerfile: examples/containers/Dockerfile }
  depends_on: { create_key: { condition: service_completed_successfully } }
  restart: unless-stopped
  stop_grace_period: 30s # The default of 10 s could interrupt the handover of a node's messages.
  environment: { PEERSTER_RETENTION_SIZE: 750MB } # Without a limit, the logs would eventually fill the host's disk.
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  create_key:
    image: peerster
    build: *build
    entrypoint:
      - node
      - -e
      - "fs.existsSync('/keys/cluster.key') || child_process.execFileSync('peerster', ['cluster-key', 'create', '/keys/cluster.key'], { stdio: 'inherit' })"
    healthcheck: { disable: true }
    volumes: ["keys:/keys"]
  alice:
    <<: *node
    command: [node, --name=alice, "--join=alice:5000,bob:5000", --cluster-key=/keys/cluster.key]
    ports: ["10000:10000", "127.0.0.1:9100:9100"]
    volumes: ["alice:/data", "tls:/data/tls", "keys:/keys:ro"]
  bob:
    <<: *node
    command: [node, --name=bob, "--join=alice:5000,bob:5000", --cluster-key=/keys/cluster.key]
    ports: ["10001:10000", "127.0.0.1:9101:9100"]
    volumes: ["bob:/data", "tls:/data/tls", "keys:/keys:ro"]
  carol:
    <<: *node
    command: [node, --name=carol, "--join=alice:5000,bob:5000", --cluster-key=/keys/cluster.key]
    ports: ["10002:10000", "127.0.0.1:9102:9100"]
    volumes: ["carol:/data", "tls:/data/tls", "keys:/keys:ro"]

volumes: { alice: {}, bob: {}, carol: {}, tls: {}, keys: {} }
