# Spell check for `npm run lint` and `make test-all`. CONTRIBUTING.md explains the writing style.
version: "0.2"
language: en-US
useGitignore: true
cache:
  useCache: true
  cacheLocation: .cache/cspell
files:
  - "**/*.{ts,tsx,mjs,mts,css,html,py,go,rs,sh,proto,md,mk,yaml,yml}"
  - Makefile
ignorePaths:
  - src/gen
  - test/gen
  - proto/{google,grpc}
  - clients/go/peersterv1*
  - clients/python/src/peerster/{v1,v1alpha,sync}
  - docs/reference/api/**
  - docs/reference/{api,vectors}.md
  - docs/node_modules
  - cspell.config.yaml
ignoreRegExpList:
  - /\b[0-9a-f]{8,}\b/gi
dictionaryDefinitions:
  - name: project
    path: scripts/check/dictionary.txt
    addWords: true
  - name: test-data
    path: scripts/check/test-data-words.txt
dictionaries: [project, node, typescript, python, golang, bash]
overrides:
  - filename: ["test/**", "**/tests/**", "**/*_test.go", docs/guides/troubleshooting.md]
    dictionaries: [test-data]
  # These files name the Unix user "nobody".
  - filename: [docs/guides/containers.md, "test/long/containers/*", "src/testbed/deploy/*", "test/node/storage/**"]
    ignoreWords: [nobody]
# Discouraged words, each with its replacement.
flagWords:
  - anew->again
  - anybody->anyone
  - behaviour->behavior
  - everybody->every node
  - learnt->discovered
  - mend->fix
  - neighbour->neighbor
  - neighbours->neighbors
  - nobody->no node
  - patience->timeout
  - somebody->a client
  - stranger->unvalidated peer
  - strangers->unvalidated peers
  - whoever->the caller
  - yardstick->baseline
