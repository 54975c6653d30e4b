# Every target installs what it needs; there is nothing to do by hand. `make` alone lists them.
.DEFAULT_GOAL := help
SHELL := /bin/sh
BIN := node_modules/.bin
SOURCES := $(shell find src proto clients/typescript/src -type f 2>/dev/null)

.PHONY: help
help: ## List what can be made
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-15s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: run
# Who only wants to watch reads what is to come while it is built, and needs no library.
run: export PROGRAM_ONLY := 1
run: run-packages dist/peerster.cjs ## Ten real nodes gossip in a ring, to be watched (ARGS=--once: full speed, then exit)
	@node dist/peerster.cjs network up $(ARGS)

.PHONY: build
build: run-packages dist/peerster.cjs ## Build the program (dist/peerster.cjs) and the library

.PHONY: playground
playground: run-packages ## The web page with emulated networks in it, one HTML file that needs no server: dist/playground.html
	@node scripts/build/playground.mjs

.PHONY: test
test: dev-packages ## Every check and every test
	@node scripts/check/main.mjs all

.PHONY: check
check: dev-packages ## The quick half of the tests, under a minute: run it before each commit
	@node scripts/check/main.mjs quick

.PHONY: format
format: dev-packages ## Put the sources and the protocol definitions into their one format
	@$(BIN)/biome check --write
	@$(BIN)/buf format proto --write

.PHONY: generate
generate: dev-packages ## Make src/gen and the clients' code again from proto/
	@sh scripts/generate/generate.sh
	@node scripts/clients/main.mjs generate

# The program is built before these: test/support/build.ts need not do it again.
clients thorough kills: export PEERSTER_BUILT := 1

.PHONY: clients
clients: dev-packages dist/peerster.cjs ## The tests of the clients, where Python and Go are installed (ARGS=python, go or typescript: one of them)
	@node scripts/clients/main.mjs test $(ARGS)

.PHONY: docs
docs: dev-packages dist/peerster.cjs ## Make the references again: docs/cli.md, docs/api.md, docs/settings.md
	@node scripts/docs/main.mjs

.PHONY: mutants
mutants: dev-packages dist/peerster.cjs ## Plant each known fault and show which test catches it; a table of the rooms (minutes; ARGS=NAME: one fault or one room)
	@node scripts/verify/mutants/main.mjs $(ARGS)

.PHONY: thorough
thorough: dev-packages dist/peerster.cjs ## The tests of processes, pages and emulated networks in all their ways: every chapter of the guide, requirement, engine, wire and example
	@PEERSTER_THOROUGH=1 $(BIN)/vitest run --project e2e --project web --project simulation --project networks
	@PEERSTER_LATE=1 $(BIN)/vitest run --project web # with answers that are late, and come in any order
	@PEERSTER_THOROUGH=1 node scripts/clients/main.mjs test
	@$(MAKE) --no-print-directory generate && git diff --exit-code --stat -- scripts/generate/checksums.json src/gen clients
	@node scripts/release/check-package.mjs

.PHONY: verdicts
verdicts: dev-packages dist/peerster.cjs ## Judge the Go node of the tests, written in nine correct ways and with each of its faults, again and again (ARGS="--runs=2 NAME …"; an hour)
	@node scripts/verify/checker-accuracy.mjs $(ARGS)

