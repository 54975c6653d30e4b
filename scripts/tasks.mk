# The long-running checks of `make verify` and the generators of `make figures`. Both commands list the `##` comments
# below, which give the approximate duration on two cores. .github/workflows/nightly.yml runs every `verify-` target.

CHECKS := $(shell sed -n 's/^verify-\([a-z0-9-]*\):.*/\1/p' scripts/tasks.mk)
# The checks that use PEERSTER_DEFAULT_SEED. `make verify` draws and prints a random seed only for these checks.
SEEDED_CHECKS := extended simulation membership engines clients determinism fuzz crash-recovery soak exactly-once \
	false-positives figures linearizability browsers scaling
FIGURES := $(shell sed -n 's/^figure-\([a-z0-9-]*\):.*/\1/p' scripts/tasks.mk)
TASKS := $(CHECKS:%=verify-%) $(FIGURES:%=figure-%)
.PHONY: $(TASKS)
# The simulations bundle the sources themselves, so a replay need not wait for a build.
$(filter-out verify-simulation,$(TASKS)): dev-build

# Prints the name and the comments of each target that starts with the prefix $(1).
list-tasks = awk -F : '/^\#\# / { help = help "\n    " substr($$0, 4); next } \
	sub(/^$(1)-/, "") { print "\n" $$1 help } { help = "" }' scripts/tasks.mk
# Stops Make unless the variable named $(1) is one of the words $(2).
require-one-of = $(if $(filter $($(1)),$(2)),,$(error invalid $(1) value "$($(1))": must be one of $(2)))
# Stops Make if ARGS is set, because the arguments would be ignored.
reject-args = $(if $(ARGS),$(error $(or $(1),$@ does not accept ARGS)))

## Runs `make test-all` with a random default seed and the extended tests, and builds the packages.
## Duration: 1 hour
## Requires: Cargo, a JDK and the tools for `make test-all`
verify-extended:
	$(call reject-args)
	@$(call run-steps,$(EXTENDED_STEPS),EXTENDED=1)

## Runs tests on the oldest and newest allowed versions of Node.js, Vitest, Python, Go and the clients' dependencies.
## Duration: 30 minutes
## Requires: Go and Python; downloads the other versions
## ARGS: [{vitest,python,go}-{oldest,newest} | node-newest]...
verify-version-ranges: venv
	@sh test/long/version-ranges.sh $(ARGS)

## Runs each command of the installation page with a local Git URL or the release files, and then runs nodes.
## Duration: 10 minutes
## Requires: Git, Go and Python
## ARGS: [NAME_SUBSTRING]...
verify-installation: venv
	@node test/long/installation.mjs $(ARGS)

## Checks the npm, Python and Go dependencies for published security advisories.
## Duration: minutes
## Requires: Go, Python and access to the advisory databases
verify-audit: venv
	$(call reject-args)
	@sh test/long/audit.sh

## Runs `make run` and `make test-all` on the oldest supported Node.js.
## Duration: 40 minutes
## Requires: the tools for `make test-all`
verify-oldest-node: $(OLDEST_NODE)
	$(call reject-args)
	@$(USE_OLDEST_NODE) && $(TEST_ENV) $(MAKE) run ARGS=--once \
		&& $(MAKE) test-all ALL_STEPS='$(filter-out test-oldest-node,$(ALL_STEPS))'

## Applies each mutant of a safety property in test/long/mutants, and checks that a test fails.
## Duration: 15 minutes
## ARGS: [MUTANT]...
verify-mutants:
	@node test/long/mutants/main.mjs $(ARGS)

## Runs the randomized network simulations with 1,000 seeds each, or replays one seed.
## Duration: 40 minutes
## ARGS: [--seeds=1000 | --seed=N] [--only=swarm|unicast|faulty-downloads|paths]... [--jobs=N]
verify-simulation: dev-packages
	@node test/long/simulation.mjs $(ARGS)

## Checks failure detection, healing and idle traffic in emulated clusters of up to 1,000 members.
## Duration: hours
## Requires: 4 GiB of memory per job
## ARGS: [--seeds=N | --seed=N] [--encryption=both|on|off] [--jobs=N] [SCENARIO]...
verify-membership:
	@node test/long/membership.mjs $(ARGS)

## Checks failure detection, key rotation, congestion control, idle traffic and a chain of hosts with real processes.
## Duration: 6 minutes
## Requires: Linux with user namespaces, iproute2
## ARGS: [--runs=1] [failure] [rotation] [burst] [joiner] [jitter] [idle] [chain]
verify-real-clusters:
	@node test/long/real-clusters/main.mjs $(ARGS)

