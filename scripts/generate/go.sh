#!/bin/sh
# Generates clients/go/peersterv1 and clients/go/peersterv1alpha from proto/.
set -eu
cd "$(dirname "$0")/../.."
export GOBIN="$PWD/.cache/go/bin"
go install google.golang.org/protobuf/cmd/protoc-gen-go@v1.36.12
go install google.golang.org/grpc/cmd/protoc-gen-go-grpc@v1.6.2
node_modules/.bin/buf generate proto --template scripts/generate/go.yaml \
  --path proto/peerster/v1/node.proto --path proto/peerster/v1alpha/network.proto