.PHONY: sim
sim: dev-packages ## Replay the simulated runs of one seed: make sim SEED=7
	@PEERSTER_THOROUGH=1 PEERSTER_SEED=$(SEED) $(BIN)/vitest run --project simulation --reporter=verbose $$(grep -l 'seeds(' test/simulation/*.test.ts)

# What draws whole networks from a seed.
LONG := test/simulation/storms.test.ts test/simulation/disks.test.ts test/simulation/unicast.test.ts test/simulation/faulty-downloads.test.ts
.PHONY: sim-long
sim-long: dev-packages ## The seeded networks of the tests, a thousand of each instead of a few (minutes; SEEDS=n for another number)
	@PEERSTER_THOROUGH=1 PEERSTER_SEEDS=$(or $(SEEDS),1000) $(BIN)/vitest run --project simulation --testTimeout=3600000 $(LONG)

.PHONY: fuzz
fuzz: dev-packages ## Send ten million hostile datagrams to three nodes: little traffic, memory and time may come of each (an hour; ARGS="DATAGRAMS SEED")
	@node bench/run.mjs fuzz $(ARGS)

.PHONY: shrinks
shrinks: dev-packages dist/peerster.cjs ## Plant twenty faults into the protocol, find each with a random network, and shrink that to a few nodes (minutes; ARGS=TEXT: those whose names have it; ARGS=nodes: thirty faults of nodes by lines of JSON)
	@node scripts/verify/shrinking.mjs $(ARGS)

.PHONY: kills
kills: dev-packages dist/peerster.cjs ## Kill ten nodes with their logs on disk 100 times each while clients publish, and cut the power of a simulated disk 3,000 times: nothing that was answered may be lost (minutes; KILLS=n for another number)
	@PEERSTER_SEEDS=500 $(BIN)/vitest run --project networks --testTimeout=7200000 test/node/storage/log/damage.test.ts
	@PEERSTER_SEEDS=10 PEERSTER_KILLS=$(or $(KILLS),100) $(BIN)/vitest run --project e2e --testTimeout=7200000 test/e2e/kills

.PHONY: determinism
determinism: dev-packages ## A thousand seeded networks on Node 20 with the other core busy, on Node 22 and in Chromium: the digests must agree (minutes)
	@node scripts/verify/determinism.mjs $(SEEDS)

.PHONY: sweeps
sweeps: dev-packages dist/peerster.cjs ## Play 10,000 runs in 20 parts that are killed at random: their table must be that of an undisturbed sweep (minutes; ARGS="--runs 1000")
	@node scripts/verify/sweep-resume.mjs $(ARGS)

.PHONY: bench
bench: dev-packages dist/peerster.cjs ## Measure; medians, spread and ratios, and JSON in bench-results/
	@node bench/run.mjs $(ARGS)

.PHONY: bench-check
bench-check: dev-packages dist/peerster.cjs ## Measure, and fail where a ratio falls short
	@node bench/run.mjs --check $(ARGS)

.PHONY: theory
theory: dev-packages ## Measure mongering beside what was published of it: docs/theory.md, docs/media/theory.svg (minutes)
	@node studies/measure.mjs studies/theory/main.ts

.PHONY: trees
trees: dev-packages ## Spread rumors along trees among 1,000 and 10,000 emulated nodes, and fail where they are late or come twice (minutes, 6 GiB)
	@node studies/measure.mjs studies/trees/main.ts

.PHONY: study
study: dev-packages dist/peerster.cjs ## Play the studies of docs/studies, with their figures (minutes; ARGS="protocols --runs 10": one of them)
	@node studies/sweeps/main.mjs $(ARGS)

.PHONY: fairness
fairness: dev-packages dist/peerster.cjs ## Judge our own node 200 times under each of three other loads: it must never be accused (hours; ARGS="--runs 20 --loads 0,100")
	@node scripts/verify/false-positives.mjs $(ARGS)

.PHONY: class
class: dev-packages dist/peerster.cjs ## Grade a made-up class of 60, from a zip of Moodle to its worksheet: no correct one may lose a point (15 minutes; ARGS=--students=20; ARGS='--profile=2021 --students=10')
	@node scripts/verify/grading/main.mjs $(ARGS)

.PHONY: agree
agree: dev-packages dist/peerster.cjs ## Play the six network files on all engines and compare them: docs/agreement.md (10 minutes)
	@node scripts/verify/engine-agreement.mjs --check $(ARGS)

.PHONY: board
board: dev-packages dist/peerster.cjs ## Show that examples/board counts each delivery once while everything is killed (ten minutes; ARGS=SECONDS)
	@node scripts/clients/python.mjs
	@PEERSTER_PROGRAM=$(CURDIR)/dist/peerster.cjs PYTHONPATH=clients/python/src .cache/python/bin/python examples/board/trial.py $(ARGS)

.PHONY: release
release: dev-packages dist/peerster.cjs ## Make the packages for npm, Python and Go in release/, install each in an empty folder and run its example
	@node scripts/release/main.mjs

.PHONY: containers
containers: dev-packages dist/peerster.cjs ## Show the image and the three nodes of examples/containers/ in containers of podman, which it installs (Debian, root; ARGS=BASE)
	@node scripts/verify/containers/main.mjs $(ARGS)

.PHONY: cluster
cluster: dev-packages dist/peerster.cjs ## Show the pages on clusters with a real Slurm, Kubernetes' schemas, podman and Compose, which it installs (Debian, root; minutes)
	@node scripts/verify/cluster/main.mjs $(ARGS)

.PHONY: picture
picture: run-packages dist/peerster.cjs ## Record the moving picture of `make run`: docs/media/run.svg
	@mkdir -p docs/media
	@node dist/peerster.cjs network up --seed 1 --record docs/media/run.svg

.PHONY: dashboard
dashboard: dev-packages dist/peerster.cjs ## Five nodes on the dashboard of examples/monitoring: docs/media/dashboard.svg (three minutes, needs Prometheus)
	@node scripts/media/dashboard.mjs

.PHONY: screenshots
screenshots: dev-packages dist/peerster.cjs ## Take the moving pictures of the web page in Chromium: docs/media/page-*.png (ARGS=node: of one view)
	@node scripts/media/screenshots/main.mjs $(ARGS)

.PHONY: million
million: dev-packages dist/peerster.cjs ## One rumor among a million emulated nodes: docs/media/million.svg (minutes, 5 GiB)
	@node scripts/media/million.mjs $(ARGS)

.PHONY: clean
clean: ## Remove what was built and installed
	rm -rf dist release .cache bench-results node_modules

# Not files with time stamps: the script compares package-lock.json with what is installed, and installs only a difference.
.PHONY: run-packages dev-packages need-node
run-packages: need-node
	@node scripts/build/install.mjs run
dev-packages: need-node
	@node scripts/build/install.mjs dev

need-node:
	@command -v node >/dev/null 2>&1 || { echo "Peerster needs Node.js 20 or newer, and there is no 'node' on the PATH." >&2; exit 1; }
	@node -e 'var v = process.versions.node; if (parseInt(v, 10) < 20) { console.error("Peerster needs Node.js 20 or newer; this is " + v + "."); process.exit(1) }'
	@command -v npm >/dev/null 2>&1 || { echo "Peerster needs npm to install its packages, and there is no 'npm' on the PATH." >&2; exit 1; }

dist/peerster.cjs: $(SOURCES) $(wildcard scripts/build/*) package.json package-lock.json | run-packages
	@node scripts/build/main.mjs
