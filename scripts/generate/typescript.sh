#!/bin/sh
# Generates src/gen from proto/: the messages and services for the program (ts-proto), the descriptor set for server
# reflection and `peerster call`, the field table for `peerster decode`, and the messages for the web UI (protoc-gen-es).
# Both TypeScript generators see `text` and `data` as plain fields instead of a oneof (see flatten-payload.mjs).
# The first step must stay first, because program.yaml empties src/gen.
set -eu
cd "$(dirname "$0")/../.."
buf=node_modules/.bin/buf
flat_image() { "$buf" build proto -o - | node scripts/generate/flatten-payload.mjs; }
flat_image | "$buf" generate - --template scripts/generate/program.yaml --path peerster --path grpc/health
node scripts/generate/time-json.mjs
# The program has its own codec for packets (src/wire), which the tests compare with the generated codec.
mv src/gen/peerster/v1/gossip.ts test/gen/gossip.ts
"$buf" build proto --as-file-descriptor-set -o - | node scripts/generate/descriptors.mjs >src/gen/descriptors.ts
"$buf" build proto --path proto/peerster/v1/gossip.proto --as-file-descriptor-set -o - | node scripts/generate/gossip-schema.mjs >src/gen/gossip-schema.ts
flat_image | "$buf" generate - --template scripts/generate/web.yaml --path peerster/v1/node.proto --path peerster/v1alpha/network.proto
