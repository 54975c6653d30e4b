#!/bin/sh
# Compiles the Go client and the node library for Windows and macOS. Compiling gRPC for both systems takes minutes, so by
# default the script compiles only the packages that import a system call package or have system-specific files.
#
#   sh scripts/check/cross-compile.sh [PACKAGE_PATTERN]
set -eu
for platform in windows/amd64 darwin/arm64; do
  export GOOS="${platform%/*}" GOARCH="${platform#*/}" CGO_ENABLED=0
  for module in clients/go clients/go/gossipnode; do
    listing=$(go list -C "$module" -f '{{.ImportPath}} {{join .Imports " "}} {{join .IgnoredGoFiles " "}} ' ./...)
    specific=$(echo "$listing" | awk '{ gsub(/_test\.go/, "") } / syscall | log\/syslog |\/x\/sys\/|\.go / { print $1 }')
    echo "Compiling $module for $platform"
    # The code never runs, so the compiler can skip optimization and debug information.
    go build -C "$module" -gcflags='all=-N -l -dwarf=false' ${1:-$specific}
  done
done