## Runs the commands of docs/guides/several-hosts.md on three hosts, which are network namespaces.
## Duration: 1 minute
## Requires: Linux with user namespaces, iproute2, Python
verify-several-hosts: venv
	$(call reject-args)
	@node test/long/several-hosts.mjs

## Checks that 200 random sequences of API calls have the same outcomes on three engines, or replays one.
## Duration: 15 minutes
## ARGS: [--seeds=200 | --seed=N]
verify-engines:
	@node test/long/engines.mjs $(ARGS)

## Recomputes every reported figure of 1,000 generated runs from their events and packets, or replays one run.
## Duration: 15 minutes
## Requires: Python
## ARGS: [--seeds=1000 | --seed=N] [--jobs=N]
verify-figures: venv
	@node test/long/figures.mjs $(ARGS)

## Compares the Python client's linearizability checker with Porcupine on 20,000 generated histories.
## Duration: 1 minute
## Requires: Go and Python
## ARGS: [--seeds=20000]
verify-linearizability: venv
	@PYTHONPATH=clients/python $(VENV)/bin/python test/long/linearizability/main.py $(ARGS)

## Checks the watches and the node lifecycle of every client against a model in 1,000 scenarios, or replays one.
## Duration: 40 minutes
## Requires: Linux, Go and Python
## ARGS: [--seeds=1000 | --seed=N] [--client=typescript|go|python-sync|python-asyncio]...
verify-clients:
	@node test/long/clients.mjs $(ARGS)

## Checks that 100 seeds of the swarm produce the same digests on this Node.js, on the oldest supported Node.js and in Chromium.
## Duration: 8 minutes
## Requires: Python, Chromium (optional)
## ARGS: [SEEDS]
verify-determinism: $(OLDEST_NODE)
	@OLDEST_NODE=$(OLDEST_NODE) node test/long/determinism.mjs $(ARGS)

## Fuzzes the API ports with 20,000 connections, and checks the limits of three nodes under ten million hostile datagrams.
## Duration: 1 hour
## ARGS: [DATAGRAMS [SEED]]
verify-fuzz:
	@PEERSTER_FUZZ_CONNECTIONS=20000 npx vitest run --reporter=verbose test/e2e/api/port-fuzz.test.ts
	@node bench/run.mjs fuzz $(ARGS)

## Runs every feature at two sizes, checks how its CPU time and memory grow, and writes docs/studies/scaling.md.
## Duration: 6 minutes
## Requires: Linux, Go, Python, Chromium and bubblewrap
## ARGS: [--only=NAME_SUBSTRING,...] [--seed=N] [--scale=1]
verify-scaling: venv
	@node bench/run.mjs scaling $(ARGS)

## Kills real nodes and simulates power failures, and checks that no acknowledged message is lost.
## Duration: 30 minutes
## ARGS: [--kills=100]
verify-crash-recovery:
	@node test/long/crash-recovery.mjs $(ARGS)

## Kills the nodes of a real cluster and wipes their disks, and checks delivery, retention, memory use and disk use.
## Duration: 30 minutes
## ARGS: [--minutes=30] [--seed=N]
verify-soak:
	@node test/long/soak/run.mjs $(ARGS)

## Restarts and replaces three real members with 2 GB each, and checks delivery, memory, restart time and disk reads.
## Duration: 20 minutes
## Requires: Linux, 7 GB of free disk space
## ARGS: [--megabytes=2000]
verify-large-log:
	@node test/long/large-log/run.mjs $(ARGS)

## Opens what the last release has stored, upgrades three real nodes under load from it, and downgrades them again.
## Duration: 5 minutes
## Requires: the Git history
## ARGS: [RELEASE], a commit or another release's dist/peerster.cjs (default: scripts/release/last-release)
verify-upgrade:
	@node test/long/upgrade/run.mjs $(ARGS)

## Checks that examples/board counts each delivery once while its processes are killed at random.
## Duration: 10 minutes
## Requires: Python
## ARGS: [SECONDS]
verify-exactly-once: venv
	@node test/long/exactly-once.mjs $(ARGS)

## Checks that all engines give similar results for six network files, and writes docs/studies/engine-agreement.md.
## Duration: 20 minutes
## Requires: an idle machine on which 36 node processes do not saturate the CPU; two cores at 2 GHz need --slowdown=3
## ARGS: [--runs=10] [--only=NETWORK] [--slowdown=1]
verify-engine-agreement:
	@node test/long/engine-agreement.mjs --check $(ARGS)

## Searches real UDP libraries for bugs, checks that their seeds replay, and updates docs/studies/libraries.md.
## Duration: 10 minutes
## Requires: Linux with user namespaces, iproute2, Python; downloads the libraries
## ARGS: [--seeds=20] [LIBRARY]...
verify-libraries: venv
	@$(VENV)/bin/python studies/libraries/main.py $(ARGS)

