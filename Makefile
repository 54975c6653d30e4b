# Run `make` to list the targets. Every target installs the npm packages that it needs.
.DEFAULT_GOAL := help
SHELL := /bin/sh
# Directories are listed too, so that deleting or renaming a file triggers a build.
BUILD_INPUTS := $(shell find src proto clients/typescript/src scripts/build 2>/dev/null) \
	package.json package-lock.json tsconfig.json

.PHONY: help
help: ## List the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-12s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: run
# PROGRAM_ONLY prints an introduction during the first install and hides the warning about missing type declarations.
run: export PROGRAM_ONLY := 1
run: build ## Watch ten nodes gossip in a ring (ARGS=--once runs at full speed and exits)
	@node dist/peerster.cjs network up $(ARGS)

.PHONY: build
build: run-packages dist/peerster.cjs ## Build the program, the library, the web UI and the playground into dist/

.PHONY: test
test: dev-packages ## Run the static checks and the full test suite
	@node scripts/check/main.mjs all

.PHONY: check
check: dev-packages ## Run the static checks and the unit tests (use before each commit)
	@node scripts/check/main.mjs quick

.PHONY: format
format: dev-packages ## Format the source code and the .proto files
	@npm run --silent format

.PHONY: generate
generate: dev-packages ## Regenerate src/gen and the client code from proto/
	@sh scripts/generate/generate.sh
	@node scripts/clients/main.mjs generate

.PHONY: docs
docs: references ## Regenerate all reference pages and build the documentation site into .cache/site
	@node scripts/docs/site.mjs

.PHONY: docs-serve
docs-serve: docs ## Build the documentation site and serve it at http://localhost:4173
	@node docs/node_modules/vitepress/bin/vitepress.js preview docs

.PHONY: references
references: dev-packages build ## Regenerate the reference pages, except those of the clients
	@node scripts/docs/main.mjs

.PHONY: figures
figures: need-node ## List the generated figures and studies (FIGURE=name regenerates one)
	@node scripts/tasks/main.mjs figures '$(FIGURE)' $(ARGS)

.PHONY: bench
bench: dev-packages build ## Run the benchmarks and update docs/studies/benchmarks.md (ARGS=--only=gossip runs one)
	@node bench/run.mjs $(ARGS)

.PHONY: bench-check
bench-check: dev-packages build ## Run the benchmarks and fail if a result misses its regression guard
	@node bench/run.mjs --check $(ARGS)

.PHONY: verify
verify: need-node ## List the long-running checks (CHECK=name runs one)
	@node scripts/tasks/main.mjs verify '$(CHECK)' $(ARGS)

.PHONY: release
release: dev-packages build ## Build the npm, Python and Go packages into release/ and test that they install
	@node scripts/release/main.mjs

.PHONY: clean
clean: ## Remove build output, caches and installed packages
	rm -rf dist release coverage .cache bench-results node_modules docs/node_modules

# These targets always run. The script compares package-lock.json with node_modules and installs only if they differ.
.PHONY: run-packages dev-packages need-node
run-packages: need-node
	@node scripts/build/install.mjs run
dev-packages: need-node
	@node scripts/build/install.mjs dev

need-node:
	@command -v node >/dev/null 2>&1 || { echo "Peerster needs Node.js 20.19 or later, but 'node' is not on the PATH." >&2; exit 1; }
	@node -e 'var v = process.versions.node; if (v.localeCompare("20.19", "en", { numeric: true }) < 0) { console.error("Peerster needs Node.js 20.19 or later, but found version " + v + "."); process.exit(1) }'
	@command -v npm >/dev/null 2>&1 || { echo "Peerster needs npm to install its packages, but 'npm' is not on the PATH." >&2; exit 1; }

# The installed packages are an input, because the build adds type declarations only if TypeScript is installed.
node_modules/.package-lock.json: | run-packages ;
dist/peerster.cjs: $(BUILD_INPUTS) node_modules/.package-lock.json
	@node scripts/build/main.mjs
