# Run `make` to list the targets. Every target installs the npm packages that it needs.
.DEFAULT_GOAL := help
SHELL := /bin/sh
# Directories are listed too, so that deleting or renaming a file triggers a build.
BUILD_INPUTS := $(shell find $$(cat scripts/build/inputs.txt) 2>/dev/null)
VENV := .cache/python
# A virtual environment contains absolute paths, so a clone that was moved or copied needs a new one.
VENV_STAMP := $(VENV)/installed-$(firstword $(shell pwd -P | cksum))
MISSING_LANGUAGES = $(shell node scripts/check/missing-languages.mjs)
MAKEFLAGS += --no-print-directory
# The tools already use all cores, and the packages must be installed before the build starts.
.NOTPARALLEL:
.DELETE_ON_ERROR:

# The tests use a fixed seed. `make verify` draws a random one for the SEEDED_CHECKS.
ifndef PEERSTER_DEFAULT_SEED
test test-%: export PEERSTER_DEFAULT_SEED := 1
endif
# The type checker, esbuild and the Go compiler are Go programs, which are faster with less garbage collection.
test test-% check-%: export GOGC ?= 400

include scripts/check/steps.mk scripts/tasks.mk

.PHONY: help
help: ## List the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-12s %s\n", $$1, $$2 }' Makefile

.PHONY: run
# PROGRAM_ONLY prints an introduction during the first install and hides the warning about missing type declarations.
run: export PROGRAM_ONLY := 1
run: build ## Watch ten nodes gossip in a ring (ARGS=--once runs at full speed and exits)
	@node dist/peerster.cjs network up $(ARGS)

.PHONY: build
build: run-packages dist/peerster.cjs ## Build the program, the library, the web UI and the playground into dist/

.PHONY: test
test: dev-packages ## Run the main checks and tests in a few minutes (use before each push)
	@echo 'Running the main checks and tests. "make test-all" also runs the others.'
	@$(call run-steps,$(TEST_STEPS),,slow extended)

.PHONY: test-all
test-all: dev-packages ## Run `make test` and then all other checks and tests, as CI does
	@$(call run-steps,$(ALL_STEPS),,extended)

.PHONY: format
format: dev-packages ## Format the source code and the .proto files
	@$(call for-each-language,format)

.PHONY: generate
# Formatting comes first, because it changes the generators' inputs.
generate: format ## Format the sources, and regenerate src/gen, the clients' generated code and the reference pages
	@$(call for-each-language,generate)
	@node scripts/docs/main.mjs

.PHONY: venv
venv: $(VENV_STAMP) ## Install the Python client and its test tools into .cache/python

.PHONY: docs
docs: dev-build docs-packages ## Build the documentation site into .cache/site
	@$(call for-each-language,reference)
	@node docs/node_modules/vitepress/bin/vitepress.js build docs

.PHONY: docs-serve
docs-serve: docs ## Build the documentation site and serve it at http://localhost:4173
	@node docs/node_modules/vitepress/bin/vitepress.js preview docs

.PHONY: figures
figures: need-node ## List the generated figures and studies (FIGURE=name regenerates one)
ifeq ($(FIGURE),)
	$(call reject-args,ARGS requires FIGURE=name. Run "make figures" to list the names)
	@echo 'Generated figures and studies. Run one with: make figures FIGURE=name [ARGS="..."]'
	@$(call list-tasks,figure)
else
	$(call require-one-of,FIGURE,$(FIGURES))
	@$(MAKE) figure-$(FIGURE)
endif

.PHONY: bench
bench: dev-build venv ## Run the benchmarks and update docs/studies/benchmarks.md (ARGS=--only=latency runs one)
	@node bench/run.mjs $(ARGS)

.PHONY: bench-check
bench-check: dev-build venv ## Fail if the CPU time has risen since the pinned commit, or if a result misses its guard
	@node bench/run.mjs --check $(ARGS)