## Checks that no violation is reported for Peerster's own node while other programs load the CPU.
## Duration: hours
## ARGS: [--runs=200] [--loads=0,50,100] [--concurrency=1]
verify-false-positives:
	@node test/long/false-positives.mjs $(ARGS)

## Builds the documentation site, and checks that no page or table is too wide for a desktop or a phone.
## Duration: minutes
## Requires: Chromium
verify-docs-overflow:
	$(call reject-args)
	@node test/long/docs-overflow.mjs

## Completes every lesson at four screen sizes, and runs working and failing strategies, in Firefox and in Chromium.
## Duration: 15 minutes
## Requires: Firefox, geckodriver and Chromium; on Linux without a display, also Xvfb and Mesa for WebGL in Firefox
## ARGS: [NAME_SUBSTRING]...
verify-browsers:
	@$(if $(DISPLAY),,$(if $(shell command -v xvfb-run),xvfb-run --auto-servernum)) node test/long/browsers/main.mjs $(ARGS)

## Tests the image, the Compose file, and backup and restore from examples/containers.
## Duration: minutes
## Requires: Debian and root; installs podman
## ARGS: [BASE_IMAGE]
verify-containers:
	@node test/long/containers/main.mjs $(ARGS)

## Tests a sweep on Slurm, and rendered networks against the Kubernetes schemas, podman and Compose.
## Duration: minutes
## Requires: Debian and root; installs Slurm and podman
## ARGS: [TEST_NAME_SUBSTRING]...
verify-cluster:
	@node test/long/slurm-and-manifests/main.mjs $(ARGS)

## Deploys, scales and updates clusters under load on a one-node Kubernetes cluster in its own namespaces.
## Duration: 10 minutes
## Requires: Debian, root and micromamba; installs containerd, podman and Kubernetes
## ARGS: [GROUP_NAME_SUBSTRING]...
verify-kubernetes:
	@node test/long/kubernetes/main.mjs $(ARGS)

## Records the animation of `make run` as docs/media/run.svg.
## Duration: 1 minute
figure-demo:
	$(call reject-args)
	@node studies/measure.mjs scripts/media/demo.ts

## Records screenshots of the web UI and the HTML report as docs/media/page-*.png.
## Duration: minutes
## Requires: Chromium
## ARGS: [network] [lesson] [cluster] [node] [report]
figure-screenshots:
	@node scripts/media/screenshots/main.mjs $(ARGS)

## Runs examples/lecture.ipynb and saves its figures, but no other output, in the notebook.
## Duration: seconds
## Requires: Python
figure-notebook: venv
	$(call reject-args)
	@PEERSTER_PROGRAM="$(CURDIR)/dist/peerster.cjs" $(VENV)/bin/python scripts/media/notebook.py

## Monitors five nodes with the dashboard in examples/monitoring and draws docs/media/dashboard.svg.
## Duration: 3 minutes
## Requires: Prometheus
figure-dashboard:
	$(call reject-args)
	@node scripts/media/dashboard.mjs

## Runs the sweep of docs/guides/move-nodes.md, and writes its chart.
## Duration: seconds
figure-trace-sweep:
	$(call reject-args)
	@node studies/measure.mjs scripts/media/trace-sweep.ts

## Compares rumor mongering with published results, and writes docs/studies/theory.md and its figure.
## Duration: minutes
figure-theory:
	$(call reject-args)
	@node studies/measure.mjs studies/theory/main.ts

## Measures bulk transfers on emulated bottlenecks, and updates docs/studies/congestion.md.
## Duration: 1 minute
figure-congestion:
	$(call reject-args)
	@node studies/measure.mjs studies/congestion/main.ts

## Searches for planted bugs in Raft and Paxos, and updates docs/studies/seed-search.md.
## Duration: 30 minutes
## Requires: Linux, Go and Python
figure-seed-search: venv
	$(call reject-args)
	@$(VENV)/bin/python studies/seed-search/main.py

## Compares failure detection, idle traffic and memory use with Serf, and updates docs/studies/serf.md.
## Duration: 10 minutes
## Requires: Linux with user namespaces, iproute2, Serf
## ARGS: [--runs=5]
figure-serf:
	@node test/long/real-clusters/compare.mjs $(ARGS)

## Runs the parameter studies, and writes the pages in docs/studies and their figures.
## Duration: minutes
## ARGS: [dissemination] [protocols] [--runs=30]
figure-studies:
	@node studies/sweeps/main.mjs $(ARGS)
