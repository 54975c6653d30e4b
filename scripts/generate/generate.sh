#!/bin/sh
# Generates src/gen from proto/: the messages and services for the program (ts-proto), the descriptor set for server
# reflection and `peerster call`, the field table for `peerster decode`, and the messages for the web UI (protoc-gen-es).
# The first step must stay first, because program.yaml empties src/gen.
set -eu
cd "$(dirname "$0")/../.."
buf=node_modules/.bin/buf
"$buf" generate proto --template scripts/generate/program.yaml --path proto/peerster --path proto/grpc/health
"$buf" build proto --as-file-descriptor-set -o - | node scripts/generate/descriptors.mjs >src/gen/descriptors.ts
"$buf" build proto --path proto/peerster/v1/gossip.proto --as-file-descriptor-set -o - | node scripts/generate/gossip-schema.mjs >src/gen/gossip-schema.ts
"$buf" generate proto --template scripts/generate/web.yaml --path proto/peerster/v1/node.proto --path proto/peerster/v1alpha/network.proto