.PHONY: verify
verify: need-node ## List the long-running checks (CHECK=name runs one)
ifeq ($(CHECK),)
	$(call reject-args,ARGS requires CHECK=name. Run "make verify" to list the names)
	@echo 'Long-running checks. Run one with: make verify CHECK=name [ARGS="..."]'
	@$(call list-tasks,verify)
else ifeq ($(filter $(CHECK),$(SEEDED_CHECKS)),)
	$(call require-one-of,CHECK,$(CHECKS))
	@PEERSTER_DEFAULT_SEED=1 $(MAKE) verify-$(CHECK)
else
	@export PEERSTER_DEFAULT_SEED=$${PEERSTER_DEFAULT_SEED:-$$(node -p 'String(crypto.randomInt(1, 1e9))')}; \
		$(if $(filter --seed --seed=%,$(ARGS)),,echo "Default seed: PEERSTER_DEFAULT_SEED=$$PEERSTER_DEFAULT_SEED";) \
		$(MAKE) verify-$(CHECK)
endif

.PHONY: release
release: dev-build venv ## Build the npm, Python and Go packages into release/ and test that they install
# The extended tests also build the packages between releases, when the API baseline may be stale.
	@node scripts/check/breaking-changes.mjs $(if $(EXTENDED),,--release)
	@node scripts/release/main.mjs

.PHONY: clean
clean: ## Remove build output, caches and installed packages
	rm -rf dist release coverage .cache bench-results node_modules docs/node_modules

# Runs the target $(1)-LANGUAGE for each language that is installed.
define for-each-language
for language in $(MISSING_LANGUAGES); do echo "SKIP  $(1)-$$language, because the language is not installed"; done
$(MAKE) $(addprefix $(1)-,$(filter-out $(MISSING_LANGUAGES),typescript python go))
endef

.PHONY: format-typescript format-python format-go
format-typescript:
	@npm run --silent format
format-python: venv
	@$(VENV)/bin/ruff check --quiet --fix-only && $(VENV)/bin/ruff format
format-go:
	@gofmt -w bench clients examples studies test

.PHONY: generate-typescript generate-python generate-go
generate-python: venv
generate-typescript generate-python generate-go: generate-%:
	@sh scripts/generate/$*.sh

.PHONY: reference-typescript reference-python reference-go
reference-typescript reference-python reference-go: reference-%:
	@node scripts/docs/clients/main.mjs $*

# uv is ten times faster than pip, but it fails if a mirror is configured only for pip.
$(VENV_STAMP): clients/python/pyproject.toml
	@echo 'Creating the Python environment …'
	@python3 -m venv --clear $(VENV)
	@export PIP_QUIET=1 PIP_DISABLE_PIP_VERSION_CHECK=1; $(VENV)/bin/pip install uv==0.14.1 \
		&& $(VENV)/bin/uv pip install --quiet --python $(VENV) --editable './clients/python[test]' \
		|| $(VENV)/bin/pip install --no-compile --editable './clients/python[test]'
	@touch $@

# Installs the test tools first, so that the build includes the type declarations.
.PHONY: dev-build
dev-build: dev-packages build

# These targets always run. The script compares package-lock.json with node_modules and installs only if they differ.
.PHONY: run-packages dev-packages docs-packages need-node
run-packages: need-node
	@node scripts/build/install.mjs run
dev-packages: need-node
	@node scripts/build/install.mjs dev
docs-packages: need-node
	@node scripts/build/install.mjs run docs

need-node:
	@command -v node >/dev/null 2>&1 || { echo "Peerster requires Node.js 26.15 or later, but 'node' is not on the PATH." >&2; exit 1; }
	@node scripts/build/check-node.mjs
	@command -v npm >/dev/null 2>&1 || { echo "Peerster needs npm to install its packages, but 'npm' is not on the PATH." >&2; exit 1; }

# The installed packages are an input, because the build adds type declarations only if TypeScript is installed.
node_modules/.package-lock.json: | run-packages ;
dist/peerster.cjs: $(BUILD_INPUTS) node_modules/.package-lock.json
	@node scripts/build/main.mjs
