#!/bin/sh
# Makes src/gen/web (the types of the page) and src/gen from proto: the messages and services (ts-proto, settings in scripts/generate/program.yaml)
# and the descriptor set that reflection and `peerster call` read. The order matters: program.yaml begins by emptying src/gen.
set -eu
cd "$(dirname "$0")/../.."
buf=node_modules/.bin/buf
"$buf" generate proto --template scripts/generate/program.yaml --path proto/peerster --path proto/grpc/health
"$buf" build proto --as-file-descriptor-set -o - | node scripts/generate/descriptors.mjs >src/gen/descriptors.ts
"$buf" generate proto --template scripts/generate/web.yaml --path proto/peerster/v1/node.proto --path proto/peerster/v1alpha/network.proto
