# Proposes one pull request per ecosystem each month. Before merging an update for Go or Python, run
# `make verify CHECK=version-ranges`, and check that the update leaves the `go` lines of the modules unchanged.
version: 2
updates:
  - package-ecosystem: npm
    directories: [/, /docs]
    schedule: { interval: monthly }
    groups:
      npm: { patterns: ["*"] }
    ignore:
      # The types describe the oldest supported Node.js.
      - { dependency-name: "@types/node", update-types: ["version-update:semver-major"] }
  - package-ecosystem: gomod
    directories:
      - /clients/go
      - /examples/counter/go
      - /examples/grader
      - /examples/guestbook/go
      - /bench/comparison
      - /scripts/docs/clients/gomarkdoc
      - /studies/seed-search/raftkv
      - /test/fixtures/go-rapid
      - /test/long/linearizability
    schedule: { interval: monthly }
    groups:
      gomod: { patterns: ["*"] }
  - package-ecosystem: pip
    directories: [/clients/python, /scripts/docs/clients]
    schedule: { interval: monthly }
    groups:
      pip: { patterns: ["*"] }
    versioning-strategy: increase-if-necessary
  - package-ecosystem: docker
    directories: [/examples/containers]
    schedule: { interval: monthly }
    groups:
      docker: { patterns: ["*"] }
  - package-ecosystem: github-actions
    directories: [/, /.github/actions/setup]
    schedule: { interval: monthly }
    groups:
      github-actions: { patterns: ["*"] }
