#!/bin/sh
# Checks the npm, Python and Go dependencies for published advisories. An audit that cannot reach its database fails.
#
# For the npm tools in docs and bench, only advisories of high or critical severity count. The Python audit covers the
# newest versions that the manifests allow, with all extras. The Go audit includes the standard library of the installed
# Go release. To use a mirror of its database, set GOVULNDB to the URL.
#
# Requires the virtual environment that `make venv` creates.
set -eu
cd "$(dirname "$0")/../.."
failed=

# Runs the command that follows the manifest path $1, and records a failure so that the other audits still run.
audit() {
  manifest=$1
  shift
  echo "Auditing $manifest"
  "$@" || failed="$failed $manifest"
}

# Without --strict, pip-audit succeeds even if it could not look up any package.
audit_python() {
  .cache/python/bin/uv pip compile --quiet --generate-hashes "$@" >.cache/audit-requirements.txt &&
    .cache/python/bin/uv tool run --quiet pip-audit@2.10.1 --strict --disable-pip -r .cache/audit-requirements.txt
}

audit package-lock.json npm audit
# The other npm projects are development tools that are never published.
for file in $(git ls-files '*/package-lock.json'); do
  audit "$file" npm audit --prefix "$(dirname "$file")" --audit-level=high
done

audit clients/python/pyproject.toml audit_python clients/python/pyproject.toml --all-extras
audit scripts/docs/clients/requirements.txt audit_python scripts/docs/clients/requirements.txt

GOBIN="$PWD/.cache/go/bin" go install golang.org/x/vuln/cmd/govulncheck@v1.11.0
# A module without a go.sum file has no third-party dependencies. The scan covers every imported package, not only the
# called functions, because users of the client also call gRPC directly.
for file in $(git ls-files '*/go.sum'); do
  audit "$file" .cache/go/bin/govulncheck -C "$(dirname "$file")" -db "${GOVULNDB:-https://vuln.go.dev}" \
    -scan package -test ./... tool
done

for manifest in $failed; do
  echo "FAIL  $manifest: update the dependencies reported above, or fix the error that stopped the audit" >&2
done
[ -z "$failed" ]
