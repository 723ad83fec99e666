# The two to know: `make demo` and `make test`. Each installs what is missing and does everything else.
# The work is done by the scripts in cluster-scripts/, which also run without make.

.DEFAULT_GOAL := help
.PHONY: help install package demo stop-demo test test-long torture compare build fmt lint arrows docs audit schemathesis

# These would replace the flags of .cargo/config.toml, and other flags compile every dependency again.
unexport RUSTFLAGS CARGO_ENCODED_RUSTFLAGS CARGO_BUILD_RUSTFLAGS CARGO_BUILD_TARGET

help: ## show this
	@sed -n 's/^\([a-z-]*\):.*## \(.*\)/  make \1\t\2/p' $(MAKEFILE_LIST) | expand -t 20

demo: ## three nodes, a killed leader, proof that nothing is lost, and a chat in your browser
	@bash cluster-scripts/demo

stop-demo: ## stop what `make demo` left running and delete its data
	@bash cluster-scripts/demo --stop

test: ## the checks for every change: formatting, lints, arrows, tests, documentation
	@bash cluster-scripts/test-all

test-long: ## the long tests, on the optimised build: every fault, simulation, planted bugs (over an hour, as root)
	@bash cluster-scripts/torture

torture: test-long ## the same as test-long

compare: ## Quorate, etcd, JetStream, PostgreSQL and a bare handler under the same work (half an hour; FLAGS='--rounds 1')
	@bash cluster-scripts/compare $(FLAGS)

install: ## the optimised program into ~/.cargo/bin, or $CARGO_HOME/bin
	@bash cluster-scripts/install-deps
	@bash -c 'source cluster-scripts/lib.sh && use_profile release && build_binary && cargo install --locked --path raft-node'

package: ## a Debian package and a tarball of the optimised program, in dist/
	@bash cluster-scripts/package

build: ## the quick build of the program and the tests
	cargo test --locked --tests --no-run

fmt: ## format the code
	cargo fmt --all

lint: ## formatting and clippy, as `make test` has them
	cargo fmt --all --check
	cargo clippy --locked --workspace --all-targets -- -D warnings

arrows: ## which crate may know which
	@bash cluster-scripts/check-arrows

docs: ## the documentation of the code
	cargo doc --locked --workspace --no-deps

audit: ## licences, advisories and sources of the dependencies (needs cargo-deny)
	cargo deny --locked check

schemathesis: ## three nodes held against their own /openapi.json (needs Python and its package index)
	@bash cluster-scripts/schemathesis
